"""Backups: a consistent copy of everything that cannot be derived, made while the peer runs.

SQLite copies each database in one read transaction, so writing continues meanwhile. The log is
copied last, so that ``local.db`` and a pub's database never refer to messages missing from it. A
room has no log. Blobs never change, so on the same disk they are hard links. Free pages are
omitted. So are views, which are derived from the log; no backup contains decrypted messages. The
copy is checked before its manifest is written.
"""

import os
from collections.abc import Generator, Iterator
from contextlib import closing, suppress
from pathlib import Path

import apsw
import msgspec

from lichen.feed.message import FeedId
from lichen.store.binding import LOG_FILE
from lichen.store.blobs import BLOBS_FOLDER, find_blobs
from lichen.store.errors import BackupRefused, opening
from lichen.store.maintenance.files import (
    LOCAL_FILE,
    SCHEMAS,
    SECRET_FILE,
    integrity_errors,
    open_for_inspection,
    refuse_newer_files,
    structure_errors,
)
from lichen.store.maintenance.manifest import (
    BACKUP_KIND,
    BACKUP_VERSION,
    MANIFEST_FILE,
    SERVER_BACKUP_VERSION,
    BackupFile,
    Manifest,
    copying_to,
    hash_file,
    using_folder,
    write_manifest,
)
from lichen.store.maintenance.report import Progress
from lichen.store.maintenance.servers import read_server_id
from lichen.store.schema import delete_database, open_file
from lichen.store.server_files import ROOM_FILE, SERVER_FILES, server_file_in
from lichen.system.files import (
    copy_file,
    flush_file,
    flush_folders,
    link_or_copy,
    make_folder,
    remove_file,
    remove_if_empty,
)
from lichen.system.permissions import restrict
from lichen.words import N_

COPY_STEP_BYTES = 2 * 1024 * 1024
"""How much of a database is copied between two progress reports."""
BLOBS_AT_ONCE = 50
"""Blobs between two progress reports."""
COPIED_FILES = (LOCAL_FILE, LOG_FILE)
DATABASES = (*SERVER_FILES, *COPIED_FILES)
"""Every database that a backup can have."""
SCRATCH_SUFFIX = ".new"
OTHER_PLACE_HINT = N_("Choose another place, preferably on another disk.")


class Facts(msgspec.Struct, frozen=True):
    """The owner and the counts of a log."""

    feed: FeedId | None
    messages: int
    feeds: int
    own_sequence: int


