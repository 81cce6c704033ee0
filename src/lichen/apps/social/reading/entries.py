"""What stands at one place of a thread: a message, a gap, or a fold of hidden messages."""

import msgspec

from lichen.feed.message import FeedId, MsgId
from lichen.sdk.entries import Entry as Entry  # noqa: PLC0414 (released here)
from lichen.sdk.entries import order_of as order_of  # noqa: PLC0414 (released here)
from lichen.sdk.entries import read_entry as read_entry  # noqa: PLC0414 (released here)


class Gap(msgspec.Struct, frozen=True):
    """A message that others refer to and that is not in the log."""

    key: MsgId


class Hidden(msgspec.Struct, frozen=True):
    """Messages in a row that are not shown, for the viewer blocks who wrote them."""

    count: int
    feeds: tuple[FeedId, ...]


Item = Entry | Gap | Hidden
"""What stands at one place of a thread."""
