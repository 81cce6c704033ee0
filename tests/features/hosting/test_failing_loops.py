"""What happens, and what people are told, when background work fails or hangs."""

import asyncio
import errno
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import pytest
from hosts import Street, own_browser, text_of
from saved_hosts import ANA, SavedHost, opened, posts
from structlog.testing import capture_logs

from lichen.api.doctor import examine
from lichen.api.health import get_health
from lichen.api.requests.health import GetHealth
from lichen.features.hosting import limits, records
from lichen.features.hosting.host import Host
from lichen.features.hosting.journal.file import journals_below
from lichen.features.recovery.backups import Backups
from lichen.node.recovery.checked_words import CHECKED
from lichen.node.runtime import loops
from lichen.node.runtime.apps import run_app_work
from lichen.node.runtime.automatic import is_automatic
from lichen.node.runtime.service import Service
from lichen.sdk import App, Peer
from lichen.store.maintenance.log_outline import read_ends

pytestmark = [pytest.mark.slow, pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]

FAILING = "Some work in the background is failing: "


@pytest.fixture(autouse=True)
def _quick(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(loops, "PAUSE_S_MAX", 0.02)
    monkeypatch.setattr(limits, "JOURNAL_PAUSE_S", 0.02)
    monkeypatch.setattr(limits, "JOURNAL_CHECK_S", 0.05)


def fail(*_arguments: object) -> Any:
    raise OSError(errno.EIO, "the door code")


async def status_of(service: Service) -> str:
    return (await get_health(service, GetHealth())).status


async def reports_of(service: Service) -> list[str]:
    """Return what ``health``, ``doctor`` and Home say."""
    failed = [finding for finding in await examine(service) if finding.verdict == "fail"]
    async with own_browser(service) as browser:
        home = text_of(await browser.get("/"))
    return [str(await get_health(service, GetHealth())), str(failed), home]


async def test_the_journal_resumes_after_one_failed_listing(
    saved: SavedHost, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    list_members = records.member_folders

    def fail_in_the_journal(directory: Path) -> Any:
        loop = loops.current_loop()
        return fail() if loop and loop.name == "journal" and not logged else list_members(directory)

    def size() -> int:
        return sum(journal.stat().st_size for journal in journals_below(saved.stick))

    async with opened(saved.home) as host:
        with capture_logs() as logged:
            monkeypatch.setattr(records, "member_folders", fail_in_the_journal)
            hosting = Host.of(host)
            hosting._start_loops()
            await until(lambda: logged)
        assert (logged[0]["event"], logged[0]["task"]) == ("task-failed", "journal")
        await until(lambda: hosting.journal._writer)
        before = size()
        (message,) = await host.publish(posts(1))
        await until(lambda: size() > before)
        await hosting._loops.close()  # as in a power cut, there is no last round
    saved.restore(ANA)
    assert read_ends(saved.new / "log.db")[ANA.id] == message.sequence


async def test_a_journal_that_hangs_between_rounds_is_reported(
    street: Street, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    host = street.service
    backups = Backups.of(host)
    (stick := tmp_path / "stick").mkdir()
    host.store.local.set_setting(CHECKED, host.keyring.id)
    await backups.choose(str(stick), None)
    await street.until(lambda: backups.status().last_s)
    hanging: list[asyncio.Event] = []

    async def hang() -> None:
        hanging.append(asyncio.Event())
        await hanging[0].wait()

    journal = street.host.journal
    monkeypatch.setattr(journal, "_renew_backup", hang)
    await street.until(lambda: hanging)
    assert await status_of(host) == "ok"
    assert journal._round_at is not None
    journal._round_at -= limits.JOURNAL_AGE_S_MAX
    assert await status_of(host) == "failing"
    for report in await reports_of(host):
        assert "no longer being written" in report
    hanging[0].set()
    await street.until(lambda: len(hanging) > 1)
    assert await status_of(host) == "ok"


async def test_an_unexpected_error_in_a_backup_is_shown(
    saved: SavedHost, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with opened(saved.home) as host:
        backups = Backups.of(host)
        monkeypatch.setattr(backups, "_savers", fail)
        await asyncio.wait([backups.begin()])
        assert "bug in Lichen" in str(backups.status().problem)


async def check_reports(
    failing: Service, reporter: Service, name: str, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    with monkeypatch.context() as patch:
        patch.setattr(failing.feed_limit, "check", fail)
        failing.hub.log_grew()
        await until(reporter.context.loops.problems)
        assert await status_of(reporter) == "failing"
        health, doctor, home = await reports_of(reporter)
    for report in health, doctor:
        assert f"{FAILING}Limit per person ({name}, OSError)." in report
    assert f"{FAILING}Limit per person." in home
    assert "door code" not in health + doctor + home
    monkeypatch.setattr(loops, "RECOVERY_S", 0)
    await until(lambda: not reporter.context.loops.problems())
    assert await status_of(reporter) == "ok"
    assert FAILING not in str(await reports_of(reporter))


async def test_a_peer_reports_a_loop_until_it_recovers(
    open_peer: Any, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with open_peer(has_lan=False, has_pubs=False) as peer:
        await peer.publish([{"type": "about", "about": peer.keyring.id, "name": "Ana"}])
        await check_reports(peer, peer, "feed-limit", until, monkeypatch)


async def test_a_host_reports_the_loop_of_a_member(
    street: Street, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    bea = await street.join("Bea")
    with capture_logs() as logged:
        await check_reports(bea.service, street.service, "member/feed-limit", until, monkeypatch)
    members = {entry["member"] for entry in logged if entry["event"] == "task-failed"}
    assert members == {bea.member.folder.name}


async def test_an_installed_app_is_restarted_only_until_it_has_published(
    open_peer: Any, until: Any
) -> None:
    runs = []

    @asynccontextmanager
    async def greet(peer: Peer) -> AsyncIterator[None]:
        runs.append(is_automatic())
        if len(runs) > 1:
            await peer.publish(posts(1))
        yield fail()

    async with open_peer(has_lan=False, has_pubs=False) as service:
        service.apps = (App("greeter", "greeter", work=greet),)
        async with run_app_work(service):
            (failure,) = await until(service.context.loops.problems)
            assert "has stopped" in failure.error.hint
        assert runs == [True, True]
        assert service.store.log.count() == 1
