"""Keeps the sites of the owner's circles in the address book.

A site whose owner no circle names is left alone: a newcomer needs it to fetch the circle.
"""

from collections.abc import Mapping

from lichen.feed.message import FeedId
from lichen.gossip.connections.schedule import Schedule
from lichen.gossip.effects import ForgetAddress, SaveAddress
from lichen.gossip.events import FROM_SITE, Address, SitesChanged
from lichen.gossip.state import CoreState


class Sites:
    """The sites that one node dials."""

    __slots__ = ("_addresses", "_schedule", "_state")

    def __init__(self, state: CoreState, schedule: Schedule) -> None:
        self._state = state
        self._schedule = schedule
        self._addresses: Mapping[FeedId, tuple[str, ...]] = {}

    def on_changed(self, event: SitesChanged, now: float) -> None:
        """Dial the new sites, and forget the former ones."""
        state = self._state
        self._addresses = event.addresses
        for peer, addresses in event.addresses.items():
            for address in addresses:
                self._add(Address(address, peer, source=FROM_SITE), now)
            # While an identity comes back, the latest offers may not have arrived yet.
            if not state.own_feed.is_guarded:
                self._forget_former(peer)
        state.timers.set("dial", now)

    def _add(self, site: Address, now: float) -> None:
        if not self._schedule.is_saved(site.address) and self._schedule.add(site, now):
            self._state.out.append(SaveAddress(site.address, site.peer, True, 0, FROM_SITE))

    def _forget_former(self, peer: FeedId) -> None:
        for entry in list(self._schedule.of(peer)):
            if entry.source == FROM_SITE and entry.address not in self._addresses[peer]:
                self._schedule.remove(entry)
                self._state.out.append(ForgetAddress(entry.address))

    def has_site(self, peer: FeedId) -> bool:
        """Return whether a circle names a site of a peer."""
        return bool(self._addresses.get(peer))

    def is_site(self, peer: FeedId, address: str) -> bool:
        """Return whether an address is that of a site, even if it first came from a link."""
        is_named = address in self._addresses.get(peer, ())
        return is_named or self._schedule.source(address) == FROM_SITE
