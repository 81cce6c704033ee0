"""The composer: writing, previewing and publishing posts and replies.

Every step saves a draft first, and only publishing deletes it, so no input is lost. A form that is
submitted twice publishes once, even across a restart of the peer.
"""

import asyncio
from contextlib import suppress

import msgspec

from lichen.apps.social import content as social
from lichen.apps.social.api import PublishPost
from lichen.apps.social.holds import wait_of
from lichen.apps.social.pages import drafts
from lichen.apps.social.pages.drafts import find_held, find_published
from lichen.apps.social.pages.neighbours import chat_path
from lichen.apps.social.pages.undo import Held, held_posts, hold_post, path_of_post
from lichen.apps.social.posts import post, post_content, resolve_post
from lichen.apps.social.queries import threads
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_msg_id, normalize_channel
from lichen.feed.threads import ThreadPosition
from lichen.node.attachments.files import form_text
from lichen.people.mentions import Choices, Resolved
from lichen.people.records import Records
from lichen.people.revealing import Revealed, bearers_of, review_names
from lichen.sdk import ApiError, Peer, StoreError, file_mentions
from lichen.sdk.web import (
    Answer,
    Entry,
    Moved,
    Sent,
    Shown,
    Visit,
    attach_files,
    choices_in,
    message_in,
    read_entry,
    segment_of,
)


class Composer(msgspec.Struct, frozen=True):
    """The state of a form for a post or a reply.

    ``place`` is the key of its draft, and ``is_kept`` means that the text came from there.
    ``answers`` is the message being replied to in the thread ``root``, or None for the whole
    thread; ``answered`` is that message if it is stored. ``since`` is the owner's latest sequence
    when the form was rendered. ``used`` and ``limit`` are UTF-16 units of the signed message, or 0
    if not shown. ``said`` is the text with its mentions resolved by ``choices``. ``held`` lists
    other pending or failed posts. ``is_undone`` means that this post was held and then undone.
    ``was`` is the version of the draft that is shown.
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
    was: str = ""
    answers_deleted: bool = False
    """Whether the message being replied to, or else the root, was deleted by its author."""
    revealed: tuple[Revealed, ...] = ()
    """The names from private circles that the text would publish."""

    @property
    def question(self) -> str:
        """Return the first words of the message being replied to."""
        return "" if self.answered is None else threads.title_of(self.answered)


def composer_of(visit: Visit, root: MsgId | None = None) -> Composer:
    """Return the composer for a new post or a thread, with its draft but without sizes."""
    purpose = root or drafts.NEW
    held = held_posts(visit)
    draft = drafts.find_draft(visit, purpose)
    place = drafts.new_place(purpose) if draft is None else draft.place
    fields = {} if draft is None else draft.fields
    asked = visit.query.get("answer")
    answers = fields.get(drafts.ANSWERS) if asked is None else message_in(asked)
    return _refreshed(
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


def _refreshed(visit: Visit, composer: Composer) -> Composer:
    """Return a composer with the answered message, the latest sequence and its draft's version."""
    log = visit.peer.log
    key = composer.answers or composer.root
    stored = None if key is None else log.get(key)
    entry = None if stored is None else read_entry(stored)
    since = log.received(visit.peer.id)
    was = drafts.version_at(visit, composer.place)
    return msgspec.structs.replace(
        composer,
        answered=entry if composer.answers else None,
        answers_deleted=entry is not None and entry.change == "deleted",
        since=since,
        was=was,
    )


