"""The members of a circle with their profiles, and changes to the owner's."""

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
    for each in await asyncio.to_thread(people_of, peer, circle, faces):
        yield each


def people_of(peer: Peer, circle: Circle, faces: Mapping[FeedId, Face]) -> list[api.Person]:
    """Return the members by house number and name. A blocked or muted one has no line."""
    hidden = network_of(peer, peer.id).hidden
    hosts = peer.circles.hosts() if circle.group else {}
    names = peer.circles.names()  # faces lack them in a peer that is offline
    profiles = peer.circles.community(circle).profiles()
    found = []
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
        found.append(person)
    return sorted(found, key=lambda e: (place_order(e.place), normalize("NFKD", e.name).casefold()))


async def set_profile(peer: Peer, request: api.SetProfile) -> api.Done:
    """Change the owner's profile in a private circle."""
    photo = await asyncio.to_thread(read_photo, peer, request.image) if request.image else None
    return await change(peer, request, photo)


async def change(peer: Peer, request: api.SetProfile, photo: bytes | None) -> api.Done:
    """Publish what differs, with the file of a new photo. Raises ApiError."""
    key = (await with_own_profile(peer, request.circle)).id
    changes = _changes(request)
    name = _name(request.name)
    link = None if photo is None else await store_photo(peer, photo)
    if link is not None:
        changes["image"] = encode_unbox_link(link)
    made: list[MsgId] = []
    async with peer.circles.lock:
        circle = await with_own_profile(peer, key)
        old = circle.profiles.get(peer.id, MemberProfile())
        if (new := replace(old, **changes)) != old:
            stored = await peer.circles.publish({"type": MEMBER, **encode_profile(new)}, circle)
            made.append(stored.key)
        if link is not None and is_blob_id(link.target):
            peer.blobs.share(link.target)
        for each in await asyncio.to_thread(_to_be_told, peer, circle, name) if name else ():
            introduction = await peer.circles.introduce(each, name)
            if introduction is not None:
                made.append(introduction.key)
        await peer.circles.folded()
    return api.Done(circle.id, made)


async def with_own_profile(peer: Peer, name: str) -> Circle:
    """Return a circle in which the owner can have a profile. Raises ApiError."""
    circle = await indexed(peer, name)
    if circle.group is None:
        raise ApiError("refused", N_("Only a private circle has profiles."))
    if not circle.has_joined(peer.id) or await asyncio.to_thread(is_excluded, peer, circle):
        raise ApiError("refused", N_("You are not a member."))
    return circle


def private_circles(peer: Peer) -> list[Circle]:
    """Return the owner's private circles."""
    return [each for each in peer.circles.current() if each.group]


def renamed_with(peer: Peer, circle: Circle) -> list[Circle]:
    """Return the circles in which the owner's name changes if it does in one.

    Without a public name, that is all private ones. With one, a circle of another group may know
    the owner only by that.
    """
    has_public_name = own_name_for(peer, peer.id, peer.id)
    others = (each for each in private_circles(peer) if each.id != circle.id)
    return [circle, *(each for each in others if each.group == circle.group or not has_public_name)]


def _to_be_told(peer: Peer, circle: Circle, name: str) -> list[Circle]:
    """Return the circles that get a name. Giving the public name keeps it when that changes."""
    is_known = name == peer.circles.names_in(circle).get(peer.id)
    return [] if is_known else renamed_with(peer, circle)


def _changes(request: api.SetProfile) -> dict[str, str]:
    found = {"image": ""} if request.image == "" else {}
    if request.place is not None:
        found["place"] = _line(request.place, PLACE_CHARACTERS_MAX)
    if request.text is not None:
        found["text"] = _line(request.text, TEXT_CHARACTERS_MAX)
    return found


def _name(typed: str | None) -> str:
    """Return a name as one line, or nothing if none was typed. Raises ApiError."""
    if typed is None:
        return ""
    name = clean_line(_line(typed, ASKED_NAME_CHARACTERS_MAX), ASKED_NAME_CHARACTERS_MAX)
    if not name:
        raise ApiError("usage", N_("Choose a name, so that people know you."))
    return name


def _line(typed: str, characters_max: int) -> str:
    line = join_lines(typed)
    if len(line) > characters_max:
        text = clean_line(line, PLACE_CHARACTERS_MAX)
        words = N_(
            "“{text}” is too long. Use at most {most} characters.", text=text, most=characters_max
        )
        raise ApiError("usage", words)
    return line
