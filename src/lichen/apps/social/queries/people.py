"""Lists of people for one viewer: follows, followers, blocks and friends of friends.

Most lists are a range of the contacts index, latest contact message first. A page continues before
the ``received_no`` of a contact message, so new messages do not shift it and its cost does not
depend on the number of people. The other lists are built whole and paged by position.
"""

from collections.abc import Collection, Iterator, Mapping
from itertools import chain, islice
from typing import cast

import msgspec

from lichen.apps.social.api import PeopleKind
from lichen.apps.social.queries.profiles import (
    FEEDS_NAMED_MAX,
    Storage,
    followed_in_between,
    introduced_since,
    is_blocked_privately,
    largest_first,
)
from lichen.apps.social.search.excerpts import find_terms
from lichen.apps.social.search.query import term_of
from lichen.feed.message import FeedId
from lichen.people.faces import NOBODY, faces
from lichen.people.network import Relation, as_numbers, feeds_marked, read_network, relation_word
from lichen.people.records import Records
from lichen.people.suggestions import whom_to_follow
from lichen.sdk import (
    BLOCKS,
    FOLLOWS,
    Face,
    Peer,
    SocialNetwork,
    SqlValue,
    as_list,
    feed_mark,
    names_of,
    network_of,
)

NEARBY_SPAN = 10_000
"""The range of the log that is searched first; it usually has a few hundred contacts."""
NEARBY_GROWTH = 4
"""The factor by which each next range grows."""
NEARBY_ROWS_MAX = 1_000
"""The contacts read at once: a first sync stores those of a pub side by side."""
FOLLOWERS_LOOKED_AT = 20
"""The newest followers of a person that are searched for people whom the viewer follows."""
PEOPLE_PAGE_MAX = 200
"""The most people on one page."""
NAMES_AT_ONCE = 200
"""The names read at once when a list is filtered by name."""
SUGGESTED_MAX = 50
"""The most people suggested."""
BEYOND_LOG = 2**48
"""Private contacts are not indexed; they are listed first, with numbers above this one."""

KINDS_OF_OTHERS = ("follows", "followers", "friends", "mutual", "introducers")
"""The lists available for other people; the last two exist only for them."""


class Person(msgspec.Struct, frozen=True):
    """One entry in a list of people.

    ``introduced_by`` holds some of their followers whom the viewer follows; it is not looked up for
    people who follow the viewer. ``storage`` is set in the list ``kept``.
    """

    feed: FeedId
    face: Face
    relation: Relation
    introduced_by: tuple[FeedId, ...]
    is_blocked_privately: bool = False
    storage: Storage | None = None


class People(msgspec.Struct, frozen=True):
    """A page of people. ``older_before`` is the cursor of the next page, None after the last."""

    people: tuple[Person, ...]
    older_before: int | None


def people(
    store: Records,
    viewer: FeedId,
    kind: PeopleKind = "follows",
    *,
    of: FeedId | None = None,
    name: str = "",
    before: int | None = None,
    limit: int = 50,
    network: SocialNetwork | None = None,
) -> People:
    """Return a page of people, latest contact message first.

    ``follows``, ``followers`` and ``friends`` (both) belong to the feed ``of``, by default the
    viewer. ``mutual`` are friends of both, and ``introducers`` are its followers whom the viewer
    follows. Only the viewer has ``blocked``, ``nearby`` (followed by follows, but not by the
    viewer), ``suggested`` and, on a peer, ``kept`` (ordered by disk usage). With ``name``, the list
    is scanned for names with a word that starts with it, until the page is full.
    """
    network = network or network_of(store, viewer)
    limit = max(1, min(limit, PEOPLE_PAGE_MAX))
    sizes = largest_first(store) if kind == "kept" and isinstance(store, Peer) else {}
    if kind == "kept":
        found = _numbered(dict.fromkeys(sizes, ()), before)
    else:
        found = _listed(store, network, kind, of or viewer, before, at_once=limit + 1)
    if of not in {None, viewer}:
        found = (each for each in found if each[0] not in network.hidden)
    if name.strip():
        found = _with_name(store, viewer, found, name)
    # One extra person shows whether there is a next page.
    chosen = list(islice(found, limit + 1))
    shown = chosen[:limit]
    return People(
        _persons(store, network, {feed: by for feed, _, by in shown}, sizes),
        older_before=shown[-1][1] if len(chosen) > limit else None,
    )


