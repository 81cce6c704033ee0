"""Who gives way when a listener for the network is full."""

import asyncio
import ssl
import sys
import tracemalloc
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, aclosing, asynccontextmanager, suppress
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest
from ports import HOST
from public_sites import AUTHORITY, own_address
from starlette.responses import Response

from lichen.web import limits
from lichen.web.connections import ConnectionPool
from lichen.web.listeners import Certificate, WebListener, listen, mark_known


class Crowd:
    """The clients of a listener. A path says who asks, and a query holds the answer back."""

    def __init__(self, stack: AsyncExitStack, address: Any) -> None:
        self.stack = stack
        self.address = address
        self.held: asyncio.Queue[None] = asyncio.Queue()
        self.release = asyncio.Event()

    async def answer(self, scope: Any, receive: Any, send: Any) -> None:
        is_allowed = mark_known(scope, scope["path"])
        if scope["query_string"]:
            self.held.put_nowait(None)
            await self.release.wait()
        await Response(status_code=204 if is_allowed else 429)(scope, receive, send)

    async def connect(self, **options: Any) -> Any:
        reader, writer = await asyncio.open_connection(*self.address, **options)
        self.stack.callback(writer.close)  # keeps it: newer Pythons close a dropped writer
        self.stack.callback(writer.transport.abort)
        return reader, writer

    async def sign_in(self, who: str, **options: Any) -> Any:
        link = await self.connect(**options)
        assert await ask(link, who) == 204
        return link


async def ask(link: Any, who: str) -> int | None:
    link[1].write(f"GET /{who} HTTP/1.1\r\nHost: a\r\n\r\n".encode())
    with suppress(ConnectionError, EOFError):
        return int((await link[0].readuntil(b"\r\n\r\n")).split()[1])
    return None


@asynccontextmanager
async def open_crowd(certificate: Certificate | None = None) -> AsyncIterator[Crowd]:
    async with AsyncExitStack() as stack:
        listener = stack.enter_context(listen(HOST, 0, ""))
        crowd = Crowd(stack, listener.getsockname())
        web = WebListener(listener, crowd.answer, certificate, queues=False)
        web._http._config.timeout_keep_alive = 600
        await stack.enter_async_context(aclosing(web))
        yield crowd


@pytest.fixture(autouse=True)
def small_limits(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("CONNECTIONS_MAX", "CONNECTIONS_EACH_MAX", "REQUESTS_EACH_MAX"):
        monkeypatch.setattr(limits, name, 4)
    monkeypatch.setattr(limits, "CONNECTIONS_USUAL", 2)
    monkeypatch.setattr(limits, "CROWDED_S_MAX", 600)


def test_a_flood_displaces_only_its_own_kind() -> None:
    async def scene() -> None:
        async with open_crowd() as crowd:
            ana = await crowd.sign_in("ana")
            silent = [await crowd.connect() for _ in range(20)]
            greedy = [await crowd.sign_in("bea") for _ in range(6)]
            assert await silent[0][0].read() == b""
            assert [await ask(connection, "bea") for connection in greedy] == [None] * 2 + [204] * 4
            assert await ask(ana, "ana") == 204

    asyncio.run(scene())


def test_requests_count_after_their_connection_has_ended() -> None:
    async def scene() -> None:
        async with open_crowd() as crowd:
            for _ in range(4):
                _, writer = await crowd.connect()
                writer.write(b"GET /bea?hold HTTP/1.1\r\nHost: a\r\n\r\n")
                await crowd.held.get()
                writer.close()
            statuses = [await ask(await crowd.connect(), who) for who in ("bea", "ana")]
            crowd.release.set()
            assert statuses == [429, 204]
            await crowd.sign_in("bea")

    asyncio.run(scene())


def test_the_busiest_network_gives_way() -> None:
    async def scene() -> None:
        sockets = [Mock() for _ in range(10)]
        async with aclosing(ConnectionPool(lambda _: asyncio.sleep(600))) as pool:
            for number, sock in enumerate(sockets):
                pool.add(sock, f"2001:db8::{number}" if number else "::ffff:192.0.2.1")
            for _ in range(3):
                await asyncio.sleep(0)
            assert [n for n, sock in enumerate(sockets) if not sock.close.called] == [0, 7, 8, 9]
        assert all(sock.close.called for sock in sockets)

    asyncio.run(scene())


def test_a_tls_connection_has_a_small_buffer(tmp_path: Path) -> None:
    context = ssl.create_default_context(cadata=AUTHORITY.cert_pem.bytes().decode())

    async def scene() -> None:
        async with open_crowd(
            Certificate(own_address(tmp_path, HOST, 0).certificate, None)
        ) as crowd:
            await crowd.sign_in("ana", ssl=context)
            tracemalloc.start()
            crowd.stack.callback(tracemalloc.stop)
            await crowd.sign_in("bea", ssl=context)
            used = tracemalloc.get_traced_memory()[0]
            if sys.platform == "win32":
                used -= 2 * 64 * 1024  # there, asyncio gives both sockets a buffer of their own
            assert used < (256 + 128) * 1024  # with the client's

    asyncio.run(scene())
