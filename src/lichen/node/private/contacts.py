"""Private follows and blocks: contact messages encrypted to oneself, as in Manyverse.

They count in this peer's follow graph like public ones; the latest message about a feed wins. Their
content is held only in memory, so no view or answer can show it. private.db records only their
positions, so that few messages are decrypted at the start. An encrypted checkpoint in local.db has
these positions too, for a start at which private.db is incomplete.
"""

from collections.abc import Iterable, Iterator
from contextlib import suppress
from typing import Final

import msgspec
from msgspec.structs import replace
from nacl.exceptions import CryptoError
from nacl.secret import SecretBox

from lichen.feed.boxes.texts import read_recps
from lichen.feed.content import Contact, contact_of
from lichen.feed.intervals import Interval, first_gap, with_interval
from lichen.feed.marks import feed_mark
from lichen.feed.message import FeedId, MsgId
from lichen.node.private.boxes import unseal
from lichen.node.runtime.keyring import Keyring
from lichen.store.errors import StoreError, StoreReadFailed
from lichen.store.log import Log, Stored
from lichen.store.pending_writes import track_writes
from lichen.store.store import Store
from lichen.store.views.private import PRIVATE_FILE

RUN_BYTES: Final = 1024 * 1024
"""How much of the own feed is read at once."""
AT_ONCE: Final = 500
"""Messages that are read at once by their numbers."""
SETTING: Final = "contacts-checkpoint"
CHECKPOINT_EVERY: Final = 100
"""Own messages between two checkpoints: decrypting them adds some 20 ms to a start."""
_PURPOSE: Final = b"lichen key for the checkpoint of contacts"


class _Checkpoint(msgspec.Struct, frozen=True):
    """The ``sequences`` of the private contacts in the own feed, up to the message ``key``."""

    key: MsgId
    sequences: set[int]


class PrivateContacts:
    """Finds the owner's private contacts at the start, and keeps their checkpoint."""

    def __init__(self, keyring: Keyring, store: Store) -> None:
        self._keyring = keyring
        self._store = store
        self._log = store.log
        self._box = SecretBox(keyring.derive_keys(_PURPOSE)[0])
        self._cuts = store.log.cuts
        self._sequences: set[int] = set()
        self._searched: tuple[Interval, ...] = ()
        self._saved_to = 0

    def load(self) -> list[Contact]:
        """Return all of them. Blocks."""
        own = self._keyring.id
        log = self._log
        contacts = list[Contact]()
        # A peer also starts on a damaged log; the store reports the damage and its remedy.
        with suppress(StoreReadFailed):
            last = log.received(own)
            numbers = sorted(self._candidates())
            for start in range(0, len(numbers), AT_ONCE):
                found = log.at_numbers(numbers[start : start + AT_ONCE])
                contacts.extend(_contacts_in(self._keyring, found))
            self.note((0, last), contacts)
        return contacts

    def note(self, sequences: Interval, contacts: Iterable[Contact]) -> None:
        """Record all private contacts in a part of the own feed. Parts come in any order."""
        self._sequences.update(each.sequence for each in contacts)
        self._searched = with_interval(self._searched, sequences)
        first, last = self._searched[0]
        is_whole = first <= 1 and self._cuts == self._log.cuts
        if is_whole and last >= self._saved_to + CHECKPOINT_EVERY:
            # A failure only slows the next start, so no call reports it as its own.
            with suppress(StoreError), track_writes():
                self._save(last)

    def _save(self, sequence: int) -> None:
        if stored := self._log.at(self._keyring.id, sequence):
            plain = msgspec.json.encode(_Checkpoint(stored.key, self._sequences))
            self._store.local.set_setting(SETTING, self._box.encrypt(plain).hex())
            self._saved_to = sequence

    def _saved(self) -> _Checkpoint | None:
        try:
            plain = self._box.decrypt(bytes.fromhex(str(self._store.local.setting(SETTING))))
        except ValueError, CryptoError:  # none, damaged, or of an earlier identity
            return None
        return msgspec.json.decode(plain, type=_Checkpoint)

    def _candidates(self) -> set[int]:
        """Return the ``received_no`` of the own messages that may be private contacts."""
        own = self._keyring.id
        saved = self._saved()
        # A log that has this message also has the same ones before it.
        end = None if saved is None else self._log.get(saved.key)
        if saved is None or end is None:
            return _numbers(own, self._store, 1)
        self._saved_to = end.sequence
        known = filter(None, (self._log.at(own, each) for each in saved.sequences))
        return {each.received_no for each in known} | _numbers(
            own, self._store, end.received_no + 1
        )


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


def _numbers(own: FeedId, store: Store, first_no: int) -> set[int]:
    """Return the own private contacts in the view, and what it lacks from ``first_no`` on."""
    views = store.extra_views.get(PRIVATE_FILE)
    last_no = store.log.last_no
    if views is None:
        return set(_own_messages(own, store.log, (first_no, last_no)))
    found: set[int] = set()
    # Read the unfolded ranges first, so that a message folded meanwhile is not missed.
    folded = views.folded("private")
    start = first_no
    while gap := first_gap(folded, last_no, start):
        found.update(_own_messages(own, store.log, gap))
        start = gap[1] + 1
    try:
        rows = views.read(
            "SELECT received_no FROM private_contacts WHERE feed = ?", (feed_mark(own),)
        )
    except StoreReadFailed:  # the file is being rebuilt
        return set(_own_messages(own, store.log, (first_no, last_no)))
    return found | {number for (number,) in rows if isinstance(number, int)}


def _own_messages(own: FeedId, log: Log, interval: Interval) -> list[int]:
    first, last = interval
    return log.numbers_of(own, after=first - 1, before=last + 1, limit=last, newest_first=False)
