"""With a proxy, every dial goes through it or fails."""

import asyncio
from typing import Any

import pytest

from lichen.api.client import OfflineClient
from lichen.node.errors import ApiError
from lichen.node.net.transports.route import Route
from lichen.node.net.transports.socks import Proxy, ProxyError, parse_proxy

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(
    ("text", "proxy"),
    [
        ("OFF", None),
        ("Tor\r\n", Proxy("127.0.0.1", 9050)),
        ('"[::1]:9"', Proxy("::1", 9)),
        ("SOCKS5H://a:b%40@Host/", Proxy("host", 1080, b"a", b"b@")),
    ],
)
def test_how_a_proxy_is_written(text: str, proxy: Proxy | None) -> None:
    assert parse_proxy(text) == proxy


@pytest.mark.parametrize("text", ["", "on", "9050", "a:0", "a:70000", "http://a:1", "u:secret@:1"])
def test_what_is_no_proxy(text: str) -> None:
    with pytest.raises(ApiError) as raised:
        parse_proxy(text)
    assert "secret" not in raised.value.words


@pytest.mark.parametrize("place", ["net:room.example", "onion:a.onion", "ws://a.onion"])
def test_every_dial_uses_it_also_after_a_restart(
    place: str, open_peer: Any, world: Any, until: Any
) -> None:
    async def run() -> None:
        async with world.serve(world.socks) as port, open_peer("bob", ws_port=0) as bob:
            rest = bob.listeners.addresses()[place.startswith("ws")].partition("127.0.0.1")[2]
            async with open_peer(proxy=f"ada:p%40ss@127.0.0.1:{port}") as ada:
                await OfflineClient(ada).call("conn.connect", place + rest)
            async with open_peer() as ada:
                await until(lambda: ada.shell.core.snapshot().peers)
                status = await OfflineClient(ada).call("status")
            assert status["proxy"] == f"socks5://127.0.0.1:{port}"
            assert set(world.dialled) == {("127.0.0.1", port)}

    asyncio.run(run())
    assert (world.looked_up, set(world.proxied)) == ([], {place.split(":")[1].strip("/")})


@pytest.mark.parametrize("entrance", [0, 1], ids=["net", "ws"])
def test_a_change_ends_direct_connections_and_nothing_falls_back(
    entrance: int, open_peer: Any, world: Any, until: Any
) -> None:
    async def run() -> None:
        async with open_peer() as ada, open_peer("bob", ws_port=0) as bob:
            calls = OfflineClient(ada)
            address = bob.listeners.addresses()[entrance]
            await calls.call("conn.connect", address)
            world.dialled.clear()
            async with world.serve(world.socks) as port:
                state = await calls.call("lichen.proxy", f"ada:wrong@127.0.0.1:{port}")
                assert state["problem"] == "proxy-password"
                assert ada.shell.close_reasons == {"proxy-changed": 1}
                await calls.call("lichen.proxy", f"127.0.0.1:{port}")
                await until(lambda: ada.shell.core.snapshot().peers)
            await until(lambda: not ada.shell.core.snapshot().peers)
            with pytest.raises(ApiError, match="proxy does not answer"):
                await calls.call("conn.connect", address)
            finding = (await calls.call("lichen.doctor"))[-1]
            assert (finding["check"], finding["verdict"]) == ("proxy", "fail")
            assert set(world.dialled) == {("127.0.0.1", port)}
            await calls.call("lichen.proxy", "off")
            await until(lambda: ada.shell.core.snapshot().peers)

    asyncio.run(run())


def test_what_was_found_before_a_change_is_not_dialled(world: Any) -> None:
    route = Route()
    (endpoint,) = asyncio.run(route.find("room.example", 1))
    route.change(Proxy("127.0.0.1", 1))
    with pytest.raises(ProxyError, match="proxy-changed"):
        asyncio.run(endpoint.open())
    assert world.dialled == []


@pytest.mark.parametrize(
    ("answer", "reason"),
    [
        (b"HTTP/1.1 400", "proxy-not-socks"),
        (b"\5", "proxy-not-socks"),
        (b"\5\xff", "proxy-password"),
        (b"\5\0\5\2\0\1", "proxy-forbids"),
        (b"\5\0\5\xf0\0\1", "proxy-failed"),
        (b"\5\0\5\0\0\7", "proxy-not-socks"),
    ],
)
def test_refusals_have_reasons(answer: bytes, reason: str, world: Any) -> None:
    async def talk(reader: Any, writer: Any) -> None:
        writer.write(answer)
        writer.write_eof()
        await reader.read()

    async def run() -> None:
        async with world.serve(talk) as port:
            route = Route()
            route.change(Proxy("127.0.0.1", port))
            (endpoint,) = await route.find("room.example", 1)
            with pytest.raises(ProxyError, match=reason):
                await endpoint.open()

    asyncio.run(run())
