"""Encrypted posts, for conversations and groups: reading, publishing, and the compose form.

Each rendered form has a random id under which its text is saved, so two windows never overwrite
each other's text. A form that shows a draft replaces it on its first save, unless the draft has
changed since. Submitting a form twice publishes it once, even across a restart.
"""

import asyncio
import secrets
from collections.abc import Awaitable, Callable, Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from typing import Self, TypeVar

import msgspec
from msgspec.structs import replace

from lichen.feed.boxes.hidden import Hidden
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId, MsgId
from lichen.feed.posts import TYPE, PostContent, encode_post_content, parse_post_content
from lichen.node.app import Kind
from lichen.node.attachments.files import file_mentions, share_files
from lichen.node.errors import ApiError
from lichen.node.logs import log
from lichen.node.page import Sent, Visit, digest_of
from lichen.node.peer import Peer
from lichen.node.private.messages import Opened
from lichen.people.mentions import Resolved, linked_in, resolve, was_typed_as
from lichen.people.rules import believable_ms
from lichen.sdk.checks import parse_warning
from lichen.sdk.entries import Entry, message_json, read_entry
from lichen.sdk.forms import number_in
from lichen.sdk.mentions import AmbiguousNamesError, check_choices, describe_names, parse_choices
from lichen.sdk.private_requests import DecryptedPost, PrivatePostRequest, PublishedPrivately
from lichen.store.errors import StoreError
from lichen.store.log import Stored
from lichen.store.views.rows import decode_value
from lichen.text.excerpts import TITLE_CHARACTERS_MAX, first_words
from lichen.text.lines import clean_line
from lichen.words import N_, Words

Argument = TypeVar("Argument")

FORM_ID_CHARACTERS_MAX = 60
"""The longest form id to accept from a browser."""
DUPLICATE_SEARCH_MAX = 100
"""How many of the owner's newest messages are searched for one that was already sent."""


class PrivatePost(msgspec.Struct, frozen=True):
    """A decrypted post. ``said`` is its content, and ``claimed_ms`` its author's timestamp.

    Another app's message that starts a thread also has ``entry`` and ``label``. Its title stands
    for the text.
    """

    stored: Stored
    said: PostContent
    claimed_ms: float
    entry: Entry | None = None
    label: str = ""

    @classmethod
    def read(cls, peer: Peer, opened: Opened) -> Self | None:
        """Return a post, or another app's message that starts a thread; else None."""
        if (said := parse_post_content(opened.content)) is not None:
            return cls.of(opened.stored, said)
        kind = peer.shared(_listed_kinds).get(listed_type(opened.content) or "")
        if kind is None:
            return None
        entry = read_entry(opened.stored, opened.content)
        title = clean_line(_shown(kind, kind.title, entry.content), TITLE_CHARACTERS_MAX)
        return cls(opened.stored, PostContent(title), entry.claimed_ms, entry, str(kind.label))

    @classmethod
    def of(cls, stored: Stored, said: PostContent) -> Self:
        """Return the post for a stored message and its decrypted content."""
        claimed_ms = decode_value(stored.data).get("timestamp")
        return cls(stored, said, claimed_ms if isinstance(claimed_ms, int | float) else 0)

    @property
    def key(self) -> MsgId:
        """Return the id of the message."""
        return self.stored.key

    @property
    def feed(self) -> FeedId:
        """Return the author."""
        return self.stored.author

    @property
    def shown_ms(self) -> float:
        """Return the time to show: the claimed one, as far as it is plausible."""
        return believable_ms(self.claimed_ms, self.stored.received_ms)

    @property
    def words(self) -> str:
        """Return a one-line summary: the content warning, or else the first words."""
        return first_words(self.said.warning or self.said.text)

    @property
    def causes(self) -> tuple[MsgId, ...]:
        """Return the messages that it replies to."""
        return (self.said.root, *self.said.branch) if self.said.root else self.said.branch

    def as_result(self, timestamp: float) -> DecryptedPost:
        """Return it as a method does, with the given time."""
        said, received = self.said, self.stored.received_ms
        post = DecryptedPost(self.key, self.feed, timestamp, received, said.text, said.root)
        return replace(post, type=self.entry.type or "", label=self.label) if self.entry else post


def listed_type(content: Mapping[str, JsonValue]) -> str | None:
    """Return the type of a post, or of a message that may start a thread, as on Home; else None.

    Views store all of these, so that installing an app needs no new fold.
    """
    type_ = content.get("type")
    may_start = content.get("root") is None and content.get("partial") is not True
    return type_ if isinstance(type_, str) and (type_ == TYPE or may_start) else None


