"""The members, names and later keys of groups, as they were known before a feed was removed.

The removed messages may be the only ones that name them. They are saved in local.db, so that they
outlast a rebuild of the views, and are encrypted with a key from the secret.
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
    """A group's name, and whether each person with its key has left.

    ``secrets`` are those of its later keys. ``has_circle``: it had an own circle, whose minutes
    decided who has left.
    """

    name: str
    people: dict[FeedId, bool]
    secrets: tuple[bytes, ...] = ()
    has_circle: bool = False


class SavedGroups:
    """The saved groups of one peer. Reading is thread-safe."""

    __slots__ = ("_complete", "_context", "_groups")

    def __init__(self, context: Context, complete: Callable[[str, SavedGroup], SavedGroup]) -> None:
        """``complete`` adds the keys to a group that is about to be saved."""
        self._complete = complete
        self._context = context
        self._groups: dict[str, SavedGroup] | None = None

    def get(self, group: str) -> SavedGroup:
        """Return what is saved of a group, which is usually nothing."""
        return self._all().get(group) or SavedGroup("", {})

    async def update(self, groups: Mapping[str, SavedGroup]) -> None:
        """Save groups durably. Raises StoreError."""
        whole = {
            group: await asyncio.to_thread(self._complete, group, saved)
            for group, saved in groups.items()
        }
        self._groups = {**self._all(), **whole}
        key = self._context.keyring.derive_keys(_PURPOSE)[0]
        local = self._context.store.local
        sealed = b64encode(SecretBox(key).encrypt(msgspec.json.encode(self._groups))).decode()
        await asyncio.wrap_future(local.set_setting(SETTING, sealed, is_durable=True))

    def _all(self) -> dict[str, SavedGroup]:
        if self._groups is None and (sealed := self._context.store.local.setting(SETTING)):
            for key in self._context.keyring.derive_keys(_PURPOSE):
                with suppress(ValueError, CryptoError):  # of another identity, or damaged
                    plain = SecretBox(key).decrypt(b64decode(str(sealed)))
                    self._groups = msgspec.json.decode(plain, type=dict[str, SavedGroup])
        return self._groups or {}
