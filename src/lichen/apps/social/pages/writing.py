"""Writing: the composer with its preview, replies, reactions, drafts. Nothing typed is ever lost.

Each step keeps a draft on this machine first; only a message that was published takes it away. A
form that was sent before says nothing again, also when the peer was restarted in between.
"""

import asyncio
from contextlib import suppress

import msgspec

from lichen.apps.social import content as social
from lichen.apps.social.holding import wait_of
from lichen.apps.social.mentioning import resolve_post
from lichen.apps.social.pages import drafts
from lichen.apps.social.pages.composing.repeats import find_held, find_said
from lichen.apps.social.pages.composing.undoing import Held, held_posts, hold_post, path_of_post
from lichen.apps.social.pages.reacting import back_of, show_reactions
from lichen.apps.social.pages.shared import folded, message_at, viewer_of
from lichen.apps.social.posting import encode_said, post
from lichen.apps.social.reading import threads
from lichen.apps.social.reading.entries import Entry, read_entry
from lichen.apps.social.service import vote
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_msg_id, normalize_channel
from lichen.node.attachments.files import attach_files, file_mentions, form_text
from lichen.node.errors import ApiError
from lichen.node.page import Answer, Moved, Sent, Shown, Visit, digest_of
from lichen.node.paths import message_of, segment_of
from lichen.node.peer import Peer
from lichen.people.mentioning import Choices, Resolved
from lichen.sdk.mentions import choices_in
from lichen.store.errors import StoreError
from lichen.store.records import Records


class Composer(msgspec.Struct, frozen=True):
    """A form to write in: what is answered, what is typed so far, how much room there is.

    ``place`` is that of its draft; ``is_kept``: the text comes from there. ``answers`` is the
    message of the thread ``root`` that is answered, None for the thread as a whole, and
    ``answered`` is what it says if it is here. ``since`` is the number of the last own message when
    the form was made: what the form publishes comes later. Sizes are UTF-16 code units of the
    message as it will be signed; 0 where they are not shown. ``said`` is the text as it will be
    signed, with whom it names, by the ``choices`` of the form. ``held``: other posts that wait or
    failed. ``is_undone``: this one was held.
    """

    place: str
    root: MsgId | None = None
    answers: MsgId | None = None
    answered: Entry | None = None
    text: str = ""
    channel: str = ""
    since: int = 0
    is_kept: bool = False
    used: int = 0
    limit: int = 0
    choices: Choices = {}
    said: Resolved = Resolved("")
    warning: str = ""
    held: list[Held] = []
    is_undone: bool = False

    @property
    def was(self) -> str:
        """Return by what the peer knows which text the page shows."""
        return digest_of(self.text)

    @property
    def question(self) -> str:
        """Return the first words of what is answered."""
        return "" if self.answered is None else threads.title_of(self.answered)


def composer_of(visit: Visit, root: MsgId | None = None) -> Composer:
    """Return the composer of a place with what was typed there before; not measured yet."""
    purpose = root or drafts.NEW
    held = held_posts(visit)
    draft = drafts.find_draft(visit, purpose)
    place = drafts.new_place(purpose) if draft is None else draft.place
    fields = {} if draft is None else draft.fields
    asked = visit.query.get("answer")
    answers = fields.get(drafts.ANSWERS) if asked is None else _message_in(asked)
    return _in_sight(
        visit,
        Composer(
            place,
            root,
            MsgId(answers) if root and answers and is_msg_id(answers) else None,
            text=fields.get("text", ""),
            channel=visit.query.get("channel") or fields.get("channel", ""),
            is_kept=draft is not None,
            warning=fields.get(drafts.WARNING, ""),
            held=held,
            is_undone=draft is not None and "undone" in visit.query,
        ),
    )


def _message_in(segment: str) -> str | None:
    try:
        return message_of(segment)
    except ValueError:
        return None


def _in_sight(visit: Visit, composer: Composer) -> Composer:
    """Return a composer as a page shows it now: with what is answered, after the last message."""
    log = visit.peer.log
    stored = None if composer.answers is None else log.get(composer.answers)
    answered = None if stored is None else read_entry(stored)
    return msgspec.structs.replace(
        composer, answered=answered, since=log.received(viewer_of(visit))
    )


