"""The pages for reading and writing in private groups: all groups, a group's chat, and one thread.

``appkit.chat.Chat`` renders a chat and carries out its forms. This module tells it which messages
to show (a ``Window``), and how to prepare a new one. A group that was made for a private circle is
shown as that circle's chat.

Other programs show a group as threads. So a message in the chat replies to the thread that it
quotes, or continues the latest one, unless that is old or long.

A ``_no`` is a ``received_no``, a position in this peer's log, and a *read mark* is the one up to
which the owner has read. The query of a chat may have:

    before  the cursor of an earlier page; in a thread, a ``received_no``
    part    the script of an open page asks, and needs only the lines
    read    the read mark that the open page began with

A *watch* is a query that an open page repeats.
"""

import asyncio
from functools import partial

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
from lichen.sdk.web import Answer, Moved, Shown, Visit, message_at, query_number

LATEST_SEARCHED = 10
"""How many of the newest messages are searched for a thread to continue."""


async def show_all(visit: Visit) -> Answer:
    """Show the invitations and all groups, unread ones first."""
    peer = visit.peer
    await actions.folded(peer)
    summaries = await asyncio.to_thread(queries.summaries, peer)
    received = await asyncio.to_thread(peer.groups.invitations, with_declined=True)
    # The open invitations of strangers are listed under Requests instead.
    invitations = [
        invitation for invitation in received if invitation.is_declined or not invitation.is_request
    ]
    strangers = {invitation.invited_by for invitation in invitations if invitation.is_request}
    items = await asyncio.to_thread(chats.rows_of, visit, summaries)
    people = people_in(items) | {invitation.invited_by for invitation in invitations}
    return Shown(
        "groups/all.html",
        {
            "groups": summaries,
            "invitations": [invitation for invitation in invitations if not invitation.is_declined],
            "declined": [invitation for invitation in invitations if invitation.is_declined],
            "rows": await asyncio.to_thread(rows_of, peer, invitations),
            "chats": items,
            "muted": await asyncio.to_thread(muted_among, visit, items),
            "faces": await peer.faces(people, unpictured=strangers, is_private=True),
        },
    )


async def show_group(visit: Visit) -> Answer:
    """Show the chat of a group, or lead to its invitation if the owner has not accepted that."""
    invitation = None if "part" in visit.query else await invitation_at(visit)
    # If an earlier identity of the owner has the key, the group can be read without accepting.
    if invitation is not None and not invitation.is_exposed:
        return Moved(f"{path_of(invitation.root)}/invitation")
    group, chat = await _chat_at(visit)
    return await _show_group(chat, group, await chat.resume())


async def _show_group(chat: Chat, group: Group, form: Form) -> Answer:
    visit = chat.visit
    peer = chat.visit.peer
    before = parse_cursor(visit.query.get("before", ""))

    def read(size: int) -> Window:
        read_no = queries.read_to(peer, group)
        # An earlier page marks nothing as read.
        seen_no = 0 if before else queries.last_received(peer, group)
        # Unread messages that belong on an earlier page are added to the newest one. An open page
        # passes the mark that it began with, so that they stay on it once they are read.
        late_after = 0 if before else query_number(visit, "read") or read_no
        talk = queries.read_talk(peer, group, size, before=before, late_after=late_after)
        earlier = cursor_text(talk.earlier_before) or None
        since = talk.earlier_before or (0, 0)
        joins = _joins_and_leaves(peer, chat.circle, since, before or queries.FIRST)
        history = queries.history_of(peer, group)
        return Window(
            posts=talk.messages,
            read_to_no=read_no,
            newest_no=seen_no,
            hidden_count=talk.hidden_count,
            earlier=earlier,
            joins=joins,
            history=history,
        )

    page = await chat.show(form, read, partial(queries.mark_group_read, peer, group))
    circles = [] if page.is_part else await asyncio.to_thread(circles_in, peer, group.info.id)
    data = {
        **page.data,
        **await asyncio.to_thread(_group_data, visit, group),
        "circles": circles,
    }
    # Until the owner first writes in a circle's chat, a note says that new and former members can
    # read it.
    is_before_first_post = chat.circle is not None and not await asyncio.to_thread(
        queries.has_posted, peer, group
    )
    notes = {"is_before_first_post": is_before_first_post}
    return replace(page, template="groups/group.html", data=data, template_only=notes)


def _joins_and_leaves(
    peer: Peer, circle: Circle | None, since: queries.Cursor, until: queries.Cursor
) -> list[Join]:
    """Return who joined or left a circle, or one that it continues, between two cursors."""
    if circle is None:
        return []
    circles = [*reversed(peer.circles.community(circle).before(circle)), circle]
    return [*joins_in(circles, since[0], until[0]), *leaves_in(circles, since[0], until[0])]


async def show_thread(visit: Visit) -> Answer:
    """Show the part of a chat that is in one thread."""
    group, chat = await _chat_at(visit)
    return await _show_thread(chat, group, await chat.resume())


async def _show_thread(chat: Chat, group: Group, form: Form) -> Answer:
    visit = chat.visit
    peer = chat.visit.peer
    # ``read`` replaces this empty thread, and the code below uses what it read last.
    thread = Thread(message_at(visit, "thread"), None, (), 0)
    before = query_number(visit, "before")

    def read(size: int) -> Window:
        nonlocal thread
        limit = max(size, queries.MESSAGES_MAX)
        thread = queries.read_thread(peer, group, thread.key, before=before, limit=limit)
        if not thread.count:
            text = visit.words.gettext("This thread is not in this chat, or has not arrived yet.")
            raise ApiError("not-found", text)
        return Window(
            posts=thread.messages,
            read_to_no=thread.read_to_no,
            newest_no=thread.newest_no,
            hidden_count=thread.hidden_count,
            earlier=thread.earlier_before,
            history=queries.history_of(peer, group),
        )

    page = await chat.show(form, read, lambda _no: queries.mark_thread_read(peer, group, thread))
    data = {**page.data, **await asyncio.to_thread(_group_data, visit, group), "thread": thread}
    return replace(page, template="groups/thread.html", data=data)


