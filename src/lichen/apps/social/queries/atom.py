"""The newest public posts of a person, thread or channel, for Atom feeds."""

from lichen.feed.refs import is_feed_id, is_msg_id
from lichen.sdk import LogPage, Peer, Stored, network_of
from lichen.store.log import message_mark


def newest_posts(peer: Peer, subject: str, limit: int) -> list[Stored]:
    """Return the newest posts of a feed, a thread or a normalized ``#channel``.

    A blocked feed has none; threads and channels leave out all hidden feeds.
    """
    network = network_of(peer, peer.id)
    if is_feed_id(subject):
        page = LogPage(limit=limit, newest_first=True)
        return [] if subject in network.blocks else peer.views.by_author(subject, page, kind="post")
    if is_msg_id(subject):
        rows = peer.views.read(
            "SELECT received_no FROM social_threads WHERE thread = ? AND is_post = 1"
            " AND feed NOT IN (SELECT value FROM json_each(?)) ORDER BY received_no DESC LIMIT ?",
            (message_mark(subject), network.hidden_marked, limit),
        )
    else:
        rows = peer.views.read(
            "SELECT received_no FROM social_channels WHERE channel = ?"
            " AND feed NOT IN (SELECT value FROM json_each(?)) ORDER BY received_no DESC LIMIT ?",
            (subject[1:], network.hidden_marked, limit),
        )
    return peer.log.at_numbers([number for (number,) in rows if isinstance(number, int)])
