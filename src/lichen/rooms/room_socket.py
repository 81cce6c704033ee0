"""The local socket of a room, through which ``lichen health`` and ``lichen stop`` reach it.

It is at the same path as that of a peer, and answers these two methods as a peer does. A room has
no store, so all other methods are missing.
"""

import asyncio
import os
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager, suppress

import msgspec
from msgspec import UNSET

from lichen.api.requests.health import GetHealth, Health, Stop, Stopping
from lichen.feed.canonical import JsonError, parse_json
from lichen.feed.identity import Identity
from lichen.node.errors import ApiError
from lichen.node.net import local
from lichen.node.net.links import Link, LinkOwner
from lichen.node.runtime.home import Home
from lichen.node.runtime.installation import is_replaced
from lichen.rooms import limits
from lichen.rooms.server import Server
from lichen.system.files import remove_file
from lichen.version import __version__
from lichen.wire.events import Answer, BodyType, CallKind, CallReceived, EndCall, MuxrpcEvent
from lichen.wire.packets import missing_method


@asynccontextmanager
async def serve_commands(
    room: Server, home: Home, identity: Identity, *, stop: Callable[[], None]
) -> AsyncIterator[None]:
    """Answer commands while the block runs. The caller has locked the folder."""
    socket = _Socket(room, home, identity, stop)
    await socket.try_listening()
    retrying = room.spawn(socket.retry_until_listening())
    try:
        yield
    finally:
        retrying.cancel()
        socket.close()


class _Socket(LinkOwner):
    """The listening socket, and the owner of the links of all commands."""

    def __init__(
        self, room: Server, home: Home, identity: Identity, stop: Callable[[], None]
    ) -> None:
        self._room = room
        self._home = home
        self._identity = identity
        self._stop = stop
        self._listener: asyncio.Server | None = None
        self._links: set[Link] = set()

    async def try_listening(self) -> None:
        """Listen if possible. A full disk may have no space for the socket, and the room runs."""
        with suppress(ApiError, OSError):
            self._listener = await local.listen(self._home, self._identity, self._accept)

    async def retry_until_listening(self) -> None:
        """Repeat ``try_listening`` until it works."""
        while self._listener is None:
            await asyncio.sleep(limits.DISK_CHECK_S)
            await self.try_listening()

    def close(self) -> None:
        """Stop listening, and disconnect the commands."""
        for link in list(self._links):
            link.close("stopping")
        if self._listener is not None:
            self._listener.close()
            with suppress(OSError):  # the next start removes it
                remove_file(self._home.socket)

    def _accept(self, link: Link) -> None:
        link.owner = self
        self._links.add(link)

    def lost(self, link: Link, reason: str) -> None:
        """Forget the link of a command that has ended."""
        self._links.discard(link)

    def received(self, link: Link, event: MuxrpcEvent) -> None:
        """Answer a call."""
        if not isinstance(event, CallReceived):
            return
        method = ".".join(event.name) if event.kind is CallKind.ASYNC else None
        result: Health | Stopping
        if method == GetHealth.METHOD:
            result = _health_of(self._room, _parse_health_request(event.args))
        elif method == Stop.METHOD:
            result = Stopping(os.getpid())
            self._stop()  # the room closes in a later turn of the loop, after the answer
        else:
            link.perform(EndCall(event.call, missing_method(event.name), error_details=b"{}"))
            return
        link.perform(Answer(event.call, BodyType.JSON, msgspec.json.encode(result)))


def _parse_health_request(args: bytes) -> GetHealth:
    """Ignore wrong arguments: a monitor would take the error for a failing room."""
    with suppress(JsonError, ApiError):
        if isinstance(values := parse_json(args), list):
            return GetHealth.parse(values)
    return GetHealth()


def _health_of(room: Server, request: GetHealth) -> Health:
    problems = tuple(room.problems())
    return Health(
        status="failing" if problems else "ok",
        version=__version__ if request.version else UNSET,
        is_replaced=is_replaced() if request.version else UNSET,
        problems=problems or UNSET,
    )