_Ranked = tuple[FeedId, int, tuple[FeedId, ...]]
"""A feed, the number by which it is ordered, and its latest introducers."""


def _listed(
    store: Records,
    network: SocialNetwork,
    kind: PeopleKind,
    of: FeedId,
    before: int | None,
    *,
    at_once: int,
) -> Iterator[_Ranked]:
    end = min(store.log.last_no + 1, BEYOND_LOG if before is None else before)
    if kind == "nearby":
        return _nearby(store, network, end, is_first=before is None)
    if kind == "suggested":
        suggested = whom_to_follow(store, network, SUGGESTED_MAX)
        return _numbered({each.feed: each.by[:FEEDS_NAMED_MAX] for each in suggested}, before)
    if kind in {"mutual", "introducers"}:
        introducers, mutual = followed_in_between(store, network, of)
        return _numbered(
            dict.fromkeys(sorted(mutual if kind == "mutual" else introducers), ()), before
        )
    if kind == "friends":
        follows = (network if of == network.viewer else read_network(store, of)).follows
        return (
            each for each in _contacts(store, of, "followers", end, at_once) if each[0] in follows
        )
    contacts = _contacts(store, of, kind, end, at_once)
    if kind == "followers" or of != network.viewer or store.relations() is None:
        return contacts
    now, public = (
        c.follows if kind == "follows" else c.blocks for c in (network, read_network(store, of))
    )
    private = _numbered(dict.fromkeys(sorted(now - public), ()), before, BEYOND_LOG)
    return chain(private, (each for each in contacts if each[0] in now))


def _numbered(
    feeds: Mapping[FeedId, tuple[FeedId, ...]], before: int | None, lowest: int = 0
) -> Iterator[_Ranked]:
    """Yield a complete list from a cursor on; positions are numbered downwards."""
    for at, (feed, by) in enumerate(feeds.items()):
        number = lowest + len(feeds) - at
        if before is None or number < before:
            yield feed, number, by


def _with_name(
    store: Records, viewer: FeedId, found: Iterator[_Ranked], name: str
) -> Iterator[_Ranked]:
    """Yield the people whose displayed name has a word that starts with ``name``."""
    term = term_of(name, is_beginning=True)
    while some := list(islice(found, NAMES_AT_ONCE)):
        names = names_of(store, viewer, [feed for feed, _, _ in some])
        for one in some:
            known = names.get(one[0], "")
            # A name may consist only of symbols, which are not words.
            if find_terms(known, [term]) if term.text else name.strip() in known:
                yield one


def _contacts(
    store: Records, viewer: FeedId, kind: PeopleKind, before: int, at_once: int
) -> Iterator[_Ranked]:
    """Yield the viewer's follows, blocks or followers, latest contact message first."""
    while rows := _contact_rows(store, viewer, kind, before, at_once):
        for other, number in rows:
            assert isinstance(number, int), "the column holds integers"
            feed = store.log.feed_of(other) if isinstance(other, int) else FeedId(str(other))
            if feed is not None:  # it may have been removed from the log since
                yield feed, number, ()
            before = number


def _contact_rows(
    store: Records, viewer: FeedId, kind: PeopleKind, before: int, limit: int
) -> list[tuple[SqlValue, ...]]:
    if kind == "followers":
        return store.views.read(
            "SELECT source, received_no FROM contacts INDEXED BY contacts_by_target"
            " WHERE target = ? AND value = 1 AND received_no < ? AND source != ?"
            " ORDER BY received_no DESC LIMIT ?",
            (viewer, before, feed_mark(viewer), limit),
        )
    return store.views.read(
        "SELECT target, received_no FROM contacts INDEXED BY contacts_by_source"
        " WHERE source = ? AND value = ? AND received_no < ? AND target != ?"
        " ORDER BY received_no DESC LIMIT ?",
        (feed_mark(viewer), FOLLOWS if kind == "follows" else BLOCKS, before, viewer, limit),
    )


