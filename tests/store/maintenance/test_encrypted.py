"""An encrypted backup reveals nothing, and is restored whole or not at all."""

import base64
import errno
import hashlib
import json
import os
import random
import re
import shutil
import struct
import subprocess
import sys
import tracemalloc
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest
from access import has_mode
from nacl import bindings as sodium

from lichen.features.recovery.words import words_of
from lichen.feed.identity import Identity, generate_identity, parse_secret_file
from lichen.node.runtime.home import Home, write_secret
from lichen.store.errors import (
    BackupDamaged,
    BackupOfOtherKey,
    BackupRefused,
    DataDirLocked,
    NewerFormat,
    RestoreUnfinished,
    StoreWriteFailed,
    WrongIdentity,
)
from lichen.store.maintenance import backup as plain
from lichen.store.maintenance import parts
from lichen.store.maintenance.backup import Backup
from lichen.store.maintenance.encrypted import (
    STAGING_FOLDER,
    EncryptedBackup,
    EncryptedRestore,
    Verification,
    find_backups,
    remove_backup,
)
from lichen.system import files as disk

pytestmark = pytest.mark.slow


Peer = Any
PART_BYTES = 100_000
HEADER_BYTES = 110
STRANGER = generate_identity(bytes(range(32)))
KEPT = Path(__file__).parent / "encrypted-1"
"""A backup in format 1, by ``STRANGER``. It is never made again."""


def begin(peer: Peer, stick: Path, now_ms: float = 1.5e12) -> EncryptedBackup:
    return EncryptedBackup(
        peer.directory,
        stick,
        peer.me.identity,
        program="test",
        now_ms=now_ms,
        part_bytes_max=PART_BYTES,
    )


def back_up(peer: Peer, stick: Path, now_ms: float = 1.5e12) -> Path:
    work = begin(peer, stick, now_ms)
    steps = list(work.run())
    assert {step.stage for step in steps} == {"local.db", "log.db", "encrypt", "verify"}
    assert all(0 <= step.count <= step.total for step in steps)
    return work.path


def restore(path: Path, to: Path, identity: Identity) -> EncryptedRestore:
    work = EncryptedRestore(path, to, identity)
    list(work.run())
    return work


def part(backup: Path, number: int) -> Path:
    return backup / f"part-{number:04}.lichen"


def flip(path: Path, at: int) -> None:
    content = bytearray(path.read_bytes())
    content[at] ^= 1
    path.write_bytes(content)


def assert_nothing_left(peer: Peer, stick: Path) -> None:
    assert not (peer.directory / STAGING_FOLDER).exists()
    assert list(stick.iterdir()) == []


@pytest.fixture
def stick(tmp_path: Path) -> Path:
    (tmp_path / "stick").mkdir()
    return tmp_path / "stick"


@pytest.fixture
def home(tmp_path: Path) -> Path:
    return tmp_path / "home"


def test_restored_it_has_everything_and_waits_for_peers(
    peer: Peer, stick: Path, home: Path
) -> None:
    backup = back_up(peer, stick)
    assert list(stick.iterdir()) == [backup]
    assert not (peer.directory / STAGING_FOLDER).exists()
    files = list(backup.iterdir())
    assert len(files) > 2
    assert all(path.stat().st_size <= PART_BYTES for path in files)
    assert all(re.fullmatch(r"[a-z0-9-]+(\.lichen)?", path.name) for path in [backup, *files])
    work = restore(backup, home, peer.me.identity)
    assert (work.manifest.messages, work.manifest.blobs, work.manifest.has_secret) == (181, 1, True)
    assert parse_secret_file((home / "secret").read_bytes()) == peer.me.identity
    assert has_mode(home / "secret", 0o400)
    peer.directory = home
    store = peer.open()
    assert (store.local.guard().is_guarded, store.pause) == (True, None)
    assert store.local.drafts.get("new").text == "begun"
    assert store.blobs.read(peer.blob) == b"picture" * 1000
    assert peer.check().damages == []


