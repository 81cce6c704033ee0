"""Whom the viewer follows, blocks and hides: the facts from which every list is chosen.

Those of the owner come from the running peer, which also knows whom the owner blocks in secret;
all others from the contacts that are folded so far. Other rooms may hand in a circle of their own.
"""

import time
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from functools import cached_property
from weakref import WeakKeyDictionary

import msgspec
import orjson

from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId, MsgId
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
from lichen.store.errors import StoreReadFailed
from lichen.store.log import feed_mark, message_mark
from lichen.store.records import Records
from lichen.store.views.queries import SqlValue

FOLLOWS = 1
BLOCKS = -1
LIST_BLOCKS_MAX = 2_000
"""Public blocks of one person that can hide others, the latest: a few milliseconds to read."""


class Relation(msgspec.Struct, frozen=True):
    """How two feeds see each other: ``follows``, ``blocks`` or ``none``, both ways."""

    mine: str
    theirs: str


class Circle(msgspec.Struct, frozen=True, dict=True):
    """The viewer, and whom the viewer follows and blocks. Nobody follows or blocks oneself.

    ``causes``: who else is hidden, by the viewer's ``choices`` or by the blocks of others.
    """

    viewer: FeedId
    follows: frozenset[FeedId] = frozenset()
    blocks: frozenset[FeedId] = frozenset()
    choices: Choices = msgspec.field(default_factory=Choices)
    causes: Mapping[FeedId, Cause] = {}

    def __hash__(self) -> int:
        """Leave out the mappings, which have no hash."""
        return hash((self.viewer, self.follows, self.hidden))

    @cached_property
    def hidden(self) -> frozenset[FeedId]:
        """Return whom no list shows: the blocked, the muted, and those whom others hide."""
        return self.blocks.union(self.causes)

    @cached_property
    def hidden_listed(self) -> str:
        """Return these as a list for SQL."""
        return as_list(self.hidden)

    @cached_property
    def hidden_marked(self) -> str:
        """Return the same as a list of marks."""
        return as_marks(self.hidden)

    @cached_property
    def muted_marks(self) -> frozenset[bytes]:
        """Return the marks of the muted threads."""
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
        words = self.choices.words
        if words and content and feed != self.viewer and has_word(content, words):
            return Cause(WORD)
        return None

    def showing_all(self) -> "Circle":
        """Return the circle that hides nothing."""
        return Circle(self.viewer, self.follows)

    def showing(self, feed: FeedId) -> "Circle":
        """Return the circle for somebody's own page: it hides other people, and nothing else."""
        causes = {other: cause for other, cause in self.causes.items() if other != feed}
        return Circle(self.viewer, self.follows, self.blocks - {feed}, causes=causes)

    @cached_property
    def mine(self) -> frozenset[FeedId]:
        """Return whose messages a home page is made of: the followed, and the viewer."""
        return self.follows | {self.viewer}

    @cached_property
    def mine_marks(self) -> frozenset[int]:
        """Return the marks of the same."""
        return frozenset(map(feed_mark, self.mine))

    @cached_property
    def mine_marked(self) -> str:
        """Return these as a list for SQL."""
        return as_numbers(self.mine_marks)

    @cached_property
    def follows_marks(self) -> frozenset[int]:
        """Return the marks of whom the viewer follows."""
        return frozenset(map(feed_mark, self.follows))

    @cached_property
    def follows_marked(self) -> str:
        """Return these as a list for SQL."""
        return as_numbers(self.follows_marks)

    @cached_property
    def follows_listed(self) -> str:
        """Return whom the viewer follows as a list for SQL."""
        return as_list(self.follows)

    @cached_property
    def blocks_listed(self) -> str:
        """Return whom the viewer blocks as a list for SQL."""
        return as_list(self.blocks)

    @cached_property
    def blocks_marked(self) -> str:
        """Return the same as a list of marks."""
        return as_marks(self.blocks)

    def word_for(self, feed: FeedId) -> str:
        """Return how the viewer sees a feed, as a ``Relation`` says it."""
        if feed in self.follows:
            return "follows"
        return "blocks" if feed in self.blocks else "none"

    def steps(self, feed: FeedId) -> int:
        """Return how far a feed is: 0 the viewer, 1 followed, 2 anybody else."""
        return 0 if feed == self.viewer else 1 if feed in self.follows else 2


_kept: WeakKeyDictionary[Records, tuple[object, Circle]] = WeakKeyDictionary()
"""The circle of the person whose peer this is, and from what it was made."""


