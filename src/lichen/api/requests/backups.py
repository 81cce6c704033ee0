"""The state of automatic backups, as ``lichen.backups`` and ``status`` report it."""

from lichen.api.requests import Number, Record
from lichen.api.requests.health import Phrases
from lichen.store.maintenance.report import Progress


class BackupProblem(Record, frozen=True):
    """What keeps backups from being made, and what to do about it, in English."""

    words: str
    remedy: str
    phrases: Phrases


class BackupStatus(Record, frozen=True):
    """The state of automatic backups."""

    folder: str | None
    """Null while automatic backups are off."""
    every: str | None
    """``daily`` or ``weekly``; null while they are off."""
    last_at: Number | None
    """The Unix time of the last backup that succeeded."""
    is_overdue: bool
    is_same_disk: bool
    """The folder is on the disk of the data folder."""
    progress: Progress | None
    """Null unless a backup is being made."""
    problem: BackupProblem | None
    """Null unless backups wait or the last attempt failed."""
    has_checked_words: bool = False
    """The owner has shown that they have the recovery words, which open the backups."""
