"""The request for the log as ``lichen log`` reads it. Options are named as in ssb-db."""

from collections.abc import Sequence

from lichen.api.requests import Number
from lichen.api.requests.arguments import OptionsStreamRequest
from lichen.feed.canonical import JsonValue
from lichen.node.interface.requests import Json


class LogStream(OptionsStreamRequest[Json], kw_only=True):
    """Stream the log in the order received. Bounds are times of receipt in ms."""

    METHOD = "lichen.createLogStream"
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
    gt: Number | None = None
    gte: Number | None = None
    lt: Number | None = None
    lte: Number | None = None
    type: str | None = None
    """Only messages of this content type."""
    author: str | None = None
    """Only messages of this feed."""

    @classmethod
    def options_in(cls, args: Sequence[JsonValue]) -> dict[str, JsonValue]:
        """Return the options, with ``private`` false for every value except true."""
        options = super().options_in(args)
        return options | {"private": options.get("private") is True}
