"""What no socket reports: that this machine slept, or that its networks changed.

After either, connections may be dead without having been closed. So ``NetworkMonitor`` tells the
core (``gossip.Node``), which then probes them. It also reports when the wall clock was set.

Every two seconds the monitor compares the clocks, and asks the routing table for the *source
address*, the own address that it would use, towards the internet and each connected peer. This
sends no packets.

A check is late after sleep, after the process was stopped, and after a long turn of the event loop.
Only the first two give a reason to doubt the connections. A long turn differs in using the
processor.
"""

import asyncio
import time
from collections.abc import Callable, Iterable
from ipaddress import ip_address

import msgspec

from lichen.gossip import events
from lichen.gossip.events import Event
from lichen.node.logs import log
from lichen.node.net.own_addresses import WORLD, own_networks, source_address
from lichen.node.runtime import limits
from lichen.system.clocks import since_boot_s

HERE = "here"
"""The key in the routes under which the own addresses on local networks are listed.

It is present only if there is no route to the internet, as on a Wi-Fi without a router.
"""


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
