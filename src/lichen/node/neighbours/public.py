"""The route for addresses from untrusted sources, which leads only to public hosts.

Somebody who announces a pub, sends their address or names a site could otherwise make this peer
contact something on its own machine or network. A ``PublicRoute`` wraps the peer's ``Route``, which
opens the sockets and applies the proxy.

A name can resolve differently later. So it is checked at every dial, and exactly the checked IP
addresses are dialled.

A peer that listens only on loopback is *confined*: it dials no outside host through this route,
unless ``may_confine`` is False. Loopback itself is refused on any peer, unless it was allowed for
trials (``allows_loopback``).
"""

from functools import lru_cache
from ipaddress import ip_address

from lichen.feed.addresses import WEB_PORTS, NetAddress, is_ip, is_onion_host, is_public
from lichen.node.net.http import interface_addresses
from lichen.node.net.transports.route import NOT_PUBLIC, Route, Socket
from lichen.node.runtime.home import Settings

PORT_MIN = 1024  # lower ports, except those of the web, belong to other services such as mail
HOSTS_KEPT_MAX = 4096  # cached results: many people name the same few pubs

_RESERVED = (".invalid", ".test", ".example", ".example.com", ".example.net", ".example.org")
"""Names of tests and examples (RFC 2606). Generated logs use them."""


def is_loopback(host: str) -> bool:
    """Return whether a host is this machine, without resolving it."""
    return ip_address(host).is_loopback if is_ip(host) else host.lower() == "localhost"


@lru_cache(HOSTS_KEPT_MAX)
def _may_try(host: str, *, is_confined: bool, allows_loopback: bool, has_proxy: bool) -> bool:
    """Return whether a host is allowed, as far as that can be told without resolving it."""
    if is_loopback(host):
        return allows_loopback
    has_ipv6_zone = "%" in host  # names an interface of this machine
    if is_confined or has_ipv6_zone or f".{host.lower().rstrip('.')}".endswith(_RESERVED):
        return False
    # A proxy resolves names itself and does not report the result. So with one, the only names
    # allowed are onions, which exist only within Tor. Without one, onions are refused.
    can_be_checked = is_ip(host) or is_onion_host(host) == has_proxy
    # This machine's own addresses can change, so ``find`` checks those, outside the cache.
    return can_be_checked and is_public(host, set(), allows_loopback=allows_loopback)


class PublicRoute(Route):
    """A peer's route without private hosts, or without any if the peer listens only on loopback."""

    def __init__(self, route: Route, settings: Settings, *, may_confine: bool = True) -> None:
        """With ``may_confine`` False, public hosts are dialled wherever the peer listens."""
        super().__init__()
        self._route = route
        self._is_confined = may_confine and is_loopback(settings.host)
        self._allows_loopback = settings.allows_loopback

    @property
    def leads_nowhere(self) -> bool:
        """Return whether every host is refused."""
        return self._is_confined and not self._allows_loopback

    def reaches(self, address: NetAddress) -> bool:
        """Return whether an address is allowed, without resolving it."""
        return self._route.reaches(address) and self._admits(address.host, address.port)

    def _admits(self, host: str, port: int) -> bool:
        return (port >= PORT_MIN or port in WEB_PORTS.values()) and _may_try(
            host,
            is_confined=self._is_confined,
            allows_loopback=self._allows_loopback,
            has_proxy=self._route.proxy is not None,
        )

    async def find(self, host: str, port: int) -> list[Socket]:
        """Return the sockets of a host if all are public. Raises OSError or ValueError."""
        if not self._admits(host, port):
            raise ValueError(NOT_PUBLIC)
        sockets = await self._route.find(host, port)
        own_addresses = interface_addresses()
        for sock in sockets:
            target = sock.target.sockaddr[0]
            if not is_public(target, own_addresses, allows_loopback=self._allows_loopback):
                raise ValueError(NOT_PUBLIC)
        return sockets
