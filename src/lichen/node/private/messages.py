"""Private messages for apps (``peer.private``): decrypting, querying and publishing them.

The log stores only ciphertext, so a message is decrypted when it is read. The views of private.db,
into which messages are *folded* (indexed) in the background, say which messages can be decrypted,
and which have reactions or a *revision*: an edit or a deletion by their author. Revisions are
applied here, so that no app shows deleted text by mistake.

A message is either *direct*, for the people in its ``recps``, or in a group. A group can *silence*
(hide) messages, such as those of somebody who was removed from it for good. An owner who has
*moved* to a new identity still reads the messages of the earlier ones.

A ``received_no`` is a message's position in the log. A *mark* is the short form in which the views
store a feed, a message or a set of readers; a *read mark* instead says how far the owner has read.
"""

import asyncio
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from contextlib import suppress

import orjson
from msgspec.structs import replace

from lichen.feed.boxes.groups import GroupId
from lichen.feed.boxes.hidden import Hidden
from lichen.feed.boxes.opener import Unsealed
from lichen.feed.boxes.texts import named_readers, read_recps
from lichen.feed.canonical import JsonValue
from lichen.feed.marks import feed_mark, message_mark
from lichen.feed.message import FeedId, MsgId
from lichen.feed.posts import TYPE as POST
from lichen.feed.refs import is_feed_id, msg_id_from_bytes
from lichen.feed.revisions import DELETIONS, EDITS, revise
from lichen.gossip.exchange.replication import BLOCK
from lichen.node.errors import ApiError
from lichen.node.private.boxes import decrypt, unseal
from lichen.node.private.drafts import PrivateDrafts
from lichen.node.private.facts import Facts
from lichen.node.runtime import limits
from lichen.node.runtime.context import Context
from lichen.people.view import PrivateNamesView, private_name_in
from lichen.store.errors import StoreError
from lichen.store.log import Stored
from lichen.store.views.private import (
    PRIVATE_FILE,
    PrivateReadersView,
    PrivateRevisionsView,
    PrivateVotesView,
    private_base_views,
    readers_mark,
    readers_of,
)
from lichen.store.views.queries import LimitedViews, LogPage, Views
from lichen.store.views.rows import decode_value
from lichen.words import N_

BASE_VIEWS = frozenset(view.name for view in private_base_views())
"""The private views that every peer has, and every app may read."""
UNSEALED_MAX = 1_000
"""Decrypted messages that stay in memory: twice the longest page of a chat."""
_CHANGE_VIEWS = (PrivateRevisionsView.name, PrivateVotesView.name, PrivateReadersView.name)
"""The views of revisions, reactions and readers, for which ``folded`` always waits."""
# The revision that counts: a deletion wins over every edit, and otherwise the newest. An edit is
# looked up by its original, because deleting that deletes its text too.
_LAST_REVISION = """
SELECT received_no FROM private_revisions
WHERE original = ifnull((SELECT original FROM private_revisions WHERE received_no = ?1), ?1)
ORDER BY is_deletion DESC, received_no DESC LIMIT 1
"""
# Which of some messages have a revision, or are one.
_REVISED = """
SELECT value FROM json_each(?) n
WHERE EXISTS (SELECT 1 FROM private_revisions WHERE original = n.value)
OR EXISTS (SELECT 1 FROM private_revisions WHERE received_no = n.value)
"""


class Opened(Hidden, frozen=True):
    """A decrypted private message. Its ``repr`` hides the content."""

    stored: Stored
    content: dict[str, JsonValue]
    """The content, with the text of the last edit if ``is_edited``, and none if ``is_deleted``."""
    recps: tuple[FeedId, ...]
    """The recipients that the message claims, plus its author and the owner."""
    group: GroupId | None = None
    """The group whose key decrypted the message, or None for a direct message.

    Trust this, not a group in ``content``.
    """
    is_edited: bool = False
    is_deleted: bool = False
    is_earlier: bool = False
    """The message is from or to an identity from which the owner has moved."""
    revision: Stored | None = None
    """The message that has edited or deleted it."""


PathOf = Callable[[Opened], str | None]
"""Returns the path of the page that shows a message, or None if no app has one."""


