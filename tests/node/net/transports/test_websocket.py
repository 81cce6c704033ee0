"""WebSockets between two peers, behind TLS, and with clients of other protocols."""

import asyncio
from functools import partial
from typing import Any

import pytest

from lichen.api.client import OfflineClient
from lichen.node.errors import ApiError
from lichen.node.runtime import limits

pytestmark = pytest.mark.slow


UPGRADE = (
    b"GET / HTTP/1.1\r\nHost: here\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
    b"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n"
)
MASK = bytes(4)


def web_port(peer: Any) -> int:
    return int(peer.listeners.addresses()[1].split("~")[0].split(":")[-1])


def test_messages_travel_both_ways_behind_tls(
    open_peer: Any, world: Any, tls: Any, until: Any
) -> None:
    async def run() -> None:
        async with (
            open_peer("bob", ws_port=0) as bob,
            world.serve(partial(world.relay, web_port(bob)), tls) as port,
            open_peer() as ada,
        ):
            for follower, followed in ((ada, bob), (bob, ada)):
                follow = {"type": "contact", "contact": followed.keyring.id, "following": True}
                await follower.publish([follow, *[{"type": "filler", "text": "x" * 7000}] * 99])
            calls = OfflineClient(ada)
            rest = f"{port}/ssb~shs:{bob.keyring.id[1:45]}"
            with pytest.raises(ApiError, match="certificate"):
                await calls.call("conn.connect", f"wss://other.example:{rest}")
            await calls.call("conn.connect", f"wss://room.example:{rest}")
            await until(lambda: ada.store.log.count() == bob.store.log.count() == 200)
            await calls.call("conn.disconnect", bob.keyring.id)
            await until(lambda: bob.shell.close_reasons == {"closed-by-peer": 1})

    asyncio.run(run())


@pytest.mark.parametrize(
    "answer", [b"", b"HTTP/1.1 404 No\r\n\r\n", b"HTTP/1.1 101 \r\n\r\n", b"\0"]
)
def test_a_server_without_web_sockets(
    answer: bytes, open_peer: Any, world: Any, author: Any, caplog: Any
) -> None:
    heads = []

    async def talk(reader: Any, writer: Any) -> None:
        heads.append(await reader.readuntil(b"\r\n\r\n"))
        writer.write(answer)

    async def run() -> None:
        async with world.serve(talk) as port, open_peer() as ada:
            address = f"ws://127.0.0.1:{port}/ssb?a=1~shs:{author(1).id[1:45]}"
            with pytest.raises(ApiError, match="does not accept WebSocket"):
                await OfflineClient(ada).call("conn.connect", address)
            assert heads[0].startswith(b"GET /ssb?a=1 HTTP/1.1\r\n")

    asyncio.run(run())
    assert not caplog.records


def test_clients_that_are_no_peers_are_closed(
    open_peer: Any, until: Any, caplog: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def say(port: int, head: bytes, frames: bytes = b"") -> bytes:
        reader, writer = await asyncio.open_connection("127.0.0.1", port)
        writer.write(head)
        if frames:
            await reader.readuntil(b"\r\n\r\n")
            writer.write(frames)
        answer = await reader.read()
        writer.close()
        return answer

    async def run() -> None:
        async with open_peer(ws_port=0) as bob:
            port = web_port(bob)
            closed = b"\x88\2\3\xe8"
            monkeypatch.setattr(limits, "HANDSHAKE_S_MAX", 1000.0)
            for head in (b"GET / HTTP/1.0\r\n\r\n", b"\0", UPGRADE.replace(b"here", b"\xff")):
                assert b"426" in await say(port, head)
            ping = b"\x89\x81" + MASK + b"p"
            text = b"\x81\x81" + MASK + b"t"
            assert await say(port, UPGRADE, ping + text) == b"\x8a\1p" + closed
            endless = b"\x82\xff" + (1 << 60).to_bytes(8) + MASK + bytes(64)
            for frames in (endless, b"\x82\1x", b"\xff\xff", b"\x88\x80" + MASK + ping):
                assert await say(port, UPGRADE, frames) == closed
            monkeypatch.setattr(limits, "HANDSHAKE_S_MAX", 0.01)
            assert await say(port, b"") == b""
            await until(lambda: bob.shell.link_count == 0)

    asyncio.run(run())
    assert not caplog.records


def test_a_port_in_use_names_its_flag(open_peer: Any) -> None:
    async def run() -> None:
        async with open_peer("bob") as bob, open_peer(ws_port=bob.listeners.port):
            pass

    with pytest.raises(ApiError, match="in use") as raised:
        asyncio.run(run())
    assert "--ws-port" in raised.value.hint
