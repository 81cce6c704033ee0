"""The pages for reading and writing: all groups, the chat of a group, and one thread of it.

Other programs show a group as threads. So a message in the chat replies to the thread that it
quotes, or continues the latest one, unless that is old or long.
"""

import asyncio
from collections import UserList
from collections.abc import Callable, Iterable
from functools import cached_property, partial

from msgspec.structs import replace

from lichen.appkit.chat import Chat, Form, Window, changes_of, version_of
from lichen.appkit.chat_joins import Join, joins_in, leaves_in
from lichen.appkit.chat_list import muted_among, people_in
from lichen.appkit.private_posts import Prepared
from lichen.appkit.private_requests import PrivatePostRequest
from lichen.apps.groups import actions, queries
from lichen.apps.groups.circles import circle_of, circles_in, count_readers, former_members
from lichen.apps.groups.pages import chats
from lichen.apps.groups.pages.invitations import rows_of
from lichen.apps.groups.pages.paths import (
    cursor_text,
    group_at,
    invitation_at,
    parse_cursor,
    path_of,
)
from lichen.apps.groups.queries import Group, Thread
from lichen.apps.groups.rules import THREAD_MESSAGES_MAX, THREAD_PAUSE_MS_MAX
from lichen.apps.groups.view import GroupsView
from lichen.feed.canonical import JsonValue
from lichen.feed.message import MsgId
from lichen.sdk import ApiError, Circle, Composer, Peer
from lichen.sdk.web import Answer, Moved, Shown, Visit, message_at, number_in, query_number

LATEST_SEARCHED = 10
"""How many of the newest messages are searched for a thread to continue."""


class _LazyThreads(UserList[Thread]):
    """A list that is read on first use. Only the JSON twin of a group's page has its threads."""

    def __init__(self, read: Callable[[], Iterable[Thread]]) -> None:
        self._read = read

    @cached_property
    def data(self) -> list[Thread]:  # type: ignore[override]
        return [*self._read()]


async def show_all(visit: Visit) -> Answer:
    """Show the invitations and all groups, unread ones first."""
    peer = visit.peer
    await actions.folded(peer)
    found = await asyncio.to_thread(queries.summaries, peer)
    received = await asyncio.to_thread(peer.groups.invitations, with_declined=True)
    invitations = [each for each in received if each.is_declined or not each.is_request]
    unknown = {each.invited_by for each in invitations if each.is_request}
    items = await asyncio.to_thread(chats.rows_of, visit, found)
    people = people_in(items) | {each.invited_by for each in invitations}
    return Shown(
        "groups/all.html",
        {
            "groups": found,
            "invitations": [each for each in invitations if not each.is_declined],
            "declined": [each for each in invitations if each.is_declined],
            "rows": await asyncio.to_thread(rows_of, peer, invitations),
            "chats": items,
            "muted": await asyncio.to_thread(muted_among, visit, items),
            "faces": await peer.faces(people, unpictured=unknown, is_private=True),
        },
    )


async def show_group(visit: Visit) -> Answer:
    """Show the chat of a group."""
    invitation = None if "part" in visit.query else await invitation_at(visit)
    # The group of an earlier identity can be read without accepting.
    if invitation is not None and not invitation.is_exposed:
        return Moved(f"{path_of(invitation.root)}/invitation")
    group, chat = await _chat_at(visit)
    return await _show_group(chat, group, await chat.resume())


async def _show_group(chat: Chat, group: Group, form: Form) -> Answer:
    visit = chat.visit
    peer = chat.visit.peer
    before = parse_cursor(visit.query.get("before", ""))
    released = (
        {} if "part" in visit.query else await asyncio.to_thread(_released, peer, group, before)
    )

    def read(size: int) -> Window:
        read_no = queries.read_to(peer, group)
        seen_no = 0 if before else queries.last_received(peer, group)
        # An open page passes the mark that it began with, so that late messages stay on it.
        late_after = 0 if before else query_number(visit, "read") or read_no
        found = queries.read_talk(peer, group, size, before, late_after)
        earlier = cursor_text(found.earlier_before) or None
        joins = _joins(peer, chat.circle, found.earlier_before or (0, 0), before or queries.FIRST)
        history = queries.history_of(peer, group)
        return Window(found.messages, read_no, seen_no, found.hidden_count, earlier, joins, history)

    shown = await chat.show(form, read, partial(queries.mark_group_read, peer, group))
    circles = [] if shown.is_part else await asyncio.to_thread(circles_in, peer, group.info.id)
    data = {
        **shown.data,
        **await asyncio.to_thread(_group_data, visit, group),
        "circles": circles,
        "threads": _LazyThreads(lambda: queries.read_threads(peer, group, before).threads),
        "is_writing": bool(form.draft.text or form.fault) or "write" in visit.query,
        **released,
    }
    is_before_first_post = chat.circle is not None and not await asyncio.to_thread(
        queries.has_posted, peer, group
    )
    notes = {"is_before_first_post": is_before_first_post}
    return replace(shown, template="groups/group.html", data=data, template_only=notes)


def _joins(
    peer: Peer, circle: Circle | None, since: queries.Cursor, until: queries.Cursor
) -> list[Join]:
    if circle is None:
        return []
    circles = [*reversed(peer.circles.community(circle).before(circle)), circle]
    return [*joins_in(circles, since[0], until[0]), *leaves_in(circles, since[0], until[0])]


def _released(peer: Peer, group: Group, before: queries.Cursor | None) -> dict[str, object]:
    """Return the fields that only the JSON twin has. An open chat does without them."""
    return {
        "newest_no": queries.last_received(peer, group),
        "unread": queries.count_unread(peer, [group])[group.mark],
        "older": cursor_text(queries.thread_keys(peer, group, before)[1]),
    }


