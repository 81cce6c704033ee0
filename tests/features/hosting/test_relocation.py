"""A host's move to another computer: the old one stops, and one restore goes on at once."""

import asyncio
import errno
import json
import os
import shutil
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import pytest
from hosts import open_street, own_browser, reopen_street, text_of
from msgspec.structs import replace
from ports import reserve_port
from public_sites import own_address, visitor

from lichen.api.sessions import LOCAL_API
from lichen.cli.exits import Exit
from lichen.features.devices import api as devices
from lichen.features.hosting import records
from lichen.features.hosting.host import Host
from lichen.features.hosting.member import member_service
from lichen.features.hosting.records import MemberRecord, Terms
from lichen.features.hosting.relocation import arrival, departure, move_file
from lichen.features.hosting.relocation.pages import PATH
from lichen.features.hosting.saved import SITE_FILE
from lichen.features.recovery import backup_folder, comeback
from lichen.features.recovery.backups import Backups
from lichen.features.recovery.words import words_of
from lichen.feed.identity import Identity, generate_identity
from lichen.node.errors import ApiError
from lichen.node.recovery.checked_words import CHECKED
from lichen.node.runtime.devices import Devices
from lichen.node.runtime.home import Home, Hosted, Settings, write_secret
from lichen.node.runtime.service import Service
from lichen.node.signing.status import publishing_of
from lichen.store.maintenance.encrypted import find_backups
from lichen.system.desktop.services import LASTING_VARIABLE
from lichen.system.files import make_folder

pytestmark = [pytest.mark.slow, pytest.mark.unix("Windows cannot host")]

ANA = generate_identity(bytes([1]) * 32)
BEA = generate_identity(bytes([2]) * 32)
POST = {"type": "post", "text": "Hello"}
FOREIGN_IP = "192.0.2.7"


