"""Encrypted posts, for conversations and groups: reading, ordering and publishing them.

A *conversation* is a set of people for each of whom a post is encrypted. A *group* shares one key,
and may belong to a *circle*, whose *steward* can hide posts. The *owner* is the person whose peer
this is. The apps ``private`` and ``groups`` share this module:

- To read, ``PrivatePost.read`` parses an ``Opened``, which is a decrypted message.
- To write, ``compose`` builds a ``Prepared``, whose ``send`` or ``answer`` publishes it.

A chat also shows messages of other apps, such as questions and offers. An app describes each of its
types with a ``Kind``, and such a message appears in one of two ways:

- By itself, if its kind has ``in_groups``. It is then a ``PrivatePost`` with an ``entry``.
- As the *card* of an ordinary post, which names its id. Lichen draws the card in place of the
  post's text, and programs that know no cards show the text.
"""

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
    """A decrypted post, or another app's message that a chat shows by itself."""

    stored: Stored
    said: PostContent
    """The content. For another app's message, its title stands for the text."""
    claimed_ms: float
    """The author's timestamp, which may be wrong; see ``shown_ms``."""
    entry: Entry | None = None
    """Another app's message; None for a post."""
    label: str = ""
    """What ``entry`` is called, such as "Question". It is not translated yet."""
    is_edited: bool = False
    is_deleted: bool = False
    previous: tuple[MsgId, ...] = ()
    """The latest messages of the group that the author knew. A chat shows this one after them."""
    earlier: Earlier | None = None
    """Whether the post is "from" or "to" an identity from which the owner has moved."""
    hidden_by: FeedId | None = None
    """The steward who has hidden the post."""

    @classmethod
    def read(
        cls,
        peer: Peer,
        opened: Opened,
        hidden: Mapping[MsgId, FeedId] | None = None,
        *,
        is_revealed: bool = False,
    ) -> Self | None:
        """Return a message as a chat shows it; None if it is of a type that chats do not show.

        A post that the steward has hidden keeps only its place in its thread, unless
        ``is_revealed``. So no quote, preview or command shows its text by accident. To read many
        posts of one group, pass the result of ``hidden_in`` as ``hidden``.
        """
        post = cls._cached(peer, opened)
        if post is None or post.entry or post.is_deleted or opened.group is None:
            return post
        hidden = hidden_in(peer, opened.group) if hidden is None else hidden
        content = post.said
        # Hiding a card's message also hides the post that shows it.
        steward = hidden.get(post.key) or hidden.get(content.card or post.key)
        if steward is None:
            return post
        visible = content if is_revealed else PostContent("", content.root, content.branch)
        return replace(post, said=visible, hidden_by=steward)

    @classmethod
    def _cached(cls, peer: Peer, opened: Opened) -> Self | None:
        """Parse a message only if it differs: an open chat reads its posts at every change."""
        cache = peer.shared(_parsed_posts)
        source, cached = cache.get((cls, opened.stored.key), (None, None))
        # An edit or a deletion changes ``opened``, so the cache needs no invalidation.
        if source == opened and isinstance(cached, cls):
            return cached
        post = cls._parse(peer, opened)
        if len(cache) >= UNSEALED_MAX:
            cache.clear()
        if post is not None and post.entry is None:
            cache[cls, opened.stored.key] = opened, post
        return post

    @classmethod
    def _parse(cls, peer: Peer, opened: Opened) -> Self | None:
        # A comment on a git issue has the type "post" too, but is no part of the group's chat.
        if opened.group and is_of_repository(opened.content):
            return None
        tangle = parse_tangle(opened.content, "group") if opened.group else None
        previous = tuple(tangle.previous) if tangle else ()
        # ``own_ids`` has the present identity first, and then the earlier ones.
        side: Earlier = "from" if opened.stored.author in peer.private.own_ids[1:] else "to"
        earlier = side if opened.is_earlier else None
        if (content := parse_post_content(opened.content)) is not None:
            return replace(
                cls.of(opened.stored, content),
                previous=previous,
                earlier=earlier,
                is_edited=opened.is_edited,
                is_deleted=opened.is_deleted,
            )
        kind = peer.shared(_listed_kinds).get(listed_type(opened.content) or "")
        if kind is None:
            return None
        entry = read_entry(opened.stored, opened.content)
        title = clean_line(_call_hook(kind, kind.title, entry.content), TITLE_CHARACTERS_MAX)
        specific_label = _call_hook(kind, kind.label_of, entry.content) if kind.label_of else ""
        return cls(
            stored=opened.stored,
            said=PostContent(title),
            claimed_ms=entry.claimed_ms,
            entry=entry,
            label=str(specific_label or kind.label),
            previous=previous,
            earlier=earlier,
        )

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
        excerpt = chat_words(self.said.text)
        subject = join_lines(self.said.subject)
        return shorten(": ".join(filter(None, (subject, excerpt)))) if subject else excerpt

    @property
    def thread(self) -> MsgId:
        """Return the root of its thread, which may be the message itself."""
        return self.said.root or self.key

    @property
    def causes(self) -> tuple[MsgId, ...]:
        """Return the ids of the messages that the post replies to: its root and its branch."""
        return (self.said.root, *self.said.branch) if self.said.root else self.said.branch

    def may_change(self, feed: FeedId) -> bool:
        """Return whether a person can edit or delete the post."""
        return self.feed == feed and self.entry is None and not self.is_deleted

    def as_result(self, timestamp: float) -> DecryptedPost:
        """Return the post as API methods return it, with the given time."""
        post = DecryptedPost(
            key=self.key,
            author=self.feed,
            timestamp=timestamp,
            received=self.stored.received_ms,
            text=self.said.text,
            root=self.said.root,
            quote=self.said.quote,
            edited=self.is_edited,
            deleted=self.is_deleted,
            earlier=self.earlier,
            subject=self.said.subject,
            content_warning=self.said.warning,
            hidden_by=self.hidden_by,
        )
        return replace(post, type=self.entry.type or "", label=self.label) if self.entry else post


