"""Whom a forked feed keeps apart from the owner, and what ends that. Thread-safe.

A peer keeps the branch that it got first, and accepts no more once it has seen both. It can take
another branch only after deleting the feed. Otherwise the author needs a new identity.
"""

from collections.abc import Callable, Collection, Iterable, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, NamedTuple

from lichen.feed.message import FeedId
from lichen.people.network import network_of
from lichen.store.errors import StoreError
from lichen.words import N_, Phrase, Words

if TYPE_CHECKING:  # commands use the sentences, and must not load the peer
    from lichen.node.interface.peer import Peer

REACH_AGAIN = N_(
    "Tell them in another way. On a computer of their own, they can block and remove you in "
    "private, unblock you and restart Lichen. Otherwise you have to move to a new identity."
)
"""The remedy for the author of the feed. Lichen 0.4.0 needs the restart."""
_FETCH_AGAIN = N_(
    "Ask them in another way whether they still write with this identity. If so, block and remove "
    "them in private, and then unblock them. That fetches their messages again, except those of "
    "the abandoned version."
)
_NEEDS_MOVE = N_("Tell them in another way. They can reach you again by moving to a new identity.")


class Apart(NamedTuple):
    """The people whom a fork keeps apart from the owner."""

    forked: list[FeedId]
    """Their new messages no longer arrive."""
    unreached: list[FeedId]
    """They no longer get the owner's."""


def apart_among(peer: "Peer", people: Iterable[FeedId]) -> Apart:
    """Return those among some people, unless the owner hides them or has accepted their move."""
    others = [feed for feed in people if feed != peer.id]
    forked = peer.replication.stopped_by_fork(others)
    # Until the owner has chosen a branch, publishing is paused, which has its own notice.
    unreached = [] if peer.log.is_forked(peer.id) else peer.replication.on_other_branch(others)
    if not (forked or unreached):
        return Apart([], [])
    network = network_of(peer, peer.id)
    gone = network.hidden.union(network.successors)
    return Apart(sorted({*forked} - gone), sorted({*unreached} - gone))


def apart_in_circles(peer: "Peer", fellows: Collection[FeedId]) -> Apart:
    """Return those of the fellows who are in a circle that has not been continued.

    The circles are read only if a fork concerns one of ``fellows``.
    """
    with suppress(StoreError):  # the store reports its trouble itself
        if any(apart_among(peer, fellows)):
            # Not ``Community.here``: a steward whose feed has forked may never follow a deputy.
            members = {feed for circle in peer.circles.latest() for feed in circle.remaining()}
            return apart_among(peer, members)
    return Apart([], [])


def fork_warnings(
    peer: "Peer", apart: Apart, words: Words, names: Callable[[Sequence[FeedId]], str]
) -> list[str]:
    """Return whose messages no longer arrive and whom the owner's miss, each with its remedy."""
    found = []
    if apart.forked:
        text = N_(
            "The messages of {people} have split in two, so new ones no longer arrive here.",
            people=names(apart.forked),
        )
        found.append((text, receive_again(peer, apart.forked)))
    if apart.unreached:
        found.append((unreached_words(names(apart.unreached)), REACH_AGAIN))
    return [" ".join(map(words.translate, each)) for each in found]


def unreached_words(names: str) -> Phrase:
    """Return the sentence about the people who have another branch of the owner's feed."""
    return N_(
        "Your messages have split in two, so new ones no longer reach {people}.", people=names
    )


def receive_again(peer: "Peer", forked: Iterable[FeedId]) -> str:
    """Return the remedy for a reader. A feed that hosted members need cannot be deleted."""
    is_carried = peer.host or any(map(peer.replication.hosted_contacts, forked))
    return _NEEDS_MOVE if is_carried else _FETCH_AGAIN