def circle_of(store: Records, viewer: FeedId) -> Circle:
    """Return the circle of a feed; that of a running peer's owner has secret blocks and mutes."""
    if viewer != store.own():
        return read_circle(store, viewer)
    relations, facts, now_ms = store.relations(), store.known_facts(), time.time() * 1000
    facts_changes = None if facts is None else facts.changes()
    basis: object = (relations, store.views.changes("contacts"), facts_changes)
    kept_basis, kept = _kept.get(store, (None, None))
    if kept and kept.viewer == viewer and kept_basis == basis and now_ms < kept.choices.ends_ms:
        return kept
    choices = Choices()
    if facts is not None and facts_changes is not None:
        try:
            choices = parse_choices(facts.all, now_ms)
        except StoreReadFailed:  # private.db is made anew; public pages go on meanwhile
            basis = None
    plain = read_circle(store, viewer) if relations is None else _circle(viewer, relations)
    blockers = public_blockers(store, (plain.follows | choices.lists) - plain.blocks)
    causes = hidden_people(viewer, plain.follows, choices, blockers)
    made = Circle(viewer, plain.follows, plain.blocks, choices, causes)
    # An equal one has its lists for SQL already.
    circle = kept if kept is not None and kept == made else made
    _kept[store] = (basis, circle)
    return circle


def public_blockers(store: Records, sources: Collection[FeedId]) -> dict[FeedId, list[FeedId]]:
    """Return whom these people block in public, each with those who do."""
    feeds: dict[SqlValue, FeedId] = {feed_mark(feed): feed for feed in sources}
    found: dict[FeedId, list[FeedId]] = {}
    for source, target in store.views.read(
        "SELECT c.source, c.target FROM json_each(?) f CROSS JOIN contacts c"
        " INDEXED BY contacts_by_source ON c.source = f.value AND c.value = -1"
        " AND c.received_no >= ifnull((SELECT received_no FROM contacts"
        "  INDEXED BY contacts_by_source WHERE source = f.value AND contacts.value = -1"
        "  ORDER BY received_no DESC LIMIT 1 OFFSET ?), 0)",
        (as_marks(sources), LIST_BLOCKS_MAX - 1),
    ):
        found.setdefault(FeedId(str(target)), []).append(feeds[source])
    return found


def read_circle(store: Records, viewer: FeedId) -> Circle:
    """Return the circle of a feed by the contacts folded so far, read anew."""
    rows = store.views.read(
        "SELECT target, value FROM contacts WHERE source = ? AND target != ? AND value IN (1, -1)",
        (feed_mark(viewer), viewer),
    )
    return _circle(viewer, {FeedId(str(target)): value for target, value in rows})


def _circle(viewer: FeedId, relations: Mapping[FeedId, SqlValue]) -> Circle:
    others = [(feed, value) for feed, value in relations.items() if feed != viewer]
    return Circle(
        viewer,
        frozenset(feed for feed, value in others if value == FOLLOWS),
        frozenset(feed for feed, value in others if value == BLOCKS),
    )


def as_list(ids: Collection[str]) -> str:
    """Return ids as the JSON list that SQL reads with ``json_each``."""
    return orjson.dumps(sorted(ids)).decode()


def as_marks(feeds: Collection[FeedId]) -> str:
    """Return the marks of feeds as such a list."""
    return orjson.dumps(sorted(map(feed_mark, feeds))).decode()


def as_numbers(marks: Collection[int]) -> str:
    """Return marks as such a list."""
    return orjson.dumps(sorted(marks)).decode()


def as_hex(marks: Collection[bytes]) -> str:
    """Return marks of messages, in this order, as a list from which SQL gets them by ``unhex``."""
    return orjson.dumps([mark.hex() for mark in marks]).decode()


def relation_word(value: SqlValue) -> str:
    """Return the word of a ``Relation`` for the value of a contact."""
    return "follows" if value == FOLLOWS else "blocks" if value == BLOCKS else "none"


def feeds_in(rows: Sequence[Sequence[SqlValue]]) -> frozenset[FeedId]:
    """Return the feeds in the first column of what was read."""
    return frozenset(FeedId(str(row[0])) for row in rows)


def feeds_marked(store: Records, marks: Iterable[SqlValue]) -> Iterator[FeedId]:
    """Yield the feeds that marks stand for, as far as they are in the log."""
    for mark in marks:
        if isinstance(mark, int) and (feed := store.log.feed_of(mark)) is not None:
            yield feed
