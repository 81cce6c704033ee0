"""The request that takes in an existing identity, and its results.

A command sends it to a running peer. ``service/comeback.py`` handles it.
"""

from collections.abc import Mapping, Sequence
from typing import Self

from lichen.api.requests import OwnStreamRequest
from lichen.features.maintenance.api import Restored
from lichen.features.recovery.api import first_object, parse_members
from lichen.feed.canonical import JsonValue
from lichen.node.interface.requests import PathToRead
from lichen.store.maintenance.report import Progress


class ImportedBackup(Restored, frozen=True, kw_only=True):
    """The last record of an import with a backup. It can also be read as a record of progress."""

    stage: str = "restore"
    count: int = 1
    total: int = 1


class ImportIdentity(OwnStreamRequest[Progress | ImportedBackup]):
    """Restart as an existing identity, in place of one that has no message here.

    Streams the progress of the restore and last its result, or nothing if there is no backup.
    """

    METHOD = "lichen.importIdentity"

    secret: str
    """The text of a secret file."""
    backup: PathToRead = ""
    """The path of a backup to restore, or of a folder of backups. Empty for none."""
    has_words: bool = False
    """The owner has the recovery words, and need not check them before automatic backups."""
    replaces_guarded: bool = False
    """Also replace an identity that still waits for its feed, and so may have published."""

    @classmethod
    def parse(cls, args: Sequence[JsonValue]) -> Self:
        """Return the request for the first argument of a call. Raises ApiError, also for null."""
        return parse_members(first_object(args), cls, cls.METHOD)

    def _type_of(self, record: Mapping[str, JsonValue]) -> type[Progress | ImportedBackup]:
        return ImportedBackup if record.get("done") else Progress
