"""One conversation: its messages, and the form to write in it.

What is typed is a draft until it is sent. A form that was sent before says nothing again, also when
the peer was started anew in between.
"""

import asyncio
from contextlib import suppress

import msgspec

from lichen.apps.private import drafting, reading, writing
from lichen.apps.private.drafting import Draft
from lichen.apps.private.pages.paths import path_of, people_at, people_in
from lichen.apps.private.rules import OTHERS_MAX
from lichen.apps.private.view import ConversationsView
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_msg_id
from lichen.node.attachments.attaching import attach_files
from lichen.node.errors import ApiError
from lichen.node.mentions import choices_in
from lichen.node.page import Answer, Moved, Sent, Shown, Visit
from lichen.node.paths import message_of, segment_of
from lichen.node.typed import WORD_CHARACTERS_MAX, new_word, number_in
from lichen.people.mentions import Resolved, resolve
from lichen.store.errors import StoreError


async def show_one(visit: Visit) -> Answer:
    """Show a conversation, and a form to write in it; it may be empty yet."""
    others = people_at(visit)
    await writing.folded(visit.peer)
    draft = await asyncio.to_thread(_begun, visit, others)
    asked = visit.query.get("answer")
    if asked is not None:
        draft = msgspec.structs.replace(draft, answers=_message_in(asked))
    return await _show(visit, draft)


def _begun(visit: Visit, others: tuple[FeedId, ...]) -> Draft:
    """Return the draft that a page names, else the last one for these people, else an empty one."""
    named = visit.query.get("draft")
    for draft in drafting.drafts_of(visit.peer, others):
        if named in {None, draft.word}:
            # The peer may have ended between sending a message and forgetting its draft.
            if not writing.find_sent(visit.peer, others, draft.text, draft.since):
                return draft
            with suppress(StoreError):
                drafting.drop(visit.peer, draft.word, {})
    return Draft("", others, "", since=visit.peer.log.received(visit.peer.id))


def _message_in(segment: str) -> MsgId | None:
    try:
        return message_of(segment)
    except ValueError:
        return None


async def _show(
    visit: Visit,
    draft: Draft,
    said: Resolved | None = None,
    *,
    is_preview: bool = False,
    is_asked: bool = False,
    has_new_files: bool = False,
    fault: ApiError | None = None,
) -> Answer:
    peer, others, before = visit.peer, draft.others, number_in(visit.query, "before")
    found = await asyncio.to_thread(reading.read_conversation, peer, others, before=before)
    people = frozenset({peer.id, *others})
    answered = (
        None
        if draft.answers is None
        else await asyncio.to_thread(reading.read_message, peer, draft.answers, people)
    )
    others_begun = [each for each in drafting.drafts_of(peer, others) if each.word != draft.word]
    said = said or Resolved(draft.text)
    named = {each.feed for each in said.named if each.feed is not None}
    candidates = {feed for each in said.named for fit in each.fits for feed in fit.feeds}
    shown = Shown(
        "private/one.html",
        {
            "conversation": found,
            "path": path_of(others),
            "is_first": before is None,
            "others_max": OTHERS_MAX,
            "draft": draft,
            "new_word": new_word(),
            "begun": others_begun,
            "answered": answered,
            "said": said,
            "readers": people,
            "is_asked": is_asked,
            "is_preview": is_preview and bool(draft.text.strip()),
            "has_new_files": has_new_files,
            "fault": fault,
            "faces": await peer.faces(people | candidates | named),
        },
        400 if fault else 200,
    )
    with suppress(StoreError):
        reading.mark_read(peer, found)
    return shown


async def write(visit: Visit) -> Answer:
    """Seal what a form holds for the people of its address, or show how it will look.

    Where several people fit a name in it, the form comes back and asks. So it does with new files.
    """
    peer, act = visit.peer, visit.form.get("act")
    await writing.folded(peer)
    try:
        written = await attach_files(visit, is_private=True)
    except ApiError as fault:
        return await _show(visit, _kept(visit, _typed(visit)), fault=fault)
    visit = msgspec.structs.replace(visit, form={**visit.form, "text": written.text})
    draft = _typed(visit)
    if act == "unanswer":
        draft = msgspec.structs.replace(draft, answers=None)
    draft = _kept(visit, draft)
    if act == "unanswer":
        return await _show(visit, draft)
    choices = choices_in(visit.form)
    if act == "preview" or written.has_new:
        said = await asyncio.to_thread(resolve, peer, peer.id, draft.text, choices, draft.others)
        return await _show(visit, draft, said, is_preview=True, has_new_files=written.has_new)
    key = await _find_sent(visit, draft)
    if key is None:
        try:
            letter = await writing.prepare(
                peer, draft.others, draft.text, draft.answers, choices=choices
            )
            if letter.said.open_names:
                return await _show(visit, draft, letter.said, is_asked=True)
            key = (await writing.send(peer, letter)).key
        except ApiError as fault:
            return await _show(visit, draft, fault=fault)
    # It is sent: a draft that cannot be dropped must not make anybody send it again.
    with suppress(StoreError):
        drafting.drop(peer, draft.word, visit.form)
    return Moved(f"{path_of(draft.others)}#m-{segment_of(key)}")


def _kept(visit: Visit, draft: Draft) -> Draft:
    """Keep a draft if that can be; else (too long, disk full) the page that answers holds it."""
    with suppress(StoreError):
        drafting.keep(visit.peer, draft, visit.form, visit.now * 1000)
    return draft


def _typed(visit: Visit) -> Draft:
    """Return what a form holds. Raises ApiError: its address names nobody."""
    form, answers = visit.form, visit.form.get("answers", "")
    return Draft(
        form.get("draft", "")[:WORD_CHARACTERS_MAX],
        people_at(visit),
        form.get("text", ""),
        MsgId(answers) if is_msg_id(answers) else None,
        number_in(form, "since") or 0,
    )


async def _find_sent(visit: Visit, draft: Draft) -> MsgId | None:
    """Return the message that a form has become already: its answer got lost on the way."""
    if number_in(visit.form, "since") is None:
        return None
    find = writing.find_sent
    return await asyncio.to_thread(find, visit.peer, draft.others, draft.text, draft.since)


async def keep_draft(visit: Visit) -> Answer:
    """Keep what is typed so far; what was sent in the meantime is no draft. Raises StoreError."""
    draft = _typed(visit)
    if await _find_sent(visit, draft) is None:
        drafting.keep(visit.peer, draft, visit.form, visit.now * 1000)
    else:
        drafting.drop(visit.peer, draft.word, visit.form)
    return Sent(b"", "text/plain")


async def send_browser_key(visit: Visit) -> Answer:
    """Send the key with which a page seals what this browser keeps while the peer is away.

    It is given to whoever is let in, and nowhere kept by the browser.
    """
    key = visit.peer.private.drafts.browser_key()
    return Sent(key, "application/octet-stream", {"cache-control": "no-store"})


async def watch_conversation(visit: Visit) -> JsonValue:
    """Tell how many messages of others came into a conversation; null for none."""
    after = number_in(visit.query, "after") or 0
    try:
        people = people_in(visit.query.get("people", ""))
    except ValueError:
        return None
    await visit.peer.private.folded(ConversationsView.name)
    count = await asyncio.to_thread(reading.count_after, visit.peer, people, after)
    words = visit.words.ngettext("{n} new message", "{n} new messages", count)
    return {"text": words.format(n=visit.words.number(count))} if count else None