class Backup:
    """One backup of one directory; ``manifest`` is set when it is done."""

    def __init__(
        self, directory: Path, to: Path, *, has_secret: bool, program: str, now_ms: float
    ) -> None:
        self.manifest: Manifest
        self._directory = directory
        self._to = to
        self._has_secret = has_secret
        self._program = program
        self._now_ms = now_ms
        self._server_file = server_file_in(directory)

    def run(self) -> Iterator[Progress]:
        """Make the backup. On ``StoreError`` nothing of it is left."""
        self._check_source()
        is_new = self._make_folder()
        try:
            with copying_to(self._to):
                yield from self._copy()
        except BaseException:
            with suppress(OSError):
                remove_copies(self._to)
            if is_new:
                remove_if_empty(self._to)
            raise

    def _check_source(self) -> None:
        if self._server_file != ROOM_FILE and not (self._directory / LOG_FILE).exists():
            raise BackupRefused(N_("There is nothing to back up in {path}.", path=self._directory))
        if self._has_secret and not (self._directory / SECRET_FILE).exists():
            raise BackupRefused(
                N_("There is no secret file in {path} that could be copied.", path=self._directory),
                N_("Restore it from a copy, or make the backup without --with-secret."),
            )
        refuse_newer_files(self._directory)

    def _refuse_inside(self, to: Path) -> None:
        if to.resolve().is_relative_to(self._directory.resolve()):
            message = N_("A backup inside {path} would be lost with it.", path=self._directory)
            raise BackupRefused(message, OTHER_PLACE_HINT)

    def _make_folder(self) -> bool:
        """Create the folder, or check that it is empty; return whether it was created."""
        to = self._to.absolute()
        self._refuse_inside(to)
        with using_folder(to, OTHER_PLACE_HINT):
            is_new = not to.exists()
            make_folder(to)
            if any(to.iterdir()):
                raise BackupRefused(
                    N_("The folder {path} is not empty.", path=to),
                    N_("Choose a new folder; every backup needs its own."),
                )
            if not is_new:  # a new one is already private, if permissions are supported
                restrict(to)
        return is_new

    def _copy(self) -> Iterator[Progress]:
        manifest = yield from self._copy_databases()
        files: dict[str, BackupFile] = {}
        for name, file in manifest.files.items():
            flush_file(self._to / name)
            files[name] = hash_file(self._to / name, file.format)
        blobs = 0
        blob_bytes = 0
        blob_files = list(find_blobs(self._directory / BLOBS_FOLDER))
        for number, (_, path, size) in enumerate(blob_files):
            if number % BLOBS_AT_ONCE == 0:
                yield Progress("blobs", number, len(blob_files))
            if self._copy_blob(path):
                blobs, blob_bytes = blobs + 1, blob_bytes + size
        if self._has_secret:
            copy_file(self._directory / SECRET_FILE, self._to / SECRET_FILE, 0o400)
            files[SECRET_FILE] = hash_file(self._to / SECRET_FILE)
        manifest = msgspec.structs.replace(
            manifest, blobs=blobs, blob_bytes=blob_bytes, files=files
        )
        # The manifest makes the backup valid, so flush all names first.
        flush_folders(self._to)
        write_manifest(self._to, manifest)
        self.manifest = manifest

    def _copy_databases(self) -> Generator[Progress, None, Manifest]:
        """Copy and check the databases, and return a manifest of them alone, without hashes."""
        files: dict[str, BackupFile] = {}
        if self._server_file is not None:
            yield from self._copy_database(self._server_file)
            files[self._server_file] = self._checked(self._server_file)
        if (self._directory / LOCAL_FILE).exists():
            yield from self._copy_database(LOCAL_FILE)
            files[LOCAL_FILE] = self._checked(LOCAL_FILE)
        if self._server_file == ROOM_FILE and not (self._directory / LOG_FILE).exists():
            room_id = read_server_id(self._to / ROOM_FILE)
            facts = Facts(room_id, messages=0, feeds=0, own_sequence=0)
        else:
            files[LOG_FILE], facts = yield from self._copy_log()
        return Manifest(
            kind=BACKUP_KIND,
            version=SERVER_BACKUP_VERSION if self._server_file else BACKUP_VERSION,
            created_ms=self._now_ms,
            program=self._program,
            **msgspec.structs.asdict(facts),
            blobs=0,
            blob_bytes=0,
            has_secret=self._has_secret,
            files=files,
        )

    def _copy_log(self) -> Generator[Progress, None, tuple[BackupFile, Facts]]:
        yield from self._copy_database(LOG_FILE)
        file = self._checked(LOG_FILE)
        with opening(self._directory / LOG_FILE):
            return file, read_facts(self._to / LOG_FILE)

    def _copy_database(self, name: str) -> Iterator[Progress]:
        (self._to / name).touch(0o600)  # SQLite would follow the umask
        with closing(open_for_inspection(self._directory / name)) as old:
            may_have_scraps = old.pragma("freelist_count") or (name == LOG_FILE and _was_cut(old))
            copy = _copy_rows if may_have_scraps else _copy_pages
            yield from copy(old, self._to / name)

    def _checked(self, name: str) -> BackupFile:
        """Check a copy, so that a damaged log never passes as a backup."""
        path = self._to / name
        if name in SERVER_FILES:
            errors = integrity_errors(path, is_quick=False)
            hint = N_("Nothing was backed up. Restore an earlier backup.")
        else:
            errors = structure_errors(path, SCHEMAS[name], is_quick=False)
            hint = N_("Nothing was backed up. Run: lichen fsck --heal")
        if errors:
            message = N_("{path} is damaged: {words}", path=self._directory / name, words=errors[0])
            raise BackupRefused(message, hint)
        with closing(open_for_inspection(path)) as db:
            return BackupFile(path.stat().st_size, "", db.pragma("user_version"))

    def _copy_blob(self, path: Path) -> bool:
        to = self._to / blob_name(path)
        to.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        try:
            link_or_copy(path, to)
        except FileNotFoundError:
            return False  # deleted meanwhile
        return True


