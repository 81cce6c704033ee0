"""Connections to lent names: tickets, flow control, bad greetings, and who gives way to whom."""

import asyncio
import json
import os
import socket
from base64 import b64decode
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager, suppress
from typing import Any

import pytest
from peers import PeerError
from running_peers import open_peer, umask, until
from stalls import Stalls
from tls_greetings import greeting_for

from lichen.features.https import lent_names
from lichen.feed.invites import PeerAddress
from lichen.node.net import greetings
from lichen.node.net.transports.socks import Proxy
from lichen.rooms import limits
from lichen.rooms.lending.https_port import HttpsPort
from lichen.rooms.lending.reverse_proxy import ReverseProxy
from lichen.system.processes import raise_file_limit
from lichen.web.listeners import listen
from lichen.wire.tls_greeting import UNRECOGNIZED_NAME

pytestmark = pytest.mark.slow


__all__ = ["open_peer", "umask", "until"]
ANA, BEN = (greeting_for(f"{label}.127.0.0.1") for label in ("ana", "ben"))
Pair = tuple[socket.socket, socket.socket]


class Lender:
    """The HTTPS port of a room, with two members who answer tickets when a test says so."""

    def __init__(self, at: Any, stack: AsyncExitStack) -> None:
        self._at = at
        self._stack = stack
        self._port, self.proxy = (stack.enter_context(listen("127.0.0.1", 0, "")) for _ in range(2))
        others = ReverseProxy(self.proxy.getsockname()[1])
        stack.push_async_callback(HttpsPort(self._port, at.room, others.serve).aclose)
        self.hosts: dict[bytes, Any] = {}

    def _connect(self, port: int, data: bytes, ip: str = "127.0.0.1") -> socket.socket:
        sock = self._stack.enter_context(socket.create_connection(("127.0.0.1", port), 30, (ip, 0)))
        sock.sendall(data)
        sock.setblocking(False)
        return sock

    def visit(self, data: bytes = ANA, ip: str = "127.0.0.1") -> socket.socket:
        return self._connect(self._port.getsockname()[1], data, ip)

    def dial(self, secret: bytes) -> socket.socket:
        return self._connect(self._at.site.port, secret)

    async def secret(self, greeting: bytes = ANA, ip: str = "127.0.0.1") -> bytes:
        """Return the secret of the next ticket for an address."""
        caller, call = self.hosts[greeting]
        while (ticket := json.loads(await caller.take(call)))["ip"] != ip:
            pass
        return b64decode(ticket["secret"])

    async def pair(self, greeting: bytes = ANA, ip: str = "127.0.0.1") -> Pair:
        browser = self.visit(greeting, ip)
        host = self.dial(await self.secret(greeting, ip))
        assert await read(host, len(greeting)) == greeting
        return browser, host


@asynccontextmanager
async def lender(at: Any, timeout_s: float | None = 60) -> AsyncIterator[Lender]:
    at.room.forwarder.is_lending = True
    async with asyncio.timeout(timeout_s), AsyncExitStack() as stack:
        lending_room = Lender(at, stack)
        for label, greeting in (("ana", ANA), ("ben", BEN)):
            caller = await at.caller()
            loan = await caller.ask("room.borrowName", label)
            call = caller.open("room.serveName", "source", loan)
            assert await caller.take(call) == b"true"
            lending_room.hosts[greeting] = caller, call
        yield lending_room
    assert at.room.figures()["forwarded_connections"] == 0


