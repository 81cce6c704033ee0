"""The request and the reports of an import of messages.

``lichen import`` sends an ``ImportFile``, and ``service.py`` answers with a stream of reports, each
with the totals so far. The docstrings go into the API's reference.

A *JavaScript peer* is ssb-server or an app built on it, whose folder is usually ``~/.ssb``. Each
message names the hash of the one before it, so a later signature covers the earlier messages. An
import may therefore store these first, and leave their signatures to a background check, the
*audit*.
"""

from collections.abc import Mapping, Sequence
from typing import Self

from lichen.api.requests import OwnStreamRequest, Record
from lichen.api.requests.health import Pause
from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError
from lichen.node.interface.requests import PathToRead, members_in
from lichen.node.migration.findings import ImportNote, Rejection, UnreadableRange
from lichen.words import N_

VERIFY = ("chain", "all")
"""The values of ``ImportFile.verify``."""


class ImportReport(Record, frozen=True, kw_only=True):
    """The progress of an import, counted in messages."""

    read: int
    accepted: int
    """The messages that were new, and are stored."""
    duplicates: int
    """The messages that the log already had."""
    forks: int
    """How often a feed turned out to have two different messages at one position."""
    refused: int
    rejected: list[Rejection]
    """The first of the messages that ``refused`` counts, each with its reason."""
    unaudited: int
    """Messages in the log whose signatures are not verified yet."""
    cut: int
    """How often since the start the audit has truncated a feed at an invalid signature."""
    done: bool
    """True in the last report."""
    paused: Pause | None
    """In the last report, why publishing is paused, if it is."""


class FolderReport(ImportReport, frozen=True, kw_only=True):
    """The progress of importing the folder or the log of a JavaScript peer."""

    step: str
    """``messages`` or ``blobs``."""
    percent: int
    """How much of that step is done."""
    skipped: int
    """Messages in other formats, or that the old peer had fetched without their feed."""
    unreadable: list[UnreadableRange]
    """The damaged parts of the old logs, which were left out."""
    blobs: int
    """How many of the folder's blobs are stored here, including those that already were."""
    damaged_blobs: int
    """How many blobs were left out, because they cannot be read or do not match their id."""
    addresses: int
    """How many new addresses were saved."""
    notes: list[ImportNote]
    """Warnings for the owner."""


class ImportFile(OwnStreamRequest[ImportReport | FolderReport]):
    """Import a file of JSON messages, also gzipped, or the folder or log of a JavaScript peer."""

    METHOD = "lichen.importFile"

    path: PathToRead
    no_views: bool = False
    """Index the messages later."""
    wait_audit: bool = False
    """Wait until every signature is checked."""
    verify: str = "chain"
    """``chain`` leaves signatures that a later one covers to the audit.

    ``all`` checks every signature at once.
    """
    only_new: bool = False
    """Read only what a folder has gained since its import, instead of all of it again."""

    @classmethod
    def parse(cls, args: Sequence[JsonValue]) -> Self:
        """Return the request for the arguments of a call. Raises ApiError."""
        members = members_in(args, cls.POSITIONAL)
        # Null or an empty text means the default, too. An invalid value gets the error below.
        verify = members.get("verify") or "chain"
        if not isinstance(members.get("path"), str) or verify not in VERIFY:
            raise ApiError("usage", N_("{method} takes the path of a file.", method="importFile"))
        return super().parse([members | {"verify": verify}])

    def _type_of(self, record: Mapping[str, JsonValue]) -> type[ImportReport]:
        # The records are untagged JSON, and only the report of a folder has the member ``step``.
        return FolderReport if "step" in record else ImportReport
