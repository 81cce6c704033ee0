"""The members in a host's backups: what is saved and deleted, and every way back."""

import asyncio
import io
import shutil
import zipfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import pytest
from msgspec.structs import replace
from saved_hosts import ANA, BEA, BOTH, CEM, SavedHost, add, damage, kills, opened, restored

from lichen.api.client import OfflineClient
from lichen.cli.exits import Exit
from lichen.features.hosting import records
from lichen.features.hosting.backups import MembersBackup
from lichen.features.hosting.export import backup_archive
from lichen.features.hosting.problems import backup_warning
from lichen.features.hosting.records import Terms
from lichen.features.hosting.restore import restore_missing
from lichen.features.hosting.saved import KEY_FILE, SITE_FILE
from lichen.features.recovery import backup_folder, comeback
from lichen.features.recovery.backups import Backups
from lichen.features.recovery.words import words_of
from lichen.feed.identity import generate_identity
from lichen.node.errors import ApiError
from lichen.node.recovery.checked_words import CHECKED
from lichen.node.runtime.home import (
    HOPS_DEFAULT,
    Home,
)
from lichen.store.handover import finish_handover
from lichen.store.maintenance.encrypted import find_backups

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("is_empty", [True, False], ids=["empty", "unused"])
@pytest.mark.parametrize("command", [["restore"], ["identity", "import", "--yes"]])
def test_members_come_back_with_their_host(
    saved: SavedHost, at: Any, command: list[str], is_empty: bool
) -> None:
    if not is_empty:
        at(saved.new, "status")
    result = at(saved.new, *command, saved.stick)
    assert (result.code, restored(saved.new)) == (0, BOTH)
    assert "Members restored: 1. Each must sign in again" in result.err
    assert records.read_terms(saved.new) == Terms(members_max=7)
    assert (saved.new / SITE_FILE).read_text() == "address"
    assert (saved.new / SITE_FILE).with_name("former-1.json").read_text() == "former"
    assert not any(
        records.read_record(folder).sign_in for folder in records.member_folders(saved.new)
    )


