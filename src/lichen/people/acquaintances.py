"""Finding the people whom the viewer may mean by a name.

Candidates are people whom the viewer follows or has named, writers in the conversation, and follows
of follows; never the viewer or blocked people. Names count as pages show them, and one that the
viewer gave wins over all others. The lookup uses an index, so its cost does not depend on the
number of other names.
"""

from collections.abc import Collection, Mapping

import msgspec

from lichen.feed.message import FeedId
from lichen.feed.refs import is_feed_id
from lichen.people.faces import Face, faces
from lichen.people.names import answers_to, private_names, ranked_names
from lichen.people.network import SocialNetwork, as_list, network_of
from lichen.people.rules import Name, name_skeleton
from lichen.people.suggestions import introducers_of
from lichen.store.records import Records

NAMESAKES_MAX = 2_000
"""People with similar names who are considered for one text."""
INTRODUCERS_MAX = 3
"""Followers who are listed for a candidate."""

NAMED, FOLLOWED, IN_THREAD, NEARBY = "named", "followed", "thread", "nearby"
"""How the viewer knows somebody, closest first."""
_WAYS = (NAMED, FOLLOWED, IN_THREAD, NEARBY)


class Acquaintance(msgspec.Struct, frozen=True):
    """Somebody the viewer knows. For ``nearby`` people, ``by`` lists some followers.

    ``way`` is one of ``named``, ``followed``, ``thread`` and ``nearby``.
    """

    feed: FeedId
    face: Face
    way: str
    by: tuple[FeedId, ...] = ()

    @property
    def feeds(self) -> tuple[FeedId, ...]:
        """This person and the listed followers."""
        return (self.feed, *self.by)


def acquaintances(
    store: Records, viewer: FeedId, names: Collection[str], writers: Collection[FeedId] = ()
) -> dict[str, tuple[Acquaintance, ...]]:
    """Return whom the viewer may mean by each name, closest first, ignoring case.

    Names without a match are omitted. ``writers`` are the people in the thread or conversation.
    """
    network = network_of(store, viewer)
    skeletons = {name: name_skeleton(name) for name in names}
    found = _known(store, network, {*skeletons.values()} - {""}, writers)
    called: dict[str, dict[FeedId, list[Name]]] = {}
    for subject, its in ranked_names(store, network, found).items():
        for each in its:
            called.setdefault(name_skeleton(each.text), {})[FeedId(subject)] = its
    meant = {name: _meant(name, called.get(key, {}), viewer) for name, key in skeletons.items()}
    everybody = {feed for feeds in meant.values() for feed in feeds}
    seen = faces(store, viewer, everybody, network=network)
    introducers = introducers_of(store, network, everybody)

    def closest_first(feeds: list[FeedId]) -> tuple[Acquaintance, ...]:
        known = (_acquaintance(feed, seen[feed], network, writers, introducers) for feed in feeds)
        return tuple(sorted(known, key=lambda each: (_WAYS.index(each.way), each.feed)))

    return {name: closest_first(feeds) for name, feeds in meant.items() if feeds}


def _meant(typed: str, names: Mapping[FeedId, list[Name]], viewer: FeedId) -> list[FeedId]:
    """Return those whom the viewer gave this name or, failing that, all who have it."""
    fitting = {feed: name for feed, its in names.items() if (name := answers_to(its, typed))}
    return [feed for feed, name in fitting.items() if viewer in name.by] or list(fitting)


def _acquaintance(
    feed: FeedId,
    face: Face,
    network: SocialNetwork,
    writers: Collection[FeedId],
    introducers: Mapping[FeedId, tuple[FeedId, ...]],
) -> Acquaintance:
    if face.is_petname:
        return Acquaintance(feed, face, NAMED)
    if feed in network.follows:
        return Acquaintance(feed, face, FOLLOWED)
    if feed in writers:
        return Acquaintance(feed, face, IN_THREAD)
    by = sorted(introducers.get(feed, ()))[:INTRODUCERS_MAX]
    return Acquaintance(feed, face, NEARBY, tuple(by))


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
    return sorted(others - network.blocks - {network.viewer})