def _parsed_posts(_peer: Peer) -> dict[tuple[type, MsgId], tuple[Opened, PrivatePost]]:
    """Create the cache that ``peer.shared`` keeps. Each subclass has its own entries."""
    return {}


def open_among(
    peer: Peer, key: MsgId, people: Collection[FeedId], group: str | None
) -> Opened | None:
    """Decrypt a message if it is for ``group`` or, without one, for exactly ``people``.

    Returns None otherwise. The owner's present and earlier ids are ignored in the comparison.
    """
    opened = peer.private.get(key)
    if opened is None or opened.group != group:
        return None
    own_ids = peer.private.own_ids
    return opened if group or {*own_ids, *opened.recps} == {*own_ids, *people} else None


def card_of(
    peer: Peer, post: PrivatePost, group: str | None, circle: Circle | None
) -> Entry | None:
    """Return the message that is drawn in place of a post's text; None to show the text.

    A card must be of the post's group. It stands under the name of the post's author, who must
    therefore have written it. A present or former steward may also repeat one that is in the chat
    already, to say that it has changed.
    """
    content = post.said
    if group is None or content.card is None or content.warning or post.is_edited:
        return None
    opened = open_among(peer, content.card, (), group)
    kind = peer.shared(_kinds).get(listed_type(opened.content) or "") if opened else None
    if not (opened and kind and kind.template and kind.on_home):
        return None
    author = opened.stored.author
    if author != post.feed:
        stewards = (entry.state.steward for entry in circle.minutes) if circle else ()
        if not kind.in_groups or post.feed not in stewards or author in blocked(peer):
            return None
    return read_entry(opened.stored, opened.content)


def with_caption(peer: Peer, post: PrivatePost, circle: Circle | None, words: Words) -> PrivatePost:
    """Return a post whose text is its card's caption, translated by ``words``.

    A post without a card, or whose card has no caption, is returned unchanged.
    """
    opened = peer.private.get(post.key) if post.said.card else None
    card = card_of(peer, post, opened.group, circle) if opened else None
    kind = peer.shared(_kinds).get(card.type or "") if card else None
    if not (opened and card and kind and kind.caption):
        return post
    text = words.translate(_call_hook(kind, partial(kind.caption, card.content), opened.content))
    return replace(post, said=replace(post.said, text=text)) if text else post


