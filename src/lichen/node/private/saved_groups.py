"""The members, names and later keys of groups, as they were known before a feed was removed.

The owner can delete somebody's feed from this computer, and its messages may be the only ones that
name these things. So ``interface/storage.py`` saves them first, and ``Memberships`` adds them to
what the remaining messages say. *Later keys* are those that a group has changed to since its first.

They are saved in local.db, so that they outlast a rebuild of the views, and are encrypted with a
key derived from the owner's secret key.
"""

import asyncio
from base64 import b64decode, b64encode
from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Final

import msgspec
from nacl.exceptions import CryptoError
from nacl.secret import SecretBox

from lichen.feed.boxes.hidden import Hidden
from lichen.feed.message import FeedId
from lichen.node.runtime.context import Context

SETTING: Final = "saved_groups"
_PURPOSE: Final = b"lichen key for saved groups"


class SavedGroup(Hidden, frozen=True):
    """What was known of a group when a feed was about to be removed."""

    name: str
    """The group's name. It is saved when the creator's feed is removed, and empty before."""
    people: dict[FeedId, bool]
    """Everybody who was known to have the group's key, and whether each had left."""
    secrets: tuple[bytes, ...] = ()
    """The secrets of the group's later keys."""
    has_circle: bool = False
    """The group had its own circle, whose minutes (its record of members) decided who has left."""


class SavedGroups:
    """The saved groups of one peer. Reading is thread-safe."""

    __slots__ = ("_complete", "_context", "_groups")

    def __init__(self, context: Context, complete: Callable[[str, SavedGroup], SavedGroup]) -> None:
        """``complete`` fills in ``secrets`` and ``has_circle`` of a group before it is saved."""
        self._complete = complete
        self._context = context
        self._groups: dict[str, SavedGroup] | None = None
        """The decrypted setting, by group id; None until it has been read or written."""

    def get(self, group: str) -> SavedGroup:
        """Return what is saved of a group. Usually nothing is, and the result is empty."""
        return self._all().get(group) or SavedGroup("", {})

    async def update(self, groups: Mapping[str, SavedGroup]) -> None:
        """Save these groups durably, and keep the other saved ones. Raises StoreError."""
        completed = {
            group: await asyncio.to_thread(self._complete, group, saved)
            for group, saved in groups.items()
        }
        self._groups = {**self._all(), **completed}
        key = self._context.keyring.derive_keys(_PURPOSE)[0]
        local = self._context.store.local
        sealed = b64encode(SecretBox(key).encrypt(msgspec.json.encode(self._groups))).decode()
        await asyncio.wrap_future(local.set_setting(SETTING, sealed, is_durable=True))

    def _all(self) -> dict[str, SavedGroup]:
        if self._groups is None and (sealed := self._context.store.local.setting(SETTING)):
            # There is one key for each identity that the owner has had, and an earlier one may have
            # saved the groups.
            for key in self._context.keyring.derive_keys(_PURPOSE):
                with suppress(ValueError, CryptoError):  # of another identity, or damaged
                    plain = SecretBox(key).decrypt(b64decode(str(sealed)))
                    self._groups = msgspec.json.decode(plain, type=dict[str, SavedGroup])
        return self._groups or {}
