"""The HTTPS port of a room that lends names: sorts connections by the name in their greeting."""

import asyncio
import socket
from collections.abc import Awaitable, Callable
from contextlib import suppress
from functools import partial

from lichen.node.errors import ApiError
from lichen.node.logs import log
from lichen.node.net.greetings import peek_greeting
from lichen.rooms import limits
from lichen.rooms.lending.crowd import Crowd
from lichen.rooms.lending.pipe import Pipe
from lichen.rooms.relay.room import Room
from lichen.web.connections import parse_visitor
from lichen.wire.limits import GREETING_BYTES_MAX
from lichen.wire.tls_greeting import UNRECOGNIZED_NAME
from lichen.words import N_


class HttpsPort:
    """Gives the connections for lent names to the room, and all others to ``serve_other``."""

    def __init__(
        self, listener: socket.socket, room: Room, serve_other: Callable[[Pipe], Awaitable[None]]
    ) -> None:
        self._room = room
        self._serve_other = serve_other
        self._greeting = Crowd(limits.GREETINGS_MAX)
        self._open: dict[asyncio.Task[None], socket.socket] = {}
        accept = partial(self._accept, listener)
        self._accepting = room.loops.start("https-port", N_("Network"), accept)

    async def _accept(self, listener: socket.socket) -> None:
        while True:
            try:
                browser, address = await asyncio.get_running_loop().sock_accept(listener)
            except OSError as error:
                log.warning("web-accept-failed", words=str(error))
                await asyncio.sleep(limits.TICK_S)
                continue
            task = asyncio.create_task(self._serve(Pipe(browser, *parse_visitor(address[0]))))
            self._open[task] = browser
            task.add_done_callback(lambda done: self._open.pop(done).close())
            await asyncio.sleep(0)

    async def _serve(self, pipe: Pipe) -> None:
        room = self._room
        try:
            with self._greeting.joined(pipe.network):
                label = room.site.label_of((await peek_greeting(pipe.browser)).name)
            owner = room.db.names.owner(label) if label else None
        except ValueError, OSError, ApiError:
            return
        with suppress(OSError):  # the browser has left
            if owner is None:
                await self._serve_other(pipe)
            elif not await room.forwarder.forward(label, owner, pipe):
                pipe.browser.recv(GREETING_BYTES_MAX)  # unread bytes would cause a reset
                pipe.browser.send(UNRECOGNIZED_NAME)

    async def aclose(self) -> None:
        """Close all connections."""
        tasks = [self._accepting, *self._open]
        for task in tasks:
            task.cancel()
        await asyncio.wait(tasks)
