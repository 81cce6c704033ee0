"""The composer: the form for writing, previewing and publishing public posts and replies.

``/write`` shows it for a new post, and ``threads.py`` puts it below a thread. Both submit to
``write``. While somebody types, the page's script sends the form to ``save_draft``.

Each submission is saved as a draft (``drafts.py``), which is deleted once the post is published, so
that a refusal loses no input. A form that is submitted twice publishes once, even across a restart
of the peer: the owner's latest messages are searched for its text.

A form that is sent with ``?hold`` is not signed at once, but *held* for a time in which the owner
can undo it (``undo.py``). A *side thread* is a thread whose root is a reply in another thread.

Before it publishes, the form may come back with a question: who is meant by an ``@Name`` that fits
several people, or whether a name that only a private circle knows may become public.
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
    title_of,
)


class Composer(msgspec.Struct, frozen=True):
    """The state of a form for a post or a reply. Its fields are keys of the page's JSON form."""

    place: str
    """The key under which the form's draft is saved."""
    root: MsgId | None = None
    """The first message of the thread that is replied to; None for a new post."""
    answers: MsgId | None = None
    """The one message that is replied to; None for a reply to the whole thread."""
    answered: Entry | None = None
    """The message ``answers``, if it is stored."""
    text: str = ""
    channel: str = ""
    since: int = 0
    """The owner's latest sequence when the form was rendered. A duplicate comes after it."""
    is_kept: bool = False
    """The text is from a draft or a submitted form."""
    used: int = 0
    """The size of the signed message in UTF-16 units; 0 until it is measured, like ``limit``."""
    limit: int = 0
    choices: Choices = {}
    """Whom the writer means by each ambiguous name; None for nobody."""
    said: Resolved = Resolved("")
    """The text with its mentions resolved by ``choices``."""
    warning: str = ""
    """The content warning, which readers see instead of the text until they open it."""
    held: list[Held] = []
    """The owner's other posts that are being held, or whose signing has failed."""
    is_undone: bool = False
    """This post was held, and the owner has just undone it."""
    was: str = ""
    """The version of the draft that is shown, by which another window's change is noticed."""
    answers_deleted: bool = False
    """Whether the message being replied to, or else the root, was deleted by its author."""
    revealed: tuple[Revealed, ...] = ()
    """The names from private circles that the text would publish."""

    @property
    def question(self) -> str:
        """Return the first words of the message being replied to."""
        return "" if self.answered is None else title_of(self.answered)


def composer_of(visit: Visit, root: MsgId | None = None) -> Composer:
    """Return the composer for a new post or a thread, with its draft but without sizes."""
    purpose = root or drafts.NEW
    held = held_posts(visit)
    draft = drafts.find_draft(visit, purpose)
    place = drafts.new_place(purpose) if draft is None else draft.place
    fields = {} if draft is None else draft.fields
    # ``?answer`` overrides the message that the draft replies to; an empty one means the thread.
    answer_segment = visit.query.get("answer")
    answers = fields.get(drafts.ANSWERS) if answer_segment is None else message_in(answer_segment)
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
    draft_version = drafts.version_at(visit, composer.place)
    return msgspec.structs.replace(
        composer,
        answered=entry if composer.answers else None,
        answers_deleted=entry is not None and entry.change == "deleted",
        since=since,
        was=draft_version,
    )


def _measured(peer: Peer, own: FeedId, composer: Composer) -> Composer:
    """Return a composer with the text and the size of the message as it would be published now."""
    resolved = _resolved(peer, own, composer)
    position = ThreadPosition()
    if composer.root is not None:
        branch = _branch(peer, composer)
        in_thread = threads.reply_place(peer, composer.root, branch, is_fork=True)
        # If nothing of the thread is stored, the size is estimated for a reply to its root.
        position = in_thread or ThreadPosition(root=composer.root, branch=(composer.root,))
    channel = normalize_channel(composer.channel)
    files = file_mentions(peer.blobs, resolved.text)
    content = post_content(
        peer,
        resolved.text,
        files,
        position,
        answers=composer.answers,
        channel=channel,
        warning=composer.warning,
    )
    used, limit = social.post_size(content, peer.log.received(own) + 1)
    return msgspec.structs.replace(composer, said=resolved, used=used, limit=limit)


def _resolved(store: Records, own: FeedId, composer: Composer) -> Resolved:
    """Return the text with its mentions resolved.

    The authors in the thread can be mentioned too, and in a side thread also those of the main one.
    """
    root = composer.root
    thread_ids = [] if root is None else [root, threads.thread_root(store, root)]
    return resolve_post(store, own, composer.text, composer.choices, thread_ids)


def _branch(store: Records, composer: Composer) -> list[MsgId]:
    """Return the ``branch`` of a reply to one message; empty for a reply to the whole thread."""
    if composer.root is None or composer.answers is None:
        return []
    return threads.branch_to(store, composer.root, composer.answers)


