"""Whom the viewer follows, blocks and hides. Lists of messages and people are filtered by this.

``network_of`` returns a ``SocialNetwork``, a snapshot that a page passes to its queries. The
*viewer* is the feed from whose point of view it is made, usually the *owner*, whose key the peer
holds. The owner's network comes from the running peer, which also knows the owner's private blocks,
and is cached. That of anybody else has only the public contacts that are *folded* (indexed) so far.
``mutes.py`` has the rules for who is hidden without being blocked.

A *mark* is the short form of an id that views store, an integer for a feed. The table ``contacts``
has the mark of a ``source``, the full id of a ``target``, and as ``value`` 1 for a follow or -1 for
a block. Queries take a set as one JSON list, so the sets are also cached in that form.
"""

import time
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from functools import cached_property
from weakref import WeakKeyDictionary

import msgspec
import orjson

from lichen.feed.canonical import JsonValue
from lichen.feed.marks import feed_mark, message_mark
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_feed_id
from lichen.people.mutes import (
    BLOCK,
    THREAD,
    WORD,
    Cause,
    Choices,
    has_word,
    hidden_people,
    parse_choices,
)
from lichen.people.records import Records
from lichen.store.errors import StoreReadFailed
from lichen.store.views.queries import SqlValue

FOLLOWS = 1
"""The result of ``Peer.relation`` for a feed that the owner follows."""
BLOCKS = -1
"""The result of ``Peer.relation`` for a feed that the owner blocks."""
LIST_BLOCKS_MAX = 2_000
"""How many of one person's latest public blocks can hide others: a few ms to read."""
MOVE_FACT = "social-move"
"""The kind of private fact with the owner's answer to a claim that somebody has a new id.

Its name is ``OLD NEW``, and its ``state`` is accepted or dismissed.
"""


class Relation(msgspec.Struct, frozen=True):
    """How two feeds see each other: ``follows``, ``blocks`` or ``none``.

    ``mine`` is the viewer's relation to the other feed, and ``theirs`` the reverse.
    """

    mine: str
    theirs: str


