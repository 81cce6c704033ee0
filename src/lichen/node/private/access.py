"""Reads the access rules and the later keys of groups from private.db."""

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
        self._is_restricted: dict[str, tuple[int, bool]] = {}
        self._keys: dict[str, LaterKey] = {}

    @property
    def _views(self) -> Views:
        return self._context.store.extra_views[PRIVATE_FILE]

    def get(self, group: str) -> Access:
        """Return what the records of a group say."""
        changes = self._views.changes(ACCESS)
        read = self._views.read
        seen_changes, seen_version, access = self._access.get(group, (-1, None, Access()))
        if changes != seen_changes:
            version = tables.records_version(read, group)
            if version != seen_version:
                access = read_access(tables.records_of(read, group))
            self._access[group] = changes, version, access
        return access

    def restrictions(self, group: str) -> Access:
        """Like ``get``, but empty and cheap for a group without a removal or a switch."""
        changes = self._views.changes(ACCESS)
        seen_changes, is_restricted = self._is_restricted.get(group, (-1, False))
        if changes != seen_changes:
            is_restricted = tables.is_restricted(self._views.read, group)
            self._is_restricted[group] = changes, is_restricted
        return self.get(group) if is_restricted else Access()

    def is_shown(self, stored: Stored, unsealed: Unsealed) -> bool:
        """Return whether a decrypted message is neither silenced nor under a wrong key."""
        if unsealed.group is None:
            return True
        rules = self.restrictions(unsealed.group).rules
        kind = unsealed.content.value.get("type")
        visibility = rules.visibility(stored.author, stored.sequence, unsealed.key_hash, kind)
        return visibility is Visibility.SHOWN

    def keys_of(self, group: str) -> dict[str, LaterKey]:
        """Return the later keys that the minutes name and somebody has sent, by hash."""
        found = {key_hash: self._key(key_hash) for key_hash in self.restrictions(group).keys}
        return {key_hash: key for key_hash, key in found.items() if key and key.group == group}

    def sent_to(self, key_hash: str) -> dict[FeedId, int]:
        """Return to whom the owner has sent a later key, with the sequence of the first message."""
        numbers = tables.key_messages(self._views, key_hash, self._context.keyring.id)
        found: dict[FeedId, int] = {}
        for sequence, content in self._contents(numbers):
            for feed in feeds_in(content.get("recps")):
                found[feed] = min(sequence, found.get(feed, sequence))
        return found

    def _key(self, key_hash: str) -> LaterKey | None:
        if key_hash not in self._keys:
            for _, content in self._contents(tables.key_messages(self._views, key_hash)[:1]):
                self._keys.update({key.hash: key for key in parse_keys(content)})
        return self._keys.get(key_hash)

    def _contents(self, numbers: Iterable[int]) -> Iterator[tuple[int, dict[str, JsonValue]]]:
        for stored in self._context.store.log.at_numbers([*numbers]):
            if unsealed := decrypt(self._context.keyring, stored):
                yield stored.sequence, unsealed.content.value
