"""The open connections of a listener for the network, and which of them gives way to a new one.

A connection is a stranger's until it carries a signed-in request. The two kinds have separate
limits, so strangers displace only each other. Within a kind, whoever has the most loses the oldest.
"""

import asyncio
import socket
from collections import Counter
from collections.abc import Callable, Coroutine
from ipaddress import IPv6Address, ip_address, ip_network
from operator import countOf
from time import monotonic

from lichen.web import limits

TICK_S = 0.5

Serve = Callable[["Connection"], Coroutine[None, None, None]]


class Connection:
    """An accepted socket, with the visitor's IP address and the task that serves it."""

    __slots__ = ("ip", "pool", "since_s", "socket", "task", "transport")

    def __init__(self, pool: ConnectionPool, accepted: socket.socket, ip: str) -> None:
        self.pool = pool
        self.socket = accepted
        self.ip = ip
        self.since_s = monotonic()
        self.transport: asyncio.Transport | None = None
        """What HTTP is spoken on, once TLS is set up."""
        self.task = asyncio.create_task(pool.serve(self))


class ConnectionPool:
    """Runs ``serve`` for each connection, and cancels it if the connection must give way."""

    def __init__(self, serve: Serve, *, is_proxied: bool = False) -> None:
        """With ``is_proxied``, all limits are higher, because a proxy may speak HTTP/2."""
        self.serve = serve
        self._factor = limits.PROXY_FACTOR if is_proxied else 1
        self._strangers: dict[Connection, str] = {}
        """With the network of each, the oldest first."""
        self._known: dict[Connection, str] = {}
        """With who uses each, the least recently used first."""
        self._requests: dict[asyncio.Task[object], str] = {}

    def add(self, accepted: socket.socket, ip: str) -> None:
        """Serve a socket, and close it in the end."""
        ip, network = parse_visitor(ip)
        connection = Connection(self, accepted, ip)
        connection.task.add_done_callback(lambda _task: self._release(connection))
        self._strangers[connection] = network
        if len(self._strangers) > limits.CONNECTIONS_MAX * self._factor:
            _close_one(self._strangers)

    def _release(self, connection: Connection) -> None:
        self._strangers.pop(connection, None)
        self._known.pop(connection, None)
        connection.socket.close()

    def mark_known(self, connection: Connection, who: str) -> bool:
        """Count a connection and the running task as somebody's. Return whether it may go on."""
        if connection in self._strangers or connection in self._known:
            self._strangers.pop(connection, None)
            self._known.pop(connection, None)
            self._known[connection] = who
            own = countOf(self._known.values(), who)
            has_too_many = own > limits.CONNECTIONS_EACH_MAX * self._factor
            if has_too_many or len(self._known) > limits.CONNECTIONS_KNOWN_MAX * self._factor:
                _close_one(self._known)
        request = asyncio.current_task()
        if request is not None and request not in self._requests:
            if countOf(self._requests.values(), who) >= limits.REQUESTS_EACH_MAX * self._factor:
                return False
            self._requests[request] = who
            request.add_done_callback(self._requests.pop)
        return True

    async def wait_for_space(self) -> None:
        """Return when a stranger's connection is free. One that has had its time is closed."""
        while len(self._strangers) >= limits.CONNECTIONS_MAX * self._factor:
            oldest = next(iter(self._strangers))
            if monotonic() - oldest.since_s > limits.CROWDED_S_MAX:
                oldest.task.cancel()
            tasks = [each.task for each in self._strangers]
            await asyncio.wait(tasks, timeout=TICK_S, return_when=asyncio.FIRST_COMPLETED)

    async def aclose(self) -> None:
        """Close all connections."""
        if tasks := [each.task for each in (*self._strangers, *self._known)]:
            for task in tasks:
                task.cancel()
            await asyncio.wait(tasks)


def _close_one(owners: dict[Connection, str]) -> None:
    """Close the first connection of whoever has the most. What one browser needs is not many."""
    counts = Counter(owners.values())
    chosen = max(owners, key=lambda each: max(counts[owners[each]], limits.CONNECTIONS_USUAL))
    del owners[chosen]
    chosen.task.cancel()


def parse_visitor(ip: str) -> tuple[str, str]:
    """Return an address in its usual form, and its network: with IPv6, a visitor has a /64."""
    try:
        address = ip_address(ip.partition("%")[0])
    except ValueError:
        return "", ""
    if not isinstance(address, IPv6Address):
        return ip, ip
    if address.ipv4_mapped:
        return str(address.ipv4_mapped), str(address.ipv4_mapped)
    return str(address), str(ip_network((address, 64), strict=False))
