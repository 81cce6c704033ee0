"""Acknowledged data is durable, also on macOS and without hard links."""

import errno
import os
from collections.abc import Callable
from pathlib import Path
from typing import Any

import apsw
import pytest
from access import has_mode

from lichen.store.errors import NO_LOCKS, NotWritable, opening_error
from lichen.store.store import Store
from lichen.system.files import copy_file, flush_file, flush_folder, link_or_copy, make_folder

F_FULLFSYNC = 51
"""The number of this ``fcntl`` command on macOS."""


class Flushes:
    """Records how descriptors are flushed; ``answers`` are the file system's errors."""

    def __init__(self, patch: pytest.MonkeyPatch, *, is_mac: bool, **answers: int) -> None:
        self.heard: list[str] = []
        self._answers = answers
        patch.setattr(os, "fsync", lambda _descriptor: self._answer("fsync"))
        if is_mac:
            patch.setattr("fcntl.F_FULLFSYNC", F_FULLFSYNC, raising=False)
            patch.setattr("fcntl.fcntl", self._control)

    def _control(self, _descriptor: int, command: int) -> int:
        assert command == F_FULLFSYNC
        return self._answer("fullfsync")

    def _answer(self, name: str) -> int:
        self.heard.append(name)
        if name in self._answers:
            raise OSError(self._answers[name], os.strerror(self._answers[name]))
        return 0


@pytest.mark.parametrize(
    ("is_mac", "answers", "heard"),
    [
        (False, {}, ["fsync"]),
        (True, {}, ["fullfsync"]),
        (True, {"fullfsync": errno.ENOTSUP}, ["fullfsync", "fsync"]),
    ],
)
@pytest.mark.parametrize("flush", [flush_file, flush_folder])
@pytest.mark.unix("replaces fcntl, and the fsync of folders")
def test_a_flush_reaches_the_disk_itself(
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    flush: Callable[[Path], None],
    is_mac: bool,
    answers: dict[str, int],
    heard: list[str],
) -> None:
    path = tmp_path / "file" if flush is flush_file else tmp_path
    (tmp_path / "file").write_bytes(b"x")
    flushes = Flushes(monkeypatch, is_mac=is_mac, **answers)
    flush(path)
    assert flushes.heard == heard


@pytest.mark.parametrize("is_mac", [False, True])
@pytest.mark.unix("replaces fcntl, and the fsync of folders")
def test_a_failing_flush_is_raised(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, is_mac: bool
) -> None:
    Flushes(monkeypatch, is_mac=is_mac, fsync=errno.EIO, fullfsync=errno.EIO)
    with pytest.raises(OSError, match=os.strerror(errno.EIO)):
        flush_folder(tmp_path)


@pytest.mark.unix("replaces fcntl, and the fsync of folders")
def test_folders_that_cannot_be_flushed_are_ignored(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Some network file systems answer so."""
    Flushes(monkeypatch, is_mac=False, fsync=errno.EINVAL)
    flush_folder(tmp_path)
    with pytest.raises(OSError, match=os.strerror(errno.EINVAL)):
        flush_file(tmp_path)


def test_new_folders_have_their_names_flushed_from_above(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    flushed: list[Path] = []
    monkeypatch.setattr("lichen.system.files.flush_folder", flushed.append)
    make_folder(tmp_path / "a" / "b")
    assert flushed == [tmp_path, tmp_path / "a"]
    assert has_mode(tmp_path / "a" / "b", 0o700)
    make_folder(tmp_path / "a" / "b")
    assert len(flushed) == 2


def test_without_hard_links_there_is_a_copy(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    old = tmp_path / "old"
    new = tmp_path / "new"
    old.write_bytes(b"x" * 100)
    link_or_copy(old, new)
    assert new.samefile(old)
    new.unlink()

    def refuse(*_paths: Path) -> None:
        raise PermissionError(errno.EPERM, os.strerror(errno.EPERM))

    monkeypatch.setattr(os, "link", refuse)
    link_or_copy(old, new)
    assert not new.samefile(old)
    assert new.read_bytes() == old.read_bytes()
    assert has_mode(new, 0o600)
    for path, error_type in ((old, FileExistsError), (tmp_path / "none", FileNotFoundError)):
        with pytest.raises(error_type):
            copy_file(path, new)
        with pytest.raises(error_type):
            link_or_copy(path, new)


class RecordingFile(apsw.VFSFile):
    """Records how SQLite flushes a file."""

    heard: list[tuple[str, int]]

    def __init__(self, name: Any, flags: list[int]) -> None:
        path = name.filename() if isinstance(name, apsw.URIFilename) else name
        self._name = Path(path or "").name
        super().__init__("unix", name, flags)

    def xSync(self, flags: int) -> None:  # noqa: N802 (SQLite's name)
        self.heard.append((self._name, flags & 0x0F))
        super().xSync(flags)


class RecordingVfs(apsw.VFS):
    """Opens files that record their flushes."""

    def __init__(self) -> None:
        super().__init__("hearing", "unix", makedefault=True)

    def xOpen(self, name: Any, flags: list[int]) -> apsw.VFSFile:  # noqa: N802
        return RecordingFile(name, flags)


@pytest.mark.unix("wraps SQLite's unix files")
def test_sqlite_flushes_own_messages_and_the_guard_wholly(
    open_store: Callable[..., Store], author: Callable[[int], Any]
) -> None:
    """SQLite's "unix" files heed that on macOS alone."""
    RecordingFile.heard = heard = []
    vfs = RecordingVfs()
    try:
        store = open_store()
        store.bind_own(author(1).id)
        for name, act in (
            ("log.db-wal", lambda: store.publish([b'{"type":"post"}'], author(1).identity, 1e12)),
            ("local.db-wal", lambda: store.local.save_guard(is_guarded=True)),
        ):
            heard.clear()
            act().result(10)
            assert (name, apsw.SQLITE_SYNC_FULL) in heard
        heard.clear()
        store.close()  # moves everything to the files themselves
    finally:
        apsw.set_default_vfs("unix")
        vfs.unregister()
    assert {"log.db", "local.db"} <= {name for name, _ in heard}
    assert {flags for _, flags in heard} == {apsw.SQLITE_SYNC_FULL}


@pytest.mark.parametrize(
    "error",
    [
        OSError(errno.ENOLCK, os.strerror(errno.ENOLCK)),
        apsw.exception_for(apsw.SQLITE_IOERR_SHMMAP),
        apsw.exception_for(apsw.SQLITE_IOERR_LOCK),
    ],
)
def test_a_disk_without_locks_is_named_and_not_called_damaged(error: Exception) -> None:
    diagnosis = opening_error(Path("/net/log.db"), error)
    assert isinstance(diagnosis, NotWritable)
    assert NO_LOCKS in str(diagnosis)
    assert "--home" in diagnosis.hint
