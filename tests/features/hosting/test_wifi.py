"""The address on the Wi-Fi: what it refuses, and on which network it listens."""

import re
from typing import Any

import httpx
import pytest
from hosts import Street, text_of
from ports import reserve_port

from lichen.api.requests.health import GetHealth
from lichen.api.tokens import ADMIN, create_token
from lichen.features.hosting import api, limits, paths
from lichen.features.hosting import wifi as wifi_site
from lichen.features.hosting.networks import LocalNetwork
from lichen.features.hosting.site.sessions import COOKIE
from lichen.features.https.api import SiteAddress
from lichen.features.recovery.progress import newest_own
from lichen.features.recovery.words import words_of
from lichen.node.errors import ApiError
from lichen.node.interface.paths import segment_of
from lichen.program.web_app import WEB_APP
from lichen.system.routes import parse_arp

pytestmark = [pytest.mark.slow, pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]

HOME = "aa:aa:aa:aa:aa:01"
CAFE = "cc:cc:cc:cc:cc:01"


@pytest.mark.parametrize(
    ("mark", "found", "has_stayed", "state"),
    [
        (HOME, [("10.0.0.9", CAFE), ("192.168.1.5", HOME)], False, "open"),
        (HOME, [("192.168.1.5", CAFE)], True, "unknown"),
        (HOME, [("192.168.1.5", "wlan0 192.168.1.0/24")], True, "unknown"),
        (HOME, [("192.168.1.5", "")], False, "unknown"),
        (HOME, [("192.168.1.5", "")], True, "open"),
        (HOME, [("192.168.1.6", HOME)], True, "moved"),
        (HOME, [("192.168.1.6", CAFE)], True, "away"),
        (HOME, [], True, "away"),
        ("wlan0 192.168.1.0/24", [("192.168.1.5", "wlan0 192.168.1.0/24")], False, "open"),
        ("wlan0 192.168.1.0/24", [("192.168.1.5", "eth0 192.168.1.0/24")], True, "unknown"),
        ("wlan0 192.168.1.0/24", [("192.168.1.5", CAFE)], True, "unknown"),
    ],
)
def test_a_network_is_recognised(mark: str, found: Any, has_stayed: bool, state: str) -> None:
    saved = wifi_site._Settings("192.168.1.5", 8993, (mark,))
    networks = [LocalNetwork(*fields) for fields in found]
    assert wifi_site.judge(saved, networks, has_stayed=has_stayed) == state


def test_hardware_addresses_are_read() -> None:
    linux = """IP address  HW type  Flags  HW address         Mask  Device
192.168.1.10  0x1  0x2  11:11:11:11:11:11  *  wlan0
192.168.1.1   0x1  0x2  22:22:22:22:22:22  *  eth0
192.168.1.1   0x1  0x2  0A:1B:2C:3D:4E:5F  *  wlan0
192.168.1.2   0x1  0x0  33:33:33:33:33:33  *  wlan0"""
    mac = """? (192.168.1.2) at (incomplete) on en0 ifscope [ethernet]
? (192.168.1.1) at a:1b:2c:3d:4e:5f on en0 ifscope [ethernet]"""
    for table, interface in (linux, "wlan0"), (mac, "en0"):
        assert parse_arp(table, "192.168.1.1", interface) == "0a:1b:2c:3d:4e:5f"
        assert parse_arp(table, "192.168.1.2", interface) == ""


async def test_words_appear_only_on_the_hosts_screen(wifi: Street) -> None:
    bea = await wifi.join("Bea")
    stranger = await wifi.phone()
    words = words_of(bea.member.identity())
    for path in "/", "/sign-in", "/move-here/" + "0" * 32:
        await stranger.reads(path)
        assert 'name="words"' not in stranger.page.text
    await stranger.sends("/sign-in", words=" ".join(words))
    assert COOKIE not in stranger.http.cookies
    with pytest.raises(ApiError, match="not safe at a Wi-Fi address"):
        await wifi.ask(api.InviteMember("Cy"))
    answers = {f"word-{position}": words[position - 1] for position in (1, 2, 3)}
    await bea.sends("/account/words/check", **answers)
    assert 'name="word-' not in (await bea.http.get("/account/words/check")).text
    assert "Phone (on the Wi-Fi)" in (await bea.http.get("/account")).text
    assert not bea.member.record.has_words

    async with wifi.browser() as browser:

        async def send(**form: str) -> str:
            return text_of(await browser.post(paths.WORDS, data=form))

        assert "asks to see" not in text_of(await browser.get("/"))
        await bea.move_out()
        (number,) = re.findall(r"\d{3}-\d{3}", await bea.sends("/account/words"))
        assert "recovery-words" not in bea.page.text
        assert "asks to see" in text_of(await browser.get("/"))
        assert "No request" in await send(number="1234567")
        assert f"24. {words[23]}" in await send(number=number.replace("-", " "))

        token, _ = await create_token(wifi.service.store.local, "script", 0, [ADMIN])
        async with httpx.AsyncClient(transport=browser._transport) as script:
            url = browser.base_url.join(paths.WORDS)
            bearer = {"authorization": f"Bearer {token}"}
            refused = await script.post(url, data={"number": number}, headers=bearer)
            twin = await script.get(f"{url}.json", params={"number": number}, headers=bearer)
        assert refused.status_code == 401
        assert [name.split()[0] for name in twin.json()["asker_names"]] == ["Bea"]
        assert "sheet" not in twin.json()
        assert number not in twin.text
        assert not [e for e in WEB_APP.pages if e.is_everyday and e.path.startswith(paths.HOSTING)]

        assert "wrong" in await send(number=number, act="check", **answers | {"word-1": "x"})
        assert "Written down and checked" in await send(number=number, act="check", **answers)
        assert bea.member.record.has_words
        assert "No request" in await send(number=number)

        (number,) = re.findall(r"\d{3}-\d{3}", await bea.sends("/account/words"))
        await bea.sends("/leave")
        assert "No request" in await send(number=number)


