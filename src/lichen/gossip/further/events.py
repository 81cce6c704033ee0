"""What a holder, such as an app, asks for. Each event replaces the holder's last of its kind."""

from collections.abc import Mapping

import msgspec

from lichen.feed.message import BlobId, FeedId


class FeedsKept(msgspec.Struct, frozen=True):
    """Further feeds to replicate, and by how many bytes each and all may grow in the log."""

    holder: str
    rooms: Mapping[FeedId, float]
    room_bytes: float


class BlobsSought(msgspec.Struct, frozen=True):
    """Blobs to look for. They take none of the places of what people want to see."""

    holder: str
    blobs: tuple[BlobId, ...]
