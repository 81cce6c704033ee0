"""Listening sockets: one per transport for peers, and a Unix socket for the user's programs."""

import asyncio
import os
import socket
import struct
from collections.abc import Callable
from weakref import WeakSet

from lichen.node.context import Context
from lichen.node.home import make_private_directory
from lichen.node.net.links import Link, LinkOwner
from lichen.node.net.transports.transport import Listener
from lichen.wire.connection import Connection

PRIVATE_MODE = 0o600


class Listeners:
    """The listening sockets of one peer."""

    def __init__(self, context: Context, new_session: Callable[[], LinkOwner]) -> None:
        self._context = context
        self._listeners: list[Listener] = []
        self._program_server: asyncio.Server | None = None
        self._programs: WeakSet[Link] = WeakSet()
        self._is_closed = False
        self._new_session = new_session

    async def open(self) -> None:
        """Listen. Raises ApiError if a port is in use."""
        self._context.shell.accept_local = self._accept_own
        settings = self._context.settings
        for transport in self._context.shell.transports:
            port = transport.port_of(settings)
            if transport.make_listener is not None and port is not None:
                listener = transport.make_listener()
                self._listeners.append(listener)
                await listener.open(self._new_peer, settings.host, port)
        loop = asyncio.get_running_loop()
        path = self._context.home.socket
        make_private_directory(path.parent)
        # This process has locked the data directory, so an existing socket is stale.
        path.unlink(missing_ok=True)
        self._program_server = await loop.create_unix_server(self._new_program, str(path))
        path.chmod(PRIVATE_MODE)

    async def close(self) -> None:
        """Stop listening, and close the connections of local programs."""
        self._is_closed = True
        for listener in self._listeners:
            listener.close()
        if self._program_server is not None:
            self._program_server.close()
        for link in list(self._programs):
            link.close("stopping")
        self._context.home.socket.unlink(missing_ok=True)

    @property
    def port(self) -> int:
        """Return the port of the first listener, or 0 before it is open."""
        return next((listener.port for listener in self._listeners), 0)

    def is_reached_at(self, host: str) -> bool:
        """Return whether peers can connect at an own IPv4 address."""
        return any(listener.is_reached_at(host) for listener in self._listeners)

    def addresses(self) -> list[str]:
        """Return the multiserver addresses at which this peer can be reached, nearest first."""
        own = self._context.keyring.id
        return [each for listener in self._listeners for each in listener.addresses(own)]

    def _new_peer(self) -> asyncio.BaseProtocol:
        shell = self._context.shell
        if self._is_closed or shell.is_crowded:
            shell.handshakes.count("stopping" if self._is_closed else "too-many-connections")
            return _Refused()
        link = Link(shell, self._context.keyring.open_connection(None), is_client=False)
        shell.handshakes.begin(link)
        return link

    def _new_program(self) -> asyncio.BaseProtocol:
        if self._is_closed:
            return _Refused()
        session = self._new_session()
        link = _LocalLink(session, Connection.plain(), is_client=False)
        self._programs.add(link)
        return link

    def _accept_own(self, link: Link) -> None:
        link.acknowledges_at_once = True
        link.owner = self._new_session()
        self._programs.add(link)


class _LocalLink(Link):
    """A link whose other end must be a program of the same user."""

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        other = transport.get_extra_info("socket")
        super().connection_made(transport)
        if not is_same_user(other):
            self.abort("other-user")


class _Refused(asyncio.Protocol):
    """Aborts a connection that cannot be accepted."""

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        transport.abort()  # type: ignore[attr-defined]


def is_same_user(link_socket: socket.socket) -> bool:
    """Return whether the program at the other end of a Unix socket runs as the same user.

    Where the system cannot report that, the folder's mode (0700) is the only protection.
    """
    option = getattr(socket, "SO_PEERCRED", None)
    if option is None:
        return True
    size = struct.calcsize("3i")
    _pid, uid, _gid = struct.unpack("3i", link_socket.getsockopt(socket.SOL_SOCKET, option, size))
    return bool(uid == os.getuid())
