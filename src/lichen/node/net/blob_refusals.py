"""The blobs (files) that the operator of a pub has deleted, and that must not come back.

A peer fetches what its friends want or push, so removing a file is not enough. A *refused* blob is
neither sought nor downloaded. The refusal is a setting of the peer, and so is in effect before its
first connection.

``rooms/deletion.py`` adds refusals. The files of a deleted feed are refused while the owner blocks
that feed, and a file that was deleted by itself is refused *permanently*. Either refusal ends when
the owner adds the blob, or asks for it through the local API.
"""

from collections.abc import Callable

from lichen.feed.message import BlobId, FeedId
from lichen.store.local import Local

REFUSED = "refused blob "
"""The prefix of the settings, before the blob's id. The value is the blocked feed, or true."""


class BlobRefusals:
    """The refused blobs of one peer. ``is_blocked`` must be safe to call from any thread."""

    def __init__(self, local: Local, is_blocked: Callable[[FeedId], bool]) -> None:
        self._local = local
        self._is_blocked = is_blocked

    def add(self, blob: BlobId, *, while_blocked: FeedId | None) -> None:
        """Refuse a blob while the owner blocks a feed, or regardless of blocks if that is None."""
        # A permanent refusal must not be replaced by one that ends with a block.
        if not self.is_permanent(blob):
            self._local.set_setting(REFUSED + blob, while_blocked or True)

    def lift(self, blob: BlobId) -> None:
        """End the refusal of a blob, if there is one."""
        if self._local.setting(REFUSED + blob) is not None:
            self._local.set_setting(REFUSED + blob, None)

    def of_feed(self, feed: FeedId) -> list[BlobId]:
        """Return the blobs that are refused while the owner blocks a feed."""
        return [
            BlobId(name.removeprefix(REFUSED))
            for name, refusal in self._local.settings().items()
            if name.startswith(REFUSED) and refusal == feed
        ]

    def is_permanent(self, blob: BlobId) -> bool:
        """Return whether a blob is refused regardless of blocks."""
        return self._local.setting(REFUSED + blob) is True

    def is_refused(self, blob: BlobId) -> bool:
        """Return whether a refusal is in effect. Thread-safe."""
        refusal = self._local.setting(REFUSED + blob)
        return self._is_blocked(FeedId(refusal)) if isinstance(refusal, str) else refusal is True