def _measured(store: Peer, own: FeedId, composer: Composer) -> Composer:
    """Return a composer with the text and the size of the message as it would be published now."""
    said = _resolved(store, own, composer)
    place = ThreadPosition()
    if composer.root is not None:
        branch = _branch(store, composer)
        found = threads.reply_place(store, composer.root, branch, is_fork=True)
        place = found or ThreadPosition(root=composer.root, branch=(composer.root,))
    channel = normalize_channel(composer.channel)
    files = file_mentions(store.blobs, said.text)
    content = post_content(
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
    """Return the text with its mentions resolved, including the authors in the thread."""
    root = composer.root
    answered = [] if root is None else [root, threads.thread_root(store, root)]
    return resolve_post(store, own, composer.text, composer.choices, answered)


def _branch(store: Records, composer: Composer) -> list[MsgId]:
    """Return the ``branch`` of a reply to one message; empty for a reply to the whole thread."""
    if composer.root is None or composer.answers is None:
        return []
    return threads.branch_to(store, composer.root, composer.answers)


def _typed(visit: Visit) -> Composer:
    """Return the composer for a submitted form, and save its draft. Raises ApiError.

    A reply to an invalid id is refused rather than published as a new post.
    """
    form = visit.form
    root = form.get("root", "")
    answers = form.get(drafts.ANSWERS, "")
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
    # If the draft cannot be saved (too long, disk full), the response still contains the text.
    with suppress(StoreError):
        drafts.save(visit, composer.place, form)
    return composer


async def show_write(visit: Visit) -> Answer:
    """Show the composer for a new post. Without the public network, plain Write is the chat."""
    if not (visit.has_public_network or visit.query) and (chat := await chat_path(visit.peer)):
        return Moved(chat)
    return await _show_composer(visit, composer_of(visit))


async def _show_composer(
    visit: Visit,
    composer: Composer,
    *,
    is_preview: bool = False,
    is_asked: bool = False,
    has_new_files: bool = False,
    error: ApiError | None = None,
) -> Answer:
    await visit.peer.folded()
    composer = _refreshed(visit, composer)
    composer = await asyncio.to_thread(_measured, visit.peer, visit.peer.id, composer)
    mentions = social.mentions_in(composer.said.text)
    people = [FeedId(each.link) for each in mentions if each.link.startswith("@")]
    others = [draft for draft in drafts.drafts(visit) if draft.place != composer.place]
    shown = {*people, *(FeedId(each.purpose) for each in others if each.purpose.startswith("@"))}
    if composer.answered is not None:
        shown.add(composer.answered.author)
    shown |= {feed for each in composer.said.named for fit in each.fits for feed in fit.feeds}
    faces = await visit.peer.faces(shown, is_private=False)
    if bearers := bearers_of(composer.revealed):
        private = await visit.peer.faces(bearers, is_private=True)
        faces |= {feed: private[feed] for feed in bearers - {visit.peer.id}}
    return Shown(
        "social/write.html",
        {
            "composer": composer,
            "is_preview": is_preview and bool(composer.text.strip()),
            "is_asked": is_asked,
            "has_new_files": has_new_files,
            "fault": error,
            "named": people,
            "begun": others,
            "faces": faces,
        },
        400 if error else 200,
    )


async def write(visit: Visit) -> Answer:
    """Publish or preview a form's post, or move it to another thread.

    The form is shown again to ask about a name that matches several people, or that only private
    circles know.
    """
    try:
        written = await attach_files(visit, is_private=False)
    except ApiError as error:
        return await _show_composer(visit, _typed(visit), error=error)
    store = visit.peer
    own = visit.peer.id
    if "@" in written.text:
        await visit.peer.folded()
    text, revealed = await asyncio.to_thread(review_names, store, own, written.text, visit.form)
    visit = msgspec.structs.replace(visit, form={**visit.form, "text": text})
    composer = msgspec.structs.replace(_typed(visit), revealed=revealed)
    act = visit.form.get("act")
    if act == "thread" and composer.root is not None:
        return _reply_to_thread(visit, composer)
    if act == "side" and composer.answers is not None:
        return _move_to_side_thread(visit, composer)
    if act == "preview" or written.has_new:
        return await _show_composer(visit, composer, is_preview=True, has_new_files=written.has_new)
    key = await asyncio.to_thread(find_published, visit, composer.root)
    if key is not None:
        path = _path_of(composer, key)
    else:
        said = await asyncio.to_thread(_resolved, store, own, composer)
        if said.open_names or not all(each.is_meant for each in revealed):
            return await _show_composer(visit, composer, is_asked=bool(said.open_names))
        try:
            path = await _publish(visit, composer, said)
        except ApiError as error:
            return await _show_composer(visit, composer, is_preview=True, error=error)
    # The post is published: failing to drop its draft must not make the user send it again.
    with suppress(StoreError):
        drafts.drop(visit, composer.place)
    return Moved(path)


async def _publish(visit: Visit, composer: Composer, said: Resolved) -> str:
    """Publish a post, or hold it with ``?hold``; return its path. Raises ApiError.

    A post that would be refused after the wait is refused at once.
    """
    peer = visit.peer
    is_held = "hold" in visit.query and wait_of(peer) > 0 and not peer.status().is_guarded
    request = PublishPost(
        composer.text,
        root=composer.root,
        # If the root is itself a reply, this is its side thread.
        fork=composer.root is not None,
        answers=composer.answers,
        channel=composer.channel or None,
        content_warning=composer.warning,
        people={each.name: each.feed for each in said.named},
        dry_run=is_held,
    )
    result = await post(peer, request)
    if result.message:
        return _path_of(composer, MsgId(str(result.message["key"])))
    assert result.content, "a dry run returns the content"
    return f"/write/held/{hold_post(visit, composer.root, result.content)}"


def _path_of(composer: Composer, key: MsgId) -> str:
    return f"/thread/{segment_of(key)}" if composer.root is None else path_of_post(key)


def _reply_to_thread(visit: Visit, composer: Composer) -> Moved:
    """Turn the draft into a reply to the whole thread."""
    assert composer.root is not None, "a reply has a thread"
    with suppress(StoreError):
        drafts.save(visit, composer.place, {**visit.form, drafts.ANSWERS: ""})
    return Moved(f"/thread/{segment_of(composer.root)}?side&answer=#reply")


def _move_to_side_thread(visit: Visit, composer: Composer) -> Moved:
    """Move the draft to the side thread that starts at the answered message."""
    assert composer.answers is not None, "a side thread begins at a message"
    moved = drafts.Draft(drafts.new_place(composer.answers), {}, 0)
    drafts.save(visit, moved.place, visit.form)
    drafts.drop(visit, composer.place)
    return Moved(moved.path)


async def save_draft(visit: Visit) -> Answer:
    """Save the draft of any form, unless its post is already published or held."""
    purpose = drafts.purpose_in(visit.form)
    place = drafts.place_in(visit, purpose)
    root = MsgId(purpose) if is_msg_id(purpose) else None
    sent = msgspec.structs.replace(visit, form={**visit.form, "text": await form_text(visit)})
    if await asyncio.to_thread(find_published, sent, root) is None and not find_held(sent, root):
        drafts.save(visit, place, visit.form)
    else:
        drafts.drop(visit, place)
    return Sent(b"", "text/plain")
