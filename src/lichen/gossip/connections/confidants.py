"""Confidants: the peers that may learn of wanted and held blobs and of group members.

They are the people whom the owner follows, the members of the owner's private groups, the hosts of
the owner's private circles and the newcomers to these, and peers whose address the user entered,
including joined pubs. Being replicated is not enough, since a friend's follow says nothing about
whom the owner trusts. Nor is being a room, or being dialled because of an announcement, or being in
a public circle, whose members its steward chooses.
"""

from lichen.feed.message import FeedId
from lichen.gossip.connections.schedule import Schedule
from lichen.gossip.events import FROM_IMPORT
from lichen.gossip.exchange.replication import Changes
from lichen.gossip.state import CoreState


class Confidants:
    """Keeps the set of confidants and the withheld feeds in line with who is connected."""

    __slots__ = ("_peers", "_schedule", "_state", "includes_all", "newcomers", "serving_hosts")

    def __init__(self, state: CoreState, schedule: Schedule) -> None:
        self._state = state
        self._schedule = schedule
        self._peers = state.ebt.confidants = state.blobs.disclosure.confidants
        self.includes_all = False
        """The user has chosen to treat every peer as a confidant."""
        self.serving_hosts: frozenset[FeedId] = frozenset()
        """The computers that run the keys of members of private circles.

        A host who has left the group still carries its feeds.
        """
        self.newcomers: frozenset[FeedId] = frozenset()
        """Who has proved an admission. The steward's messages about it may be only with them."""

    def judge(self, peer: FeedId) -> Changes:
        """Classify a connected peer; return the feeds newly withheld from it or released."""
        is_confidant = (
            self.includes_all or peer in self._state.hosting.running or self._is_chosen(peer)
        )
        if is_confidant:
            self._peers.add(peer)
        else:
            self._peers.discard(peer)
        return self._state.replication.hide_members(peer, hides=not is_confidant)

    def forget(self, peer: FeedId) -> None:
        """Forget a disconnected peer."""
        self._peers.discard(peer)
        self._state.replication.hide_members(peer, hides=False)

    def _is_chosen(self, peer: FeedId) -> bool:
        replication = self._state.replication
        if replication.is_followed(peer) or replication.shares_group(peer):
            return True
        if peer in self.serving_hosts or peer in self.newcomers:
            return True
        return peer not in self._state.rooms and any(
            entry.is_pinned or (entry.autoconnect and entry.source != FROM_IMPORT)
            for entry in self._schedule.of(peer)
        )
