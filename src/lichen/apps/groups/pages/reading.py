"""All groups, the threads of one, and one thread, each with a form to write there.

What is typed is a draft until it is sent. A form that was sent before says nothing again.
"""

import asyncio
from collections.abc import Iterable
from contextlib import suppress

import msgspec

from lichen.apps.groups import reading, writing
from lichen.apps.groups.pages.joining import invitation_at
from lichen.apps.groups.pages.shared import group_at, message_at, path_of
from lichen.apps.groups.reading import Group, Place, Thread
from lichen.apps.groups.view import GroupsView
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId, MsgId
from lichen.node.attachments.attaching import attach_files
from lichen.node.errors import ApiError
from lichen.node.mentions import choices_in
from lichen.node.page import Answer, Moved, Sent, Shown, Visit
from lichen.node.paths import message_of, segment_of
from lichen.node.peer import Peer
from lichen.node.typed import WORD_CHARACTERS_MAX, FormDrafts, Typed, new_word, number_in
from lichen.people.mentions import Resolved
from lichen.store.errors import StoreError
from lichen.text.excerpts import first_words


class Form(msgspec.Struct, frozen=True):
    """What a form to write in holds when it is shown, and why it is shown again."""

    draft: Typed
    said: Resolved = Resolved("")
    """The text with whom it names."""
    is_preview: bool = False
    is_asked: bool = False
    """Several people fit a name in it."""
    fault: ApiError | None = None


async def show_all(visit: Visit) -> Answer:
    """Show the invitations, and all groups: those with something new first."""
    peer = visit.peer
    await writing.folded(peer)
    found = await asyncio.to_thread(reading.summaries, peer)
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
    """Show the threads of a group, and a form to begin one."""
    if await invitation_at(visit) is not None:
        return Moved(f"{path_of(message_at(visit, 'group'))}/invitation")
    return await _show_group(visit, await group_at(visit))


async def _show_group(visit: Visit, group: Group, typed: Form | None = None) -> Answer:
    typed = typed or await _begun(visit, group)
    peer, before = visit.peer, _place_in(visit.query.get("before", ""))
    found = await asyncio.to_thread(reading.read_threads, peer, group, before)
    unread = await asyncio.to_thread(reading.count_unread, peer, [group])
    shown = {
        **await _frame_of(visit, group, found.threads, typed),
        "threads": found.threads,
        "older": "" if found.older_before is None else _written(found.older_before),
        "is_first": before is None,
        "is_writing": bool(typed.draft.text or typed.fault) or "write" in visit.query,
        "newest_no": found.newest_no,
        "unread": unread[group.mark],
        "path": path_of(group.info.root),
        "typed": typed,
        "new_word": new_word(),
    }
    return Shown("groups/group.html", shown, 400 if typed.fault else 200)


async def show_thread(visit: Visit) -> Answer:
    """Show one thread, and a form to answer in it."""
    return await _show_thread(visit, await group_at(visit), message_at(visit, "thread"))


async def _show_thread(visit: Visit, group: Group, key: MsgId, typed: Form | None = None) -> Answer:
    typed = typed or await _begun(visit, group, key)
    peer, before = visit.peer, number_in(visit.query, "before")
    found = await asyncio.to_thread(reading.read_thread, peer, group, key, before=before)
    if not found.count:
        raise ApiError(
            "not-found",
            visit.words.gettext("This thread is not in this group, or has not arrived yet."),
        )
    shown = {
        **await _frame_of(visit, group, [found], typed),
        "thread": found,
        "is_first": before is None,
        "path": path_of(group.info.root, key),
        "typed": typed,
        "new_word": new_word(),
    }
    with suppress(StoreError):
        reading.mark_thread_read(peer, group, found)
    return Shown("groups/thread.html", shown, 400 if typed.fault else 200)


async def _frame_of(
    visit: Visit, group: Group, threads: Iterable[Thread], typed: Form
) -> dict[str, object]:
    """Return what every page with messages of a group shows around them."""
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
    """Begin a thread, show how it will look, or note that all threads were read."""
    group = await group_at(visit)
    if visit.form.get("act") == "read":
        newest_no = number_in(visit.form, "newest")
        if newest_no is not None:
            reading.mark_group_read(visit.peer, group, min(newest_no, visit.peer.log.last_no))
        return Moved(path_of(group.info.root))
    written = await _write(visit, group)
    return await _show_group(visit, group, written) if isinstance(written, Form) else written


async def write_in_thread(visit: Visit) -> Answer:
    """Answer in a thread, or show how that will look."""
    group, thread = await group_at(visit), message_at(visit, "thread")
    written = await _write(visit, group, thread)
    if isinstance(written, Form):
        return await _show_thread(visit, group, thread, written)
    return written


