"""Nearby peers: which of those announced on the local network become candidates for a link.

Followed people and fellows of public circles always do. Others whose feeds we replicate are
*carriers*: they have many of our feeds, and without the internet they are most of the useful peers
that one meets. A dial reveals our id, and announcements can be forged. So a carrier is dialled:

- if it is within our hops and we have met before;
- if it is within our hops, has signed its address, and we announce ourselves. Everybody nearby
  knows our id then, and can dial us and read in our notes that we replicate this feed;
- if it is replicated for another reason, such as a private group or circle, only if we have met
  before and it has signed its address. Otherwise anybody could test who the members are.

An answer to a beep (``wire.beeps``) can be neither forged nor replayed, and only a computer of one
of our private circles can give it. So its sender is always a candidate.
"""

from collections.abc import Container
from math import inf

from lichen.feed.message import FeedId
from lichen.gossip.connections.neighbours import Neighbours
from lichen.gossip.connections.staging import StagedPeer, Staging, local_addresses
from lichen.gossip.effects import Notify
from lichen.gossip.events import (
    FROM_LAN,
    Address,
    ConnectionId,
    FellowHeard,
    LocalNetworkLeft,
    PeerSeen,
)
from lichen.gossip.limits import STAGED_S_MAX
from lichen.gossip.state import CoreState

CARRIER_S = 5.0
"""Average time between new addresses of carriers: one of them can sign any number of addresses."""
CARRIERS_BURST_MAX = 32
"""New addresses of carriers that are taken at once: four for each slot, for a full hall."""


class Nearby:
    """Turns announcements into staged peers and candidates."""

    __slots__ = (
        "_carrier_at",
        "_connected",
        "_neighbours",
        "_schedule",
        "_state",
        "is_open",
        "staging",
    )

    def __init__(
        self, state: CoreState, neighbours: Neighbours, connected: Container[FeedId]
    ) -> None:
        self._state = state
        self._neighbours = neighbours
        self._schedule = neighbours.schedule
        self._connected = connected
        self._carrier_at = -inf
        self.staging = Staging()
        self.is_open = False

    def on_peer_seen(self, event: PeerSeen, now: float) -> None:
        """List a peer as nearby, and make it a candidate if we know it."""
        peer = event.peer
        if not self._may_stage(peer):
            return
        for address in local_addresses(event.address, peer):
            if not self._stage(StagedPeer(peer, address, event.is_verified, now), now):
                continue
            is_wanted = self._is_chosen(peer) or self._schedule.is_saved(address)
            if is_wanted or self.staging.is_proved(peer, now, address):
                self._add(peer, address, now)
            elif not self._is_carrier(event, address):
                self._schedule.left(address)
            elif now >= self._carrier_at and self._add(peer, address, now):
                saved_up = now - (CARRIERS_BURST_MAX - 1) * CARRIER_S
                self._carrier_at = max(self._carrier_at, saved_up) + CARRIER_S

    def on_fellow_heard(self, event: FellowHeard, now: float) -> None:
        """List a computer that has answered a beep as nearby, and make it a candidate."""
        peer = event.peer
        if not self._may_stage(peer):
            return
        until = now + event.lasts_s
        for address in local_addresses(event.address, peer):
            sighting = StagedPeer(peer, address, is_verified=True, seen_at=now, proved_until=until)
            if self._stage(sighting, now):
                self._add(peer, address, now)

    def on_network_left(self, _event: LocalNetworkLeft, _now: float) -> None:
        """Forget who was nearby. A dial would show their addresses to the next network."""
        for staged in self.staging.peers():
            self.unstage(staged.peer)

    def _may_stage(self, peer: FeedId) -> bool:
        state = self._state
        return self.is_open and peer != state.own and not state.replication.is_shut_out(peer)

    def _is_chosen(self, peer: FeedId) -> bool:
        replication = self._state.replication
        return replication.is_followed(peer) or replication.fellows.get(peer, False)

    def _is_carrier(self, event: PeerSeen, address: str) -> bool:
        replication = self._state.replication
        peer = event.peer
        if not replication.is_wanted(peer) or self._state.is_only_carried(peer):
            return False
        is_within_hops = 0 <= replication.hops.get(peer, -1) <= replication.hops_max
        is_signed = self.staging.is_verified(peer, address)
        if self._neighbours.coverage.is_met(peer):
            return is_within_hops or is_signed
        return is_within_hops and is_signed and event.is_mutual

    def _add(self, peer: FeedId, address: str, now: float) -> bool:
        """Make an address a candidate; return whether it is new."""
        is_new = self._schedule.appeared(Address(address, peer, False, FROM_LAN), now)
        if is_new:
            self._state.timers.set("dial", now)
        return is_new

    def _stage(self, sighting: StagedPeer, now: float) -> bool:
        """Put a sighting on the nearby list; return whether there was room for it."""
        staging = self.staging
        peer = sighting.peer
        is_new = peer not in staging
        if is_new and staging.is_full() and not self._make_room_for(sighting, now):
            return False
        if not staging.see(sighting):
            return False
        for dropped in staging.drop_worst(peer):
            self._schedule.left(dropped)
        self._state.timers.set_if_unset("nearby", now + STAGED_S_MAX)
        if is_new and peer not in self._connected:
            self._state.out.append(Notify("nearby", peer=peer, detail=sighting.address))
        return True

    def _make_room_for(self, sighting: StagedPeer, now: float) -> bool:
        """Drop a stranger for a friend or a proved fellow, so that fake ids cannot hide them."""
        is_followed = self._state.replication.is_followed
        if sighting.proved_until is None and not is_followed(sighting.peer):
            return False
        stranger = self.staging.find(
            lambda other: not is_followed(other) and not self.staging.is_proved(other, now)
        )
        if stranger is not None:
            self.unstage(stranger)
        return stranger is not None

    def unstage(self, peer: FeedId) -> None:
        """Remove a peer from the nearby list."""
        if peer in self.staging:
            for address in self.staging.drop(peer):
                self._schedule.left(address)
            self._state.out.append(Notify("nearby-gone", peer=peer))

    def check(self, _connection: ConnectionId, now: float) -> None:
        """Drop peers that have not been seen for a while."""
        peers, addresses = self.staging.take_gone(now)
        for address in addresses:
            self._schedule.left(address)
        self._state.out += [Notify("nearby-gone", peer=peer) for peer in peers]
        at = self.staging.next_at()
        if at is not None:
            # An answer can last long, and ``_stage`` leaves a running timer alone.
            self._state.timers.set("nearby", min(at, now + STAGED_S_MAX))

    def staged(self) -> tuple[StagedPeer, ...]:
        """Return the peers that are nearby and not connected."""
        return tuple(
            staged for staged in self.staging.peers() if staged.peer not in self._connected
        )
