"""The page of one conversation, with its compose form.

Typed text is saved as a draft until it is sent. Submitting a form twice publishes it once, even
across a restart.
"""

import asyncio
from contextlib import suppress

import msgspec

from lichen.apps.private import actions, drafts, queries
from lichen.apps.private.drafts import Draft
from lichen.apps.private.pages.paths import path_of, people_at, people_in
from lichen.apps.private.rules import OTHERS_MAX
from lichen.apps.private.view import ConversationsView
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_msg_id
from lichen.people.mentions import Resolved, resolve
from lichen.sdk import ApiError
from lichen.sdk.forms import FORM_ID_CHARACTERS_MAX, new_form_id, number_in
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


async def show_one(visit: Visit) -> Answer:
    """Show a conversation, which may be empty, and its compose form."""
    others = people_at(visit)
    await actions.folded(visit.peer)
    draft = await asyncio.to_thread(_initial_draft, visit, others)
    asked = visit.query.get("answer")
    if asked is not None:
        draft = msgspec.structs.replace(draft, answers=_message_in(asked))
    return await _show(visit, draft)


def _initial_draft(visit: Visit, others: tuple[FeedId, ...]) -> Draft:
    """Return the draft in the query, else the latest for these people, else an empty one."""
    named = visit.query.get("draft")
    for draft in drafts.drafts_of(visit.peer, others):
        if named in {None, draft.word}:
            # The peer may have stopped between sending a message and deleting its draft.
            if not actions.find_sent(visit.peer, others, draft.text, draft.since):
                return draft
            with suppress(StoreError):
                drafts.drop(visit.peer, draft.word, {})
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
    error: ApiError | None = None,
) -> Answer:
    peer, others, before = visit.peer, draft.others, number_in(visit.query, "before")
    found = await asyncio.to_thread(queries.read_conversation, peer, others, before=before)
    people = frozenset({peer.id, *others})
    answered = (
        None
        if draft.answers is None
        else await asyncio.to_thread(queries.read_message, peer, draft.answers, people)
    )
    other_drafts = [each for each in drafts.drafts_of(peer, others) if each.word != draft.word]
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
            "new_word": new_form_id(),
            "begun": other_drafts,
            "answered": answered,
            "said": said,
            "readers": people,
            "is_asked": is_asked,
            "is_preview": is_preview and bool(draft.text.strip()),
            "has_new_files": has_new_files,
            "fault": error,
            "faces": await peer.faces(people | candidates | named),
        },
        400 if error else 200,
    )
    with suppress(StoreError):
        queries.mark_read(peer, found)
    return shown


async def write(visit: Visit) -> Answer:
    """Encrypt and publish the form for the people in the path, or preview it.

    The form is shown again if a name matches several people, or if files were just attached.
    """
    peer, act = visit.peer, visit.form.get("act")
    await actions.folded(peer)
    try:
        written = await attach_files(visit, is_private=True)
    except ApiError as error:
        return await _show(visit, _try_save(visit, _draft_in(visit)), error=error)
    visit = msgspec.structs.replace(visit, form={**visit.form, "text": written.text})
    draft = _draft_in(visit)
    if act == "unanswer":
        draft = msgspec.structs.replace(draft, answers=None)
    draft = _try_save(visit, draft)
    if act == "unanswer":
        return await _show(visit, draft)
    choices = choices_in(visit.form)
    if act == "preview" or written.has_new:
        said = await asyncio.to_thread(resolve, peer, peer.id, draft.text, choices, draft.others)
        return await _show(visit, draft, said, is_preview=True, has_new_files=written.has_new)
    key = await _find_sent(visit, draft)
    if key is None:
        try:
            prepared = await actions.prepare(
                peer, draft.others, draft.text, draft.answers, choices=choices
            )
            if prepared.said.open_names:
                return await _show(visit, draft, prepared.said, is_asked=True)
            key = (await actions.send(peer, prepared)).key
        except ApiError as error:
            return await _show(visit, draft, error=error)
    # The message is sent. An error here must not make the user send it again.
    with suppress(StoreError):
        drafts.drop(peer, draft.word, visit.form)
    return Moved(f"{path_of(draft.others)}#m-{segment_of(key)}")


def _try_save(visit: Visit, draft: Draft) -> Draft:
    """Save a draft. If it is too long or the disk is full, the response still has the text."""
    with suppress(StoreError):
        drafts.save(visit.peer, draft, visit.form, visit.now * 1000)
    return draft


def _draft_in(visit: Visit) -> Draft:
    """Return the draft in the submitted form. Raises ApiError for a malformed path."""
    form, answers = visit.form, visit.form.get("answers", "")
    return Draft(
        form.get("draft", "")[:FORM_ID_CHARACTERS_MAX],
        people_at(visit),
        form.get("text", ""),
        MsgId(answers) if is_msg_id(answers) else None,
        number_in(form, "since") or 0,
    )


async def _find_sent(visit: Visit, draft: Draft) -> MsgId | None:
    """Return the message that this form already published, if its response was lost."""
    if number_in(visit.form, "since") is None:
        return None
    find = actions.find_sent
    return await asyncio.to_thread(find, visit.peer, draft.others, draft.text, draft.since)


async def save_draft(visit: Visit) -> Answer:
    """Save the draft, or delete it if it has been sent meanwhile. Raises StoreError."""
    draft = _draft_in(visit)
    if await _find_sent(visit, draft) is None:
        drafts.save(visit.peer, draft, visit.form, visit.now * 1000)
    else:
        drafts.drop(visit.peer, draft.word, visit.form)
    return Sent(b"", "text/plain")


async def send_browser_key(visit: Visit) -> Answer:
    """Send the key with which the browser encrypts drafts while the peer is unreachable.

    Only signed-in browsers get it, and they do not store it.
    """
    key = visit.peer.private.drafts.browser_key()
    return Sent(key, "application/octet-stream", {"cache-control": "no-store"})


async def watch_conversation(visit: Visit) -> JsonValue:
    """Return a notice of new messages by others in a conversation, or None."""
    after = number_in(visit.query, "after") or 0
    try:
        people = people_in(visit.query.get("people", ""))
    except ValueError:
        return None
    await visit.peer.private.folded(ConversationsView.name)
    count = await asyncio.to_thread(queries.count_after, visit.peer, people, after)
    words = visit.words.ngettext("{n} new message", "{n} new messages", count)
    return {"text": words.format(n=visit.words.number(count))} if count else None
