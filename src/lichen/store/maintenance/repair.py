"""Repair of an unused data folder. Valid data is retained, and the rest is set aside.

A damaged log is replaced with a new one (``rescue``), in which each feed ends before its first
invalid message; peers send the rest again. The old file and the dropped messages stay in the folder
``damaged``. Saved clocks are invalidated, because the log holds less than peers believe. If the own
feed lost anything, or may have, publishing waits until peers were asked for it: a lost own message
that a peer has would fork the feed.
"""

# ruff: noqa: S608 (only names of our own tables and question marks are put into SQL)

import shutil
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import closing, suppress
from pathlib import Path
from typing import Any

import apsw
import msgspec

from lichen.feed.formats import FeedFormat
from lichen.feed.message import FeedId
from lichen.store.binding import LOG_FILE
from lichen.store.blobs import BLOBS_FOLDER, find_blobs, remove_blob_file
from lichen.store.errors import DISK_FULL, StoreError, StoreWriteFailed, writing
from lichen.store.local import LOCAL_SCHEMA, reset_epoch, reset_guard
from lichen.store.maintenance.files import LOCAL_FILE, VIEWS_FILE, open_for_inspection
from lichen.store.maintenance.manifest import copying_to
from lichen.store.maintenance.report import Damage, Depth, Progress, RepairResult, Report
from lichen.store.maintenance.rescue import Rescue, Rescued
from lichen.store.maintenance.walk import UNREADABLE
from lichen.store.schema import (
    delete_database,
    durable,
    immediate,
    is_absent,
    open_file,
    open_for_writing,
)
from lichen.store.setting_text import parse_setting
from lichen.store.verification.signatures import SignatureThreads
from lichen.store.views.private import PRIVATE_FILE
from lichen.system.files import (
    enable_full_fsync,
    flush_folder,
    flush_folders,
    link_or_copy,
    remove_file,
    replace_file,
)
from lichen.words import N_

DAMAGED_FOLDER = "damaged"
ASIDE_FILE = "messages.jsonl"
_SPARE_BYTES = 16 << 20
"""Disk space that must stay free in addition to the new log."""
_RESCUED_TABLES = ("settings", "addresses", "read_marks", "drafts", "pushes", "distrusted")
"""The tables salvaged from a damaged local.db; clocks, guard and run are reset."""
_DECODERS: Mapping[str, Callable[[Any], object]] = {
    "settings": parse_setting,
    "pushes": msgspec.json.Decoder(tuple[FeedId, ...]).decode,
}
"""Validators for the second column of these tables; other texts are not checked."""


class Repair:
    """One repair; the caller holds the directory's lock."""

    def __init__(
        self, directory: Path, formats: Mapping[str, FeedFormat], threads: SignatureThreads
    ) -> None:
        self.result = RepairResult()
        self._directory = directory
        self._formats = formats
        self._threads = threads
        self._kept = directory / DAMAGED_FOLDER / time.strftime("%Y-%m-%d-%H%M%S", time.gmtime())
        self._new_log = directory / "log.new"
        self._new_local = directory / "local.new"

    def run(self, damages: Sequence[Damage]) -> Iterator[Progress]:
        """Repair what a full check found. On ``StoreWriteFailed`` the log is unchanged."""
        try:
            with copying_to(self._directory):
                yield from self._repair(damages)
        except StoreError, GeneratorExit:
            self._give_up()
            raise

    def _repair(self, damages: Sequence[Damage]) -> Iterator[Progress]:
        broken = {damage.place for damage in damages}
        is_log_new = not broken.isdisjoint({"log", "feed", "fork"})
        rescued = Rescued()
        is_guarded = False
        if is_log_new:
            rescue = self._begin_rescue()
            yield from rescue.run()
            rescued = rescue.result
            is_guarded = _is_own_in_doubt(rescued, has_lost_log="log" in broken)
            # A write-ahead log that cannot be merged is moved away before the old log, which then
            # lacks it.
            is_guarded |= not _join_write_ahead_log(self._directory / LOG_FILE)
        if "local" in broken:
            self._repair_local()
            is_guarded = True
        if is_log_new:
            # Before the swap, so that a crash in between costs only a needless request to peers.
            note_changed_log(
                self._directory / LOCAL_FILE, is_guarded=is_guarded, is_renumbered=True
            )
            self._swap_log()
        views = {"views": VIEWS_FILE, "private": PRIVATE_FILE}
        dropped = [name for kind, name in views.items() if is_log_new or kind in broken]
        for name in dropped:
            delete_database(self._directory / name)
        blobs = self._drop_blobs(damages)
        self.result = RepairResult(
            kept=str(self._kept) if self._kept.exists() else "",
            messages=rescued.messages,
            aside=rescued.aside,
            unread=rescued.unread,
            cuts=rescued.cuts,
            blobs=blobs,
            is_log_new=is_log_new,
            is_local_new="local" in broken,
            are_views_dropped=bool(dropped),
            is_guarded=is_guarded,
        )

    def _begin_rescue(self) -> Rescue:
        log = self._directory / LOG_FILE
        free = shutil.disk_usage(self._directory).free
        needed = log.stat().st_size + _SPARE_BYTES
        if free < needed:
            raise StoreWriteFailed(
                DISK_FULL,
                N_(
                    "Repairing writes a new log next to the old one: {size} MiB must be free.",
                    size=needed >> 20,
                ),
            )
        self._kept.mkdir(mode=0o700, parents=True)
        delete_database(self._new_log)  # left by an interrupted repair
        delete_database(self._new_log.with_suffix(".read"))
        return Rescue(log, self._new_log, self._kept / ASIDE_FILE, self._formats, self._threads)

    def _give_up(self) -> None:
        """Delete the temporary files; what was moved to ``damaged`` stays there."""
        for scratch in (self._new_log, self._new_log.with_suffix(".read"), self._new_local):
            delete_database(scratch)
        if not (self._kept / LOG_FILE).exists():
            remove_file(self._kept / ASIDE_FILE)
        with suppress(OSError):
            self._kept.rmdir()
            self._kept.parent.rmdir()

    def _swap_log(self) -> None:
        delete_database(self._new_log.with_suffix(".read"))
        self._replace(self._directory / LOG_FILE, self._new_log)

    def _repair_local(self) -> None:
        """Replace a damaged local.db with a new one that has its readable rows."""
        path = self._directory / LOCAL_FILE
        scratch = self._new_local
        delete_database(scratch)
        with (
            closing(open_for_writing(scratch, LOCAL_SCHEMA)) as new,
            suppress(*UNREADABLE),
            closing(open_for_inspection(path)) as damaged,
        ):
            for table in _RESCUED_TABLES:
                _copy_table(damaged, new, table)
        note_changed_log(scratch, is_guarded=True, is_renumbered=False)
        self._kept.mkdir(mode=0o700, parents=True, exist_ok=True)
        self._replace(path, scratch)

    def _replace(self, path: Path, new: Path) -> None:
        """Replace a database, retaining the old one in this repair's folder."""
        for suffix in ("-wal", "-shm"):
            waiting = Path(f"{path}{suffix}")
            if waiting.exists():
                replace_file(waiting, self._kept / waiting.name)
        link_or_copy(path, self._kept / path.name)
        # The new database must never see the old one's write-ahead log, not even after a power cut,
        # which may persist later renames and lose earlier ones.
        flush_folders(self._kept.parent)
        flush_folder(self._directory)
        replace_file(new, path)
        flush_folder(self._directory)

    def _drop_blobs(self, damages: Sequence[Damage]) -> int:
        """Delete damaged blobs, so that they are fetched again."""
        damaged = {damage.blob for damage in damages if damage.blob is not None}
        folder = self._directory / BLOBS_FOLDER
        blobs = [blob for blob, _, _ in find_blobs(folder) if blob in damaged]
        for blob in blobs:
            remove_blob_file(folder, blob)
        return len(blobs)


