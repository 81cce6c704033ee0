"""A fake resolver, a proxy and certificates. Nothing but 127.0.0.1 can be dialled."""

import asyncio
import socket
import ssl
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager, suppress
from ipaddress import ip_address
from pathlib import Path
from typing import Any

import pytest
import trustme

from lichen.feed.addresses import is_ip
from lichen.node.net.transports.route import SocketAddress

HERE = "127.0.0.1"
Reader = asyncio.StreamReader
Writer = asyncio.StreamWriter


class World:
    """Resolves names, records lookups and dials, and runs servers."""

    def __init__(self) -> None:
        self.names = {"room.example": [HERE], "other.example": [HERE]}
        self.looked_up: list[str] = []
        self.dialled: list[tuple[str, int]] = []
        self.proxied: list[str] = []

    def look_up(self, host: str, port: int, *_more: Any, **_options: Any) -> list[Any]:
        if not is_ip(host):
            self.looked_up.append(host)
            if host not in self.names:
                raise socket.gaierror(socket.EAI_NONAME, "no such name")
        addresses = self.names.get(host, [host])
        return [
            (socket.AF_INET, socket.SOCK_STREAM, 6, "", (address, port)) for address in addresses
        ]

    @asynccontextmanager
    async def serve(
        self, talk: Callable[[Reader, Writer], Awaitable[None]], tls: ssl.SSLContext | None = None
    ) -> AsyncIterator[int]:
        tasks = []
        writers = []

        async def run(reader: Reader, writer: Writer) -> None:
            with suppress(OSError, EOFError):
                await talk(reader, writer)
            if not writer.is_closing():
                writer.close()

        def welcome(reader: Reader, writer: Writer) -> None:
            writers.append(writer)
            tasks.append(asyncio.create_task(run(reader, writer)))

        async with await asyncio.start_server(welcome, HERE, 0, ssl=tls) as server:
            try:
                yield server.sockets[0].getsockname()[1]
            finally:
                for writer in writers:
                    writer.transport.abort()
                await asyncio.gather(*tasks)

    async def relay(self, port: int, reader: Reader, writer: Writer) -> None:
        async def pour(source: Reader, sink: Writer) -> None:
            with suppress(OSError):
                while (data := await source.read(1 << 16)) and not sink.is_closing():
                    sink.write(data)
            sink.close()  # an abort would drop what Windows has not sent yet

        far_reader, far_writer = await asyncio.open_connection(HERE, port)
        await asyncio.gather(pour(reader, far_writer), pour(far_reader, writer))

    async def socks(self, reader: Reader, writer: Writer) -> None:
        """Act as a proxy that maps every host to this one. Its only user is ada, with "p@ss"."""

        async def counted() -> bytes:
            return await reader.readexactly((await reader.readexactly(1))[0])

        await reader.readexactly(1)
        method = max(await counted())
        writer.write(bytes([5, method]))
        if method:
            await reader.readexactly(1)
            writer.write(bytes([1, (await counted(), await counted()) != (b"ada", b"p@ss")]))
        if (await reader.readexactly(4))[3] == 3:
            self.proxied.append((await counted()).decode())
        else:
            self.proxied.append(str(ip_address(await reader.readexactly(4))))
        port = int.from_bytes(await reader.readexactly(2))
        writer.write(b"\5\0\0\3\4here\0\0")
        await self.relay(port, reader, writer)


@pytest.fixture(autouse=True)
def world(monkeypatch: pytest.MonkeyPatch) -> World:
    world = World()
    really_open = SocketAddress.open

    async def open_here(endpoint: SocketAddress) -> socket.socket:
        world.dialled.append(endpoint.sockaddr)
        if endpoint.sockaddr[0] != HERE:
            raise ConnectionRefusedError
        return await really_open(endpoint)

    monkeypatch.setattr(socket, "getaddrinfo", world.look_up)
    monkeypatch.setattr(SocketAddress, "open", open_here)
    return world


@pytest.fixture
def tls(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> ssl.SSLContext:
    """Return the context of a server that is trusted as room.example."""
    authority = trustme.CA()
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    authority.issue_cert("room.example").configure_cert(context)
    authority.cert_pem.write_to_path(tmp_path / "ca.pem")
    monkeypatch.setenv("SSL_CERT_FILE", str(tmp_path / "ca.pem"))
    return context
