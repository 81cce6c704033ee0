"""This machine's networks, and what no socket reports: that it slept, or that they changed.

After either, connections may be dead without having been closed. So ``NetworkMonitor`` tells the
core (``gossip.Node``), which then probes them. It also reports when the wall clock was set.

Every two seconds the monitor compares the clocks, and asks the routing table for the *source
address*, the own address that it would use, towards the internet and each connected peer. This
sends no packets.

A check is late after sleep, after the process was stopped, and after a long turn of the event loop.
Only the first two give a reason to doubt the connections. A long turn differs in using the
processor.

The functions at the end find the own addresses, for listeners and for discovery on a Wi-Fi.
"""

import asyncio
import socket
import time
from collections.abc import Callable, Iterable
from ipaddress import IPv4Address, IPv4Interface, IPv6Network, ip_address

import msgspec

from lichen.gossip import events
from lichen.gossip.events import Event
from lichen.node.logs import log
from lichen.node.runtime import limits
from lichen.system import features
from lichen.system.clocks import since_boot_s
from lichen.system.interfaces import InterfaceAddress, ipv4_addresses
from lichen.system.sockets import prefer_stable_address

WORLD = ("192.0.2.1", "2001:db8::1")
"""An IPv4 and an IPv6 address that represent the internet.

Both are reserved for documentation (RFC 5737, RFC 3849), so they follow the default route.
"""
HERE = "here"
"""The key in the routes under which the own addresses on local networks are listed.

It is present only if there is no route to the internet, as on a Wi-Fi without a router.
"""
VIRTUAL = ("docker", "br-", "virbr", "lxcbr", "lxdbr", "podman", "vboxnet", "vmnet", "vEthernet")
"""How the names of interfaces for containers and virtual machines begin."""
_ANY_PORT = 9
_GLOBAL_IPV6 = IPv6Network("2000::/3")


class Network(msgspec.Struct, frozen=True):
    """An own address on a private network, and that network's broadcast address."""

    host: str
    broadcast: str
    prefix_bits: int = 24

    def contains(self, host: str) -> bool:
        """Return whether an IPv4 address is on this network."""
        return IPv4Address(host) in IPv4Interface((self.host, self.prefix_bits)).network


class Clocks(msgspec.Struct, frozen=True):
    """The readings of four clocks at one moment, in seconds."""

    loop: float
    """The clock of the event loop; on Linux it stops during sleep."""
    boot: float
    """A monotonic clock that runs during sleep."""
    wall: float
    """The wall clock, which users and time servers may set."""
    processor: float
    """The processor time that this process has used."""


def read_clocks() -> Clocks:
    """Read the four clocks."""
    return Clocks(time.monotonic(), since_boot_s(), time.time(), time.process_time())


class NetworkMonitor:
    """Polls clocks and routes, and reports changes."""

    def __init__(self, report: Callable[[Event], None], hosts: Callable[[], Iterable[str]]) -> None:
        """``hosts`` returns the IP addresses of the connected peers."""
        self._report = report
        self._hosts = hosts
        self._clocks = read_clocks()
        self._reported_offset_s = self._clocks.wall - self._clocks.loop
        """The wall clock's offset from the loop's clock, as the core knows it."""
        self._routes: dict[str, str] = {}
        """The last result of ``find_routes``."""
        self._is_online = True
        """What the core was last told. It begins as True, so an offline start is reported."""
        self._timer: asyncio.TimerHandle | None = None

    def start(self) -> None:
        """Record the routes, so that a change before the first check counts, and start polling."""
        self._routes = find_routes(())
        self._timer = asyncio.get_running_loop().call_later(limits.MONITOR_S, self._poll)

    def _poll(self) -> None:
        self._timer = asyncio.get_running_loop().call_later(limits.MONITOR_S, self._poll)
        self.check()

    def stop(self) -> None:
        """Stop polling."""
        if self._timer is not None:
            self._timer.cancel()

    def check(self) -> None:
        """Report what has changed since the last check."""
        before, self._clocks = self._clocks, read_clocks()
        self._compare_clocks(before, self._clocks)
        routes_before, self._routes = self._routes, find_routes(self._hosts())
        self._compare_routes(routes_before, self._routes)

    def _compare_clocks(self, before: Clocks, now: Clocks) -> None:
        offset_s = now.wall - now.loop
        # Compare with the reported offset, not the last one, so that small corrections add up.
        if abs(offset_s - self._reported_offset_s) >= limits.CLOCK_ERROR_S:
            self._reported_offset_s = offset_s
            self._report(events.ClockSet(offset_s * 1000))
        # In a paused virtual machine, only the wall clock shows the gap.
        passed_s = max(now.boot - before.boot, now.wall - before.wall)
        has_slept = passed_s - (now.loop - before.loop) >= limits.SUSPENDED_S_MIN
        # The loop's clock runs on while the process is stopped, and on Windows also during sleep.
        is_late = passed_s >= limits.MONITOR_S + limits.SUSPENDED_S_MIN
        # Work that fits into the time before the check was due does not explain why it is late.
        busy_s_min = max(limits.MONITOR_S, passed_s * limits.BUSY_SHARE_MIN)
        was_busy = now.processor - before.processor > busy_s_min
        if has_slept or (is_late and not was_busy):
            log.info("stood-still", seconds=round(passed_s))
            self._report(events.Resumed())

    def _compare_routes(self, before: dict[str, str], now: dict[str, str]) -> None:
        is_online = has_network(now)
        # A host that is new is only a new connection, not another network.
        has_changed = any(before.get(host, source) != source for host, source in now.items())
        if has_changed or is_online != self._is_online:
            self._is_online = is_online
            log.info("network-changed", online=is_online)
            self._report(events.NetworkChanged(is_online))


