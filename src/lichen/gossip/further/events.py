"""What a holder, such as an app, asks for. Each event replaces the holder's last of its kind."""

from collections.abc import Mapping

import msgspec

from lichen.feed.message import BlobId, FeedId


class FeedsKept(msgspec.Struct, frozen=True):
    """Further feeds to replicate, and by how many bytes each and all may grow in the log.

    ``stopped``: feeds of which no more is fetched, however near they are. ``is_private``: the
    feeds are hidden from strangers, as members of groups are.
    """

    holder: str
    rooms: Mapping[FeedId, float]
    room_bytes: float
    stopped: tuple[FeedId, ...] = ()
    is_private: bool = False


class BlobsSought(msgspec.Struct, frozen=True):
    """Blobs to look for, each for a feed, and the bytes that each feed and all have room for.

    They take none of the places of what people want to see.
    """

    holder: str
    blobs: Mapping[BlobId, FeedId]
    rooms: Mapping[FeedId, float]
    room_bytes: float


class FeedWithheld(msgspec.Struct, frozen=True):
    """A feed is not exchanged with a peer, as if its author had blocked it; or that has ended."""

    feed: FeedId
    peer: FeedId
    is_withheld: bool


FurtherEvent = FeedsKept | BlobsSought | FeedWithheld