def test_no_canary_is_in_it(peer: Peer, stick: Path, tmp_path: Path) -> None:
    me = peer.me.identity
    store = peer.open()
    store.local.drafts.save("other", "canary of a draft", 2.0).result(10)
    store.local.set_setting("name", "canary of a setting").result(10)
    store.close()
    write_secret(Home(peer.directory), me)
    blob = hashlib.sha256(b"picture" * 1000)
    in_plain = [b"canary of a draft", b"canary of a setting", b"picturepicture", b"35 of 60"]
    in_plain += [me.id.encode(), base64.b64encode(me.secret), blob.hexdigest()[2:].encode()]
    in_plain += [base64.b64encode(me.seed)[:40], b"log.db", b"SQLite format"]
    others = [me.seed, me.public, me.seed.hex().encode(), me.public.hex().encode(), blob.digest()]
    others += [" ".join(words_of(me)[:3]).encode()]

    def found_in(folder: Path) -> list[bytes]:
        paths = list(folder.rglob("*"))
        everything = b"".join([*map(bytes, paths), *(p.read_bytes() for p in paths if p.is_file())])
        return [canary for canary in in_plain + others if canary in everything]

    control = plain.Backup(
        peer.directory, tmp_path / "plain", has_secret=True, program="", now_ms=1
    )
    list(control.run())
    assert set(found_in(tmp_path / "plain")) >= set(in_plain)
    for _ in begin(peer, stick).run():
        assert found_in(stick) == []
    assert found_in(stick) == []


def test_a_reader_written_from_the_documentation_gets_the_files() -> None:
    text = b""
    tag = 1
    for number, path in enumerate(sorted(KEPT.iterdir()), 1):
        data = path.read_bytes()
        header, start, data = data[:110], data[110:134], data[134:]
        kind, version, _, salt, check, own_number = struct.unpack(">16sHQ32s32sI", header[:94])
        assert (kind, version, own_number, tag) == (b"lichen-encrypted", 1, number, 1)
        assert hashlib.blake2b(header[:94], digest_size=16).digest() == header[94:]
        keys = hashlib.blake2b(b"lichen encrypted backup key" + salt, key=STRANGER.seed).digest()
        assert keys[32:] == check
        state = sodium.crypto_secretstream_xchacha20poly1305_state()
        sodium.crypto_secretstream_xchacha20poly1305_init_pull(state, start, keys[:32])
        while data:
            end = 4 + int.from_bytes(data[:4]) + 17
            record, tag = sodium.crypto_secretstream_xchacha20poly1305_pull(
                state, data[4:end], header
            )
            text, data = text + record, data[end:]
    assert tag == 3
    files = {}
    while text:
        at = 9 + text[0]
        size = int.from_bytes(text[1:9])
        files[text[9:at].decode()], text = text[at : at + size], text[at + size :]
    digits = hashlib.sha256(b"picture").hexdigest()
    assert files.pop(f"blobs/sha256/{digits[:2]}/{digits[2:]}") == b"picture"
    assert list(files) == ["local.db", "log.db", "manifest.json"]
    assert files["log.db"].startswith(b"SQLite format 3")
    assert json.loads(files["manifest.json"])["files"]["log.db"]["bytes"] == len(files["log.db"])


def test_format_1_still_restores(home: Path, open_store: Callable[..., Any]) -> None:
    assert restore(KEPT, home, STRANGER).manifest.blobs == 1
    store = open_store(directory=home)
    assert store.log.received(STRANGER.id) == 3
    assert store.local.drafts.get("new").text == "begun"