def blob_name(path: Path) -> str:
    """Return the name of a blob's file in a backup, such as ``blobs/sha256/ab/cdef…``."""
    return "/".join((BLOBS_FOLDER, *path.parts[-3:]))


def _was_cut(log: apsw.Connection) -> bool:
    """Return whether messages were ever deleted. Pages that are in use can hold parts of them."""
    return bool(log.execute("SELECT 1 FROM meta WHERE name = 'last_no'").get)


def _copy_pages(old: apsw.Connection, to: Path) -> Iterator[Progress]:
    with closing(open_file(to)) as new:
        # One snapshot for all steps; otherwise every concurrent write would restart the copy.
        old.execute("BEGIN")
        old.execute("SELECT count(*) FROM sqlite_schema").fetchall()
        new.pragma("synchronous", "off")  # flushed afterwards, once
        pages_at_once = COPY_STEP_BYTES // old.pragma("page_size")
        with new.backup("main", old, "main") as copying:
            while not copying.done:
                copying.step(pages_at_once)
                yield Progress(to.name, copying.page_count - copying.remaining, copying.page_count)
        # A single file without a write-ahead log, readable on read-only media.
        new.pragma("journal_mode", "delete")


def _copy_rows(old: apsw.Connection, to: Path) -> Iterator[Progress]:
    """Copy without free pages and the deleted data in them, in one step."""
    pages = old.pragma("page_count")
    yield Progress(to.name, 0, pages)
    old.execute("VACUUM INTO CAST(? AS TEXT)", (os.fsencode(to.absolute()),))
    yield Progress(to.name, pages, pages)


def remove_copies(folder: Path) -> None:
    """Delete the files that a backup or a restore writes into a folder, and no others."""
    manifest = folder / MANIFEST_FILE
    blobs = folder / BLOBS_FOLDER
    remove_file(manifest)
    remove_file(manifest.with_suffix(SCRATCH_SUFFIX))
    for suffix in ("", SCRATCH_SUFFIX):
        remove_file(folder / f"{SECRET_FILE}{suffix}")
        for name in DATABASES:
            delete_database(folder / f"{name}{suffix}")
    for _, path, _ in list(find_blobs(blobs)):
        remove_file(path)
    for path in (*blobs.glob("sha256/??"), blobs / "sha256", blobs):
        remove_if_empty(path)


def read_facts(path: Path) -> Facts:
    """Count what is in a log. A gap in a feed is damage: raises ``BackupRefused``."""
    with closing(open_for_inspection(path)) as db:
        own: bytes | None = db.execute("SELECT value FROM meta WHERE name = 'own'").get
        feed = None if own is None else FeedId(own.decode("utf-8", "replace"))
        messages = feeds = own_sequence = 0
        for name, count, first, last in db.execute(
            "SELECT feed, count(*), min(sequence), max(sequence)"
            " FROM messages INDEXED BY messages_by_feed JOIN feeds USING (feed_no)"
            " GROUP BY feed_no"
        ):
            if first != 1 or count != last:
                raise gap_in(name)
            messages, feeds = messages + count, feeds + 1
            own_sequence = last if name == feed else own_sequence
    return Facts(feed, messages, feeds, own_sequence)


def gap_in(feed: str) -> BackupRefused:
    """Return the error for a log that lacks messages in the middle of a feed."""
    return BackupRefused(
        N_("The log has a gap in the feed {feed}.", feed=feed),
        N_("Nothing was backed up. Run: lichen fsck --heal"),
    )
