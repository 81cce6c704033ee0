"""Which private messages and invitations are requests, to be listed apart and to fetch nothing.

Only the author and the owner's own acts decide this. Whatever else a message names, such as further
recipients, a root or a group, anybody can claim.
"""

from collections.abc import Callable, Container, Iterable
from typing import cast

from lichen.feed.message import FeedId
from lichen.node.interface.correspondents import correspondents
from lichen.node.interface.peer import Peer
from lichen.node.private.messages import Opened


def is_unasked(author: FeedId, known: Container[FeedId], *, is_answer: bool = False) -> bool:
    """Return whether a message is a request.

    ``is_answer``: the owner has written to the same readers, or is in the group that decrypted it.
    An invitation is no answer.
    """
    return author not in known and not is_answer


def is_request_among(peer: Peer, author: FeedId, readers: Iterable[str]) -> bool:
    """Return whether a direct message for these people is a request. Thread-safe."""
    is_answer = peer.private.has_written_to(readers)
    return is_unasked(author, correspondents(peer), is_answer=is_answer)


def is_request(peer: Peer, opened: Opened) -> bool:
    """Return whether a decrypted message is a request. Thread-safe."""
    if opened.stored.author in peer.private.own_ids:
        return False
    if opened.group is None:
        return is_request_among(peer, opened.stored.author, opened.recps)
    info = peer.groups.get(opened.group)
    return is_unasked(opened.stored.author, peer.known(), is_answer=bool(info and not info.is_left))


def cached[Found](peer: Peer, read: Callable[[Peer], Found], *basis: object) -> Found:
    """Return ``read(peer)``, which runs again only for another basis or other known people.

    Every page counts the requests, of which there can be thousands.
    """
    results, basis = peer.shared(_results), (peer.known(), *basis)
    last = results.get(read)
    if last is None or last[0] != basis:
        last = results[read] = basis, read(peer)
    return cast("Found", last[1])


def _results(_peer: Peer) -> dict[object, tuple[object, object]]:
    return {}
