"""A message as a page shows it.

An ``Entry`` is read from the log once. Strangers wrote it: members of the wrong kind count as
absent, and surrogates that stand alone, which no page can carry, are U+FFFD.
"""

import msgspec

from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import normalize_channel
from lichen.feed.threads import (
    Mention,
    ThreadMessage,
    ThreadPosition,
    message_links,
    parse_mentions,
    parse_place,
)
from lichen.people.rules import believable_ms
from lichen.store.log import Stored
from lichen.store.log.values import Revised
from lichen.store.views.rows import decode_value
from lichen.text.excerpts import first_line


class Entry(msgspec.Struct, frozen=True):
    """One message, of any type. ``type`` is None and ``content`` empty where it is a closed box.

    ``text``, ``channel`` and ``mentions`` are those of a post, empty for other types.
    ``claimed_ms`` is the author's clock, ``received_ms`` this machine's; see ``shown_ms``.
    """

    key: MsgId
    feed: FeedId
    sequence: int
    received_no: int
    received_ms: float
    claimed_ms: float
    type: str | None
    text: str
    channel: str | None
    content: dict[str, JsonValue]
    is_private: bool
    place: ThreadPosition
    mentions: tuple[Mention, ...]
    stored: Stored
    change: str = ""
    """``edited`` or ``deleted`` if its author did that; the content is the current one."""

    @property
    def shown_ms(self) -> float:
        """Return the time to show: the claimed one, never later than received, never before SSB."""
        return believable_ms(self.claimed_ms, self.received_ms)

    @property
    def message(self) -> ThreadMessage:
        """Return what the order of a thread depends on."""
        return order_of(self.stored)


def order_of(stored: Stored) -> ThreadMessage:
    """Return what the order of a thread depends on, of a message that need not be read for it.

    No two messages of a log were received at the same time, so that the claimed one never decides.
    """
    return ThreadMessage(stored.key, message_links(stored.signed.data), stored.received_ms, 0.0)


def read_entry(stored: Stored, opened: dict[str, JsonValue] | None = None) -> Entry:
    """Read a message of the log for a page. ``opened``: its content, if it is private."""
    value = decode_value(stored.data)
    content, timestamp = value.get("content"), value.get("timestamp")
    members = content if isinstance(content, dict) else opened or {}
    kind = members.get("type")
    is_post = kind == "post"
    text = members.get("text") if is_post else None
    channel = members.get("channel") if is_post else None
    # In the order of the members: by their names it takes a tenth longer.
    return Entry(
        stored.key,
        stored.feed,
        stored.sequence,
        stored.received_no,
        stored.received_ms,
        float(timestamp) if isinstance(timestamp, int | float) else 0.0,
        kind if isinstance(kind, str) else None,
        text if isinstance(text, str) else "",
        normalize_channel(channel) if isinstance(channel, str) else None,
        members,
        members is not content,
        parse_place(members),
        parse_mentions(members["mentions"]) if is_post and "mentions" in members else (),
        stored,
        stored.change if isinstance(stored, Revised) else "",
    )


def title_of(entry: Entry) -> str:
    """Return a title for what an entry says: its own if it has one, else its first words.

    Where the author asks for care the title says that, and nothing of what it is asked for.
    """
    warning = entry.content.get("contentWarning")
    if isinstance(warning, str) and warning:
        return first_line(warning)
    title = entry.content.get("title")
    return first_line(title if isinstance(title, str) and not entry.text else entry.text)
