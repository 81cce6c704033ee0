"""The two screens of the welcome, and the tips that follow on Home."""

import re
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from lichen.api.client import OfflineClient
from lichen.apps.circles import api as circles
from lichen.apps.social.pages import tips
from lichen.features.recovery.backups import Backups
from lichen.node.net.transports.proxy import set_proxy
from lichen.node.runtime import autostart
from lichen.system.desktop import services

pytestmark = pytest.mark.slow


Visit = Callable[[Any], None]


async def tip_of(site: Any) -> str | None:
    await site.receive()
    tips: list[str] = re.findall(r'name="tip" value="(\w+)', (await site.get("/")).text)
    assert len(tips) <= 1
    return tips[0] if tips else None


def test_two_short_screens(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        assert "This is a demo." not in (await site.get("/guide")).text
        first = (await site.get("/welcome")).text
        assert "Public, unless you begin with a private circle." in first
        assert "<nav" not in (await site.get("/recovery/return")).text
        assert site.own_messages() == []
        await site.post("/welcome/name", {"name": "Ana"})
        second = (await site.get("/welcome")).text
        assert 'href="/circles/new"' in second
        assert "<nav" not in first + second
        mains = " ".join(re.findall(r"(?s)<main.*?</main>", first + second))
        unfolded = re.sub(r"(?s)</summary>.*?</details>", "", mains)
        assert len(re.sub(r"<[^>]*>", " ", unfolded).split()) <= 50

    visit(scene)


@pytest.mark.parametrize("way", ["name", "skip", "return"])
def test_a_link_is_held(visit: Visit, way: str) -> None:
    async def scene(site: Any) -> None:
        await site.get("/welcome?address=ssb%3Aheld")
        await site.reopen()
        assert "What is your name?" in (await site.get("/welcome")).text
        if way == "return":
            site.service.shell.is_guarded = True
            assert (await site.post("/welcome", {})).headers["location"] == "/"
            assert await tip_of(site) is None
            site.service.shell.is_guarded = False
            assert await tip_of(site) == "link"
        if way == "skip":
            answer = await site.post("/welcome", {})
        else:
            await site.post("/welcome/name", {"name": "Ana"})
            assert "held" not in (await site.get("/welcome.json")).text
            answer = await site.get("/welcome")
        assert answer.headers["location"] == "/network/connect?address=ssb%3Aheld"
        assert await tip_of(site) is None

    visit(scene)


def test_tips_come_one_at_a_time(visit: Visit, monkeypatch: pytest.MonkeyPatch) -> None:
    async def scene(site: Any) -> None:
        await site.post("/welcome/name", {"name": "Ana"})
        assert await tip_of(site) is None
        site.service.store.local.set_setting("public-network", True)
        await circles.Create("Mill", True).call(OfflineClient(site.service))
        assert await tip_of(site) == "words"
        assert "recovery" not in (await site.get("/index.json")).text
        with monkeypatch.context() as patch:
            patch.setattr(Backups, "needs_reminder", lambda _self: True)
            assert await tip_of(site) is None
        await site.call("lichen.noteWordsChecked", site.own)
        assert await tip_of(site) == "phone"
        site.service.devices.add("secret", "Pocket", 0)
        assert await tip_of(site) == "picture"
        await site.post("/welcome/tip", {"tip": "picture"})
        assert await tip_of(site) is None
        monkeypatch.setattr(tips, "PAUSE_S", 0)
        assert await tip_of(site) == "notify"
        assert (await site.post("/welcome/tip", {"tip": "other"})).status_code == 400

    visit(scene)


def test_with_a_proxy_being_visible_is_not_offered(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        assert "Be visible" in (await site.get("/network")).text
        await set_proxy(site.service, f"127.0.0.1:{site.server.port}")
        page = (await site.get("/network")).text
        assert "Be visible" not in page
        assert "While a proxy is set" in (await site.get("/settings/privacy")).text

    visit(scene)


def test_a_bad_address_stays_in_its_step(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        answer = await site.post("/network/connect", {"address": '"><b>', "back": "/welcome"})
        assert answer.status_code == 400
        step = answer.text.partition("<h1>Welcome, ")[2]
        assert 'role="alert"' in step
        assert 'value="&#34;&gt;&lt;b&gt;"' in step

    visit(scene)


def test_starting_at_login_says_why_it_cannot_be_set_up(
    visit: Visit, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    for name in ("PATH", "HOME", "XDG_CONFIG_HOME"):
        monkeypatch.setenv(name, str(tmp_path))
    monkeypatch.setattr(autostart, "unit_of", services.systemd)

    async def scene(site: Any) -> None:
        assert 'name="start"' not in (await site.get("/welcome/start")).text
        site.service.autostart = autostart.Autostart(tmp_path, False, lambda: None)
        page = (await site.get("/welcome/start")).text
        assert "no service manager" in page
        assert 'name="start"' not in page
        for script, reason in (
            ("exit 1", "no service manager"),
            ('[ "$2" != enable ] || { echo "<Masked>"; exit 1; }', "failed: &lt;Masked&gt;"),
        ):
            (tmp_path / "systemctl").write_text(f"#!/bin/sh\n{script}\n")
            (tmp_path / "systemctl").chmod(0o700)
            answer = await site.post("/welcome/start", {"start": "on"})
            assert answer.status_code == 400
            assert reason in answer.text
            assert 'name="start" value="on"' in answer.text

    visit(scene)
