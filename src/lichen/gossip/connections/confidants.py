"""Which connected peers learn of private matters: wanted and held blobs, and members of groups.

Confidants are the people whom the own feed follows, the members of its private groups, and peers
whose address a person gave, which includes joined pubs. Being replicated is not enough: a friend's
follow says nothing of whom the owner trusts. Nor is being dialled for an announcement, or a room.
"""

from lichen.feed.message import FeedId
from lichen.gossip.connections.schedule import Schedule
from lichen.gossip.events import FROM_IMPORT
from lichen.gossip.exchange.replication import Changes
from lichen.gossip.parts import Parts


class Confidants:
    """Keeps ``Disclosure.confidants`` and the withheld feeds in line with who is connected."""

    __slots__ = ("_parts", "_peers", "_schedule", "includes_all")

    def __init__(self, parts: Parts, schedule: Schedule) -> None:
        self._parts = parts
        self._schedule = schedule
        self._peers = parts.blobs.disclosure.confidants
        self.includes_all = False
        """A person has chosen to tell strangers as much as anybody."""

    def judge(self, peer: FeedId) -> Changes:
        """Decide on a connected peer; return which feeds are withheld from it or released."""
        is_confidant = self.includes_all or self._is_chosen(peer)
        if is_confidant:
            self._peers.add(peer)
        else:
            self._peers.discard(peer)
        return self._parts.replication.hide_members(peer, hides=not is_confidant)

    def forget(self, peer: FeedId) -> None:
        """Drop a peer that is gone."""
        self._peers.discard(peer)
        self._parts.replication.hide_members(peer, hides=False)

    def _is_chosen(self, peer: FeedId) -> bool:
        replication = self._parts.replication
        if replication.is_followed(peer) or replication.is_member(peer):
            return True
        return peer not in self._parts.rooms and any(
            entry.is_pinned or (entry.autoconnect and entry.source != FROM_IMPORT)
            for entry in self._schedule.of(peer)
        )
