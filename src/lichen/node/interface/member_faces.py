"""Adds to faces what circles know: a member's name, photo and house number, and their namesakes.

On a private page, the name and photo that somebody gave in a circle win over everything but the
viewer's own choice, and nobody else can supply a picture. On a public page, they only stand in for
a public profile that is missing.

A page about a circle shows only the profiles of that circle. Any other page shows a profile only if
the owner shares a single private circle with its author, so that two profiles never mix. Of several
names, it shows that of the owner's oldest circle. Whoever was removed keeps only their name.
"""

from collections import Counter
from collections.abc import Callable, Collection, Mapping, Sequence
from typing import Protocol

from msgspec.structs import replace

from lichen.feed.circles import Circle
from lichen.feed.member_profiles import PLACE_CHARACTERS_MAX, MemberProfile
from lichen.feed.message import BlobId, FeedId, MsgId
from lichen.node.interface.circles import Circles
from lichen.node.private.groups import Groups
from lichen.people.faces import Face
from lichen.people.names import Acquainted, asked_names, ranked_names
from lichen.people.namesakes import imitations, tell_apart, telling_leaves
from lichen.people.network import network_of
from lichen.people.records import Records
from lichen.people.rules import Name, believable_ms
from lichen.people.view import NamesView
from lichen.store.errors import StoreError
from lichen.text.lines import clean_line


class Viewer(Records, Acquainted, Protocol):
    """What is needed here of a ``Peer``."""

    @property
    def id(self) -> FeedId:
        """The owner's feed."""

    @property
    def circles(self) -> Circles:
        """The circles whose minutes are stored."""

    @property
    def groups(self) -> Groups:
        """The owner's groups."""

    def has_public_network(self) -> bool:
        """Return whether the owner uses the public network."""

    def shared[Made](self, make: Callable[[object], Made]) -> Made:
        """Return a value that is made once in a run."""


class _Names:
    """The names of fellow members, with what they depend on."""

    def __init__(self, _peer: object) -> None:
        self.kept: tuple[object, dict[str, list[Name]]] = None, {}


def with_profiles(
    peer: Viewer,
    found: Mapping[FeedId, Face],
    circle: Circle | None,
    *,
    is_private: bool | None = None,
) -> Mapping[FeedId, Face]:
    """Return faces as they are shown within a circle, or outside of any. Thread-safe.

    A page outside of a circle ``is_private`` by default while the public network is off.
    """
    try:
        circles = [circle] if circle else _private_circles(peer)
        if not circles:
            return found
        if circle:
            is_private = circle.group is not None
        elif is_private is None:
            is_private = not peer.has_public_network()
        given = _names_in(peer, circles) if is_private else {}
        profiles_in = {each.id: peer.circles.community(each).profiles() for each in circles}
    except StoreError:  # public pages must work while private.db is rebuilt
        return found
    fellows = {feed for each in circles for feed in each.ever_members}
    found = {
        feed: _named(face, _first(given, face.replaced_by or feed)) for feed, face in found.items()
    }
    shared = _only_circles(circles, profiles_in)
    profiles = {
        feed: profile
        for feed, only_circle in shared.items()
        if (profile := profiles_in[only_circle.id].get(feed))
    }
    places = {feed: clean_line(each.place, PLACE_CHARACTERS_MAX) for feed, each in profiles.items()}
    if not is_private:  # a house number beside a public name would say who has that name
        places = {
            f: each for f, each in places.items() if not (f in found and found[f].public_name)
        }
    names = _names(peer, {feed for each in circles for feed in each.members} - found.keys(), given)
    for feed, face in found.items():
        if face.name and not face.replaced_by and feed in fellows:
            names[feed] = face.name
    told = tell_apart(names, places)
    imitated = imitations({feed: names[feed] for feed in told})
    left_ms: dict[FeedId, float] = {}
    if former := _former_members(circles, found):
        # They are also told from each other, without marking the members who stay.
        names = _names(peer, former - names.keys(), given) | names
        told |= {feed: how for feed, how in tell_apart(names, places).items() if feed in former}
        if is_private:
            left_ms = _times_of_leaving(circles, {f for f in former if told.get(f) == "id"})

    def extended(feed: FeedId, face: Face) -> Face:
        if feed in told:
            face = replace(face, told_by=told[feed], has_namesake=feed != peer.id)
        if feed in left_ms:
            face = replace(face, left_ms=left_ms[feed])
        if feed in imitated and feed != peer.id and not face.is_petname:
            face = replace(face, looks_like=imitated[feed])
        if face.host and face.host in names:
            face = replace(face, host_name=names[face.host])
        if feed in shared:
            face = replace(face, circle=shared[feed].id)
        if feed in fellows or feed in profiles:
            photo = profiles[feed].image if feed in profiles else ""
            face = _pictured(face, photo, is_private=bool(is_private))
        if feed in places and (circle or feed in told):
            face = replace(face, place=places[feed])
        return face

    faces = {feed: extended(face.replaced_by or feed, face) for feed, face in found.items()}
    return faces | _outside_namesakes(peer, found, circle) if circle else faces