def blocked(peer: Peer) -> frozenset[FeedId]:
    """Return the blocked authors whose private messages are hidden.

    The old id of somebody who has moved is blocked because of a thief, so its past stays visible.
    The same holds for the owner's earlier ids.
    """
    network = network_of(peer, peer.id)
    return network.blocks.difference(peer.private.own_ids, network.successors)


def silent_in_groups(peer: Peer) -> frozenset[FeedId]:
    """Return the authors whose posts are hidden in groups: the blocked, and the muted.

    People who are hidden because others block them count as muted.
    """
    return blocked(peer).union(network_of(peer, peer.id).causes)


def shown_in_group(peer: Peer, posts: Iterable[PrivatePost]) -> list[PrivatePost]:
    """Leave out all that blocked people write, and the posts of muted people.

    A mute spares other apps' messages, such as questions, which a circle's members need.
    """
    blocks = blocked(peer)
    silent = silent_in_groups(peer)
    return [post for post in posts if post.feed not in (blocks if post.entry else silent)]


def listed_type(content: Mapping[str, JsonValue]) -> str | None:
    """Return a content's type if it is a post or may start a thread; else None.

    Reactions, edits and deletions start none. The views of chats store all other types, even those
    that no app shows, so that they need not be rebuilt when an app is installed.
    """
    type_ = content.get("type")
    # ``partial`` marks a git push that further messages continue.
    may_start = content.get("root") is None and content.get("partial") is not True
    if not isinstance(type_, str) or type_ == VOTE or type_ in REVISES:
        return None
    return type_ if type_ == TYPE or may_start else None


def shown_types(peer: Peer) -> str:
    """Return the types of message that conversations and groups show, as a JSON list for SQL."""
    return msgspec.json.encode([TYPE, *peer.shared(_listed_kinds)]).decode()


def own_page_of(peer: Peer, opened: Opened) -> str:
    """Return the path of the page that an app has for a message; empty if it has none."""
    kind = peer.shared(_kinds).get(str(opened.content.get("type")))
    return _call_hook(kind, kind.path, opened.stored.key) if kind and kind.path else ""


def current_title(peer: Peer, type_: str | None, key: MsgId) -> str:
    """Return a message's title after later changes; empty if its app gives none. Thread-safe."""
    for app, app_peer in peer.apps():
        for kind in app.kinds:
            if kind.type == type_ and kind.current_title:
                title = _call_hook(kind, partial(kind.current_title, app_peer), key)
                return shorten(join_lines(title))
    return ""


def _call_hook[Argument](kind: Kind, hook: Callable[[Argument], str], argument: Argument) -> str:
    """Call a function of an app's kind. If it fails, log that and return an empty text."""
    try:
        return hook(argument)
    except Exception:
        log.exception("kind-failed", type=kind.type)
        return ""


def _listed_kinds(peer: Peer) -> dict[str, Kind]:
    """Return the kinds whose messages appear in a chat by themselves, by type."""
    return {name: kind for name, kind in _kinds(peer).items() if kind.in_groups}


def _kinds(peer: Peer) -> dict[str, Kind]:
    return {kind.type: kind for app, _peer in peer.apps() for kind in app.kinds}


def causal_order(causes: Mapping[MsgId, Sequence[MsgId]]) -> list[MsgId]:
    """Return the keys of ``causes`` in their order, but each after the messages that it lists.

    So a reply follows what it answers, whatever their timestamps say. A listed message that is no
    key is ignored.
    """
    ordered: dict[MsgId, None] = {}
    seen: set[MsgId] = set()
    # A depth-first walk: a key is placed once all its causes are. ``seen`` ends any cycle.
    for key in causes:
        stack = [key]
        while stack:
            seen.add(stack[-1])
            unseen = (
                cause_id
                for cause_id in causes[stack[-1]]
                if cause_id in causes and cause_id not in seen
            )
            if cause := next(unseen, None):
                stack.append(cause)
            else:
                ordered.setdefault(stack.pop())
    return list(ordered)