@pytest.fixture(autouse=True)
def no_drives(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(backup_folder, "find_drives", list)


@pytest.fixture
def port() -> Iterator[int]:
    with reserve_port() as reserved:
        yield reserved


@pytest.mark.anyio
async def test_a_street_moves_and_phones_stay_signed_in(
    open_peer: Any, until: Any, tmp_path: Path, port: int
) -> None:
    stick = tmp_path / "stick"
    stick.mkdir()
    form = {"folder": str(stick), "sure": "on"}
    async with open_street(open_peer, until, tmp_path) as old, own_browser(old.service) as browser:
        bea = await old.join("Bea")
        lost = await old.phone()
        await lost.sends("/sign-in", words=await bea.words())
        sessions = bea.member.sessions
        sessions.set_subscription(sessions.all()[0].id, b"push")
        old.service.devices.add("tablet", "Tablet", 0)
        site = await old.ask(devices.SetDeviceSite(own_address(tmp_path, "own.room.test", port)))
        assert "recovery words" in text_of(await browser.post(PATH, data=form))
        identity = old.service.keyring.identity
        old.service.store.local.set_setting(CHECKED, identity.id)
        await Backups.of(old.service).choose(str(stick), None)
        assert await Backups.of(old.service).begin() is None
        sessions.revoke(sessions.all()[1])
        member_peer = bea.service
        (last,) = await member_peer.publish([POST])
        assert "Tick the box" in text_of(await browser.post(PATH, data={"folder": str(stick)}))
        assert "lichen restore" in text_of(await browser.post(PATH, data=form))
        await old.host.reopen()
        assert not old.host.website.status().is_open
        for peer in (old.service, member_peer):
            with pytest.raises(ApiError, match="has moved"):
                await peer.publish([POST])
        await old.service.run_until_stopped()
    for host in ("ana", "own"):
        (tmp_path / f"{host}.room.test.pem").unlink()

    async with open_peer("new") as unused, own_browser(unused) as browser:
        form = {"words": " ".join(words_of(identity)), "folder": str(stick)}
        await browser.post("/recovery/return", data=form)
        await browser.post("/recovery/return/confirm", data={"only-here": identity.id})
        await unused.run_until_stopped()
    async with reopen_street(open_peer, old, "new") as new, own_browser(new.service) as browser:
        assert "Phones stay signed in" in text_of(await browser.get("/recovery/progress"))
        bea = await new.phone_of(bea)
        assert "Mill Lane" in await bea.reads("/")
        assert (await (await new.phone_of(lost)).http.get("/")).status_code == 401
        assert [*bea.member.sessions.subscriptions().values()] == [b"push"]
        assert (await bea.service.publish([POST]))[0].sequence > last.sequence
        assert publishing_of(new.service.context).state == "allowed"
        await new.join("Cem")

        async with visitor(site.site.origin) as laptop:
            laptop.headers["origin"] = site.site.origin
            pairing = (await new.ask(devices.PairDevice())).pairing
            await laptop.post("/pair", data={"code": pairing.code, "name": "Laptop"})
            number = (await new.ask(devices.GetListener())).pairing.number
            await new.ask(devices.ConfirmDevice(number))
            assert "Mill Lane" in text_of(await laptop.get("/"))
            assert (await laptop.post(PATH, data=form)).status_code == 403
        assert [device.name for device in new.service.devices.all()] == ["Tablet", "Laptop"]
    with pytest.raises(ApiError, match="has moved"):
        async with open_peer("Ana"):
            pytest.fail("it is online")


@asynccontextmanager
async def opened(folder: Path, key: Identity | None = None) -> AsyncIterator[Service]:
    """Open a host or member offline, without apps. With a key, it is made and has one message."""
    hosted = Hosted(ANA.id, "Ana", "", 10**8, folder / "shared")
    settings = Settings(hosted=hosted if folder.parent.name == "members" else None)
    if key:
        make_folder(folder)
        write_secret(Home(folder), key)
    service = Service(Home(folder), settings, (), LOCAL_API)
    await service.open()
    try:
        if key:
            service.shell.lift_guard()
            service.store.local.set_setting(CHECKED, key.id)
            await service.publish([POST])
        yield service
    finally:
        await service.close()


class Laptop:
    """The data folder of Ana, who hosts Bea. No peer runs."""

    def __init__(self, root: Path) -> None:
        self.home = root / "laptop"
        self.stick = root / "stick"
        self.stick.mkdir()
        asyncio.run(self._begin())

    async def _begin(self) -> None:
        async with opened(self.home, ANA):
            records.save_terms(self.home, Terms())
        address = {"domain": "ana.test", "interface": FOREIGN_IP}
        (self.home / SITE_FILE).parent.mkdir()
        for name in ("site.json", "former-1.json"):
            text = json.dumps({"address": address, "host": "ana.test", "port": 443})
            (self.home / SITE_FILE).with_name(name).write_text(text)
        async with opened(folder := records.incomplete_folder(self.home), BEA):
            Devices(folder / "devices").add("phone", "Phone", 0)
        self.bea = records.complete_folder(folder, MemberRecord(BEA.id, "Bea", "active", 0))

    def move(self, folder: Path | None = None) -> None:
        async def run() -> None:
            async with opened(self.home) as host:
                await departure.depart(host, str(folder or self.stick))

        asyncio.run(run())

    def restore(self, name: str, folder: Path | None = None) -> str:
        """Restore into a new data folder, and return what the host is told."""
        work = comeback.restore_of(ANA, folder or self.stick, self.home.with_name(name))
        list(work.run())
        assert work.members is not None
        return " ".join(map(str, work.members.describe()))

    def rights(self, name: str) -> set[str]:
        """Return who can publish in a restored data folder, and whether Bea has her session."""
        home = self.home.with_name(name)
        bea = records.members_folder(home) / self.bea.name

        async def can_publish(folder: Path) -> bool:
            async with opened(folder) as peer:
                return publishing_of(peer.context).state == "allowed"

        grants = {
            "Ana": asyncio.run(can_publish(home)),
            "Bea": asyncio.run(can_publish(bea)) and not records.read_record(bea).is_unconfirmed,
            "session": bool(Devices(bea / "devices").all()),
        }
        return {right for right, is_given in grants.items() if is_given}


EVERYTHING = {"Ana", "Bea", "session"}


@pytest.fixture
def laptop(tmp_path: Path) -> Laptop:
    return Laptop(tmp_path)


@pytest.fixture
def at(lichen: Any) -> Any:
    def run(home: Path, *arguments: object) -> Any:
        return lichen(
            "--home", str(home), *map(str, arguments), stdin=" ".join(words_of(ANA)).encode()
        )

    return run


def listing(folder: Path) -> dict[Path, bytes]:
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file()}


