"""Notes on the members of a circle whose messages a block holds up. Thread-safe.

Peers do not pass somebody's messages to a person whom that author blocks in public. So a block can
keep answers, requests or the steward's minutes from arriving, and pages and commands explain that
with these notes. ``wording.py`` has the sentence for each code.

A *host* is somebody whose computer runs the peers of other members. Their messages all pass through
that computer, so a public block of a host, or by one, can cut them off too.

The notes name only public blocks and those of the *owner*, the person who uses this peer.
"""

from collections.abc import Iterable, Sequence

from lichen.appkit.blocks import except_hosting, withheld_from
from lichen.apps.circles.api import Note
from lichen.feed.message import FeedId
from lichen.sdk import BLOCKS, Circle, Peer

_HOST_BLOCKS = ("own-host-blocked", "their-host-blocked")


def stopped_by_block(peer: Peer, feeds: Sequence[FeedId]) -> list[FeedId]:
    """Return the people whose messages are not fetched because the owner blocks them.

    A program with a public API token must learn of no private block, and ``peer.relation`` hides
    those from it. That is why the block is checked a second time.
    """
    stopped = filter(peer.replication.is_stopped_by_block, feeds)
    return [feed for feed in stopped if peer.relation(feed) == BLOCKS]


def withholding(peer: Peer, feeds: Iterable[FeedId]) -> list[FeedId]:
    """Return the people whose block of the owner keeps their messages from arriving here.

    A block between a host and somebody whom it hosts does not count, as they share a computer.
    """
    return except_hosting(peer, peer.id, [*filter(peer.replication.is_blocked_by, feeds)])


def block_notes(peer: Peer, feeds: Sequence[FeedId]) -> list[Note]:
    """Return notes on the blocks that may keep the messages of some people from arriving here."""
    replication = peer.replication
    own_id = peer.id
    hosts = peer.hosts()

    def has_public_block(first: FeedId, second: FeedId) -> bool:
        blocks = replication.blocks_publicly
        return blocks(first, second) or blocks(second, first)

    # A computer is named by the feed of its owner. ``hosts`` has the host of each hosted person.
    own_computer = peer.host or own_id
    elsewhere = [feed for feed in feeds if feed != own_id and hosts.get(feed, feed) != own_computer]
    hosted = [feed for feed in elsewhere if feed in hosts]
    notes = [
        Note("blocked", stopped_by_block(peer, feeds)),
        Note("blocks-you", withholding(peer, feeds)),
        Note(
            "own-host-blocked",
            [feed for feed in elsewhere if peer.host and has_public_block(own_computer, feed)],
        ),
        Note(
            "their-host-blocked",
            [feed for feed in hosted if has_public_block(hosts[feed], own_computer)],
        ),
    ]
    return [note for note in notes if note.people]


def blocked_members(peer: Peer, circle: Circle, blocker: FeedId) -> list[FeedId]:
    """Return the members whom somebody blocks in public."""
    return [feed for feed in circle.members if peer.replication.blocks_publicly(blocker, feed)]


def cut_off_notes(peer: Peer, circle: Circle) -> list[Note]:
    """Return notes on the public blocks between the steward and the owner or other members."""
    blocked = except_hosting(peer, circle.steward, blocked_members(peer, circle, circle.steward))
    others = [feed for feed in blocked if feed != peer.id]
    notes = _steward_notes(peer, circle)
    return [*notes, Note("steward-blocks", others)] if others else notes


def request_notes(peer: Peer, circle: Circle) -> list[Note]:
    """Return notes on the public blocks that hold up the owner's request to join, or for a seat."""
    if peer.id not in circle.applicants():
        return []
    host_notes = [note for note in block_notes(peer, [circle.steward]) if note.code in _HOST_BLOCKS]
    return [*_steward_notes(peer, circle), *host_notes]


def _steward_notes(peer: Peer, circle: Circle) -> list[Note]:
    """Return notes on a public block between the steward and the owner, in either direction."""
    own_id = peer.id
    steward = circle.steward
    if own_id not in circle.members and not circle.has_joined(own_id):
        return []
    notes = []
    if peer.replication.blocks_publicly(steward, own_id) and except_hosting(
        peer, steward, [own_id]
    ):
        notes.append(Note("steward-blocks-you"))
    # Once a deputy has continued the circle, requests and answers go to the new circle's steward.
    if withheld_from(peer, [steward]) and not peer.circles.is_continued(circle):
        notes.append(Note("you-block-steward", [steward]))
    return notes