class SocialNetwork(msgspec.Struct, frozen=True, dict=True):
    """The viewer, and whom the viewer follows and blocks. The viewer is never in these sets.

    ``causes`` says who else is hidden, by the viewer's ``choices`` or by the blocks of others.
    ``successors`` maps old ids to the new ones that the viewer has accepted, and ``dismissed`` has
    the pairs of old and new id that the viewer does not believe.
    """

    viewer: FeedId
    follows: frozenset[FeedId] = frozenset()
    blocks: frozenset[FeedId] = frozenset()
    choices: Choices = msgspec.field(default_factory=Choices)
    causes: Mapping[FeedId, Cause] = {}
    successors: Mapping[FeedId, FeedId] = {}
    dismissed: frozenset[tuple[FeedId, FeedId]] = frozenset()

    def __hash__(self) -> int:
        """Leave out the mappings, which have no hash."""
        return hash((self.viewer, self.follows, self.hidden))

    @cached_property
    def hidden(self) -> frozenset[FeedId]:
        """The feeds that no list shows: blocked, muted, or hidden by the blocks of others."""
        return self.blocks.union(self.causes)

    @cached_property
    def hidden_listed(self) -> str:
        """``hidden`` as a JSON list for SQL."""
        return as_list(self.hidden)

    @cached_property
    def hidden_marked(self) -> str:
        """The marks of ``hidden`` as a JSON list for SQL."""
        return as_marks(self.hidden)

    @cached_property
    def muted_marks(self) -> frozenset[bytes]:
        """The marks of the muted threads."""
        return frozenset(map(message_mark, self.choices.threads))

    def cause_of(
        self,
        feed: FeedId | None,
        content: Mapping[str, JsonValue] | None = None,
        thread: MsgId | None = None,
    ) -> Cause | None:
        """Return why a person is hidden, or their content, or its thread; None if nothing is."""
        if feed is not None and feed in self.hidden:
            return Cause(BLOCK, feed) if feed in self.blocks else self.causes[feed]
        if thread in self.choices.threads:
            return Cause(THREAD)
        # The viewer's own messages are not hidden for a word.
        muted_words = self.choices.words
        if muted_words and content and feed != self.viewer and has_word(content, muted_words):
            return Cause(WORD)
        return None

    def latest(self, feed: FeedId) -> FeedId:
        """Return the last of a feed's accepted successors; the feed itself if it has none."""
        # Accepted moves can form a loop.
        seen = {feed}
        while (new := self.successors.get(feed)) and new not in seen:
            seen.add(feed := new)
        return feed

    def preferred(self, feed: FeedId) -> FeedId:
        """Return the id to address somebody by: ``latest``, as long as the viewer follows it."""
        return new if (new := self.latest(feed)) in self.follows else feed

    def showing_all(self) -> SocialNetwork:
        """Return a copy that hides nothing."""
        return SocialNetwork(self.viewer, self.follows)

    def showing(self, feed: FeedId) -> SocialNetwork:
        """Return a copy for somebody's own page, which hides only other people."""
        causes = {other: cause for other, cause in self.causes.items() if other != feed}
        return SocialNetwork(self.viewer, self.follows, self.blocks - {feed}, causes=causes)

    @cached_property
    def mine(self) -> frozenset[FeedId]:
        """The authors of Home: the viewer and those whom the viewer follows."""
        return self.follows | {self.viewer}

    @cached_property
    def mine_marks(self) -> frozenset[int]:
        """The marks of ``mine``."""
        return frozenset(map(feed_mark, self.mine))

    @cached_property
    def follows_marks(self) -> frozenset[int]:
        """The marks of ``follows``."""
        return frozenset(map(feed_mark, self.follows))

    @cached_property
    def follows_marked(self) -> str:
        """The marks of ``follows`` as a JSON list for SQL."""
        return as_numbers(self.follows_marks)

    @cached_property
    def follows_listed(self) -> str:
        """``follows`` as a JSON list for SQL."""
        return as_list(self.follows)

    @cached_property
    def blocks_listed(self) -> str:
        """``blocks`` as a JSON list for SQL."""
        return as_list(self.blocks)

    @cached_property
    def blocks_marked(self) -> str:
        """The marks of ``blocks`` as a JSON list for SQL."""
        return as_marks(self.blocks)

    @cached_property
    def mine_marked(self) -> str:
        """The marks of ``mine`` as a JSON list for SQL."""
        return as_numbers(self.mine_marks)

    def word_for(self, feed: FeedId) -> str:
        """Return ``follows``, ``blocks`` or ``none``."""
        if feed in self.follows:
            return "follows"
        return "blocks" if feed in self.blocks else "none"

    def steps(self, feed: FeedId) -> int:
        """Return a feed's distance: 0 for the viewer, 1 if followed, otherwise 2."""
        if feed == self.viewer:
            return 0
        return 1 if feed in self.follows else 2


_cache: WeakKeyDictionary[Records, tuple[object, SocialNetwork]] = WeakKeyDictionary()
"""Each peer's cached network of its owner, with the state that it was computed from."""


def network_of(store: Records, viewer: FeedId) -> SocialNetwork:
    """Return a feed's network. The owner's includes private blocks and mutes."""
    if viewer != store.own():
        return read_network(store, viewer)
    relations = store.relations()
    facts = store.known_facts()
    now_ms = time.time() * 1000
    facts_changes = None if facts is None else facts.changes()
    basis: object = (relations, store.views.changes("contacts"), facts_changes)
    cached_basis, cached = _cache.get(store, (None, None))
    # The viewer changes with a move to a new identity, and a mute can expire without any change.
    if (
        cached
        and cached.viewer == viewer
        and cached_basis == basis
        and now_ms < cached.choices.ends_ms
    ):
        return cached
    choices = Choices()
    answers: Mapping[str, JsonValue] = {}
    if facts is not None and facts_changes is not None:
        try:
            choices = parse_choices(facts.all, now_ms)
            answers = facts.all(MOVE_FACT)
        except StoreReadFailed:  # private.db is being rebuilt; public pages go on meanwhile
            basis = None  # matches no later basis, so the next call tries again
    plain = read_network(store, viewer) if relations is None else _network(viewer, relations)
    blockers = public_blockers(store, (plain.follows | choices.lists) - plain.blocks)
    network = SocialNetwork(
        viewer=viewer,
        follows=plain.follows,
        blocks=plain.blocks,
        choices=choices,
        causes=hidden_people(viewer, plain.follows, choices, blockers),
        successors=dict(_moves(answers, "accepted")),
        dismissed=frozenset(_moves(answers, "dismissed")),
    )
    # An equal one has already cached its lists for SQL.
    if cached is not None and cached == network:
        network = cached
    _cache[store] = (basis, network)
    return network


