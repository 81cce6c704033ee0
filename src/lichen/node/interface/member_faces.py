"""Adds to faces what circles know: a member's name, photo and house number, and their namesakes.

A ``Face`` is the name and picture that the owner of this peer, the *viewer*, sees for a person.
``people/faces.py`` makes it, mainly from public profiles, and ``Peer.faces`` then calls
``with_profiles``. In a private circle, a member can also have a *given name*, and a *profile* with
a photo and a house number (``place``). *Namesakes* are members whose names look the same. Pages
tell them apart by house number, or else by id. A key is *replaced* if the steward has admitted a
new one in its place, and then has the face of the new one.

On a private page, the name and photo that somebody gave in a circle win over everything but the
viewer's own choice, and nobody else can supply a picture. On a public page, they only stand in for
a public profile that is missing.

A page about a circle shows its members with the profiles of that circle. Any other page shows a
profile only if the owner shares a single private circle with its author, so that two profiles never
mix. Of several names, it shows that of the owner's oldest circle. Whoever was removed keeps only
their name, since they can no longer clear their profile.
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
from lichen.people.namesakes import imitations, leaves_on_unique_days, tell_apart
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


class _NameCache:
    """The ranked names of fellow members. ``Viewer.shared`` makes one for the whole run."""

    def __init__(self, _peer: object) -> None:
        self.last: tuple[object, dict[str, list[Name]]] = None, {}
        """What the names depend on, and the names of each feed, the best first."""


def with_profiles(
    peer: Viewer,
    faces: Mapping[FeedId, Face],
    circle: Circle | None,
    *,
    is_private: bool | None = None,
) -> Mapping[FeedId, Face]:
    """Return faces as they are shown within a circle, or outside of any. Thread-safe.

    Within a circle, the page is private if the circle is, and ``is_private`` is ignored. Outside of
    one, None means that the page is private while the setting "Public network" is off.
    """
    try:
        circles = [circle] if circle else _private_circles(peer)
        if not circles:
            return faces
        if circle:
            is_private = circle.group is not None
        elif is_private is None:
            is_private = not peer.has_public_network()
        names_given = _given_names_in(peer, circles) if is_private else {}
        profiles_in = {
            shown_circle.id: peer.circles.community(shown_circle).profiles()
            for shown_circle in circles
        }
    except StoreError:  # public pages must work while private.db is rebuilt
        return faces
    fellows = {feed for shown_circle in circles for feed in shown_circle.ever_members}
    faces = {
        feed: _with_given_name(face, _first_name(names_given, face.replaced_by or feed))
        for feed, face in faces.items()
    }
    only_circles = _only_circles(circles, profiles_in)
    profiles = {
        feed: profile
        for feed, only_circle in only_circles.items()
        if (profile := profiles_in[only_circle.id].get(feed))
    }
    places = {
        feed: clean_line(profile.place, PLACE_CHARACTERS_MAX)
        for feed, profile in profiles.items()
        # Outside of a circle a replaced key has a face of its own, and a thief may have that key.
        if circle or feed not in only_circles[feed].replaced
    }
    if not is_private:  # a house number beside a public name would say who has that name
        places = {
            feed: place
            for feed, place in places.items()
            if not (feed in faces and faces[feed].public_name)
        }

    # A namesake need not be on this page, so the names of all members are compared.
    members = {feed for shown_circle in circles for feed in shown_circle.members}
    names = _shown_names(peer, members - faces.keys(), names_given)
    for feed, face in faces.items():
        # A replaced key has the name of its new key, and must not count as that one's namesake.
        if face.name and not face.replaced_by and feed in fellows:
            names[feed] = face.name
    told_by = tell_apart(names, places)  # "place" or "id", for each person who has a namesake
    # Whom somebody imitates, by copying their name in letters of another alphabet.
    imitated = imitations({feed: names[feed] for feed in told_by})
    left_ms: dict[FeedId, float] = {}
    if former := _former_members(circles, faces):
        # They are also told from each other, without marking the members who stay.
        names = _shown_names(peer, former - names.keys(), names_given) | names
        told_by |= {feed: by for feed, by in tell_apart(names, places).items() if feed in former}
        if is_private:  # pages show the day of leaving instead of the id
            told_by_id = {feed for feed in former if told_by.get(feed) == "id"}
            left_ms = _times_of_leaving(circles, told_by_id)

    def extended(feed: FeedId, face: Face) -> Face:
        """Return a face with all of the above. ``feed`` is the person's newest key."""
        if feed in told_by:
            face = replace(face, told_by=told_by[feed], has_namesake=feed != peer.id)
        if feed in left_ms:
            face = replace(face, left_ms=left_ms[feed])
        # ``is_petname`` means that the viewer chose the name, so the person imitates nobody.
        if feed in imitated and feed != peer.id and not face.is_petname:
            face = replace(face, looks_like=imitated[feed])
        if face.host and face.host in names:
            face = replace(face, host_name=names[face.host])
        if feed in only_circles:
            face = replace(face, circle=only_circles[feed].id)
        if feed in fellows or feed in profiles:
            photo = profiles[feed].image if feed in profiles else ""
            face = _with_member_picture(face, photo, is_private=bool(is_private))
        # Outside of a circle, a house number is shown only to tell namesakes apart.
        if feed in places and (circle or feed in told_by):
            face = replace(face, place=places[feed])
        return face

    extended_faces = {
        feed: extended(face.replaced_by or feed, face) for feed, face in faces.items()
    }
    if circle:
        return extended_faces | _outside_namesakes(peer, faces, circle)
    return extended_faces