def test_refusals_change_nothing(laptop: Laptop, at: Any) -> None:
    def refusal(*arguments: object) -> str:
        result = at(laptop.home, "host", "move", *arguments)
        assert result.code != 0
        assert not Home(laptop.home).is_retired
        return str(result.err)

    assert "stops for good" in refusal(laptop.stick)
    assert "Choose a folder" in refusal("--yes")
    assert "There is no folder" in refusal(laptop.stick / "absent", "--yes")
    (laptop.bea / "secret").unlink()
    assert "Members not backed up" in refusal(laptop.stick, "--yes")
    (laptop.home / SITE_FILE).unlink()
    assert "domain or a name" in refusal(laptop.stick, "--yes")


def test_the_laptop_stays_stopped(laptop: Laptop, at: Any, monkeypatch: Any) -> None:
    moved = at(laptop.home, "host", "move", laptop.stick, "--yes", "--json")
    assert moved.lines[-1] == {"folder": str(laptop.stick), "isSpare": False, "done": True}
    before = listing(laptop.stick)
    for arguments in (
        ("start", "--open", "--host", "127.0.0.1", "--no-lan", "--no-pubs"),
        ("post", "Hello"),
        ("sync",),
        ("allow-publishing", "this is the only copy"),
        ("identity", "move", "--yes"),
        ("identity", "backups", "now"),
    ):
        result = at(laptop.home, *arguments)
        assert (result.code, result.err.count("lichen devices pair")) == (Exit.REFUSED, 1), (
            arguments
        )
    for command, code in (("health", Exit.UNREACHABLE), ("whoami", Exit.DONE)):
        result = at(laptop.home, command)
        assert (result.code, "has moved" in result.err) == (code, True)
    monkeypatch.setenv(LASTING_VARIABLE, "2")
    assert at(laptop.home, "start").code == Exit.DONE
    assert at(laptop.home, "host", "move").code == Exit.DONE
    assert listing(laptop.stick) == before

    async def publish_as_bea() -> None:
        async with opened(laptop.home) as host:
            bea = member_service(host, laptop.bea, Hosted(ANA.id, "", "", 10**8, laptop.stick))
            await bea.open()
            try:
                await bea.publish([POST])
            finally:
                await bea.close()

    with pytest.raises(ApiError, match="has moved"):
        asyncio.run(publish_as_bea())


def test_only_the_first_restore_goes_on_at_once(laptop: Laptop, at: Any) -> None:
    laptop.move()
    new = laptop.home.with_name("new")
    stderr = at(new, "restore", laptop.stick).err
    assert "Phones stay signed in" in stderr
    assert "paused" not in stderr
    assert FOREIGN_IP in stderr
    former = json.loads((new / SITE_FILE).with_name("former-1.json").read_text())
    assert former["address"] == {"domain": "ana.test", "interface": ""}
    shutil.copytree(new, new.with_name("copy"))
    assert (laptop.rights("new"), laptop.rights("copy")) == (EVERYTHING, {"session"})
    laptop.move()
    assert "restored before" in laptop.restore("second")
    assert laptop.rights("second") == set()

    spare = laptop.stick.with_name("spare")
    spare.mkdir()
    laptop.move(spare)
    assert "must sign in again" in laptop.restore("third", spare)
    with pytest.raises(ApiError, match="empty folder"):
        laptop.move(spare)


