"""Encrypted posts, for conversations and groups: reading, ordering and publishing them."""

import asyncio
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from functools import partial
from typing import Self

import msgspec
from msgspec.structs import replace

from lichen.appkit.blocks import withheld_from
from lichen.appkit.chat_hiding import hidden_in
from lichen.appkit.checks import parse_warning
from lichen.appkit.private_requests import PrivatePostRequest, PublishedPrivately
from lichen.feed.boxes.hidden import Hidden
from lichen.feed.boxes.tangles import parse_tangle
from lichen.feed.canonical import JsonValue
from lichen.feed.circles import Circle
from lichen.feed.message import FeedId, MsgId
from lichen.feed.posts import (
    TYPE,
    PostContent,
    encode_post_content,
    is_of_repository,
    parse_post_content,
)
from lichen.feed.revisions import REVISES
from lichen.feed.votes import VOTE
from lichen.node.attachments.files import file_mentions, share_files
from lichen.node.errors import ApiError
from lichen.node.interface.app import Kind
from lichen.node.interface.peer import Peer
from lichen.node.interface.readers import moved_among as moved_among  # noqa: PLC0414 (released here)
from lichen.node.logs import log
from lichen.node.old_keys import check_readers
from lichen.node.private.messages import UNSEALED_MAX, Opened
from lichen.people.mentions import Resolved, describe_names, linked_in, resolve
from lichen.people.network import network_of
from lichen.people.rules import believable_ms
from lichen.sdk.checks import check_message_id
from lichen.sdk.decrypted import DecryptedPost, Earlier
from lichen.sdk.entries import Entry, message_json, read_entry
from lichen.sdk.mentions import AmbiguousNamesError, check_choices, parse_choices
from lichen.store.log import Stored
from lichen.store.views.rows import decode_value
from lichen.text.chat import chat_words
from lichen.text.excerpts import TITLE_CHARACTERS_MAX, shorten
from lichen.text.lines import clean_line, join_lines
from lichen.words import N_, Words


class PrivatePost(msgspec.Struct, frozen=True):
    """A decrypted post. ``said`` is its content, and ``claimed_ms`` its author's timestamp.

    Another app's message that starts a thread also has ``entry`` and ``label``. Its title stands
    for the text. ``previous`` are the latest messages of its group that its author knew.
    ``earlier`` says that it is from or to an identity from which the owner has moved.
    ``hidden_by`` is the steward who has hidden it.
    """

    stored: Stored
    said: PostContent
    claimed_ms: float
    entry: Entry | None = None
    label: str = ""
    is_edited: bool = False
    is_deleted: bool = False
    previous: tuple[MsgId, ...] = ()
    earlier: Earlier | None = None
    hidden_by: FeedId | None = None

    @classmethod
    def read(
        cls,
        peer: Peer,
        opened: Opened,
        hidden: Mapping[MsgId, FeedId] | None = None,
        *,
        is_revealed: bool = False,
    ) -> Self | None:
        """Return a post, or another app's message that starts a thread; else None.

        A hidden post keeps only its place, unless ``is_revealed``. Whoever reads many passes
        the result of ``hidden_in`` as ``hidden``.
        """
        post = cls._cached(peer, opened)
        if post is None or post.entry or post.is_deleted or opened.group is None:
            return post
        hidden = hidden_in(peer, opened.group) if hidden is None else hidden
        said = post.said
        steward = hidden.get(post.key) or hidden.get(said.card or post.key)
        if steward is None:
            return post
        shown = said if is_revealed else PostContent("", said.root, said.branch)
        return replace(post, said=shown, hidden_by=steward)

    @classmethod
    def _cached(cls, peer: Peer, opened: Opened) -> Self | None:
        """Parse a message only if it differs: an open chat reads its posts at every change."""
        parsed = peer.shared(_parsed_posts)
        source, post = parsed.get((cls, opened.stored.key), (None, None))
        if source == opened and isinstance(post, cls):
            return post
        found = cls._parse(peer, opened)
        if len(parsed) >= UNSEALED_MAX:
            parsed.clear()
        if found is not None and found.entry is None:
            parsed[cls, opened.stored.key] = opened, found
        return found

    @classmethod
    def _parse(cls, peer: Peer, opened: Opened) -> Self | None:
        if opened.group and is_of_repository(opened.content):
            return None
        tangle = parse_tangle(opened.content, "group") if opened.group else None
        previous = tuple(tangle.previous) if tangle else ()
        side: Earlier = "from" if opened.stored.author in peer.private.own_ids[1:] else "to"
        earlier = side if opened.is_earlier else None
        if (said := parse_post_content(opened.content)) is not None:
            changes = {"is_edited": opened.is_edited, "is_deleted": opened.is_deleted}
            return replace(
                cls.of(opened.stored, said), previous=previous, earlier=earlier, **changes
            )
        kind = peer.shared(_listed_kinds).get(listed_type(opened.content) or "")
        if kind is None:
            return None
        entry = read_entry(opened.stored, opened.content)
        title = clean_line(_shown(kind, kind.title, entry.content), TITLE_CHARACTERS_MAX)
        said = PostContent(title)
        own_label = _shown(kind, kind.label_of, entry.content) if kind.label_of else ""
        label = str(own_label or kind.label)
        post = cls(opened.stored, said, entry.claimed_ms, entry, label)
        return replace(post, previous=previous, earlier=earlier)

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
        """Return a one-line summary: the content warning, or else subject and first words."""
        if self.said.warning or self.entry:  # warnings and titles have no formatting
            return shorten(join_lines(self.said.warning or self.said.text))
        words = chat_words(self.said.text)
        subject = join_lines(self.said.subject)
        return shorten(": ".join(filter(None, (subject, words)))) if subject else words

    @property
    def thread(self) -> MsgId:
        """Return the root of its thread, which may be the message itself."""
        return self.said.root or self.key

    @property
    def causes(self) -> tuple[MsgId, ...]:
        """Return the messages that it replies to."""
        return (self.said.root, *self.said.branch) if self.said.root else self.said.branch

    def may_change(self, feed: FeedId) -> bool:
        """Return whether somebody can edit or delete it."""
        return self.feed == feed and self.entry is None and not self.is_deleted

    def as_result(self, timestamp: float) -> DecryptedPost:
        """Return it as a method does, with the given time."""
        said = self.said
        received = self.stored.received_ms
        post = DecryptedPost(self.key, self.feed, timestamp, received, said.text, said.root)
        post = replace(post, quote=said.quote, edited=self.is_edited, deleted=self.is_deleted)
        post = replace(
            post, earlier=self.earlier, subject=said.subject, content_warning=said.warning
        )
        post = replace(post, hidden_by=self.hidden_by)
        return replace(post, type=self.entry.type or "", label=self.label) if self.entry else post