def _save_submitted(visit: Visit) -> Composer:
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
    """Show the composer for a new post.

    While the setting "Public network" is off, Write leads to the chat of the owner's private circle
    instead, unless the link has a query, as one to a draft does.
    """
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
    """Show the form with its size, the people whom it mentions, and the owner's other drafts.

    ``is_asked`` asks who is meant by an ambiguous name. ``has_new_files`` says that files were just
    attached, which the writer can describe before publishing.
    """
    await visit.peer.folded()
    composer = _refreshed(visit, composer)
    composer = await asyncio.to_thread(_measured, visit.peer, visit.peer.id, composer)
    mentions = social.mentions_in(composer.said.text)
    people = [FeedId(mention.link) for mention in mentions if mention.link.startswith("@")]
    other_drafts = [draft for draft in drafts.drafts(visit) if draft.place != composer.place]
    # The purpose of a profile's draft is that person's id.
    profiled = (FeedId(draft.purpose) for draft in other_drafts if draft.purpose.startswith("@"))
    feeds = {*people, *profiled}
    if composer.answered is not None:
        feeds.add(composer.answered.author)
    feeds |= {feed for name in composer.said.named for fit in name.fits for feed in fit.feeds}
    # A public post is previewed with public names. But if it mentions a name that only a private
    # circle knows, the writer is asked about that. The people who have the name, its bearers, are
    # then shown as the circle knows them.
    faces = await visit.peer.faces(feeds, is_private=False)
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
            "begun": other_drafts,
            "faces": faces,
        },
        400 if error else 200,
    )


async def write(visit: Visit) -> Answer:
    """Handle a submitted composer. The field ``act`` says which button was pressed.

    preview   show the form again with a preview; so does attaching a file
    thread    make the reply one to the whole thread
    side      move the reply to a side thread at the answered message
    (other)   publish, unless a name first needs the writer's answer
    """
    try:
        written = await attach_files(visit, is_private=False)
    except ApiError as error:
        return await _show_composer(visit, _save_submitted(visit), error=error)
    peer = visit.peer
    own = visit.peer.id
    # Names are looked up in the views, which must have the newest messages.
    if "@" in written.text:
        await visit.peer.folded()
    # Apply the writer's answers about names from private circles. ``revealed`` has those that
    # remain in the text; ``is_meant`` is true of one that the writer has confirmed.
    text, revealed = await asyncio.to_thread(review_names, peer, own, written.text, visit.form)
    visit = msgspec.structs.replace(visit, form={**visit.form, "text": text})
    composer = msgspec.structs.replace(_save_submitted(visit), revealed=revealed)
    act = visit.form.get("act")
    if act == "thread" and composer.root is not None:
        return _reply_to_thread(visit, composer)
    if act == "side" and composer.answers is not None:
        return _move_to_side_thread(visit, composer)
    if act == "preview" or written.has_new:
        return await _show_composer(visit, composer, is_preview=True, has_new_files=written.has_new)
    published_id = await asyncio.to_thread(find_published, visit, composer.root)
    # This form was submitted before, and only the response was lost.
    if published_id is not None:
        path = _path_of(composer, published_id)
    else:
        resolved = await asyncio.to_thread(_resolved, peer, own, composer)
        if resolved.open_names or not all(name.is_meant for name in revealed):
            return await _show_composer(visit, composer, is_asked=bool(resolved.open_names))
        try:
            path = await _publish(visit, composer, resolved)
        except ApiError as error:
            return await _show_composer(visit, composer, is_preview=True, error=error)
    # The post is published: failing to drop its draft must not make the user send it again.
    with suppress(StoreError):
        drafts.drop(visit, composer.place)
    return Moved(path)


async def _publish(visit: Visit, composer: Composer, resolved: Resolved) -> str:
    """Publish a post, or hold it with ``?hold``; return the path to go to. Raises ApiError.

    A post that is to be held goes through a dry run, so that it is refused at once and not after
    the wait. Nothing is held while the peer is *guarded*: it does not sign while own messages may
    be missing, as after a restore. The post is then refused at once.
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
        people={name.name: name.feed for name in resolved.named},
        dry_run=is_held,
    )
    result = await post(peer, request)
    if result.message:
        return _path_of(composer, MsgId(str(result.message["key"])))
    assert result.content, "a dry run returns the content"
    return f"/write/held/{hold_post(visit, composer.root, result.content)}"


def _path_of(composer: Composer, key: MsgId) -> str:
    """Return where to go after publishing: a new post's thread, or a reply within its thread."""
    return f"/thread/{segment_of(key)}" if composer.root is None else path_of_post(key)


def _reply_to_thread(visit: Visit, composer: Composer) -> Moved:
    """Turn the draft into a reply to the whole thread."""
    assert composer.root is not None, "a reply has a thread"
    with suppress(StoreError):
        drafts.save(visit, composer.place, {**visit.form, drafts.ANSWERS: ""})
    # ``side`` keeps the page on this root even if it is a reply. ``answer`` is cleared.
    return Moved(f"/thread/{segment_of(composer.root)}?side&answer=#reply")


def _move_to_side_thread(visit: Visit, composer: Composer) -> Moved:
    """Move the draft to the side thread that starts at the answered message."""
    assert composer.answers is not None, "a side thread begins at a message"
    side_draft = drafts.Draft(drafts.new_place(composer.answers), {}, 0)
    drafts.save(visit, side_draft.place, visit.form)
    drafts.drop(visit, composer.place)
    return Moved(side_draft.path)


async def save_draft(visit: Visit) -> Answer:
    """Save the draft that a page sends while somebody types, for a post or a profile.

    If the form's post is already published or held, its draft is deleted instead, so that a late
    save does not bring the text back.
    """
    purpose = drafts.purpose_in(visit.form)
    place = drafts.place_in(visit, purpose)
    root = MsgId(purpose) if is_msg_id(purpose) else None
    # Compare the text as ``write`` would publish it, with emoji and descriptions of pictures.
    as_submitted = msgspec.structs.replace(
        visit, form={**visit.form, "text": await form_text(visit)}
    )
    if await asyncio.to_thread(find_published, as_submitted, root) is None and not find_held(
        as_submitted, root
    ):
        drafts.save(visit, place, visit.form)
    else:
        drafts.drop(visit, place)
    return Sent(b"", "text/plain")