def find_routes(hosts: Iterable[str]) -> dict[str, str]:
    """Return the source address towards each host and the internet; "" if there is no route."""
    routes = {host: source_address(host) for host in (*WORLD, *hosts)}
    if not any(routes[host] for host in WORLD):
        routes[HERE] = " ".join(network.host for network in own_networks())
    return routes


def has_network(routes: dict[str, str]) -> bool:
    """Return whether there is a route to anywhere but this machine."""
    sources = (source for host, source in routes.items() if host != HERE and source)
    return bool(routes.get(HERE)) or not all(ip_address(source).is_loopback for source in sources)


def source_address(host: str, *, is_stable: bool = False) -> str:
    """Return the source address towards a host, or "" if there is no route.

    With ``is_stable``, a lasting IPv6 address is preferred to a temporary one.
    """
    family = socket.AF_INET6 if ":" in host else socket.AF_INET
    try:
        with socket.socket(family, socket.SOCK_DGRAM) as probe:
            if is_stable:
                prefer_stable_address(probe)
            # Connecting a datagram socket only asks the routing table.
            probe.connect((host, _ANY_PORT))
            return str(probe.getsockname()[0])
    except OSError:
        return ""


def local_ipv4() -> str:
    """Return the own IPv4 address to give to neighbours; "" if there is none.

    That is the address of the default route, and else one on a network without such a route. A
    phone prefers its Wi-Fi or hotspot, since its default route may be mobile data.
    """
    if features.HAS_MOBILE_DATA:
        return _first_own_host() or source_address(WORLD[0])
    return source_address(WORLD[0]) or _first_own_host()


def _first_own_host() -> str:
    return next((network.host for network in own_networks()), "")


def global_ipv6() -> str:
    """Return the own IPv6 address on the internet, one that lasts if there is one; or ""."""
    host = source_address(WORLD[1], is_stable=True)
    address = ip_address(host or "::")
    return host if address.is_global and address in _GLOBAL_IPV6 else ""


def own_networks() -> list[Network]:
    """Return the own addresses on private networks that support broadcast.

    That of the default route is first, and those of containers and virtual machines are last.
    """
    try:
        addresses = ipv4_addresses()
    except OSError as error:  # an interface disappeared during the call
        log.warning("lan-interfaces", reason=str(error))
        return []
    addresses.sort(key=lambda address: address.interface.startswith(VIRTUAL))
    default = source_address(WORLD[0])
    return sorted(find_networks(addresses), key=lambda network: network.host != default)


def find_networks(addresses: Iterable[InterfaceAddress]) -> list[Network]:
    """Return the private networks with broadcasts among some addresses, without loopback."""
    networks = []
    for address in addresses:
        if not address.can_broadcast:
            continue
        interface = IPv4Interface(f"{address.host}/{address.netmask}")
        subnet = interface.network
        # A network of /31 or /32 has no broadcast address.
        if interface.is_private and not interface.is_loopback and subnet.prefixlen <= 30:
            networks.append(Network(address.host, str(subnet.broadcast_address), subnet.prefixlen))
    return networks
