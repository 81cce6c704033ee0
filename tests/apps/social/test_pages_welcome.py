"""The first steps tick off what was done, and nothing else."""

import re
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from lichen.node.net.transports.proxy import set_proxy
from lichen.node.runtime import autostart
from lichen.system.desktop import services

Visit = Callable[[Any], None]


async def ticked(site: Any) -> set[str]:
    await site.receive()
    return set(re.findall(r'done" id="step-(\w+)', (await site.get("/welcome")).text))


def test_each_step_has_its_own_cause(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        other = writer(1)
        assert "This is a demo." not in (await site.get("/guide")).text
        assert await ticked(site) == {"key"}
        await site.call("social.follow", {"id": other.id})
        assert await ticked(site) == {"key", "follow"}
        await site.call("social.unfollow", {"id": other.id})
        await site.call("social.post", {"text": "hello"})
        assert await ticked(site) == {"key", "write"}
        other.write(type="post", text="in a file")
        await site.receive(other)
        assert await ticked(site) == {"key", "write", "meet"}
        site.service.devices.add("secret", "Pocket", 0)
        assert await ticked(site) == {"key", "write", "meet", "phone"}

    visit(scene)


def test_with_a_proxy_being_visible_is_not_offered(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        assert "Be visible" in (await site.get("/welcome")).text
        await set_proxy(site.service, f"127.0.0.1:{site.server.port}")
        page = (await site.get("/welcome")).text
        assert "Be visible" not in page
        assert "While a proxy is set" in page

    visit(scene)


def test_a_bad_address_stays_in_its_step(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        answer = await site.post("/network/connect", {"address": '"><b>', "back": "/welcome"})
        assert answer.status_code == 400
        step = answer.text.partition("step-meet")[2].partition("step-follow")[0]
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
        assert "step-start" not in (await site.get("/welcome")).text, "not run by lichen start"
        site.service.autostart = autostart.Autostart(tmp_path, False, lambda: None)
        page = (await site.get("/welcome")).text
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
            assert reason in answer.text.partition("step-start")[2]
            assert "start" not in await ticked(site)

    visit(scene)