async def show_thread(visit: Visit) -> Answer:
    """Show the part of a chat that is in one thread."""
    group, chat = await _chat_at(visit)
    return await _show_thread(chat, group, await chat.resume())


async def _show_thread(chat: Chat, group: Group, form: Form) -> Answer:
    visit = chat.visit
    peer = chat.visit.peer
    found = Thread(message_at(visit, "thread"), None, (), 0)
    before = query_number(visit, "before")

    def read(size: int) -> Window:
        nonlocal found
        limit = max(size, queries.MESSAGES_MAX)
        found = queries.read_thread(peer, group, found.key, before=before, limit=limit)
        if not found.count:
            text = visit.words.gettext("This thread is not in this chat, or has not arrived yet.")
            raise ApiError("not-found", text)
        numbers = found.read_to_no, found.newest_no, found.hidden_count
        history = queries.history_of(peer, group)
        return Window(found.messages, *numbers, found.earlier_before, history=history)

    shown = await chat.show(form, read, lambda _no: queries.mark_thread_read(peer, group, found))
    data = {**shown.data, **await asyncio.to_thread(_group_data, visit, group), "thread": found}
    return replace(shown, template="groups/thread.html", data=data)


def _group_data(visit: Visit, group: Group) -> dict[str, object]:
    circle = circle_of(visit.peer, group.info)
    return {
        "group": group,
        "circle": circle,
        "former_members": former_members(visit.peer, group.info, circle),
        "reader_count": count_readers(visit.peer, group.info, circle),
        "group_path": path_of(group.info.root),
        "path_of": path_of,
        "is_key_doubted": bool(visit.peer.groups.keys.ahead(group.info.id)),
        "why_closed": visit.words.translate(actions.why_closed(group.info, circle)),
        "composers": [] if group.info.is_left else _composers(visit.peer, circle),
        "fields": {"circle": circle.id} if circle else {"group": group.info.id},
    }


def _composers(peer: Peer, circle: Circle | None) -> list[Composer]:
    if circle is None:
        return peer.composers("group")
    is_member = peer.id in circle.members and circle.has_joined(peer.id)
    return peer.composers("circle chat", "circle") if is_member else []


async def _chat_at(visit: Visit) -> tuple[Group, Chat]:
    """Return the group in the path, and its chat. Raises ApiError."""
    changes = await changes_of(visit.peer, GroupsView.name)
    group = await group_at(visit)
    info = group.info
    thread = message_at(visit, "thread") if "thread" in visit.path else None
    place: dict[str, JsonValue] = {"group": info.id, "thread": thread}
    path = path_of(info.root, thread)
    circle = await asyncio.to_thread(circle_of, visit.peer, info)
    return group, Chat(visit, path, GroupsView.name, place, info.members, info.id, changes, circle)


async def write_in_group(visit: Visit) -> Answer:
    """Carry out a form of the chat, or mark it as read."""
    group, chat = await _chat_at(visit)
    if visit.form.get("act") == "read":
        newest_no = number_in(visit.form, "newest")
        if newest_no is not None:
            queries.mark_group_read(visit.peer, group, min(newest_no, visit.peer.log.last_no))
        return Moved(path_of(group.info.root))

    async def prepare(request: PrivatePostRequest) -> Prepared:
        root = await asyncio.to_thread(_thread_for, chat, group, request.quote)
        return await actions.prepare(visit.peer, group, replace(request, root=root))

    done = await chat.submit(prepare)
    return await _show_group(chat, group, done) if isinstance(done, Form) else done


def _thread_for(chat: Chat, group: Group, quote: str | None) -> MsgId | None:
    """Return the thread of the next message in the chat, or None if it starts one."""
    if quoted := chat.find(quote):
        return quoted.thread
    peer = chat.visit.peer
    latest = queries.read_talk(peer, group, LATEST_SEARCHED).messages
    last = next((each for each in reversed(latest) if not each.entry), None)
    if last is None or chat.visit.now * 1000 - last.shown_ms > THREAD_PAUSE_MS_MAX:
        return None
    thread = queries.read_thread(peer, group, last.thread, limit=1)
    # The replies to a question or a gathering are about that.
    is_talk = thread.root is not None and not thread.root.entry
    return thread.key if is_talk and thread.count < THREAD_MESSAGES_MAX else None


async def write_in_thread(visit: Visit) -> Answer:
    """Carry out a form on the page of a thread."""
    group, chat = await _chat_at(visit)
    thread = message_at(visit, "thread")
    done = await chat.submit(
        lambda request: actions.prepare(visit.peer, group, replace(request, root=thread))
    )
    return await _show_thread(chat, group, done) if isinstance(done, Form) else done


async def save_draft(visit: Visit) -> Answer:
    """Save the draft, or delete it if it has been sent meanwhile. Raises StoreError."""
    _group, chat = await _chat_at(visit)
    return await chat.autosave()


async def watch_unread(visit: Visit) -> JsonValue:
    """Return the number of groups with unread messages plus the number of invitations."""
    await visit.peer.groups.folded()
    await visit.peer.private.folded(GroupsView.name)
    return await asyncio.to_thread(_count_unread, visit.peer)


def _count_unread(peer: Peer) -> int:
    groups = queries.groups_of(peer, peer.groups.all())
    return queries.count_with_unread(peer, groups) + len(
        peer.groups.invitations(with_requests=False)
    )


async def watch_new(visit: Visit) -> JsonValue:
    """Return a version that changes with the messages of groups."""
    return {"version": await version_of(visit.peer, GroupsView.name)}
