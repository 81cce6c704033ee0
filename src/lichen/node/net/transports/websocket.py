"""The WebSocket transport of ssb-ws: ``ws://HOST[:PORT][/PATH]``, and the same with ``wss``.

It carries the same handshake and encryption as TCP does, and can pass through web servers. A
circle's computers use it to dial a host's *site*, the web address at which it serves phones.
``frames.py`` has the framing, and is imported late because that is slow.

The listener supports only ``ws``; ``wss`` needs a reverse proxy in front of it.
"""

import asyncio
import ssl
from collections.abc import Callable, Mapping
from functools import partial
from typing import NamedTuple

from lichen.feed.addresses import WEB_PORTS, NetAddress, join_host
from lichen.feed.hosts import local_host
from lichen.feed.sites import PATH as SITE_PATH
from lichen.node.net.listening import peer_timeout
from lichen.node.net.transports.route import Route, Socket, tls_context, unchecked_tls
from lichen.node.net.transports.transport import Listener, Transport, net_over
from lichen.node.runtime import limits
from lichen.words import N_


class WebSocket(NamedTuple):
    """A WebSocket endpoint on top of a TCP endpoint."""

    below: Socket
    address: NetAddress
    headers: Mapping[str, str] = {}
    """Further headers for the request to upgrade."""

    async def connect[AnyProtocol: asyncio.BaseProtocol](
        self, begin: Callable[[], AnyProtocol | None]
    ) -> AnyProtocol | None:
        """Connect, and attach the protocol of ``begin`` once the server has accepted the upgrade.

        If ``begin`` returns None, hang up and return None. Raises OSError.
        """
        from lichen.node.net.transports.frames import ClientFrames  # noqa: PLC0415 (slow)

        host = self.address.host
        port = self.address.port
        scheme = self.address.transport
        context = await self._tls_context() if scheme == "wss" else None
        authority = join_host(host, port).removesuffix(f":{WEB_PORTS[scheme]}")
        frames = ClientFrames(authority, self.address.path or "/", self.headers)
        sock = await self.below.open()
        protocol = None
        async with peer_timeout(limits.HANDSHAKE_S_MAX):
            await asyncio.get_running_loop().create_connection(
                lambda: frames,
                sock=sock,
                ssl=context,
                server_hostname=host.rstrip(".") if context else None,
            )
            try:
                await frames.opened()
                self.below.require_current()  # the proxy may have changed meanwhile
                protocol = self.below.route.track(begin())
            finally:
                if protocol is None:  # also after an error or a cancellation
                    frames.abort()
        if protocol is not None:
            frames.attach(protocol)
        return protocol

    async def _tls_context(self) -> ssl.SSLContext:
        # A site on a Wi-Fi signs its own certificate. The secret handshake proves the peer's key
        # before this side says who it is, so another server at that address learns nothing.
        if self.address.path == SITE_PATH and local_host(self.address.host):
            return unchecked_tls()
        return await tls_context()


class WebSocketListener(Listener):
    """Listens for WebSocket connections."""

    kind = "ws"
    if_taken = if_unusable = N_("Choose another --ws-port (above 1024).")

    async def open(
        self, new_protocol: Callable[[], asyncio.BaseProtocol], host: str, port: int
    ) -> None:
        """Listen, with the framing between each socket and its protocol. Raises ApiError."""
        from lichen.node.net.transports.frames import ServerFrames  # noqa: PLC0415 (slow)

        await super().open(lambda: ServerFrames(new_protocol()), host, port)


def websocket_over(route: Route, headers: Mapping[str, str] | None = None) -> Transport:
    """Return the transport of a peer that has this route. It dials with the extra ``headers``.

    It listens only if the setting ``ws_port`` is not None.
    """
    tcp = net_over(route, WEB_PORTS, partial(WebSocket, headers=headers or {}))
    return Transport(tcp.dials, tcp.look_up, WebSocketListener, lambda settings: settings.ws_port)
