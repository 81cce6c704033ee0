"""Automatic backups: when they are made, where, and which of them stay."""

import asyncio
import errno
import os
import shutil
import threading
import time
from collections.abc import Awaitable, Callable
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from lichen.api.client import OfflineClient
from lichen.features.recovery import backup_folder, backups, comeback
from lichen.features.recovery.backups import Backups
from lichen.feed.identity import generate_identity
from lichen.node.errors import ApiError
from lichen.node.recovery.checked_words import CHECKED
from lichen.store.local import Local
from lichen.store.maintenance import parts
from lichen.store.maintenance.encrypted import EncryptedRestore, Verification, find_backups

pytestmark = pytest.mark.slow


OWN = generate_identity(b"\1" * 32)
OTHER = generate_identity(b"\2" * 32)
DAY_S = 86400
NOON = time.mktime((2027, 6, 1, 12, 0, 0, 0, 0, -1))


class Owner:
    """A peer whose words are checked, with a clock that the test sets."""

    def __init__(self, service: Any, clock: SimpleNamespace) -> None:
        self.service, self.backups, self._clock = service, Backups.of(service), clock
        self.call = OfflineClient(service).call
        service.store.local.set_setting(CHECKED, service.keyring.id)

    async def tick(self, days: float) -> bool:
        """Do what the timer does this long after ``NOON``; return whether a backup began."""
        self._clock.time = lambda: NOON + days * DAY_S
        task = await self.backups.begin_if_due()
        if task is not None:
            await task
        return task is not None

    async def post(self) -> None:
        await self.call("publish", {"type": "post", "text": "hello"})

    async def finding(self) -> tuple[str, str]:
        (finding,) = (e for e in await self.call("lichen.doctor") if e["check"] == "backups")
        return finding["verdict"], f"{finding['words']} {finding['remedy']}"


Scene = Callable[[Owner], Awaitable[None]]


@pytest.fixture
def stick(tmp_path: Path) -> Path:
    (tmp_path / "stick" / "mine").mkdir(parents=True)
    return tmp_path / "stick" / "mine"


@pytest.fixture
def play(open_peer: Any, stick: Path, monkeypatch: pytest.MonkeyPatch) -> Callable[..., None]:
    """Run a scene with a peer that backs up to the stick, daily unless it has chosen before."""
    clock = SimpleNamespace(time=lambda: NOON, localtime=time.localtime)
    monkeypatch.setattr(backups, "time", clock)
    monkeypatch.setattr(backup_folder, "find_drives", list)

    async def run(scene: Scene, name: str = "peer", **settings: Any) -> None:
        async with open_peer(name, **{"identity": OWN, "listens": False} | settings) as service:
            owner = Owner(service, clock)
            if Backups.of(service).schedule is None:
                await owner.call("lichen.liftGuard")
                await owner.backups.choose(str(stick), "daily")
            await scene(owner)

    return lambda *args, **settings: asyncio.run(run(*args, **settings))


def days_of(folder: Path, identity: Any = OWN) -> list[float]:
    backups = [backup for backup in find_backups(folder) if backup.belongs_to(identity)]
    return sorted((backup.created_ms / 1000 - NOON) / DAY_S for backup in backups)


def test_one_is_made_on_each_calendar_day_or_week(play: Any) -> None:
    async def scene(owner: Owner) -> None:
        has_backed_up = [await owner.tick(day) for day in (0, 0.25, 0.75, 1.25, 40)]
        assert has_backed_up == [True, False, True, False, True]
        await owner.backups.choose(None, "weekly")
        assert [await owner.tick(day) for day in (46, 47)] == [False, True]

    play(scene)


def test_a_wrong_clock_neither_stops_backups_nor_leaves_one_for_ever(
    play: Any, stick: Path
) -> None:
    async def scene(owner: Owner) -> None:
        assert all([await owner.tick(day) for day in (0, 9000, 1, 2)])
        assert days_of(stick) == [0, 1, 2]

    play(scene)


