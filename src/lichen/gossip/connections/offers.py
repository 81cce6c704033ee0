"""Offered addresses: those the user did not ask for. Anybody can publish them; most are dead.

Only a shortlist is in the schedule, so the cost of a dial does not depend on their number. Friends
have a separate shortlist. An address that brings nothing is replaced by an untried one.
"""

from collections.abc import Callable, Iterable
from math import inf

from lichen.feed.message import FeedId
from lichen.gossip.connections.schedule import Entry, Schedule
from lichen.gossip.events import Address
from lichen.gossip.exchange.replication import Replication
from lichen.gossip.limits import ADDRESSES_MAX, OFFERS_LISTED_MAX, OFFERS_PER_PEER_MAX


class Offers:
    """The offered addresses of one node."""

    __slots__ = ("_by_peer", "_replication", "_schedule", "unlisted")

    def __init__(self, replication: Replication, schedule: Schedule) -> None:
        self._replication = replication
        self._schedule = schedule
        self._by_peer: dict[FeedId, dict[str, Entry]] = {}
        self.unlisted = 0
        """How many offered addresses are not on a shortlist."""

    def add(self, addresses: Iterable[Address], now: float) -> None:
        """Add addresses, effective after ``sort``. A known address keeps its backoff."""
        for address in addresses:
            if address.peer == self._replication.own:
                continue
            entries = self._by_peer.setdefault(address.peer, {})
            if address.address not in entries:
                entry = entries[address.address] = self._schedule.make_entry(address, now)
                entry.autoconnect = False
                entry.is_offered = True
            if len(entries) > OFFERS_PER_PEER_MAX:
                self._drop(min(entries.values(), key=lambda offer: offer.has_answered))

    def forget(self, address: str) -> None:
        """Remove an address if it is known."""
        for entry in [entries[address] for entries in self._by_peer.values() if address in entries]:
            self._drop(entry)

    def _drop(self, entry: Entry) -> None:
        self._schedule.remove(entry)
        del self._by_peer[entry.peer][entry.address]
        if not self._by_peer[entry.peer]:
            del self._by_peer[entry.peer]

    def sort(self, is_met: Callable[[FeedId], bool]) -> None:
        """Put the most promising addresses into the schedule, and drop those over the limit."""
        replication = self._replication

        def rank(entry: Entry) -> tuple[float, ...]:
            peer = entry.peer
            tries = max(entry.misses, entry.unanswered)
            hops = replication.hops.get(peer, inf)
            return hops < 0, hops != 1, tries, not is_met(peer), hops, entry.tiebreak

        ranked = [entry for entries in self._by_peer.values() for entry in entries.values()]
        ranked.sort(key=rank)
        for entry in ranked[ADDRESSES_MAX:]:
            self._drop(entry)
        slots_left = {True: OFFERS_LISTED_MAX, False: OFFERS_LISTED_MAX}
        self.unlisted = 0
        for entry in ranked[:ADDRESSES_MAX]:
            is_friend = replication.is_followed(entry.peer)
            slots_left[is_friend] -= 1
            if slots_left[is_friend] >= 0 or entry.is_dialling:
                self._schedule.insert(entry)
            else:
                self._schedule.remove(entry)
                self.unlisted += 1
