"""Lists of people for the page People and ``social.people``: follows, followers and others.

A list is made for one *viewer*, whose ``network`` has whom they follow, block and hide. A person's
*introducers* are their followers whom the viewer follows.

The view ``contacts`` has the latest public contact message of each ``source`` (the *mark* of a
feed, a short form of its id) about each ``target`` (a full id), with the ``value`` 1 for a follow
and -1 for a block. Private follows and blocks are only in the viewer's ``network``.

Most lists are a range of that view, latest contact message first. A page continues before the
``received_no`` (position in the log) of a contact message, so new messages do not shift it and its
cost does not depend on the number of people. The lists ``kept``, ``suggested``, ``mutual`` and
``introducers`` are built whole, and their positions are numbered downwards, so that the same kind
of cursor works.
"""

from collections.abc import Collection, Iterator, Mapping
from itertools import chain, islice
from typing import cast

import msgspec

from lichen.apps.social.api import PeopleKind
from lichen.apps.social.queries.profiles import (
    FEEDS_NAMED_MAX,
    Storage,
    introduced_since,
    introducers_and_mutual_friends,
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
"""The length of the range of the log that is searched first for friends of friends.

Such a range usually has a few hundred contacts.
"""
NEARBY_GROWTH = 4
"""The factor by which each next range grows."""
NEARBY_ROWS_MAX = 1_000
"""The most contacts read at once: a first sync stores all follows of a pub side by side."""
FOLLOWERS_LOOKED_AT = 20
"""The newest followers of a person that are searched for people whom the viewer follows."""
PEOPLE_PAGE_MAX = 200
"""The most people on one page."""
NAMES_AT_ONCE = 200
"""The names read at once when a list is filtered by name."""
SUGGESTED_MAX = 50
"""The most people suggested."""
BEYOND_LOG = 2**48
"""A number above any ``received_no``.

Private follows and blocks have no row in the view. They are numbered above this, and so come first.
"""

KINDS_OF_OTHERS = ("follows", "followers", "friends", "mutual", "introducers")
"""The lists that can be had of other people than the viewer; the last two only of them."""


class Person(msgspec.Struct, frozen=True):
    """One entry in a list of people."""

    feed: FeedId
    face: Face
    """The name and picture that the viewer sees."""
    relation: Relation
    introduced_by: tuple[FeedId, ...]
    """Some of their introducers. They are not looked up for people who follow the viewer."""
    is_blocked_privately: bool = False
    storage: Storage | None = None
    """The disk space that their messages and files take; set only in the list ``kept``."""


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
    """Return a page of a list of people. ``before`` is the previous page's ``older_before``.

    These kinds are lists of the feed ``of``, by default the viewer:

        follows, followers   whom it follows, and who follows it
        friends              who is in both of these
        mutual               its friends who are the viewer's friends too
        introducers          its followers whom the viewer follows

    These exist only for the viewer:

        blocked     whom the viewer blocks, also privately
        nearby      friends of friends: followed by a follow, but not by the viewer
        suggested   whom to follow
        kept        every feed with stored messages, the largest first; empty unless store is a Peer

    With ``name``, the list is scanned for names with a word that starts with it, until the page is
    full.
    """
    network = network or network_of(store, viewer)
    limit = max(1, min(limit, PEOPLE_PAGE_MAX))
    sizes = largest_first(store) if kind == "kept" and isinstance(store, Peer) else {}
    if kind == "kept":
        ranked = _numbered_downwards(dict.fromkeys(sizes, ()), before)
    else:
        ranked = _ranked_people(
            store, network, kind, of=of or viewer, before=before, at_once=limit + 1
        )
    # The viewer's own lists are not filtered here: ``blocked`` would be empty.
    if of not in {None, viewer}:
        ranked = (person for person in ranked if person[0] not in network.hidden)
    if name.strip():
        ranked = _with_name(store, viewer, ranked, name)
    # One extra person shows whether there is a next page.
    with_extra = list(islice(ranked, limit + 1))
    page = with_extra[:limit]
    return People(
        _persons(store, network, {feed: introducers for feed, _, introducers in page}, sizes),
        older_before=page[-1][1] if len(with_extra) > limit else None,
    )


_Ranked = tuple[FeedId, int, tuple[FeedId, ...]]
"""A feed, the number that is its cursor, and its introducers if the list has found them."""


def _ranked_people(
    store: Records,
    network: SocialNetwork,
    kind: PeopleKind,
    *,
    of: FeedId,
    before: int | None,
    at_once: int,
) -> Iterator[_Ranked]:
    """Return any list but ``kept`` from a cursor on. Contacts are read ``at_once`` at a time."""
    # A cursor among the private contacts is beyond the log, so all public ones are still to come.
    end = min(store.log.last_no + 1, BEYOND_LOG if before is None else before)
    if kind == "nearby":
        return _friends_of_friends(store, network, end, is_first_page=before is None)
    if kind == "suggested":
        suggestions = whom_to_follow(store, network, SUGGESTED_MAX)
        return _numbered_downwards(
            {suggested.feed: suggested.by[:FEEDS_NAMED_MAX] for suggested in suggestions}, before
        )
    if kind in {"mutual", "introducers"}:
        introducers, mutual = introducers_and_mutual_friends(store, network, of)
        feeds = mutual if kind == "mutual" else introducers
        return _numbered_downwards(dict.fromkeys(sorted(feeds), ()), before)
    if kind == "friends":
        follows = (network if of == network.viewer else read_network(store, of)).follows
        followers = _public_contacts(store, of, "followers", before=end, at_once=at_once)
        return (follower for follower in followers if follower[0] in follows)
    contacts = _public_contacts(store, of, kind, before=end, at_once=at_once)
    # Only the viewer's follows and blocks can be private. A store without relations knows none.
    if kind == "followers" or of != network.viewer or store.relations() is None:
        return contacts
    public_network = read_network(store, of)
    in_effect = network.follows if kind == "follows" else network.blocks
    public = public_network.follows if kind == "follows" else public_network.blocks
    private = _numbered_downwards(dict.fromkeys(sorted(in_effect - public), ()), before, BEYOND_LOG)
    # A public contact may not be in effect, such as a follow under a private block.
    return chain(private, (contact for contact in contacts if contact[0] in in_effect))


def _numbered_downwards(
    feeds: Mapping[FeedId, tuple[FeedId, ...]], before: int | None, lowest: int = 0
) -> Iterator[_Ranked]:
    """Yield a complete list from a cursor on. Its last feed has the number ``lowest + 1``.

    ``feeds`` maps each feed to its introducers.
    """
    for index, (feed, introducers) in enumerate(feeds.items()):
        number = lowest + len(feeds) - index
        if before is None or number < before:
            yield feed, number, introducers


def _with_name(
    store: Records, viewer: FeedId, ranked: Iterator[_Ranked], name: str
) -> Iterator[_Ranked]:
    """Yield the people whose displayed name has a word that starts with ``name``."""
    term = term_of(name, is_beginning=True)
    while batch := list(islice(ranked, NAMES_AT_ONCE)):
        names = names_of(store, viewer, [feed for feed, _, _ in batch])
        for person in batch:
            displayed = names.get(person[0], "")
            # A typed name of nothing but symbols has no words, so it is looked for as it is.
            is_match = find_terms(displayed, [term]) if term.text else name.strip() in displayed
            if is_match:
                yield person


def _public_contacts(
    store: Records, of: FeedId, kind: PeopleKind, *, before: int, at_once: int
) -> Iterator[_Ranked]:
    """Yield a feed's public follows, blocks or followers, latest contact message first."""
    while rows := _contact_rows(store, of, kind, before=before, limit=at_once):
        for other, number in rows:
            assert isinstance(number, int), "the column holds integers"
            # A follower is given as a mark, and a target as an id.
            feed = store.log.feed_of(other) if isinstance(other, int) else FeedId(str(other))
            if feed is not None:  # it may have been removed from the log since
                yield feed, number, ()
            before = number


def _contact_rows(
    store: Records, of: FeedId, kind: PeopleKind, *, before: int, limit: int
) -> list[tuple[SqlValue, ...]]:
    """Return the other feed and ``received_no`` of each contact of ``of``, except with itself."""
    if kind == "followers":
        return store.views.read(
            "SELECT source, received_no FROM contacts INDEXED BY contacts_by_target"
            " WHERE target = ? AND value = 1 AND received_no < ? AND source != ?"
            " ORDER BY received_no DESC LIMIT ?",
            (of, before, feed_mark(of), limit),
        )
    return store.views.read(
        "SELECT target, received_no FROM contacts INDEXED BY contacts_by_source"
        " WHERE source = ? AND value = ? AND received_no < ? AND target != ?"
        " ORDER BY received_no DESC LIMIT ?",
        (feed_mark(of), FOLLOWS if kind == "follows" else BLOCKS, before, of, limit),
    )


def _friends_of_friends(
    store: Records, network: SocialNetwork, end: int, *, is_first_page: bool
) -> Iterator[_Ranked]:
    """Yield the people followed by follows but not by the viewer, the last introduced first.

    The log is searched backwards from ``end``, in ranges that grow. Hidden people are left out.
    """
    cursor = end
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
                _, introducers = introduced.setdefault(FeedId(str(target)), (number, []))
                introducers.extend(feeds_marked(store, [source]))
        seen.update(introduced)
        # Those who were also introduced from the cursor on are on an earlier page.
        on_earlier_page = (
            set() if is_first_page else introduced_since(store, network, introduced, cursor)
        )
        for feed, (number, introducers) in introduced.items():
            if feed not in on_earlier_page:
                yield feed, number, tuple(introducers[:FEEDS_NAMED_MAX])
        # A full result may have left rows of this range unread, so continue at its last row.
        if len(rows) == NEARBY_ROWS_MAX:
            end = cast("int", rows[-1][2])
        else:
            end -= span
            span *= NEARBY_GROWTH


def _persons(
    store: Records,
    network: SocialNetwork,
    introduced: Mapping[FeedId, tuple[FeedId, ...]],
    sizes: Mapping[FeedId, Storage],
) -> tuple[Person, ...]:
    """Return the entries of a page. ``introduced`` maps its feeds to the known introducers."""
    feeds = list(introduced)
    face_by_feed = faces(store, network.viewer, feeds, network=network)
    feeds_by_mark = {feed_mark(feed): feed for feed in feeds}
    contact_to_viewer = {
        feeds_by_mark[source]: value
        for source, value in store.views.read(
            "SELECT source, contacts.value FROM json_each(?) s"
            " CROSS JOIN contacts ON source = s.value AND target = ?",
            (as_numbers(feeds_by_mark), network.viewer),
        )
        if isinstance(source, int)
    }
    # For a follower of the viewer, the page and the command say so instead of naming introducers.
    to_look_up = [
        feed for feed in feeds if not introduced[feed] and contact_to_viewer.get(feed) != FOLLOWS
    ]
    introducers = {**introduced, **_recent_introducers(store, to_look_up, network)}
    return tuple(
        Person(
            feed=feed,
            face=face_by_feed.get(feed, NOBODY),
            relation=Relation(network.word_for(feed), relation_word(contact_to_viewer.get(feed))),
            introduced_by=introducers[feed],
            is_blocked_privately=is_blocked_privately(store, network, feed),
            storage=sizes.get(feed),
        )
        for feed in feeds
    )


def _recent_introducers(
    store: Records, feeds: Collection[FeedId], network: SocialNetwork
) -> dict[FeedId, tuple[FeedId, ...]]:
    """Return some introducers of each feed that has any among its newest followers."""
    introducers: dict[FeedId, list[FeedId]] = {}
    for target, source in store.views.read(
        "SELECT target, source FROM json_each(?) t"
        " CROSS JOIN contacts INDEXED BY contacts_by_target ON target = t.value"
        " AND contacts.value = 1 AND received_no >= ifnull((SELECT received_no FROM contacts"
        "  INDEXED BY contacts_by_target WHERE target = t.value AND contacts.value = 1"
        "  ORDER BY received_no DESC LIMIT 1 OFFSET ?), 0)"
        " WHERE source IN (SELECT value FROM json_each(?)) ORDER BY t.key, received_no DESC",
        (as_list(feeds), FOLLOWERS_LOOKED_AT - 1, network.follows_marked),
    ):
        introducers.setdefault(FeedId(str(target)), []).extend(feeds_marked(store, [source]))
    return {feed: tuple(by[:FEEDS_NAMED_MAX]) for feed, by in introducers.items()}