@pytest.fixture(autouse=True)
def no_timeouts(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(greetings, "GREETING_S_MAX", 600)
    monkeypatch.setattr(limits, "TICKET_S_MAX", 600)
    monkeypatch.setattr(limits, "PIECE_CROWDED_S_MAX", 600)


async def read(sock: socket.socket, count: int = 1 << 30) -> bytes:
    """Read so many bytes, or up to the end."""
    loop = asyncio.get_running_loop()
    data = bytearray()
    with suppress(ConnectionResetError):
        while len(data) < count and (piece := await loop.sock_recv(sock, 1 << 16)):
            data += piece
    return bytes(data)


async def works(pair: Pair) -> bool:
    for end in pair:
        end.send(b"x")
    return [await read(end, 1) for end in pair] == [b"x", b"x"]


async def fill(sock: socket.socket) -> bytes:
    """Send until the room has stopped reading, and return what was sent."""
    sent = bytearray()
    refusals = 0
    piece = os.urandom(100_001)
    while refusals < 500:
        try:
            sent += piece[: sock.send(piece)]
            refusals = 0
        except BlockingIOError:
            refusals += 1
        assert len(sent) < 100 << 20, "the room buffers without limit"
        await asyncio.sleep(0)
    return bytes(sent)


async def test_a_ticket_works_once_and_expires(at: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    async with lender(at) as room:
        browser = room.visit(ANA[:100])
        await room.pair(BEN)
        browser.send(ANA[100:])
        secret = await room.secret()
        host = room.dial(secret[:10])
        assert await read(room.dial(os.urandom(64))) == b""
        assert await read(room.dial(secret + b"early")) == b""
        host.send(secret[10:])
        assert await read(host, len(ANA)) == ANA
        assert await read(room.dial(secret)) == b""
        assert await works((browser, host))
        monkeypatch.setattr(limits, "TICKET_S_MAX", 0.01)
        assert await read(room.visit()) == UNRECOGNIZED_NAME
        assert await read(room.dial(await room.secret())) == b""


async def test_bad_greetings_reach_nobody(at: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    async with lender(at) as room:
        for data in (b"GET / HTTP/1.1\r\n", b"\x16\x03\x01\xff\xff"):
            assert await read(room.visit(data)) == b""
        monkeypatch.setattr(greetings, "GREETING_S_MAX", 0.05)
        silent = room.visit(b"")
        slow = room.visit(ANA[:-1])
        cut = room.visit(ANA[:-1])
        cut.shutdown(socket.SHUT_WR)
        assert [await read(end) for end in (silent, slow, cut)] == [b""] * 3
        caller, call = room.hosts[ANA]
        assert caller.items[call] == []


async def test_a_slow_receiver_holds_up_only_its_sender(at: Any) -> None:
    async with lender(at) as room:
        browser, host = await room.pair()
        for sender, receiver in ((browser, host), (host, browser)):
            sent = await fill(sender)
            assert await works(await room.pair())
            sender.shutdown(socket.SHUT_WR)
            assert await read(receiver) == sent


async def test_fifty_phones_share_an_address(at: Any) -> None:
    raise_file_limit(4096)
    async with lender(at) as room:
        browsers = [room.visit() for _ in range(300)]
        for secret in [await room.secret() for _ in browsers]:
            assert await read(room.dial(secret), len(ANA)) == ANA
        assert await works(await room.pair())
        assert at.room.figures()["forwarded_connections"] == 301


@pytest.mark.parametrize(
    ("limit", "data"), [("GREETINGS_MAX", b""), ("TICKETS_MAX", ANA)], ids=["silent", "waiting"]
)
async def test_a_flood_displaces_itself(
    at: Any, monkeypatch: pytest.MonkeyPatch, limit: str, data: bytes
) -> None:
    monkeypatch.setattr(limits, limit, 12)
    async with lender(at) as room:
        established, slow = await room.pair(ip="127.0.0.2"), room.visit(data)
        flood = [room.visit(data, "127.0.0.2") for _ in range(30)]
        assert [await read(end) for end in flood[:19]] == [b""] * 19
        slow.send(ANA[len(data) :])
        assert await read(room.dial(await room.secret()), len(ANA)) == ANA
        assert await works(established)
        assert await works(await room.pair())


@pytest.mark.parametrize(
    ("limit", "value", "is_per_address"),
    [
        ("NETWORK_PIPES_MAX", 2, True),
        ("PIPES_BURST", 2, True),
        ("NAME_PIPES_MAX", 2, False),
        ("PIPES_MAX", 4, False),
    ],
)
async def test_a_limit_refuses_only_the_newcomer(
    at: Any, monkeypatch: pytest.MonkeyPatch, limit: str, value: int, is_per_address: bool
) -> None:
    monkeypatch.setattr(limits, limit, value)
    monkeypatch.setattr(limits, "PIPES_PER_S", 0.001)
    async with lender(at) as room:
        pairs = [await room.pair(), await room.pair()]
        assert await read(room.visit()) == UNRECOGNIZED_NAME
        if is_per_address:
            pairs.append(await room.pair(ip="127.0.0.2"))
        else:
            assert await read(room.visit(ip="127.0.0.2")) == UNRECOGNIZED_NAME
        for pair in (*pairs, await room.pair(BEN)):
            assert await works(pair)


async def test_a_browser_that_never_reads_gives_way(
    at: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(limits, "NAME_PIPES_MAX", 2)
    monkeypatch.setattr(limits, "PIECE_CROWDED_S_MAX", 0)
    async with lender(at) as room:
        idle, (_browser, host) = await room.pair(), await room.pair()
        await fill(host)
        assert await works(await room.pair())
        assert await read(host) == b""
        assert await works(idle)


async def test_connections_outlive_the_stream_but_not_a_ban(at: Any, until: Any) -> None:
    async with lender(at) as room:
        (ana, _), (ben, call) = room.hosts.values()
        hers, his = await room.pair(), await room.pair(BEN)
        ana.link.abort("done")
        await until(lambda: ana.id not in at.room.visitors)
        assert await read(room.visit()) == UNRECOGNIZED_NAME
        assert await works(hers)
        at.db.members.ban(ana.id)
        assert [await read(end) for end in hers] == [b"", b""]
        assert at.db.names.owner("ana") == ana.id
        assert await works(his)
        at.db.members.remove(ben.id)
        with pytest.raises(PeerError, match="not-member"):
            await ben.take(call)
        assert await read(room.visit(BEN)) == UNRECOGNIZED_NAME


async def test_other_names_reach_the_proxy_with_their_address(at: Any) -> None:
    async with lender(at) as room:
        at.db.names.reserve("cloud")
        for name in (None, "ana.example", "cloud.127.0.0.1", "ana.ben.127.0.0.1"):
            browser = room.visit(greeting_for(name), "127.0.0.2")
            ports = browser.getsockname()[1], browser.getpeername()[1]
            wanted = b"PROXY TCP4 127.0.0.2 127.0.0.1 %d %d\r\n" % ports + greeting_for(name)
            with (await asyncio.get_running_loop().sock_accept(room.proxy))[0] as served:
                assert await read(served, len(wanted)) == wanted
                assert await works((browser, served))
        room.proxy.close()
        assert await read(room.visit(greeting_for(None))) == b""


async def test_a_peer_asks_again_after_a_refusal_and_dials_by_its_route(
    at: Any, open_peer: Any, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(lent_names, "RETRY_S", 0.01)
    accepted: asyncio.Queue[tuple[socket.socket, str]] = asyncio.Queue()
    name = lent_names.LentName(at.site.id, "cleo.127.0.0.1", at.web[1])
    greeting = greeting_for(name.host)
    async with lender(at) as room, open_peer(has_lan=False, has_pubs=False) as cleo:
        at.db.members.add(cleo.keyring.id)
        at.db.names.lend("cleo", cleo.keyring.id)
        names = lent_names.LentNames.of(cleo)
        names.listen(name, lambda *arguments: accepted.put_nowait(arguments))
        await cleo.rooms.join(PeerAddress(at.site.address, at.site.id))
        await until(lambda: names.is_reachable(name))
        at.db.members.remove(cleo.keyring.id)
        await until(lambda: not names.is_reachable(name))
        at.db.members.add(cleo.keyring.id)
        await until(lambda: names.is_reachable(name))

        room.visit(greeting, "127.0.0.2")
        sock, ip = await accepted.get()
        with sock:
            assert (ip, await read(sock, len(greeting))) == ("127.0.0.2", greeting)

        cleo.route.proxy = Proxy(*room.proxy.getsockname())
        room.visit(greeting)
        with (await asyncio.get_running_loop().sock_accept(room.proxy))[0] as socks:
            assert await read(socks, 3) == b"\x05\x01\x00"


async def test_a_greeting_and_a_ticket_outlast_a_stall_of_the_room(
    at: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    stalls = Stalls(monkeypatch)
    async with lender(at, timeout_s=None) as room:
        browser = room.visit(ANA[:100])
        await room.pair(BEN)
        stalls.stall()
        await room.pair(BEN)
        browser.send(ANA[100:])
        secret = await room.secret()
        stalls.stall()
        host = room.dial(secret)
        assert await read(host, len(ANA)) == ANA
        assert await works((browser, host))