def _former_members(circles: Sequence[Circle], on_page: Collection[FeedId]) -> set[FeedId]:
    """Return who has left some circles and is in none of them, without replaced keys.

    The result is empty unless somebody who has left is ``on_page``.
    """
    if not any(circle.has_left(feed) for circle in circles for feed in on_page):
        return set()
    former = {feed for circle in circles for feed in circle.ever_members}
    return former.difference(*((*circle.remaining(), *circle.replaced) for circle in circles))


def _times_of_leaving(circles: Sequence[Circle], feeds: Collection[FeedId]) -> dict[FeedId, float]:
    """Return when some people left, for those who left on a day on which no other of them did."""
    notices = (notice for circle in circles for notice in circle.leaves().values())
    return leaves_on_unique_days(
        {
            notice.author: believable_ms(notice.claimed_ms, notice.received_ms)
            for notice in notices
            if notice.author in feeds
        }
    )


def _with_given_name(face: Face, given_name: str) -> Face:
    """Return a face with the name that its person gave in a circle, if they gave one."""
    if not given_name or (face.is_own_name and face.name == given_name):
        return face
    # A name that the viewer gave stays. ``is_petname`` covers those for other people, public or
    # private; the source also covers a private name for the viewer themselves.
    if face.is_petname or face.source == "private":
        return replace(face, own_name=given_name, is_own_name=face.name == given_name)
    # As a source, "owner" is the person who is shown. What was known about the replaced name goes.
    return replace(
        face,
        name=given_name,
        own_name=given_name,
        is_own_name=True,
        source="owner",
        namers=(),
        namer_count=0,
        looks_like=None,
        has_namesake=False,
    )


def _with_member_picture(face: Face, photo: str, *, is_private: bool) -> Face:
    """Return a member's face with the right picture. ``photo`` is the link in their profile.

    ``image_source`` says who chose a picture: the viewer ("mine"), the person ("owner"), or
    "others".
    """
    if face.image_source == "mine":
        return face
    has_public_profile = face.public_name or face.image_source == "owner"
    if photo and (is_private or not has_public_profile):
        # The photo is encrypted, and its link has the form "BLOB?unbox=KEY.boxs".
        blob, _, key = photo.removesuffix(".boxs").partition("?unbox=")
        return replace(face, image=BlobId(blob), image_key=key, image_source="owner")
    if is_private and face.image_source == "others":
        return replace(face, image=None, image_source=None)
    return face


def _outside_namesakes(
    peer: Viewer, faces: Mapping[FeedId, Face], circle: Circle
) -> dict[FeedId, Face]:
    """Return better faces for the outsiders on a circle's page, such as people to be invited.

    They get their names from the owner's other circles, and what tells them from namesakes there,
    but not their photos. A face that this would neither rename nor tell apart is left out.
    """
    outsiders = {feed: faces[feed] for feed in faces.keys() - circle.ever_members - {peer.id}}
    elsewhere = with_profiles(peer, outsiders, None, is_private=True) if outsiders else {}
    return {
        feed: replace(face, image=faces[feed].image, image_key="", circle=None)
        for feed, face in elsewhere.items()
        if not face.replaced_by and (face.told_by or face.name != faces[feed].name)
    }


def given_names(peer: Viewer, among: Collection[FeedId]) -> dict[FeedId, list[str]]:
    """Return each person's names in the private circles that all of ``among`` can read."""
    readable = [circle for circle in _private_circles(peer) if _can_read(peer, circle, among)]
    return _given_names_in(peer, readable)


def _can_read(peer: Viewer, circle: Circle, people: Collection[FeedId]) -> bool:
    """Return whether all of some people have the key of a circle's group.

    Former members keep it unless they were removed for good, and invited people get it.
    """
    non_members = {*people} - circle.ever_members.difference(circle.removals.excluded)
    group = peer.groups.get(circle.group) if non_members and circle.group else None
    return non_members.issubset(group.readers if group else ())


def _given_names_in(peer: Viewer, circles: Sequence[Circle]) -> dict[FeedId, list[str]]:
    """Return the names that each person gave in some circles, in the order of those."""
    names: dict[FeedId, list[str]] = {}
    for circle in circles:
        for feed, name in peer.circles.names_in(circle).items():
            names.setdefault(feed, []).append(name)
    return names


def _first_name(names_given: Mapping[FeedId, Sequence[str]], feed: FeedId) -> str:
    """Return the name that a person gave in the oldest circle; empty if they gave none."""
    return names_given[feed][0] if feed in names_given else ""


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


def _shown_names(
    peer: Viewer, feeds: set[FeedId], names_given: Mapping[FeedId, Sequence[str]]
) -> dict[FeedId, str]:
    """Return the name that is shown for each of some members; no entry for a nameless one.

    The ranked names are cached, so that they are not read again for every page.
    """
    if not feeds:
        return {}
    cache = peer.shared(_NameCache)
    network = network_of(peer, peer.id)
    # These names are not in ``NamesView``, so its count of changes does not cover them.
    unindexed = peer.private_names(), peer.introductions(), peer.asked_names()
    basis = peer.views.changes(NamesView.name), network, unindexed
    cached_basis, cached = cache.last
    known = cached if cached_basis == basis else {}
    missing: list[str] = [feed for feed in feeds if feed not in known]
    if missing:
        ranked = ranked_names(peer, network, missing)
        known = known | ranked | asked_names(peer, peer.id, ranked)
        cache.last = basis, known
    names = {feed: _first_name(names_given, feed) for feed in feeds & names_given.keys()}
    for feed in feeds:
        for best in known[feed][:1]:
            # Only a name that the viewer chose for somebody else wins over a given name.
            if feed not in names or (feed != peer.id and peer.id in best.by):
                names[feed] = best.text
    return names
