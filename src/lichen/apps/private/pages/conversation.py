"""The page of one conversation, with its compose form and drafts."""

import asyncio
from collections.abc import Iterable
from contextlib import suppress
from functools import partial
from typing import Self

import msgspec
from msgspec.structs import replace

from lichen.apps.private import api, queries
from lichen.apps.private.pages.paths import path_of, people_at, people_in
from lichen.apps.private.rules import OTHERS_MAX
from lichen.apps.private.service import prepare
from lichen.apps.private.view import ConversationsView
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_feed_id, is_msg_id
from lichen.people.mentions import Resolved, resolve
from lichen.sdk import ApiError, Opened, Peer, StoreError
from lichen.sdk.forms import message_in
from lichen.sdk.private_posts import (
    FormDraft,
    PrivateForm,
    new_form_id,
    new_messages_notice,
    saved_drafts,
)
from lichen.sdk.web import (
    Answer,
    Moved,
    Sent,
    Shown,
    Visit,
    attach_files,
    choices_in,
    digest_of,
    number_in,
    query_number,
    segment_of,
)
from lichen.text.excerpts import first_words


class Draft(msgspec.Struct, frozen=True):
    """An unsent text. ``since`` is the owner's last sequence when its form was first shown."""

    word: str
    others: tuple[FeedId, ...]
    text: str
    answers: MsgId | None = None
    since: int = 0
    saved_ms: float = 0.0

    @classmethod
    def of(cls, typed: FormDraft, others: Iterable[FeedId]) -> Self:
        """Return the draft of a form for these people."""
        given = typed.place.get("answers")
        answers = given if is_msg_id(given) else None
        return cls(typed.word, (*others,), typed.text, answers, typed.since, typed.saved_ms)

    @property
    def was(self) -> str:
        """Return the digest that identifies the text a page was shown with."""
        return digest_of(self.text)

    @property
    def words(self) -> str:
        """Return its first words, for a list."""
        return first_words(self.text)


def drafts_of(peer: Peer) -> list[Draft]:
    """Return all drafts, the most recently saved first."""
    found = (Draft.of(each, _people_of(each)) for each in saved_drafts(peer, "private"))
    return [each for each in found if each.others]


def _people_of(typed: FormDraft) -> list[FeedId]:
    people = typed.place.get("people")
    return [each for each in people if is_feed_id(each)] if isinstance(people, list) else []


def _form(visit: Visit) -> PrivateForm:
    """Return the form of the conversation in the path. Raises ApiError for a malformed path."""
    peer, others, given = visit.peer, people_at(visit), visit.form.get("answers")
    answers = given if is_msg_id(given) and visit.form.get("act") != "unanswer" else None

    def is_here(opened: Opened) -> bool:
        return bool(queries.read_message(peer, opened.stored.key, frozenset({peer.id, *others})))

    return PrivateForm(visit, "private", {"people": [*others], "answers": answers}, is_here)


async def show_one(visit: Visit) -> Answer:
    """Show a conversation, which may be empty, with the draft in the query or else its latest."""
    others, named = {*people_at(visit)}, visit.query.get("draft")
    await queries.folded(visit.peer)
    typed = await _form(visit).resume(
        lambda each: {*_people_of(each)} == others and named in {None, each.word}
    )
    if "answer" in visit.query:
        typed = replace(typed, place={"answers": message_in(visit.query["answer"])})
    return await _show(visit, typed)


async def _show(
    visit: Visit,
    typed: FormDraft,
    said: Resolved | None = None,
    *,
    is_preview: bool = False,
    is_asked: bool = False,
    has_new_files: bool = False,
    error: ApiError | None = None,
) -> Answer:
    peer, others, before = visit.peer, people_at(visit), query_number(visit, "before")
    found = await asyncio.to_thread(queries.read_conversation, peer, others, before=before)
    draft, people = Draft.of(typed, others), frozenset({peer.id, *others})
    read = partial(queries.read_message, peer, people=people)
    answered = await asyncio.to_thread(read, draft.answers) if draft.answers else None
    drafts = [each for each in drafts_of(peer) if {*each.others} == {*others}]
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
            "begun": [each for each in drafts if each.word != draft.word],
            "answered": answered,
            "said": said,
            "readers": people,
            "composers": peer.composers("conversation") if len(people) > 1 else [],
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
    peer, act, form, others = visit.peer, visit.form.get("act"), _form(visit), people_at(visit)
    await queries.folded(peer)
    typed, choices = form.submitted(), choices_in(visit.form)
    try:
        written = await attach_files(visit, is_private=True)
    except ApiError as error:
        form.try_save(typed)
        return await _show(visit, typed, error=error)
    typed = replace(typed, text=written.text)
    form.try_save(typed)
    if act == "unanswer":
        return await _show(visit, typed)
    if act == "preview" or written.has_new:
        said = await asyncio.to_thread(resolve, peer, peer.id, typed.text, choices, others)
        return await _show(visit, typed, said, is_preview=True, has_new_files=written.has_new)
    answers = Draft.of(typed, others).answers
    request = api.WritePrivately([*others], text=typed.text, root=answers, mentions={**choices})
    try:
        sent = await form.send(typed, lambda: prepare(peer, request))
    except ApiError as error:
        return await _show(visit, typed, error=error)
    if isinstance(sent, Resolved):
        return await _show(visit, typed, sent, is_asked=True)
    return Moved(f"{path_of(others)}#m-{segment_of(sent)}")


async def save_draft(visit: Visit) -> Answer:
    """Save the draft, or delete it if it has been sent meanwhile. Raises StoreError."""
    return await _form(visit).autosave()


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
    return new_messages_notice(visit.words, count)