def _former_members(circles: Sequence[Circle], shown: Collection[FeedId]) -> set[FeedId]:
    """Return who has left some circles and is in none of them; nobody unless one is shown."""
    if not any(each.has_left(feed) for each in circles for feed in shown):
        return set()
    former = {feed for each in circles for feed in each.ever_members}
    return former.difference(*((*each.remaining(), *each.replaced) for each in circles))


def _times_of_leaving(circles: Sequence[Circle], feeds: Collection[FeedId]) -> dict[FeedId, float]:
    """Return when some people left, where the day tells them apart."""
    notices = (notice for each in circles for notice in each.leaves().values())
    return telling_leaves(
        {e.author: believable_ms(e.claimed_ms, e.received_ms) for e in notices if e.author in feeds}
    )


def _named(face: Face, given: str) -> Face:
    """Return a face with the name that its person gave in a circle, if they gave one."""
    if not given or (face.is_own_name and face.name == given):
        return face
    if face.is_petname or face.source == "private":
        return replace(face, own_name=given, is_own_name=face.name == given)
    return replace(
        face,
        name=given,
        own_name=given,
        is_own_name=True,
        source="owner",
        namers=(),
        namer_count=0,
        looks_like=None,
        has_namesake=False,
    )


def _pictured(face: Face, photo: str, *, is_private: bool) -> Face:
    """Return a member's face with the right picture. ``photo`` is the link in their profile."""
    if face.image_source == "mine":
        return face
    if photo and (is_private or not (face.public_name or face.image_source == "owner")):
        blob, _, key = photo.removesuffix(".boxs").partition("?unbox=")
        return replace(face, image=BlobId(blob), image_key=key, image_source="owner")
    if is_private and face.image_source == "others":
        return replace(face, image=None, image_source=None)
    return face


def _outside_namesakes(
    peer: Viewer, found: Mapping[FeedId, Face], circle: Circle
) -> dict[FeedId, Face]:
    """Name and tell apart people from the owner's other circles, such as those to be invited."""
    outsiders = {feed: found[feed] for feed in found.keys() - circle.ever_members - {peer.id}}
    elsewhere = with_profiles(peer, outsiders, None, is_private=True) if outsiders else {}
    return {
        feed: replace(face, image=found[feed].image, image_key="", circle=None)
        for feed, face in elsewhere.items()
        if not face.replaced_by and (face.told_by or face.name != found[feed].name)
    }


def given_names(peer: Viewer, among: Collection[FeedId]) -> dict[FeedId, list[str]]:
    """Return each person's names in the private circles that all of ``among`` can read."""
    return _names_in(peer, [e for e in _private_circles(peer) if _can_read(peer, e, among)])


def _can_read(peer: Viewer, circle: Circle, people: Collection[FeedId]) -> bool:
    """Return whether people have a circle's key: former members keep it, and the invited get it."""
    others = {*people} - circle.ever_members.difference(circle.removals.excluded)
    group = peer.groups.get(circle.group) if others and circle.group else None
    return others.issubset(group.readers if group else ())


def _names_in(peer: Viewer, circles: Sequence[Circle]) -> dict[FeedId, list[str]]:
    found: dict[FeedId, list[str]] = {}
    for circle in circles:
        for feed, name in peer.circles.names_in(circle).items():
            found.setdefault(feed, []).append(name)
    return found


def _first(given: Mapping[FeedId, Sequence[str]], feed: FeedId) -> str:
    return given[feed][0] if feed in given else ""


def _private_circles(peer: Viewer) -> list[Circle]:
    return [circle for circle in peer.circles.latest() if circle.group]


def _only_circles(
    circles: Sequence[Circle], profiles_in: Mapping[MsgId, Mapping[FeedId, MemberProfile]]
) -> dict[FeedId, Circle]:
    """Return the circle of each person who has been in only one of some private circles."""
    pairs = [
        (feed, circle)
        for circle in circles
        if circle.group
        for feed in circle.ever_members.union(profiles_in[circle.id])
    ]
    counts = Counter(feed for feed, _ in pairs)
    return {feed: circle for feed, circle in pairs if counts[feed] == 1}


def _names(
    peer: Viewer, feeds: set[FeedId], given: Mapping[FeedId, Sequence[str]]
) -> dict[FeedId, str]:
    """Return the names of members. Each is read once, and not for every page."""
    if not feeds:
        return {}
    cache = peer.shared(_Names)
    network = network_of(peer, peer.id)
    unindexed = peer.private_names(), peer.introductions(), peer.asked_names()
    basis = peer.views.changes(NamesView.name), network, unindexed
    kept_for, kept = cache.kept
    known = kept if kept_for == basis else {}
    missing: list[str] = [feed for feed in feeds if feed not in known]
    if missing:
        ranked = ranked_names(peer, network, missing)
        known = known | ranked | asked_names(peer, peer.id, ranked)
        cache.kept = basis, known
    found = {feed: _first(given, feed) for feed in feeds & given.keys()}
    for feed in feeds:
        for name in known[feed][:1]:
            if feed not in found or (feed != peer.id and peer.id in name.by):
                found[feed] = name.text
    return found
