"""Finding the people whom the viewer may mean by a name.

Candidates are people whom the viewer follows or has named, writers in the conversation, and follows
of follows; never the viewer or blocked people. Names count as pages show them, and one that the
viewer gave wins over all others. The lookup uses an index, so its cost does not depend on the
number of other names.

Anybody can take any name. So where no contact has the name exactly, contacts with a similar one are
candidates too: those who had it before, have it as one word of theirs, or have a look-alike.
"""

from collections.abc import Collection, Iterable, Mapping

import msgspec

from lichen.feed.marks import feed_mark
from lichen.feed.message import FeedId
from lichen.feed.refs import is_feed_id
from lichen.people.confusables import keys_of, shapes_of
from lichen.people.faces import Face, faces
from lichen.people.names import (
    all_asked_names,
    answers_to,
    asked_names,
    given_names,
    private_names,
    ranked_names,
)
from lichen.people.network import SocialNetwork, as_list, feeds_marked, introducers_of, network_of
from lichen.people.records import Records
from lichen.people.rules import Name, name_skeleton, plain_name

NAMESAKES_MAX = 2_000
"""People with similar names who are considered for one text."""
CANDIDATES_MAX = 50
"""Candidates returned for one name, the closest."""
INTRODUCERS_MAX = 3
"""Followers who are listed for a candidate."""

# How the viewer knows somebody, closest first.
NAMED = "named"
FOLLOWED = "followed"
IN_THREAD = "thread"
NEARBY = "nearby"

_WAYS = (NAMED, FOLLOWED, IN_THREAD, NEARBY)


class Acquaintance(msgspec.Struct, frozen=True):
    """Somebody the viewer knows. For ``nearby`` people, ``by`` lists some followers.

    ``way`` is one of ``named``, ``followed``, ``thread`` and ``nearby``. ``is_contact`` means that
    the viewer follows them or gave them the name. Without ``is_exact``, their name is only similar.
    """

    feed: FeedId
    face: Face
    way: str
    by: tuple[FeedId, ...] = ()
    is_contact: bool = False
    is_exact: bool = True

    @property
    def feeds(self) -> tuple[FeedId, ...]:
        """This person and the listed followers."""
        return (self.feed, *self.by)


def acquaintances(
    store: Records,
    viewer: FeedId,
    names: Collection[str],
    writers: Collection[FeedId] = (),
    *,
    is_private: bool = False,
) -> dict[str, tuple[Acquaintance, ...]]:
    """Return the known people who match each name, closest first, ignoring case.

    Names without a match are omitted. ``writers`` are the people in the thread or conversation.
    The name of somebody whose move the viewer has accepted means their new id. For a text that
    ``is_private``, the names that ``writers`` have only in circles count too.
    """
    network = network_of(store, viewer)
    found = _known(store, network, {*map(name_skeleton, names)} - {""}, writers)
    if is_private:
        asked = {*all_asked_names(store, viewer), *given_names(store, viewer)}
        found += [feed for feed in {*writers} - {viewer, *network.blocks} if feed in asked]
    return candidates(
        store, network, names, found, writers, follows_moves=True, with_asked=is_private
    )


def candidates(
    store: Records,
    network: SocialNetwork,
    names: Collection[str],
    found: Iterable[FeedId],
    writers: Collection[FeedId],
    *,
    follows_moves: bool = False,
    with_asked: bool = False,
) -> dict[str, tuple[Acquaintance, ...]]:
    """Return the candidates for each name, among those ``found`` and the viewer's contacts.

    ``with_asked`` counts the names that people have in circles, which must not be public.
    """
    viewer = network.viewer
    contacts = _similar_contacts(store, network, names)
    called: dict[str, dict[FeedId, list[Name]]] = {}
    ranked = ranked_names(store, network, {*found}.union(*contacts.values()))
    if with_asked:
        ranked |= asked_names(store, viewer, ranked)
    for subject, its in ranked.items():
        for each in its:
            called.setdefault(name_skeleton(each.text), {})[FeedId(subject)] = its
    fellows: dict[str, set[FeedId]] = {}
    for feed, given in given_names(store, viewer).items() if with_asked else ():
        for text in given if feed in ranked else ():
            fellows.setdefault(plain_name(text), set()).add(feed)
    exact = {
        name: _meant(name, called.get(name_skeleton(name), {}), fellows, viewer) for name in names
    }
    if follows_moves:
        exact, contacts = (
            {name: {*map(network.preferred, feeds)} for name, feeds in each.items()}
            for each in (exact, contacts)
        )
    introducers = introducers_of(store, network, {f for feeds in exact.values() for f in feeds})
    private = private_names(store, viewer)

    def closest(name: str) -> list[FeedId]:
        is_settled = viewer in exact[name] or exact[name] & contacts[name]
        return sorted(
            exact[name] if is_settled else exact[name] | contacts[name],
            key=lambda feed: (
                feed not in contacts[name],
                feed in network.hidden,
                feed not in network.follows,
                feed not in private,
                feed not in writers,
                -len(introducers.get(feed, ())),
                feed,
            ),
        )[:CANDIDATES_MAX]

    meant = {name: feeds for name in names if (feeds := closest(name))}
    seen = faces(store, viewer, {f for feeds in meant.values() for f in feeds}, network=network)

    def describe(name: str, feed: FeedId) -> Acquaintance:
        is_exact = feed in exact[name]
        is_named = seen[feed].is_petname if is_exact else feed not in network.follows
        way = _WAYS[(is_named, feed in network.follows, feed in writers, True).index(True)]
        by = sorted(introducers.get(feed, ()))[:INTRODUCERS_MAX] if way == NEARBY else ()
        return Acquaintance(feed, seen[feed], way, tuple(by), feed in contacts[name], is_exact)

    return {name: tuple(describe(name, feed) for feed in feeds) for name, feeds in meant.items()}