async def _begun(visit: Visit, group: Group, thread: MsgId | None = None) -> Form:
    """Return what was typed there before and is not sent yet; else an empty form."""
    peer = visit.peer
    draft = await asyncio.to_thread(_drafts(peer).at, {"group": group.info.id, "thread": thread})
    if draft is not None:
        # The peer may have ended between sending a message and forgetting its draft.
        if not await _find_sent(visit, group, thread, draft):
            return Form(draft)
        with suppress(StoreError):
            _drafts(peer).drop(draft.word, {})
    return Form(Typed("", "", since=peer.log.received(peer.id)))


async def _write(visit: Visit, group: Group, thread: MsgId | None = None) -> Moved | Form:
    """Publish what a form holds, once; or return it for the person to look at again."""
    draft = _draft_in(visit, group, thread)
    try:
        written = await attach_files(visit, is_private=True)
        draft = msgspec.structs.replace(draft, text=written.text)
        with suppress(StoreError):  # too long, or the disk is full: the page that answers holds it
            _drafts(visit.peer).keep(draft, visit.form, visit.now * 1000)
        is_preview = visit.form.get("act") == "preview" or written.has_new
        if is_preview and not draft.text.strip():
            return Form(draft)
        key = None
        if not is_preview and "since" in visit.form:
            key = await _find_sent(visit, group, thread, draft)
        if key is None:
            choices = choices_in(visit.form)
            letter = await writing.prepare(visit.peer, group, draft.text, thread, choices)
            if is_preview or letter.said.open_names:
                return Form(draft, letter.said, is_preview, is_asked=not is_preview)
            key = (await writing.send(visit.peer, group, letter)).key
    except ApiError as fault:
        return Form(draft, fault=fault)
    # It is sent: a draft that cannot be dropped must not make anybody send it again.
    with suppress(StoreError):
        _drafts(visit.peer).drop(draft.word, visit.form)
    return Moved(f"{path_of(group.info.root, thread)}#m-{segment_of(key)}")


def _drafts(peer: Peer) -> FormDrafts:
    return FormDrafts(peer.private.drafts, "group")


def _draft_in(visit: Visit, group: Group, thread: MsgId | None) -> Typed:
    """Return what a form holds."""
    form = visit.form
    word, since = form.get("draft", "")[:WORD_CHARACTERS_MAX], number_in(form, "since")
    return Typed(word, form.get("text", ""), {"group": group.info.id, "thread": thread}, since or 0)


async def _find_sent(
    visit: Visit, group: Group, thread: MsgId | None, draft: Typed
) -> MsgId | None:
    find = writing.find_sent
    return await asyncio.to_thread(find, visit.peer, group, thread, draft.text, draft.since)


async def keep(visit: Visit) -> Answer:
    """Keep what is typed so far; what was sent in the meantime is no draft. Raises StoreError."""
    group = await group_at(visit)
    thread = message_at(visit, "thread") if "thread" in visit.path else None
    draft = _draft_in(visit, group, thread)
    if await _find_sent(visit, group, thread, draft) is None:
        _drafts(visit.peer).keep(draft, visit.form, visit.now * 1000)
    else:
        _drafts(visit.peer).drop(draft.word, visit.form)
    return Sent(b"", "text/plain")


async def watch_unread(visit: Visit) -> JsonValue:
    """Tell in how many groups there is something new, and how many invitations there are."""
    await visit.peer.groups.folded()
    await visit.peer.private.folded(GroupsView.name)
    return await asyncio.to_thread(_count_news, visit.peer)


def _count_news(peer: Peer) -> int:
    groups = reading.groups_of(peer, peer.groups.all())
    return len(reading.count_unread(peer, groups)) + len(peer.groups.invitations())


async def watch_fresh(visit: Visit) -> JsonValue:
    """Tell how many messages of others came into a group, or a thread of it; null for none."""
    after = number_in(visit.query, "after") or 0
    try:
        root = message_of(visit.query.get("group", ""))
        thread = message_of(visit.query["thread"]) if "thread" in visit.query else None
    except ValueError:
        return None
    await visit.peer.private.folded(GroupsView.name)
    group = await asyncio.to_thread(reading.find_group, visit.peer, root)
    if group is None:
        return None
    count = await asyncio.to_thread(reading.count_after, visit.peer, group, after, thread)
    words = visit.words.ngettext("{n} new message", "{n} new messages", count)
    return {"text": words.format(n=visit.words.number(count))} if count else None


def _place_in(text: str) -> Place | None:
    """Return the place in a list of threads that an address says; None for its beginning."""
    at_ms, _, number = text.partition("-")
    parts = {"ms": at_ms, "no": number}
    found = (number_in(parts, "ms"), number_in(parts, "no"))
    return None if found[0] is None or found[1] is None else (found[0], found[1])


def _written(place: Place) -> str:
    return f"{place[0]}-{place[1]}"
