"""Finds the stored messages that new keys of groups open, so that only these are folded again.

A message stays with the first key of a group that opens it (``Opener``), so whatever the gate lists
under an older key is not even read. All other envelopes are tried: a group's key wins over a
personal one, and a view may have passed a message before its key was here.
"""

from collections.abc import Collection, Iterator, Mapping
from itertools import islice

import msgspec

from lichen.feed.boxes.envelope import unbox2
from lichen.feed.boxes.recipients import Recipient
from lichen.feed.boxes.texts import BoxKind, parse_boxed
from lichen.feed.intervals import Interval
from lichen.feed.message import MsgId
from lichen.store.log import Stored
from lichen.store.store import Store
from lichen.store.views.access import KeyName, opened_by
from lichen.store.views.base import BLOCK, PRIVATE, numbers_in
from lichen.store.views.order import EXACT_MAX, STRETCH_ROWS
from lichen.store.views.private import ENVELOPE_MARK, PRIVATE_FILE
from lichen.store.views.rows import decode_value


def find_opened(
    store: Store, held: Mapping[KeyName, Recipient], new: Collection[Recipient]
) -> list[int]:
    """Return the ``received_no`` of the indexed messages that the new ones of all keys open.

    Beyond ``EXACT_MAX``, one message stands for its stretch of the log.
    """
    # Compare the secrets: another group may have copied a later key as its first.
    older = [name for name, key in held.items() if key not in new]
    found: list[int] = []
    for first in range(1, store.log.last_no + 1, STRETCH_ROWS):
        envelopes = _envelopes(store, (first, first + STRETCH_ROWS - 1), older)
        opened = (each.received_no for each in envelopes if _is_under(each, new))
        found += islice(opened, max(EXACT_MAX + 1 - len(found), 1))
    return found


def _envelopes(store: Store, interval: Interval, older: Collection[KeyName]) -> Iterator[Stored]:
    """Return the envelopes that none of the older keys is known to open."""
    known = opened_by(store.extra_views[PRIVATE_FILE], older, interval)
    others = store.log.at_numbers([no for no in _boxed(store, interval) if no not in known])
    return (each for each in others if ENVELOPE_MARK in each.data)


def _boxed(store: Store, interval: Interval) -> list[int]:
    """Return the ``received_no`` of the private messages, without reading the log."""
    first, last = interval
    rows = store.views.read(
        "SELECT block, bits FROM message_types WHERE type = ? AND block BETWEEN ? AND ?",
        (PRIVATE, first // BLOCK, last // BLOCK),
    )
    blocks = msgspec.convert(rows, list[tuple[int, int]])
    return [number for each in blocks for number in numbers_in(*each) if first <= number <= last]


def _is_under(stored: Stored, keys: Collection[Recipient]) -> bool:
    value = decode_value(stored.data)
    boxed = parse_boxed(f'"{value.get("content")}"'.encode())
    if boxed is None or boxed.kind is not BoxKind.BOX2:
        return False
    link = value.get("previous")
    previous = MsgId(link) if isinstance(link, str) else None
    return unbox2(boxed.data, stored.author, previous, keys) is not None
