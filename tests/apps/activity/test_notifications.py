"""Notifications, the hook that receives them, and the commands."""

import asyncio
import json
import os
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

import pytest

from lichen.apps.activity import outlets, work
from lichen.apps.activity.hook import HookOutlet
from lichen.node.runtime import loops
from lichen.sdk import ApiError, Peer

pytestmark = pytest.mark.slow


ODD = "--help $(echo a) ; {summary} {name}"


async def friend(site: Any, person: Any) -> Any:
    await site.service.publish([{"type": "contact", "contact": person.id, "following": True}])
    return person


def mention_now(site: Any, author: Any, text: str = "Hello") -> None:
    author.add({"type": "post", "text": text, "mentions": [site.own]}, time.time() * 1000)


def test_a_sync_gives_one_notification_without_old_messages(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = await friend(site, writer(1))
        for _ in range(50):
            anna.write(type="post", text="Years ago", mentions=[site.own])
            mention_now(site, anna)
        await site.receive(anna)
        response = (await site.get("/activity/news?after=0")).json()
        assert (response["news"]["title"], len(response["news"]["items"])) == ("50 mentions", 20)
        anna.write(type="post", text="For others")
        await site.receive(anna)
        for after in (response["after"], "", 10**9):
            again = (await site.get(f"/activity/news?after={after}")).json()
            assert (again["news"], again["after"]) == (None, 102)

    visit(scene)


@pytest.mark.usefixtures("paused_audit")
def test_news_waits_for_signatures(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = await friend(site, writer(1))
        for _ in range(50):
            mention_now(site, anna)
        await site.receive_unfolded(anna, verifies_all=False)
        await site.receive()
        response = (await site.get("/activity/news?after=0")).json()
        assert (response["news"], response["after"]) == (None, 0)
        assert "not checked yet" in (await site.get("/activity")).text

    visit(scene)


def test_the_hook_gets_texts_on_standard_input_only_and_outlives_a_failure(
    visit: Any, writer: Any, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(outlets, "DELAY_S", 0.01)
    monkeypatch.setattr(outlets, "PAUSE_S_MIN", 0.01)
    file = tmp_path / "told"
    file.touch()
    command = ["sh", "-c", '(echo "$@"; cat) >> "$0"; exit 3', str(file), "{summary}"]

    async def scene(site: Any) -> None:
        anna = await friend(site, writer(1))
        anna.write(type="about", about=anna.id, name=ODD)
        mention_now(site, anna, "Before the start")
        await site.receive(anna)
        async with work.run_outlets(site.service.peer_for("activity")), asyncio.timeout(60):
            await asyncio.sleep(0)  # it finds no command, and waits for one
            await site.call("activity.hook", {"command": command})
            for lines in (2, 4):
                mention_now(site, anna, ODD)
                await site.receive(anna)
                while file.read_text().count("\n") < lines:  # noqa: ASYNC110 (another process writes)
                    await asyncio.sleep(0.01)
        assert (await site.call("activity.hook"))["failure"]["code"] == 3

    visit(scene)
    lines = file.read_text().splitlines()
    assert lines[::2] == ["1 mention", "1 mention"]
    news = json.loads(lines[1])
    assert (news["title"], news["body"]) == (f"{ODD} mentioned you", ODD)


def test_a_restarted_outlet_notifies_of_what_it_had_taken(
    visit: Any, writer: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(outlets, "DELAY_S", 0.01)
    monkeypatch.setattr(loops, "PAUSE_S_MIN", 0.01)
    attempts = []
    is_told = asyncio.Event()

    async def notify(_outlet: Any, fresh: Any) -> None:
        attempts.append(fresh)
        if len(attempts) == 1:
            raise OSError
        is_told.set()

    async def scene(site: Any) -> None:
        anna = await friend(site, writer(1))
        await site.call("activity.hook", {"command": ["true"]})
        async with work.run_outlets(site.service.peer_for("activity")), asyncio.timeout(60):
            mention_now(site, anna, "Hello")
            await site.receive(anna)
            await is_told.wait()

    monkeypatch.setattr(HookOutlet, "_notify", notify)
    visit(scene)
    assert len(attempts) == 2


def test_a_hosted_peer_runs_no_hook(
    visit: Any, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scene(site: Any) -> None:
        await site.call("activity.hook", {"command": ["touch", str(tmp_path / "ran")]})
        monkeypatch.setattr(Peer, "host", site.own)
        with pytest.raises(ApiError, match="No notification command"):
            await site.call("activity.hook", {"test": True})

    visit(scene)
    assert not (tmp_path / "ran").exists()


def test_commands(visit: Any, writer: Any, tmp_path: Path) -> None:
    def lichen(*arguments: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            [sys.executable, "-m", "lichen", *arguments],
            env={**os.environ, "LICHEN_HOME": str(tmp_path / "site")},
            capture_output=True,
            text=True,
            check=False,
            timeout=60,
        )

    async def scene(site: Any) -> None:
        anna = writer(1)
        mention_now(site, anna, "Crimson \x1b[31m")
        await site.receive(anna)

    visit(scene)
    output = lichen("activity", "--mark-read").stdout
    assert "mentioned you" in output
    assert "request  new\n" in output
    assert "\x1b" not in output
    item = json.loads(lichen("activity", "--json").stdout)
    assert not item["isUnread"]
    row = lichen("requests").stdout
    assert "1 mention" in row
    assert "Crimson" not in row
    assert json.loads(lichen("requests", item["author"][:9], "--json").stdout) == item
    assert lichen("requests", "--dismiss").returncode == 0
    assert lichen("requests", "--json").stdout == ""
    assert "You muted" in lichen("activity", "--mute-thread", item["key"][:9]).stdout
    failed = lichen("notify", "--test", "--", "sh", "-c", "echo no display >&2; exit 5")
    assert failed.returncode == 1
    assert "code 5. no display" in failed.stderr
