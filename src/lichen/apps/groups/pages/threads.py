"""The pages for reading and writing: all groups, the threads of a group, and one thread.

Typed text is saved as a draft until it is sent. Submitting a form twice publishes it once.
"""

import asyncio
from collections.abc import Iterable
from contextlib import suppress

import msgspec

from lichen.apps.groups import actions, queries
from lichen.apps.groups.pages.paths import group_at, invitation_at, message_at, path_of
from lichen.apps.groups.queries import Cursor, Group, Thread
from lichen.apps.groups.view import GroupsView
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId, MsgId
from lichen.people.mentions import Resolved
from lichen.sdk import ApiError, Peer
from lichen.sdk.forms import FORM_ID_CHARACTERS_MAX, FormDraft, FormDrafts, new_form_id, number_in
from lichen.sdk.web import (
    Answer,
    Moved,
    Sent,
    Shown,
    Visit,
    attach_files,
    choices_in,
    message_of,
    segment_of,
)
from lichen.store.errors import StoreError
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
    shown = {
        **await _common_data(visit, group, found.threads, typed),
        "threads": found.threads,
        "older": "" if found.older_before is None else _encode_cursor(found.older_before),
        "is_first": before is None,
        "is_writing": bool(typed.draft.text or typed.fault) or "write" in visit.query,
        "newest_no": found.newest_no,
        "unread": unread[group.mark],
        "path": path_of(group.info.root),
        "typed": typed,
        "new_word": new_form_id(),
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
        "typed": typed,
        "new_word": new_form_id(),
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


async def _initial_form(visit: Visit, group: Group, thread: MsgId | None = None) -> Form:
    """Return the form with the saved draft, or an empty form."""
    peer = visit.peer
    draft = await asyncio.to_thread(_drafts(peer).at, {"group": group.info.id, "thread": thread})
    if draft is not None:
        # The peer may have stopped between sending a message and deleting its draft.
        if not await _find_sent(visit, group, thread, draft):
            return Form(draft)
        with suppress(StoreError):
            _drafts(peer).drop(draft.word, {})
    return Form(FormDraft("", "", since=peer.log.received(peer.id)))


async def _write(visit: Visit, group: Group, thread: MsgId | None = None) -> Moved | Form:
    """Publish the form unless it was published before, or return it to be shown again."""
    draft = _draft_in(visit, group, thread)
    try:
        written = await attach_files(visit, is_private=True)
        draft = msgspec.structs.replace(draft, text=written.text)
        with suppress(StoreError):  # too long, or disk full: the response still has the text
            _drafts(visit.peer).keep(draft, visit.form, visit.now * 1000)
        is_preview = visit.form.get("act") == "preview" or written.has_new
        if is_preview and not draft.text.strip():
            return Form(draft)
        key = None
        if not is_preview and "since" in visit.form:
            key = await _find_sent(visit, group, thread, draft)
        if key is None:
            choices = choices_in(visit.form)
            prepared = await actions.prepare(visit.peer, group, draft.text, thread, choices)
            if is_preview or prepared.said.open_names:
                return Form(draft, prepared.said, is_preview, is_asked=not is_preview)
            key = (await actions.send(visit.peer, group, prepared)).key
    except ApiError as error:
        return Form(draft, fault=error)
    # The message is sent. An error here must not make the user send it again.
    with suppress(StoreError):
        _drafts(visit.peer).drop(draft.word, visit.form)
    return Moved(f"{path_of(group.info.root, thread)}#m-{segment_of(key)}")


def _drafts(peer: Peer) -> FormDrafts:
    return FormDrafts(peer.private.drafts, "group")


def _draft_in(visit: Visit, group: Group, thread: MsgId | None) -> FormDraft:
    """Return the draft in the submitted form."""
    form = visit.form
    word, since = form.get("draft", "")[:FORM_ID_CHARACTERS_MAX], number_in(form, "since")
    return FormDraft(
        word, form.get("text", ""), {"group": group.info.id, "thread": thread}, since or 0
    )


async def _find_sent(
    visit: Visit, group: Group, thread: MsgId | None, draft: FormDraft
) -> MsgId | None:
    find = actions.find_sent
    return await asyncio.to_thread(find, visit.peer, group, thread, draft.text, draft.since)


async def save_draft(visit: Visit) -> Answer:
    """Save the draft, or delete it if it has been sent meanwhile. Raises StoreError."""
    group = await group_at(visit)
    thread = message_at(visit, "thread") if "thread" in visit.path else None
    draft = _draft_in(visit, group, thread)
    if await _find_sent(visit, group, thread, draft) is None:
        _drafts(visit.peer).keep(draft, visit.form, visit.now * 1000)
    else:
        _drafts(visit.peer).drop(draft.word, visit.form)
    return Sent(b"", "text/plain")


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
    words = visit.words.ngettext("{n} new message", "{n} new messages", count)
    return {"text": words.format(n=visit.words.number(count))} if count else None


def _parse_cursor(text: str) -> Cursor | None:
    """Return the cursor in a query parameter, or None for the first page."""
    at_ms, _, number = text.partition("-")
    parts = {"ms": at_ms, "no": number}
    found = (number_in(parts, "ms"), number_in(parts, "no"))
    return None if found[0] is None or found[1] is None else (found[0], found[1])


def _encode_cursor(cursor: Cursor) -> str:
    return f"{cursor[0]}-{cursor[1]}"
