"""The requests and results of the methods for blobs that ssb-blobs lacks."""

from collections.abc import Sequence

from lichen.api.requests import Record
from lichen.api.requests.arguments import OptionsRequest, OptionsStreamRequest
from lichen.feed.boxes.hidden import Hidden
from lichen.feed.canonical import JsonValue
from lichen.feed.message import BlobId
from lichen.node.interface.requests import PathToRead


class AddFile(OptionsRequest[BlobId]):
    """Store a file as a blob, have peers fetch it, and return its id."""

    METHOD = "blobs.addFile"

    path: PathToRead


class PushBlob(OptionsRequest[bool]):
    """Have peers fetch a stored blob, and return true."""

    METHOD = "lichen.pushBlob"
    POSITIONAL = ("id",)

    id: str


class PinBlob(OptionsRequest[bool]):
    """Protect a blob from deletion by the quota, and return whether it is pinned."""

    METHOD = "blobs.pin"
    POSITIONAL = ("id",)

    id: str
    is_pinned: bool = True
    """``false`` unpins it."""

    @classmethod
    def options_in(cls, args: Sequence[JsonValue]) -> dict[str, JsonValue]:
        """Return the options, with ``isPinned`` true for every value except false."""
        options = super().options_in(args)
        return options | {"isPinned": options.get("isPinned") is not False}


class KindUsage(Record, frozen=True):
    """The number of blobs of one kind, and their bytes."""

    count: int
    size: int


class BlobUsage(Record, frozen=True):
    """The disk usage of blobs, in bytes."""

    quota: int
    total: int
    kinds: dict[str, KindUsage]
    """``followed``, ``near`` and ``others``, and the undeletable ``own``, ``pinned`` and
    ``private``."""


class BlobQuota(OptionsRequest[BlobUsage]):
    """Return the disk usage of blobs."""

    METHOD = "blobs.room"

    quota: int | None = None
    """First set the quota to this many bytes, and delete blobs to meet it."""


class AttachedFile(Record, Hidden, frozen=True):
    """A file that a message can link to."""

    link: str
    name: str
    type: str
    size: int
    markdown: str
    has_location: bool
    """Whether the file is a recording that contains a location."""


class AttachFile(OptionsRequest[AttachedFile]):
    """Store a file for a message. Peers get it once a message that links it is published.

    A picture is scaled down and loses its location and camera data.
    """

    METHOD = "blobs.attach"

    path: PathToRead
    private: bool = False
    """Encrypt the file."""
    description: str = ""
    """What a picture shows."""


class BlobRow(Record, frozen=True):
    """A stored blob, and its size in bytes."""

    id: BlobId
    size: int


class ListBlobs(OptionsStreamRequest[BlobId | BlobRow]):
    """Stream the ids of the stored blobs."""

    METHOD = "lichen.listBlobs"
    READS = "always"

    meta: bool = False
    """Stream ``{id, size}`` instead."""
