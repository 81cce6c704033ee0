"""Records the file operations in a folder: SQLite's through an APSW VFS, others through ``os``."""

import os
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from random import Random
from typing import Any

import apsw
import pytest
from disk import (
    Cut,
    FolderSynced,
    Image,
    Named,
    Promised,
    Record,
    Removed,
    Synced,
    Written,
    folder_of,
)

_SYNCS_FOLDER = apsw.SQLITE_OPEN_MAIN_JOURNAL | apsw.SQLITE_OPEN_WAL


class Recorder:
    """Records the operations on the files of one folder."""

    def __init__(self, directory: Path, seed: str) -> None:
        self.chance = Random(f"sqlite {seed}")
        """The source of SQLite's salts, so that every replay writes the same bytes."""
        self.records: list[Record] = []
        self._root = f"{directory}/"
        self._files: dict[str, int] = {}
        self._seen: dict[int, bytes] = {}
        self._databases: set[int] = set()
        """Files that SQLite has opened, all of whose writes are recorded."""
        self._file_last = 0

    @contextmanager
    def recording(self) -> Iterator[Image]:
        """Record a block; yields the folder's initial image."""
        start = Image.read(Path(self._root))
        for number, (path, data) in enumerate(start.files.items()):
            self._files[path] = -1 - number
            self._seen[-1 - number] = data
        vfs = _RecordingVfs(self)
        apsw.randomness(0)
        try:
            with pytest.MonkeyPatch.context() as patch:
                self._listen(patch)
                yield start
        finally:
            apsw.set_default_vfs("unix")
            apsw.randomness(0)
            vfs.unregister()

    def promise(self, what: object) -> None:
        """Record an acknowledgement."""
        self.records.append(Promised(what))

    def place_of(self, path: str | os.PathLike[str]) -> str | None:
        """Return the path within the folder, None for one elsewhere."""
        text = os.fspath(path)
        return text.removeprefix(self._root) if text.startswith(self._root) else None

    def opened_by_sqlite(self, relative_path: str) -> int:
        """Return the number of a named file, whose writes SQLite reports from now on."""
        file = self.named(relative_path)
        self._databases.add(file)
        return file

    def named(self, relative_path: str) -> int:
        """Return the number of a named file, assigning one if it is new."""
        if relative_path not in self._files:
            self._file_last += 1
            self._files[relative_path] = self._file_last
            self.records.append(Named(relative_path, self._file_last))
        return self._files[relative_path]

    def removed(self, relative_path: str, *, is_folder_synced: bool = False) -> None:
        """Note that a name was removed."""
        self._files.pop(relative_path, None)
        self.records.append(Removed(relative_path))
        if is_folder_synced:
            self.records.append(FolderSynced(folder_of(relative_path)))

    def _listen(self, patch: pytest.MonkeyPatch) -> None:
        """Intercept the program's own file operations."""
        self._wrap(patch, "open", self._opened)
        self._wrap(patch, "mkdir", self._made_folder)
        self._wrap(patch, "unlink", self._unlinked)
        self._wrap(patch, "replace", self._moved)
        self._wrap(patch, "rename", self._moved)
        self._wrap(patch, "link", self._linked)
        self._wrap(patch, "fsync", self._flushed)

    def _wrap(self, patch: pytest.MonkeyPatch, name: str, hear: Callable[..., None]) -> None:
        perform = getattr(os, name)

        def performed(*args: Any, **options: Any) -> Any:
            answer = perform(*args, **options)
            if options.get("dir_fd") is None:
                hear(*args)
            return answer

        patch.setattr(os, name, performed)

    def _opened(self, path: Any, flags: int = 0, *_mode: Any) -> None:
        relative_path = self.place_of(path) if isinstance(path, str | os.PathLike) else None
        if relative_path is not None and flags & os.O_CREAT:
            self.named(relative_path)

    def _made_folder(self, path: Any, *_mode: Any) -> None:
        relative_path = self.place_of(path)
        if relative_path is not None:
            self.records.append(Named(relative_path, None))

    def _unlinked(self, path: Any) -> None:
        relative_path = self.place_of(path)
        if relative_path is not None:
            self.removed(relative_path)

    def _moved(self, old: Any, new: Any) -> None:
        before = self.place_of(old)
        after = self.place_of(new)
        if before is not None and after is not None:
            self._look(before, Path(new))
            self._files[after] = self._files.pop(before)
            self.records.append(Named(after, self._files[after], moved_from=before))

    def _linked(self, old: Any, new: Any) -> None:
        before = self.place_of(old)
        after = self.place_of(new)
        if before is not None and after is not None:
            self._look(before, Path(old))
            self._files[after] = self._files[before]
            self.records.append(Named(after, self._files[after]))

    def _flushed(self, descriptor: int) -> None:
        path = Path(f"/proc/self/fd/{descriptor}").readlink()
        if f"{path}/" == self._root:
            self.records.append(FolderSynced(""))
            return
        relative_path = self.place_of(path)
        if relative_path is None:
            return
        if path.is_dir():
            self.records.append(FolderSynced(relative_path))
        else:
            self._look(relative_path, path)
            self.records.append(Synced(self._files[relative_path]))

    def _look(self, relative_path: str, path: Path) -> None:
        """Record what the program has written to a file outside SQLite."""
        file = self.named(relative_path)
        if file in self._databases:
            return
        data = path.read_bytes()
        if self._seen.get(file) != data:
            self._seen[file] = data
            self.records += [Cut(file, 0), Written(file, 0, data)]


