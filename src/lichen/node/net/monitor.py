"""Notices what no socket tells: that this machine slept, or has another network than before.

Every two seconds the clocks are compared, and the system is asked from which own address it would
reach the world and each connected peer. Nothing is sent for that. The core is told what has
changed, and decides what follows.
"""

import asyncio
import socket
import time
from collections.abc import Callable, Iterable
from ipaddress import ip_address

import msgspec

from lichen.gossip import events
from lichen.gossip.events import Event
from lichen.node import limits
from lichen.node.logs import log
from lichen.node.net.interfaces import own_networks

WORLD = ("192.0.2.1", "2001:db8::1")
"""Addresses that belong to nobody (RFC 5737, RFC 3849) stand for all that are far away."""
HERE = "here"
"""Stands for the networks of this machine, which count when there is no way to the world."""
_ANY_PORT = 9
_BOOT_CLOCK = getattr(time, "CLOCK_BOOTTIME", time.CLOCK_MONOTONIC)
"""A clock that goes on while the machine sleeps; on macOS the monotonic one does."""


class Clocks(msgspec.Struct, frozen=True):
    """What three clocks show at one moment, in seconds."""

    loop: float
    """The clock of the event loop; on Linux it stands still while the machine sleeps."""
    boot: float
    """The same, but it goes on."""
    wall: float
    """The time of day, which people and time servers may set."""


def read_clocks() -> Clocks:
    """Return what the clocks show."""
    return Clocks(time.monotonic(), time.clock_gettime(_BOOT_CLOCK), time.time())


class NetworkMonitor:
    """Looks at clocks and routes, and tells what has changed since the last time."""

    def __init__(self, tell: Callable[[Event], None], hosts: Callable[[], Iterable[str]]) -> None:
        """``hosts`` returns the IP addresses of the connected peers."""
        self._tell = tell
        self._hosts = hosts
        self._clocks = read_clocks()
        self._known_s = self._clocks.wall - self._clocks.loop
        """The wall clock at second 0 of the loop's, as the core knows it."""
        self._ways: dict[str, str] = {}
        self._is_online = True
        self._timer: asyncio.TimerHandle | None = None

    def start(self) -> None:
        """Note the routes, so that a change before the first look counts, and look regularly."""
        self._ways = find_ways(())
        self._arm()

    def _arm(self) -> None:
        self._timer = asyncio.get_running_loop().call_later(limits.WATCH_S, self._look_again)

    def _look_again(self) -> None:
        self._arm()
        self.look()

    def stop(self) -> None:
        """Look no longer."""
        if self._timer is not None:
            self._timer.cancel()

    def look(self) -> None:
        """Tell what has changed."""
        before, self._clocks = self._clocks, read_clocks()
        self._compare_clocks(before, self._clocks)
        ways, self._ways = self._ways, find_ways(self._hosts())
        self._compare_ways(ways, self._ways)

    def _compare_clocks(self, before: Clocks, now: Clocks) -> None:
        start_s = now.wall - now.loop
        if abs(start_s - self._known_s) >= limits.CLOCK_ERROR_S:
            self._known_s = start_s
            self._tell(events.ClockSet(start_s * 1000))
        # A virtual machine that was stopped learns of it from the time of day alone.
        passed_s = max(now.boot - before.boot, now.wall - before.wall)
        if passed_s >= limits.WATCH_S + limits.STANDSTILL_S:
            log.info("stood-still", seconds=round(passed_s))
            self._tell(events.Resumed())

    def _compare_ways(self, before: dict[str, str], now: dict[str, str]) -> None:
        is_online = has_network(now)
        has_changed = any(before.get(host, way) != way for host, way in now.items())
        if has_changed or is_online != self._is_online:
            self._is_online = is_online
            log.info("network-changed", online=is_online)
            self._tell(events.NetworkChanged(is_online))


def find_ways(hosts: Iterable[str]) -> dict[str, str]:
    """Return from which own address each host would be reached, and the world; empty: no way."""
    ways = {host: way_to(host) for host in (*WORLD, *hosts)}
    if not any(ways[host] for host in WORLD):
        ways[HERE] = " ".join(network.host for network in own_networks())
    return ways


def has_network(ways: dict[str, str]) -> bool:
    """Tell whether there is a way to anywhere but this machine itself."""
    own = (way for host, way in ways.items() if host != HERE and way)
    return bool(ways.get(HERE)) or not all(ip_address(way).is_loopback for way in own)


def way_to(host: str) -> str:
    """Return from which own address a host would be reached, empty if there is no way."""
    family = socket.AF_INET6 if ":" in host else socket.AF_INET
    try:
        with socket.socket(family, socket.SOCK_DGRAM) as probe:
            # Connecting a datagram socket only asks the routing table.
            probe.connect((host, _ANY_PORT))
            return str(probe.getsockname()[0])
    except OSError:
        return ""
