"""The faces and names of fellow members, for code that runs in a thread."""

from collections.abc import Collection, Mapping

from lichen.feed.circles import Circle
from lichen.feed.message import FeedId
from lichen.node.interface.member_faces import with_profiles
from lichen.node.interface.peer import Peer
from lichen.people.faces import Face, faces
from lichen.people.namesakes import distinct_name
from lichen.words import Words


def member_faces(
    peer: Peer, feeds: Collection[FeedId], circle: Circle | None = None
) -> Mapping[FeedId, Face]:
    """Return faces as ``Peer.faces`` does, but request no picture. Thread-safe."""
    found = faces(peer, peer.id, feeds, replaced=peer.replacements(circle))
    return with_profiles(peer, found, circle)


def member_name(peer: Peer, feed: FeedId, words: Words, circle: Circle | None = None) -> str:
    """Return a name that differs from those of fellow members. Never publish it. Thread-safe."""
    return distinct_name(feed, member_faces(peer, [feed], circle)[feed], words)


def member_names(
    peer: Peer, feeds: Collection[FeedId], circle: Circle | None = None
) -> dict[FeedId, str]:
    """Return such names for a text whose language is not known yet. Thread-safe."""
    found = member_faces(peer, feeds, circle) if feeds else {}
    return {feed: distinct_name(feed, face) for feed, face in found.items()}
