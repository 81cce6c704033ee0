"""The newest public posts of a person, thread or channel, for Atom feeds."""

from collections.abc import Sequence

from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_feed_id, is_msg_id
from lichen.node.peer import Peer
from lichen.people.circle import Circle, circle_of
from lichen.store.log import Stored, message_mark
from lichen.store.records import Records
from lichen.store.views.queries import Page


def newest_posts(peer: Peer, subject: str, limit: int) -> list[Stored]:
    """Return the newest posts of a feed, a thread or a ``#channel``."""
    circle = circle_of(peer, peer.id)
    if is_feed_id(subject):
        return posts_by(peer, circle, subject, limit)
    if is_msg_id(subject):
        return posts_in_thread(peer, circle, subject, limit)
    return posts_in_channel(peer, circle, subject[1:], limit)


def posts_by(store: Records, circle: Circle, feed: FeedId, limit: int) -> list[Stored]:
    """Return the posts and replies of a person, newest first."""
    if feed in circle.blocks:
        return []
    return store.views.by_author(feed, Page(limit=limit, newest_first=True), kind="post")


def posts_in_channel(store: Records, circle: Circle, channel: str, limit: int) -> list[Stored]:
    """Return the posts in a channel, by its normalized name, last received first."""
    rows = store.views.read(
        "SELECT received_no FROM social_channels WHERE channel = ?"
        " AND feed NOT IN (SELECT value FROM json_each(?)) ORDER BY received_no DESC LIMIT ?",
        (channel, circle.hidden_marked, limit),
    )
    return _messages(store, rows)


def posts_in_thread(store: Records, circle: Circle, thread: MsgId, limit: int) -> list[Stored]:
    """Return the posts of a thread, last received first."""
    rows = store.views.read(
        "SELECT received_no FROM social_threads WHERE thread = ? AND is_post = 1"
        " AND feed NOT IN (SELECT value FROM json_each(?)) ORDER BY received_no DESC LIMIT ?",
        (message_mark(thread), circle.hidden_marked, limit),
    )
    return _messages(store, rows)


def _messages(store: Records, rows: Sequence[Sequence[object]]) -> list[Stored]:
    return store.log.at_numbers([number for (number,) in rows if isinstance(number, int)])