class Prepared(Hidden, frozen=True):
    """A post that is ready to encrypt. Its base class keeps the fields out of logs."""

    content: dict[str, JsonValue]
    """The content without ``recps``, the list of its recipients."""
    said: Resolved
    """The text with each ``@Name`` resolved. Its ``open_names`` match several people."""
    people: list[FeedId]
    """The readers, except the owner."""
    group: str | None

    def recps(self, own: FeedId) -> list[str]:
        """Return the recipients: the group, or else all readers with the owner, who is ``own``."""
        return [self.group] if self.group else sorted([own, *self.people])

    async def send(self, peer: Peer) -> Stored:
        """Encrypt and publish the post, and return it once it is durable.

        Only then are its files shared. Raises ApiError, also if a name matches several people.
        """
        if self.said.open_names:
            hint = N_("Write whom you mean as a link: {link}", link="[@NAME](ID)")
            raise AmbiguousNamesError(self.said.open_names, hint)
        (stored,) = await send_together(peer, [self])
        return stored

    async def answer(self, peer: Peer, request: PrivatePostRequest) -> PublishedPrivately:
        """Send the post, unless the request is a dry run, and return a method's result.

        Raises ApiError. The result also names the readers whom the post may not reach.
        """
        check_choices(parse_choices(request.mentions), self.said)
        unreachable = await asyncio.to_thread(peer.unreachable, self.people) or None
        withheld = await asyncio.to_thread(withheld_from, peer, self.people) or None
        result = PublishedPrivately(
            group=self.group, people=self.people, withheld=withheld, unreachable=unreachable
        )
        if not request.dry_run:
            return replace(result, message=message_json(peer, await self.send(peer)))
        result = replace(result, content={**self.content, "recps": [*self.recps(peer.id)]})
        # Publishing refuses or warns if the old key of somebody who has moved would read. A dry run
        # does the same.
        await check_readers(peer.id, [result.content])
        named, unknown = describe_names(self.said)
        return replace(result, named=named, unknown=unknown) if named or unknown else result


async def send_together(peer: Peer, posts: Sequence[Prepared]) -> list[Stored]:
    """Publish all of the posts or none, like ``Prepared.send``.

    The caller must have checked that no name in them matches several people.
    """
    stored = await peer.publish(
        [{**post.content, "recps": [*post.recps(peer.id)]} for post in posts]
    )
    for post in posts:
        share_files(peer.blobs, post.said.text, is_chat=True)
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
    root_and_branch: tuple[MsgId, tuple[MsgId, ...]] | None,
    group: str | None = None,
) -> Prepared:
    """Build a post for ``people``, or for ``group`` if there is one. Raises ApiError.

    ``root_and_branch`` is the first message of the post's thread, and the messages that it follows
    there. With None, the post starts a thread.
    """
    if not request.text.strip():
        raise ApiError("usage", N_("A message needs a text."))
    quote = None if request.quote is None else check_message_id(request.quote)
    if quote and not await asyncio.to_thread(open_among, peer, quote, people, group):
        raise ApiError("not-found", N_("Only a message with the same readers can be quoted."))
    resolved = Resolved(request.text)
    choices = parse_choices(request.mentions)
    if not request.as_written:
        readers = await asyncio.to_thread(readers_of_chat, peer, people, group)
        resolved = await asyncio.to_thread(
            resolve, peer, peer.id, resolved.text, choices, readers, is_private=True
        )
    files = await asyncio.to_thread(file_mentions, peer.blobs, resolved.text, is_chat=True)
    root, branch = root_and_branch or (None, ())
    warning = parse_warning(request.content_warning)
    post = PostContent(
        resolved.text, root, branch, warning, (*linked_in(resolved.text), *files), quote
    )
    others = [feed for feed in people if feed != peer.id]
    return Prepared(encode_post_content(post), resolved, others, group)
