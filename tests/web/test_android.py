"""The web app on Android. ``tests/browser/test_android.py`` has a real browser and another app."""

import asyncio
import re
import socket
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from http import HTTPStatus
from pathlib import Path
from typing import Any

import httpx
import pytest

from lichen.api.client import OfflineClient
from lichen.api.requests.health import GetHealth
from lichen.features.hosting.host import Host
from lichen.features.recovery.backup_folder import find_marked
from lichen.features.recovery.backups import Backups
from lichen.node.recovery.checked_words import CHECKED
from lichen.node.runtime.autostart import Autostart
from lichen.program.web_server import WebServer, open_web
from lichen.system import android, features
from lichen.system.sockets import duplicate

pytestmark = [
    pytest.mark.slow,
    pytest.mark.unix("Android has the kernel of Linux"),
    pytest.mark.usefixtures("on_android"),
]


@pytest.fixture
def on_android(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setattr(android, "IS_ANDROID", True)
    monkeypatch.setattr(android, "TERMUX_FOLDER", tmp_path)
    monkeypatch.setattr(android, "SHARED_STORAGE", tmp_path / "sdcard")
    monkeypatch.setattr(android, "zone_name", lambda: "UTC")
    for name in ("KEEPS_RUNNING", "HOSTS_MEMBERS", "HAS_DESKTOP"):
        monkeypatch.setattr(features, name, False)
    monkeypatch.setattr(features, "RUNS_IN_TERMUX", True)


def browser_of(server: WebServer) -> httpx.AsyncClient:
    transport = httpx.ASGITransport(server.application.asgi)
    return httpx.AsyncClient(transport=transport, base_url=server.origin)


@asynccontextmanager
async def signed_in(open_peer: Any) -> AsyncIterator[tuple[Any, WebServer, httpx.AsyncClient]]:
    async with (
        open_peer(has_lan=False, has_pubs=False) as service,
        open_web(service, 0) as server,
        browser_of(server) as browser,
    ):
        await browser.get(server.open_link().url)
        browser.headers["origin"] = server.origin
        yield service, server, browser


def test_a_session_begins_and_counts_only_under_the_secret_name(open_peer: Any) -> None:
    async def scene() -> None:
        async with signed_in(open_peer) as (_service, server, browser):
            assert re.fullmatch(r"http://[0-9a-f]{20}\.localhost:\d+", server.origin)
            del browser.headers["origin"]
            cookie = f"{server.access.cookie}={browser.cookies[server.access.cookie]}"
            link = server.open_link().url
            for name in ("127.0.0.1", "localhost", "earlier.localhost"):
                headers = {"host": f"{name}:{server.port}", "cookie": cookie}
                for address in ("/settings", "/settings.json", link):
                    answer = await browser.get(address, headers=headers)
                    assert answer.status_code == HTTPStatus.UNAUTHORIZED
                    assert "set-cookie" not in answer.headers
            for name in ("a.b.localhost", "a.127.0.0.1", "localhost.example.org"):
                answer = await browser.get("/", headers={"host": f"{name}:{server.port}"})
                assert answer.status_code == HTTPStatus.FORBIDDEN
            assert "set-cookie" in (await browser.get(link)).headers

    asyncio.run(scene())


def test_addresses_for_other_apps_work_without_the_secret_name(open_peer: Any) -> None:
    async def scene() -> None:
        async with signed_in(open_peer) as (_service, server, browser):
            page = (await browser.get("/gatherings/calendar")).text
            assert server.listener.secret_name not in page
            feed_url = re.findall(r'http://127\.0\.0\.1:\d+/[^"]*token=\w+', page)[0]
            async with httpx.AsyncClient(trust_env=False) as feed_reader:
                feed = await feed_reader.get(feed_url)
            assert "BEGIN:VCALENDAR" in feed.text

    asyncio.run(scene())


def test_name_and_sessions_last_as_long_as_the_port_is_held(open_peer: Any) -> None:
    async def scene() -> None:
        async with open_peer(has_lan=False, has_pubs=False) as service:
            async with open_web(service, 0) as first:
                cookie = first.access.use_link(first.open_link().url.rpartition("/")[2])
                kept_listener = duplicate(first.listener)
            with socket.socket(socket.AF_INET6) as squatter, pytest.raises(OSError, match="Errno"):
                squatter.bind(("::1", first.port))
            async with open_web(service, listener=kept_listener) as second:
                assert (second.origin, second.access.is_session(cookie)) == (first.origin, True)
            async with open_web(service, 0) as third:
                assert third.listener.secret_name != first.listener.secret_name
                assert not third.access.is_session(cookie)

    asyncio.run(scene())


def test_a_signed_out_form_keeps_its_text_for_copying(open_peer: Any) -> None:
    async def scene() -> None:
        async with signed_in(open_peer) as (_service, server, browser):
            earlier = f"http://earlier.localhost:{server.port}"
            form = {"text": "Half a letter"}
            page = await browser.post(f"{earlier}/write", data=form, headers={"origin": earlier})
            assert "Half a letter" in page.text
            assert "Copy your text" in page.text
            assert "<button" not in page.text

    asyncio.run(scene())


def test_pages_offer_only_what_a_phone_can_do(open_peer: Any) -> None:
    async def scene() -> None:
        async with signed_in(open_peer) as (service, _server, browser):
            service.autostart = Autostart(service.home.directory, False, lambda: None)
            assert "/settings/hosting" not in (await browser.get("/settings")).text
            assert "A phone cannot host" in (await browser.get("/settings/hosting")).text
            assert "/welcome/start" not in (await browser.get("/settings/devices")).text
            for form in ({"start": "on"}, {"menu": "on"}):
                page = await browser.post("/welcome/start", data=form)
                assert "Start it in Termux" in page.text
            assert "Uninstalling Termux" in (await browser.get("/recovery/words")).text
            assert "Look under Activity" in (await browser.get("/activity/settings")).text
            await OfflineClient(service).call("circles.create", "Tent", {"private": True})
            checklist = (await browser.get("/checklist")).text
            assert "Write down your recovery words" in checklist
            assert "Get notified" not in checklist

    asyncio.run(scene())


def test_a_hosts_folder_on_a_phone_says_why_nobody_is_hosted(open_peer: Any) -> None:
    async def scene() -> None:
        async with open_peer(has_lan=False, has_pubs=False) as service:
            Host.of(service).change_terms()
        async with signed_in(open_peer) as (service, _server, browser):
            assert service.home.is_host
            health = await GetHealth().call(OfflineClient(service))
            assert health.status == "failing"
            assert "A phone cannot host" in (await browser.get("/settings/hosting")).text

    asyncio.run(scene())


def test_backups_go_to_the_shared_storage(open_peer: Any, until: Any) -> None:
    async def scene() -> None:
        async with signed_in(open_peer) as (service, _server, browser):
            service.store.local.set_setting(CHECKED, service.keyring.id)
            assert "termux-setup-storage" in (await browser.get("/recovery/backups")).text
            # The button may be pressed on an old page, after the permission was withdrawn.
            denial = await browser.post("/recovery/backups", data={"act": "shared-storage"})
            assert "To allow access to it, run: termux-setup-storage" in denial.text
            shared = android.SHARED_STORAGE
            shared.mkdir()
            assert 'value="shared-storage"' in (await browser.get("/recovery/backups")).text
            await browser.post("/recovery/backups", data={"act": "shared-storage"})
            await until(lambda: Backups.of(service).status().last_s)
            assert [*shared.iterdir()] == [shared / "Lichen"] == [find_marked(shared)]
            assert "lost with the phone" in (await browser.get("/recovery/backups")).text
            assert f'value="{shared / "Lichen"}"' in (await browser.get("/recovery/return")).text
            await browser.post(
                "/settings/data", data={"act": "backup", "folder": shared / "Lichen"}
            )
            assert (
                f'value="{shared / "Lichen"}"' not in (await browser.get("/recovery/return")).text
            )
            inside = {"act": "choose", "folder": str(android.TERMUX_FOLDER)}
            refusal = await browser.post("/recovery/backups", data=inside)
            assert "would be deleted with Termux" in refusal.text

    asyncio.run(scene())
