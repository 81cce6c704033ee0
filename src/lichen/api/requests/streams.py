"""The requests for Lichen's variants of the message streams. Options are named as in ssb-db."""

from collections.abc import Sequence

from msgspec import UNSET, UnsetType

from lichen.api.requests import Number, Record
from lichen.api.requests.arguments import OptionsStreamRequest
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId, MsgId
from lichen.node.interface.requests import Json


class MessageStream(OptionsStreamRequest[Json], kw_only=True):
    """The options that all streams of messages have."""

    READS = "always"

    limit: int | None = None
    """The most items, old and new together; null or negative for all."""
    reverse: bool = False
    """Newest first. Ignored with ``live``."""
    live: bool = False
    """Continue with new messages as they arrive. There is no sync marker."""
    old: bool = True
    """Include the messages that are stored already."""
    keys: bool = True
    """Send ``{key, value, timestamp}``, with ``audited: false`` while the signature is not checked
    yet. False sends only the value."""
    values: bool = True
    """False sends only the key."""
    private: bool = False
    """Decrypt the messages that the owner can read. Only ``true`` does so."""

    @classmethod
    def options_in(cls, args: Sequence[JsonValue]) -> dict[str, JsonValue]:
        """Return the options, with ``private`` false for every value except true."""
        options = super().options_in(args)
        return options | {"private": options.get("private") is True}


class BoundedStream(MessageStream, kw_only=True):
    """A stream with a lower and an upper bound."""

    gt: Number | None = None
    gte: Number | None = None
    lt: Number | None = None
    lte: Number | None = None


class LogStream(BoundedStream):
    """Stream the log in the order received. Bounds are times of receipt in ms."""

    METHOD = "lichen.createLogStream"

    type: str | None = None
    """Only messages of this content type."""
    author: str | None = None
    """Only messages of this feed."""


class TypeStream(BoundedStream):
    """Stream the messages of one content type. Bounds are times of receipt in ms."""

    METHOD = "lichen.messagesByType"
    POSITIONAL = ("type",)

    type: str


class UserStream(BoundedStream):
    """Stream one feed in the order of its sequence. Bounds are sequences."""

    METHOD = "lichen.createUserStream"

    id: str


class HistoryStream(MessageStream):
    """Stream one feed from a sequence on, which is included."""

    METHOD = "lichen.createHistoryStream"
    POSITIONAL = ("id", "seq", "live")

    id: str
    seq: Number | None = None
    sequence: Number | None = None
    """Another name for ``seq``, which takes precedence."""


class LinkRow(Record, frozen=True):
    """A link to ``dest`` in the message ``key`` of the feed ``source``."""

    source: FeedId
    rel: str
    dest: str
    key: MsgId
    value: dict[str, Json] | UnsetType = UNSET
    """Only with ``values``."""
    audited: bool | UnsetType = UNSET
    """False while the signature is not checked yet, and absent afterwards."""


class LinkStream(OptionsStreamRequest[LinkRow]):
    """Stream the links to an id."""

    METHOD = "lichen.links"
    READS = "always"

    dest: str
    """A complete id."""
    source: str | None = None
    """Only links in this feed."""
    rel: str | None = None
    """Only links at this path of the content, such as ``vote.link``."""
    values: bool = False
    """Add the value of each message."""
    limit: int | None = None
    reverse: bool = False