def _moves(answers: Mapping[str, JsonValue], state: str) -> Iterator[tuple[FeedId, FeedId]]:
    """Yield the old and new id of each answer in a state."""
    for name, value in answers.items():
        old, _, new = name.partition(" ")
        is_wanted = isinstance(value, dict) and value.get("state") == state
        if is_wanted and is_feed_id(old) and is_feed_id(new):
            yield old, new


def public_blockers(store: Records, sources: Collection[FeedId]) -> dict[FeedId, list[FeedId]]:
    """Map each feed that any of ``sources`` blocks in public to those who block it.

    Only the latest ``LIST_BLOCKS_MAX`` blocks of each source count.
    """
    feeds: dict[SqlValue, FeedId] = {feed_mark(feed): feed for feed in sources}
    blockers: dict[FeedId, list[FeedId]] = {}
    for source, target in store.views.read(
        "SELECT c.source, c.target FROM json_each(?) f CROSS JOIN contacts c"
        " INDEXED BY contacts_by_source ON c.source = f.value AND c.value = -1"
        " AND c.received_no >= ifnull((SELECT received_no FROM contacts"
        "  INDEXED BY contacts_by_source WHERE source = f.value AND contacts.value = -1"
        "  ORDER BY received_no DESC LIMIT 1 OFFSET ?), 0)",
        (as_marks(sources), LIST_BLOCKS_MAX - 1),
    ):
        blockers.setdefault(FeedId(str(target)), []).append(feeds[source])
    return blockers


def introducers_of(
    store: Records, network: SocialNetwork, feeds: Collection[FeedId]
) -> dict[FeedId, tuple[FeedId, ...]]:
    """Return which of the viewer's follows follow each of these feeds, latest first."""
    introducers: dict[FeedId, list[FeedId]] = {}
    for target, source in store.views.read(
        "SELECT target, source FROM json_each(?) t"
        " CROSS JOIN contacts INDEXED BY contacts_by_target ON target = t.value"
        " AND contacts.value = 1 WHERE source IN (SELECT value FROM json_each(?))"
        " ORDER BY received_no DESC",
        (as_list(feeds), network.follows_marked),
    ):
        introducers.setdefault(FeedId(str(target)), []).extend(feeds_marked(store, [source]))
    return {feed: tuple(by) for feed, by in introducers.items()}


def read_network(store: Records, viewer: FeedId) -> SocialNetwork:
    """Read a feed's network from the contacts that are folded so far."""
    rows = store.views.read(
        "SELECT target, value FROM contacts WHERE source = ? AND target != ? AND value IN (1, -1)",
        (feed_mark(viewer), viewer),
    )
    return _network(viewer, {FeedId(str(target)): value for target, value in rows})


def _network(viewer: FeedId, relations: Mapping[FeedId, SqlValue]) -> SocialNetwork:
    others = [(feed, value) for feed, value in relations.items() if feed != viewer]
    return SocialNetwork(
        viewer,
        frozenset(feed for feed, value in others if value == FOLLOWS),
        frozenset(feed for feed, value in others if value == BLOCKS),
    )


def as_list(ids: Collection[str]) -> str:
    """Return ids as the JSON list that SQL reads with ``json_each``."""
    return orjson.dumps(sorted(ids)).decode()


def as_marks(feeds: Collection[FeedId]) -> str:
    """Return the marks of feeds as a JSON list for SQL."""
    return orjson.dumps(sorted(map(feed_mark, feeds))).decode()


def as_numbers(marks: Collection[int]) -> str:
    """Return marks as a JSON list for SQL."""
    return orjson.dumps(sorted(marks)).decode()


def as_hex(marks: Collection[bytes]) -> str:
    """Return marks of messages in this order, as a JSON list of hex texts for SQL's ``unhex``."""
    return orjson.dumps([mark.hex() for mark in marks]).decode()


def relation_word(value: SqlValue) -> str:
    """Return the word of a ``Relation`` for the value of a contact."""
    if value == FOLLOWS:
        return "follows"
    return "blocks" if value == BLOCKS else "none"


def feeds_in(rows: Sequence[Sequence[SqlValue]]) -> frozenset[FeedId]:
    """Return the feeds in the first column of some rows."""
    return frozenset(FeedId(str(row[0])) for row in rows)


def feeds_marked(store: Records, marks: Iterable[SqlValue]) -> Iterator[FeedId]:
    """Yield the feed of each mark, skipping those that the log does not know."""
    for mark in marks:
        if isinstance(mark, int) and (feed := store.log.feed_of(mark)) is not None:
            yield feed