def test_a_read_only_disk_and_a_late_restore_are_guarded(laptop: Laptop, monkeypatch: Any) -> None:
    def refuse(*_paths: Path) -> None:
        raise OSError(errno.EROFS, os.strerror(errno.EROFS))

    laptop.move()
    with monkeypatch.context() as patch:
        patch.setattr(move_file, "replace_file", refuse)
        assert "read-only" in laptop.restore("first")
    monkeypatch.setattr(arrival, "MOVE_S_MAX", 0)
    assert "over a week ago" in laptop.restore("late")
    assert laptop.rights("first") | laptop.rights("late") == set()


def test_a_host_that_runs_on_the_disk_ends_the_move(laptop: Laptop) -> None:
    async def back_up() -> None:
        async with opened(laptop.home.with_name("new")) as host:
            assert await Backups.of(host).begin() is None

    laptop.move()
    laptop.restore("new", shutil.copytree(laptop.stick, laptop.stick.with_name("copy")))
    asyncio.run(back_up())
    assert "moved here" not in laptop.restore("later")
    assert laptop.rights("later") == set()


@pytest.mark.parametrize("doubt", ["unconfirmed", "copied", "older backup"])
def test_a_member_in_doubt_has_to_confirm(laptop: Laptop, doubt: str) -> None:
    async def back_up_and_post() -> None:
        async with opened(laptop.home) as host, opened(laptop.bea) as bea:
            await Backups.of(host).choose(str(laptop.stick), None)
            await Backups.of(host).begin()
            await bea.publish([POST])

    if doubt == "unconfirmed":
        record = replace(records.read_record(laptop.bea), is_unconfirmed=True)
        records.save_record(laptop.bea, record)
    elif doubt == "copied":
        shutil.copytree(laptop.bea.rename(laptop.home / "original"), laptop.bea)
    else:
        asyncio.run(back_up_and_post())
    laptop.move()
    if doubt == "older backup":
        (saved,) = laptop.stick.glob(f"lichen-members-*/{laptop.bea.name}")
        for backup in find_backups(saved)[:-1]:
            shutil.rmtree(backup.path)
    assert "newest message: 1" in laptop.restore("new")
    assert laptop.rights("new") == {"Ana", "session"}


@pytest.mark.parametrize(
    ("owner", "step"), [(Host, "close"), (move_file, "prepare"), (move_file, "release")]
)
def test_an_interrupted_move_can_be_repeated(
    laptop: Laptop, at: Any, monkeypatch: Any, owner: object, step: str
) -> None:
    def fail(*_given: object) -> None:
        patch.undo()
        raise ApiError("failed", "The disk was removed.")

    with monkeypatch.context() as patch:
        patch.setattr(owner, step, fail)
        with pytest.raises(ApiError) as failed:
            laptop.move()
    assert "lichen host move" in failed.value.hint
    assert "not finished" in at(laptop.home, "start", "--host", "127.0.0.1").err
    assert at(laptop.home, "host", "move").code == Exit.DONE
    laptop.restore("new")
    assert laptop.rights("new") == EVERYTHING


def test_a_restore_that_is_killed_at_its_end_is_repeated_guarded(
    laptop: Laptop, monkeypatch: Any
) -> None:
    def kill(path: Path) -> None:
        adopt(path)
        if path.parent.name == "new":
            raise KeyboardInterrupt

    laptop.move()
    adopt = arrival.adopt_restored
    with monkeypatch.context() as patch:
        patch.setattr(arrival, "adopt_restored", kill)
        with pytest.raises(KeyboardInterrupt):
            laptop.restore("new")
    with pytest.raises(ApiError, match="restore"):
        laptop.rights("new")
    assert "restored before" in laptop.restore("new")
    assert laptop.rights("new") == set()