def shown_types(peer: Peer) -> str:
    """Return the types of messages that conversations and groups show, as a list for SQL."""
    return msgspec.json.encode([TYPE, *peer.shared(_listed_kinds)]).decode()


def own_page_of(peer: Peer, opened: Opened) -> str:
    """Return the path that a message's ``Kind`` gives it, or an empty one."""
    kind = peer.shared(_kinds).get(str(opened.content.get("type")))
    return _shown(kind, kind.path, opened.stored.key) if kind and kind.path else ""


def _shown(kind: Kind, show: Callable[[Argument], str], argument: Argument) -> str:
    """Call a function of a kind. If it fails, log that and return an empty text."""
    try:
        return show(argument)
    except Exception:
        log.exception("kind-failed", type=kind.type)
        return ""


def _listed_kinds(peer: Peer) -> dict[str, Kind]:
    return {name: kind for name, kind in _kinds(peer).items() if kind.in_groups}


def _kinds(peer: Peer) -> dict[str, Kind]:
    return {kind.type: kind for app, _peer in peer.apps() for kind in app.kinds}


def causal_order(causes: Mapping[MsgId, Sequence[MsgId]]) -> list[MsgId]:
    """Return the keys in their order, except that each comes after its causes among them."""
    placed: dict[MsgId, None] = {}
    seen: set[MsgId] = set()
    for key in causes:
        waiting = [key]
        while waiting:
            seen.add(waiting[-1])
            unseen = (each for each in causes[waiting[-1]] if each in causes and each not in seen)
            if cause := next(unseen, None):
                waiting.append(cause)
            else:
                placed.setdefault(waiting.pop())
    return list(placed)


class Prepared(Hidden, frozen=True):
    """A post that is ready to encrypt. ``content`` lacks its ``recps``."""

    content: dict[str, JsonValue]
    said: Resolved
    people: list[FeedId]
    """Its readers, except the owner."""
    group: str | None

    def recps(self, own: FeedId) -> list[str]:
        """Return its recipients: the group, or all of its readers."""
        return [self.group] if self.group else sorted([own, *self.people])

    async def send(self, peer: Peer) -> Stored:
        """Encrypt and publish it, and return it once it is durable.

        Only then are its files shared. Raises ApiError, also if a name matches several people.
        """
        if self.said.open_names:
            hint = N_("Write whom you mean as a link: {link}", link="[@NAME](ID)")
            raise AmbiguousNamesError(self.said.open_names, hint)
        if self.group:
            stored = await peer.groups.publish(self.content, self.group)
        else:
            stored = await peer.private.publish(self.content, sorted([peer.id, *self.people]))
        share_files(peer.blobs, self.said.text)
        return stored

    async def answer(self, peer: Peer, request: PrivatePostRequest) -> PublishedPrivately:
        """Send it, unless its request is a dry run, and return the result. Raises ApiError."""
        check_choices(parse_choices(request.mentions), self.said)
        result = PublishedPrivately(group=self.group, people=self.people)
        if not request.dry_run:
            return replace(result, message=message_json(peer, await self.send(peer)))
        result = replace(result, content={**self.content, "recps": [*self.recps(peer.id)]})
        named, unknown = describe_names(self.said)
        return replace(result, named=named, unknown=unknown) if named or unknown else result


async def compose(
    peer: Peer,
    request: PrivatePostRequest,
    people: Collection[FeedId],
    place: tuple[MsgId, tuple[MsgId, ...]] | None,
    group: str | None = None,
) -> Prepared:
    """Build a post for ``people``; ``place`` is its root and branch. Raises ApiError."""
    if not request.text.strip():
        raise ApiError("usage", N_("A message needs a text."))
    said, choices = Resolved(request.text), parse_choices(request.mentions)
    if not request.as_written:
        said = await asyncio.to_thread(resolve, peer, peer.id, said.text, choices, people)
    files = await asyncio.to_thread(file_mentions, peer.blobs, said.text)
    root, branch = place or (None, ())
    warning = parse_warning(request.content_warning)
    post = PostContent(said.text, root, branch, warning, (*linked_in(said.text), *files))
    others = [each for each in people if each != peer.id]
    return Prepared(encode_post_content(post), said, others, group)


class FormDraft(msgspec.Struct, frozen=True):
    """The unsent text of a form. ``word`` is the form's id, and ``place`` says where it belongs.

    ``since`` is the number of the owner's last message when the form was first shown.
    """

    word: str
    text: str
    place: Mapping[str, JsonValue] = {}
    since: int = 0
    saved_ms: float = 0.0

    @property
    def was(self) -> str:
        """Return the digest of the text. Put it into the form's field ``was``."""
        return digest_of(self.text)


