"""The rows that groups and private circles have in the list under Chats."""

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
"""The chats of groups that a phone keeps."""


async def items(visit: Visit) -> list[ChatItem]:
    """Return a row for each group."""
    await actions.folded(visit.peer)
    read = _current if visit.is_kept else queries.summaries
    return await asyncio.to_thread(lambda: rows_of(visit, read(visit.peer)))


async def kept_paths(visit: Visit) -> list[str]:
    """Return the chats that a phone keeps: the most active groups that the owner is still in."""
    await actions.folded(visit.peer)
    found = await asyncio.to_thread(_current, visit.peer)
    return [path_of(each.group.info.root) for each in found[:KEPT_MAX]]


def _current(peer: Peer) -> list[queries.Summary]:
    """Leave out left groups, and those of left circles, whose key the owner may still have."""

    def is_current(summary: queries.Summary) -> bool:
        circle = circle_of(peer, summary.group.info)
        return not summary.group.info.is_left and (circle is None or circle.has_joined(peer.id))

    return [*filter(is_current, queries.summaries(peer))]


async def mark_read(visit: Visit, newest_no: int) -> None:
    """Mark all groups as read up to a ``received_no``. Raises StoreError."""
    for each in await asyncio.to_thread(queries.summaries, visit.peer):
        if each.unread:
            queries.mark_group_read(visit.peer, each.group, newest_no)


def rows_of(visit: Visit, summaries: Iterable[queries.Summary]) -> list[ChatItem]:
    """Return the rows of these groups. Call it in a thread."""
    drafts: dict[str, str] = {}
    for draft in saved_drafts(visit.peer, "group"):
        if not draft.place.get("thread"):
            drafts.setdefault(str(draft.place.get("group")), draft.words)
    return [_row(visit, each, drafts.get(each.group.info.id, "")) for each in summaries]


def _row(visit: Visit, summary: queries.Summary, draft: str) -> ChatItem:
    peer = visit.peer
    info = summary.group.info
    circle = circle_of(peer, info)
    root = peer.log.get(info.root)
    others = tuple(feed for feed in info.members if feed != peer.id)
    name = name_of(circle) if circle else summary.group.name
    is_empty = not summary.last_ms or (summary.last and is_founding(peer, info, summary.last.key))
    row = ChatItem(
        path_of(info.root),
        name if name or others else visit.words.gettext("Group without a name"),
        others or (peer.id,),
        summary.last_ms or (root.received_ms if root else 0),
        summary.unread,
        visit.words.gettext("No messages yet.") if is_empty else "",
        circles=tuple(each.id for each in peer.circles.in_group(info.id)),
        circle=circle.id if circle else None,
        group=info.id,
    )
    if info.is_left:
        return replace(row, line=visit.words.translate(actions.why_closed(info, circle)))
    last = with_caption(peer, summary.last, circle, visit.words) if summary.last else None
    return with_line(visit, replace(row, draft=draft), None if is_empty else last)