class _RecordingVfs(apsw.VFS):
    """Delegates to the system's VFS and reports to the recorder."""

    def __init__(self, recorder: Recorder) -> None:
        super().__init__("recording", "unix", makedefault=True)
        self._recorder = recorder

    def xOpen(self, name: Any, flags: list[int]) -> apsw.VFSFile:  # noqa: N802 (SQLite's name)
        path = name.filename() if isinstance(name, apsw.URIFilename) else name
        relative_path = None if path is None else self._recorder.place_of(path)
        if relative_path is None:
            return apsw.VFSFile("unix", name, flags)
        return _RecordingFile(self._recorder, relative_path, name, flags)

    def xRandomness(self, count: int) -> bytes:  # noqa: N802
        return self._recorder.chance.randbytes(count)

    def xDelete(self, name: str, syncs_folder: bool) -> None:  # noqa: N802
        super().xDelete(name, syncs_folder)
        relative_path = self._recorder.place_of(name)
        if relative_path is not None:
            self._recorder.removed(relative_path, is_folder_synced=syncs_folder)


class _RecordingFile(apsw.VFSFile):
    """One file that SQLite has open."""

    def __init__(self, recorder: Recorder, relative_path: str, name: Any, flags: list[int]) -> None:
        super().__init__("unix", name, flags)
        self._records = recorder.records
        self._folder = folder_of(relative_path)
        self._file = recorder.opened_by_sqlite(relative_path)
        self._is_folder_due = bool(flags[0] & _SYNCS_FOLDER)

    def xLock(self, level: int) -> None:  # noqa: N802
        try:
            super().xLock(level)
        except apsw.IOError as error:
            # A read-only file cannot be locked for the flush at its closing. SQLite passes over it;
            # APSW raises it, unless the file is said to be busy.
            raise apsw.BusyError from error

    def xWrite(self, data: bytes, offset: int) -> None:  # noqa: N802
        super().xWrite(data, offset)
        self._records.append(Written(self._file, offset, bytes(data)))

    def xTruncate(self, size: int) -> None:  # noqa: N802
        super().xTruncate(size)
        self._records.append(Cut(self._file, size))

    def xSync(self, flags: int) -> None:  # noqa: N802
        super().xSync(flags)
        self._records.append(Synced(self._file))
        if self._is_folder_due:
            self._is_folder_due = False
            self._records.append(FolderSynced(self._folder))
