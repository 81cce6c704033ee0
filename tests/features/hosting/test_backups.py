"""The members in a host's backups: what is saved and deleted, and every way back."""

import asyncio
import io
import itertools
import os
import shutil
import time
import zipfile
from collections.abc import AsyncIterator, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import asynccontextmanager, contextmanager
from pathlib import Path
from typing import Any

import pytest
from msgspec.structs import replace
from sizes import sized

from lichen.api.client import OfflineClient
from lichen.api.sessions import LOCAL_API
from lichen.apps import all_apps
from lichen.cli.exits import Exit
from lichen.features.hosting import records
from lichen.features.hosting.backups import MembersBackup, backup_warning
from lichen.features.hosting.export import backup_archive
from lichen.features.hosting.records import Link, MemberRecord, Terms
from lichen.features.hosting.restore import restore_missing
from lichen.features.hosting.saved import KEY_FILE, SITE_FILE
from lichen.features.recovery import backup_folder, comeback
from lichen.features.recovery.backups import Backups
from lichen.features.recovery.words import words_of
from lichen.feed.identity import Identity, generate_identity
from lichen.node.errors import ApiError
from lichen.node.recovery.checked_words import CHECKED
from lichen.node.runtime.home import (
    HOPS_DEFAULT,
    Home,
    Hosted,
    Settings,
    load_identity,
    write_secret,
)
from lichen.node.runtime.service import Service
from lichen.store.handover import finish_handover
from lichen.store.maintenance.backup import read_facts
from lichen.store.maintenance.encrypted import find_backups
from lichen.system.files import make_folder

ANA, BEA, CEM = (generate_identity(bytes([n]) * 32) for n in (1, 2, 3))
BOTH = {"Bea": ("active", 1), "Cem": ("left", 1)}
LINK = Link("digest", 4e9)


@asynccontextmanager
async def opened(folder: Path, key: Identity | None = None) -> AsyncIterator[Service]:
    """Open a host or member offline. With a key, it is made and has one message."""
    settings = Settings()
    if folder.parent.name == "members":
        settings = Settings(hops=1, hosted=Hosted(ANA.id, "Ana", "", 10**8, folder / "shared"))
    if key:
        make_folder(folder)
        write_secret(Home(folder), key)
    service = Service(Home(folder), settings, () if settings.hosted else all_apps(), LOCAL_API)
    await service.open()
    try:
        if key:
            service.shell.lift_guard()
            service.store.local.set_setting(CHECKED, key.id)
            await service.publish([{"type": "post", "text": "Hello"}])
        yield service
    finally:
        await service.close()


async def add(home: Path, key: Identity, name: str, state: Any = "active") -> Path:
    async with opened(folder := records.incomplete_folder(home), key):
        record = MemberRecord(key.id, name, state, time.time(), sign_in=LINK)
    return records.complete_folder(folder, record)


class Street:
    """Ana hosts Bea, and Cem has left. The stick has one backup."""

    def __init__(self, root: Path) -> None:
        self.home, self.stick, self.new = root / "ana", root / "stick", root / "new"
        self.stick.mkdir()
        asyncio.run(self._begin())

    async def _begin(self) -> None:
        async with opened(self.home, ANA) as host:
            records.save_terms(self.home, Terms(members_max=7, consents=(LINK,)))
            (self.home / SITE_FILE).parent.mkdir()
            (self.home / SITE_FILE).write_text("address")
            (self.home / SITE_FILE).with_name("former-1.json").write_text("former")
            self.bea = await add(self.home, BEA, "Bea")
            self.cem = await add(self.home, CEM, "Cem", "left")
            assert await self.back_up(host) is None

    async def back_up(self, host: Service) -> ApiError | None:
        await Backups.of(host).choose(str(self.stick), None)
        return await Backups.of(host).begin()

    def saved(self, member: Path) -> Path:
        (root,) = self.stick.glob("lichen-members-*")
        return root / member.name

    def restore(self, key: Identity = ANA) -> dict[str, tuple[str, int | None]]:
        shutil.rmtree(self.new, ignore_errors=True)
        list(comeback.restore_of(key, self.stick, self.new).run())
        return restored(self.new)


