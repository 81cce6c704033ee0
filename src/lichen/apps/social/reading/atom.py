"""The posts that this app gives to Atom feeds."""

from lichen.apps.social.reading import newest
from lichen.feed.refs import is_feed_id, is_msg_id
from lichen.node.peer import Peer
from lichen.people.circle import circle_of
from lichen.store.log import Stored


def newest_posts(peer: Peer, subject: str, limit: int) -> list[Stored]:
    """Return the newest posts of a feed, a thread or a ``#channel``."""
    circle = circle_of(peer, peer.id)
    if is_feed_id(subject):
        return newest.posts_by(peer, circle, subject, limit)
    if is_msg_id(subject):
        return newest.posts_in_thread(peer, circle, subject, limit)
    return newest.posts_in_channel(peer, circle, subject[1:], limit)
