"""The requests and results of automatic backups."""

from collections.abc import Mapping, Sequence
from typing import Self

from lichen.api.requests import Number, OwnRequest, OwnStreamRequest, Record
from lichen.api.requests.health import Phrases
from lichen.features.recovery.api import first_object
from lichen.feed.canonical import JsonValue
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


class FinalBackupStatus(BackupStatus, frozen=True):
    """The last record of ``lichen.backUpNow``."""

    done: bool = True


class GetBackups(OwnRequest[BackupStatus]):
    """Return the state of automatic backups."""

    METHOD = "lichen.backups"
    READS = "always"


class SetBackups(OwnRequest[BackupStatus]):
    """Turn automatic backups on or off, or change them. An omitted member stays as it is.

    Choosing a folder is refused until the recovery words are checked.
    """

    METHOD = "lichen.setBackups"
    POSITIONAL = ("isOn",)

    folder: str | None = None
    every: str | None = None
    """``daily`` or ``weekly``."""
    is_on: bool = True
    """False turns them off, but only as the bare first argument."""

    @classmethod
    def parse(cls, args: Sequence[JsonValue]) -> Self:
        """Return the request for false or for an object. The schedule checks the values."""
        if args and args[0] is False:
            return cls(is_on=False)
        members = first_object(args)
        folder, every = members.get("folder"), members.get("every")
        return cls(None if folder is None else str(folder), str(every) if every else None)

    def to_args(self) -> list[JsonValue]:
        """Return the one argument: an object, or false."""
        return [{"folder": self.folder, "every": self.every} if self.is_on else False]


class BackUpNow(OwnStreamRequest[Progress | FinalBackupStatus]):
    """Make the next automatic backup now. Streams its progress, and last the state of backups."""

    METHOD = "lichen.backUpNow"

    if_due: bool = False
    """Make it only if the timer would."""

    @classmethod
    def parse(cls, args: Sequence[JsonValue]) -> Self:
        """Return the request. ``ifDue`` may be of any type, and is false if it is empty or 0."""
        return cls(if_due=bool(first_object(args).get("ifDue")))

    def _type_of(self, record: Mapping[str, JsonValue]) -> type[Progress | FinalBackupStatus]:
        return FinalBackupStatus if record.get("done") else Progress
