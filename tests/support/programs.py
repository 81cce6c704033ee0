"""A program that speaks to the local API without the client's help."""

import asyncio
import socket
from typing import Any

from lichen.node.net.local import LOOPBACK, find_dial
from lichen.node.runtime.home import Home
from lichen.system import sockets
from lichen.wire.events import Ready


class Program:
    """A client of the local API that sends as fast as it can, and reads only on request."""

    def __init__(self, home: Home, stream: socket.socket) -> None:
        self.connection, _ = find_dial(home.socket)
        self.socket = stream

    @classmethod
    async def connect(cls, home: Home) -> Program:
        """Connect to a running peer, with the handshake if there is one."""
        if sockets.HAS_UNIX_SOCKETS:
            stream = await sockets.connect_unix(home.socket)
        else:
            stream = socket.create_connection((LOOPBACK, int(home.socket.read_bytes())))
            stream.setblocking(False)
        program = cls(home, stream)
        events = program.connection.receive_data(b"")
        while not any(isinstance(event, Ready) for event in events):
            await program.send()
            events = await program.receive()
        return program

    async def send(self, *commands: Any) -> None:
        for command in commands:
            self.connection.perform(command)
        if data := self.connection.data_to_send():
            await asyncio.get_running_loop().sock_sendall(self.socket, data)

    async def receive(self) -> list[Any]:
        loop = asyncio.get_running_loop()
        return self.connection.receive_data(await loop.sock_recv(self.socket, 1 << 18))
