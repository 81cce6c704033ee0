"""The files that a host's backups share: their size, who opens them, their repair and deletion."""

import asyncio
import errno
import os
import shutil
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest
from saved_hosts import (
    ANA,
    BEA,
    BOTH,
    CEM,
    SavedHost,
    add,
    blobs_in,
    damage,
    opened,
    posts,
    receive,
)

from lichen.cli.exits import Exit
from lichen.features.hosting import records
from lichen.features.hosting.problems import backup_warning
from lichen.features.recovery.backup_folder import KEPT_MAX
from lichen.features.recovery.backups import Backups
from lichen.feed.identity import generate_identity
from lichen.store.maintenance import log_outline, parts, shared_files
from lichen.store.maintenance.encrypted import find_backups
from lichen.store.maintenance.files import open_for_inspection

pytestmark = pytest.mark.slow


PHOTO_BYTES = 300_000
OF_ALL, OF_BEA, OF_ANA = (os.urandom(PHOTO_BYTES) for _ in range(3))


async def fill(saved: SavedHost) -> None:
    """Give Bea the host's messages and two photos, of which the host has one. Then back up."""
    async with opened(saved.home) as host, opened(saved.bea) as bea:
        await host.publish(posts(9))
        await receive(bea, host, ANA.id)
        await bea.publish(posts(1))
        await receive(host, bea, BEA.id)
        for service, own in ((host, OF_ANA), (bea, OF_BEA)):
            for photo in (OF_ALL, own):
                service.store.blobs.add(photo, PHOTO_BYTES)
        assert await saved.back_up(host) is None


@pytest.fixture
def filled(saved: SavedHost, monkeypatch: pytest.MonkeyPatch) -> SavedHost:
    monkeypatch.setattr(log_outline, "STRETCH_MESSAGES_MAX", 4)
    monkeypatch.setattr(log_outline, "ROWS_AT_ONCE", 5)
    asyncio.run(fill(saved))
    return saved


def shared(saved: SavedHost) -> dict[Path, os.stat_result]:
    return {file: file.stat() for file in saved.stick.glob("lichen-files-*/*/*")}


def photos(saved: SavedHost) -> list[Path]:
    return [path for path, status in shared(saved).items() if status.st_size > PHOTO_BYTES]


def rows(folder: Path) -> list[Any]:
    with closing(open_for_inspection(folder / "log.db")) as db:
        return db.execute("SELECT * FROM messages JOIN feeds USING (feed_no) ORDER BY 1").fetchall()


@pytest.mark.anyio
async def test_a_backup_has_each_file_once_and_two_logs(saved: SavedHost) -> None:
    pictures = [os.urandom(PHOTO_BYTES) for _ in range(3)]
    async with opened(saved.home) as host:
        await host.publish(posts(200))
        for number in range(5):  # each has another part of the same feed
            folder = await add(saved.home, generate_identity(bytes([9 + number]) * 32), "Dora")
            await host.publish(posts(10))
            async with opened(folder) as member:
                await receive(member, host, ANA.id)
                for picture in pictures:
                    member.store.blobs.add(picture, PHOTO_BYTES)
        await Backups.of(host).turn_off()
        shutil.rmtree(saved.stick)
        saved.stick.mkdir()
        assert await saved.back_up(host) is None
        first = shared(saved)
        total = sum(path.stat().st_size for path in saved.stick.rglob("*") if path.is_file())
        log_bytes, _free = host.store.log.file_bytes()
        assert await saved.back_up(host) is None
    folders = (saved.home, *records.member_folders(saved.home))
    settings = sum((folder / "local.db").stat().st_size for folder in folders)
    assert 3 * PHOTO_BYTES < total - settings < 3 * PHOTO_BYTES + 2 * log_bytes
    again = shared(saved)
    assert {path: (stat.st_ino, stat.st_mtime_ns) for path, stat in again.items()} == {
        path: (stat.st_ino, stat.st_mtime_ns) for path, stat in first.items()
    }


@pytest.mark.parametrize("command", [["restore"], ["identity", "import", "--yes"]])
def test_own_words_find_and_open_only_what_the_member_held(
    filled: SavedHost, at: Any, command: list[str]
) -> None:
    async def is_guarded() -> bool:
        async with opened(filled.new) as peer:
            return peer.shell.is_guarded

    damage(find_backups(filled.stick)[0].path / "part-0001.lichen")
    stranger = generate_identity(b"s" * 32)
    assert at(filled.new, *command, filled.stick, key=stranger).code == Exit.WRONG_KEY
    result = at(filled.new, *command, filled.stick, key=BEA)
    assert (result.code, blobs_in(filled.new)) == (0, {OF_ALL, OF_BEA})
    assert "The restore reaches up to" in result.err
    assert rows(filled.new) == rows(filled.bea)
    assert asyncio.run(is_guarded())


