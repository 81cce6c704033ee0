"""Reads the access rules and the later keys of groups from private.db, and caches them.

A private group shares a key. The *minutes* of its circle, which record who is a member, can remove
somebody for good. That person's later messages are then *silenced* (not shown), and the group
changes to a *later key*, which is named by its hash. Each member publishes a *switch* before
writing under the new key. The messages that can affect all this are the group's *records*.

``feed/group_access.py`` computes an ``Access`` from the records, and ``store/views/access.py``
stores them as messages are *folded* (indexed). This module is the reading side, as
``Memberships.access``.
"""

from collections.abc import Iterable, Iterator

from lichen.feed.boxes.later_keys import LaterKey, parse_keys
from lichen.feed.boxes.opener import Unsealed
from lichen.feed.canonical import JsonValue
from lichen.feed.circles import feeds_in
from lichen.feed.group_access import Access, Visibility, read_access
from lichen.feed.message import FeedId
from lichen.node.private.boxes import decrypt
from lichen.node.runtime.context import Context
from lichen.store.log import Stored
from lichen.store.views import access as tables
from lichen.store.views.access import ACCESS
from lichen.store.views.private import PRIVATE_FILE
from lichen.store.views.queries import Views


class GroupAccess:
    """The access to each group, as far as its messages are folded. Thread-safe."""

    __slots__ = ("_access", "_context", "_is_restricted", "_keys")

    def __init__(self, context: Context) -> None:
        self._context = context
        self._access: dict[str, tuple[int, object, Access]] = {}
        """For each group: the view's ``changes`` and the records' version when read, and the
        result.
        """
        self._is_restricted: dict[str, tuple[int, bool]] = {}
        """For each group: the view's ``changes`` when read, and whether a record can hide messages.
        """
        self._keys: dict[str, LaterKey] = {}
        """The later keys that were found, by hash. A missing key is looked for again each time."""

    @property
    def _views(self) -> Views:
        return self._context.store.extra_views[PRIVATE_FILE]

    def get(self, group: str) -> Access:
        """Return a group's access: its circles, who has left, and which messages are shown."""
        changes = self._views.changes(ACCESS)
        read = self._views.read
        seen_changes, seen_version, access = self._access.get(group, (-1, None, Access()))
        # ``changes`` counts for all groups and all their messages, so the rules are computed again
        # only if this group's records have changed too.
        if changes != seen_changes:
            version = tables.records_version(read, group)
            if version != seen_version:
                access = read_access(tables.records_of(read, group))
            self._access[group] = changes, version, access
        return access

    def restrictions(self, group: str) -> Access:
        """Like ``get``, but empty and cheap for a group without a removal for good or a switch.

        Such a group shows all its messages. The empty ``Access`` has no circle either, so use
        ``get`` to learn of that.
        """
        changes = self._views.changes(ACCESS)
        seen_changes, is_restricted = self._is_restricted.get(group, (-1, False))
        if changes != seen_changes:
            is_restricted = tables.is_restricted(self._views.read, group)
            self._is_restricted[group] = changes, is_restricted
        return self.get(group) if is_restricted else Access()

    def is_shown(self, stored: Stored, unsealed: Unsealed) -> bool:
        """Return whether a decrypted message is neither silenced nor under a wrong key.

        A key is wrong if the author had not switched to it yet, or had already switched to another.
        A direct message, which is in no group, is always shown.
        """
        if unsealed.group is None:
            return True
        rules = self.restrictions(unsealed.group).rules
        kind = unsealed.content.value.get("type")
        visibility = rules.visibility(stored.author, stored.sequence, unsealed.key_hash, kind)
        return visibility is Visibility.SHOWN

    def keys_of(self, group: str) -> dict[str, LaterKey]:
        """Return the later keys that the minutes name and somebody has sent, by hash."""
        keys = {key_hash: self._key(key_hash) for key_hash in self.restrictions(group).keys}
        # The minutes could name the hash of another group's key, which does not count here.
        return {key_hash: key for key_hash, key in keys.items() if key and key.group == group}

    def sent_to(self, key_hash: str) -> dict[FeedId, int]:
        """Return to whom the owner has sent a later key.

        The value is the sequence of the first own message that gave it to that person.
        """
        numbers = tables.key_messages(self._views, key_hash, self._context.keyring.id)
        first_sequences: dict[FeedId, int] = {}
        for sequence, content in self._contents(numbers):
            for feed in feeds_in(content.get("recps")):
                first_sequences[feed] = min(sequence, first_sequences.get(feed, sequence))
        return first_sequences

    def _key(self, key_hash: str) -> LaterKey | None:
        """Return the later key with this hash, or None if no folded message has it."""
        if key_hash not in self._keys:
            # The view stores no secrets, only which messages hold them. Any one of those will do.
            for _, content in self._contents(tables.key_messages(self._views, key_hash)[:1]):
                self._keys.update({key.hash: key for key in parse_keys(content)})
        return self._keys.get(key_hash)

    def _contents(self, numbers: Iterable[int]) -> Iterator[tuple[int, dict[str, JsonValue]]]:
        """Yield the sequence and decrypted content of the messages with these ``received_no``."""
        for stored in self._context.store.log.at_numbers([*numbers]):
            if unsealed := decrypt(self._context.keyring, stored):
                yield stored.sequence, unsealed.content.value