def test_every_altered_or_cut_byte_is_refused_as_damage(
    peer: Peer, stick: Path, home: Path
) -> None:
    backup = back_up(peer, stick)
    for path in (part(backup, 1), max(backup.iterdir())):
        whole = path.read_bytes()
        for at in [*range(140), len(whole) // 2, *range(len(whole) - 23, len(whole))]:
            flip(path, at)
            with pytest.raises(BackupDamaged, match=path.name):
                restore(backup, home, peer.me.identity)
            path.write_bytes(whole[:at])
            with pytest.raises(BackupDamaged, match=f"{path.name} is cut off"):
                restore(backup, home, peer.me.identity)
            path.write_bytes(whole)
        path.write_bytes(whole + b"\0")
        with pytest.raises(BackupDamaged, match=f"{path.name} has changed"):
            restore(backup, home, peer.me.identity)
        path.write_bytes(whole)
    assert not home.exists()


def test_parts_are_valid_in_one_place_only(peer: Peer, stick: Path, home: Path) -> None:
    backup = back_up(peer, stick)
    other = back_up(peer, stick)

    def refused(cause: str) -> None:
        with pytest.raises(BackupDamaged, match=cause):
            restore(backup, home, peer.me.identity)
        assert not home.exists()

    for path in sorted(backup.iterdir()):
        path.rename(stick / "aside")
        refused(f"{path.name} is missing")
        (stick / "aside").rename(path)
    second = part(backup, 2).read_bytes()
    for source, cause in ((part(backup, 1), "is part 1"), (part(other, 2), "different backups")):
        shutil.copyfile(source, part(backup, 2))
        refused(cause)
        part(backup, 2).write_bytes(second[:HEADER_BYTES] + source.read_bytes()[HEADER_BYTES:])
        refused("part-0002.lichen has changed")


def test_wrong_words_are_not_called_damage(peer: Peer, stick: Path, home: Path) -> None:
    backup = back_up(peer, stick)
    for path in (backup, stick):
        with pytest.raises(BackupOfOtherKey):
            restore(path, home, STRANGER)
    with pytest.raises(BackupOfOtherKey):
        list(Verification(backup, STRANGER).run())
    assert not home.exists()


def test_the_newest_own_backup_is_taken(peer: Peer, stick: Path, home: Path) -> None:
    me = peer.me.identity
    new, oldest, old = (back_up(peer, stick, now_ms) for now_ms in (1.3e12, 1.1e12, 1.2e12))
    strangers_backup = Path(shutil.copytree(KEPT, stick / "theirs"))
    (stick / "holiday").mkdir()
    (stick / "letter.txt").touch()
    assert [(backup.path, backup.belongs_to(me)) for backup in find_backups(stick)] == [
        (strangers_backup, False), (new, True), (old, True), (oldest, True),
    ]  # fmt: skip
    assert find_backups(stick / "holiday") == find_backups(stick / "absent") == []
    work = restore(stick, home, me)
    assert (work.backup, work.earlier, work.manifest.created_ms) == (new, old, 1.3e12)
    assert EncryptedRestore(old, home, me).earlier == oldest
    for path in new.iterdir():
        path.write_bytes(b"")
    with pytest.raises(BackupDamaged, match=new.name) as caught:
        restore(stick, home.with_name("other"), me)
    assert str(old) in caught.value.hint
    remove_backup(new, me)
    assert {path.name for path in stick.glob("lichen-*")} == {old.name, oldest.name}


@pytest.mark.parametrize("is_encrypted", [True, False])
def test_a_backup_that_is_given_up_leaves_the_files_of_others(
    is_encrypted: bool, peer: Peer, stick: Path
) -> None:
    plain = Backup(peer.directory, stick / "plain", has_secret=False, program="", now_ms=0)
    steps = (begin(peer, stick) if is_encrypted else plain).run()
    next(step for step in steps if step.stage in {"verify", "blobs"})
    [folder] = stick.iterdir()
    (folder / "tax.pdf").touch()
    steps.close()
    assert list(folder.iterdir()) == [folder / "tax.pdf"]
    back_up(peer, stick)
    assert list(stick.glob("*/tax.pdf"))


def test_a_failed_restore_leaves_the_files_of_others(peer: Peer, stick: Path, home: Path) -> None:
    backup = back_up(peer, stick)
    steps = EncryptedRestore(backup, home, peer.me.identity).run()
    next(step for step in steps if step.stage == "decrypt")
    (home / "tax.pdf").touch()
    max(backup.iterdir()).unlink()
    with pytest.raises(BackupDamaged):
        list(steps)
    assert {path.name for path in home.iterdir()} == {"lock", "tax.pdf"}


def test_a_newer_format_is_refused(
    peer: Peer, stick: Path, home: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    with monkeypatch.context() as later:
        later.setattr(EncryptedBackup, "version", 3)
        back_up(peer, stick)
    assert not find_backups(stick)[0].belongs_to(peer.me.identity), "so it is never pruned"
    with pytest.raises(BackupRefused, match="newer version"):
        restore(stick, home, peer.me.identity)
    assert not home.exists()


@pytest.mark.parametrize(
    "name", ["../escaped", "/escaped", "blobs/sha256/../../../escaped", "secret", "ÿ", "log.db"]
)
def test_only_the_files_of_a_backup_are_unpacked(name: str, stick: Path, home: Path) -> None:
    """Even if they are validly encrypted. The log is refused for its newer format."""
    [backup] = find_backups(KEPT)
    assert backup.header is not None
    key, _ = parts.derive_key(STRANGER, backup.header.salt)
    text = b"".join(parts.read_parts(KEPT, backup.header, key))
    if name == "log.db":
        text = re.sub(rb'"format":\d}}', b'"format":9}}', text)
    else:
        text = struct.pack(">BQ", len(name), 1) + name.encode("latin-1") + b"x" + text
    list(parts.write_parts(stick, backup.header, key, [text], PART_BYTES))
    with pytest.raises(NewerFormat if name == "log.db" else BackupDamaged):
        restore(stick, home, STRANGER)
    assert list(home.parent.iterdir()) == [stick]


def test_only_into_an_empty_folder(home: Path) -> None:
    home.mkdir()
    (home / "secret").write_text("another identity")
    for _ in range(2):
        with pytest.raises(BackupRefused, match="not empty"):
            restore(KEPT, home, STRANGER)
        (home / "restoring").touch()
    assert (home / "secret").read_text() == "another identity"


def test_a_damaged_picture_is_left_out(peer: Peer, stick: Path, home: Path) -> None:
    [path] = [path for path in (peer.directory / "blobs").rglob("*") if path.is_file()]
    path.unlink()
    path.write_bytes(b"other bytes")
    assert restore(back_up(peer, stick), home, peer.me.identity).blobs_damaged == 1
    assert not any(path.is_file() for path in (home / "blobs").rglob("*"))


def test_refused_backups_leave_nothing(peer: Peer, stick: Path) -> None:
    with pytest.raises(BackupRefused, match="inside"):
        back_up(peer, peer.directory)
    with pytest.raises(BackupRefused, match=r"no such file|path not found|cannot find"):
        back_up(peer, stick / "absent")
    with pytest.raises(WrongIdentity):
        list(EncryptedBackup(peer.directory, stick, STRANGER, program="", now_ms=1).run())
    running = begin(peer, stick).run()
    next(running)
    with pytest.raises(DataDirLocked):
        back_up(peer, stick)
    assert (peer.directory / STAGING_FOLDER).exists()
    running.close()  # type: ignore[attr-defined]
    assert_nothing_left(peer, stick)
    peer.overwrite_page(peer.page_of(b"35 of 60"))
    with pytest.raises(BackupRefused, match=r"log\.db is damaged"):
        back_up(peer, stick)
    assert_nothing_left(peer, stick)


def test_a_failing_disk_is_named_and_nothing_is_left(
    peer: Peer, stick: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    for module, step, error_number, hint in (
        (plain, "_copy_pages", errno.ENOSPC, f"space on the disk of {peer.directory},"),
        (disk, "flush", errno.ENOSPC, f"space on the disk of {stick},"),
        (disk, "flush", errno.EIO, f"disk of {stick} is connected"),
    ):

        def fail(*_: object, error_number: int = error_number) -> None:
            raise OSError(error_number, os.strerror(error_number))

        with monkeypatch.context() as broken, pytest.raises(StoreWriteFailed) as caught:  # noqa: PT012
            broken.setattr(module, step, fail)
            back_up(peer, stick)
        assert hint in caught.value.hint
        assert_nothing_left(peer, stick)


@pytest.mark.unix("deletes open files")
def test_a_stick_that_is_removed_at_any_step(peer: Peer, stick: Path) -> None:
    for steps in range(len(list(begin(peer, stick).run()))):
        running = begin(peer, stick).run()
        for _ in range(steps + 1):
            next(running)
        shutil.rmtree(stick)
        stick.mkdir()  # the empty mount point
        with pytest.raises((StoreWriteFailed, BackupRefused)) as caught:
            list(running)
        assert "connect" in caught.value.hint.lower()
        assert_nothing_left(peer, stick)


def test_a_stick_that_loses_data_gets_no_backup(
    peer: Peer, stick: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    for owner, step, faulty_step in (
        (Path, "replace", lambda _, to: to.mkdir()),
        (parts, "drop_from_cache", lambda path: flip(path, 200)),
    ):
        with monkeypatch.context() as broken:
            broken.setattr(owner, step, faulty_step)
            with pytest.raises(BackupRefused, match="did not return what was written"):
                back_up(peer, stick)
        assert_nothing_left(peer, stick)


@pytest.mark.unix("finds the names of descriptors in /proc")
def test_it_is_on_the_disk_before_it_gets_its_name(
    peer: Peer, stick: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    flushed = list[Path]()
    work = begin(peer, stick)
    monkeypatch.setattr(
        disk, "flush", lambda file: flushed.append(Path(f"/proc/self/fd/{file}").readlink())
    )
    list(work.run())
    *files, unfinished, last = flushed
    assert files == [unfinished / path.name for path in sorted(work.path.iterdir())]
    assert unfinished != work.path
    assert last == stick


def test_blobs_cost_no_files_flushes_or_memory(
    peer: Peer, stick: Path, home: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    rng = random.Random(1)
    flushes = list[int]()
    for size in [100] * 300 + [16 << 20]:
        data = rng.randbytes(size)
        digits = hashlib.sha256(data).hexdigest()
        path = peer.directory / "blobs" / "sha256" / digits[:2] / digits[2:]
        path.parent.mkdir(exist_ok=True)
        path.write_bytes(data)
    for name in ("flush", "_flush_entries"):
        monkeypatch.setattr(disk, name, flushes.append)
    # pathlib interns file names. Any of them can make Python rebuild the table of all interned
    # strings in the process, which takes several MiB.
    monkeypatch.setattr(sys, "intern", str)
    work = EncryptedBackup(peer.directory, stick, peer.me.identity, program="", now_ms=1)
    tracemalloc.start()
    try:
        list(work.run())
        assert (len(flushes), len(list(work.path.iterdir()))) == (3, 1)
        restored = restore(stick, home, peer.me.identity)
        assert tracemalloc.get_traced_memory()[1] < 4 << 20
    finally:
        tracemalloc.stop()
    assert (restored.manifest.blobs, restored.blobs_damaged) == (302, 0)


KILLER = """
import itertools, os, signal, sys
from pathlib import Path
from lichen.feed.identity import generate_identity
from lichen.store.maintenance.encrypted import EncryptedBackup, EncryptedRestore, remove_backup

EVENTS = {"open", "os.mkdir", "os.rename", "os.remove", "os.rmdir", "os.chmod", "os.utime"}
task, source, target = sys.argv[1], Path(sys.argv[2]), Path(sys.argv[3])
me, steps = generate_identity(bytes.fromhex(input())), itertools.count()

def note(event, _):
    if event in EVENTS and next(steps) == last:
        os.kill(os.getpid(), signal.SIGKILL)

for last in itertools.count():
    if os.fork() == 0:
        sys.addaudithook(note)
        if task == "restore":
            list(EncryptedRestore(source, target, me).run())
        else:
            work = EncryptedBackup(source, target, me, program="", now_ms=1, part_bytes_max=100000)
            list(work.run())
            remove_backup(work.path, me)
        os._exit(0)
    print(os.waitstatus_to_exitcode(os.wait()[1]), flush=True)
    if not sys.stdin.readline():
        break
"""


def killed_at_each_step(task: str, source: Path, target: Path, me: Identity) -> Iterator[None]:
    """Kill a task before its first operation on a file, then its second, until it finishes."""
    command = [sys.executable, "-c", KILLER, task, source, target]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as killer:
        assert killer.stdin is not None
        assert killer.stdout is not None
        os.write(killer.stdin.fileno(), me.seed.hex().encode() + b"\n")
        kills = 0
        while (code := killer.stdout.readline()) == b"-9\n":
            yield
            kills += 1
            os.write(killer.stdin.fileno(), b"\n")
    assert code == b"0\n"
    assert kills > 20


@pytest.mark.unix("forks")
def test_a_killed_backup_or_removal_is_cleared_by_the_next(peer: Peer, stick: Path) -> None:
    me = peer.me.identity
    for _ in killed_at_each_step("backup", peer.directory, stick, me):
        for backup in find_backups(stick):
            list(Verification(backup.path, me).run())
            shutil.rmtree(backup.path)
        for path in stick.iterdir():
            with pytest.raises(BackupRefused, match="never finished"):
                list(Verification(path, me).run())
        shutil.rmtree(back_up(peer, stick))
        assert_nothing_left(peer, stick)


@pytest.mark.unix("forks")
def test_a_killed_restore_is_finished_by_the_next(
    home: Path, open_store: Callable[..., Any]
) -> None:
    def contents() -> dict[Path, bytes | None]:
        paths = [path for path in home.rglob("*") if path.is_file() and path.name != "lock"]
        return {path: None if path.name == "local.db" else path.read_bytes() for path in paths}

    restore(KEPT, home, STRANGER)
    expected = contents()
    shutil.rmtree(home)
    for _ in killed_at_each_step("restore", KEPT, home, STRANGER):
        if (home / "restoring").exists():
            with pytest.raises(RestoreUnfinished):
                open_store(directory=home)
        if (home / "restoring").exists() or not contents():
            restore(KEPT, home, STRANGER)
        assert contents() == expected
        store = open_store(directory=home)
        assert store.local.guard().is_guarded
        store.close()
        shutil.rmtree(home)
