"""A laptop joins by the poster of a host whose site is only on a Wi-Fi."""

import asyncio
import ssl
import time
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, closing, suppress
from pathlib import Path
from typing import Any

import pytest
from hosts import Street, open_street, text_of
from laptops import SETTINGS, Laptops, circle_at, feed_of, has_all_of

from lichen.features.devices.listener.certificate import make_certificate
from lichen.features.hosting.networks import LocalNetwork
from lichen.features.invites.device_invites import refuse_wifi_poster
from lichen.features.invites.join import read_invite
from lichen.features.invites.pages.waits import waiting_path
from lichen.features.invites.posters.applications import Applications
from lichen.features.invites.site_calls import GREETING
from lichen.node.errors import ApiError
from lichen.node.interface.paths import segment_of
from lichen.node.net.http import is_wifi_host

pytestmark = [pytest.mark.slow, pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]


@pytest.fixture
async def wifi(
    open_peer: Any, until: Any, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> AsyncIterator[Laptops]:
    networks = [LocalNetwork("127.0.0.1", "aa:aa:aa:aa:aa:01")]
    monkeypatch.setattr("lichen.features.hosting.networks.find_networks", lambda: networks)
    laptops = Laptops(open_peer, until, tmp_path)
    async with open_street(open_peer, until, tmp_path, is_on_wifi=True) as laptops.ana:
        yield laptops


@asynccontextmanager
async def running(laptops: Laptops, name: str) -> AsyncIterator[Street]:
    computer = await laptops.start(name)
    try:
        yield computer
    finally:
        await laptops.stop(computer)


@asynccontextmanager
async def other_server(ana: Street, folder: Path) -> AsyncIterator[list[bytes]]:
    """Replace Ana's site by one with another certificate, and yield the requests that it gets."""
    await ana.host.addresses.wifi.aclose()
    (folder / "other.pem").write_bytes(make_certificate(time.time()))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(folder / "other.pem")
    requests: list[bytes] = []

    async def greet(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with closing(writer), suppress(ConnectionError):
            if request := await reader.read(65_536):
                requests.append(request)
                head = f"HTTP/1.1 426 Upgrade\r\nContent-Length: {len(GREETING)}\r\n\r\n"
                writer.write(head.encode() + GREETING)

    port = int(ana.origin.rpartition(":")[2])
    async with await asyncio.start_server(greet, "127.0.0.1", port, ssl=context):
        yield requests


async def test_a_laptop_joins_and_finds_the_host_again(wifi: Laptops, until: Any) -> None:
    ana = wifi.ana
    assert "enter this link there" in await (await ana.phone()).reads(ana.link)
    async with running(wifi, "Dan") as dan, dan.browser() as browser:
        form = {"address": ana.link.removeprefix("https://"), "back": "/circles"}
        assert "Mill Lane" in text_of(await browser.post("/network/connect", data=form))
        typed = {"confirmed": "yes", "name": "Dan"}
        assert "Delivered." in text_of(await browser.post("/network/connect", data=form | typed))
        await wifi.admit(dan)
    assert not ana.host.roster.members

    await ana.service.publish([{"type": "post", "text": "later"}])
    async with running(wifi, "Dan") as dan:
        await until(lambda: has_all_of(dan, ana))
        assert circle_at(dan).has_joined(feed_of(dan))


async def test_another_server_at_the_address_gets_neither_name_nor_secret(
    wifi: Laptops, tmp_path: Path
) -> None:
    ana = wifi.ana
    async with running(wifi, "Dan") as dan:
        await dan.call("poster.ask", ana.link, {"name": "Dan"})
    async with (
        other_server(ana, tmp_path) as requests,
        running(wifi, "Dan") as dan,
        dan.browser() as browser,
    ):
        await Applications.of(dan.service).on_sync()
        with pytest.raises(ApiError, match="another computer answers there"):
            await dan.call("poster.ask", ana.link, {"name": "Dan"})
        edit = {"circle": segment_of(ana.circle), "act": "edit"}
        assert "another computer" in text_of(await browser.post("/network/connect", data=edit))
        assert [row["state"] for row in await dan.call("poster.waiting")] == ["steward"]
        assert requests == []


async def test_a_waiting_laptop_says_that_the_host_does_not_answer(wifi: Laptops) -> None:
    ana = wifi.ana
    async with running(wifi, "Dan") as dan:
        await dan.call("poster.ask", ana.link, {"name": "Dan"})
    await ana.host.addresses.wifi.aclose()
    async with running(wifi, "Dan") as dan, dan.browser() as browser:
        page = waiting_path(ana.circle)
        await Applications.of(dan.service).on_sync()
        assert "ask for its present poster" in text_of(await browser.get(page))
        await ana.host.addresses.wifi.start()
        await Applications.of(dan.service).on_sync()
        assert "Delivered." in text_of(await browser.get(page))


async def test_a_server_that_does_not_know_the_link_is_not_remembered(
    wifi: Laptops, tmp_path: Path
) -> None:
    ana = wifi.ana
    async with running(wifi, "Dan") as dan:
        async with other_server(ana, tmp_path) as requests:
            with pytest.raises(ApiError):
                await dan.call("poster.ask", ana.link, {"name": "Daniel Okafor"})
        assert requests
        assert b"Okafor" not in b"".join(requests)
        await ana.host.addresses.wifi.start()
        assert (await dan.call("poster.ask", ana.link, {"name": "Dan"}))["state"] == "steward"


async def test_a_proxy_is_not_bypassed(wifi: Laptops, open_peer: Any) -> None:
    async with open_peer("Dan", proxy="socks5://127.0.0.1:1", **SETTINGS) as dan:
        with pytest.raises(ApiError, match="While a proxy is set"):
            await Street(dan, None, None).call("poster.ask", wifi.ana.link, {"name": "Dan"})


@pytest.mark.parametrize("host", ["127.0.0.1", "169.254.0.7", "0.0.0.0", "224.0.0.1", "a.example"])
def test_only_an_address_of_a_home_network_is_on_a_wifi(host: str) -> None:
    assert not is_wifi_host(host, allows_loopback=False)
    assert is_wifi_host("192.168.1.5", allows_loopback=False)


def test_a_paired_phone_cannot_use_it() -> None:
    refuse_wifi_poster(read_invite("https://ana.example/join/abcdef234567"))
    with pytest.raises(ApiError, match="private network"):
        refuse_wifi_poster(read_invite("https://192.168.1.5:8993/join/abcdef234567"))