def saved_drafts(peer: Peer, kind: str) -> Iterator[FormDraft]:
    """Yield the drafts of one kind of form, the most recently saved first."""
    for saved in peer.private.drafts.all():
        value, word = saved.value, saved.place.removeprefix(f"{kind} ")
        if word != saved.place and isinstance(value, dict):
            text, since = value.pop("text", None), value.pop("since", None)
            if isinstance(text, str):
                began = since if isinstance(since, int) else 0
                yield FormDraft(word, text, value, began, saved.saved_ms)


class PrivateForm(msgspec.Struct, frozen=True):
    """The compose form of a conversation or group during one request."""

    visit: Visit
    kind: str
    place: Mapping[str, JsonValue]
    """Where its draft belongs."""
    is_here: Callable[[Opened], bool]
    """Whether a post is in that place."""

    async def resume(self, is_wanted: Callable[[FormDraft], bool]) -> FormDraft:
        """Return the newest wanted draft that has not been sent, or else an empty one."""
        peer = self.visit.peer
        for draft in await asyncio.to_thread(list, saved_drafts(peer, self.kind)):
            if is_wanted(draft):
                # The peer may have stopped between sending a message and deleting its draft.
                if not await asyncio.to_thread(self._find_sent, draft):
                    return draft
                with suppress(StoreError):
                    self._drop(draft.word)
        return FormDraft("", "", since=peer.log.received(peer.id))

    def submitted(self) -> FormDraft:
        """Return the draft in the submitted form."""
        form = self.visit.form
        word, since = form.get("draft", "")[:FORM_ID_CHARACTERS_MAX], number_in(form, "since")
        return FormDraft(word, form.get("text", ""), self.place, since or 0)

    def try_save(self, draft: FormDraft) -> None:
        """Save a draft. If it is too long or the disk is full, the response still has the text."""
        with suppress(StoreError):
            self._save(draft)

    async def autosave(self) -> Sent:
        """Save the draft, or delete it if it has been sent meanwhile. Raises StoreError."""
        draft = self.submitted()
        self._save(replace(draft, text="") if await self._find_repeated(draft) else draft)
        return Sent(b"", "text/plain")

    async def send(
        self, draft: FormDraft, prepare: Callable[[], Awaitable[Prepared]]
    ) -> MsgId | Resolved:
        """Publish a draft once, and return its id; or its text, if a name in it needs a choice."""
        key = await self._find_repeated(draft)
        if key is None:
            prepared = await prepare()
            if prepared.said.open_names:
                return prepared.said
            key = (await prepared.send(self.visit.peer)).key
        # The message is sent. An error here must not make the user send it again.
        self.try_save(replace(draft, text=""))
        return key

    async def _find_repeated(self, draft: FormDraft) -> MsgId | None:
        """Return the message that this form already published, if its response was lost."""
        if number_in(self.visit.form, "since") is None:
            return None
        return await asyncio.to_thread(self._find_sent, draft)

    def _find_sent(self, draft: FormDraft) -> MsgId | None:
        peer = self.visit.peer
        last = peer.log.received(peer.id)
        for sequence in range(last, max(draft.since, last - DUPLICATE_SEARCH_MAX), -1):
            stored = peer.log.at(peer.id, sequence)
            opened = None if stored is None else peer.private.get(stored.key)
            if opened is not None and self.is_here(opened):
                said = parse_post_content(opened.content)
                if said and was_typed_as(peer, peer.id, said.text, draft.text):
                    return opened.stored.key
        return None

    def _save(self, draft: FormDraft) -> None:
        """Save a draft, or delete it if it is blank. It replaces the draft that it continues."""
        drafts, form = self.visit.peer.private.drafts, self.visit.form
        if draft.word and draft.text.strip():
            value = {**draft.place, "text": draft.text, "since": draft.since}
            drafts.save(f"{self.kind} {draft.word}", value, self.visit.now * 1000)
        else:
            self._drop(draft.word)
        shown = form.get("continues", "")[:FORM_ID_CHARACTERS_MAX]
        saved = drafts.get(f"{self.kind} {shown}") if shown else None
        text = saved.value.get("text") if saved and isinstance(saved.value, dict) else None
        if text is not None and digest_of(text) == form.get("was"):
            self._drop(shown)

    def _drop(self, word: str) -> None:
        self.visit.peer.private.drafts.drop(f"{self.kind} {word}")


def new_form_id() -> str:
    """Return a random id for a new form."""
    return secrets.token_urlsafe(12)


def new_messages_notice(words: Words, count: int) -> JsonValue:
    """Return the value of a watch for new messages; None if there are none."""
    text = words.ngettext("{n} new message", "{n} new messages", count)
    return {"text": text.format(n=words.number(count))} if count else None
