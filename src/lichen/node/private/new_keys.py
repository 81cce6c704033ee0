"""Finds the stored messages that new keys of groups open, so that only these are folded again.

A key can arrive after the messages that it opens, which the views of private.db have then already
*folded* (indexed) as unreadable. ``Memberships`` calls ``find_opened`` in a thread, and has the
store fold the result again. An *envelope* is a ``.box2`` message, the only kind that a group's key
can open.

A message stays with the first key of a group that opens it (``Opener``), so whatever the access
view lists under an older key is not even read. All other envelopes are tried: a group's key wins
over a personal one, and a view may have passed a message before its key was here.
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
    """Return the ``received_no`` (positions in the log) of the messages that ``new`` keys open.

    ``held`` is all keys of the owner's groups, including the new ones, by group and hash. Only
    messages that the public index has folded are found.

    More than ``EXACT_MAX`` messages are folded again together with their neighbours. So once the
    list is longer than that, it gets only one message for each further stretch of the log.
    """
    # Compare the secrets, not the names: another group may have copied a later key as its first,
    # and the messages that are listed under that copy must be tried again.
    older = [name for name, key in held.items() if key not in new]
    numbers: list[int] = []
    for first in range(1, store.log.last_no + 1, STRETCH_ROWS):
        envelopes = _envelopes_to_try(store, (first, first + STRETCH_ROWS - 1), older)
        opened = (stored.received_no for stored in envelopes if _is_opened_by(stored, new))
        numbers += islice(opened, max(EXACT_MAX + 1 - len(numbers), 1))
    return numbers


def _envelopes_to_try(
    store: Store, interval: Interval, older: Collection[KeyName]
) -> Iterator[Stored]:
    """Return the envelopes that none of the older keys is known to open."""
    under_older = opened_by(store.extra_views[PRIVATE_FILE], older, interval)
    others = store.log.at_numbers(
        [no for no in _private_numbers(store, interval) if no not in under_older]
    )
    return (stored for stored in others if ENVELOPE_MARK in stored.data)


def _private_numbers(store: Store, interval: Interval) -> list[int]:
    """Return the ``received_no`` of the private messages, without reading the log."""
    first, last = interval
    # Each row has one bit for each of ``BLOCK`` consecutive messages.
    rows = store.views.read(
        "SELECT block, bits FROM message_types WHERE type = ? AND block BETWEEN ? AND ?",
        (PRIVATE, first // BLOCK, last // BLOCK),
    )
    blocks = msgspec.convert(rows, list[tuple[int, int]])
    return [number for block in blocks for number in numbers_in(*block) if first <= number <= last]


def _is_opened_by(stored: Stored, keys: Collection[Recipient]) -> bool:
    value = decode_value(stored.data)
    boxed = parse_boxed(f'"{value.get("content")}"'.encode())
    if boxed is None or boxed.kind is not BoxKind.BOX2:
        return False
    link = value.get("previous")
    previous = MsgId(link) if isinstance(link, str) else None
    return unbox2(boxed.data, stored.author, previous, keys) is not None
