"""Opens every outgoing TCP connection, directly or through the proxy.

Each peer has one ``Route``, from which its transports and its HTTP client get their sockets, so
that none can go around the owner's SOCKS5 proxy. ``Route.find`` turns a host into ``Socket``s,
which are endpoints that can be opened, not connections yet. Subclasses restrict the hosts.

With a proxy, nothing but the proxy is resolved or dialled, even if it does not work. A ``.onion``
name is never resolved: it exists only within Tor, and a DNS query would reveal whom we are looking
for (RFC 7686). It goes to the Tor that has our own onion service, or else to the proxy.

The messages of errors are *reasons*, slugs that ``failures.py`` describes. ``MaybeDeniedError``
means that macOS may have denied access to the local network.
"""

import asyncio
import os
import socket
import ssl
from collections.abc import Callable, Sequence
from concurrent.futures import Future
from contextlib import suppress
from functools import lru_cache
from itertools import chain, zip_longest
from threading import Thread
from typing import Any, NamedTuple, Protocol
from weakref import WeakSet

from lichen.feed.addresses import NetAddress, is_ip, is_onion_host, join_host
from lichen.node.net.links import Link
from lichen.node.net.listening import peer_timeout
from lichen.node.net.transports.socks import Proxy, ProxyError, ask_for, greet
from lichen.node.runtime import limits
from lichen.system import sockets
from lichen.system.local_network import MaybeDeniedError, may_be_denial
from lichen.system.sockets import client_tls

GREETING_S_MAX = 5.0  # a proxy answers its greeting without asking anybody else
PROXIED_S_MAX = 25.0  # Tor has to build circuits first: as long as a whole dial may take

NEEDS_TOR = "needs-tor"
"""The failure reason for an address that has only onion names."""
NOT_PUBLIC = "not-public"
"""The failure reason for a host that is this machine or in a private network."""
PROXY_CHANGED = "proxy-changed"
"""The reason for a link or a dial that was begun with another proxy setting."""
FROM_ONION = "onion"
"""The address of a link that came in through the own onion service."""


class Endpoint(Protocol):
    """Something that can be dialled; an address may resolve to several."""

    async def connect[AnyProtocol: asyncio.BaseProtocol](
        self, begin: Callable[[], AnyProtocol | None]
    ) -> AnyProtocol | None:
        """Connect, attach the protocol that ``begin`` returns, and return it. Raises OSError.

        ``begin`` is called once the connection is open. If it returns None, as when another
        endpoint has answered first, the connection is closed again.
        """


class Route:
    """How one peer reaches other hosts: directly, or through its proxy."""

    def __init__(self) -> None:
        self.proxy: Proxy | None = None
        self.tor: Proxy | None = None
        """The SOCKS port of the Tor that has our onion service; only for onion names."""
        self.watchers: list[Callable[[], None]] = []
        """Called after the proxy has changed."""
        self._links: WeakSet[Link] = WeakSet()
        """The links that were dialled through this route."""

    @property
    def proxy_address(self) -> str | None:
        """Return the proxy's address for display, without user name and password; None if unset."""
        if self.proxy is None:
            return None
        return f"socks5://{join_host(self.proxy.host, self.proxy.port)}"

    def change(self, proxy: Proxy | None) -> None:
        """Switch the proxy, and close the links that were dialled before."""
        self.proxy = proxy
        for link in list(self._links):
            link.abort(PROXY_CHANGED)
        for watcher in self.watchers:
            watcher()

    def track[AnyProtocol: asyncio.BaseProtocol](
        self, protocol: AnyProtocol | None
    ) -> AnyProtocol | None:
        """Remember a dialled link, so that ``change`` closes it; return the argument."""
        if isinstance(protocol, Link):
            self._links.add(protocol)
        return protocol

    def proxy_for(self, host: str) -> Proxy | None:
        """Return the proxy through which a host is dialled, if any."""
        return self.tor if self.tor is not None and is_onion_host(host) else self.proxy

    def reaches(self, address: NetAddress) -> bool:
        """Return whether an address can be dialled now: an onion needs Tor or a proxy."""
        return self.proxy_for(address.host) is not None or not address.is_onion

    async def find(self, host: str, port: int) -> list[Socket]:
        """Return the sockets that lead to a host. Raises OSError or ValueError."""
        if (proxy := self.proxy_for(host)) is not None:
            return [Socket(self, proxy, SocketAddress(socket.AF_UNSPEC, (host, port)))]
        return [Socket(self, None, address) for address in await _look_up(host, port)]


class SocketAddress(NamedTuple):
    """An address family and a socket address, as ``getaddrinfo`` returns them."""

    family: int
    sockaddr: tuple[Any, ...]

    async def open(self) -> socket.socket:
        """Return a socket that is connected directly. Raises OSError."""
        sock = socket.socket(self.family, socket.SOCK_STREAM, socket.IPPROTO_TCP)
        try:
            sock.setblocking(False)
            async with peer_timeout(limits.DIAL_S_MAX):
                await sockets.connect(sock, self.sockaddr)
        except BaseException as error:
            sock.close()
            if isinstance(error, OSError) and may_be_denial(error, self.sockaddr[0]):
                raise MaybeDeniedError(*error.args) from error
            raise
        return sock


