"""The pages for reading and writing: all groups, the threads of a group, and one thread."""

import asyncio
from collections.abc import Iterable
from contextlib import suppress
from functools import partial

import msgspec

from lichen.apps.groups import actions, queries
from lichen.apps.groups.pages.paths import group_at, invitation_at, path_of
from lichen.apps.groups.queries import Cursor, Group, Thread
from lichen.apps.groups.view import GroupsView
from lichen.feed.canonical import JsonValue
from lichen.feed.formats.publishable import group_of
from lichen.feed.message import FeedId, MsgId
from lichen.feed.threads import parse_place
from lichen.people.mentions import Resolved
from lichen.sdk import ApiError, Opened, Peer, StoreError
from lichen.sdk.private_posts import FormDraft, PrivateForm, new_form_id, new_messages_notice
from lichen.sdk.private_requests import PrivatePostRequest
from lichen.sdk.web import (
    Answer,
    Moved,
    Shown,
    Visit,
    attach_files,
    choices_in,
    message_at,
    message_of,
    number_in,
    segment_of,
)
from lichen.text.excerpts import first_words


class Form(msgspec.Struct, frozen=True):
    """The state of the compose form, and the reason for showing it again."""

    draft: FormDraft
    said: Resolved = Resolved("")
    """The text with its mentions resolved."""
    is_preview: bool = False
    is_asked: bool = False
    """A name in the text matches several people."""
    fault: ApiError | None = None


async def show_all(visit: Visit) -> Answer:
    """Show the invitations and all groups, unread ones first."""
    peer = visit.peer
    await actions.folded(peer)
    found = await asyncio.to_thread(queries.summaries, peer)
    invitations = await asyncio.to_thread(peer.groups.invitations, with_declined=True)
    people = {feed for each in found for feed in each.group.first_members}
    people |= {each.last.feed for each in found if each.last is not None}
    people |= {each.invited_by for each in invitations}
    return Shown(
        "groups/all.html",
        {
            "groups": found,
            "invitations": [each for each in invitations if not each.is_declined],
            "declined": [each for each in invitations if each.is_declined],
            "path_of": path_of,
            "first_words": first_words,
            "faces": await peer.faces(people),
        },
    )


async def show_group(visit: Visit) -> Answer:
    """Show the threads of a group, and a form to start one."""
    if await invitation_at(visit) is not None:
        return Moved(f"{path_of(message_at(visit, 'group'))}/invitation")
    return await _show_group(visit, await group_at(visit))


async def _show_group(visit: Visit, group: Group, typed: Form | None = None) -> Answer:
    typed = typed or await _initial_form(visit, group)
    peer, before = visit.peer, _parse_cursor(visit.query.get("before", ""))
    found = await asyncio.to_thread(queries.read_threads, peer, group, before)
    unread = await asyncio.to_thread(queries.count_unread, peer, [group])
    await peer.circles.folded()
    shown = {
        **await _common_data(visit, group, found.threads, typed),
        "threads": found.threads,
        "circles": await asyncio.to_thread(queries.circles_in, peer, group.info.id),
        "composers": [] if group.info.is_left else peer.composers("group"),
        "older": "-".join(map(str, found.older_before or ())),
        "is_first": before is None,
        "is_writing": bool(typed.draft.text or typed.fault) or "write" in visit.query,
        "newest_no": found.newest_no,
        "unread": unread[group.mark],
        "path": path_of(group.info.root),
    }
    return Shown("groups/group.html", shown, 400 if typed.fault else 200)


async def show_thread(visit: Visit) -> Answer:
    """Show a thread and its reply form."""
    return await _show_thread(visit, await group_at(visit), message_at(visit, "thread"))


async def _show_thread(visit: Visit, group: Group, key: MsgId, typed: Form | None = None) -> Answer:
    typed = typed or await _initial_form(visit, group, key)
    peer, before = visit.peer, number_in(visit.query, "before")
    found = await asyncio.to_thread(queries.read_thread, peer, group, key, before=before)
    if not found.count:
        raise ApiError(
            "not-found",
            visit.words.gettext("This thread is not in this group, or has not arrived yet."),
        )
    shown = {
        **await _common_data(visit, group, [found], typed),
        "thread": found,
        "is_first": before is None,
        "path": path_of(group.info.root, key),
    }
    with suppress(StoreError):
        queries.mark_thread_read(peer, group, found)
    return Shown("groups/thread.html", shown, 400 if typed.fault else 200)


