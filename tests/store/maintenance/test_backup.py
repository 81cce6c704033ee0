"""A backup is a complete snapshot; once restored, it publishes only after asking peers."""

import errno
import json
import os
import re
import threading
from pathlib import Path
from typing import Any

import apsw
import pytest
from access import expose, has_mode

from lichen.store.errors import (
    BackupDamaged,
    BackupRefused,
    DataDirLocked,
    NewerFormat,
    NotWritable,
    PublishGuarded,
    RestoreUnfinished,
    StoreWriteFailed,
)
from lichen.store.lock import DirectoryLock
from lichen.store.maintenance import backup as backing
from lichen.store.maintenance import restore as restoring
from lichen.store.maintenance.backup import Backup
from lichen.store.maintenance.restore import Restore
from lichen.system.permissions import is_exposed

pytestmark = pytest.mark.slow


Peer = Any


def back_up(peer: Peer, to: Path, *, has_secret: bool = False) -> Any:
    work = Backup(peer.directory, to, has_secret=has_secret, program="test", now_ms=1.5e12)
    steps = list(work.run())
    assert {step.stage for step in steps} >= {"local.db", "log.db"}
    return work.manifest


def restore(backup: Path, to: Path) -> Restore:
    work = Restore(backup, to)
    list(work.run())
    return work


@pytest.fixture
def backup(peer: Peer, tmp_path: Path) -> Path:
    (peer.directory / "secret").write_text("the secret")
    back_up(peer, tmp_path / "backup", has_secret=True)
    return tmp_path / "backup"


def test_what_is_in_it(peer: Peer, tmp_path: Path) -> None:
    (peer.directory / "secret").write_text("the secret")
    manifest = back_up(peer, tmp_path / "backup")
    assert (manifest.messages, manifest.feeds, manifest.own_sequence) == (181, 4, 60)
    assert (manifest.feed, manifest.blobs, manifest.has_secret) == (peer.me.id, 1, False)
    names = {path.name for path in (tmp_path / "backup").iterdir()}
    assert names == {"log.db", "local.db", "blobs", "manifest.json"}
    assert not is_exposed(tmp_path / "backup")
    saved_manifest = json.loads((tmp_path / "backup" / "manifest.json").read_text())
    assert saved_manifest["messages"] == 181
    [blob] = [path for path in (tmp_path / "backup/blobs").rglob("*") if path.is_file()]
    assert blob.stat().st_nlink == 2


def test_restored_it_waits_for_peers(peer: Peer, backup: Path, tmp_path: Path) -> None:
    home = tmp_path / "home"
    restore(backup, home)
    assert has_mode(home / "secret", 0o400)
    peer.directory = home
    store = peer.open()
    assert store.local.guard().is_guarded
    assert store.log.last_no == 181
    assert store.local.drafts.get("new").text == "begun"
    assert store.local.begin_run(), "a restore is not reported as a crash"
    assert store.blobs.read(peer.blob) == b"picture" * 1000
    with pytest.raises(PublishGuarded):
        store.publish([b'{"type":"post"}'], peer.me.identity, 1.6e12).result(10)
    store.wait_folded().result(30)
    assert store.views.read("SELECT count(*) FROM messages") == [(181,)]
    assert peer.check().damages == []


def test_clocks_of_the_time_before_are_invalid(peer: Peer, tmp_path: Path) -> None:
    store = peer.open()
    store.local.save_clock(peer.bob.id, {peer.ada.id: 60}).result(10)
    store.close()
    back_up(peer, tmp_path / "backup")
    restore(tmp_path / "backup", tmp_path / "home")
    peer.directory = tmp_path / "home"
    assert peer.open().local.load_clock(peer.bob.id) == {}


