"""Private follows and blocks: contact messages encrypted to oneself, as in Manyverse.

They count in this peer's follow graph like public ones; the latest message about a feed wins. Their
content is held only in memory, so no view or answer can show it. private.db records only their
positions, so that few messages are decrypted at the start.
"""

from collections.abc import Iterable, Iterator
from contextlib import suppress
from typing import Final

from msgspec.structs import replace

from lichen.feed.boxes.texts import read_recps
from lichen.feed.content import Contact, contact_of
from lichen.feed.intervals import Interval, first_gap
from lichen.feed.marks import feed_mark
from lichen.feed.message import FeedId
from lichen.node.private.boxes import unseal
from lichen.node.runtime.keyring import Keyring
from lichen.store.errors import StoreReadFailed
from lichen.store.log import Log, Stored
from lichen.store.store import Store
from lichen.store.views.private import PRIVATE_FILE

RUN_BYTES: Final = 1024 * 1024
"""How much of the own feed is read at once."""
AT_ONCE: Final = 500
"""Messages that are read at once by their numbers."""


def all_contacts(keyring: Keyring, store: Store) -> list[Contact]:
    """Return all follows and blocks in the log, including the owner's private ones."""
    contacts = store.contacts()
    # A peer also starts on a damaged log; the store reports the damage and its remedy.
    with suppress(StoreReadFailed):
        numbers = sorted(_numbers(keyring.id, store))
        for start in range(0, len(numbers), AT_ONCE):
            found = store.log.at_numbers(numbers[start : start + AT_ONCE])
            contacts.extend(_contacts_in(keyring, found))
    return contacts


def secret_contacts(keyring: Keyring, log: Log, first: int, last: int) -> Iterator[Contact]:
    """Yield the private contacts in the own messages from ``first`` to ``last``."""
    while run := log.run(keyring.id, first, last, RUN_BYTES):
        yield from _contacts_in(keyring, run)
        first = run[-1].sequence + 1


def _contacts_in(keyring: Keyring, messages: Iterable[Stored]) -> Iterator[Contact]:
    for stored in messages:
        unsealed = unseal(keyring, stored)
        content = {} if unsealed is None else unsealed.content.value
        contact = contact_of(stored.author, stored.sequence, content)
        if contact is not None and set(read_recps(content.get("recps"))) <= {keyring.id}:
            yield replace(contact, is_private=True)


def _numbers(own: FeedId, store: Store) -> set[int]:
    """Return the ``received_no`` of own messages that are private contacts or not yet folded."""
    views, last_no = store.extra_views.get(PRIVATE_FILE), store.log.last_no
    if views is None:
        return set(_own_messages(own, store.log, (1, last_no)))
    found: set[int] = set()
    # Read the unfolded ranges first, so that a message folded meanwhile is not missed.
    folded, start = views.folded("private"), 1
    while gap := first_gap(folded, last_no, start):
        found.update(_own_messages(own, store.log, gap))
        start = gap[1] + 1
    try:
        rows = views.read(
            "SELECT received_no FROM private_contacts WHERE feed = ?", (feed_mark(own),)
        )
    except StoreReadFailed:  # the file is being rebuilt
        return set(_own_messages(own, store.log, (1, last_no)))
    return found | {number for (number,) in rows if isinstance(number, int)}


def _own_messages(own: FeedId, log: Log, interval: Interval) -> list[int]:
    first, last = interval
    return log.numbers_of(own, after=first - 1, before=last + 1, limit=last, newest_first=False)