def _meant(
    typed: str,
    names: Mapping[FeedId, list[Name]],
    fellows: Mapping[str, set[FeedId]],
    viewer: FeedId,
) -> set[FeedId]:
    """Return those whom the viewer gave this name, else all who have it, also in a circle.

    Failing both, return those who had it until the viewer gave them another.
    """
    matches = {feed: answers_to(its, typed, with_replaced=False) for feed, its in names.items()}
    fitting = {feed: name for feed, name in matches.items() if name}
    named = {feed for feed, name in fitting.items() if viewer in name.by}
    found = named or {*fitting, *fellows.get(plain_name(typed), ())}
    return found or {feed for feed, its in names.items() if answers_to(its, typed)}


def _similar_contacts(
    store: Records, network: SocialNetwork, names: Collection[str]
) -> dict[str, set[FeedId]]:
    """Return the contacts who have or had each name, a look-alike, or a name with it as a word.

    Only names from the viewer, the viewer's follows and the person count.
    """
    keys = {key for name in names for key in shapes_of(name)}
    rows = store.views.read(
        "SELECT DISTINCT n.key, feed FROM json_each(?1) k CROSS JOIN name_keys n ON n.key = k.value"
        " WHERE +author = ?2 OR +feed IN (SELECT value FROM json_each(?3))"
        " AND +author IN (SELECT value FROM json_each(?3))",
        (as_list(keys), feed_mark(network.viewer), network.follows_marked),
    )
    follows: dict[object, FeedId] = {feed_mark(feed): feed for feed in network.follows if rows}
    bearers: dict[object, set[FeedId]] = {key: set() for key in keys}
    for key, mark in rows:
        bearers[key].update([follows[mark]] if mark in follows else feeds_marked(store, [mark]))
    for subject, name in private_names(store, network.viewer).items():
        for key in keys.intersection(keys_of(name)):
            bearers[key].update(filter(is_feed_id, [subject]))
    nobody = {network.viewer, *network.blocks}
    return {n: {feed for key in shapes_of(n) for feed in bearers[key]} - nobody for n in names}


def _known(
    store: Records, network: SocialNetwork, skeletons: Collection[str], writers: Collection[FeedId]
) -> list[FeedId]:
    """Return known people whom anybody gave a name with one of these skeletons."""
    if not skeletons:
        return []
    private = private_names(store, network.viewer)
    rows = store.views.read(
        "SELECT DISTINCT subject FROM json_each(?1) s"
        " CROSS JOIN abouts INDEXED BY abouts_by_skeleton"
        "  ON field = 'name' AND skeleton = s.value"
        " WHERE author = ?2 OR subject IN (SELECT value FROM json_each(?3)) OR EXISTS ("
        "  SELECT 1 FROM contacts INDEXED BY contacts_by_target WHERE target = subject"
        "  AND contacts.value = 1 AND source IN (SELECT value FROM json_each(?4))) LIMIT ?5",
        (
            as_list(skeletons),
            network.viewer,
            as_list({*network.follows, *writers, *private}),
            network.follows_marked,
            NAMESAKES_MAX,
        ),
    )
    alike = {subject for subject, name in private.items() if name_skeleton(name) in skeletons}
    others = {subject for subject in alike.union(*rows) if is_feed_id(subject)}
    shunned = network.hidden.difference(network.follows, writers, private)
    return sorted(others - shunned - network.blocks - {network.viewer})
