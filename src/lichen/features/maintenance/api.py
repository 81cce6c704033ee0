"""The requests and results of maintenance: check, repair, backup, rebuild and disk usage.

Commands send the requests, and ``service.py`` answers them. ``METHOD`` is a request's name in the
peer's local API, and its fields are the arguments. The docstrings go into the API's reference.

A long task streams its progress, and last its result, which has the member ``done``. The records
are untagged JSON, so ``_type_of`` tells a client which type to decode each as.

The *log* has all stored messages. *Views* are the tables that are built (*folded*) from it, and
*blobs* are files such as pictures. A *feed* is one author's chain of messages, and a *fork* two
different messages at one position of it. *Rooms* and *pubs* are servers, and a *host* runs the
peers of its members.

A ``Record`` sends its fields in camel case, None as null, and leaves out those that are ``UNSET``.
A command refuses a ``PathToWrite`` if the running peer reports another place at that path.
"""

from collections.abc import Mapping
from typing import Final, Literal

import msgspec
from msgspec import UNSET, UnsetType

from lichen.api.requests import OwnRequest, OwnStreamRequest, Record
from lichen.feed.canonical import JsonValue
from lichen.feed.message import BlobId, FeedId
from lichen.node.interface.disk_usage import FeedSize, Space
from lichen.node.interface.requests import Json, PathToWrite
from lichen.store.maintenance.manifest import Manifest
from lichen.store.maintenance.report import Progress, RepairResult, RestoredMembers
from lichen.store.maintenance.servers import RestoredServer

ASIDE: Final = "aside"
"""The ``stage`` by which a ``SteppingAside`` is told from a record of progress."""


class DamageRow(Record, frozen=True):
    """One finding of a check."""

    place: str
    """A database (``log``, ``local``, ``views``, ``private``), ``feed``, ``fork`` or ``blob``."""
    feed: FeedId | None
    sequence: int | None
    """The first invalid message of the feed, or null if the finding names none."""
    blob: BlobId | None
    words: str
    """What is wrong, in English."""
    phrase: Json
    """The same in a form that can be translated, or null."""


class CheckReport(Record, frozen=True):
    """How much a check examined, and what it found."""

    depth: str
    messages: int
    feeds: int
    signatures: int
    forks: int
    """How many stored proofs of a forked feed were examined."""
    blobs: int
    damages: list[DamageRow]
    omitted: int
    """How many more damages were found than are listed."""


class SteppingAside(Record, frozen=True):
    """The running peer closes its data folder for a repair.

    Only ``lichen fsck --heal`` has this record.
    """

    stage: Literal["aside"] = ASIDE


class Checked(Record, frozen=True, kw_only=True):
    """The last record of a check."""

    done: bool = True
    report: CheckReport
    healed: RepairResult | None
    """Null unless ``lichen fsck --heal`` has repaired something."""
    is_peer_back: bool | UnsetType = UNSET
    """Whether a peer that paused for the repair runs again. Absent if none paused."""


FsckRecord = Progress | SteppingAside | Checked


class Fsck(OwnStreamRequest[FsckRecord]):
    """Check the data folder."""

    METHOD = "lichen.fsck"

    depth: str = "chain"
    """``quick`` checks the files, and feeds for gaps.

    ``chain`` adds each message's text and id, and each feed's newest signature. ``full`` adds every
    signature.
    """
    blobs: bool | None = None
    """Whether to check blobs. By default only a full check does."""
    heal: bool = False
    """Repair the damage. A peer refuses this; run ``lichen fsck --heal`` instead."""

    def _type_of(self, record: Mapping[str, JsonValue]) -> type[FsckRecord]:
        if record.get("done"):
            return Checked
        return SteppingAside if record.get("stage") == ASIDE else Progress


class StepAside(OwnRequest[bool]):
    """Close the data folder while ``lichen fsck --heal`` repairs it, and return true.

    Refused unless a program holds the repair lock. The peer reopens the directory when that lock is
    released, which the system also does if the program dies.
    """

    METHOD = "lichen.stepAside"


class BackedUp(Record, frozen=True, kw_only=True):
    """The last record of a backup."""

    done: bool = True
    path: str
    manifest: Manifest


class BackUp(OwnStreamRequest[Progress | BackedUp]):
    """Write an unencrypted backup."""

    METHOD = "lichen.backup"

    path: PathToWrite
    """The absolute path of its folder."""
    with_secret: bool = False
    """Copy the secret key, too."""

    def _type_of(self, record: Mapping[str, JsonValue]) -> type[Progress | BackedUp]:
        return BackedUp if record.get("done") else Progress


class Restored(Record, frozen=True, kw_only=True):
    """The last record of a restore."""

    done: bool = True
    backup: str
    """The path of the backup."""
    directory: str
    """The path of the data folder."""
    secret: str
    """The path where the secret key belongs."""
    manifest: Manifest
    blobs_damaged: int
    """How many blobs of the backup were damaged, and left out."""
    blobs_missing: int
    """How many blobs the backup should have had, but lacked."""
    links_closed: int
    """How many friend links were revoked, since they may have been used after the backup."""
    members: RestoredMembers | UnsetType = UNSET
    """For a host, the members that came back, and how far the restore reaches."""
    messages_unread: int = 0
    """How many messages of a hosted member's backup lay in damaged or missing files."""
    server: RestoredServer | UnsetType = UNSET
    """For a room or a pub, the roles and invites that came back."""


class ViewRow(Record, frozen=True):
    """The progress of a view: ``folded`` of ``total`` messages."""

    name: str
    folded: int
    total: int
    rate: float
    """Messages per second."""
    # The explicit name keeps this member from becoming ``leftS`` in JSON.
    left_s: float | None = msgspec.field(name="left_s")
    """The estimated seconds left, if known."""
    title: str


class RebuildProgress(Record, frozen=True, omit_defaults=True):
    """The progress of a rebuild. Only the last record has ``done``."""

    views: list[ViewRow]
    done: bool = False


class Rebuild(OwnStreamRequest[RebuildProgress]):
    """Rebuild views from the log."""

    METHOD = "lichen.rebuild"

    views: tuple[str, ...] = ()
    """The names of the views. By default all are rebuilt."""


class DiskUsage(Record, frozen=True):
    """The disk usage of a peer, in bytes."""

    size: int = msgspec.field(name="bytes")
    """The size of the log and the views."""
    unused_bytes: int
    """The free space inside the log's file, which compacting would release."""
    feed_limit: int
    """The limit per feed; 0 means no limit."""
    limited_feeds: list[FeedId]
    """The feeds that have reached that limit, so that no more of them is fetched."""
    feeds: list[FeedSize]
    """The largest feeds."""


class GetDiskUsage(OwnRequest[DiskUsage]):
    """Return the disk usage."""

    METHOD = "lichen.storage"

    limit: int = 20
    """How many of the largest feeds to list."""


class LimitFeeds(OwnRequest[int], forbid_unknown_fields=True):
    """Return the limit per feed in bytes; 0 means no limit."""

    METHOD = "lichen.feedLimit"
    # Without ``bytes``, the method changes nothing, and so also works on a read-only data folder.
    # ``POSITIONAL`` lets a caller send the number alone, instead of an object.
    READS = "without arguments"
    POSITIONAL = ("bytes",)

    size: int | None = msgspec.field(name="bytes", default=None)
    """A limit to set first; 0 removes the limit."""


class Compact(OwnRequest[Space]):
    """Release unused space in the databases."""

    METHOD = "lichen.compact"
