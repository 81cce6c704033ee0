"""Ways in: for peers, one for each transport that has any; for programs of this user, a socket."""

import asyncio
from typing import TYPE_CHECKING
from weakref import WeakSet

from lichen.node.api.sessions import LocalSession, is_same_user
from lichen.node.home import make_private_directory
from lichen.node.net.blob_room import Housekeeping
from lichen.node.net.blob_sharing import BlobSharing
from lichen.node.net.links import Link
from lichen.node.net.places import dial_reason as dial_reason  # noqa: PLC0414 (released here)
from lichen.node.net.transports.transport import Entrance
from lichen.wire.connection import Connection

if TYPE_CHECKING:
    from lichen.node.service import Service

PRIVATE_MODE = 0o600


class Doors:
    """The listening sockets of one service."""

    def __init__(self, service: "Service") -> None:
        self._service = service
        self._entrances: list[Entrance] = []
        self._program_server: asyncio.Server | None = None
        self._programs: WeakSet[Link] = WeakSet()
        self._is_closed = False
        self._housekeeping: Housekeeping | None = None
        self._sharing = BlobSharing(service)

    async def open(self) -> None:
        """Listen. Raises ApiError with the next step when the port is taken."""
        self._service.shell.accept_local = self._welcome_own
        await self._sharing.start()
        settings = self._service.settings
        for transport in self._service.shell.transports:
            port = transport.port_of(settings)
            if transport.make_entrance is not None and port is not None:
                entrance = transport.make_entrance()
                self._entrances.append(entrance)
                await entrance.open(self._new_peer, settings.host, port)
        loop = asyncio.get_running_loop()
        path = self._service.home.socket
        make_private_directory(path.parent)
        # The data directory is locked by this process: a socket left there is of a dead one.
        path.unlink(missing_ok=True)
        self._program_server = await loop.create_unix_server(self._new_program, str(path))
        path.chmod(PRIVATE_MODE)
        self._housekeeping = Housekeeping(self._service)

    async def close(self) -> None:
        """Stop listening, and take leave of local programs."""
        self._is_closed = True
        await self._sharing.close()
        if self._housekeeping is not None:
            await self._housekeeping.close()
        for entrance in self._entrances:
            entrance.close()
        if self._program_server is not None:
            self._program_server.close()
        for link in list(self._programs):
            link.close("stopping")
        self._service.home.socket.unlink(missing_ok=True)

    @property
    def port(self) -> int:
        """Return the port of the first entrance, 0 before it is open."""
        return next((entrance.port for entrance in self._entrances), 0)

    def is_reached_at(self, host: str) -> bool:
        """Tell whether peers come in at an own IPv4 address."""
        return any(entrance.is_reached_at(host) for entrance in self._entrances)

    def addresses(self) -> list[str]:
        """Return the multiserver addresses at which this peer can be reached, nearest first."""
        own = self._service.keyring.id
        return [each for entrance in self._entrances for each in entrance.addresses(own)]

    def _new_peer(self) -> asyncio.BaseProtocol:
        shell = self._service.shell
        if self._is_closed or shell.is_crowded:
            shell.handshakes.count("stopping" if self._is_closed else "too-many-connections")
            return _TurnedAway()
        link = Link(shell, self._service.keyring.open_connection(None), is_client=False)
        shell.handshakes.begin(link)
        return link

    def _new_program(self) -> asyncio.BaseProtocol:
        if self._is_closed:
            return _TurnedAway()
        session = LocalSession(self._service, self._service.methods)
        link = _LocalLink(session, Connection.plain(), is_client=False)
        self._programs.add(link)
        return link

    def _welcome_own(self, link: Link) -> None:
        link.acknowledges_at_once = True
        link.owner = LocalSession(self._service, self._service.methods)
        self._programs.add(link)


class _LocalLink(Link):
    """A link whose other end must be a program of the same user."""

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        other = transport.get_extra_info("socket")
        super().connection_made(transport)
        if not is_same_user(other):
            self.abort("other-user")


class _TurnedAway(asyncio.Protocol):
    """A connection that there is no room for."""

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        transport.abort()  # type: ignore[attr-defined]
