"""Notes on the members of a circle whose messages a block holds up. Thread-safe.

Only the owner's own blocks and public ones are named.
"""

from collections.abc import Iterable, Sequence

from lichen.apps.circles.api import Note
from lichen.feed.message import FeedId
from lichen.sdk import BLOCKS, Circle, Peer


def stopped_by_block(peer: Peer, feeds: Sequence[FeedId]) -> list[FeedId]:
    """Return whose messages the owner's block stops. A public token learns of no private one."""
    stopped = filter(peer.replication.is_stopped_by_block, feeds)
    return [feed for feed in stopped if peer.relation(feed) == BLOCKS]


def withholding(peer: Peer, feeds: Iterable[FeedId]) -> list[FeedId]:
    """Return whose block keeps their messages from the owner."""
    return _except_hosting(peer, peer.id, [*filter(peer.replication.is_blocked_by, feeds)])


def block_notes(peer: Peer, feeds: Sequence[FeedId]) -> list[Note]:
    """Return why messages of these people may not arrive here."""
    replication = peer.replication
    own = peer.id
    hosts = peer.hosts()

    def is_apart(one: FeedId, other: FeedId) -> bool:
        return replication.blocks_publicly(one, other) or replication.blocks_publicly(other, one)

    here = peer.host or own
    elsewhere = [feed for feed in feeds if feed != own and hosts.get(feed, feed) != here]
    hosted = [feed for feed in elsewhere if feed in hosts]
    notes = [
        Note("blocked", stopped_by_block(peer, feeds)),
        Note("blocks-you", withholding(peer, feeds)),
        Note(
            "own-host-blocked", [feed for feed in elsewhere if peer.host and is_apart(here, feed)]
        ),
        Note("their-host-blocked", [feed for feed in hosted if is_apart(hosts[feed], here)]),
    ]
    return [each for each in notes if each.people]


def blocked_members(peer: Peer, circle: Circle, blocker: FeedId) -> list[FeedId]:
    """Return the members whom somebody blocks in public."""
    return [feed for feed in circle.members if peer.replication.blocks_publicly(blocker, feed)]


def cut_off_notes(peer: Peer, circle: Circle) -> list[Note]:
    """Return notes on the members whom the steward blocks in public."""
    blocked = _except_hosting(peer, circle.steward, blocked_members(peer, circle, circle.steward))
    others = [feed for feed in blocked if feed != peer.id]
    found = [Note("steward-blocks-you")] if peer.id in blocked else []
    return [*found, Note("steward-blocks", others)] if others else found


def _except_hosting(peer: Peer, person: FeedId, others: list[FeedId]) -> list[FeedId]:
    """Leave out a person's host and hosted members, since no block separates these."""
    hosts = peer.hosts() if others else {}
    return [each for each in others if hosts.get(each) != person and hosts.get(person) != each]