def _parsed_posts(_peer: Peer) -> dict[tuple[type, MsgId], tuple[Opened, PrivatePost]]:
    return {}


def open_among(
    peer: Peer, key: MsgId, people: Collection[FeedId], group: str | None
) -> Opened | None:
    """Decrypt a message if it is for this group or, without one, for exactly these people."""
    opened = peer.private.get(key)
    if opened is None or opened.group != group:
        return None
    own = peer.private.own_ids
    return opened if group or {*own, *opened.recps} == {*own, *people} else None


def card_of(
    peer: Peer, post: PrivatePost, group: str | None, circle: Circle | None
) -> Entry | None:
    """Return the message of a group that is drawn in place of a post's text.

    A card stands under the name of the post's author, who must therefore have written it. A
    steward may also repeat one that is in the chat already, to say that it has changed.
    """
    said = post.said
    if group is None or said.card is None or said.warning or post.is_edited:
        return None
    opened = open_among(peer, said.card, (), group)
    kind = peer.shared(_kinds).get(listed_type(opened.content) or "") if opened else None
    if not (opened and kind and kind.template and kind.on_home):
        return None
    author = opened.stored.author
    if author != post.feed:
        stewards = (each.state.steward for each in circle.minutes) if circle else ()
        if not kind.in_groups or post.feed not in stewards or author in blocked(peer):
            return None
    return read_entry(opened.stored, opened.content)


def with_caption(peer: Peer, post: PrivatePost, circle: Circle | None, words: Words) -> PrivatePost:
    """Return a post that has a card with its text in the reader's language; any other as it is."""
    opened = peer.private.get(post.key) if post.said.card else None
    card = card_of(peer, post, opened.group, circle) if opened else None
    kind = peer.shared(_kinds).get(card.type or "") if card else None
    if not (opened and card and kind and kind.caption):
        return post
    text = words.translate(_shown(kind, partial(kind.caption, card.content), opened.content))
    return replace(post, said=replace(post.said, text=text)) if text else post


def blocked(peer: Peer) -> frozenset[FeedId]:
    """Return the authors whose private messages are hidden.

    The old id of somebody who has moved is blocked because of a thief, so its past stays visible.
    """
    network = network_of(peer, peer.id)
    return network.blocks.difference(peer.private.own_ids, network.successors)


