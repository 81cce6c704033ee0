"""The faces and names of fellow members, for code that runs in a thread."""

from collections.abc import Collection, Mapping

from lichen.feed.circles import Circle
from lichen.feed.message import FeedId, MsgId
from lichen.node.interface.member_faces import current_circles, with_profiles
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
    opened = peer.private.get(key)
    group = opened.group if opened else None
    return next((e for e in current_circles(peer) if e.group == group), None) if group else None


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
