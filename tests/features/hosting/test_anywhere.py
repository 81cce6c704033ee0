"""From the Wi-Fi to a public address: the hint on Home, Tailscale Funnel, and the proof."""

import asyncio
import re
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack

import httpx
import pytest
from home_notices import told_on_home
from hosts import Street, text_of
from ports import HOST, reserve_port
from public_sites import visitor

from lichen.features.hosting import api, funnel, paths
from lichen.features.hosting.site.sessions import COOKIE
from lichen.features.https.api import SiteAddress

pytestmark = [pytest.mark.slow, pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]

NAME = "mill-lane.tail1234.ts.net"
OWN = {"host": NAME, "x-forwarded-for": "100.64.0.7"}
OUTSIDE = {"host": NAME, "x-forwarded-for": "11.77.0.9", "tailscale-funnel-request": "?1"}
FIRST_EVENING = "Get an address that works anywhere"
HTTP2_STREAMS = 256


@pytest.fixture
async def proxy(monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[httpx.AsyncClient]:
    """A client that sends what a proxy on this computer would, to the port for Funnel."""
    with reserve_port() as port:
        monkeypatch.setattr(funnel, "PORT", port)
        async with visitor(f"http://{HOST}:{port}") as client:
            yield client


def behind_proxy(name: str) -> api.StartHosting:
    return api.StartHosting(SiteAddress(name, port=funnel.PORT, is_proxied=True))


async def poster_link(street: Street) -> str:
    return (await street.call("poster.show", street.circle))["host_link"]


async def test_home_says_that_the_wifi_is_not_enough(wifi: Street) -> None:
    await wifi.until(lambda: wifi.service.circle_feeds.needs.streets)  # the poster is indexed
    async with wifi.browser() as browser:
        assert FIRST_EVENING in await told_on_home(browser)
        (row,) = re.findall(rf"(?s){FIRST_EVENING}.*?</li>", (await browser.get("/checklist")).text)
        assert f'href="{paths.ANYWHERE}"' in row
        (key,) = re.findall(r'name="key" value="(\w+)"', row)
        await browser.post(paths.PUT_AWAY, data={"key": key})
        assert FIRST_EVENING not in await told_on_home(browser)


async def test_only_a_visit_through_funnel_moves_phones(
    wifi: Street, proxy: httpx.AsyncClient
) -> None:
    bea = await wifi.join("Bea")
    async with wifi.browser() as browser:
        form = {"way": "funnel", "site-domain": "mill-lane.example.org"}
        assert "ends with .ts.net" in text_of(await browser.post(paths.ANYWHERE, data=form))
        form["site-domain"] = f" https://{NAME.title()}/ "
        assert "Waiting for your phone" in text_of(await browser.post(paths.ANYWHERE, data=form))
        assert "proves nothing" in text_of(await proxy.get(paths.PROOF, headers=OWN))
        assert "keep any earlier address" in text_of(await browser.get(paths.ANYWHERE))
        home = await told_on_home(browser)
        assert "from outside yet" in home
        assert FIRST_EVENING not in home

    await wifi.restart()
    assert await poster_link(wifi) == wifi.link
    assert (await wifi.ask(api.SignInMember("Bea"))).link.startswith(wifi.origin)
    assert "new address" not in await bea.reads("/")
    cy = await wifi.join("Cy")

    assert "The address works" in text_of(await proxy.get(paths.PROOF, headers=OUTSIDE))
    assert (await poster_link(wifi)).startswith(f"https://{NAME}/join/")
    assert all(member.needs_address for member in await wifi.ask(api.ListMembers()))
    for phone in bea, cy:
        await phone.reads("/")
        assert re.search(r'name="tickets" value="[^"]', phone.page.text)
    async with wifi.browser() as browser:
        assert "Reached from outside" in text_of(await browser.get(paths.ANYWHERE))
        assert "from outside yet" not in await told_on_home(browser)

    await wifi.restart()
    assert (await poster_link(wifi)).startswith(f"https://{NAME}/join/")
    async with wifi.browser() as browser:
        assert "keep any earlier address" not in text_of(await browser.get(paths.ANYWHERE))


async def test_a_mistyped_name_does_not_take_the_place_of_a_working_one(
    street: Street, proxy: httpx.AsyncClient
) -> None:
    await street.join("Bea")
    for name in "mistyped.tail1234.ts.net", NAME:
        await street.ask(behind_proxy(name))
        assert await poster_link(street) == street.link
    assert [address.origin for address in (await street.ask(api.GetHosting())).former] == [
        street.origin
    ]
    await proxy.get("/", headers=OUTSIDE)
    assert (await poster_link(street)).startswith(f"https://{NAME}/join/")


async def test_the_proof_at_another_name_needs_a_public_ip_address(
    wifi: Street, proxy: httpx.AsyncClient
) -> None:
    await wifi.ask(behind_proxy("street.test"))
    async with wifi.browser() as browser:
        for ip, on_phone, on_computer in (
            ("192.168.1.30", "on the same network", "Waiting for your phone"),
            ("nonsense", "on the same network", "Waiting for your phone"),
            ("11.77.0.9", "The address works", "Reached from outside"),
        ):
            headers = {"host": "street.test", "x-forwarded-for": ip}
            assert on_phone in text_of(await proxy.get(paths.PROOF, headers=headers))
            assert on_computer in text_of(await browser.get(paths.ANYWHERE))
        await wifi.ask(behind_proxy("other.test"))
        assert "Waiting for your phone" in text_of(await browser.get(paths.ANYWHERE))


@pytest.mark.usefixtures("proxy")
async def test_a_proxy_may_connect_once_for_each_picture(street: Street) -> None:
    cookie = (await street.join("Bea")).cookie()
    await street.ask(behind_proxy("street.test"))
    request = (
        f"GET /wait/version HTTP/1.1\r\nHost: street.test\r\nCookie: {COOKIE}={cookie}\r\n\r\n"
    )
    async with AsyncExitStack() as stack:
        links = []
        for _ in range(HTTP2_STREAMS):
            links.append(await asyncio.open_connection(HOST, funnel.PORT))
            stack.callback(links[-1][1].close)
        for _ in range(2):  # the second round shows that none was closed for a later one
            for _reader, writer in links:
                writer.write(request.encode())
            heads = [await reader.readuntil(b"\r\n\r\n") for reader, _writer in links]
            assert all(b"HTTP/1.1 200" in head for head in heads)
