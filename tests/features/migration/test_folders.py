"""Migration from a JavaScript peer's folder: resuming, the own feed, blobs, settings, serving."""

import asyncio
import hashlib
import json
import math
import shutil
import struct
from base64 import b64encode
from contextlib import aclosing
from pathlib import Path
from typing import Any

import platformdirs
import pytest
from circle_scenes import until
from commanding import run_command

from lichen.api.client import OfflineClient
from lichen.api.ssb_server.folder import refuse_other_server, serve_folder
from lichen.feed.formats.classic import ClassicFormat
from lichen.feed.identity import generate_identity
from lichen.feed.message import BlobId, FeedState
from lichen.feed.refs import blob_id_from_bytes
from lichen.node.errors import ApiError
from lichen.node.migration import logs
from lichen.node.migration.config import read_config, served_folder
from lichen.node.migration.predecessor import Predecessors
from lichen.node.net import blob_quota
from lichen.node.runtime import limits
from lichen.node.runtime.declared_settings import BLOB_QUOTA
from lichen.node.runtime.home import Home, write_secret
from lichen.store.binding import Binding, read_binding
from lichen.store.blobs import Blobs
from lichen.store.errors import BlobMissing

pytestmark = pytest.mark.slow


ME = generate_identity(bytes(32))
SURE = "this key publishes only here and I have its newest message"
KEY = b64encode(bytes(range(32))).decode()


