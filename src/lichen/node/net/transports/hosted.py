"""The route of a hosted peer, whose owner must not reach the host's machine or private network.

A *host* runs the peers of its members on its own computer. Such a peer opens its outgoing
connections through this ``Route``, for example to use an invite. It must also use the host's proxy,
which it learns only when it is linked to the host's peer.

A name can resolve differently later. So it is checked at every dial, and exactly the checked IP
addresses are dialled. A proxy resolves names without reporting the result, so only onions and IP
addresses are dialled through one.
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
        """``allows_loopback`` also permits this machine's loopback addresses, for trials."""
        super().__init__()
        self._allows_loopback = allows_loopback
        self._knows_proxy = False

    def change(self, proxy: Proxy | None) -> None:
        """Use the host's proxy, or none."""
        self._knows_proxy = True
        if proxy != self.proxy:  # a change closes the links that were dialled before
            super().change(proxy)

    async def find(self, host: str, port: int) -> list[Socket]:
        """Return the sockets of a host name or IP address, if all are public.

        Raises OSError or ValueError, with the failure reason as its message.
        """
        own_addresses = interface_addresses()
        self._require_public(host, own_addresses)
        # A direct dial could bypass the host's proxy. ``NO_WAY`` means "no network here", so the
        # dial is repeated later and does not count against the peer. Allowed loopback need not
        # wait.
        if not self._knows_proxy and is_public(host, own_addresses):
            raise OSError(NO_WAY)
        if self.proxy is not None and not (is_ip(host) or is_onion_host(host)):
            raise ValueError(NAME_UNCHECKED)
        sockets = await super().find(host, port)
        for sock in sockets:
            self._require_public(sock.target.sockaddr[0], own_addresses)
        return sockets

    def _require_public(self, host: str, own_addresses: set[str]) -> None:
        # "%" begins an IPv6 zone, which names an interface of this machine.
        if "%" in host or not is_public(host, own_addresses, allows_loopback=self._allows_loopback):
            raise ValueError(NOT_PUBLIC)