def test_the_pages_restore_members_and_warn_their_host(
    saved: SavedHost, visit: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def warnings(site: Any) -> set[bool]:
        pages = [await site.get(f"/recovery/{name}") for name in ("words", "shares", "backups")]
        return {"open every member" in page.text for page in pages}

    async def scene(site: Any) -> None:
        assert await warnings(site) == {False}
        form = {"words": " ".join(words_of(ANA)), "folder": str(download)}
        assert "Unpack it" in (await site.post("/recovery/return", form)).text
        await site.post("/recovery/return", form | {"folder": str(saved.stick)})
        await site.post("/recovery/return/confirm", {"only-here": ANA.id})
        await site.reopen()
        page = (await site.get("/recovery/progress")).text
        assert "Members restored: 1." in page
        steps = ["somebody may have joined since", "Allow publishing", "anybody was removed</a>"]
        steps += ["Sign phones in again", "<summary>If somebody", "Ask a friend for a friend link"]
        assert sorted(steps, key=page.index) == steps
        assert "until two other computers" not in page
        assert restored(site.service.home.directory) == BOTH
        assert await warnings(site) == {True}

    (download := saved.stick / "lichen.zip").touch()
    monkeypatch.setattr("lichen.features.recovery.pages.comeback.RESTORE_WAIT_S", 60)
    visit(scene)


def test_commands_say_what_has_members_and_what_opens_them(saved: SavedHost, at: Any) -> None:
    plain = saved.home.with_name("plain")
    assert "open every member" in at(saved.home, "identity", "words", "--reveal").err
    assert "host are not in it" in at(saved.home, "backup", plain, "--with-secret").err
    assert "host were not restored" in at(saved.new, "restore", plain).err


def test_own_words_open_a_members_backup_and_nothing_is_in_clear(saved: SavedHost, at: Any) -> None:
    data = b"".join(file.read_bytes() for file in saved.stick.rglob("*.lichen"))
    assert not any(text in data for text in (b'"Bea"', BEA.id.encode(), b"members_max"))
    assert at(saved.new, "restore", saved.place_of(saved.bea), key=CEM).code == Exit.WRONG_KEY
    assert at(saved.new, "restore", saved.place_of(saved.bea), key=BEA).code == 0
    assert not Home(saved.new).is_host


def test_a_download_becomes_an_ordinary_peer(saved: SavedHost, at: Any, tmp_path: Path) -> None:
    async def post(folder: Path) -> None:
        async with opened(folder) as peer:
            await peer.publish([{"type": "post", "text": "Later"}])

    async def check() -> None:
        async with opened(saved.new) as peer:
            assert (peer.hops_max, peer.shell.is_guarded) == (HOPS_DEFAULT, True)
            assert peer.store.log.received(CEM.id) == 2

    backup_archive(saved.cem, CEM)
    asyncio.run(post(saved.cem))
    with ThreadPoolExecutor() as pool:
        first, second = map(b"".join, pool.map(backup_archive, [saved.cem] * 2, [CEM] * 2))
    assert first == second
    (file := tmp_path / "lichen-backup.zip").write_bytes(first)
    for command in (["restore"], ["identity", "import"]):
        assert "Unpack it" in at(saved.new, *command, file).err
    zipfile.ZipFile(io.BytesIO(first)).extractall(tmp_path / "unpacked")
    assert at(saved.new, "restore", tmp_path / "unpacked", key=CEM).code == 0
    asyncio.run(check())
    damage(saved.bea / "log.db")
    with pytest.raises(ApiError):
        backup_archive(saved.bea, BEA)


def test_damaged_backups_cost_as_little_as_possible(saved: SavedHost, at: Any) -> None:
    at(saved.home, "identity", "backups", "now")
    newest, older = find_backups(saved.place_of(saved.bea))
    damage(newest.path / "part-0001.lichen")
    assert saved.restore() == BOTH
    shutil.rmtree(saved.new)
    damage(older.path / "part-0001.lichen")
    damage(saved.place_of(saved.cem) / KEY_FILE)
    result = at(saved.new, "restore", saved.stick, "--json")
    assert result.lines[-1]["members"].items() >= {"count": 1, "empty": 1, "lost": 1}.items()
    assert (result.code, restored(saved.new)) == (Exit.PARTLY_DONE, {"Bea": ("active", None)})


@pytest.mark.anyio
@pytest.mark.parametrize("file", ["secret", "member.json", "log.db"])
async def test_a_damaged_member_is_reported_kept_and_repaired(saved: SavedHost, file: str) -> None:
    async with opened(saved.bea) as bea:
        await bea.publish([{"type": "post", "text": "Later"}])
    damage(saved.bea / file)
    async with opened(saved.home) as host:
        assert f"not backed up: {saved.bea.name}." in str(await saved.back_up(host))
        assert "Members not backed up" in str(backup_warning(host))
        assert await Backups.of(host).begin_if_due() is None
        assert len(find_backups(saved.place_of(saved.cem))) == 2
        assert [restore_missing(host, saved.stick) for _ in range(2)] == [1, 0]
        assert restored(saved.home) == {"Bea": ("active", 1 if file == "log.db" else 2)}
        assert await saved.back_up(host) is None


@pytest.mark.anyio
async def test_warnings_end_with_a_recent_backup_on_another_disk(saved: SavedHost) -> None:
    async with opened(saved.home) as host:
        assert "another disk" in str(backup_warning(host))
        Backups.of(host)._change(is_same_disk=False)
        assert backup_warning(host) is None
        Backups.of(host)._change(since_s=0)
        assert "overdue" in str(backup_warning(host))
        await Backups.of(host).turn_off()
        assert "another disk" in str(backup_warning(host))


@pytest.mark.anyio
async def test_joining_and_leaving_are_saved_between_backups(saved: SavedHost) -> None:
    await add(saved.home, generate_identity(b"d" * 32), "Dora", "asking")
    records.save_record(saved.bea, replace(records.read_record(saved.bea), state="leaving"))
    async with opened(saved.home) as host:
        await Backups.of(host).save_keys()
    assert saved.restore() == BOTH | {"Bea": ("leaving", 1), "Dora": ("asking", None)}
    assert saved.members is not None
    assert "Requests to join restored: 1." in " ".join(saved.members.describe())


@pytest.mark.anyio
async def test_only_a_deleted_member_loses_their_backups(saved: SavedHost) -> None:
    records.delete_folder(saved.cem)
    shutil.rmtree(saved.bea)
    async with opened(saved.home) as host:
        assert restore_missing(host, saved.stick) == 1
        for _ in range(3):
            await saved.back_up(host)
        shutil.rmtree(saved.bea)
        await saved.back_up(host)
        assert len(find_backups(saved.place_of(saved.bea))) == backup_folder.KEPT_MAX
        assert not saved.place_of(saved.cem).exists()
        again = await add(saved.home, BEA, "Bea", "left")
        await saved.back_up(host)
        assert saved.restore() == {"Bea": ("left", 1)}
        records.delete_folder(again)
        (saved.home / "hosting" / "terms.json").unlink()
        await saved.back_up(host)
    assert not any(saved.stick.glob("lichen-members-*"))


@pytest.mark.anyio
async def test_the_owners_files_outlast_a_deleted_member(saved: SavedHost) -> None:
    folder = saved.place_of(saved.cem)
    (backup,) = find_backups(folder)
    copy = shutil.copytree(backup.path, folder / "my copy")
    (folder / "MINE.txt").touch()
    (backup.path / "MINE.txt").touch()
    owners_files = {folder / "MINE.txt", backup.path / "MINE.txt", *copy.iterdir()}
    records.delete_folder(saved.cem)
    async with opened(saved.home) as host:
        assert await saved.back_up(host) is None
    assert {path for path in folder.rglob("*") if path.is_file()} == owners_files
    assert saved.restore() == {"Bea": ("active", 1)}
    assert saved.members is not None
    assert saved.members.lost == 0


@pytest.mark.anyio
async def test_no_backup_is_overdue_while_a_restore_is_unconfirmed(saved: SavedHost) -> None:
    saved.restore()
    async with opened(saved.new) as host:
        backups = Backups.of(host)
        backups._change(restored=None, since_s=0)
        assert not backups.status().is_overdue
        assert not backups.needs_reminder()
        host.shell.lift_guard()
        assert backups.status().is_overdue


@pytest.mark.anyio
async def test_a_restore_keeps_only_the_notices_of_browsers_with_words(saved: SavedHost) -> None:
    by_link = records.AddedBrowser("a", "Linux", 1)
    by_words = records.AddedBrowser("b", "Android", 2, has_words=True)
    record = replace(records.read_record(saved.bea), added_browsers=(by_link, by_words))
    records.save_record(saved.bea, record)
    async with opened(saved.home) as host:
        await Backups.of(host).save_keys()
    saved.restore()
    folder = records.members_folder(saved.new) / saved.bea.name
    assert records.read_record(folder).added_browsers == (by_words,)


@pytest.mark.anyio
async def test_a_host_from_words_alone_fetches_who_has_not_come_back(saved: SavedHost) -> None:
    async with opened(saved.new, ANA) as host:
        await add(saved.new, BEA, "Bea")
        await saved.back_up(host)
        with pytest.raises(ApiError, match="no backup of your members"):
            restore_missing(host, saved.home)
        assert restore_missing(host, saved.stick) == 1
    assert (restored(saved.new), Home(saved.new).is_host) == ({"Cem": ("left", 1)}, True)


@pytest.mark.anyio
async def test_a_new_identity_takes_over_the_members_backups(
    saved: SavedHost, monkeypatch: pytest.MonkeyPatch
) -> None:
    shutil.rmtree(saved.cem)
    async with opened(saved.home) as host:
        preview: Any = await OfflineClient(host).call("lichen.previewMove")
        chosen = {name: preview[name] for name in ("sequence", "digest")}
        await OfflineClient(host).call("lichen.move", chosen)
    async with opened(saved.home) as host:
        assert "checked the recovery words" in str(backup_warning(host))
        host.store.local.set_setting(CHECKED, host.keyring.id)
        with monkeypatch.context() as killed:
            killed.setattr(MembersBackup, "run", lambda *_: iter(()))
            await saved.back_up(host)
        assert saved.restore(host.keyring.identity) == BOTH
        await saved.back_up(host)
        assert saved.restore(host.keyring.identity) == BOTH
    assert saved.restore(ANA) == {}


def test_a_killed_restore_can_be_repeated(saved: SavedHost) -> None:
    with kills(saved.new) as copies:
        saved.restore()
    for copy in copies:
        list(comeback.restore_of(ANA, saved.stick, copy).run())
        assert restored(copy) == BOTH


@pytest.mark.anyio
async def test_a_killed_handover_still_brings_the_members(saved: SavedHost) -> None:
    async with opened(saved.new) as unused:
        async for _ in comeback.take_in(unused, comeback.Arrival(ANA, backup=saved.stick)):
            pass
    with kills(saved.new) as copies:
        finish_handover(saved.new)
    for copy in copies:
        finish_handover(copy)
        assert (restored(copy), Home(copy).is_host) == (BOTH, True)


@pytest.mark.anyio
async def test_a_killed_repair_keeps_that_a_member_has_left(saved: SavedHost) -> None:
    records.save_record(saved.bea, replace(records.read_record(saved.bea), state="left"))
    damage(saved.bea / "log.db")
    async with opened(saved.home) as host:
        with kills(saved.bea) as copies:
            restore_missing(host, saved.stick)
        for copy in copies:
            shutil.rmtree(saved.bea)
            copy.rename(saved.bea)
            restore_missing(host, saved.stick)
            assert restored(saved.home) == {"Bea": ("left", 1)}