def test_only_own_older_backups_are_pruned(play: Any, stick: Path) -> None:
    async def other(owner: Owner) -> None:
        await owner.tick(-5)

    async def own(owner: Owner) -> None:
        plain = OfflineClient(owner.service).source("lichen.backup", {"path": str(stick / "plain")})
        assert [record async for record in plain]
        for day in range(5):
            await owner.tick(day)

    async def other_again(owner: Owner) -> None:
        assert await owner.tick(5), "the marker is still the one that it knows"

    (stick / "letter.txt").write_text("Dear")
    play(other, "other", identity=OTHER)
    play(own)
    play(other_again, "other")
    assert (days_of(stick), days_of(stick, OTHER)) == ([2, 3, 4], [-5, 5])
    assert (stick / "letter.txt").exists()
    assert (stick / "plain" / "manifest.json").exists()


def test_a_log_that_lacks_own_messages_pushes_out_no_fuller_backup(play: Any, stick: Path) -> None:
    async def before(owner: Owner) -> None:
        await owner.post()
        await owner.tick(0)

    async def after(owner: Owner) -> None:
        for day in range(1, 6):
            await owner.tick(day)

    play(before)
    play(after, "new laptop")
    assert days_of(stick) == [0, 3, 4, 5]


def test_a_setting_that_waits_for_a_slow_disk_is_saved_too(
    play: Any, stick: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    write_all = Local._write_all

    def write_slowly(local: Local, **options: bool) -> None:
        monkeypatch.setattr(Local, "_write_all", write_all)
        time.sleep(0.5)
        write_all(local, **options)

    async def before(owner: Owner) -> None:
        await owner.post()
        monkeypatch.setattr(Local, "_write_all", write_slowly)
        owner.service.store.local.set_setting("colour", "green")
        assert await owner.tick(0)

    async def after(owner: Owner) -> None:
        assert owner.service.store.local.setting("colour") == "green"

    play(before)
    list(EncryptedRestore(stick, tmp_path / "restored", OWN).run())
    play(after, "restored")


def test_a_restored_peer_waits_for_its_feed(play: Any, stick: Path, tmp_path: Path) -> None:
    async def before(owner: Owner) -> None:
        await owner.post()
        await owner.tick(0)

    async def after(owner: Owner) -> None:
        assert not await owner.tick(1)
        assert "until your own messages are back" in (await owner.finding())[1]
        with pytest.raises(ApiError, match="until your own messages are back"):
            owner.backups.begin()

    play(before)
    list(EncryptedRestore(stick, tmp_path / "restored", OWN).run())
    play(after, "restored")


def test_nothing_is_written_without_the_marker(
    play: Any, stick: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scene(owner: Owner) -> None:
        await owner.tick(0)
        elsewhere = stick.parent.rename(tmp_path / "stick1")
        await asyncio.to_thread(stick.mkdir, parents=True)
        assert not await owner.tick(1)
        assert "is not there" in (await owner.backups.begin()).message
        await owner.backups.choose(None, "daily")
        assert not await asyncio.to_thread(os.listdir, stick)
        assert (await owner.finding())[0] == "ok"
        assert not owner.backups.needs_reminder()

        backup_folder.mark(str(stick), owner.service.home.directory)  # another stick
        assert not await owner.tick(4.5)
        verdict, text = await owner.finding()
        assert (verdict, "overdue" in text, "another stick" in text) == ("warn", True, True)
        assert owner.backups.needs_reminder()
        owner.backups.dismiss_reminder()
        for day, is_reminded in (11, False), (12, True):
            await owner.tick(day)
            assert owner.backups.needs_reminder() == is_reminded

        monkeypatch.setattr(backup_folder, "find_drives", lambda: [tmp_path, elsewhere])
        assert await owner.tick(12)
        assert (days_of(stick), days_of(elsewhere / "mine")) == ([], [0, 12])
        assert owner.backups.status().folder == str(elsewhere / "mine")
        assert await owner.finding() == ("ok", "Last automatic backup: 2027-06-13 12:00. ")

    play(scene)


def test_a_small_stick_keeps_room_and_a_full_one_its_last_backup(
    play: Any, stick: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def full(*_: object) -> None:
        raise OSError(errno.ENOSPC, "No space left on device")

    async def scene(owner: Owner) -> None:
        await owner.tick(0)
        monkeypatch.setattr(shutil, "disk_usage", lambda _path: SimpleNamespace(free=0))
        await owner.tick(1)
        with monkeypatch.context() as patch:
            patch.setattr(parts, "_write_record", full)
            assert await owner.tick(2)
        assert days_of(stick) == [1]
        verdict, text = await owner.finding()
        assert (verdict, "is full" in text) == ("warn", True)
        assert [await owner.tick(day) for day in (2.01, 2.125)] == [False, True]
        assert (days_of(stick), (await owner.finding())[0]) == ([2.125], "ok")

    play(scene)


def test_the_timer_of_a_running_peer_makes_it(
    play: Any, stick: Path, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scene(owner: Owner) -> None:
        await until(lambda: owner.backups.status().last_s)

    monkeypatch.setattr(backups, "CHECK_S", 0.01)
    play(scene, listens=True, has_lan=False)
    (backup,) = find_backups(stick)
    list(Verification(backup.path, OWN).run())


def test_one_at_a_time_and_a_shutdown_leaves_nothing(
    play: Any, stick: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    writing = threading.Event()

    def endless(*_: object) -> Any:
        writing.set()
        while True:
            yield 1

    async def scene(owner: Owner) -> None:
        task = owner.backups.begin()
        assert await asyncio.to_thread(writing.wait, 60)
        assert owner.backups.begin() is task

    monkeypatch.setattr(parts, "write_parts", endless)
    play(scene)
    assert [path.name for path in stick.iterdir()] == [backup_folder.MARKER_FILE]
    assert not (tmp_path / "peer" / "backup.staging").exists()


def test_pruning_deletes_only_the_parts_in_folders_that_lichen_named(
    play: Any, stick: Path
) -> None:
    def files() -> set[Path]:
        return set(stick.rglob("*"))

    async def scene(owner: Owner) -> None:
        await owner.tick(0)
        (first,) = (backup.path for backup in find_backups(stick))
        for name in ("Documents", "KEEP", f"{first.name} (copy)", f"{first.name[:-8]}00000000"):
            shutil.copytree(first, stick / name)
        part = first / "part-0001.lichen"
        for copy in (stick, first / "part-0001 (copy).lichen", first / "part-0007.lichen"):
            shutil.copy(part, copy)
        for path in (
            stick / "Documents" / "tax.pdf",
            first / "tax.pdf",
            first / "part-0002.lichen",
        ):
            path.write_text("mine")
        before = files()
        for day in range(1, 6):
            await owner.tick(day)
        assert before - files() == {part}
        assert [day for day in days_of(stick) if day] == [3, 4, 5]

    play(scene)


def test_a_copy_makes_none_until_it_is_confirmed(play: Any, tmp_path: Path) -> None:
    async def copy(owner: Owner) -> None:
        assert not await owner.tick(1)
        assert "only copy" in (await owner.finding())[1]
        with pytest.raises(ApiError, match="only copy"):
            owner.backups.begin()
        await owner.call("lichen.confirmOnlyCopy")
        assert await owner.tick(1)

    play(Owner.post)
    shutil.copytree(tmp_path / "peer", tmp_path / "copy")
    play(copy, "copy")


def test_the_restored_backup_is_the_last_one(play: Any, stick: Path, tmp_path: Path) -> None:
    async def original(owner: Owner) -> None:
        assert [await owner.tick(day) for day in (0, 1)] == [True, True]

    async def restored(owner: Owner) -> None:
        assert owner.backups.status().last_s == NOON + DAY_S
        await owner.call("lichen.liftGuard")
        assert await owner.tick(2)
        assert owner.backups.status().last_s == NOON + 2 * DAY_S

    play(original)
    list(comeback.restore_of(OWN, stick, tmp_path / "new").run())
    play(restored, "new")


def test_doctor_says_why_the_last_attempt_made_no_backup(play: Any, stick: Path) -> None:
    async def scene(owner: Owner) -> None:
        await owner.tick(0)
        shutil.rmtree(stick)
        await owner.tick(1)
        verdict, text = await owner.finding()
        assert (verdict, "is not there" in text) == ("ok", True)

    play(scene)