class Socket(NamedTuple):
    """A TCP endpoint, valid until the route's proxy changes."""

    route: Route
    proxy: Proxy | None
    """The proxy to go through, or None for a direct connection."""
    target: SocketAddress
    """The address to reach. With a proxy it is the unresolved host and the port."""

    def require_current(self) -> None:
        """Raise OSError if the proxy was changed meanwhile."""
        if self.proxy != self.route.proxy_for(self.target.sockaddr[0]):
            raise ProxyError(PROXY_CHANGED)

    async def open(self) -> socket.socket:
        """Return a socket that is connected with the target. Raises OSError."""
        self.require_current()
        sock = await (self.target.open() if self.proxy is None else open_proxy(self.proxy))
        try:
            if self.proxy is not None:
                async with peer_timeout(PROXIED_S_MAX):
                    await ask_for(sock, *self.target.sockaddr)
            self.require_current()  # the proxy may have changed while we were connecting
        except BaseException:
            sock.close()
            raise
        return sock

    async def connect[AnyProtocol: asyncio.BaseProtocol](
        self, begin: Callable[[], AnyProtocol | None]
    ) -> AnyProtocol | None:
        """Connect, and attach the protocol that ``begin`` returns; hang up if that is None."""
        try:
            sock = await self.open()
        except ProxyError as error:
            if self.proxy == self.route.proxy or not is_onion_host(self.target.sockaddr[0]):
                raise
            # The dial went through the Tor of our onion service. The user has set no such proxy,
            # so the reason must not speak of one.
            raise ProxyError("tor-failed") from error
        protocol = self.route.track(begin())
        if protocol is None:
            sock.close()
        else:
            await asyncio.get_running_loop().create_connection(lambda: protocol, sock=sock)
        return protocol


async def open_proxy(proxy: Proxy) -> socket.socket:
    """Return a socket to a proxy that is ready for a request. Raises ``ProxyError``."""
    try:
        async with peer_timeout(GREETING_S_MAX):
            sock = await open_any(await _look_up(proxy.host, proxy.port))
            try:
                await greet(sock, proxy)
            except BaseException:
                sock.close()
                raise
    except ProxyError:
        raise
    except MaybeDeniedError as error:
        raise ProxyError("proxy-maybe-denied") from error
    except (OSError, ValueError) as error:
        raise ProxyError("proxy-unreachable") from error
    return sock


async def open_any(
    targets: Sequence[SocketAddress | Socket], timeout_s: float | None = None
) -> socket.socket:
    """Try the targets in turn, and return a socket to the first that connects.

    Each but the last gets at most ``timeout_s``. If all fail, the last one's OSError is raised.
    """
    for target in targets[:-1]:
        with suppress(OSError):
            async with peer_timeout(timeout_s):
                return await target.open()
    return await targets[-1].open()


async def _look_up(host: str, port: int) -> list[SocketAddress]:
    """Resolve a host to its socket addresses, alternating between IPv6 and IPv4.

    A name is resolved in a daemon thread of its own. In the shared pool, unanswered queries would
    block other work and the exit of the process.
    """
    if is_onion_host(host):
        raise ValueError(NEEDS_TOR)
    if is_ip(host):  # needs no query
        return _getaddrinfo(host, port)
    answer: Future[list[SocketAddress]] = Future()
    answer.set_running_or_notify_cancel()  # the query cannot be cancelled

    def ask() -> None:
        try:
            answer.set_result(_getaddrinfo(host, port))
        except (OSError, ValueError) as error:
            answer.set_exception(error)

    Thread(target=ask, name="look-up", daemon=True).start()
    try:
        return await asyncio.wrap_future(answer)
    except OSError as error:
        if may_be_denial(error, host):
            raise MaybeDeniedError(*error.args) from error
        raise


def _getaddrinfo(host: str, port: int) -> list[SocketAddress]:
    """Resolve a host, blocking. The families alternate, in case one of them is broken."""
    infos = socket.getaddrinfo(host, port, type=socket.SOCK_STREAM)
    addresses = [SocketAddress(family, sockaddr) for family, _, _, _, sockaddr in infos]
    preferred = [address for address in addresses if address.family == addresses[0].family]
    others = [address for address in addresses if address.family != addresses[0].family]
    return [address for address in chain(*zip_longest(preferred, others)) if address is not None]


def unchecked_tls() -> ssl.SSLContext:
    """Return a context that accepts any certificate. The caller must identify the server itself.

    A site on a Wi-Fi has a self-signed certificate, for which no authority vouches.
    """
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    return context


async def tls_context() -> ssl.SSLContext:
    """Return the system's default context. Reading its certificates is slow, so it is cached."""
    locations = os.environ.get("SSL_CERT_FILE"), os.environ.get("SSL_CERT_DIR")
    return await asyncio.to_thread(_context_for, locations)


@lru_cache(maxsize=1)
def _context_for(_locations: tuple[str | None, str | None]) -> ssl.SSLContext:
    """Create the context. The argument is only the cache's key, so that a change takes effect."""
    return client_tls()
