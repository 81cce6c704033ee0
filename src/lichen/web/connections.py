"""The open connections of a listener for the network, and which of them gives way to a new one.

Anybody can connect to such a listener, and a flood of connections must not lock out the people who
use it. So a connection is a *stranger's* until it carries a signed-in request, and *known* from
then on. The two kinds have separate limits, so strangers displace only each other.

Over a limit, one connection of that kind is closed: the oldest or least recently used of whoever
has the most. Strangers are told apart by their network, and the others by a text ``who``, such as
the id of a paired device.

``listeners.py`` accepts the sockets, adds them to a ``ConnectionPool``, and speaks HTTP on them.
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
"""The pause before a listener that cannot take a connection looks again."""

Serve = Callable[["Connection"], Coroutine[None, None, None]]


class Connection:
    """An accepted socket, with the visitor's IP address and the task that serves it.

    Cancelling the task closes the connection.
    """

    __slots__ = ("ip", "pool", "since_s", "socket", "task", "transport")

    def __init__(self, pool: ConnectionPool, accepted: socket.socket, ip: str) -> None:
        self.pool = pool
        self.socket = accepted
        self.ip = ip
        self.since_s = monotonic()
        self.transport: asyncio.Transport | None = None
        """The transport that carries HTTP, above any TLS. None until that is set up."""
        self.task = asyncio.create_task(pool.serve(self))


class ConnectionPool:
    """Runs ``serve`` for each connection, and cancels it if the connection must give way."""

    def __init__(self, serve: Serve, *, is_proxied: bool = False) -> None:
        """``is_proxied`` raises the limits, for a listener behind a reverse proxy.

        A browser may send hundreds of requests to the proxy at once over HTTP/2, and the proxy
        opens a connection for each.
        """
        self.serve = serve
        self._factor = limits.PROXY_FACTOR if is_proxied else 1
        self._strangers: dict[Connection, str] = {}
        """The network of each stranger's connection, the oldest connection first."""
        self._known: dict[Connection, str] = {}
        """Who uses each known connection, the least recently used connection first."""
        self._requests: dict[asyncio.Task[object], str] = {}
        """Who has sent each signed-in request that is running. It can outlive its connection."""

    def add(self, accepted: socket.socket, ip: str) -> None:
        """Serve a socket as a stranger's, and close it in the end. It may displace another."""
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
        """Count a connection, and the request that the running task answers, as those of ``who``.

        Return False if ``who`` has too many requests running. The caller should then refuse this
        one.
        """
        # A connection that is in neither has ended or been displaced, and must not come back.
        if connection in self._strangers or connection in self._known:
            self._strangers.pop(connection, None)
            # Removing it first moves it to the end, as the most recently used.
            self._known.pop(connection, None)
            self._known[connection] = who
            connection_count = countOf(self._known.values(), who)
            has_too_many = connection_count > limits.CONNECTIONS_EACH_MAX * self._factor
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
        """Return once the strangers' connections are below their limit.

        Meanwhile the oldest is closed when it is older than ``CROWDED_S_MAX``, so that idle
        connections cannot keep others waiting.
        """
        while len(self._strangers) >= limits.CONNECTIONS_MAX * self._factor:
            oldest = next(iter(self._strangers))
            if monotonic() - oldest.since_s > limits.CROWDED_S_MAX:
                oldest.task.cancel()
            tasks = [connection.task for connection in self._strangers]
            await asyncio.wait(tasks, timeout=TICK_S, return_when=asyncio.FIRST_COMPLETED)

    async def aclose(self) -> None:
        """Close all connections."""
        if tasks := [connection.task for connection in (*self._strangers, *self._known)]:
            for task in tasks:
                task.cancel()
            await asyncio.wait(tasks)


def _close_one(owners: dict[Connection, str]) -> None:
    """Close the first connection of whoever has the most, and remove it from ``owners``.

    Counts of up to ``CONNECTIONS_USUAL``, which one browser needs, are treated as equal. If nobody
    has more, the first connection of all is closed.
    """
    counts = Counter(owners.values())
    displaced = max(
        owners, key=lambda connection: max(counts[owners[connection]], limits.CONNECTIONS_USUAL)
    )
    del owners[displaced]
    displaced.task.cancel()


def parse_visitor(ip: str) -> tuple[str, str]:
    """Return an IP address in its usual form, and its network; two empty texts if it is none.

    The network of an IPv4 address is that address. With IPv6 it is the /64, since one visitor can
    use any address in that.
    """
    try:
        address = ip_address(ip.partition("%")[0])
    except ValueError:
        return "", ""
    if not isinstance(address, IPv6Address):
        return ip, ip
    # A socket for both versions reports an IPv4 visitor like this.
    if address.ipv4_mapped:
        return str(address.ipv4_mapped), str(address.ipv4_mapped)
    return str(address), str(ip_network((address, 64), strict=False))
