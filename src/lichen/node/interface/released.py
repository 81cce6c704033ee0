"""The forms in which a release offered parts of ``Peer``. New code does not use them.

Installed apps that were written for that release must keep working, so these names and parameters
stay. ``Peer.desk`` and ``Peer.further`` return these objects, which only pass calls on.
"""

from collections.abc import Callable, Mapping
from concurrent.futures import Future
from math import inf

from lichen.feed.message import BlobId, FeedId, MsgId
from lichen.node.interface.replication import Replication
from lichen.store.drafts import Drafts


class Desk:
    """``peer.desk``: drafts and read marks in one object.

    New code uses ``peer.drafts``, ``peer.read_to`` and ``peer.mark_read``. A read mark records how
    far the owner has read a thread.
    """

    def __init__(
        self,
        drafts: Drafts,
        read_to: Callable[[MsgId], int],
        mark_read: Callable[[MsgId, int], Future[None]],
        forget_all_marks: Callable[[], None],
    ) -> None:
        self.read_to = read_to
        self.mark_read = mark_read
        self.draft = drafts.get
        self.drafts = drafts.all
        self.save_draft = drafts.save
        self.drop_draft = drafts.drop
        self.forget_all_marks = forget_all_marks


class Further(Replication):
    """``peer.further``: ``peer.replication``, with its released names as well.

    ``rooms`` and ``room_bytes`` mean room to grow, and not relay servers: the bytes that may still
    be fetched for each feed, and for all together.
    """

    __slots__ = ()

    def keep_feeds(
        self, rooms: Mapping[FeedId, float], room_bytes: float = inf, *, is_private: bool = False
    ) -> None:
        """Call ``fetch_feeds``."""
        self.fetch_feeds(rooms, room_bytes, is_private=is_private)

    def seek_blobs(
        self, blobs: Mapping[BlobId, FeedId], rooms: Mapping[FeedId, float], room_bytes: float = inf
    ) -> None:
        """Call ``fetch_blobs``."""
        self.fetch_blobs(blobs, rooms, room_bytes)
