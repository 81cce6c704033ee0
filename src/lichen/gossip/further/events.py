
from collections.abc import Mapping

import msgspec

from lichen.feed.message import BlobId, FeedId


class FeedsKept(msgspec.Struct, frozen=True):
    """A holder's extra feeds, with byte quotas per feed and in total. Replaces its last event.

    ``stopped`` feeds are not fetched any further, however near they are. With ``is_private`` the
    feeds are hidden from strangers, like members of groups.
    """

    holder: str
    rooms: Mapping[FeedId, float]
    room_bytes: float
    stopped: tuple[FeedId, ...] = ()
    is_private: bool = False


class BlobsSought(msgspec.Struct, frozen=True):
    """A holder's wanted blobs by feed, with quotas per feed and in total. Replaces its last event.

    They do not count against the limit of the user's own wants.
    """

    holder: str
    blobs: Mapping[BlobId, FeedId]
    rooms: Mapping[FeedId, float]
    room_bytes: float


class FeedWithheld(msgspec.Struct, frozen=True):
    """A feed is withheld from a peer as if its author had blocked it, or is released again."""

    feed: FeedId
    peer: FeedId
    is_withheld: bool


FurtherEvent = FeedsKept | BlobsSought | FeedWithheld
