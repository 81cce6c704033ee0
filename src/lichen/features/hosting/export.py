"""The download for a member who has left their host: an ordinary encrypted backup, as a ZIP file.

A backup has several files, and a phone can download only one. ``site/account.py`` sends the ZIP
piece by piece. The backup is kept in the member's folder, so repeated downloads need no more space,
and it is deleted with the member.
"""

import io
import threading
import time
import zipfile
from collections import deque
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from lichen.feed.identity import Identity
from lichen.node.errors import store_errors
from lichen.store.binding import LOG_FILE
from lichen.store.errors import StoreError, opening
from lichen.store.maintenance import parts
from lichen.store.maintenance.backup import read_facts
from lichen.store.maintenance.encrypted import EncryptedBackup, Verification, find_backups
from lichen.store.maintenance.manifest import copying_to, read_pieces
from lichen.system.files import remove_folder
from lichen.version import __version__

DOWNLOAD_FOLDER = "download"
_one_at_a_time = threading.Lock()


class _Download(EncryptedBackup):
    """A backup inside its data folder.

    It has its own lock and staging folder, so that it can be made during an automatic backup.
    """

    staging_folder = f"{DOWNLOAD_FOLDER}/staging"
    lock_file = f"{DOWNLOAD_FOLDER}/lock"

    def _refuse_inside(self, to: Path) -> None:
        """Allow a place inside the data folder, which other backups refuse."""


class _Pipe(io.BytesIO):
    """A buffer without a position, so that ``zipfile`` never goes back to what was sent."""

    def tell(self) -> int:
        raise io.UnsupportedOperation

    def take(self) -> bytes:
        """Return what was written since the last call, and empty the buffer."""
        data = self.getvalue()
        self.seek(0)
        self.truncate()
        return data


def backup_archive(folder: Path, identity: Identity) -> Iterator[bytes]:
    """Back up a stopped member, and return the pieces of a ZIP file. Raises ApiError.

    The call and the iterator both block.
    """
    with _one_at_a_time, store_errors():
        backup = _current_backup(folder, identity) or _new_backup(folder, identity)
        return _zip(parts.find_parts(backup))


def _current_backup(folder: Path, identity: Identity) -> Path | None:
    """Return an earlier download's backup if it is intact and the log has the same counts."""
    for backup in find_backups(folder / DOWNLOAD_FOLDER):
        with suppress(StoreError), opening(folder):
            verification = Verification(backup.path, identity)
            facts = read_facts(folder / LOG_FILE)
            deque(verification.run(), 0)  # runs it to the end, and ignores the progress
            manifest = verification.manifest
            if (manifest.own_sequence, manifest.messages) == (facts.own_sequence, facts.messages):
                return backup.path
    return None


def _new_backup(folder: Path, identity: Identity) -> Path:
    """Delete any earlier download, make a backup, and return its folder."""
    destination = folder / DOWNLOAD_FOLDER
    program = f"Lichen {__version__}"
    remove_folder(destination)
    with copying_to(folder):
        destination.mkdir(0o700, exist_ok=True)
    backup = _Download(folder, destination, identity, program=program, now_ms=time.time() * 1000)
    deque(backup.run(), 0)
    return backup.path


def _zip(files: list[Path]) -> Iterator[bytes]:
    pipe = _Pipe()
    # Java's reader, as on Android, refuses a stored entry whose size follows its data. So the
    # entries are deflated, at level 0 because they are encrypted.
    with zipfile.ZipFile(pipe, "w", zipfile.ZIP_DEFLATED, compresslevel=0) as archive:
        for file in files:
            with archive.open(f"{file.parent.name}/{file.name}", "w") as entry:
                for piece in read_pieces(file, parts.RECORD_BYTES_MAX):
                    entry.write(piece)
                    yield pipe.take()
    yield pipe.take()
