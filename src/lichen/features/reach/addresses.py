"""The addresses that this peer offers to friends, and the evidence that they work.

A *way* is a kind of address at which friends reach this peer without a server: a port that the
router forwards (*mapping*), the global IPv6 address, an onion service of Tor, or a tunnel through a
common friend (*introducer*). ``Reach`` passes the current addresses to ``Addresses.offer``. They go
into friend links, and to the *core*, which tells them to connected mutual follows. With a proxy
only the onion is offered, since the others could show where the owner is.

A router that grants a port proves nothing, because the provider may still block it. A way works
once a followed peer has come in through it from outside, and for as long as its address stays the
same.
"""

import asyncio
import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from ipaddress import ip_address, ip_network

import msgspec

from lichen.feed.addresses import is_ip, is_public, parse_net_address
from lichen.feed.message import FeedId
from lichen.feed.rooms import room_of
from lichen.gossip.events import OwnAddressesChanged
from lichen.node.net.links import Link
from lichen.node.net.transports.route import FROM_ONION
from lichen.node.runtime.context import Context
from lichen.node.values import to_json
from lichen.people.network import FOLLOWS

MAPPING = "mapping"
IPV6 = "ipv6"
ONION = "onion"
INTRODUCER = "introducer"
WAYS = (MAPPING, IPV6, ONION, INTRODUCER)
"""In the order in which their addresses are offered."""
SETTING = "reach-uses"
"""The last use of each way. It exists once this peer has offered an address."""
PER_WAY_MAX = 2
"""Addresses offered for one way, so that a link still fits into a QR code."""
WITHDRAW_S = 30.0
"""How long friends keep an address that has gone: most are back after a change of network."""


class Use(msgspec.Struct, frozen=True):
    """A friend came in at an own address. ``at_s`` is a Unix time in seconds."""

    peer: FeedId
    at_s: float
    address: str


def way_of(address: str) -> str:
    """Return which of ``WAYS`` an offered address belongs to."""
    if room_of(address) is not None:
        return INTRODUCER
    parsed = parse_net_address(address)
    if parsed.is_onion:
        return ONION
    return IPV6 if ":" in parsed.host else MAPPING


class Addresses:
    """Passes the addresses of the ways to the core, and records which of them friends use."""

    def __init__(self, context: Context) -> None:
        self._context = context
        self._available: list[str] = []
        self._announced: tuple[str, ...] = ()
        """The addresses that the core was last given."""
        self._timer: asyncio.TimerHandle | None = None
        """The pending withdrawal of addresses that have gone."""
        self._uses: dict[str, Use] | None = None
        """The last use of each way; None if this peer has never offered an address."""
        with suppress(msgspec.ValidationError):  # never set
            self._uses = msgspec.convert(context.store.local.setting(SETTING), dict[str, Use])
        context.shell.on_incoming = self._note_use
        context.route.watchers.append(self._on_proxy_changed)

    @property
    def offered(self) -> tuple[str, ...]:
        """Return the addresses for links and friends, best first. A proxy leaves only the onion."""
        offered: list[str] = []
        ways = WAYS if self._context.route.proxy is None else [ONION]
        for way in ways:
            addresses = [address for address in self._available if way_of(address) == way]
            offered += addresses[:PER_WAY_MAX]
        return tuple(offered)

    def offer(self, addresses: Sequence[str]) -> None:
        """Replace the addresses. Friends learn of a new one at once, and of a loss later."""
        self._available = list(dict.fromkeys(addresses))
        has_new_address = not set(self.offered) <= set(self._announced)
        if has_new_address:
            if self._uses is None:
                self._save({})
            self._announce()
        elif self._announced and len(self.offered) == len(self._announced):
            # Nothing is missing, or it has come back in time.
            self._cancel_timer()
        elif self._uses is not None and self._timer is None:
            # An address has gone. Or there is none in this run, and friends may still know those
            # of an earlier one.
            self._timer = asyncio.get_running_loop().call_later(WITHDRAW_S, self._announce)

    def _on_proxy_changed(self) -> None:
        """Announce the addresses again at once, since a proxy changes which are offered."""
        if self._announced:
            self._announce()

    def _announce(self) -> None:
        self._cancel_timer()
        self._announced = self.offered
        self._context.shell.deliver(OwnAddressesChanged(self._announced))

    def _cancel_timer(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None

    def used(self) -> Mapping[str, Use]:
        """Return the last use of each way, if its address is still offered."""
        offered = self.offered
        return {way: use for way, use in (self._uses or {}).items() if use.address in offered}

    def _note_use(self, link: Link) -> None:
        """Record an incoming connection, if a followed peer has made it to an offered address."""
        address = next((address for address in self.offered if self._came_by(link, address)), None)
        if address and link.peer and link.is_open and self._context.relation(link.peer) == FOLLOWS:
            use = Use(link.peer, time.time(), address)
            self._save({**(self._uses or {}), way_of(address): use})
            self._context.hub.notify("reach")

    def _came_by(self, link: Link, address: str) -> bool:
        """Return whether an incoming link has reached this peer at an address, from outside."""
        way = way_of(address)
        if way == INTRODUCER:
            # ``room_of`` returns the peer through which a tunnel address leads.
            return room_of(link.address) == room_of(address)
        if way == ONION or link.address == FROM_ONION:
            return way == ONION and link.address == FROM_ONION
        settings = self._context.settings
        local_end = link.transport.get_extra_info("sockname")
        # No mapped port or offered address leads to the port for WebSockets.
        if not (local_end and is_ip(link.host)) or local_end[1] == settings.ws_port:
            return False
        if not is_public(link.host, set(), allows_loopback=settings.allows_loopback):
            return False
        offered_ip = ip_address(parse_net_address(address).host)
        remote_ip = ip_address(link.host)
        if remote_ip.version != offered_ip.version or (
            way == IPV6 and ip_address(local_end[0]) != offered_ip
        ):
            return False
        # A peer in the same home proves nothing. It appears with the router's outer address, or
        # shares the IPv6 prefix. Loopback gets this far only with ``allows_loopback``, as in tests.
        home_network = ip_network((offered_ip, 64 if way == IPV6 else 32), strict=False)
        return remote_ip.is_loopback or remote_ip not in home_network

    def _save(self, uses: dict[str, Use]) -> None:
        self._uses = uses
        self._context.store.local.set_setting(SETTING, to_json(uses))