class OldFolder:
    """A folder as ssb-server leaves it."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self.log = path / "flume" / "log.offset"
        self.log.parent.mkdir(parents=True)
        write_secret(Home(path), ME)
        self.state: FeedState | None = None

    def append(self, record: bytes) -> None:
        with self.log.open("ab") as file:
            end = struct.pack(">II", len(record), file.tell() + len(record) + 12)
            file.write(end[:4] + record + end)

    def publish(self, count: int = 1, at: float = 1.5e12) -> None:
        for _ in range(count):
            message = ClassicFormat().create(b'{"type":"old"}', ME, self.state, 1e12)
            self.state = FeedState(message.sequence, message.key)
            members = (message.key.encode(), message.data, at)
            self.append(b'{"key":"%b","value":%b,"timestamp":%r}' % members)

    def add_blob(self, data: bytes, damage: bytes = b"") -> BlobId:
        digest = hashlib.sha256(data).digest()
        path = self.path / "blobs" / "sha256" / digest[:1].hex() / digest[1:].hex()
        path.parent.mkdir(parents=True)
        path.write_bytes(data + damage)
        return blob_id_from_bytes(digest)

    def importing(self, service: Any, **options: Any) -> Any:
        request = {"path": str(self.path), **options}
        return OfflineClient(service).source("lichen.importFile", request)

    async def imported(self, service: Any, **options: Any) -> Any:
        return [record async for record in self.importing(service, **options)][-1]


@pytest.fixture
def old(tmp_path: Path) -> OldFolder:
    return OldFolder(tmp_path / "old")


@pytest.fixture
def small_batches(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(logs, "BLOCK_BYTES", 1000)
    monkeypatch.setattr(logs, "LINE_BYTES_MAX", 1000)
    monkeypatch.setattr(limits, "IMPORT_BATCH", 5)


@pytest.mark.usefixtures("small_batches")
@pytest.mark.parametrize("is_rewritten", [False, True])
def test_an_interrupted_import_continues_unless_the_log_was_rewritten(
    old: OldFolder, open_peer: Any, monkeypatch: pytest.MonkeyPatch, is_rewritten: bool
) -> None:
    monkeypatch.setattr(logs, "SAVED_EVERY_S", math.inf)  # only the interruption saves
    old.append(bytes(88))  # deleted
    old.publish(40)

    async def scene() -> None:
        async with open_peer(identity=ME) as service, aclosing(old.importing(service)) as records:
            first = (await anext(records))["accepted"]
        assert 0 < first < 40
        if is_rewritten:
            old.log.write_bytes(old.log.read_bytes()[100:])
        async with open_peer() as service:
            last = await old.imported(service)
            assert last["read"] == 40 - (0 if is_rewritten else first)
            assert (last["refused"], last["unreadable"], service.store.log.count()) == (0, [], 40)
            assert (await old.imported(service, onlyNew=True))["read"] == 0
            assert service.store.log.at(ME.id, 40).received_ms < 1.5e12 + 1

    asyncio.run(scene())


@pytest.mark.usefixtures("small_batches")
def test_progress_is_saved_on_the_way_in_case_of_a_crash(
    old: OldFolder, open_peer: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(logs, "SAVED_EVERY_S", 0)
    old.publish(40)

    async def scene() -> None:
        async with open_peer(identity=ME) as service, aclosing(old.importing(service)) as records:
            await anext(records)
            (saved,) = Predecessors(service.context).known.values()
            assert 0 < saved.read_to["log.offset"][0] < old.log.stat().st_size

    asyncio.run(scene())


def test_what_the_old_server_published_later_is_read_first_unless_it_is_a_fork(
    old: OldFolder, open_peer: Any
) -> None:
    async def scene() -> None:
        old.publish(2)
        async with open_peer(identity=ME) as service:
            await old.imported(service)
            service.shell.lift_guard()
            old.publish()
            assert (await service.publish([{"type": "new"}]))[0].sequence == 4
            old.publish(3)
            assert (await service.publish([{"type": "new"}]))[0].sequence == 5
            (note,) = (await old.imported(service))["notes"]
            assert note["words"].startswith("From message 4 on")
            assert not service.store.log.forked()
            old.log.unlink()  # it starts over, gets the feed from a peer, and publishes
            for stored in service.store.log.run(ME.id, 1, 5, 10_000):
                old.append(stored.data)
                old.state = FeedState(stored.sequence, stored.key)
            old.publish()
            assert (await service.publish([{"type": "new"}]))[0].sequence == 7

    asyncio.run(scene())


def test_programs_continue_after_the_times_of_receipt_that_they_know(
    old: OldFolder, open_peer: Any
) -> None:
    at = 1.5e12
    for received_ms in (at, at, at + 2 / 1001, 9e15, 7.0, at + 5 + 1 / 3, at + 9):
        old.publish(at=received_ms)

    async def scene() -> None:
        async with open_peer(identity=ME) as service:
            for _ in range(2):
                await old.imported(service)
            source = OfflineClient(service).source
            times = [message["timestamp"] async for message in source("createLogStream", {})]
            assert times == sorted(set(times))
            assert (times[0], times[2], times[5]) == (at, at + 2 / 1001, at + 5 + 1 / 3)
            rest = source("createLogStream", {"gt": times[5]})
            assert [message["timestamp"] async for message in rest] == [at + 9]
            assert not service.store.log.earlier_ms

    asyncio.run(scene())


@pytest.mark.unix("Wine shows no dangling link")
def test_each_imported_folder_is_read_before_publishing(old: OldFolder, tmp_path: Path) -> None:
    home = tmp_path / "home"
    copy = tmp_path / "copy"
    old.publish()
    shutil.copytree(old.path, copy)
    assert run_command(home, "import", str(old.path), str(copy)).returncode == 0
    run_command(home, "allow-publishing", SURE)
    old.publish()
    old.log.parent.rename(tmp_path / "away")
    old.log.parent.symlink_to(tmp_path / "disk")
    assert "log.offset" in run_command(home, "post", "too early").stderr
    (tmp_path / "away").rename(tmp_path / "disk")
    assert run_command(home, "post", "third").returncode == 0
    assert run_command(home, "export").stdout.count("\n") == 3


def test_messages_of_another_network_stay_out(old: OldFolder, open_peer: Any) -> None:
    old.publish(2)
    run_command(old.path, "allow-publishing", SURE)
    (old.path / "config").write_text(json.dumps({"caps": {"shs": KEY}}))

    async def scene() -> None:
        async with open_peer("old", listens=False) as service:
            with pytest.raises(ApiError, match="network key"):
                await old.imported(service)
            assert (await service.publish([{"type": "new"}]))[0].sequence == 1

    asyncio.run(scene())


def test_linked_blobs_raise_the_quota_and_no_command_changes_the_original(
    old: OldFolder, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, open_peer: Any
) -> None:
    def state() -> object:
        stats = {path: path.stat() for path in old.path.rglob("*")}
        return secret.stat().st_ctime_ns, {
            path: (stat.st_mode, stat.st_mtime_ns) for path, stat in stats.items()
        }

    async def scene() -> None:
        async with open_peer("small", listens=False) as service:
            await old.imported(service)
            assert blob_quota.quota_of(service) == 8
            service.store.blobs.add(b"12345", 5)
            assert service.store.blobs.remove(blob)

    small_quota = BLOB_QUOTA._replace(default=3)
    monkeypatch.setattr("lichen.features.migration.importer.BLOB_QUOTA", small_quota)
    home = tmp_path / "peer"
    copy = str(tmp_path / "copy")
    secret = old.path / "secret"
    blob = old.add_blob(b"12345")
    secret.chmod(0o644)  # as from an archive
    before = state()
    for command in (("import", str(old.path)), ("fsck", "--heal"), ("backup", copy)):
        assert run_command(home, *command).returncode == 0
    assert run_command(tmp_path / "restored", "restore", copy).returncode == 0
    asyncio.run(scene())
    assert state() == before


@pytest.mark.unix("takes the place of ssb-server")
def test_the_settings_of_the_account_count_for_its_folder_only(
    old: OldFolder, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.delenv("XDG_DATA_HOME", raising=False)
    monkeypatch.setenv("ssb_ws__port", "7")
    (old.path / "config").write_text('{"port": 1, "host": "127.0.0.1"}')
    (tmp_path / ".ssbrc").write_text(f"path = {old.path}\nport = 2")
    assert served_folder() == old.path
    assert read_config(old.path).listening == {"host": "127.0.0.1", "port": 2, "ws_port": 7}
    assert read_config(tmp_path).listening == {}

    run_command(platformdirs.user_data_path("lichen"), "import", str(old.path))
    second = run_command(old.path, "start", "--as-ssb-server", "--no-lan")
    assert (second.returncode, "already keeps its data" in second.stderr) == (6, True)


def test_the_blobs_of_another_program_are_read_and_never_changed(
    old: OldFolder, tmp_path: Path
) -> None:
    folder = old.path / "blobs"
    intact = old.add_blob(b"1")
    removed = old.add_blob(b"2")
    damaged = old.add_blob(b"3", b"!")
    old.add_blob(b"4", b"!")
    (folder / "tmp").mkdir()
    (folder / "tmp" / "half").write_bytes(b"half")
    before = {path: path.stat().st_mtime_ns for path in [folder, *folder.rglob("*")]}
    blobs = Blobs.open(folder)
    assert blobs.remove(removed)
    for blob in (removed, damaged):
        with pytest.raises(BlobMissing):
            blobs.read(blob)
    assert (blobs.read(intact), blobs.read(blobs.add(b"3", 1))) == (b"1", b"3")
    assert run_command(old.path, "whoami").stdout.strip() == ME.id
    run_command(old.path, "fsck", "--heal")
    assert run_command(old.path, "backup", str(tmp_path / "copy")).returncode == 0
    for blob_folder in (folder, tmp_path / "copy" / "blobs"):
        assert Blobs.open(blob_folder).sizes().keys() == {intact, damaged}
    assert {path: path.stat().st_mtime_ns for path in [folder, *folder.rglob("*")]} == before
    second = run_command(tmp_path / "second", "import", str(old.path))
    assert (second.returncode, "already keeps its data" in second.stderr) == (6, True)


def test_settings_and_addresses_come_along(old: OldFolder, tmp_path: Path, open_peer: Any) -> None:
    home = tmp_path / "peer"
    address = f"net:127.0.0.1:{{}}~shs:{KEY}".format
    config = {"port": 8011, "caps": {"shs": KEY}, "friends": {"hops": 1}, "master": [ME.id]}
    config |= {"local": False, "gossip": {"autoPopulate": False}, "plugins": [], "ws": {"port": ""}}
    config |= {"connections": {"outgoing": {"onion": [{"transform": "shs"}]}}}
    gossip = [
        {"host": "127.0.0.1", "port": 1, "key": f"@{KEY}.ed25519", "source": "manual"},
        {"address": address(2), "source": "pub", "duration": {"mean": 5}},
        {"address": address(3), "source": "pub"},
        {"address": address(4), "source": "local"},
        None,
    ]
    conn = {address(5): {"type": "room", "name": "Hall"}, address(6): {"defunct": True}, "bt:": {}}
    for name, value in {"config": config, "gossip.json": gossip, "conn.json": conn}.items():
        stray = b"" if name == "config" else b'": 3\n}}\0\0\xff'
        (old.path / name).write_bytes(json.dumps(value).encode() + stray)
    old.publish()
    old.add_blob(b"1", b"!")
    done = run_command(home, "import", str(old.path))
    assert (done.returncode, "Damaged blobs, left out: 1" in done.stdout) == (3, True)
    assert "these settings: master" in done.stderr
    assert "lichen allow-publishing" in done.stderr
    assert (home / "config.toml").read_text() == "port = 8011\n"
    assert read_binding(home) == Binding(bytes(range(32)), None)

    async def scene() -> None:
        async with open_peer(listens=False) as service:
            saved = {row.address for row in service.store.local.addresses()}
            assert saved == set(map(address, (1, 2, 5)))
            assert (service.hops_max, service.rooms.find("").name) == (1, "Hall")
            setting = service.store.local.setting
            assert (service.lan.mode, setting("pubs"), setting("proxy")) == ("off", False, "tor")

    asyncio.run(scene())


def test_an_identity_that_has_published_is_not_replaced(old: OldFolder, tmp_path: Path) -> None:
    home = tmp_path / "home"
    run_command(home, "post", "mine")
    assert run_command(home, "import", str(old.path)).returncode == 6
    assert "has no file secret" in run_command(home, "import", str(tmp_path)).stderr


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
@pytest.mark.parametrize(
    ("text", "listening"),
    [
        ("", {}),
        ('// mine\r\n{"port": "9", /* a */ "host": "::", "x": "ws://y", "ws": false}', {"port": 9}),
        ("; mine\nhost = '::1'\r\n[ws]\nport=7", {"host": "::1", "ws_port": 7}),
        ('{"connections": {"incoming": {"unix": [{}]}}}', {"host": "localhost"}),
        ('{"connections": {"incoming": {"net": [{"port": 9, "scope": "public"}]}}}', {"port": 9}),
    ],
)
def test_a_config_is_read(tmp_path: Path, encoding: str, text: str, listening: object) -> None:
    (tmp_path / "config").write_text(text, encoding)
    assert read_config(tmp_path).listening == listening


@pytest.mark.parametrize(
    ("text", "cause"), [('{\n"a" 1}', "line 2"), ('{"caps":{"shs":"AA=="}}', "shs"), ("eh", "eh'")]
)
def test_a_wrong_config_is_refused_with_the_cause(tmp_path: Path, text: str, cause: str) -> None:
    (tmp_path / "config").write_text(text)
    with pytest.raises(ApiError, match=f"used: .*{cause}"):
        read_config(tmp_path)


@pytest.mark.main_path("migration")
@pytest.mark.unix("takes the place of ssb-server")
def test_a_new_folder_gets_all_that_programs_need_and_only_one_server(
    tmp_path: Path, open_peer: Any, open_calls: Any
) -> None:
    folder = tmp_path / ".ssb"

    async def scene() -> None:
        how = {"listens": False, "ssb_folder": str(folder)}
        async with (
            open_peer(**how) as first,
            open_peer("second", **how) as second,
            serve_folder(first),
        ):
            with pytest.raises(ApiError, match="Another server"):
                await serve_folder(second).__aenter__()
            assert read_config(folder).listening == {
                "host": "127.0.0.1",
                "port": first.listeners.port,
            }
            assert first.keyring.id in (folder / "secret").read_text()
            assert json.loads((folder / "manifest.json").read_text())["blobs"]["get"] == "source"
            with pytest.raises(ApiError, match="Another server"):
                refuse_other_server(folder)
            async with open_calls() as client:  # accepted after the probe
                assert await client.call("whoami") == {"id": first.keyring.id}
        assert not (folder / "socket").is_symlink()

    asyncio.run(scene())


@pytest.mark.unix("takes the place of ssb-server")
def test_the_key_that_was_moved_from_is_recognised(
    old: OldFolder, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, start: Any
) -> None:
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    (tmp_path / ".ssbrc").write_text(f"path = {old.path}")
    home = tmp_path / "peer"
    old.publish()
    running = start("peer", "--as-ssb-server", "--no-pubs")
    assert run_command(home, "allow-publishing", SURE).returncode == 0
    assert run_command(home, "identity", "move", "--yes").returncode == 0
    until(lambda: "have moved from" in running.err.read_text("utf-8"))
    running.end()

    options = ("--as-ssb-server", "--host", "127.0.0.1", "--port", "0", "--no-lan", "--no-pubs")
    refused = run_command(home, "start", *options)
    assert (refused.returncode, "Delete that file" in refused.stderr) == (6, True)
    second = run_command(tmp_path / "second", "import", str(old.path))
    assert f"to a new one, which is in {home.resolve()}" in second.stderr

    Home(old.path).secret.unlink()
    again = start("peer", "--as-ssb-server", "--no-pubs")
    assert again.id != ME.id
    assert "Never start ssb-server" in again.err.read_text("utf-8")
