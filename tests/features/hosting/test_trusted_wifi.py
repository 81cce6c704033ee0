"""Hosting on a Wi-Fi whose router's hardware address cannot be read."""

import asyncio
from unittest.mock import Mock

import pytest
from home_notices import told_on_home
from host_reports import EVERYWHERE, reported, run_lichen
from hosts import Street, text_of
from ports import reserve_port
from terminals import on_terminal

from lichen.cli.exits import Exit
from lichen.features.hosting import api, paths
from lichen.features.hosting.networks import LocalNetwork
from lichen.features.hosting.wifi import WifiSite

pytestmark = [pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]

ROUTE = "en0 192.168.1.0/24 192.168.1.1"
OTHER_ROUTE = "en0 192.168.1.0/24 192.168.1.254"


@pytest.fixture
def networks(networks: list[LocalNetwork]) -> list[LocalNetwork]:
    networks[:] = [LocalNetwork("127.0.0.1", "", ROUTE)]
    return networks


async def state_after_restart(wifi: Street) -> str:
    await wifi.restart()
    return wifi.host.addresses.wifi.state


async def test_nothing_is_said_of_the_network_before_it_is_checked(wifi: Street) -> None:
    starting = WifiSite(wifi.service, wifi.service.home.directory / "hosting" / "wifi", Mock())
    assert starting.origin == wifi.origin
    assert starting.status().error is None


async def test_trust_in_the_browser(wifi: Street) -> None:
    assert await reported(wifi, "cannot recognise", "trust-wifi") == EVERYWHERE
    assert await state_after_restart(wifi) == "unknown"
    assert await reported(wifi, "may be another Wi-Fi", "trust-wifi") == EVERYWHERE
    async with wifi.browser() as browser:

        async def send(**form: str) -> str:
            return text_of(await browser.post(paths.WIFI, data=form))

        assert f"{ROUTE} Other networks" in text_of(await browser.get(paths.WIFI))
        assert "Tick the box" in await send(act="trust", route=ROUTE)
        assert "has changed" in await send(act="trust", route=OTHER_ROUTE, sure="on")
        assert not wifi.host.addresses.wifi.is_open
        assert "Stop trusting it" in await send(act="trust", route=ROUTE, sure="on")
        assert "Mill Lane" in await (await wifi.phone()).reads(wifi.link)
        assert await state_after_restart(wifi) == "open"
        assert "cannot recognise" not in await told_on_home(browser)
        await send(act="distrust")
        assert not wifi.host.addresses.wifi.is_open


async def test_a_script_has_to_ask_for_trust(wifi: Street) -> None:
    started = await run_lichen(wifi.service, "host", "start", "--wifi", "--yes")
    assert "trust-wifi" in started.stderr
    assert (await run_lichen(wifi.service, "host", "trust-wifi")).returncode == Exit.REFUSED
    assert await state_after_restart(wifi) == "unknown"
    trusted = await run_lichen(wifi.service, "host", "trust-wifi", "--yes")
    assert "Strangers" in trusted.stderr
    assert f"Trusted network: {ROUTE}" in trusted.stdout
    assert "already" in (await run_lichen(wifi.service, "host", "trust-wifi")).stderr
    await run_lichen(wifi.service, "host", "trust-wifi", "--withdraw")
    assert await state_after_restart(wifi) == "unknown"


@pytest.mark.parametrize(("answer", "state"), [("y", "open"), ("", "unknown")])
async def test_a_terminal_is_asked(wifi: Street, answer: str, state: str) -> None:
    def start() -> None:
        with on_terminal(wifi.service.home.directory, "host", "start", "--wifi") as terminal:
            terminal.wait_for(r"(?s)Strangers.*\[y/N\]")
            terminal.type(answer)
            terminal.wait_for("Members and requests")

    await asyncio.to_thread(start)
    assert await state_after_restart(wifi) == state


async def test_trust_covers_one_route(wifi: Street, networks: list[LocalNetwork]) -> None:
    await wifi.ask(api.TrustWifi(ROUTE))
    for networks[0], state in (
        (LocalNetwork("127.0.0.1", "", OTHER_ROUTE), "unknown"),
        (LocalNetwork("127.0.0.1", "cc:cc:cc:cc:cc:01"), "unknown"),
        (LocalNetwork("127.0.0.2", "", ROUTE), "moved"),
    ):
        assert await state_after_restart(wifi) == state
    with reserve_port() as port:
        assert (await wifi.ask(api.HostOnWifi(port=port))).trusted_route == ROUTE
        networks[0] = LocalNetwork("127.0.0.1", "", OTHER_ROUTE)
        assert not (await wifi.ask(api.HostOnWifi(port=port))).trusted_route
