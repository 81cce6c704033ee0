"""Compaction frees space and preserves every number, also after a kill or a full disk."""

import shutil
import subprocess
import sys
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import apsw
import pytest

from lichen.feed.message import FeedId
from lichen.store import compaction
from lichen.store.errors import DISK_FULL, StoreWriteFailed, Unreadable
from lichen.store.log import LogWriter
from lichen.store.maintenance.backup import Backup
from lichen.store.maintenance.restore import Restore
from lichen.system.permissions import is_exposed

pytestmark = pytest.mark.slow


KILLED = """
import os, sys
from pathlib import Path
import apsw
from lichen.store import compaction

class File(apsw.VFSFile):
    def xWrite(self, data, offset):
        global left
        left -= self.is_counted
        if not left:
            os._exit(9)
        super().xWrite(data, offset)

class Dying(apsw.VFS):
    def xOpen(self, name, flags):
        file = File("unix", name, flags)
        file.is_counted = str(getattr(name, "filename", lambda: name)()).endswith(sys.argv[2])
        return file

left, vfs = 10, Dying("dying", "unix", makedefault=True)
compaction.compact(Path(sys.argv[1]))
"""


def rows(store: Any) -> list[Any]:
    return list(store.log.since(0, 10_000))


@pytest.fixture
def kept(peer: Any, author: Any) -> list[Any]:
    """Remove a large feed from the middle and the end of the log; return what is left."""
    store = peer.open()
    large = author(9)
    for _ in range(2):
        store.ingest(peer.ada.posts(1)).result(30)
        store.ingest(large.write(*[{"type": "post", "text": "x" * 7000}] * 50)).result(30)
    store.register.delete(large.id, 1).result(30)
    left = rows(store)
    store.close()
    return left


def test_numbers_are_kept_and_not_given_again(peer: Any, kept: list[Any]) -> None:
    before = peer.log.stat().st_size
    store = peer.open()
    last_no = store.log.last_no
    store.compact().result(30)
    assert compaction.disk_bytes(peer.directory) < before / 2
    assert rows(store) == kept
    store.close()
    store = peer.open()
    store.ingest(peer.ada.posts(1)).result(30)
    assert rows(store)[-1].received_no == last_no + 1
    assert peer.check().damages == []


@pytest.mark.parametrize("writing", ["log.db-wal", "log.db"])
@pytest.mark.unix("wraps SQLite's unix files")
def test_a_kill_loses_nothing(peer: Any, kept: list[Any], writing: str) -> None:
    command = [sys.executable, "-c", KILLED, str(peer.directory), writing]
    assert subprocess.run(command, check=False, timeout=60).returncode == 9
    assert peer.check().damages == []
    store = peer.open()
    store.compact().result(30)
    assert (rows(store), store.log.file_bytes()[1]) == (kept, 0)


def test_without_disk_space_it_says_how_much_it_needs(
    peer: Any, kept: list[Any], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(shutil, "disk_usage", lambda _path: SimpleNamespace(free=1000))
    store = peer.open()
    with pytest.raises(StoreWriteFailed, match="disk full") as caught:
        store.compact().result(30)
    assert "needs 1 MiB" in caught.value.hint
    assert (rows(store), store.trouble) == (kept, None)


@pytest.mark.parametrize("steps", [0, 1, 3])
def test_a_deletion_in_steps_can_be_interrupted(
    peer: Any, author: Any, monkeypatch: pytest.MonkeyPatch, steps: int
) -> None:
    store = peer.open()
    kept = rows(store)
    large = author(9)
    store.ingest(large.posts(64)).result(30)
    cut = LogWriter.cut

    def cut_what_fits(writer: LogWriter, feed: FeedId, sequence: int) -> None:
        if store.log.received(feed) - sequence >= 8:
            raise apsw.FullError
        if store.log.cuts == steps_max:
            raise apsw.IOError  # after the views have dropped this step's messages
        cut(writer, feed, sequence)

    monkeypatch.setattr(LogWriter, "cut", cut_what_fits)
    steps_max: int | None = steps
    with pytest.raises(StoreWriteFailed) as caught:
        store.register.delete(large.id, 1).result(30)
    assert caught.value.reason != DISK_FULL
    store.close()
    assert peer.check().damages == []
    store = peer.open()
    assert store.log.received(large.id) == 64 - 8 * steps
    steps_max = None
    store.register.delete(large.id, 1).result(30)
    assert (rows(store), store.trouble) == (kept, None)


def test_a_backup_has_no_free_pages(peer: Any, kept: list[Any], tmp_path: Path) -> None:
    copy = tmp_path / "backup" / "log.db"
    list(Backup(peer.directory, copy.parent, has_secret=False, program="", now_ms=0).run())
    assert copy.stat().st_size < peer.log.stat().st_size / 4
    assert (b"x" * 100 in copy.read_bytes(), is_exposed(copy)) == (False, False)
    assert apsw.Connection(str(copy)).pragma("journal_mode") == "delete"
    peer.directory = tmp_path / "home"
    list(Restore(copy.parent, peer.directory).run())
    assert rows(peer.open()) == kept


@pytest.mark.usefixtures("kept")
def test_a_small_log_may_have_high_numbers_up_to_its_last_cut(peer: Any) -> None:
    peer.change("UPDATE meta SET value = 5000000 WHERE name = 'last_no'")
    store = peer.open()
    store.ingest(peer.ada.posts(1)).result(30)
    assert rows(store)[-1].received_no == 5_000_001
    store.close()
    assert peer.check().damages == []
    peer.change("UPDATE messages SET received_no = 7000000 WHERE received_no = 5000001")
    with pytest.raises(Unreadable):
        peer.open()


def test_a_compacted_log_is_repaired_without_its_first_page(peer: Any) -> None:
    compaction.compact(peer.directory)
    peer.overwrite_page(1)
    repaired = peer.repair()
    assert (repaired.messages, repaired.unread, len(peer.open().log.forked())) == (181, 0, 1)
