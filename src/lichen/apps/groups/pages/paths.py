"""The paths of group pages, links to them, and the lookup of what a path names.

A group appears in a path as its *root*, the id of its first message. Names, members and texts are
sent in form bodies only, so that no URL contains them. A *cursor* is a position in a group's chat:
a message's time, and its ``received_no``, which is its position in this peer's log.

``path_of_message`` and ``ties_with`` are the app's hooks ``private_path`` and ``ties``.
"""

import asyncio

from lichen.appkit.chat import PAGE_SIZE
from lichen.appkit.private_posts import PrivatePost, own_page_of
from lichen.apps.groups.actions import folded
from lichen.apps.groups.circles import circle_of, circle_path, name_of
from lichen.apps.groups.queries import Cursor, Group, find_group, groups_of, read_talk
from lichen.feed.message import FeedId, MsgId
from lichen.feed.posts import is_of_repository
from lichen.sdk import ApiError, Invitation, Opened, Peer, Tie
from lichen.sdk.web import Visit, message_at, number_in, segment_of
from lichen.words import N_


def path_of(root: MsgId, thread: MsgId | None = None) -> str:
    """Return the path of a group, or of a thread in it."""
    path = f"/groups/{segment_of(root)}"
    return path if thread is None else f"{path}/thread/{segment_of(thread)}"


def path_of_message(peer: Peer, opened: Opened) -> str | None:
    """Return where a link to a group's message leads, usually to the message in the chat.

    Return None if the message belongs to no group that the owner has joined, or to a git repository
    in one, which is no part of the chat.
    """
    info = None if opened.group is None else peer.groups.get(opened.group)
    if info is None or is_of_repository(opened.content):
        return None
    if peer.circles.get(opened.stored.key) is not None:  # the message founded a circle
        return circle_path(opened.stored.key)
    post = PrivatePost.read(peer, opened)
    if post is None:  # the chat has no line for this type of message
        is_offer = opened.content.get("type") == "market/offer"  # a card stands for it in the chat
        return (own_page_of(peer, opened) if is_offer else "") or path_of(info.root)
    is_recent = post in read_talk(peer, Group(info, ""), PAGE_SIZE).messages
    # A page ends just before its cursor, so this one makes the message the last of its page.
    cursor = cursor_text((int(post.shown_ms), post.stored.received_no + 1))
    page = "" if is_recent else f"?before={cursor}"
    return f"{path_of(info.root)}{page}#m-{segment_of(post.key)}"


def cursor_text(cursor: Cursor | None) -> str:
    """Return a cursor as a query parameter; empty for None."""
    return "-".join(map(str, cursor or ()))


def parse_cursor(text: str) -> Cursor | None:
    """Return the cursor in a query parameter; None, the first page, if it is empty or malformed."""
    ms_text, _, no_text = text.partition("-")
    fields = {"ms": ms_text, "no": no_text}
    ms = number_in(fields, "ms")
    no = number_in(fields, "no")
    return None if ms is None or no is None else (ms, no)


async def group_at(visit: Visit) -> Group:
    """Return the group in the path. Raises ApiError if the owner never joined it."""
    root = message_at(visit, "group")
    await folded(visit.peer)
    group = await asyncio.to_thread(find_group, visit.peer, root)
    if group is None:
        raise ApiError(
            "not-found",
            visit.words.gettext("You are not a member of this group."),
            visit.words.gettext("A member can invite you; the invitation appears under Chats."),
        )
    return group


async def invitation_at(visit: Visit) -> Invitation | None:
    """Return the open or declined invitation to the group in the path, if there is one."""
    root = message_at(visit, "group")
    await folded(visit.peer)
    invitations = await asyncio.to_thread(visit.peer.groups.invitations, with_declined=True)
    return next((invitation for invitation in invitations if invitation.root == root), None)


def ties_with(peer: Peer, feed: FeedId) -> list[Tie]:
    """Return the groups that a feed is in or has created, even if the owner has left them.

    These would lack messages if the feed were removed from this computer. For the owner's own feed,
    return the groups that were not left, which are listed before a move to a new identity.
    """
    shared = [info for info in peer.groups.all() if feed in (info.creator, *info.members)]
    if feed == peer.id:
        shared = [info for info in shared if not info.is_left]
    return [_tie(peer, group) for group in groups_of(peer, shared)]


def _tie(peer: Peer, group: Group) -> Tie:
    """Describe a group as a ``Tie``. A group that was made for a circle is that circle's chat."""
    circle = circle_of(peer, group.info)
    return Tie(
        kind="group",
        label=N_("Chat") if circle else N_("Group"),
        name=name_of(circle) if circle else group.name,
        path=path_of(group.info.root),
        people=group.first_members,
        is_exempt=not group.info.is_left,  # from the limit on how much of one feed is stored
        group=group.info.id,
    )
