"""Private follows and blocks: contact messages encrypted to oneself, as in Manyverse.

They count in this peer's follow graph like public ones; the latest message about a feed wins. Their
content is held only in memory, so that no view (a table built from the log) has it. So they are
decrypted again at each start, before the peer connects to anybody.

Decrypting the whole own feed would be slow, so two things say where they are. private.db lists
their ``received_no`` (positions in the log), as far as it has *folded* (indexed) the log. An
encrypted *checkpoint* in local.db lists their sequences, for a start at which private.db is
incomplete. Own messages that neither covers are all decrypted.

``Service`` calls ``PrivateContacts.load`` at the start. Afterwards the shell, which does the peer's
I/O, searches each new part of the own feed with ``secret_contacts``, and reports it to
``PrivateContacts.note``.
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
"""How many messages are read from the log in one query by ``received_no``."""
SETTING: Final = "contacts-checkpoint"
"""The name of the checkpoint in local.db."""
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
        """How often the log had truncated a feed at the start."""
        self._sequences: set[int] = set()
        """The sequences of the private contacts that were found."""
        self._searched: tuple[Interval, ...] = ()
        """The ranges of own sequences that were searched, in order."""
        self._saved_to = 0
        """The last own sequence that the saved checkpoint covers."""

    def load(self) -> list[Contact]:
        """Return all private follows and blocks in the own feed. Blocks, so call it in a thread."""
        own = self._keyring.id
        log = self._log
        contacts = list[Contact]()
        # A peer also starts on a damaged log; the store reports the damage and its remedy.
        with suppress(StoreReadFailed):
            last = log.received(own)
            numbers = sorted(self._candidates())
            for start in range(0, len(numbers), AT_ONCE):
                messages = log.at_numbers(numbers[start : start + AT_ONCE])
                contacts.extend(_contacts_in(self._keyring, messages))
            self.note((0, last), contacts)
        return contacts

    def note(self, sequences: Interval, contacts: Iterable[Contact]) -> None:
        """Record all private contacts in a part of the own feed, and save a checkpoint if due.

        Parts come in any order.
        """
        self._sequences.update(contact.sequence for contact in contacts)
        self._searched = with_interval(self._searched, sequences)
        # A checkpoint claims to list every contact up to its message, so it must not pass a part
        # that is still being searched. After a truncation, the searched sequences may hold other
        # messages, so none is saved until the next start.
        first, last = self._searched[0]
        is_searched_from_start = first <= 1 and self._cuts == self._log.cuts
        if is_searched_from_start and last >= self._saved_to + CHECKPOINT_EVERY:
            # A failure only slows the next start. Without a ``track_writes`` of its own, an API
            # call or form that led here would wait for this write, and fail with it.
            with suppress(StoreError), track_writes():
                self._save_checkpoint(last)

    def _save_checkpoint(self, sequence: int) -> None:
        if stored := self._log.at(self._keyring.id, sequence):
            plain = msgspec.json.encode(_Checkpoint(stored.key, self._sequences))
            self._store.local.set_setting(SETTING, self._box.encrypt(plain).hex())
            self._saved_to = sequence

    def _read_checkpoint(self) -> _Checkpoint | None:
        """Return the saved checkpoint, or None if there is no readable one."""
        try:
            plain = self._box.decrypt(bytes.fromhex(str(self._store.local.setting(SETTING))))
        except ValueError, CryptoError:  # none, damaged, or of an earlier identity
            return None
        return msgspec.json.decode(plain, type=_Checkpoint)

    def _candidates(self) -> set[int]:
        """Return the ``received_no`` of the own messages that may be private contacts."""
        own = self._keyring.id
        checkpoint = self._read_checkpoint()
        # Each message names the previous one, so a log that has the checkpoint's message has the
        # same ones before it. Without it, the checkpoint may be of another branch of the feed.
        last_covered = None if checkpoint is None else self._log.get(checkpoint.key)
        if checkpoint is None or last_covered is None:
            return _candidates_from(own, self._store, 1)
        self._saved_to = last_covered.sequence
        listed = filter(None, (self._log.at(own, sequence) for sequence in checkpoint.sequences))
        listed_numbers = {stored.received_no for stored in listed}
        return listed_numbers | _candidates_from(own, self._store, last_covered.received_no + 1)


def secret_contacts(keyring: Keyring, log: Log, first: int, last: int) -> Iterator[Contact]:
    """Yield the private contacts in the own messages with sequences ``first`` to ``last``."""
    while run := log.run(keyring.id, first, last, RUN_BYTES):
        yield from _contacts_in(keyring, run)
        first = run[-1].sequence + 1


def _contacts_in(keyring: Keyring, messages: Iterable[Stored]) -> Iterator[Contact]:
    """Yield the contacts among some messages that name no recipient but the owner."""
    for stored in messages:
        unsealed = unseal(keyring, stored)
        content = {} if unsealed is None else unsealed.content.value
        contact = contact_of(stored.author, stored.sequence, content)
        if contact is not None and set(read_recps(content.get("recps"))) <= {keyring.id}:
            yield replace(contact, is_private=True)


def _candidates_from(own: FeedId, store: Store, first_no: int) -> set[int]:
    """Return the ``received_no`` of own messages that may be private contacts.

    These are all contacts that private.db lists, and from ``first_no`` on every own message that it
    has not folded.
    """
    views = store.extra_views.get(PRIVATE_FILE)
    last_no = store.log.last_no
    if views is None:  # the store was opened without private.db
        return set(_own_numbers_in(own, store.log, (first_no, last_no)))
    unfolded: set[int] = set()
    # Read the unfolded ranges first, so that a message folded meanwhile is not missed.
    folded = views.folded("private")
    start = first_no
    while gap := first_gap(folded, last_no, start):
        unfolded.update(_own_numbers_in(own, store.log, gap))
        start = gap[1] + 1
    try:
        # The table has a number for each feed, its mark, in place of the id.
        rows = views.read(
            "SELECT received_no FROM private_contacts WHERE feed = ?", (feed_mark(own),)
        )
    except StoreReadFailed:  # the file is being rebuilt
        return set(_own_numbers_in(own, store.log, (first_no, last_no)))
    return unfolded | {number for (number,) in rows if isinstance(number, int)}


def _own_numbers_in(own: FeedId, log: Log, interval: Interval) -> list[int]:
    """Return the ``received_no`` of the own messages in a range of the log, ends included."""
    first, last = interval
    return log.numbers_of(own, after=first - 1, before=last + 1, limit=last, newest_first=False)
