"""A host is told at once that their backup disk does not work."""

import asyncio
import json
import time
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import pytest
from home_notices import told_on_home
from hosts import Street, text_of

from lichen.api.requests.health import GetHealth
from lichen.apps.activity import news, outlets
from lichen.apps.activity.push import PushOutlet
from lichen.features.hosting import problems
from lichen.features.recovery import backup_failure, backup_status
from lichen.features.recovery.backups import Backups
from lichen.node.errors import ApiError
from lichen.node.interface.paths import segment_of
from lichen.node.recovery.checked_words import CHECKED
from lichen.node.runtime.apps import run_app_work
from lichen.node.runtime.service import Service
from lichen.sdk import Push, Subscription

pytestmark = [pytest.mark.slow, pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]

FAILING = "Your members are not being backed up."
POLL_PATH = "/-/poll"
ABSENT = "The disk with your backup folder is not there."


@pytest.fixture(autouse=True)
def _quick(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(backup_failure, "CHECK_S", 0.02)
    monkeypatch.setattr(outlets, "DELAY_S", 0.01)
    monkeypatch.setattr(outlets, "PAUSE_S_MIN", 0.01)


@pytest.fixture
async def _notifying(street: Street) -> AsyncIterator[None]:
    async with run_app_work(street.service):
        yield


class Disk:
    """The disk of a peer's automatic backups. Each change is followed by a backup."""

    def __init__(self, service: Service, parent: Path) -> None:
        self._service = service
        self._backups = Backups.of(service)
        self._folder = parent / "stick"
        self._away = parent / "away"

    async def choose(self) -> None:
        self._folder.mkdir()
        self._service.store.local.set_setting(CHECKED, self._service.keyring.id)
        await self._backups.choose(str(self._folder), None)
        assert await self._backups.begin() is None

    async def pull(self) -> None:
        self._folder.rename(self._away)
        assert await self._backups.begin() is not None

    def plug_in(self) -> Any:
        self._away.rename(self._folder)
        return self._backups.begin()


def verdicts(service: Service) -> set[str]:
    """Return what ``doctor`` finds, apart from the warning that this street has no standby."""
    findings = (*backup_status.findings(service), *problems.findings(service))
    return {finding.verdict for finding in findings if "standby" not in str(finding)}


async def test_every_report_says_that_the_disk_is_gone(street: Street, tmp_path: Path) -> None:
    host = street.service
    disk = Disk(host, tmp_path)
    async with street.browser() as browser:
        assert "No backup" not in await told_on_home(browser)
        await street.join("Bea")
        host.store.local.set_setting(CHECKED, host.keyring.id)
        assert "No backup is on another disk" in await told_on_home(browser)
        await disk.choose()
        assert (await street.ask(GetHealth())).status == "ok"

        await disk.pull()
        assert (await street.ask(GetHealth())).status == "failing"
        assert verdicts(host) == {"fail"}
        home = await browser.get("/")
        assert f"{FAILING} {ABSENT}" in text_of(home)
        assert f'href="{backup_failure.BACKUPS_PATH}"' in home.text
        await street.until(lambda: host.hub.alerts)
        assert FAILING in text_of(await browser.get("/activity"))

        attempt = disk.plug_in()
        assert backup_status.backup_status(host).problem, "the attempt may still fail"
        await attempt
        assert (await street.ask(GetHealth())).status == "ok"
        assert "fail" not in verdicts(host)
        assert FAILING not in text_of(await browser.get("/"))


@pytest.mark.usefixtures("_notifying")
async def test_one_failure_notifies_once(
    street: Street, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    host = street.service
    peer = host.peer_for("activity")
    pushed: asyncio.Queue[str] = asyncio.Queue()
    cursor = news.cursor_now(peer)

    async def send(_push: Push, _device: str, _to: Subscription, text: bytes, _tag: str) -> str:
        pushed.put_nowait(json.loads(text)["title"])
        return "sent"

    async def desktop_title() -> str | None:
        nonlocal cursor
        await street.until(lambda: host.hub.alerts)
        words = peer.push.words(phone)
        notification, cursor = await news.news_after(peer, words, cursor, time.time())
        return notification and notification.title

    monkeypatch.setattr(Push, "send", send)
    phone = Subscription("address", "ana.room.test", "en")
    peer.push.save(host.devices.add("secret", "Pocket", time.time()).id, phone)
    peer.shared(PushOutlet).wake()
    disk = Disk(host, tmp_path)
    await disk.choose()
    await disk.pull()
    assert await street.until(lambda: pushed.qsize() and pushed.get_nowait()) == FAILING
    assert await desktop_title() == FAILING

    await disk.plug_in()
    await street.until(lambda: not host.hub.alerts)
    await disk.pull()
    await street.restart()
    assert await desktop_title() is None, "the plug is loose"

    monkeypatch.setattr(backup_failure, "SETTLED_S", 0)
    await disk.plug_in()
    await street.until(lambda: not host.store.local.setting(backup_failure.SETTING))
    assert pushed.empty()
    await disk.pull()
    assert await desktop_title() == FAILING


async def test_another_kind_of_failure_is_new_once(street: Street, tmp_path: Path) -> None:
    host = street.service
    backups = Backups.of(host)
    await Disk(host, tmp_path).choose()

    async def alert_for(slug: str) -> str:
        backups.journal_problem = lambda: None
        await street.until(lambda: not host.hub.alerts)
        backups.journal_problem = lambda: ApiError(slug, "It fails.")
        await street.until(lambda: host.hub.alerts)
        return host.hub.alerts[backup_failure.ALERT].id

    absent = await alert_for("not-found")
    full = await alert_for("limit")
    assert full != absent
    assert await alert_for("not-found") == full
    (tmp_path / "other").mkdir()
    await Disk(host, tmp_path / "other").choose()
    assert await alert_for("not-found") not in (absent, full)


async def test_an_open_home_and_its_circles_page_follow(street: Street, tmp_path: Path) -> None:
    disk = Disk(street.service, tmp_path)
    await disk.choose()
    await street.service.public_network.switch(is_on=False)
    circle = f"/circles/{segment_of(street.circle)}"
    topics: list[str] = []
    street.service.hub.listen(lambda notice: topics.append(notice.topic))
    async with street.browser() as browser:

        async def version() -> str:
            polled = await browser.post(POLL_PATH, json={"watches": ["web.notices"]})
            return str(polled.json()[0]["answer"]["version"])

        assert 'data-watch="web.notices"' in (await browser.get(circle)).text
        before = await version()
        await disk.pull()
        await street.until(lambda: "alert" in topics)
        assert await version() != before
        assert FAILING in text_of(await browser.get(circle))
        assert FAILING not in text_of(await browser.get(f"{circle}/people"))


async def test_an_absent_disk_is_normal_for_other_peers(open_peer: Any, tmp_path: Path) -> None:
    async with open_peer("ben", has_lan=False, has_pubs=False) as ben:
        disk = Disk(ben, tmp_path)
        await disk.choose()
        await disk.pull()
        assert [finding.verdict for finding in backup_status.findings(ben)] == ["ok"]