def test_a_restored_host_links_the_pictures_of_its_members(filled: SavedHost) -> None:
    assert filled.restore() == BOTH | {"Bea": ("active", 2)}
    bea = records.members_folder(filled.new) / filled.bea.name
    assert (blobs_in(filled.new), blobs_in(bea)) == ({OF_ALL, OF_ANA}, {OF_ALL, OF_BEA})
    assert sorted(file.stat().st_nlink for file in bea.glob("blobs/sha256/*/*")) == [1, 2]


def test_a_restore_says_which_shared_files_it_could_not_read(filled: SavedHost, at: Any) -> None:
    for path in shared(filled):
        damage(path)
    result = at(filled.new, "restore", filled.stick, "--json", key=BEA)
    report = result.lines[-1]
    assert (result.code, report["messagesUnread"], report["blobsDamaged"]) == (
        Exit.PARTLY_DONE,
        12,
        2,
    )
    shutil.rmtree(filled.new)
    shutil.rmtree(*filled.stick.glob("lichen-files-*"))
    assert "lichen-files-" in at(filled.new, "restore", filled.stick, key=BEA).err
    result = at(filled.new, "restore", filled.stick)
    assert (result.code, rows(filled.new)) == (Exit.PARTLY_DONE, rows(filled.home))
    assert "2 pictures are missing" in result.err
    assert "begins with lichen-files" in result.err


@pytest.mark.anyio
async def test_damaged_files_are_written_again_within_a_rotation(
    filled: SavedHost, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(shared_files, "TURNS", 2)
    for path in shared(filled):
        data = bytearray(path.read_bytes())
        data[40] ^= 1
        path.write_bytes(data)
    async with opened(filled.home) as host:
        for _ in range(2):
            assert await filled.back_up(host) is None
    filled.restore(BEA)
    assert (blobs_in(filled.new), rows(filled.new)) == ({OF_ALL, OF_BEA}, rows(filled.bea))
    filled.restore(ANA)
    assert blobs_in(filled.new) == {OF_ALL, OF_ANA}


@pytest.mark.anyio
async def test_a_file_stays_while_any_backup_needs_it(filled: SavedHost) -> None:
    old_backup = filled.stick / "old" / "Bea at Easter"
    old_backup.parent.mkdir()
    find_backups(filled.place_of(filled.bea))[0].path.rename(old_backup)
    records.delete_folder(filled.bea)
    (note := photos(filled)[0].with_name("my notes.txt")).write_text("mine")
    async with opened(filled.home) as host:
        for blob in host.store.blobs.sizes():
            host.store.blobs.remove(blob)
        for _ in range(KEPT_MAX):
            await filled.back_up(host)
        assert len(photos(filled)) == 2
        filled.restore(BEA, old_backup)
        assert blobs_in(filled.new) == {OF_ALL, OF_BEA}
        damage(*old_backup.glob("needs-*"))
        await filled.back_up(host)
        assert len(photos(filled)) == 2
        shutil.rmtree(old_backup)
        await filled.back_up(host)
    assert (photos(filled), note.read_text()) == ([], "mine")
    assert filled.restore(CEM) == {}


@pytest.mark.anyio
async def test_a_backup_that_fills_the_disk_leaves_nothing_and_waits_for_room(
    saved: SavedHost, monkeypatch: pytest.MonkeyPatch
) -> None:
    def fail(*_arguments: object) -> None:
        raise OSError(errno.ENOSPC, "full")

    before = set(saved.stick.rglob("*"))
    async with opened(saved.home) as host:
        host.store.blobs.add(OF_ANA, PHOTO_BYTES)
        with monkeypatch.context() as full:
            full.setattr(parts, "write_parts", fail)
            full.setattr(shutil, "disk_usage", lambda _path: shutil._ntuple_diskusage(9, 9, 0))
            assert "is full" in str(await saved.back_up(host))
            assert await Backups.of(host).begin_if_due() is None
        assert "is full" in str(backup_warning(host))
        assert set(saved.stick.rglob("*")) == before
        assert await (await Backups.of(host).begin_if_due()) is None