class PrivateMessages:
    """The private messages that the owner can read, as ``peer.private``.

    Decrypted text is stored only in private.db. Never write it to another file or a log.
    """

    __slots__ = ("_allowed", "_context", "_names", "_opened", "_path_of", "_unsealed", "_views")

    def __init__(
        self, context: Context, views: Collection[str] = (), path_of: PathOf | None = None
    ) -> None:
        """Take the names of the app's own private views, which it may read too."""
        self._path_of = path_of
        self._context = context
        self._allowed = {*BASE_VIEWS, *views}
        self._views: LimitedViews | None = None
        self._names: tuple[int, Mapping[str, str]] = (-1, {})
        """The private names, with the view's changes or the own sequence at which they were read.
        """
        self._unsealed: dict[MsgId, Unsealed] = {}
        self._opened: dict[MsgId, tuple[object, Opened]] = {}
        """Parsed messages before any revision, each with the values that it was made from."""

    @property
    def own_ids(self) -> tuple[FeedId, ...]:
        """Return the owner's id, then those from which the owner has moved, newest first.

        The owner wrote every private message of these feeds that can be decrypted.
        """
        return self._context.keyring.own_ids

    @property
    def views(self) -> Views:
        """Return the app's private views, and the shared table ``private_messages``.

        Raises ApiError while another process has locked the data folder. So a method that reads
        them must not be declared read-only; it then waits until the directory is free.
        """
        if self._views is None:
            self._views = LimitedViews(self._tables(), self._allowed)
        return self._views

    async def folded(self, *views: str) -> None:
        """Wait briefly until these private views, or all, have the newest messages."""
        tables = self._tables()
        names = (
            (*views, *_CHANGE_VIEWS) if views else [progress.name for progress in tables.progress()]
        )
        await self._context.folded(*names)

    def numbers(self, page: LogPage) -> list[int]:
        """Return the ``received_no`` of private messages on a page of the log."""
        order = "DESC" if page.newest_first else "ASC"
        sql = f"""SELECT received_no FROM private_messages
            WHERE received_no > ? AND received_no < ? ORDER BY 1 {order} LIMIT ?"""  # noqa: S608 (fixed texts)
        rows = self.views.read(sql, (page.after, page.before, page.limit))
        return [number for (number,) in rows if isinstance(number, int)]

    def get(self, key: MsgId) -> Opened | None:
        """Decrypt a message and apply its author's edits or deletion. Thread-safe.

        Returns None if it is missing, public, for others, or silenced in its group. For a post,
        this reads ``views`` and so can raise ApiError.
        """
        opened = self._open(self._context.store.log.get(key))
        return None if opened is None else self._revise(opened)

    def get_silenced(self, key: MsgId) -> Opened | None:
        """Decrypt a message even if its group hides it. Thread-safe.

        Use it only for data on which a shown message depends, and never show its text.
        """
        stored = self._context.store.log.get(key)
        unsealed = None if stored is None else self._unseal(stored)
        return self._decode(stored, unsealed) if stored and unsealed else None

    def at_numbers(self, numbers: Sequence[int]) -> list[Opened]:
        """Like ``get`` for each ``received_no``, with fewer queries and without the Nones.

        The results are shared between callers, so do not change their ``content``.
        """
        rows = self._tables().read(_REVISED, (orjson.dumps([*numbers]).decode(),))
        revised = {number for (number,) in rows}
        messages = filter(None, map(self._open_cached, self._context.store.log.at_numbers(numbers)))
        return [
            self._revise(opened) if opened.stored.received_no in revised else opened
            for opened in messages
        ]

    def _revise(self, opened: Opened) -> Opened:
        """Return a post with its last edit or its deletion applied.

        An edit is itself changed only by the deletion of its post. Other types cannot be revised.
        """
        if opened.content.get("type") not in (POST, *EDITS):
            return opened
        revision = self._last_revision(opened)
        if revision is None:
            return opened
        is_deleted = revision.content["type"] in DELETIONS
        if opened.content["type"] in EDITS and not is_deleted:
            return opened
        content = revise(opened.content, revision.content)
        # A deletion drops most fields, but the message must still name its readers.
        content["recps"] = named_readers(opened.content)
        opened = replace(opened, revision=revision.stored)
        return replace(opened, content=content, is_edited=not is_deleted, is_deleted=is_deleted)

    def reactions(self, keys: Iterable[MsgId]) -> dict[MsgId, dict[str, list[FeedId]]]:
        """Return who reacted to private messages, by expression, the most frequent first.

        An empty expression is a plain like. Only each person's latest vote for the message's
        readers counts. Blocked people, deleted messages and those without reactions are left out.
        """
        marks = {message_mark(key).hex(): key for key in keys}
        voted = self._tables().read(
            "SELECT value FROM json_each(?) t"
            " WHERE EXISTS (SELECT 1 FROM private_votes WHERE target = unhex(t.value))",
            (orjson.dumps([*marks]).decode(),),
        )
        keys = [marks[str(mark)] for (mark,) in voted]
        return {key: reactions for key in keys if (reactions := self._reactions_to(key))}

    def has_written_to(self, people: Iterable[str]) -> bool:
        """Return whether the owner has sent a direct message to exactly these people."""
        others = set(people).difference(self.own_ids)
        sql = "SELECT 1 FROM private_readers WHERE feed = ? AND readers = ?"
        marks = ((feed_mark(own), readers_mark({own, *others})) for own in self.own_ids)
        return any(self._tables().read(sql, pair) for pair in marks)

    def changes(self) -> int:
        """Return a number that grows when an edit, deletion, reaction or reply may have arrived."""
        return sum(map(self._tables().changes, _CHANGE_VIEWS))

    def _reactions_to(self, key: MsgId) -> dict[str, list[FeedId]]:
        opened = self.get(key)
        context = self._context
        if opened is None or opened.is_deleted:
            return {}
        readers = readers_of(opened.stored.author, opened.content, opened.group)
        # Some programs omit the reader from ``recps``, so a vote on a direct message counts with or
        # without the owner.
        if opened.group:
            own = set[str]()
        else:
            own = readers.intersection(self.own_ids) or {context.keyring.id}
        by_expression: dict[str, list[FeedId]] = {}
        for author, expression, _sequence in self._tables().read(
            "SELECT author, expression, max(sequence) FROM private_votes"
            " WHERE target = ? AND readers IN (?, ?) GROUP BY author",
            (message_mark(key), readers_mark(readers | own), readers_mark(readers - own)),
        ):
            feed = context.store.log.feed_of(int(str(author)))
            # A withdrawn vote has no expression.
            if expression is not None and feed is not None and context.relation(feed) != BLOCK:
                by_expression.setdefault(str(expression), []).append(feed)
        return dict(sorted(by_expression.items(), key=lambda item: (-len(item[1]), item[0])))

    def _last_revision(self, opened: Opened) -> Opened | None:
        """Return the edit or deletion that counts for a post, or None if there is none."""
        rows = self._tables().read(_LAST_REVISION, (opened.stored.received_no,))
        revisions = self._context.store.log.at_numbers([int(str(number)) for (number,) in rows])
        return self._open(revisions[0]) if revisions else None

    def _unseal(self, stored: Stored) -> Unsealed | None:
        """Decrypt through a cache, because an open chat reads its messages at every change."""
        unsealed = self._unsealed.get(stored.key) or decrypt(self._context.keyring, stored)
        # A direct box2 message is not cached: it may turn out to be a group's, once that key is
        # known.
        if unsealed is not None and (unsealed.group or b'.box2"' not in stored.data):
            if len(self._unsealed) >= UNSEALED_MAX:
                self._unsealed = {}
            self._unsealed[stored.key] = unsealed
        return unsealed

    def _open_cached(self, stored: Stored) -> Opened | None:
        """Like ``_open``, but share the parsed message between calls.

        Whether it is silenced is decided each time, because that can change.
        """
        unsealed = self._unseal(stored)
        if unsealed is None or not self._context.keyring.is_shown(stored, unsealed):
            return None
        basis = (stored, unsealed, self.own_ids)
        cached = self._opened.get(stored.key)
        if cached is None or cached[0] != basis:
            if len(self._opened) >= UNSEALED_MAX:
                self._opened = {}
            cached = self._opened[stored.key] = basis, self._decode(stored, unsealed)
        return cached[1]

    def _open(self, stored: Stored | None) -> Opened | None:
        """Decrypt and parse a message, without revisions; None if unreadable or silenced."""
        unsealed = None if stored is None else self._unseal(stored)
        if stored is None or unsealed is None:
            return None
        if not self._context.keyring.is_shown(stored, unsealed):
            return None
        return self._decode(stored, unsealed)

    def _decode(self, stored: Stored, unsealed: Unsealed) -> Opened:
        content = decode_value(unsealed.content.data)
        named = (reader for reader in read_recps(named_readers(content)) if is_feed_id(reader))
        recps = dict.fromkeys([*named, stored.author, self._context.keyring.id])
        is_earlier = unsealed.is_earlier or not recps.keys().isdisjoint(self.own_ids[1:])
        return Opened(stored, content, tuple(recps), unsealed.group, is_earlier=is_earlier)

    async def path_of(self, key: MsgId) -> str | None:
        """Return the path of the page that shows a private message; None if no app has one."""
        opened = self.get(key)
        if opened is None or self._path_of is None:
            return None
        await self.folded()
        return await asyncio.to_thread(self._path_of, opened)

    async def publish(self, content: dict[str, JsonValue], recps: Iterable[FeedId]) -> Stored:
        """Publish content that only ``recps`` and the owner can read.

        Returns once it is durable. Raises ApiError for too many recipients or an invalid feed id.
        """
        readers = dict.fromkeys([*recps, self._context.keyring.id])
        (stored,) = await self._context.publish([{**content, "recps": [*readers]}])
        return stored

    @property
    def drafts(self) -> PrivateDrafts:
        """Return the drafts of private messages, which are stored encrypted on this machine."""
        return PrivateDrafts(self._context.keyring, self._context.store.local.drafts)

    def mark_of(self, conversation: bytes) -> MsgId:
        """Return the id under which to store the read mark of a private conversation.

        It is derived from the owner's first key, so that read marks do not reveal who talks to
        whom, and stay valid after a move.
        """
        keys = self._context.keyring.derive_keys(b"lichen mark of " + conversation)
        return msg_id_from_bytes(keys[-1])

    @property
    def facts(self) -> Facts:
        """Return the owner's private key-value data."""
        return Facts(self._context, self._tables)

    def names(self) -> Mapping[str, str]:
        """Return the names that the owner has privately given, by the id of what they name.

        The result is empty if the caller may not read them.
        """
        try:
            tables = self._tables()
        except ApiError as error:
            # A subclass may refuse for another reason, and its caller gets no names.
            return self._names_in_log() if error.slug == "locked" else {}
        changes = tables.changes(PrivateNamesView.name)
        if self._names[0] != changes:
            # Public pages must work while private.db is rebuilt, so they get the previous names.
            with suppress(StoreError):
                rows = tables.read(
                    "SELECT subject, name FROM private_names WHERE feed = ? AND name != ''",
                    (feed_mark(self._context.keyring.id),),
                )
                self._names = changes, {str(subject): str(name) for subject, name in rows}
        return self._names[1]

    def _names_in_log(self) -> Mapping[str, str]:
        """Read the private names from the own feed, while another process has the data folder.

        A name that the user types then still means the same person.
        """
        keyring = self._context.keyring
        log = self._context.store.log
        first = 1
        last = log.received(keyring.id)
        if self._names[0] != last:
            names: dict[str, str] = {}
            while run := log.run(keyring.id, first, last, limits.RUN_BYTES_MAX):
                for opened in filter(None, (unseal(keyring, stored) for stored in run)):
                    names |= private_name_in(keyring.id, decode_value(opened.content.data))
                first = run[-1].sequence + 1
            self._names = last, {subject: name for subject, name in names.items() if name}
        return self._names[1]

    def _tables(self) -> Views:
        """Return all views of private.db. Raises ApiError if another process has the folder."""
        tables = self._context.store.extra_views.get(PRIVATE_FILE)
        if tables is None:
            raise ApiError(
                "locked",
                N_("Private messages cannot be listed while another command uses the data folder."),
                N_("Try again when it is done."),
            )
        return tables
