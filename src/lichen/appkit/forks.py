"""Whom a forked feed keeps apart from the owner, and the advice that ends that. Thread-safe.

A *feed* is one person's chain of signed messages. It *forks* if its author signs two different
messages at one position, as can happen after a restore from a backup. It then has two *branches*. A
peer keeps the branch that it got first, and accepts no more once it has seen both. It can take
another branch only after deleting the feed. Otherwise the author needs a new identity.

The *owner* is the person whose peer this is. Chats, the notices of circles and the health report
all use this module, so that they name the same people and give the same advice.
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
    "private, and then unblock you. Otherwise you have to move to a new identity."
)
"""The advice for the author of a forked feed."""
_FETCH_AGAIN = N_(
    "Ask them in another way whether they still write with this identity. If so, block and remove "
    "them in private, and then unblock them. That fetches their messages again, except those of "
    "the abandoned version."
)
_NEEDS_MOVE = N_("Tell them in another way. They can reach you again by moving to a new identity.")


class Apart(NamedTuple):
    """The people whom a fork keeps apart from the owner."""

    forked: list[FeedId]
    """Whose feed has forked, so that their new messages no longer arrive here."""
    unreached: list[FeedId]
    """Who has another branch of the owner's feed, and no longer gets the owner's messages."""


def apart_among(peer: "Peer", people: Iterable[FeedId]) -> Apart:
    """Return which of ``people`` a fork keeps apart from the owner.

    Left out are those whom the owner blocks or mutes, and whose move to a new identity the owner
    has accepted.
    """
    others = [feed for feed in people if feed != peer.id]
    forked = peer.replication.stopped_by_fork(others)
    # Until the owner has chosen a branch, publishing is paused, which has its own notice.
    unreached = [] if peer.log.is_forked(peer.id) else peer.replication.on_other_branch(others)
    if not (forked or unreached):
        return Apart([], [])
    network = network_of(peer, peer.id)
    ignored = network.hidden.union(network.successors)
    return Apart(sorted({*forked} - ignored), sorted({*unreached} - ignored))


def apart_in_circles(peer: "Peer", fellows: Collection[FeedId]) -> Apart:
    """Return the members of the owner's latest circles whom a fork keeps apart from the owner.

    A circle that another one continues does not count. ``fellows`` are the people who may be
    members: the circles are read only if a fork concerns one of them.
    """
    with suppress(StoreError):  # the store reports its trouble itself
        if any(apart_among(peer, fellows)):
            # A deputy can continue a circle as a new one. ``Community.here`` would count whoever
            # has yet to follow there, which a steward whose feed has forked may never do.
            members = {feed for circle in peer.circles.latest() for feed in circle.remaining()}
            return apart_among(peer, members)
    return Apart([], [])


def fork_warnings(
    peer: "Peer", apart: Apart, words: Words, names: Callable[[Sequence[FeedId]], str]
) -> list[str]:
    """Return a translated warning with its advice for each list of ``apart`` that is not empty.

    ``names`` joins the names of some people for a sentence.
    """
    warnings = []
    if apart.forked:
        text = N_(
            "The messages of {people} have split in two, so new ones no longer arrive here.",
            people=names(apart.forked),
        )
        warnings.append((text, receive_again(peer, apart.forked)))
    if apart.unreached:
        warnings.append((unreached_words(names(apart.unreached)), REACH_AGAIN))
    return [" ".join(map(words.translate, sentences)) for sentences in warnings]


def unreached_words(names: str) -> Phrase:
    """Return the sentence about the people who have another branch of the owner's feed."""
    return N_(
        "Your messages have split in two, so new ones no longer reach {people}.", people=names
    )


def receive_again(peer: "Peer", forked: Iterable[FeedId]) -> str:
    """Return the advice for a reader of forked feeds: fetch them again, or ask for a move.

    Fetching again needs the feed to be deleted first. That is not possible if the owner's peer runs
    on a host's computer, or if people whom the owner hosts need the feed.
    """
    must_keep_feed = peer.host or any(map(peer.replication.hosted_contacts, forked))
    return _NEEDS_MOVE if must_keep_feed else _FETCH_AGAIN