def silent_in_groups(peer: Peer) -> frozenset[FeedId]:
    """Return the authors whose chatter is hidden in groups: the blocked and the muted."""
    return blocked(peer).union(network_of(peer, peer.id).causes)


def shown_in_group(peer: Peer, posts: Iterable[PrivatePost]) -> list[PrivatePost]:
    """Leave out all that blocked people write. A mute spares other apps' messages."""
    blocks = blocked(peer)
    silent = silent_in_groups(peer)
    return [each for each in posts if each.feed not in (blocks if each.entry else silent)]


def listed_type(content: Mapping[str, JsonValue]) -> str | None:
    """Return the type of a post, or of a message that may start a thread, as on Home; else None.

    Views store all of these, so that installing an app needs no new fold.
    """
    type_ = content.get("type")
    may_start = content.get("root") is None and content.get("partial") is not True
    if not isinstance(type_, str) or type_ == VOTE or type_ in REVISES:
        return None
    return type_ if type_ == TYPE or may_start else None


def shown_types(peer: Peer) -> str:
    """Return the types of messages that conversations and groups show, as a list for SQL."""
    return msgspec.json.encode([TYPE, *peer.shared(_listed_kinds)]).decode()


def own_page_of(peer: Peer, opened: Opened) -> str:
    """Return the path that a message's ``Kind`` gives it, or an empty one."""
    kind = peer.shared(_kinds).get(str(opened.content.get("type")))
    return _shown(kind, kind.path, opened.stored.key) if kind and kind.path else ""


def current_title(peer: Peer, type_: str | None, key: MsgId) -> str:
    """Return the title that a message's ``Kind`` gives it now, or an empty one. Thread-safe."""
    for app, its_peer in peer.apps():
        for kind in app.kinds:
            if kind.type == type_ and kind.current_title:
                return shorten(join_lines(_shown(kind, partial(kind.current_title, its_peer), key)))
    return ""


def _shown[Argument](kind: Kind, show: Callable[[Argument], str], argument: Argument) -> str:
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
        (stored,) = await send_together(peer, [self])
        return stored

    async def answer(self, peer: Peer, request: PrivatePostRequest) -> PublishedPrivately:
        """Send it, unless its request is a dry run, and return the result. Raises ApiError."""
        check_choices(parse_choices(request.mentions), self.said)
        unreachable = await asyncio.to_thread(peer.unreachable, self.people) or None
        withheld = await asyncio.to_thread(withheld_from, peer, self.people) or None
        result = PublishedPrivately(
            group=self.group, people=self.people, withheld=withheld, unreachable=unreachable
        )
        if not request.dry_run:
            return replace(result, message=message_json(peer, await self.send(peer)))
        result = replace(result, content={**self.content, "recps": [*self.recps(peer.id)]})
        await check_readers(peer.id, [result.content])
        named, unknown = describe_names(self.said)
        return replace(result, named=named, unknown=unknown) if named or unknown else result


async def send_together(peer: Peer, posts: Sequence[Prepared]) -> list[Stored]:
    """Like ``Prepared.send``, for posts without open names: publish all of them or none."""
    stored = await peer.publish(
        [{**each.content, "recps": [*each.recps(peer.id)]} for each in posts]
    )
    for each in posts:
        share_files(peer.blobs, each.said.text, is_chat=True)
    return stored


def readers_of_chat(
    peer: Peer, people: Collection[FeedId], group: str | None
) -> Collection[FeedId]:
    """Return who can read a new post in a chat. Those who have left a group keep its key."""
    info = peer.groups.get(group) if group else None
    return info.readers if info else people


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
    quote = None if request.quote is None else check_message_id(request.quote)
    if quote and not await asyncio.to_thread(open_among, peer, quote, people, group):
        raise ApiError("not-found", N_("Only a message with the same readers can be quoted."))
    said = Resolved(request.text)
    choices = parse_choices(request.mentions)
    if not request.as_written:
        readers = await asyncio.to_thread(readers_of_chat, peer, people, group)
        said = await asyncio.to_thread(
            resolve, peer, peer.id, said.text, choices, readers, is_private=True
        )
    files = await asyncio.to_thread(file_mentions, peer.blobs, said.text, is_chat=True)
    root, branch = place or (None, ())
    warning = parse_warning(request.content_warning)
    post = PostContent(said.text, root, branch, warning, (*linked_in(said.text), *files), quote)
    others = [each for each in people if each != peer.id]
    return Prepared(encode_post_content(post), said, others, group)
