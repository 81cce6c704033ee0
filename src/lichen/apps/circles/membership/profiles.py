"""The members of a circle with their profiles, and changes to the owner's own profile.

In a private circle, each member can have a profile that only the circle's readers see: a ``place``
such as a house number, a line of text, and a photo. Each new profile replaces the whole of the last
one. A member's name is no part of it, and is published as a separate *introduction*, since it can
apply to several circles.

The *owner* is the person who uses this peer. A ``Face`` is the name and picture under which
somebody is shown. ``service.py`` and ``pages/people.py`` call these functions.
"""

import asyncio
from collections.abc import AsyncIterator, Mapping
from unicodedata import normalize

from msgspec.structs import replace

from lichen.appkit.member_names import member_faces
from lichen.appkit.profile_photos import read_photo, store_photo
from lichen.apps.circles import api
from lichen.apps.circles.membership.access import is_excluded
from lichen.apps.circles.membership.actions import indexed
from lichen.feed.boxes.links import encode_unbox_link
from lichen.feed.circles import ASKED_NAME_CHARACTERS_MAX, MEMBER
from lichen.feed.member_profiles import (
    PLACE_CHARACTERS_MAX,
    TEXT_CHARACTERS_MAX,
    MemberProfile,
    encode_profile,
)
from lichen.feed.refs import is_blob_id
from lichen.people.names import own_name_for
from lichen.people.namesakes import place_order
from lichen.sdk import ApiError, Circle, Face, FeedId, MsgId, Peer, clean_line, network_of
from lichen.text.lines import join_lines
from lichen.words import N_


async def list_people(peer: Peer, request: api.ListPeople) -> AsyncIterator[api.Person]:
    """Yield the members by house number."""
    circle = await peer.circles.find(request.circle)
    await peer.folded()
    faces = await asyncio.to_thread(member_faces, peer, circle.members, circle)
    for person in await asyncio.to_thread(people_of, peer, circle, faces):
        yield person


def people_of(peer: Peer, circle: Circle, faces: Mapping[FeedId, Face]) -> list[api.Person]:
    """Return the members who have not left, sorted by house number and name.

    The profile's text is left out for somebody whom the owner blocks or mutes.
    """
    hidden = network_of(peer, peer.id).hidden
    hosts = peer.circles.hosts() if circle.group else {}
    names = peer.circles.names()  # faces lack them in a peer that is offline
    profiles = peer.circles.community(circle).profiles()
    people = []
    for feed in circle.remaining():
        profile = profiles.get(feed, MemberProfile())
        person = api.Person(
            feed=feed,
            name=faces[feed].name or clean_line(names.get(feed, ""), ASKED_NAME_CHARACTERS_MAX),
            place=faces[feed].place,
            text="" if feed in hidden else join_lines(profile.text),
            image=profile.image or None,
            host=hosts.get(feed),
        )
        people.append(person)
    return sorted(
        people,
        key=lambda person: (place_order(person.place), normalize("NFKD", person.name).casefold()),
    )


async def set_profile(peer: Peer, request: api.SetProfile) -> api.Done:
    """Change the owner's profile in a private circle."""
    photo = await asyncio.to_thread(read_photo, peer, request.image) if request.image else None
    return await change(peer, request, photo)


async def change(peer: Peer, request: api.SetProfile, photo: bytes | None) -> api.Done:
    """Publish those parts of the owner's profile and name that differ. Raises ApiError.

    ``photo`` is the file of a new photo. With None, the old one stays unless the request removes
    it.
    """
    # The checks come before the photo is stored. The circle is read again under the lock.
    circle_id = (await with_own_profile(peer, request.circle)).id
    changes = _changed_fields(request)
    name = _parse_name(request.name)
    link = None if photo is None else await store_photo(peer, photo)
    if link is not None:
        changes["image"] = encode_unbox_link(link)
    published: list[MsgId] = []
    async with peer.circles.lock:
        circle = await with_own_profile(peer, circle_id)
        old = circle.profiles.get(peer.id, MemberProfile())
        if (new := replace(old, **changes)) != old:
            stored = await peer.circles.publish({"type": MEMBER, **encode_profile(new)}, circle)
            published.append(stored.key)
        # The photo was stored without being offered to other peers.
        if link is not None and is_blob_id(link.target):
            peer.blobs.share(link.target)
        if name:
            for renamed in await asyncio.to_thread(_circles_to_tell, peer, circle, name):
                introduction = await peer.circles.introduce(renamed, name)
                if introduction is not None:
                    published.append(introduction.key)
        await peer.circles.folded()
    return api.Done(circle.id, published)


async def with_own_profile(peer: Peer, id_or_name: str) -> Circle:
    """Return a circle in which the owner can have a profile. Raises ApiError."""
    circle = await indexed(peer, id_or_name)
    if circle.group is None:
        raise ApiError("refused", N_("Only a private circle has profiles."))
    if not circle.has_joined(peer.id) or await asyncio.to_thread(is_excluded, peer, circle):
        raise ApiError("refused", N_("You are not a member."))
    return circle


def private_circles(peer: Peer) -> list[Circle]:
    """Return the owner's private circles."""
    return [circle for circle in peer.circles.current() if circle.group]


def renamed_with(peer: Peer, circle: Circle) -> list[Circle]:
    """Return the circles in which the owner's name changes if it changes in one.

    The circles of one group have the same readers, and so share a name. Without a public name, the
    owner has one name in all private circles. With a public name, a circle of another group may
    know the owner only by that, so it is not told.
    """
    has_public_name = own_name_for(peer, peer.id, peer.id)
    others = (other for other in private_circles(peer) if other.id != circle.id)
    return [
        circle,
        *(other for other in others if other.group == circle.group or not has_public_name),
    ]


def _circles_to_tell(peer: Peer, circle: Circle, name: str) -> list[Circle]:
    """Return the circles to which a typed name is published; none if the circle knows it already.

    The public name does not count as known. So typing it fixes it in the circle, where it stays if
    the public name changes later.
    """
    is_known = name == peer.circles.names_in(circle).get(peer.id)
    return [] if is_known else renamed_with(peer, circle)


def _changed_fields(request: api.SetProfile) -> dict[str, str]:
    """Return the profile's fields that a request sets. None keeps a field, and "" clears it."""
    fields = {"image": ""} if request.image == "" else {}
    if request.place is not None:
        fields["place"] = _parse_line(request.place, PLACE_CHARACTERS_MAX)
    if request.text is not None:
        fields["text"] = _parse_line(request.text, TEXT_CHARACTERS_MAX)
    return fields


def _parse_name(typed: str | None) -> str:
    """Return a name as one line, or nothing if none was typed. Raises ApiError."""
    if typed is None:
        return ""
    name = clean_line(_parse_line(typed, ASKED_NAME_CHARACTERS_MAX), ASKED_NAME_CHARACTERS_MAX)
    if not name:
        raise ApiError("usage", N_("Choose a name, so that people know you."))
    return name


def _parse_line(typed: str, characters_max: int) -> str:
    """Return a typed text as one line. Raises ApiError if it is too long."""
    line = join_lines(typed)
    if len(line) > characters_max:
        excerpt = clean_line(line, PLACE_CHARACTERS_MAX)
        message = N_(
            "“{text}” is too long. Use at most {most} characters.",
            text=excerpt,
            most=characters_max,
        )
        raise ApiError("usage", message)
    return line
