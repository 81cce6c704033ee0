"""Notes on the members of a circle whose messages a block holds up. Thread-safe.

Only the owner's own blocks and public ones are named.
"""

from collections.abc import Iterable, Sequence

from lichen.appkit.blocks import except_hosting, withheld_from
from lichen.apps.circles.api import Note
from lichen.feed.message import FeedId
from lichen.sdk import BLOCKS, Circle, Peer

_HOST_BLOCKS = ("own-host-blocked", "their-host-blocked")


def stopped_by_block(peer: Peer, feeds: Sequence[FeedId]) -> list[FeedId]:
    """Return whose messages the owner's block stops. A public token learns of no private one."""
    stopped = filter(peer.replication.is_stopped_by_block, feeds)
    return [feed for feed in stopped if peer.relation(feed) == BLOCKS]


def withholding(peer: Peer, feeds: Iterable[FeedId]) -> list[FeedId]:
    """Return whose block keeps their messages from the owner."""
    return except_hosting(peer, peer.id, [*filter(peer.replication.is_blocked_by, feeds)])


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
    """Return notes on the public blocks between the steward and the owner or other members."""
    blocked = except_hosting(peer, circle.steward, blocked_members(peer, circle, circle.steward))
    others = [feed for feed in blocked if feed != peer.id]
    found = _steward_notes(peer, circle)
    return [*found, Note("steward-blocks", others)] if others else found


def request_notes(peer: Peer, circle: Circle) -> list[Note]:
    """Return notes on the public blocks that hold up the owner's request to join, or for a seat."""
    if peer.id not in circle.applicants():
        return []
    of_hosts = [e for e in block_notes(peer, [circle.steward]) if e.code in _HOST_BLOCKS]
    return [*_steward_notes(peer, circle), *of_hosts]


def _steward_notes(peer: Peer, circle: Circle) -> list[Note]:
    """Return notes on a public block between the steward and the owner, in either direction."""
    own = peer.id
    steward = circle.steward
    if own not in circle.members and not circle.has_joined(own):
        return []
    found = []
    if peer.replication.blocks_publicly(steward, own) and except_hosting(peer, steward, [own]):
        found.append(Note("steward-blocks-you"))
    if withheld_from(peer, [steward]) and not peer.circles.is_continued(circle):
        found.append(Note("you-block-steward", [steward]))
    return found
