"""The faces and names of fellow members, for code in a thread and for lists of private things."""

import asyncio
from collections.abc import Collection, Mapping
from functools import cache, partial

from lichen.appkit.own_circles import naming_circle
from lichen.feed.circles import Circle
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_msg_id
from lichen.node.interface.member_faces import with_profiles
from lichen.node.interface.peer import Peer
from lichen.people.faces import Face, faces
from lichen.people.namesakes import distinct_name
from lichen.words import Words


def member_faces(
    peer: Peer, feeds: Collection[FeedId], circle: Circle | None = None, *, is_private: bool = True
) -> Mapping[FeedId, Face]:
    """Return faces as ``Peer.faces`` does, but request no picture. Thread-safe."""
    found = faces(peer, peer.id, feeds, replaced=peer.replacements(circle))
    return with_profiles(peer, found, circle, is_private=is_private)


def circle_of_message(peer: Peer, key: MsgId) -> Circle | None:
    """Return the owner's circle in whose group a message was written. Thread-safe."""
    return _circle_in_group(peer, *_group_and_circle(peer, key))


def _group_and_circle(peer: Peer, key: MsgId) -> tuple[str | None, MsgId | None]:
    """Return the group of a private message, and the id of the circle that the message names."""
    opened = peer.private.get(key)
    if opened is None:
        return None, None
    circle_id = opened.content.get("circle")
    return opened.group, circle_id if is_msg_id(circle_id) else None


def _circle_in_group(peer: Peer, group: str | None, named: MsgId | None = None) -> Circle | None:
    """Return a group's circle, even if the owner is no longer in it: its messages stay readable.

    If the owner is in the community of the ``named`` circle, that one is returned. So what belongs
    to a circle is not shown with the names of a member's rival continuation.
    """
    if group is None:
        return None
    for circle in peer.circles.current() if named else ():
        line = peer.circles.community(circle).line
        if circle.group == group and any(listed.id == named for listed in line):
            return circle
    known = (*peer.circles.latest(), *peer.circles._ever_joined())
    in_group = next((circle for circle in known if circle.group == group), None)
    return naming_circle(peer, in_group) if in_group else None


def private_circle_of(peer: Peer, ref: str) -> Circle | None:
    """Return the private circle for its own id, its group's, or a message's in it. Thread-safe."""
    if not is_msg_id(ref):
        return _circle_in_group(peer, ref)
    circle = peer.circles.get(ref)
    return circle if circle and circle.group else circle_of_message(peer, ref)


async def private_faces(
    peer: Peer, authors: Mapping[MsgId, FeedId]
) -> dict[MsgId, dict[FeedId, Face]]:
    """Return the faces for each private message of a list: those of the circle that it is in."""
    if not authors:
        return {}
    circle_in_group = cache(partial(_circle_in_group, peer))
    circles = await asyncio.to_thread(
        lambda: {key: circle_in_group(*_group_and_circle(peer, key)) for key in authors}
    )
    keys_in: dict[MsgId | None, list[MsgId]] = {}
    for key, circle in circles.items():
        keys_in.setdefault(circle.id if circle else None, []).append(key)
    found: dict[MsgId, dict[FeedId, Face]] = {}
    for keys in keys_in.values():
        people = [authors[key] for key in keys]
        seen = await peer.faces(people, circle=circles[keys[0]], is_private=True)
        found |= dict.fromkeys(keys, seen)
    return found


def names_within(peer: Peer, feeds: Collection[FeedId], ref: str) -> dict[FeedId, str]:
    """Return the names for a circle, a group or a message; none if it is public. Thread-safe.

    A replaced key keeps its own name, as in the minutes.
    """
    circle = private_circle_of(peer, ref)
    if circle is None and is_msg_id(ref) and peer.private.get(ref) is None:
        return {}
    found = with_profiles(peer, faces(peer, peer.id, feeds), circle, is_private=True)
    return {feed: face.name for feed, face in found.items() if face.name and feed in feeds}


def member_name(
    peer: Peer, feed: FeedId, words: Words, circle: Circle | None = None, *, is_private: bool = True
) -> str:
    """Return a name that differs from those of fellow members. Never publish it. Thread-safe."""
    face = member_faces(peer, [feed], circle, is_private=is_private)[feed]
    return distinct_name(feed, face, words)


def member_names(
    peer: Peer, feeds: Collection[FeedId], circle: Circle | None = None
) -> dict[FeedId, str]:
    """Return such names for a text whose language is not known yet. Thread-safe."""
    found = member_faces(peer, feeds, circle) if feeds else {}
    return {feed: distinct_name(feed, face) for feed, face in found.items()}
