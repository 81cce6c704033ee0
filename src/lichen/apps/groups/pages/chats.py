"""The rows that groups and private circles have in the list under Chats.

The app for private messages draws that list, and gets these rows through the hook ``App.chats``. A
private circle lives in a group. If the group was made for the circle (``circle_of``), it is shown
as the circle's chat, under the circle's name.

A phone can *keep* copies of some pages for when it cannot reach its peer. ``visit.is_kept`` marks a
request for such a copy.
"""

import asyncio
from collections.abc import Iterable

from msgspec.structs import replace

from lichen.appkit.chat import saved_drafts
from lichen.appkit.chat_list import with_line
from lichen.appkit.private_posts import with_caption
from lichen.apps.groups import actions, queries
from lichen.apps.groups.circles import circle_of, is_founding, name_of
from lichen.apps.groups.pages.paths import path_of
from lichen.sdk import ChatItem, Peer
from lichen.sdk.web import Visit

KEPT_MAX = 20
"""The most chats of groups that a phone keeps."""


async def items(visit: Visit) -> list[ChatItem]:
    """Return a row for each group.

    A copy for a phone omits the groups and circles that were left.
    """
    await actions.folded(visit.peer)
    read = _current_summaries if visit.is_kept else queries.summaries
    return await asyncio.to_thread(lambda: rows_of(visit, read(visit.peer)))


async def kept_paths(visit: Visit) -> list[str]:
    """Return the chats that a phone keeps: the most active groups that the owner is still in."""
    await actions.folded(visit.peer)
    summaries = await asyncio.to_thread(_current_summaries, visit.peer)
    return [path_of(summary.group.info.root) for summary in summaries[:KEPT_MAX]]


def _current_summaries(peer: Peer) -> list[queries.Summary]:
    """Return the summaries of groups, without those that the owner has left.

    The chat of a circle that the owner is not in is left out too, although they may still have its
    key.
    """

    def is_current(summary: queries.Summary) -> bool:
        circle = circle_of(peer, summary.group.info)
        return not summary.group.info.is_left and (circle is None or circle.has_joined(peer.id))

    return [*filter(is_current, queries.summaries(peer))]


async def mark_read(visit: Visit, newest_no: int) -> None:
    """Mark all groups as read up to a ``received_no``. Raises StoreError."""
    for summary in await asyncio.to_thread(queries.summaries, visit.peer):
        if summary.unread:
            queries.mark_group_read(visit.peer, summary.group, newest_no)


def rows_of(visit: Visit, summaries: Iterable[queries.Summary]) -> list[ChatItem]:
    """Return the rows of these groups. Call it in a thread."""
    drafts: dict[str, str] = {}
    for saved in saved_drafts(visit.peer, "group"):
        # A row shows the latest draft of the chat itself, and none from the page of a thread.
        if not saved.place.get("thread"):
            drafts.setdefault(str(saved.place.get("group")), saved.excerpt)
    return [_row(visit, summary, drafts.get(summary.group.info.id, "")) for summary in summaries]


def _row(visit: Visit, summary: queries.Summary, draft: str) -> ChatItem:
    """Return the row of a group. ``draft`` is the start of its unsent text, or empty."""
    peer = visit.peer
    info = summary.group.info
    circle = circle_of(peer, info)
    root = peer.log.get(info.root)
    others = tuple(feed for feed in info.members if feed != peer.id)
    name = name_of(circle) if circle else summary.group.name
    # The founding of the chat's own circle is not shown as a last message.
    is_empty = not summary.last_ms or (summary.last and is_founding(peer, info, summary.last.key))
    row = ChatItem(
        path_of(info.root),
        # With an empty title, the list names the other members instead.
        title=name if name or others else visit.words.gettext("Group without a name"),
        people=others or (peer.id,),
        at_ms=summary.last_ms or (root.received_ms if root else 0),
        unread=summary.unread,
        line=visit.words.gettext("No messages yet.") if is_empty else "",
        circles=tuple(in_group.id for in_group in peer.circles.in_group(info.id)),
        circle=circle.id if circle else None,
        group=info.id,
    )
    if info.is_left:
        return replace(row, line=visit.words.translate(actions.why_closed(info, circle)))
    # A post that stands for a card, such as an offer, gets its text in the reader's language.
    last = with_caption(peer, summary.last, circle, visit.words) if summary.last else None
    return with_line(visit, replace(row, draft=draft), None if is_empty else last)