def _nearby(
    store: Records, network: SocialNetwork, end: int, *, is_first: bool
) -> Iterator[_Ranked]:
    """Yield the people followed by follows but not by the viewer, the last introduced first."""
    top = end
    span = NEARBY_SPAN
    seen: set[FeedId] = set(network.mine | network.hidden)
    while end > 0:
        introduced: dict[FeedId, tuple[int, list[FeedId]]] = {}
        # Unlike a join, IN lets SQLite skip a source's rows once they are too old for the limit.
        rows = store.views.read(
            "SELECT target, source, received_no FROM contacts INDEXED BY contacts_by_source"
            " WHERE source IN (SELECT value FROM json_each(?))"
            " AND value = 1 AND received_no >= ? AND received_no < ?"
            " ORDER BY received_no DESC LIMIT ?",
            (network.follows_marked, end - span, end, NEARBY_ROWS_MAX),
        )
        for target, source, number in rows:
            assert isinstance(number, int), "the column holds integers"
            if target not in seen:
                _, by = introduced.setdefault(FeedId(str(target)), (number, []))
                by.extend(feeds_marked(store, [source]))
        seen.update(introduced)
        # Those who were introduced since ``top`` are on an earlier page.
        earlier = set() if is_first else introduced_since(store, network, introduced, top)
        for feed, (number, by) in introduced.items():
            if feed not in earlier:
                yield feed, number, tuple(by[:FEEDS_NAMED_MAX])
        if len(rows) == NEARBY_ROWS_MAX:
            end = cast("int", rows[-1][2])
        else:
            end, span = end - span, span * NEARBY_GROWTH


def _persons(
    store: Records,
    network: SocialNetwork,
    introduced: Mapping[FeedId, tuple[FeedId, ...]],
    sizes: Mapping[FeedId, Storage],
) -> tuple[Person, ...]:
    feeds = list(introduced)
    known = faces(store, network.viewer, feeds, network=network)
    marks = {feed_mark(feed): feed for feed in feeds}
    seen_by = {
        marks[source]: value
        for source, value in store.views.read(
            "SELECT source, contacts.value FROM json_each(?) s"
            " CROSS JOIN contacts ON source = s.value AND target = ?",
            (as_numbers(marks), network.viewer),
        )
        if isinstance(source, int)
    }
    others = [f for f in feeds if not introduced[f] and seen_by.get(f) != FOLLOWS]
    introducers = {**introduced, **_introducers(store, others, network)}
    return tuple(
        Person(
            feed,
            known.get(feed, NOBODY),
            Relation(network.word_for(feed), relation_word(seen_by.get(feed))),
            introducers[feed],
            is_blocked_privately(store, network, feed),
            sizes.get(feed),
        )
        for feed in feeds
    )


def _introducers(
    store: Records, feeds: Collection[FeedId], network: SocialNetwork
) -> dict[FeedId, tuple[FeedId, ...]]:
    """Return, for each feed, some of its newest followers whom the viewer follows."""
    found: dict[FeedId, list[FeedId]] = {}
    for target, source in store.views.read(
        "SELECT target, source FROM json_each(?) t"
        " CROSS JOIN contacts INDEXED BY contacts_by_target ON target = t.value"
        " AND contacts.value = 1 AND received_no >= ifnull((SELECT received_no FROM contacts"
        "  INDEXED BY contacts_by_target WHERE target = t.value AND contacts.value = 1"
        "  ORDER BY received_no DESC LIMIT 1 OFFSET ?), 0)"
        " WHERE source IN (SELECT value FROM json_each(?)) ORDER BY t.key, received_no DESC",
        (as_list(feeds), FOLLOWERS_LOOKED_AT - 1, network.follows_marked),
    ):
        found.setdefault(FeedId(str(target)), []).extend(feeds_marked(store, [source]))
    return {feed: tuple(by[:FEEDS_NAMED_MAX]) for feed, by in found.items()}