async def test_it_listens_only_on_its_network(wifi: Street, networks: list[LocalNetwork]) -> None:
    bea = await wifi.join("Bea")
    site = wifi.host.addresses.wifi
    plain = await bea.http.get(wifi.link.replace("https:", "http:"), follow_redirects=False)
    assert plain.headers["location"] == wifi.link

    networks[:] = [LocalNetwork("127.0.0.1", CAFE)]
    wifi.host.on_network_change()
    await wifi.until(lambda: site.state == "unknown")
    await wifi.restart()
    with pytest.raises(httpx.TransportError):
        await bea.reads("/")
    assert (await wifi.ask(GetHealth())).status == "failing"
    async with wifi.browser() as browser:
        assert "may be another Wi-Fi" in text_of(await browser.get("/"))
        assert "This is my neighbours' Wi-Fi" in text_of(await browser.get(paths.WIFI))
        await browser.post(paths.WIFI)
    assert "Mill Lane" in await bea.reads("/circles")

    site = wifi.host.addresses.wifi
    networks.clear()
    await site.check()
    assert not site.is_open
    with pytest.raises(ApiError, match="on no Wi-Fi"):
        await wifi.ask(api.HostOnWifi())
    networks.append(LocalNetwork("127.0.0.1", HOME))
    await site.check()
    assert (await wifi.ask(GetHealth())).status == "ok"


async def test_a_lost_address(
    wifi: Street, networks: list[LocalNetwork], monkeypatch: pytest.MonkeyPatch
) -> None:
    bea = await wifi.join("Bea")
    cookie = bea.cookie()
    networks[:] = [LocalNetwork("127.0.0.2", HOME)]
    await wifi.host.addresses.wifi.check()
    with reserve_port() as port:
        monkeypatch.setattr(wifi_site, "PORTS", [port])
        async with wifi.browser() as browser:
            assert "new poster and sign-in links" in text_of(await browser.get("/"))
            assert "you need a new poster" in text_of(await browser.post(paths.WIFI))
            newest = newest_own(wifi.service.peer_for(""), decrypts=True)
            assert newest is not None
            assert newest.kind == "A change of the address to which a poster leads"
            assert "no longer leads here" in text_of(await browser.get("/"))
            sheet = text_of(await browser.get(f"/circles/{segment_of(wifi.circle)}/poster/print"))
            assert f"https://127.0.0.2:{port}/join/" in sheet
            assert "Your browser will warn" in sheet

            page = await browser.post(paths.PHONES, data={"member": bea.member.folder.name})
            assert '<svg class="qr"' in page.text
            (link,) = re.findall(r'value="(https://\S+)"', page.text)
            stolen = {"cookie": f"{COOKIE}={cookie}"}
            assert (
                await bea.http.get(httpx.URL(link).join("/"), headers=stolen)
            ).status_code == 401
            poster = (await wifi.ask(api.GetHosting())).posters[0].link
            assert "do not join again" in await bea.reads(poster)
            await bea.sends(link)
            assert bea.page.url.path == "/"
            assert "Mill Lane" in await bea.reads("/circles")
            assert "no longer leads here" not in text_of(await browser.get("/"))


async def test_a_request_for_words_expires(wifi: Street, monkeypatch: pytest.MonkeyPatch) -> None:
    bea = await wifi.join("Bea")
    monkeypatch.setattr(limits, "WORDS_REQUEST_S_MAX", 0)
    assert "Ask for my words" in await bea.sends("/account/words")
    assert not (await wifi.ask(api.ListMembers()))[0].asks_for_words
    with pytest.raises(ApiError, match="your own network"):
        await wifi.ask(api.StartHosting(SiteAddress("192.168.1.5", agrees_to_terms=True)))
    with pytest.raises(ApiError, match="Choose another one first"):
        await wifi.ask(api.CloseAddress("Wi-Fi"))
