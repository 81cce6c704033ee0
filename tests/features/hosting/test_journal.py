"""The journal: what a restore gets from it, and what happens when it or its disk fails."""

import asyncio
import errno
import os
import shutil
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest
from hosts import Street, open_street, reopen_street
from saved_hosts import ANA, BEA, CEM, SavedHost, blobs_in, opened, posts, receive

from lichen.cli.exits import Exit
from lichen.features.hosting import limits, records
from lichen.features.hosting.hold import Hold
from lichen.features.hosting.host import Host
from lichen.features.hosting.journal import file as journal_file
from lichen.features.hosting.journal.file import Entry, JournalFile, journals_below
from lichen.features.hosting.restore import restore_missing
from lichen.features.recovery import comeback
from lichen.features.recovery.backup_folder import KEPT_MAX
from lichen.features.recovery.backups import Backups
from lichen.features.recovery.commands.newest import unheard_lines
from lichen.features.recovery.unheard import read_unheard
from lichen.node.recovery.checked_words import CHECKED
from lichen.node.runtime.keyring import Keyring
from lichen.node.runtime.quota import uploaded_bytes
from lichen.node.runtime.service import Service
from lichen.sdk.web import segment_of
from lichen.store.errors import BackupRefused
from lichen.store.maintenance.encrypted import find_backups
from lichen.store.maintenance.hosted_backups import find_hosted_backups
from lichen.store.maintenance.log_outline import read_ends
from lichen.store.maintenance.report import ReplayedJournal

pytestmark = [pytest.mark.slow, pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]

PHOTO = os.urandom(2000)


async def write(host: Service, count: int = 1) -> None:
    """Publish, and let the journal take one entry."""
    await host.publish(posts(count))
    await Host.of(host).journal.round()


def ends(saved: SavedHost, backup: Path | None = None) -> dict[Any, int]:
    saved.restore(ANA, backup)
    return read_ends(saved.new / "log.db")


def newest(saved: SavedHost) -> Path:
    journals = journals_below(saved.stick)
    return max(journals, key=journals.__getitem__)


def problem(host: Service) -> str:
    return str(Backups.of(host).status().problem or "")


@contextmanager
def unplugged(stick: Path) -> Iterator[None]:
    away = stick.rename(stick.with_name("away"))
    stick.mkdir()  # the mount point stays
    yield
    stick.rmdir()  # and nothing was written into it
    away.rename(stick)


