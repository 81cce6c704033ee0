"""Reads the pinned message of a circle.

The minutes can name any message, so each reader checks that it has the circle's readers.
"""

from lichen.apps.circles import api
from lichen.feed.message import FeedId, MsgId
from lichen.sdk import Circle, Peer, network_of
from lichen.sdk.web import Entry, read_entry


async def folded(peer: Peer, circle: Circle) -> None:
    """Wait briefly for the newest posts of a circle, with their edits and deletions."""
    await (peer.private.folded() if circle.group else peer.folded())


def post_in(peer: Peer, circle: Circle, key: MsgId) -> Entry | None:
    """Return a member's post with its edits; None if it is deleted, hidden or for other readers."""
    stored = peer.log.get(key)
    if stored is None or not _was_member(peer, circle, stored.author):
        return None
    if stored.author in network_of(peer, peer.id).hidden:
        return None
    if circle.group is None:
        entry = read_entry(stored)
    elif (opened := peer.private.get(key)) and opened.group == circle.group:
        entry = read_entry(stored, opened.content)
    else:
        return None
    return entry if entry.text.strip() else None


def pinned(peer: Peer, circle: Circle) -> Entry | None:
    """Return the pinned post, if there is one to show."""
    return post_in(peer, circle, circle.pin) if circle.pin else None


def notice_of(peer: Peer, circle: Circle) -> api.Notice | None:
    """Return the pinned post as a result."""
    post = pinned(peer, circle)
    if post is None:
        return None
    warning = post.content.get("contentWarning")
    return api.Notice(post.key, post.author, post.text, warning if isinstance(warning, str) else "")


def _was_member(peer: Peer, circle: Circle, feed: FeedId) -> bool:
    """Return whether somebody has been in a circle, or in the one that it continues."""
    old = peer.circles.get(circle.continues or "")
    return feed in circle.ever_members or (old is not None and feed in old.ever_members)