def _group_data(visit: Visit, group: Group) -> dict[str, object]:
    """Return the variables that the pages of a chat and of a thread share."""
    circle = circle_of(visit.peer, group.info)
    return {
        "group": group,
        "circle": circle,
        "former_members": former_members(visit.peer, group.info, circle),
        "reader_count": count_readers(visit.peer, group.info, circle),
        "group_path": path_of(group.info.root),
        "path_of": path_of,
        # Members write with a key that is unknown here; see ``key.py``.
        "is_key_doubted": bool(visit.peer.groups.keys.ahead(group.info.id)),
        "why_closed": visit.words.translate(actions.why_closed(group.info, circle)),
        "composers": [] if group.info.is_left else _composers(visit.peer, circle),
        # The hidden fields that tell a composer's form where to publish.
        "fields": {"circle": circle.id} if circle else {"group": group.info.id},
    }


def _composers(peer: Peer, circle: Circle | None) -> list[Composer]:
    """Return the forms that other apps offer in the chat, such as that for a new question.

    In a circle's chat, only somebody who has both asked to join and been admitted gets them.
    """
    if circle is None:
        return peer.composers("group")
    is_member = peer.id in circle.members and circle.has_joined(peer.id)
    return peer.composers("circle chat", "circle") if is_member else []


async def _chat_at(visit: Visit) -> tuple[Group, Chat]:
    """Return the group in the path, and its chat. Raises ApiError."""
    # Taken before the members are read. Otherwise somebody who is added in between would be missing
    # from a page with the newest version, which is then not renewed.
    changes = await changes_of(visit.peer, GroupsView.name)
    group = await group_at(visit)
    info = group.info
    thread = message_at(visit, "thread") if "thread" in visit.path else None
    draft_place: dict[str, JsonValue] = {"group": info.id, "thread": thread}
    path = path_of(info.root, thread)
    circle = await asyncio.to_thread(circle_of, visit.peer, info)
    return group, Chat(
        visit=visit,
        path=path,
        view=GroupsView.name,
        place=draft_place,
        readers=info.members,
        group=info.id,
        changes=changes,
        circle=circle,
    )


async def write_in_group(visit: Visit) -> Answer:
    """Carry out a form of the chat."""
    group, chat = await _chat_at(visit)

    async def prepare(request: PrivatePostRequest) -> Prepared:
        root = await asyncio.to_thread(_thread_for, chat, group, request.quote)
        return await actions.prepare(visit.peer, group, replace(request, root=root))

    outcome = await chat.submit(prepare)
    # ``submit`` returns the form if it is to be shown again, as for a preview or an error.
    return await _show_group(chat, group, outcome) if isinstance(outcome, Form) else outcome


def _thread_for(chat: Chat, group: Group, quote: str | None) -> MsgId | None:
    """Return the thread of the next message in the chat, or None if it starts one."""
    if quoted := chat.find(quote):
        return quoted.thread
    peer = chat.visit.peer
    latest = queries.read_talk(peer, group, LATEST_SEARCHED).messages
    # A message with an ``entry`` is another app's, such as a question, and no post.
    last = next((post for post in reversed(latest) if not post.entry), None)
    if last is None or chat.visit.now * 1000 - last.shown_ms > THREAD_PAUSE_MS_MAX:
        return None
    thread = queries.read_thread(peer, group, last.thread, limit=1)
    # Chatter must not continue the thread of a question or a gathering, whose replies are about it.
    is_chatter = thread.root is not None and not thread.root.entry
    return thread.key if is_chatter and thread.count < THREAD_MESSAGES_MAX else None


async def write_in_thread(visit: Visit) -> Answer:
    """Carry out a form on the page of a thread."""
    group, chat = await _chat_at(visit)
    thread = message_at(visit, "thread")

    async def prepare(request: PrivatePostRequest) -> Prepared:
        root = await asyncio.to_thread(chat.find, thread)
        # The whole chat shows no threads. Only the quote says there which question or gathering a
        # comment is about, and makes it a reply of which that one's author is told.
        quote = request.quote or (thread if root and root.entry else None)
        return await actions.prepare(visit.peer, group, replace(request, root=thread, quote=quote))

    outcome = await chat.submit(prepare)
    return await _show_thread(chat, group, outcome) if isinstance(outcome, Form) else outcome


async def save_draft(visit: Visit) -> Answer:
    """Save the draft, or delete it if it has been sent meanwhile. Raises StoreError."""
    _group, chat = await _chat_at(visit)
    return await chat.autosave()


async def watch_unread(visit: Visit) -> JsonValue:
    """Return the menu's count: groups with unread messages, plus known people's invitations."""
    await visit.peer.groups.folded()
    await visit.peer.private.folded(GroupsView.name)
    return await asyncio.to_thread(_count_unread, visit.peer)


def _count_unread(peer: Peer) -> int:
    groups = queries.groups_of(peer, peer.groups.all())
    unread_count = queries.count_with_unread(peer, groups)
    return unread_count + len(peer.groups.invitations(with_requests=False))


async def watch_new(visit: Visit) -> JsonValue:
    """Return a version that changes with the messages of groups."""
    return {"version": await version_of(visit.peer, GroupsView.name)}