def _measured(store: Peer, own: FeedId, composer: Composer) -> Composer:
    """Return a composer with the text and the size of the message as it would be published now."""
    said = _resolved(store, own, composer)
    place = social.Place()
    if composer.root is not None:
        branch = _branch(store, composer)
        found = threads.reply_place(store, composer.root, branch, is_fork=True)
        place = found or social.Place(root=composer.root, branch=(composer.root,))
    channel = normalize_channel(composer.channel)
    files = file_mentions(store.blobs, said.text)
    content = encode_said(
        store,
        said.text,
        files,
        place,
        answers=composer.answers,
        channel=channel,
        warning=composer.warning,
    )
    used, limit = social.post_size(content, store.log.received(own) + 1)
    return msgspec.structs.replace(composer, said=said, used=used, limit=limit)


def _resolved(store: Records, own: FeedId, composer: Composer) -> Resolved:
    """Return what is typed with whom it names; those in the thread are known by it."""
    root = composer.root
    answered = [] if root is None else [root, threads.thread_root(store, root)]
    return resolve_post(store, own, composer.text, composer.choices, answered)


def _branch(store: Records, composer: Composer) -> list[MsgId]:
    """Return what an answer to one message continues; nothing for one to the whole thread."""
    if composer.root is None or composer.answers is None:
        return []
    return threads.branch_to(store, composer.root, composer.answers)


def _typed(visit: Visit) -> Composer:
    """Return the composer with what a form holds; a draft of it is kept at once. Raises ApiError.

    What answers a message that cannot be is no new post: it was meant for one thread.
    """
    form = visit.form
    root, answers = form.get("root", ""), form.get(drafts.ANSWERS, "")
    if any(ref and not is_msg_id(ref) for ref in (root, answers)):
        raise ApiError(
            "usage",
            visit.words.gettext(
                "It is unclear which message this replies to, so it was not published."
            ),
            visit.words.gettext("Copy your text, open the thread again and reply there."),
        )
    composer = Composer(
        place=drafts.place_in(visit, root or drafts.NEW),
        root=MsgId(root) if root else None,
        answers=MsgId(answers) if root and answers else None,
        text=form.get("text", ""),
        channel=form.get("channel", "").strip(),
        is_kept=True,
        choices=choices_in(form),
        warning=form.get(drafts.WARNING, "").strip(),
    )
    # Where a draft cannot be kept (too long, disk full), the page that answers holds the text.
    with suppress(StoreError):
        drafts.keep(visit, composer.place, form)
    return composer


async def show_write(visit: Visit) -> Answer:
    """Show the composer for a new post."""
    return await _show_composer(visit, composer_of(visit))


async def _show_composer(
    visit: Visit,
    composer: Composer,
    *,
    is_preview: bool = False,
    is_asked: bool = False,
    has_new_files: bool = False,
    fault: ApiError | None = None,
) -> Answer:
    await folded(visit)
    composer = _in_sight(visit, composer)
    composer = await asyncio.to_thread(_measured, visit.peer, viewer_of(visit), composer)
    mentions = social.mentions_in(composer.said.text)
    people = [FeedId(each.link) for each in mentions if each.link.startswith("@")]
    begun = [draft for draft in drafts.drafts(visit) if draft.place != composer.place]
    shown = {*people, *(FeedId(each.purpose) for each in begun if each.purpose.startswith("@"))}
    if composer.answered is not None:
        shown.add(composer.answered.feed)
    shown |= {feed for each in composer.said.named for fit in each.fits for feed in fit.feeds}
    return Shown(
        "social/write.html",
        {
            "composer": composer,
            "is_preview": is_preview and bool(composer.text.strip()),
            "is_asked": is_asked,
            "has_new_files": has_new_files,
            "fault": fault,
            "named": people,
            "begun": begun,
            "faces": await visit.peer.faces(shown),
        },
        400 if fault else 200,
    )


