"""Reads the post that a circle's steward has pinned as its notice. ``pins.py`` does the pinning.

A pin is an entry of the *minutes*, the steward's record. An entry can name any message, so each
reader checks that it is a member's post with the same readers as the circle.

A pin stands under the steward's name, but the post's author can edit it. So it is shown only with a
text that a steward has approved: the one whose ``digest`` the entry has, the original if the entry
has no digest, or a steward's own edit. Any other edit *takes the pin down* until the steward pins
the post again.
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
    """A post with its present text. The base class keeps that out of logs and tracebacks."""

    entry: Entry
    edit: Stored | None
    """The message that has set the present text, or None if the post is unedited."""

    @property
    def digest(self) -> str:
        """Return the SHA-256 of the text, in base64."""
        return b64encode(sha256(self.entry.text.encode()).digest()).decode()


async def folded(peer: Peer, circle: Circle) -> None:
    """Wait briefly until a circle's newest posts are indexed, with their edits and deletions."""
    await (peer.private.folded() if circle.group else peer.folded())


def post_in(peer: Peer, circle: Circle, post_id: MsgId) -> Post | None:
    """Return a post that could be pinned in a circle.

    None if it is not stored here, is deleted or has no text, has other readers than the circle, or
    is by somebody who was never a member.
    """
    stored = peer.log.get(post_id)
    if stored is None or not _was_member(peer, circle, stored.author):
        return None
    if circle.group is None:
        entry = read_entry(stored)
        post = Post(entry, entry.revision)
    elif (opened := peer.private.get(post_id)) and opened.group == circle.group:
        post = Post(read_entry(stored, opened.content), opened.revision)
    else:
        return None
    return post if post.entry.text.strip() else None


def pinning_entry(circle: Circle) -> Statement | None:
    """Return the last entry that has pinned the circle's post; None if nothing is pinned."""
    if not circle.pin:
        return None
    entries = (entry.statement for entry in reversed(circle.minutes))
    return next((entry for entry in entries if entry.content.get("pin") == circle.pin), None)


def pinned(peer: Peer, circle: Circle) -> Post | None:
    """Return the pinned post; None if there is none, the steward hid it, or it is not approved."""
    if circle.pin is None or circle.pin in circle.hidden:
        return None
    post = post_in(peer, circle, circle.pin)
    return post if post and _is_approved(circle, post) else None


def taken_down(peer: Peer, circle: Circle) -> Post | None:
    """Return the pinned post if an edit has taken it down, and the owner can pin it again.

    That is only for the steward, and not if they block the post's author. Otherwise it is None.
    """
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
    """Return the pinned post as an API result; None also if the owner blocks its author."""
    post = pinned(peer, circle)
    if post is None or _is_blocked(peer, post):
        return None
    entry = post.entry
    warning = entry.content.get("contentWarning")
    warning = warning if isinstance(warning, str) else ""
    return api.Notice(entry.key, entry.author, entry.text, warning)


def blocked_notice(peer: Peer, circle: Circle) -> str:
    """Return the text of the pinned post if the owner blocks its author; otherwise "".

    The circle's page shows that text only after a tap.
    """
    post = pinned(peer, circle)
    return post.entry.text if post and _is_blocked(peer, post) else ""


def _is_blocked(peer: Peer, post: Post) -> bool:
    """Return whether the owner blocks the author of a post."""
    return post.entry.author in network_of(peer, peer.id).blocks


def _is_approved(circle: Circle, post: Post) -> bool:
    """Return whether a steward has approved the present text of the pinned post."""
    if post.edit is not None and _is_by_steward(circle, post.edit):
        return True
    entry = pinning_entry(circle)
    digest = entry.content.get("digest") if entry else None
    return digest == post.digest if isinstance(digest, str) else post.edit is None


def _is_by_steward(circle: Circle, edit: Stored) -> bool:
    """Return whether an edit is by the steward, or by an earlier one before they handed over."""
    if edit.author == circle.steward:
        return True
    # Only a steward writes entries, so one that follows the edit in the same feed shows that the
    # edit came before the end of their term.
    entries = (entry.statement for entry in circle.minutes)
    return any(entry.author == edit.author and entry.sequence > edit.sequence for entry in entries)


def _was_member(peer: Peer, circle: Circle, feed: FeedId) -> bool:
    """Return whether somebody has been in a circle, or in one that it continues."""
    if feed in circle.ever_members:
        return True
    return any(feed in old.ever_members for old in continued_circles(peer, circle))
