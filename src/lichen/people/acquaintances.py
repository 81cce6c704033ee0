"""Finding the people whom the viewer may mean by a name.

``mentions.py`` asks this for each ``@Name`` in a text, and ``suggestions.py`` to look somebody up.
The *viewer* is the person who has typed the name. A *contact* for a name is somebody whom the
viewer follows, or to whom the viewer has given that name.

Candidates are people whom the viewer follows or has named, writers in the conversation, and follows
of follows; never the viewer or blocked people, unless the caller of ``candidates`` passes them in.
Names count as pages show them, and one that the viewer gave wins over all others.

The lookup uses an index of *skeletons*, so its cost does not depend on the number of other names. A
skeleton is a name without case, accents, spaces and common look-alike letters. *Shapes* are such
keys too, but cover the look-alikes of all alphabets. A *mark* is a number that stands for a feed.

People also have names in circles, first given when they *asked* to join. ``asked_names`` has one
for each person without a better name, and ``given_names`` all that they have in private circles.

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
"""The most people that the index returns for the names of one text.

Contacts are found by another query, so a crowd of namesakes cannot hide one.
"""
CANDIDATES_MAX = 50
"""The most candidates that are returned for one name; the closest are kept."""
INTRODUCERS_MAX = 3
"""The most people in ``Acquaintance.by``."""

# How the viewer knows somebody, closest first.
NAMED = "named"
FOLLOWED = "followed"
IN_THREAD = "thread"
NEARBY = "nearby"


class Acquaintance(msgspec.Struct, frozen=True):
    """Somebody whom a name may mean, and how the viewer knows them.

    ``way`` is ``named`` by the viewer, ``followed``, a writer in the ``thread``, or else
    ``nearby``. For ``nearby`` people, ``by`` lists some of the viewer's follows who follow them.
    ``is_contact`` means that the viewer follows them or gave them the name, now or earlier.
    Without ``is_exact``, their name is only similar.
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
    feeds = _known_by_skeleton(store, network, {*map(name_skeleton, names)} - {""}, writers)
    if is_private:
        # The index lacks names from circles, so add the writers who have one.
        named_in_circles = {*all_asked_names(store, viewer), *given_names(store, viewer)}
        other_writers = {*writers} - {viewer, *network.blocks}
        feeds += [feed for feed in other_writers if feed in named_in_circles]
    return candidates(
        store, network, names, feeds, writers, follows_moves=True, with_asked=is_private
    )


def candidates(
    store: Records,
    network: SocialNetwork,
    names: Collection[str],
    feeds_found: Iterable[FeedId],
    writers: Collection[FeedId],
    *,
    follows_moves: bool = False,
    with_asked: bool = False,
    with_replaced: bool = False,
) -> dict[str, tuple[Acquaintance, ...]]:
    """Return the candidates for each name, among ``feeds_found`` and the viewer's contacts.

    They are ordered closest first, and names without any are omitted.

    ``follows_moves`` puts somebody's new id in place of the old, if the viewer has accepted the
    move and follows the new one. ``with_asked`` counts the names that people have in circles, which
    must not be public. ``with_replaced`` falls back to those who had a name until the viewer gave
    them another. That is for looking somebody up: a text must not mention a person whom the writer
    calls otherwise.
    """
    viewer = network.viewer
    contacts = _similar_contacts(store, network, names)
    ranked = ranked_names(store, network, {*feeds_found}.union(*contacts.values()))
    if with_asked:
        ranked |= asked_names(store, viewer, ranked)
    # For each skeleton, the people who have such a name, with all their names.
    by_skeleton: dict[str, dict[FeedId, list[Name]]] = {}
    for subject, subject_names in ranked.items():
        for known_name in subject_names:
            skeleton = name_skeleton(known_name.text)
            by_skeleton.setdefault(skeleton, {})[FeedId(subject)] = subject_names
    by_circle_name: dict[str, set[FeedId]] = {}
    if with_asked:
        for feed, circle_names in given_names(store, viewer).items():
            if feed in ranked:
                for text in circle_names:
                    by_circle_name.setdefault(plain_name(text), set()).add(feed)
    exact = {
        name: _exact_matches(name, by_skeleton.get(name_skeleton(name), {}), by_circle_name, viewer)
        for name in names
    }
    if with_replaced:
        for name in names:
            if not exact[name]:
                alike = by_skeleton.get(name_skeleton(name), {})
                exact[name] = {feed for feed in alike if answers_to(alike[feed], name)}
    if follows_moves:
        exact = {name: {*map(network.preferred, feeds)} for name, feeds in exact.items()}
        contacts = {name: {*map(network.preferred, feeds)} for name, feeds in contacts.items()}
    # Which of the viewer's follows follow each person.
    introducers = introducers_of(
        store, network, {feed for feeds in exact.values() for feed in feeds}
    )
    private = private_names(store, viewer)

    def closest(name: str) -> list[FeedId]:
        # Similar names compete only if neither the viewer nor a contact has the name exactly.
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
    everybody = {feed for feeds in meant.values() for feed in feeds}
    face_of = faces(store, viewer, everybody, network=network)

    def describe(name: str, feed: FeedId) -> Acquaintance:
        is_exact = feed in exact[name]
        # An inexact candidate is a contact, so one who is not followed was named by the viewer.
        is_named = face_of[feed].is_petname if is_exact else feed not in network.follows
        if is_named:
            way = NAMED
        elif feed in network.follows:
            way = FOLLOWED
        elif feed in writers:
            way = IN_THREAD
        else:
            way = NEARBY
        by = sorted(introducers.get(feed, ()))[:INTRODUCERS_MAX] if way == NEARBY else ()
        return Acquaintance(
            feed=feed,
            face=face_of[feed],
            way=way,
            by=tuple(by),
            is_contact=feed in contacts[name],
            is_exact=is_exact,
        )

    return {name: tuple(describe(name, feed) for feed in feeds) for name, feeds in meant.items()}