def note_changed_log(path: Path, *, is_guarded: bool, is_renumbered: bool) -> None:
    """Adjust local.db to a log that has lost messages or came from elsewhere.

    Saved clocks are invalidated. With ``is_guarded``, or without a local.db, publishing waits for
    the own feed. ``is_renumbered`` drops the read marks.
    """
    is_guarded = is_guarded or is_absent(path)
    with closing(open_for_writing(path, LOCAL_SCHEMA)) as db, durable(db):
        # A backup of a running peer is marked dirty. That only asks for a new generation.
        db.execute("UPDATE run SET is_dirty = 0, generation = generation + 1")
        db.execute("DELETE FROM log_seen")
        reset_epoch(db)
        if is_guarded:
            reset_guard(db, is_guarded=True)
        if is_renumbered:
            db.execute("DELETE FROM read_marks")


def settle_audit(directory: Path, report: Report) -> None:
    """After a full check, mark all feeds except the damaged ones as audited.

    The caller holds the directory's lock. A log of a format without audits is left alone.
    """
    has_lost_log = any(damage.place == "log" for damage in report.damages)
    if report.depth is not Depth.FULL or has_lost_log or report.omitted:
        return
    damaged = [damage.feed for damage in report.damages if damage.feed is not None]
    with (
        writing(),
        closing(open_file(directory / LOG_FILE, flags=apsw.SQLITE_OPEN_READWRITE)) as db,
    ):
        if db.execute("SELECT 1 FROM sqlite_schema WHERE name = 'unaudited'").get is None:
            return
        marks = ",".join("?" * len(damaged))
        with immediate(db):
            db.execute(
                "DELETE FROM unaudited WHERE feed_no NOT IN"
                f" (SELECT feed_no FROM feeds WHERE feed IN ({marks}))",
                damaged,
            )


def _is_own_in_doubt(rescued: Rescued, *, has_lost_log: bool) -> bool:
    """Return whether own messages may be missing; lost rows could be anybody's."""
    is_cut = any(cut.feed == rescued.own for cut in rescued.cuts)
    return has_lost_log or rescued.unread > 0 or rescued.own is None or is_cut


def _join_write_ahead_log(path: Path) -> bool:
    """Merge the write-ahead log into the file; return whether that succeeded."""
    with (
        suppress(apsw.Error),
        closing(open_file(path, flags=apsw.SQLITE_OPEN_READWRITE)) as db,
    ):
        enable_full_fsync(db)
        db.pragma("journal_mode", "delete")
    return is_absent(Path(f"{path}-wal"))


def _copy_table(old: apsw.Connection, new: apsw.Connection, table: str) -> None:
    """Copy the rows of a table as far as they can be read."""
    names = [row[1] for row in new.execute(f"PRAGMA table_info({table})")]
    columns = ", ".join(names)
    marks = ",".join("?" * len(names))
    with immediate(new), suppress(*UNREADABLE):
        for row in old.execute(f"SELECT {columns} FROM {table}"):
            with suppress(apsw.ConstraintError, msgspec.MsgspecError):
                if table in _DECODERS:
                    _DECODERS[table](row[1])
                new.execute(f"INSERT OR REPLACE INTO {table} VALUES({marks})", row)