async def test_moving_in_day_comes_back_without_a_backup_of_it(
    street: Street, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(limits, "JOURNAL_PAUSE_S", 0.02)
    monkeypatch.setattr(limits, "JOURNAL_CHECK_S", 0.05)
    host = street.service
    (stick := tmp_path / "stick").mkdir()
    host.store.local.set_setting(CHECKED, host.keyring.id)
    await Backups.of(host).choose(str(stick), None)
    await host.publish(posts(1))
    await street.until(lambda: Backups.of(host).status().last_s)
    bea = await street.join("Bea")
    feed = bea.member.record.feed
    bea.service.store.blobs.add(PHOTO, len(PHOTO))
    await bea.service.publish(posts(1))
    written = bea.service.store.log.received(feed)
    journal = JournalFile(*journals_below(stick), host.keyring)

    def is_saved() -> bool:
        entries = [entry for entry, _end in journal.read() if entry]
        has_message = any(entry.all_ends().get(feed, 0) >= written for entry in entries)
        return has_message and any(entry.pictures for entry in entries)

    await street.until(is_saved)
    await street.until(lambda: find_hosted_backups(stick, bea.member.identity()))
    copy = shutil.copytree(stick, tmp_path / "as-the-host-died")
    work = comeback.restore_of(host.keyring.identity, copy, tmp_path / "new")
    await asyncio.to_thread(list, work.run())
    assert work.members is not None
    assert (work.members.count, work.members.is_incomplete) == (1, False)
    assert read_ends(tmp_path / "new" / "log.db")[feed] >= written
    (folder,) = records.member_folders(tmp_path / "new")
    assert blobs_in(folder) == blobs_in(tmp_path / "new") == {PHOTO}
    assert len(find_backups(stick)) == 1


async def test_a_newcomer_reads_the_street_before_the_restored_host_confirms(
    open_peer: Any, until: Any, tmp_path: Path
) -> None:
    (stick := tmp_path / "disk" / "lichen").mkdir(parents=True)
    async with open_street(open_peer, until, tmp_path) as old:
        ana = old.service.keyring.identity
        old.service.store.local.set_setting(CHECKED, ana.id)
        await Backups.of(old.service).choose(str(stick), None)
        assert await Backups.of(old.service).begin() is None
        phone = await old.join("Bea")
        photo = await phone.service.blobs.add(PHOTO, is_shared=False, is_encrypted=True)
        group = (await old.service.peer_for("").circles.find(old.circle)).group
        await until(phone.service.peer_for("").circles.joined)
        await phone.service.groups.publish({"type": "post", "text": f"![]({photo})"}, str(group))
        rex = (await old.join("Rex")).member
        chat = f"/private/{segment_of(ana.id)}"
        await phone.http.post(chat, data={"text": "Hello"}, headers={"outbox-item": "hello"})
        receipts = phone.service.store.log.item_receipts()
        await until(lambda: old.service.store.log.get(receipts["hello"].key))
    for backup_path in stick.glob("lichen-members-*/*/lichen-*"):
        shutil.rmtree(backup_path)
    shutil.rmtree(next(stick.glob(f"lichen-members-*/{rex.folder.name}")))
    backup = comeback.add_backup(comeback.Arrival(ana), stick.parent).backup
    await asyncio.to_thread(list, comeback.restore_of(ana, backup, tmp_path / "new").run())
    async with reopen_street(open_peer, old, "new") as street:
        await street.host.admission.agreed()
        assert not street.host.admission.is_outside
        (bea,) = street.host.roster.all()
        await until(lambda: bea.service and bea.service.peer_for("").circles.joined())
        assert street.service.shell.is_guarded
        assert bea.service.shell.is_guarded
        assert bea.service.store.log.item_receipts() == receipts
        await until(lambda: bea.service.store.log.get(receipts["hello"].key))
        await until(street.host.roster.files.review)
        assert uploaded_bytes(bea.service.context) == len(PHOTO)
        unheard = await read_unheard(street.service)
        assert unheard.once_hosted == (rex.record.feed,)
        async with street.browser() as browser:
            page = await browser.get("/publishing")
        for text in page.text, " ".join(unheard_lines(unheard)):
            assert "(lichen host restore FOLDER), or they must join again" in text
            assert "wait until they have been on" not in text


async def test_the_backup_of_an_empty_log_needs_no_shared_files(
    street: Street, tmp_path: Path
) -> None:
    host = street.service
    (stick := tmp_path / "stick").mkdir()
    await (await street.phone()).sends(street.link, name="Bea")
    host.store.local.set_setting(CHECKED, host.keyring.id)
    await Backups.of(host).choose(str(stick), None)
    assert await Backups.of(host).begin() is None
    assert not any(stick.glob("lichen-files-*"))
    work = comeback.restore_of(host.keyring.identity, stick, tmp_path / "new")
    await asyncio.to_thread(list, work.run())
    (folder,) = records.member_folders(tmp_path / "new")
    assert (folder / "local.db").exists()


async def test_any_kept_backup_is_continued_to_the_end(saved: SavedHost) -> None:
    async with opened(saved.home) as host:
        for number in range(KEPT_MAX):
            await write(host)
            await host.publish(posts(1))  # written while the next backup is being made
            await saved.back_up(host)
            host.store.blobs.add(PHOTO + bytes([number]), 10**6)
        await write(host)
        last = host.store.log.at(ANA.id, 8)
    assert sorted(journals_below(saved.stick).values()) == [2, 3, 4]
    oldest = find_backups(saved.stick)[-1]
    assert ends(saved, oldest.path) == {ANA.id: 8}
    assert saved.members.journal == ReplayedJournal(5, 0, 0, 0, is_damaged=False)
    assert len(blobs_in(saved.new)) == KEPT_MAX
    assert saved.members.reaches_s * 1000 >= last.received_ms - 1
    async with opened(saved.new) as restored:
        assert restored.store.log.at(ANA.id, 8) == last
        assert restored.shell.is_guarded


async def test_deleted_messages_are_not_replayed(saved: SavedHost) -> None:
    async with opened(saved.home) as host, opened(saved.bea) as bea, opened(saved.cem) as cem:
        await bea.publish(posts(1))
        await receive(host, bea, BEA.id)
        await receive(host, cem, CEM.id)
        await write(host)
        await host.peer_for("").storage.cut(CEM.id, 1)
        await host.peer_for("").storage.cut(BEA.id, 2)
        await write(host)
    assert ends(saved) == {ANA.id: 3, BEA.id: 1}
    assert not saved.members.is_incomplete


@pytest.mark.parametrize(
    ("fault", "sequence", "unread"),
    [("cut", 3, 0), ("damaged", 2, 2), ("foreign", 1, 0), ("missing", 1, 0)],
)
async def test_a_restore_says_what_it_could_not_read_and_the_host_writes_it_again(
    saved: SavedHost, at: Any, fault: str, sequence: int, unread: int
) -> None:
    async with opened(saved.home) as host:
        for _ in range(3):
            await write(host)
        journal = JournalFile(path := newest(saved), host.keyring)
        times = [entry.at_s for entry, _end in journal.read()]
        lines = path.read_bytes().splitlines(keepends=True)
        path.unlink()
        if fault == "cut":
            path.write_bytes(b"".join(lines)[:-9])
        elif fault == "damaged":
            path.write_bytes(b"".join([*lines[:2], b"\0" * 9 + lines[2][9:], lines[3]]))
        elif fault == "foreign":
            JournalFile(path, Keyring(BEA, b"")).append(Entry(4e9))
        result = await asyncio.to_thread(at, saved.new, "restore", saved.stick, "--json")
        members = result.lines[-1]["members"]
        assert (result.code, read_ends(saved.new / "log.db")) == (
            Exit.PARTLY_DONE,
            {ANA.id: sequence},
        )
        assert (members["journal"]["is_damaged"], members["journal"]["messages_unread"]) == (
            True,
            unread,
        )
        assert members["reaches_s"] == pytest.approx(times[sequence - 1], abs=0.002, rel=0)
    async with opened(saved.home) as host:
        await Hold.of(host).answer("elsewhere", is_yes=False)
        await write(host)
    assert ends(saved) == {ANA.id: 5}
    assert not saved.members.is_incomplete


async def test_the_journal_reports_its_disk_and_catches_up(
    saved: SavedHost, monkeypatch: pytest.MonkeyPatch
) -> None:
    def fill_up(descriptor: int) -> None:
        os.ftruncate(descriptor, os.fstat(descriptor).st_size - 9)
        raise OSError(errno.ENOSPC, "full")

    async with opened(saved.home) as host:
        with unplugged(saved.stick):
            await write(host)
            assert "is not there" in problem(host)
        with monkeypatch.context() as full:
            full.setattr(journal_file, "flush", fill_up)
            await write(host)
            assert "is full" in problem(host)
        await write(host)
        assert problem(host) == ""
    assert ends(saved) == {ANA.id: 4}
    assert not saved.members.is_incomplete


async def test_a_slow_disk_is_reported_and_delays_no_message(
    saved: SavedHost, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    is_done = threading.Event()
    monkeypatch.setattr(limits, "JOURNAL_SLOW_S", 0.05)
    monkeypatch.setattr(limits, "JOURNAL_CHECK_S", 0.05)
    monkeypatch.setattr(journal_file, "flush", lambda _descriptor: is_done.wait(60))
    async with opened(saved.home) as host:
        await host.publish(posts(1))
        watching = asyncio.create_task(Host.of(host).journal.watch())
        try:
            await until(lambda: "so slow" in problem(host))
            await host.publish(posts(1))
            is_done.set()
            await until(lambda: not problem(host))
        finally:
            is_done.set()
            watching.cancel()
            await asyncio.wait([watching])
        await Host.of(host).journal.round()
    assert ends(saved) == {ANA.id: 3}


async def test_a_failed_backup_is_repeated_when_the_disk_is_back(saved: SavedHost) -> None:
    async with opened(saved.home) as host:
        backups = Backups.of(host)
        with unplugged(saved.stick):
            assert "is not there" in str(await backups.begin())
        assert await (await backups.begin_if_due()) is None
        assert (problem(host), await backups.begin_if_due()) == ("", None)


async def test_a_restored_host_continues_no_journal_of_the_old_one(saved: SavedHost) -> None:
    saved.restore()
    before = newest(saved).read_bytes()
    async with opened(saved.new) as host:
        host.shell.lift_guard()
        await write(host)
    assert newest(saved).read_bytes() == before


async def test_members_of_a_host_from_words_alone_get_their_newest_messages(
    saved: SavedHost,
) -> None:
    async with opened(saved.home) as host, opened(saved.bea) as bea:
        await bea.publish(posts(2))
        await receive(host, bea, BEA.id)
        await write(host)
    async with opened(saved.new, ANA) as host:
        assert restore_missing(host, saved.stick) == 2
    assert read_ends(records.members_folder(saved.new) / saved.bea.name / "log.db") == {BEA.id: 3}


async def test_a_restore_that_is_killed_in_the_replay_can_be_repeated(saved: SavedHost) -> None:
    async with opened(saved.home) as host:
        host.store.blobs.add(PHOTO, len(PHOTO))
        await write(host, 2)
    copies = []
    for progress in comeback.restore_of(ANA, saved.stick, saved.new).run():
        if progress.stage in ("journal", "blobs"):
            copies.append(shutil.copytree(saved.new, saved.new.with_name(f"copy-{len(copies)}")))
    assert (copies[0] / "log.db-wal").exists()
    for copy in copies:
        list(comeback.restore_of(ANA, saved.stick, copy).run())
        assert (read_ends(copy / "log.db"), blobs_in(copy)) == ({ANA.id: 3}, {PHOTO})


async def test_a_disk_that_is_pulled_during_a_restore_leaves_no_half_host(saved: SavedHost) -> None:
    steps = comeback.restore_of(ANA, saved.stick, saved.new).run()
    next(step for step in steps if step.stage == "members")
    with unplugged(saved.stick), pytest.raises(BackupRefused, match="was removed"):
        list(steps)
    assert not saved.new.exists()
