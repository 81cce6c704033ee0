"""Listening sockets: one per transport for peers, and one for the user's programs.

Each connection becomes a ``Link``, whose *owner* handles its calls. A peer's link belongs to the
shell, which passes it to replication. A program's link gets a session of the local API instead. A
program comes through the local socket (``local.py``), or to the peers' port with the owner's own
key, as programs written for ssb-server do.

``Service`` opens the listeners. A hosted member's peer has none. Its host's peer reaches it within
their common process.
"""

import asyncio
from collections.abc import Callable
from weakref import WeakSet

from lichen.node.net import local
from lichen.node.net.links import Link, LinkOwner
from lichen.node.net.transports.transport import Listener
from lichen.node.runtime.context import Context
from lichen.system.files import remove_file
from lichen.system.sockets import survive_resets


class Listeners:
    """The listening sockets of one peer."""

    def __init__(self, context: Context, new_session: Callable[[], LinkOwner]) -> None:
        """``new_session`` returns the session of the local API for one more program."""
        self._context = context
        self._listeners: list[Listener] = []
        self._program_server: asyncio.Server | None = None
        self._programs: WeakSet[Link] = WeakSet()
        self._is_closed = False
        self._new_session = new_session

    async def open(self) -> None:
        """Listen, unless the peer is hosted. Raises ApiError if a port is in use."""
        if self._context.settings.hosted:
            return
        survive_resets()  # on Windows, a client's reset could otherwise close a listener
        self._context.shell.accept_local = self._accept_own
        settings = self._context.settings
        for transport in self._context.shell.transports:
            port = transport.port_of(settings)
            if transport.make_listener is not None and port is not None:
                listener = transport.make_listener()
                self._listeners.append(listener)  # first, so that it is closed if ``open`` fails
                await listener.open(self._new_peer, settings.host, port)
        home = self._context.home
        identity = self._context.keyring.identity
        self._program_server = await local.listen(home, identity, self._accept_program)

    async def close(self) -> None:
        """Stop listening, and close the connections of local programs."""
        self._is_closed = True
        for listener in self._listeners:
            listener.close()
        for link in list(self._programs):
            link.close("stopping")
        try:
            remove_file(self._context.home.socket)
            # asyncio leaks a connection if its server closes while it is being accepted. No new
            # one arrives now, and accepting takes up to three turns of the event loop.
            for _ in range(3):
                await asyncio.sleep(0)
        finally:
            if self._program_server is not None:
                self._program_server.close()

    @property
    def port(self) -> int:
        """Return the port of the first listener, or 0 before it is open."""
        return next((listener.port for listener in self._listeners), 0)

    def is_reached_at(self, host: str) -> bool:
        """Return whether peers can connect at an own IPv4 address."""
        return any(listener.is_reached_at(host) for listener in self._listeners)

    def addresses(self) -> list[str]:
        """Return the multiserver addresses at which this peer can be reached, nearest first."""
        own_id = self._context.keyring.id
        return [address for listener in self._listeners for address in listener.addresses(own_id)]

    def _new_peer(self) -> asyncio.BaseProtocol:
        """Return the protocol for an incoming connection on a port for peers."""
        shell = self._context.shell
        if self._is_closed or shell.is_crowded:
            shell.handshakes.count("stopping" if self._is_closed else "too-many-connections")
            return _Refused()
        link = Link(shell, self._context.keyring.open_connection(None), is_client=False)
        shell.handshakes.begin(link)
        return link

    def _accept_own(self, link: Link) -> None:
        """Accept a program that came to the peer's port with the own key.

        JavaScript programs would wait 40 ms at every call for TCP's delayed acknowledgement.
        """
        link.acknowledges_at_once = True
        self._accept_program(link)

    def _accept_program(self, link: Link) -> None:
        if self._is_closed:
            link.abort("stopping")
            return
        link.owner = self._new_session()
        link.owner.ready(link)
        self._programs.add(link)


class _Refused(asyncio.Protocol):
    """Aborts a connection that cannot be accepted."""

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        transport.abort()  # type: ignore[attr-defined]
