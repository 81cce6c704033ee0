"""The requests and results of automatic backups."""

from collections.abc import Mapping, Sequence
from typing import Self

from lichen.api.requests import OwnRequest, OwnStreamRequest
from lichen.api.requests.backups import BackupStatus
from lichen.features.recovery.api import first_object
from lichen.feed.canonical import JsonValue
from lichen.node.interface.requests import PathToWrite
from lichen.store.maintenance.report import Progress


class FinalBackupStatus(BackupStatus, frozen=True):
    """The last record of ``lichen.backUpNow``."""

    done: bool = True
    """Tells this record from those that report progress."""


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

    folder: PathToWrite | None = None
    """The folder for the backups. It is needed to turn them on."""
    every: str | None = None
    """``daily`` or ``weekly``."""
    is_on: bool = True
    """False turns them off, but only as the bare first argument."""

    @classmethod
    def parse(cls, args: Sequence[JsonValue]) -> Self:
        """Return the request for false or for an object. ``Backups.choose`` checks the values."""
        if args and args[0] is False:
            return cls(is_on=False)
        members = first_object(args)
        folder = members.get("folder")
        every = members.get("every")
        return cls(None if folder is None else str(folder), str(every) if every else None)

    def to_args(self) -> list[JsonValue]:
        """Return the one argument: an object, or false."""
        return [{"folder": self.folder, "every": self.every} if self.is_on else False]


class BackUpNow(OwnStreamRequest[Progress | FinalBackupStatus]):
    """Make the next automatic backup now. Streams its progress, and last the state of backups."""

    METHOD = "lichen.backUpNow"

    if_due: bool = False
    """Make it only if one is due by the schedule, and can be made."""

    @classmethod
    def parse(cls, args: Sequence[JsonValue]) -> Self:
        """Return the request. ``ifDue`` may be of any type, and is false if it is empty or 0."""
        return cls(if_due=bool(first_object(args).get("ifDue")))

    def _type_of(self, record: Mapping[str, JsonValue]) -> type[Progress | FinalBackupStatus]:
        return FinalBackupStatus if record.get("done") else Progress
