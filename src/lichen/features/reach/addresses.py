"""The addresses that this peer offers to friends, and the evidence that they work.

A router that grants a port proves nothing. A way works once a followed peer has come in through it
from outside, and for as long as its address stays the same.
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
    place = parse_net_address(address)
    if place.is_onion:
        return ONION
    return IPV6 if ":" in place.host else MAPPING


class Addresses:
    """Passes the addresses of the ways to the core, and records which of them friends use."""

    def __init__(self, context: Context) -> None:
        self._context = context
        self._all: list[str] = []
        self._told: tuple[str, ...] = ()
        self._timer: asyncio.TimerHandle | None = None
        self._uses: dict[str, Use] | None = None
        with suppress(msgspec.ValidationError):  # never set
            self._uses = msgspec.convert(context.store.local.setting(SETTING), dict[str, Use])
        context.shell.on_incoming = self._note_use
        context.route.watchers.append(self._on_proxy_changed)

    @property
    def offered(self) -> tuple[str, ...]:
        """Return the addresses for links and friends, best first. A proxy leaves only the onion."""
        return tuple(
            address
            for way in (WAYS if self._context.route.proxy is None else [ONION])
            for address in [each for each in self._all if way_of(each) == way][:PER_WAY_MAX]
        )

    def offer(self, addresses: Sequence[str]) -> None:
        """Replace the addresses. Friends learn of a new one at once, and of a loss later."""
        self._all = list(dict.fromkeys(addresses))
        if not set(self.offered) <= set(self._told):
            if self._uses is None:
                self._save({})
            self._tell()
        elif self._told and len(self.offered) == len(self._told):
            self._cancel_timer()
        elif self._uses is not None and self._timer is None:
            self._timer = asyncio.get_running_loop().call_later(WITHDRAW_S, self._tell)

    def _on_proxy_changed(self) -> None:
        if self._told:
            self._tell()

    def _tell(self) -> None:
        self._cancel_timer()
        self._told = self.offered
        self._context.shell.deliver(OwnAddressesChanged(self._told))

    def _cancel_timer(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None

    def used(self) -> Mapping[str, Use]:
        """Return the last use of each way, if its address is still offered."""
        offered = self.offered
        return {way: use for way, use in (self._uses or {}).items() if use.address in offered}

    def _note_use(self, link: Link) -> None:
        address = next((each for each in self.offered if self._came_by(link, each)), None)
        if address and link.peer and link.is_open and self._context.relation(link.peer) == FOLLOWS:
            use = Use(link.peer, time.time(), address)
            self._save({**(self._uses or {}), way_of(address): use})
            self._context.hub.notify("reach")

    def _came_by(self, link: Link, address: str) -> bool:
        """Return whether an incoming link has reached this peer at an address, from outside."""
        way = way_of(address)
        if way == INTRODUCER:
            return room_of(link.address) == room_of(address)
        if way == ONION or link.address == FROM_ONION:
            return way == ONION and link.address == FROM_ONION
        settings = self._context.settings
        own = link.transport.get_extra_info("sockname")
        if not (own and is_ip(link.host)) or own[1] == settings.ws_port:
            return False
        if not is_public(link.host, set(), allows_loopback=settings.allows_loopback):
            return False
        host = ip_address(parse_net_address(address).host)
        remote = ip_address(link.host)
        if remote.version != host.version or (way == IPV6 and ip_address(own[0]) != host):
            return False
        # A neighbour at home has the router's outer address, or shares the IPv6 prefix.
        home = ip_network((host, 64 if way == IPV6 else 32), strict=False)
        return remote.is_loopback or remote not in home

    def _save(self, uses: dict[str, Use]) -> None:
        self._uses = uses
        self._context.store.local.set_setting(SETTING, to_json(uses))
