"""The sizes that ``peer.storage`` reports. Commands read them, so this module imports no peer."""

import msgspec

from lichen.feed.message import FeedId


class FeedSize(msgspec.Struct, frozen=True, rename="camel"):
    """How much of one feed is stored here."""

    id: FeedId
    messages: int
    """The number of stored messages."""
    size: int = msgspec.field(name="bytes")
    """The size of the stored messages in bytes."""
    is_limited: bool = False
    """The feed has reached the size limit per feed, and is not fetched further."""
    is_blocked: bool = False
    """The owner blocks the feed."""


class Space(msgspec.Struct, frozen=True, rename="camel"):
    """The size on disk of the log and its views, before and after a removal or compaction."""

    bytes_before: int
    bytes_after: int
    unused_bytes: int
    """The free pages that remain inside the log's file, which a compaction would give back."""
