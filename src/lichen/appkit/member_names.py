"""The names and faces of people as the members of a private circle see them.

A *face* is the name and picture that the owner of this peer sees for a person. People can give a
private *circle* a name and a photo that are not public, and these win within it. So the functions
here first find the circle of a message, through the private *group* that encrypts it. Names from a
circle must not be published. With ``is_private=False`` and no circle, they are not used.

Pages get faces from the asynchronous ``Peer.faces``. This module is for code in a thread, and for
lists that mix the messages of several circles.

A *continuation* is a new circle that carries on an earlier one in the same group. A *community* is
a circle with the continuations by its deputies. A continuation by any other member is a rival
community, which may name people differently.
"""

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
    plain_faces = faces(peer, peer.id, feeds, replaced=peer.replacements(circle))
    return with_profiles(peer, plain_faces, circle, is_private=is_private)


def circle_of_message(peer: Peer, key: MsgId) -> Circle | None:
    """Return the owner's circle in whose group a message was written, or None. Thread-safe."""
    return _circle_in_group(peer, *_group_and_circle(peer, key))


def _group_and_circle(peer: Peer, key: MsgId) -> tuple[str | None, MsgId | None]:
    """Return the group of a private message, and the id of the circle that the message names."""
    opened = peer.private.get(key)
    if opened is None:
        return None, None
    circle_id = opened.content.get("circle")
    return opened.group, circle_id if is_msg_id(circle_id) else None


def _circle_in_group(peer: Peer, group: str | None, named_id: MsgId | None = None) -> Circle | None:
    """Return a group's circle, even if the owner is no longer in it: its messages stay readable.

    ``named_id`` is the circle that a message says it belongs to. If the owner is in that circle's
    community, this is preferred. So what belongs to a circle is not shown with the names of a
    member's rival continuation.
    """
    if group is None:
        return None
    candidates = peer.circles.current() if named_id else ()
    for circle in candidates:
        line = peer.circles.community(circle).line
        if circle.group == group and any(listed.id == named_id for listed in line):
            return circle
    known = (*peer.circles.latest(), *peer.circles._ever_joined())
    in_group = next((circle for circle in known if circle.group == group), None)
    return naming_circle(peer, in_group) if in_group else None


def private_circle_of(peer: Peer, ref: str) -> Circle | None:
    """Return the private circle that ``ref`` leads to, or None. Thread-safe.

    ``ref`` is the id of the circle, of its group, or of a message in that group.
    """
    if not is_msg_id(ref):
        return _circle_in_group(peer, ref)
    circle = peer.circles.get(ref)
    return circle if circle and circle.group else circle_of_message(peer, ref)


async def private_faces(
    peer: Peer, authors: Mapping[MsgId, FeedId]
) -> dict[MsgId, dict[FeedId, Face]]:
    """Return the faces to show with each private message, given the author of each message.

    They are those of the message's circle, if it has one. The messages of one circle share a dict,
    which has all their authors.
    """
    if not authors:
        return {}
    circle_in_group = cache(partial(_circle_in_group, peer))
    circles = await asyncio.to_thread(
        lambda: {key: circle_in_group(*_group_and_circle(peer, key)) for key in authors}
    )
    keys_in: dict[MsgId | None, list[MsgId]] = {}
    for key, circle in circles.items():
        keys_in.setdefault(circle.id if circle else None, []).append(key)
    faces_by_message: dict[MsgId, dict[FeedId, Face]] = {}
    for keys in keys_in.values():
        people = [authors[key] for key in keys]
        circle_faces = await peer.faces(people, circle=circles[keys[0]], is_private=True)
        faces_by_message |= dict.fromkeys(keys, circle_faces)
    return faces_by_message


def names_within(peer: Peer, feeds: Collection[FeedId], ref: str) -> dict[FeedId, str]:
    """Return people's names as they are shown in a circle, a group or a message. Thread-safe.

    ``ref`` is as in ``private_circle_of``. The result is empty if that is public, and omits people
    without a name. A key that the steward has replaced with a new one keeps its own name, as in the
    circle's minutes.
    """
    circle = private_circle_of(peer, ref)
    if circle is None and is_msg_id(ref) and peer.private.get(ref) is None:
        return {}
    face_of = with_profiles(peer, faces(peer, peer.id, feeds), circle, is_private=True)
    return {feed: face.name for feed, face in face_of.items() if face.name and feed in feeds}


def member_name(
    peer: Peer, feed: FeedId, words: Words, circle: Circle | None = None, *, is_private: bool = True
) -> str:
    """Return a person's name, with an addition if a fellow member has the same. Thread-safe.

    It may be a name from a private circle, so never publish it.
    """
    face = member_faces(peer, [feed], circle, is_private=is_private)[feed]
    return distinct_name(feed, face, words)


def member_names(
    peer: Peer, feeds: Collection[FeedId], circle: Circle | None = None
) -> dict[FeedId, str]:
    """Return names like ``member_name``, for a text whose language is not known yet.

    Thread-safe.
    """
    face_of = member_faces(peer, feeds, circle) if feeds else {}
    return {feed: distinct_name(feed, face) for feed, face in face_of.items()}
