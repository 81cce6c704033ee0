"""Reads the pinned message of a circle.

The minutes can name any message, so each reader checks that it has the circle's readers. A pin
stands under the steward's name, so it is shown only with a text that a steward has approved: the
one whose ``digest`` the entry has, or else the original, or a steward's own edit.
"""

from base64 import b64encode
from hashlib import sha256

from lichen.apps.circles import api
from lichen.apps.circles.membership.stewardship import continued_circles
from lichen.feed.boxes.hidden import Hidden
from lichen.feed.message import FeedId, MsgId
from lichen.sdk import Circle, Peer, Statement, Stored, network_of
from lichen.sdk.web import Entry, read_entry


class Post(Hidden, frozen=True):
    """A post with its present text, and the edit that has set that."""

    entry: Entry
    edit: Stored | None

    @property
    def digest(self) -> str:
        """Return the SHA-256 of the text, in base64."""
        return b64encode(sha256(self.entry.text.encode()).digest()).decode()


async def folded(peer: Peer, circle: Circle) -> None:
    """Wait briefly for the newest posts of a circle, with their edits and deletions."""
    await (peer.private.folded() if circle.group else peer.folded())


def post_in(peer: Peer, circle: Circle, key: MsgId) -> Post | None:
    """Return a member's post; None if it is deleted or for other readers."""
    stored = peer.log.get(key)
    if stored is None or not _was_member(peer, circle, stored.author):
        return None
    if circle.group is None:
        entry = read_entry(stored)
        post = Post(entry, entry.revision)
    elif (opened := peer.private.get(key)) and opened.group == circle.group:
        post = Post(read_entry(stored, opened.content), opened.revision)
    else:
        return None
    return post if post.entry.text.strip() else None


def pinning(circle: Circle) -> Statement | None:
    """Return the last entry that has pinned the circle's post."""
    statements = (entry.statement for entry in reversed(circle.minutes if circle.pin else ()))
    return next((each for each in statements if each.content.get("pin") == circle.pin), None)


def pinned(peer: Peer, circle: Circle) -> Post | None:
    """Return the pinned post, if there is one to show."""
    if circle.pin is None or circle.pin in circle.hidden:
        return None
    post = post_in(peer, circle, circle.pin)
    return post if post and _is_approved(circle, post) else None


def taken_down(peer: Peer, circle: Circle) -> Post | None:
    """Return the pinned post if an edit has taken it down, and the owner can pin it again."""
    if circle.pin is None or circle.pin in circle.hidden or circle.steward != peer.id:
        return None
    post = post_in(peer, circle, circle.pin)
    if post is None or post.edit is None or _is_blocked(peer, post):
        return None
    return None if _is_approved(circle, post) else post


def pin_notes(peer: Peer, circle: Circle) -> list[api.Note]:
    """Return a note for the steward if an edit has taken the pinned post down."""
    post = taken_down(peer, circle)
    return [api.Note("pin-edited", [post.entry.author])] if post else []


def notice_of(peer: Peer, circle: Circle) -> api.Notice | None:
    """Return the pinned post as a result, unless the owner blocks its author."""
    post = pinned(peer, circle)
    if post is None or _is_blocked(peer, post):
        return None
    entry = post.entry
    warning = entry.content.get("contentWarning")
    warning = warning if isinstance(warning, str) else ""
    return api.Notice(entry.key, entry.author, entry.text, warning)


def blocked_notice(peer: Peer, circle: Circle) -> str:
    """Return the text of the pinned post if the owner blocks its author; otherwise nothing."""
    post = pinned(peer, circle)
    return post.entry.text if post and _is_blocked(peer, post) else ""


def _is_blocked(peer: Peer, post: Post) -> bool:
    """Return whether the owner blocks the author of a post."""
    return post.entry.author in network_of(peer, peer.id).blocks


def _is_approved(circle: Circle, post: Post) -> bool:
    if post.edit is not None and _is_by_steward(circle, post.edit):
        return True
    entry = pinning(circle)
    digest = entry.content.get("digest") if entry else None
    return digest == post.digest if isinstance(digest, str) else post.edit is None


def _is_by_steward(circle: Circle, edit: Stored) -> bool:
    """Return whether the steward wrote an edit, or an earlier one before handing over."""
    entries = (each.statement for each in circle.minutes)
    return edit.author == circle.steward or any(
        each.author == edit.author and each.sequence > edit.sequence for each in entries
    )


def _was_member(peer: Peer, circle: Circle, feed: FeedId) -> bool:
    """Return whether somebody has been in a circle, or in one that it continues."""
    if feed in circle.ever_members:
        return True
    return any(feed in old.ever_members for old in continued_circles(peer, circle))