def _exact_matches(
    typed: str,
    names: Mapping[FeedId, list[Name]],
    by_circle_name: Mapping[str, set[FeedId]],
    viewer: FeedId,
) -> set[FeedId]:
    """Return the people whom the viewer gave this name, else all who have it, also in a circle."""
    matches = {
        feed: answers_to(feed_names, typed, with_replaced=False)
        for feed, feed_names in names.items()
    }
    fitting = {feed: name for feed, name in matches.items() if name}
    named = {feed for feed, name in fitting.items() if viewer in name.by}
    return named or {*fitting, *by_circle_name.get(plain_name(typed), ())}


def _similar_contacts(
    store: Records, network: SocialNetwork, names: Collection[str]
) -> dict[str, set[FeedId]]:
    """Return the contacts who have or had each name, a look-alike, or a name with it as a word.

    For a followed person, names from the viewer and from the viewer's follows count, and so their
    own. For anybody else, only those from the viewer count.
    """
    keys = {key for name in names for key in shapes_of(name)}
    # ``name_keys`` keeps former names too. A ``+`` keeps SQLite from using an index for that
    # column.
    rows = store.views.read(
        "SELECT DISTINCT n.key, feed FROM json_each(?1) k CROSS JOIN name_keys n ON n.key = k.value"
        " WHERE +author = ?2 OR +feed IN (SELECT value FROM json_each(?3))"
        " AND +author IN (SELECT value FROM json_each(?3))",
        (as_list(keys), feed_mark(network.viewer), network.follows_marked),
    )
    follows_by_mark: dict[object, FeedId] = {
        feed_mark(feed): feed for feed in network.follows if rows
    }
    bearers: dict[object, set[FeedId]] = {key: set() for key in keys}
    for key, mark in rows:
        if mark in follows_by_mark:
            bearers[key].add(follows_by_mark[mark])
        else:
            bearers[key].update(feeds_marked(store, [mark]))
    for subject, name in private_names(store, network.viewer).items():
        for key in keys.intersection(keys_of(name)):
            bearers[key].update(filter(is_feed_id, [subject]))
    excluded = {network.viewer, *network.blocks}
    return {
        name: {feed for key in shapes_of(name) for feed in bearers[key]} - excluded
        for name in names
    }


def _known_by_skeleton(
    store: Records, network: SocialNetwork, skeletons: Collection[str], writers: Collection[FeedId]
) -> list[FeedId]:
    """Return known people whom anybody gave a name with one of these skeletons.

    Known are those whom the viewer has named or follows, the ``writers``, and follows of follows.
    """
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
    # Hidden people, such as muted ones, stay if the viewer follows them, has a private name for
    # them, or is in a conversation with them.
    shunned = network.hidden.difference(network.follows, writers, private)
    return sorted(others - shunned - network.blocks - {network.viewer})