async def _common_data(
    visit: Visit, group: Group, threads: Iterable[Thread], typed: Form
) -> dict[str, object]:
    """Return the template data that the group page and the thread page share."""
    people: set[FeedId] = {*group.first_members}
    people |= {message.feed for thread in threads for message in thread.messages}
    people |= {each.feed for each in typed.said.named if each.feed is not None}
    people |= {feed for each in typed.said.named for fit in each.fits for feed in fit.feeds}
    return {
        "group": group,
        "group_path": path_of(group.info.root),
        "path_of": path_of,
        "typed": typed,
        "new_word": new_form_id(),
        "faces": await visit.peer.faces(people),
    }


async def write_in_group(visit: Visit) -> Answer:
    """Start a thread, preview it, or mark all threads as read."""
    group = await group_at(visit)
    if visit.form.get("act") == "read":
        newest_no = number_in(visit.form, "newest")
        if newest_no is not None:
            queries.mark_group_read(visit.peer, group, min(newest_no, visit.peer.log.last_no))
        return Moved(path_of(group.info.root))
    written = await _write(visit, group)
    return await _show_group(visit, group, written) if isinstance(written, Form) else written


async def write_in_thread(visit: Visit) -> Answer:
    """Publish a reply, or preview it."""
    group, thread = await group_at(visit), message_at(visit, "thread")
    written = await _write(visit, group, thread)
    if isinstance(written, Form):
        return await _show_thread(visit, group, thread, written)
    return written


def _form(visit: Visit, group: Group, thread: MsgId | None) -> PrivateForm:
    def is_here(opened: Opened) -> bool:
        content = opened.content
        return group_of(content) == group.info.id and parse_place(content).root == thread

    return PrivateForm(visit, "group", {"group": group.info.id, "thread": thread}, is_here)


async def _initial_form(visit: Visit, group: Group, thread: MsgId | None = None) -> Form:
    form = _form(visit, group, thread)
    return Form(await form.resume(lambda draft: draft.place == form.place))


async def _write(visit: Visit, group: Group, thread: MsgId | None = None) -> Moved | Form:
    """Publish the form unless it was published before, or return it to be shown again."""
    form = _form(visit, group, thread)
    draft, choices = form.submitted(), choices_in(visit.form)
    try:
        written = await attach_files(visit, is_private=True)
        draft = msgspec.structs.replace(draft, text=written.text)
        form.try_save(draft)
        request = PrivatePostRequest(text=draft.text, root=thread, mentions={**choices})
        prepare = partial(actions.prepare, visit.peer, group, request)
        if visit.form.get("act") == "preview" or written.has_new:
            is_blank = not draft.text.strip()
            return Form(draft) if is_blank else Form(draft, (await prepare()).said, is_preview=True)
        sent = await form.send(draft, prepare)
    except ApiError as error:
        return Form(draft, fault=error)
    if isinstance(sent, Resolved):
        return Form(draft, sent, is_asked=True)
    return Moved(f"{path_of(group.info.root, thread)}#m-{segment_of(sent)}")


async def save_draft(visit: Visit) -> Answer:
    """Save the draft, or delete it if it has been sent meanwhile. Raises StoreError."""
    group = await group_at(visit)
    thread = message_at(visit, "thread") if "thread" in visit.path else None
    return await _form(visit, group, thread).autosave()


async def watch_unread(visit: Visit) -> JsonValue:
    """Return the number of groups with unread messages plus the number of invitations."""
    await visit.peer.groups.folded()
    await visit.peer.private.folded(GroupsView.name)
    return await asyncio.to_thread(_count_unread, visit.peer)


def _count_unread(peer: Peer) -> int:
    groups = queries.groups_of(peer, peer.groups.all())
    return len(queries.count_unread(peer, groups)) + len(peer.groups.invitations())


async def watch_new(visit: Visit) -> JsonValue:
    """Return a notice of new messages by others in a group or thread, or None."""
    after = number_in(visit.query, "after") or 0
    try:
        root = message_of(visit.query.get("group", ""))
        thread = message_of(visit.query["thread"]) if "thread" in visit.query else None
    except ValueError:
        return None
    await visit.peer.private.folded(GroupsView.name)
    group = await asyncio.to_thread(queries.find_group, visit.peer, root)
    if group is None:
        return None
    count = await asyncio.to_thread(queries.count_after, visit.peer, group, after, thread)
    return new_messages_notice(visit.words, count)


def _parse_cursor(text: str) -> Cursor | None:
    """Return the cursor in a query parameter, or None for the first page."""
    at_ms, _, number = text.partition("-")
    fields = {"ms": at_ms, "no": number}
    ms, no = number_in(fields, "ms"), number_in(fields, "no")
    return None if ms is None or no is None else (ms, no)