def restored(home: Path) -> dict[str, tuple[str, int | None]]:
    """Return the state and the own sequence of each unconfirmed member."""
    found = {}
    for folder in records.member_folders(home):
        record, log, key = (
            records.read_record(folder),
            folder / "log.db",
            load_identity(Home(folder)),
        )
        assert key is not None
        assert key.id == record.feed
        assert record.name not in found
        if record.is_unconfirmed:
            found[record.name] = (
                record.state,
                read_facts(log).own_sequence if log.exists() else None,
            )
    return found


def damage(file: Path) -> None:
    file.chmod(0o600)
    os.truncate(file, file.stat().st_size // 2)


@pytest.fixture
def street(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Street:
    monkeypatch.setattr(backup_folder, "find_drives", list)
    return Street(tmp_path)


@pytest.fixture
def at(lichen: Any) -> Any:
    def run(home: Path, *words: object, key: Identity = ANA) -> Any:
        return lichen("--home", str(home), *map(str, words), stdin=" ".join(words_of(key)).encode())

    return run


@pytest.mark.parametrize("is_empty", [True, False], ids=["empty", "unused"])
@pytest.mark.parametrize("command", [["restore"], ["identity", "import", "--yes"]])
def test_members_come_back_with_their_host(
    street: Street, at: Any, command: list[str], is_empty: bool
) -> None:
    if not is_empty:
        at(street.new, "status")
    result = at(street.new, *command, street.stick)
    assert (result.code, restored(street.new)) == (0, BOTH)
    assert "Members restored: 2. Each must sign in again" in result.err
    assert records.read_terms(street.new) == Terms(members_max=7)
    assert (street.new / SITE_FILE).read_text() == "address"
    assert (street.new / SITE_FILE).with_name("former-1.json").read_text() == "former"
    assert not any(records.read_record(each).sign_in for each in records.member_folders(street.new))


def test_the_pages_restore_members_and_warn_their_host(
    street: Street, visit: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def warnings(site: Any) -> set[bool]:
        pages = [await site.get(f"/recovery/{name}") for name in ("words", "shares", "backups")]
        return {"open every member" in each.text for each in pages}

    async def scene(site: Any) -> None:
        assert await warnings(site) == {False}
        form = {"words": " ".join(words_of(ANA)), "folder": str(download)}
        assert "Unpack it" in (await site.post("/recovery/return", form)).text
        await site.post("/recovery/return", form | {"folder": str(street.stick)})
        await site.post("/recovery/return/confirm", {"only-here": ANA.id})
        await site.reopen()
        assert "Members restored: 2." in (await site.get("/recovery/progress")).text
        assert restored(site.service.home.directory) == BOTH
        assert await warnings(site) == {True}

    (download := street.stick / "lichen.zip").touch()
    monkeypatch.setattr("lichen.features.recovery.pages.comeback.RESTORE_WAIT_S", 60)
    visit(scene)


def test_commands_say_what_has_members_and_what_opens_them(street: Street, at: Any) -> None:
    plain = street.home.with_name("plain")
    assert "open every member" in at(street.home, "identity", "words", "--reveal").err
    assert "host are not in it" in at(street.home, "backup", plain, "--with-secret").err
    assert "host were not restored" in at(street.new, "restore", plain).err


def test_own_words_open_a_members_backup_and_nothing_is_in_clear(street: Street, at: Any) -> None:
    data = b"".join(each.read_bytes() for each in street.stick.rglob("*.lichen"))
    assert not any(text in data for text in (b'"Bea"', BEA.id.encode(), b"members_max"))
    assert at(street.new, "restore", street.saved(street.bea), key=CEM).code == Exit.WRONG_KEY
    assert at(street.new, "restore", street.saved(street.bea), key=BEA).code == 0
    assert not Home(street.new).is_host


def test_a_download_becomes_an_ordinary_peer(street: Street, at: Any, tmp_path: Path) -> None:
    async def post(folder: Path) -> None:
        async with opened(folder) as peer:
            await peer.publish([{"type": "post", "text": "Later"}])

    async def check() -> None:
        async with opened(street.new) as peer:
            assert (peer.hops_max, peer.shell.is_guarded) == (HOPS_DEFAULT, True)
            assert peer.store.log.received(CEM.id) == 2

    backup_archive(street.cem, CEM)
    asyncio.run(post(street.cem))
    with ThreadPoolExecutor() as pool:
        first, second = map(b"".join, pool.map(backup_archive, [street.cem] * 2, [CEM] * 2))
    assert first == second
    (file := tmp_path / "lichen-backup.zip").write_bytes(first)
    for command in (["restore"], ["identity", "import"]):
        assert "Unpack it" in at(street.new, *command, file).err
    zipfile.ZipFile(io.BytesIO(first)).extractall(tmp_path / "unpacked")
    assert at(street.new, "restore", tmp_path / "unpacked", key=CEM).code == 0
    asyncio.run(check())
    damage(street.bea / "log.db")
    with pytest.raises(ApiError):
        backup_archive(street.bea, BEA)


def test_damaged_backups_cost_as_little_as_possible(street: Street, at: Any) -> None:
    at(street.home, "identity", "backups", "now")
    newest, older = find_backups(street.saved(street.bea))
    damage(newest.path / "part-0001.lichen")
    assert street.restore() == BOTH
    shutil.rmtree(street.new)
    damage(older.path / "part-0001.lichen")
    damage(street.saved(street.cem) / KEY_FILE)
    result = at(street.new, "restore", street.stick, "--json")
    assert result.lines[-1]["members"] == {"count": 1, "empty": 1, "lost": 1}
    assert (result.code, restored(street.new)) == (Exit.PARTLY_DONE, {"Bea": ("active", None)})


@pytest.mark.anyio
@pytest.mark.parametrize("file", ["secret", "member.json", "log.db"])
async def test_a_damaged_member_is_reported_kept_and_repaired(street: Street, file: str) -> None:
    async with opened(street.bea) as bea:
        await bea.publish([{"type": "post", "text": "Later"}])
    damage(street.bea / file)
    async with opened(street.home) as host:
        assert f"not backed up: {street.bea.name}." in str(await street.back_up(host))
        assert "Members not backed up" in str(backup_warning(host))
        assert await Backups.of(host).begin_if_due() is None
        assert len(find_backups(street.saved(street.cem))) == 2
        assert [restore_missing(host, street.stick) for _ in range(2)] == [1, 0]
        assert restored(street.home) == {"Bea": ("active", 1 if file == "log.db" else 2)}
        assert await street.back_up(host) is None


@pytest.mark.anyio
async def test_warnings_end_with_a_recent_backup_on_another_disk(street: Street) -> None:
    async with opened(street.home) as host:
        assert "another disk" in str(backup_warning(host))
        Backups.of(host)._change(is_same_disk=False)
        assert backup_warning(host) is None
        Backups.of(host)._change(since_s=0)
        assert "overdue" in str(backup_warning(host))
        await Backups.of(host).turn_off()
        assert "another disk" in str(backup_warning(host))


@pytest.mark.anyio
async def test_joining_and_leaving_are_saved_between_backups(street: Street) -> None:
    await add(street.home, generate_identity(b"d" * 32), "Dora", "asking")
    records.save_record(street.bea, replace(records.read_record(street.bea), state="leaving"))
    async with opened(street.home) as host:
        await Backups.of(host).save_keys()
    assert street.restore() == BOTH | {"Bea": ("leaving", 1), "Dora": ("asking", None)}


@pytest.mark.anyio
async def test_only_a_deleted_member_loses_their_backups(street: Street) -> None:
    records.delete_folder(street.cem)
    shutil.rmtree(street.bea)
    async with opened(street.home) as host:
        assert restore_missing(host, street.stick) == 1
        for _ in range(3):
            await street.back_up(host)
        shutil.rmtree(street.bea)
        await street.back_up(host)
        assert len(find_backups(street.saved(street.bea))) == backup_folder.KEPT_MAX
        assert not street.saved(street.cem).exists()
        again = await add(street.home, BEA, "Bea", "left")
        await street.back_up(host)
        assert street.restore() == {"Bea": ("left", 1)}
        records.delete_folder(again)
        (street.home / "hosting" / "terms.json").unlink()
        await street.back_up(host)
    assert not any(street.stick.glob("lichen-members-*"))


@pytest.mark.anyio
async def test_a_host_from_words_alone_fetches_who_has_not_come_back(street: Street) -> None:
    async with opened(street.new, ANA) as host:
        await add(street.new, BEA, "Bea")
        await street.back_up(host)
        with pytest.raises(ApiError, match="no backup of your members"):
            restore_missing(host, street.home)
        assert restore_missing(host, street.stick) == 1
    assert (restored(street.new), Home(street.new).is_host) == ({"Cem": ("left", 1)}, True)


@pytest.mark.anyio
async def test_a_new_identity_takes_over_the_members_backups(
    street: Street, monkeypatch: pytest.MonkeyPatch
) -> None:
    shutil.rmtree(street.cem)
    async with opened(street.home) as host:
        preview: Any = await OfflineClient(host).call("lichen.previewMove")
        chosen = {name: preview[name] for name in ("sequence", "digest")}
        await OfflineClient(host).call("lichen.move", chosen)
    async with opened(street.home) as host:
        assert "checked the recovery words" in str(backup_warning(host))
        host.store.local.set_setting(CHECKED, host.keyring.id)
        with monkeypatch.context() as killed:
            killed.setattr(MembersBackup, "run", lambda *_: iter(()))
            await street.back_up(host)
        assert street.restore(host.keyring.identity) == BOTH
        await street.back_up(host)
        assert street.restore(host.keyring.identity) == BOTH
    assert street.restore(ANA) == {}


@contextmanager
def kills(folder: Path) -> Iterator[list[Path]]:
    """Collect copies of a folder, as kills before renames in a block would leave it."""
    copies: list[Path] = []
    rename, numbers = os.replace, itertools.count()

    def copy_and_rename(path: Path, to: Path) -> None:
        if (number := next(numbers)) % sized(2, 1) == 0:
            copies.append(shutil.copytree(folder, folder.with_name(f"killed-{number}")))
        rename(path, to)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(os, "replace", copy_and_rename)
        yield copies
    assert len(copies) > 2


def test_a_killed_restore_can_be_repeated(street: Street) -> None:
    with kills(street.new) as copies:
        street.restore()
    for each in copies:
        list(comeback.restore_of(ANA, street.stick, each).run())
        assert restored(each) == BOTH


@pytest.mark.anyio
async def test_a_killed_handover_still_brings_the_members(street: Street) -> None:
    async with opened(street.new) as unused:
        async for _ in comeback.take_in(unused, comeback.Arrival(ANA, backup=street.stick)):
            pass
    with kills(street.new) as copies:
        finish_handover(street.new)
    for each in copies:
        finish_handover(each)
        assert (restored(each), Home(each).is_host) == (BOTH, True)


@pytest.mark.anyio
async def test_a_killed_repair_keeps_that_a_member_has_left(street: Street) -> None:
    records.save_record(street.bea, replace(records.read_record(street.bea), state="left"))
    damage(street.bea / "log.db")
    async with opened(street.home) as host:
        with kills(street.bea) as copies:
            restore_missing(host, street.stick)
        for each in copies:
            shutil.rmtree(street.bea)
            each.rename(street.bea)
            restore_missing(host, street.stick)
            assert restored(street.home) == {"Bea": ("left", 1)}