async def write(visit: Visit) -> Answer:
    """Publish what a form holds, show how it will look, or move it to another place.

    Where several people fit a name in it, the form comes back and asks.
    """
    try:
        written = await attach_files(visit, is_private=False)
    except ApiError as fault:
        return await _show_composer(visit, _typed(visit), fault=fault)
    visit = msgspec.structs.replace(visit, form={**visit.form, "text": written.text})
    composer = _typed(visit)
    act = visit.form.get("act")
    if act == "thread" and composer.root is not None:
        return _answer_thread(visit, composer)
    if act == "side" and composer.answers is not None:
        return _answer_aside(visit, composer)
    if act == "preview" or written.has_new:
        return await _show_composer(visit, composer, is_preview=True, has_new_files=written.has_new)
    key = await asyncio.to_thread(find_said, visit, composer.root)
    if key is not None:
        path = _path_of(composer, key)
    else:
        if "@" in composer.text:
            await folded(visit)
        store, own = visit.peer, viewer_of(visit)
        said = await asyncio.to_thread(_resolved, store, own, composer)
        if said.open_names:
            return await _show_composer(visit, composer, is_asked=True)
        try:
            path = await _publish(visit, composer, said)
        except ApiError as fault:
            return await _show_composer(visit, composer, is_preview=True, fault=fault)
    # It is said: a draft that cannot be dropped must not make anybody say it again.
    with suppress(StoreError):
        drafts.drop(visit, composer.place)
    return Moved(path)


async def _publish(visit: Visit, composer: Composer, said: Resolved) -> str:
    """Publish a post, or hold it with ``?hold``; return where it is. Raises ApiError.

    What would be refused after the wait is refused now.
    """
    peer = visit.peer
    is_held = "hold" in visit.query and wait_of(peer) > 0 and not peer.standing().is_guarded
    made = await post(peer, {**_options(composer, said), "dryRun": is_held})
    if made.stored is None:
        return f"/write/held/{hold_post(visit, composer.root, made.content)}"
    return _path_of(composer, made.stored.key)


def _path_of(composer: Composer, key: MsgId) -> str:
    return f"/thread/{segment_of(key)}" if composer.root is None else path_of_post(key)


def _options(composer: Composer, said: Resolved) -> dict[str, JsonValue]:
    options: dict[str, JsonValue] = {
        "text": composer.text,
        "people": {each.name: each.feed for each in said.named},
        "contentWarning": composer.warning,
    }
    if composer.root is not None:
        options["root"] = composer.root
        # The root of a thread that is itself a reply is that of a side thread.
        options["fork"] = True
        options["answers"] = composer.answers
    if composer.channel:
        options["channel"] = composer.channel
    return options


def _answer_thread(visit: Visit, composer: Composer) -> Moved:
    """Go back to answering the thread as a whole, with what is typed."""
    assert composer.root is not None, "a reply has a thread"
    with suppress(StoreError):
        drafts.keep(visit, composer.place, {**visit.form, drafts.ANSWERS: ""})
    return Moved(f"/thread/{segment_of(composer.root)}?side&answer=#reply")


def _answer_aside(visit: Visit, composer: Composer) -> Moved:
    """Move what is typed to the side thread that begins at the message that is answered."""
    assert composer.answers is not None, "a side thread begins at a message"
    moved = drafts.Draft(drafts.new_place(composer.answers), {}, 0)
    drafts.keep(visit, moved.place, visit.form)
    drafts.drop(visit, composer.place)
    return Moved(moved.path)


async def save_draft(visit: Visit) -> Answer:
    """Keep what is typed so far in any form; what was said or is held by now is no draft."""
    purpose = drafts.purpose_in(visit.form)
    place = drafts.place_in(visit, purpose)
    root = MsgId(purpose) if is_msg_id(purpose) else None
    sent = msgspec.structs.replace(visit, form={**visit.form, "text": await form_text(visit)})
    if await asyncio.to_thread(find_said, sent, root) is None and not find_held(sent, root):
        drafts.keep(visit, place, visit.form)
    else:
        drafts.drop(visit, place)
    return Sent(b"", "text/plain")


async def react(visit: Visit) -> Answer:
    """Like a message, by an expression if one is given, or take the like back."""
    key = message_at(visit)
    options: dict[str, JsonValue] = {"id": key, "value": int(visit.form.get("value") == "1")}
    if options["value"]:
        options["expression"] = visit.form.get("expression", "").strip()
    try:
        async with visit.peer.lock("social.vote"):
            await vote(visit.peer, options)
    except ApiError as fault:
        return await show_reactions(visit, key, fault)
    return Moved(f"{back_of(visit, key)}#m-{segment_of(key)}")
