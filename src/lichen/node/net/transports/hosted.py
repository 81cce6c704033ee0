"""The route of a hosted peer, whose owner must not reach the host's machine or private network.

A name is checked at every dial, and exactly the checked IP addresses are dialled. A proxy resolves
names without reporting the result, so only onions and IP addresses are dialled through one.
"""

from lichen.feed.addresses import is_ip, is_onion_host, is_public
from lichen.gossip.connections.schedule import NO_WAY
from lichen.node.net.http import interface_addresses
from lichen.node.net.transports.route import NOT_PUBLIC, Route, Socket
from lichen.node.net.transports.socks import Proxy

NAME_UNCHECKED = "name-unchecked"
"""The failure reason for a name that only the host's proxy could resolve."""


class HostedRoute(Route):
    """Leads only to public hosts, and to none before ``change`` has told it the host's proxy."""

    def __init__(self, *, allows_loopback: bool) -> None:
        super().__init__()
        self._allows_loopback = allows_loopback
        self._knows_proxy = False

    def change(self, proxy: Proxy | None) -> None:
        """Use the host's proxy, or none."""
        self._knows_proxy = True
        if proxy != self.proxy:
            super().change(proxy)

    async def find(self, host: str, port: int) -> list[Socket]:
        """Return the sockets of a host if all are public. Raises OSError or ValueError."""
        own = interface_addresses()
        self._require_public(host, own)
        if not self._knows_proxy and is_public(host, own):
            raise OSError(NO_WAY)
        if self.proxy is not None and not (is_ip(host) or is_onion_host(host)):
            raise ValueError(NAME_UNCHECKED)
        sockets = await super().find(host, port)
        for each in sockets:
            self._require_public(each.target.sockaddr[0], own)
        return sockets

    def _require_public(self, host: str, own: set[str]) -> None:
        if "%" in host or not is_public(host, own, allows_loopback=self._allows_loopback):
            raise ValueError(NOT_PUBLIC)