def test_of_a_running_peer_it_is_of_one_moment(peer: Peer, tmp_path: Path) -> None:
    """With concurrent writes, the copy is an intact prefix of the log."""
    store = peer.open()
    stopped = threading.Event()

    def write() -> None:
        while not stopped.is_set():
            store.publish([b'{"type":"post","text":"more"}'] * 20, peer.me.identity, 1.6e12)
            store.ingest(peer.ada.posts(20)).result(30)

    writer = threading.Thread(target=write)
    writer.start()
    try:
        manifests = [back_up(peer, tmp_path / str(number)) for number in range(3)]
    finally:
        stopped.set()
        writer.join()
    store.close()
    counts = [manifest.messages for manifest in manifests]
    assert counts == sorted(counts)
    assert counts[-1] > 181
    for number, manifest in enumerate(manifests):
        peer.directory = tmp_path / str(number)
        report = peer.check()
        assert (report.damages, report.messages) == ([], manifest.messages)


def test_it_ends_though_somebody_writes_between_all_steps(
    peer: Peer, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(backing, "COPY_STEP_BYTES", 8192)
    store = peer.open()
    work = Backup(peer.directory, tmp_path / "b", has_secret=False, program="test", now_ms=1.5e12)
    for number, step in enumerate(work.run()):
        assert number < 300, step
        store.publish([b'{"type":"post","text":"more"}'], peer.me.identity, 1.6e12).result(10)
    assert 181 <= work.manifest.messages < store.log.last_no
    store.close()


@pytest.mark.parametrize("name", ["log.db", "local.db", "secret", "manifest.json"])
def test_damaged_backup_is_refused(backup: Path, tmp_path: Path, name: str) -> None:
    path = backup / name
    content = bytearray(path.read_bytes())
    content[len(content) // 2] ^= 1
    path.chmod(0o600)
    path.write_bytes(content)
    with pytest.raises((BackupDamaged, BackupRefused)):
        restore(backup, tmp_path / "home")
    assert not (tmp_path / "home").exists()


@pytest.mark.parametrize("name", ["log.db", "local.db"])
def test_incomplete_backup_is_refused(backup: Path, tmp_path: Path, name: str) -> None:
    (backup / name).unlink()
    with pytest.raises(BackupDamaged, match=name):
        restore(backup, tmp_path / "home")


def test_unfinished_backup_is_none(backup: Path, tmp_path: Path) -> None:
    (backup / "manifest.json").unlink()
    with pytest.raises(BackupRefused, match="never finished"):
        restore(backup, tmp_path / "home")


@pytest.mark.parametrize("where", ["manifest", "log"])
def test_newer_backup_is_refused(backup: Path, tmp_path: Path, where: str) -> None:
    path = backup / "manifest.json"
    head = json.loads(path.read_text())
    if where == "manifest":
        head["version"] = 99
        head["of later versions"] = head.pop("files")
    else:
        head["files"]["log.db"]["format"] = 99
    path.write_text(json.dumps(head))
    with pytest.raises((BackupRefused, NewerFormat), match=r"newer version|format 99"):
        restore(backup, tmp_path / "home")
    assert not (tmp_path / "home").exists()


def test_older_formats_are_migrated_when_opened(peer: Peer, backup: Path) -> None:
    db = apsw.Connection(str(backup / "local.db"))
    assert db.pragma("user_version") > 1
    assert db.pragma("journal_mode") == "delete"
    db.close()


def test_only_into_an_empty_folder(backup: Path, tmp_path: Path) -> None:
    home = tmp_path / "home"
    home.mkdir()
    expose(home, 0o755)
    (home / "secret").write_text("another identity")
    with pytest.raises(BackupRefused, match="not empty"):
        restore(backup, home)
    assert (home / "secret").read_text() == "another identity"
    assert [path.name for path in home.iterdir()] == ["secret"]
    assert has_mode(home, 0o755), "it was none of ours"


def test_not_into_a_folder_in_use(backup: Path, tmp_path: Path) -> None:
    home = tmp_path / "home"
    home.mkdir()
    lock = DirectoryLock(home)
    with pytest.raises(DataDirLocked):
        restore(backup, home)
    lock.release()


def test_damaged_picture_is_left_out(peer: Peer, backup: Path, tmp_path: Path) -> None:
    [path] = [path for path in (backup / "blobs").rglob("*") if path.is_file()]
    path.unlink()
    path.write_bytes(b"other bytes")
    assert restore(backup, tmp_path / "home").blobs_damaged == 1
    peer.directory = tmp_path / "home"
    assert peer.open().blobs.size(peer.blob) is None


def test_missing_pictures_are_counted(peer: Peer, backup: Path, tmp_path: Path) -> None:
    (backup / "blobs").rename(tmp_path / "left behind")
    work = restore(backup, tmp_path / "home")
    assert (work.blobs_damaged, work.blobs_missing) == (0, 1)
    peer.directory = tmp_path / "home"
    assert peer.open().log.last_no == 181


def test_without_hard_links_pictures_are_copied(
    peer: Peer, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def refuse(*_paths: object) -> None:
        raise PermissionError(errno.EPERM, os.strerror(errno.EPERM))

    monkeypatch.setattr(os, "link", refuse)
    back_up(peer, tmp_path / "backup")
    assert restore(tmp_path / "backup", tmp_path / "home").blobs_missing == 0
    peer.directory = tmp_path / "home"
    assert peer.open().blobs.read(peer.blob) == b"picture" * 1000


@pytest.mark.unix("simulates it with chmod")
def test_on_a_disk_without_permissions_a_new_folder_will_do(
    peer: Peer, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Such a disk belongs to whoever mounted it; only they may change modes, to no effect."""

    def refuse(*_path: object) -> None:
        raise PermissionError(errno.EPERM, os.strerror(errno.EPERM))

    monkeypatch.setattr(Path, "chmod", refuse)
    back_up(peer, tmp_path / "backup")
    assert restore(tmp_path / "backup", tmp_path / "home").manifest.messages == 181
    peer.directory = tmp_path / "home"
    assert peer.open().blobs.read(peer.blob) == b"picture" * 1000
    (tmp_path / "theirs").mkdir()
    with pytest.raises(BackupRefused, match="not permitted"):
        back_up(peer, tmp_path / "theirs")


@pytest.mark.parametrize("fault", [errno.ENOLCK, errno.ENOTSUP])
def test_a_disk_without_locks_is_named(
    backup: Path, tmp_path: Path, fault: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    def refuse(*_lock: object) -> None:
        raise OSError(fault, os.strerror(fault))

    monkeypatch.setattr("lichen.store.lock.lock", refuse)
    with pytest.raises(
        (BackupRefused, NotWritable), match=re.escape(str(tmp_path / "home"))
    ) as caught:
        restore(backup, tmp_path / "home")
    assert "--home" in caught.value.hint


def test_damaged_log_makes_no_backup(peer: Peer, tmp_path: Path) -> None:
    peer.overwrite_page(peer.page_of(b"35 of 60"))
    with pytest.raises(BackupRefused, match="damaged") as caught:
        back_up(peer, tmp_path / "backup")
    assert "fsck" in caught.value.hint
    assert not (tmp_path / "backup").exists()


def test_gap_makes_no_backup(peer: Peer, tmp_path: Path) -> None:
    peer.change("DELETE FROM messages WHERE received_no = ?", peer.number_of(peer.ada.id, 30))
    with pytest.raises(BackupRefused, match="gap"):
        back_up(peer, tmp_path / "backup")


def test_place_that_is_taken(peer: Peer, tmp_path: Path) -> None:
    (tmp_path / "backup").mkdir()
    (tmp_path / "backup" / "theirs").write_text("keep me")
    with pytest.raises(BackupRefused, match="not empty"):
        back_up(peer, tmp_path / "backup")
    with pytest.raises(BackupRefused, match="inside"):
        back_up(peer, peer.directory / "backup")
    assert (tmp_path / "backup" / "theirs").read_text() == "keep me"


def test_disk_that_fills_up_leaves_nothing(
    peer: Peer, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def full(_: object) -> None:
        raise OSError(28, os.strerror(28))

    monkeypatch.setattr(backing, "flush_file", full)
    with pytest.raises(StoreWriteFailed, match="disk full"):
        back_up(peer, tmp_path / "backup")
    assert not (tmp_path / "backup").exists()
    assert peer.check().damages == []


@pytest.mark.parametrize("step", ["hash_file", "_copy_file", "note_changed_log"])
def test_restoring_broken_off_is_refused_until_it_is_repeated(
    peer: Peer, backup: Path, tmp_path: Path, step: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    home = peer.directory = tmp_path / "home"
    for survived in range({"note_changed_log": 1}.get(step, 3)):
        target: Any = Restore if step == "_copy_file" else restoring
        real = getattr(target, step)
        count = 0

        def fail_late(*args: Any, _real: Any = real, _most: int = survived, **kwargs: Any) -> Any:
            nonlocal count
            count += 1
            if count > _most:
                raise KeyboardInterrupt
            return _real(*args, **kwargs)

        with monkeypatch.context() as broken:
            broken.setattr(target, step, fail_late)
            with pytest.raises(KeyboardInterrupt):
                restore(backup, home)
        with pytest.raises(RestoreUnfinished):
            peer.open()
        assert restore(backup, home).manifest.messages == 181
        store = peer.open()
        assert (store.local.guard().is_guarded, store.pause) == (True, None)
        store.close()
        home.rename(tmp_path / f"home-{survived}")


def test_restoring_to_a_full_disk_leaves_space_for_another_try(
    backup: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def full(*_: object, **__: object) -> None:
        raise OSError(28, os.strerror(28))

    home = tmp_path / "home"
    with monkeypatch.context() as disk:
        disk.setattr(restoring, "note_changed_log", full)
        with pytest.raises(StoreWriteFailed, match="disk full") as caught:
            restore(backup, home)
    assert str(home) in caught.value.hint
    assert not home.exists()
    assert restore(backup, home).manifest.messages == 181


def test_repeating_a_restore_replaces_nothing_that_it_did_not_write(
    backup: Path, tmp_path: Path
) -> None:
    home = tmp_path / "home"
    work = Restore(backup, home).run()
    next(work)
    work.close()
    for name in ("secret", "letter.txt"):
        (home / name).write_text("not from the backup")
        with pytest.raises(BackupRefused, match="not empty"):
            restore(backup, home)
        assert (home / name).read_text() == "not from the backup"
        (home / name).unlink()


@pytest.mark.parametrize("name", ["log.db", "local.db"])
def test_folder_of_a_later_version_is_not_called_damaged(
    peer: Peer, tmp_path: Path, name: str
) -> None:
    db = apsw.Connection(str(peer.directory / name))
    db.execute("CREATE TABLE of_later_versions(x); PRAGMA user_version = 9")
    db.close()
    before = (peer.directory / name).read_bytes()
    for keep in (peer.check, peer.repair, lambda: back_up(peer, tmp_path / "backup")):
        with pytest.raises(NewerFormat, match="format 9"):
            keep()
    assert (peer.directory / name).read_bytes() == before


def test_a_backup_has_no_scraps_of_deleted_messages(peer: Peer, tmp_path: Path) -> None:
    store = peer.open()
    store.ingest(peer.ada.write({"type": "post", "text": "quaggamuffin"})).result(10)
    store.ingest(peer.bob.posts(30)).result(10)
    store.close()
    # As version 0.5.0 deletes: without overwriting, and here without freeing a page.
    peer.change("DELETE FROM messages WHERE received_no = 182")
    peer.change("REPLACE INTO meta VALUES('last_no', 182)")
    assert b"quaggamuffin" in peer.log.read_bytes()
    back_up(peer, tmp_path / "backup")
    assert b"quaggamuffin" not in (tmp_path / "backup" / "log.db").read_bytes()
