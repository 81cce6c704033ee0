"""Liveness: some time after the last fault, every peer has what it wants.

Two linked honest peers hold the same messages of every feed that they exchange. Forked feeds are
exempt: their readers agree that they have ended, but not where.
"""

from collections.abc import Collection
from typing import Final

from lichen.feed.message import BlobId, FeedId
from lichen.gossip.exchange.replication import BLOCK
from lichen.lab.checkers.ledger import Ledger, Tally
from lichen.lab.world.links import End
from lichen.lab.world.peers import LabPeer

SETTLE_S: Final = 120.0
"""The time allowed for recovery after the last fault."""

CHECKS: Final = (
    "same: two linked peers hold the same of what both want",
    "skipping: a feed that was left out of first notes is not forgotten",
    "joined: whoever may have a link has one",
    "guard: a restored peer may write again",
    "blob: a wanted blob that a linked confidant has is here",
    "audited: nothing waits for its audit any more",
    "truth: what is held is what its author wrote",
    "healed: a feed that had failed an audit is whole again",
)
_NAMES = {message.partition(":")[0]: message for message in CHECKS}


def _withholds(first: LabPeer, second: LabPeer, feed: FeedId) -> bool:
    """Return whether the peer that has more of a feed is its author, and is guarded."""
    behind, ahead = sorted((first, second), key=lambda peer: peer.log.received(feed))
    is_ahead = ahead.log.received(feed) > behind.log.received(feed)
    return is_ahead and ahead.id == feed and ahead.node.is_guarded


class Liveness:
    """Checks a world that has settled."""

    def __init__(self, ledger: Ledger, tally: Tally, faulty: frozenset[int]) -> None:
        self._ledger = ledger
        self._tally = tally
        self._faulty = faulty

    def _hold(self, check: str, claim: bool, message: str) -> None:
        self._tally.hold(_NAMES[check], claim, message)

    def _honest_ends(self, peer: LabPeer) -> list[End]:
        return [
            end
            for end in peer.ends.values()
            if end.other.owner.number not in self._faulty and end.is_open and end.other.is_open
        ]

    def check_logs(self, peer: LabPeer) -> None:
        """Compare a peer's log with those of its neighbours."""
        near = peer.node._state.replication
        for end in self._honest_ends(peer):
            other = end.other.owner
            far = other.node._state.replication
            for feed in near.wanted:
                if self._ledger.is_forked(feed) or _withholds(peer, other, feed):
                    continue
                if near.is_shared(feed, other.id) and far.is_shared(feed, peer.id):
                    held = peer.log.received(feed), other.log.received(feed)
                    message = f"{feed[:6]} at {peer.name} and {other.name}: {held[0]}, {held[1]}"
                    self._hold("same", held[0] == held[1], message)
                    saved = peer.node._state.sessions[end.connection].saved_clock
                    if feed in saved:
                        self._hold("skipping", held[0] == held[1], message)

    def check_truth(self, peer: LabPeer, cuts: Collection[FeedId]) -> None:
        """Check that everything is audited and that truncated feeds are restored."""
        left = peer.log.unaudited_count
        self._hold("audited", not left, f"{peer.name} has not audited {left} messages")
        for feed, held in peer.log.feeds.items():
            message = f"{peer.name} holds another {feed[:6]}"
            self._hold("truth", self._ledger.is_prefix(feed, held), message)
        near = peer.node._state.replication
        for feed in cuts:
            for end in self._honest_ends(peer):
                other = end.other.owner
                if self._ledger.is_forked(feed) or not near.is_shared(feed, other.id):
                    continue
                if other.node._state.replication.is_shared(feed, peer.id):
                    message = f"{peer.name} has not got back {feed[:6]}"
                    is_whole = peer.log.received(feed) >= other.log.received(feed)
                    self._hold("healed", is_whole, message)

    def check_link(self, first: LabPeer, second: LabPeer) -> None:
        """Check that two peers are linked unless one blocks the other."""
        if first.number in self._faulty or second.number in self._faulty:
            return
        pairs = ((first, second), (second, first))
        graphs = [(peer.node.graph, peer.id, other.id) for peer, other in pairs]
        may = not any(graph.value(own, other) == BLOCK for graph, own, other in graphs)
        joined = any(end.other.owner is second for end in first.ends.values())
        self._hold("joined", joined == may, f"{first.name} and {second.name}: {joined}, not {may}")

    def check_guard(self, peer: LabPeer) -> None:
        """Check that a restored peer's guard was lifted if three friends have its newest message.

        Only faulty peers may hold it, by claiming messages that they do not send.
        """
        friends = [
            end
            for end in self._honest_ends(peer)
            if end.other.owner.node._state.replication.is_shared(peer.id, peer.id)
            and end.other.owner.has(peer) >= peer.has(peer) > 0
        ]
        honest = [end for end in peer.ends.values() if end.other.owner.number not in self._faulty]
        if len(friends) >= 3 and len(friends) == len(honest):
            unmet = peer.node._state.own_feed.unmet
            liars = {other.id for other in peer.world.peers if other.number in self._faulty}
            is_held = bool(unmet) and liars.issuperset(unmet)
            is_well = not peer.node.is_guarded or is_held
            self._hold("guard", is_well, f"{peer.name} may still not write")

    def check_blob(self, peer: LabPeer, blob: BlobId) -> None:
        """Check that a blob has arrived if a linked peer has it, may be asked and may serve it."""
        others = (end.other.owner for end in self._honest_ends(peer))
        if any(
            blob in other.blobs.held
            and peer.node._state.blobs.disclosure.may_mention(blob, other.id)
            and other.node._state.blobs.disclosure.may_give(blob, peer.id)
            for other in others
        ):
            self._hold("blob", blob in peer.blobs.held, f"{peer.name} lacks {blob[:6]}")
