"""The sizes that ``peer.storage`` reports. Commands read them, so this module imports no peer."""

import msgspec

from lichen.feed.message import FeedId


class FeedSize(msgspec.Struct, frozen=True, rename="camel"):
    """The size of a feed. ``is_limited``: the limit per feed has stopped it."""

    id: FeedId
    messages: int
    size: int = msgspec.field(name="bytes")
    is_limited: bool = False
    is_blocked: bool = False


class Space(msgspec.Struct, frozen=True, rename="camel"):
    """The size of log and views before and after; ``unused_bytes`` remain free inside the log."""

    bytes_before: int
    bytes_after: int
    unused_bytes: int
