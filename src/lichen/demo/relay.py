"""A TCP relay on loopback that can delay or cut a link. It sees only encrypted bytes."""

import asyncio
from collections.abc import Callable
from contextlib import suppress

LOOPBACK = "127.0.0.1"
CHUNK_BYTES = 1 << 16
CHUNKS_MAX = 256
"""The chunks that wait in one direction. Beyond that, the sender has to wait."""

Chunks = asyncio.Queue[tuple[float, bytes]]
"""A queue of data, each chunk with the time at which it is due. An empty chunk ends the stream."""


class Relay:
    """Forwards connections to ``far_port``, which returns None while nobody listens there."""

    def __init__(self, far_port: Callable[[], int | None]) -> None:
        self.port = 0
        self.delay_s = 0.0
        self.is_cut = False
        self._far_port = far_port
        self._connections: set[asyncio.Task[None]] = set()

    async def open(self) -> None:
        """Listen on a free port."""
        self._server = await asyncio.start_server(self._accept, LOOPBACK, 0)
        self.port = self._server.sockets[0].getsockname()[1]

    def cut(self) -> None:
        """End all connections, and refuse new ones while ``is_cut`` is set."""
        self.is_cut = True
        for connection in self._connections:
            connection.cancel()

    async def close(self) -> None:
        """Stop listening, and end all connections."""
        self._server.close()
        self.cut()
        await asyncio.gather(*self._connections, return_exceptions=True)

    def _accept(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        task = asyncio.create_task(self._forward(reader, writer))
        self._connections.add(task)
        task.add_done_callback(self._connections.discard)
        task.add_done_callback(lambda _task: writer.close())

    async def _forward(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        port = self._far_port()
        if self.is_cut or port is None:
            return
        try:
            far_reader, far_writer = await asyncio.open_connection(LOOPBACK, port)
        except OSError:
            return
        outward = Chunks(CHUNKS_MAX)
        inward = Chunks(CHUNKS_MAX)
        readers = [
            asyncio.create_task(self._read(reader, outward)),
            asyncio.create_task(self._read(far_reader, inward)),
        ]
        writers = [
            asyncio.create_task(_write(outward, far_writer)),
            asyncio.create_task(_write(inward, writer)),
        ]
        try:
            await asyncio.wait(writers, return_when=asyncio.FIRST_COMPLETED)
        finally:
            for task in readers + writers:
                task.cancel()
            far_writer.close()

    async def _read(self, reader: asyncio.StreamReader, chunks: Chunks) -> None:
        with suppress(OSError):
            while data := await reader.read(CHUNK_BYTES):
                await chunks.put((asyncio.get_running_loop().time() + self.delay_s, data))
        await chunks.put((0, b""))


async def _write(chunks: Chunks, writer: asyncio.StreamWriter) -> None:
    with suppress(OSError):
        while True:
            due_at, data = await chunks.get()
            if not data:
                return
            await asyncio.sleep(due_at - asyncio.get_running_loop().time())
            writer.write(data)
            await writer.drain()
