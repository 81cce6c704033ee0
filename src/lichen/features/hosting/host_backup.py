"""A host's own automatic backup, which shares its pictures with the members' and begins a journal.

The *shared files* on the backup disk store each picture, and each of the members' messages, once
for all backups. The host's backup has its own copy of the log, so a damaged shared file loses no
message: the members' peers can get it from the host again.

A *journal* lies in a backup's folder, and records what arrives until the next backup. Journals are
numbered in order. ``backups.py`` makes the ``HostBackup``, and ``journal/keeper.py`` goes on
writing the journal that ``read_current`` returns. Everything blocks.
"""

from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

import msgspec

from lichen.features.hosting import FOLDER
from lichen.features.hosting.journal.file import (
    Entry,
    JournalFile,
    journal_name,
    journals_below,
    journals_in,
    naming_pictures,
)
from lichen.feed.identity import Identity
from lichen.feed.message import FeedId
from lichen.node.runtime.keyring import Keyring
from lichen.store.binding import LOG_FILE
from lichen.store.maintenance.log_outline import read_ends
from lichen.store.maintenance.manifest import copying_to
from lichen.store.maintenance.report import Progress
from lichen.store.maintenance.shared_backup import SharedBackup
from lichen.store.maintenance.shared_files import SharedFiles
from lichen.system.files import write_file

CURRENT_FILE = f"{FOLDER}/journal.json"
"""Names the journal that this data folder writes. No backup has it, so a restore continues none."""


class _Current(msgspec.Struct, frozen=True):
    """The content of ``CURRENT_FILE``."""

    feed: FeedId
    """The identity that made the backup. A new one has another key for journals."""
    backup: str
    """The name of the backup's folder."""
    number: int


class HostBackup(SharedBackup):
    """One backup of the data folder ``directory`` into ``folder``. Its journal gets ``number``."""

    def __init__(
        self,
        directory: Path,
        folder: Path,
        identity: Identity,
        *,
        program: str,
        now_ms: float,
        files: SharedFiles,
        keyring: Keyring,
        number: int,
    ) -> None:
        super().__init__(directory, folder, identity, program=program, now_ms=now_ms, files=files)
        self._journal = JournalFile(self._unfinished / journal_name(number), keyring)
        self._current = _Current(identity.id, self.path.name, number)

    def _finish(self) -> Iterator[Progress]:
        """Begin the journal with what the backup has, and make it current once that is complete."""
        ends = read_ends(self._to / LOG_FILE)
        self._journal.append(Entry(self._now_ms / 1000, ends=ends, saved=list(self._pictures)))
        yield from super()._finish()
        with copying_to(self._directory):
            write_file(self._directory / CURRENT_FILE, msgspec.json.encode(self._current))


def shared_files(folder: Path, keyring: Keyring, turn: int | None = None) -> SharedFiles:
    """Return a host's shared files in a backup folder.

    ``turn`` selects which of the stored pictures a backup verifies. With None, none is verified.
    """
    return SharedFiles(folder, keyring.derive_keys(b"lichen key for shared files")[0], turn)


def next_number(folder: Path) -> int:
    """Return the number for the next journal in a backup folder."""
    return max(journals_below(folder).values(), default=0) + 1


def read_current(directory: Path, folder: Path, feed: FeedId) -> Path | None:
    """Return the journal of the last backup that a data folder has made into ``folder``.

    Return None if it has made none as the identity ``feed``, or ``CURRENT_FILE`` is unreadable.
    """
    with suppress(OSError, ValueError):
        current = msgspec.json.decode((directory / CURRENT_FILE).read_bytes(), type=_Current)
        if current.feed == feed:
            return folder / current.backup / journal_name(current.number)
    return None


def delete_unneeded(files: SharedFiles, keyring: Keyring) -> None:
    """Delete the shared files that no backup and no journal names. Raises ``OSError``."""
    if not files.path.is_dir():
        return
    backups = files.find_backups()
    journals = [JournalFile(path, keyring) for backup in backups for path in journals_in(backup)]
    # The journal's writer holds this lock from storing a picture until an entry names it. In
    # between, the picture would seem unneeded.
    with naming_pictures:
        # A damaged line is read as None.
        entries = (entry for journal in journals for entry, _end in journal.read() if entry)
        keys = [files.key_of(digest) for entry in entries for digest in entry.pictures]
        files.delete_unneeded(backups, keys)
