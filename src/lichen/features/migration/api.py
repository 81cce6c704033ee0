"""The request and the reports of an import."""

from collections.abc import Mapping, Sequence
from typing import Self

from msgspec import UNSET, UnsetType

from lichen.api.requests import OwnStreamRequest, Record
from lichen.api.requests.health import Pause
from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError
from lichen.node.interface.requests import PathToRead, members_in
from lichen.node.migration.findings import ImportNote, Rejection, UnreadableRange
from lichen.words import N_

VERIFY = ("chain", "all")


class ImportReport(Record, frozen=True, kw_only=True):
    """The progress of an import, counted in messages."""

    read: int
    accepted: int
    duplicates: int
    forks: int
    refused: int
    rejected: list[Rejection]
    """The first of those that ``refused`` counts."""
    unaudited: int
    """Messages in the log whose signatures are not verified yet."""
    cut: int
    """How often since the start the audit has truncated a feed at an invalid signature."""
    done: bool
    """True in the last report."""
    paused: Pause | UnsetType | None = UNSET
    """In the last report, why publishing is paused, if it is."""


class FolderReport(ImportReport, frozen=True, kw_only=True):
    """The progress of importing the folder or the log of a JavaScript peer."""

    step: str
    """``messages`` or ``blobs``."""
    percent: int
    """How much of that step is done."""
    skipped: int
    """Messages in other formats, or without their feed."""
    unreadable: list[UnreadableRange]
    blobs: int
    damaged_blobs: int
    addresses: int
    """How many new addresses were saved."""
    notes: list[ImportNote]


class ImportFile(OwnStreamRequest[ImportReport | FolderReport]):
    """Import a file of JSON messages, also gzipped, or the folder or log of a JavaScript peer."""

    METHOD = "lichen.importFile"

    path: PathToRead
    no_views: bool = False
    """Index the messages later."""
    wait_audit: bool = False
    """Wait until every signature is checked."""
    verify: str = "chain"
    """``chain``, or ``all`` to check every signature at once."""
    only_new: bool = False
    """Read only what a folder has gained since its import."""

    @classmethod
    def parse(cls, args: Sequence[JsonValue]) -> Self:
        """Return the request for the arguments of a call. Raises ApiError."""
        members = members_in(args, cls.POSITIONAL)
        verify = members.get("verify") or "chain"
        if not isinstance(members.get("path"), str) or verify not in VERIFY:
            raise ApiError("usage", N_("{method} takes the path of a file.", method="importFile"))
        return super().parse([members | {"verify": verify}])

    def _type_of(self, record: Mapping[str, JsonValue]) -> type[ImportReport]:
        return FolderReport if "step" in record else ImportReport
