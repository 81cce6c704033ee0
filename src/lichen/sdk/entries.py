"""Messages decoded for display.

Content comes from strangers: members of the wrong type count as absent, and lone surrogates, which
no page can encode, become U+FFFD.
"""

import msgspec

from lichen.feed.canonical import JsonValue, parse_json
from lichen.feed.foreign import SHORT_POST, is_meant_private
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
from lichen.node.errors import ApiError
from lichen.node.interface.peer import Peer
from lichen.node.net.runs import encode_for_program
from lichen.people.rules import believable_ms
from lichen.sdk.checks import check_message_id
from lichen.store.log import Stored
from lichen.store.log.reader import Revised
from lichen.store.views.base import RevisionsView
from lichen.store.views.rows import decode_value
from lichen.text.chat import chat_words
from lichen.text.excerpts import first_line
from lichen.words import N_


class Entry(msgspec.Struct, frozen=True):
    """A decoded message of any type. If it is still encrypted, it has no ``type`` or ``content``.

    ``text``, ``channel`` and ``mentions`` are those of a post, also a short one of Oasis, and
    empty for other types.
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
    """``edited`` or ``deleted`` if its author changed it; ``content`` is the current version."""

    @property
    def author(self) -> FeedId:
        """The id of the feed that the message is in."""
        return self.feed

    @property
    def revision(self) -> Stored | None:
        """Return the message that has edited or deleted this public one."""
        return self.stored.by if isinstance(self.stored, Revised) else None

    @property
    def shown_ms(self) -> float:
        """Return the time to show: the claimed one, but not after receipt or before SSB existed."""
        return believable_ms(self.claimed_ms, self.received_ms)

    @property
    def message(self) -> ThreadMessage:
        """Return what is needed to sort this message into its thread."""
        # Times of receipt are unique within a log, so the claimed time is never needed.
        return ThreadMessage(
            self.key, message_links(self.stored.signed.data), self.received_ms, 0.0
        )


def read_entry(stored: Stored, opened: dict[str, JsonValue] | None = None) -> Entry:
    """Decode a stored message. For a private one, pass its decrypted content as ``opened``."""
    value = decode_value(stored.data)
    content = value.get("content")
    timestamp = value.get("timestamp")
    members = content if isinstance(content, dict) else opened or {}
    kind = members.get("type")
    is_post = kind in ("post", SHORT_POST)
    text = members.get("text") if is_post else None
    channel = members.get("channel") if is_post else None
    # Keyword arguments would take a tenth longer.
    return Entry(
        stored.key,
        stored.author,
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
    """Return the title of an entry, or else the first line of its text.

    An entry with a content warning is titled by the warning alone.
    """
    warning = entry.content.get("contentWarning")
    if isinstance(warning, str) and warning:
        return first_line(warning)
    if entry.is_private and entry.type == "post":
        return chat_words(entry.text)
    if is_meant_private(entry.content):
        return ""
    title = entry.content.get("title")
    return first_line(title if isinstance(title, str) and not entry.text else entry.text)


async def find_entry(peer: Peer, key: JsonValue) -> Entry:
    """Return the message with an id, with its edits applied. Raises ApiError if it is missing."""
    await peer.folded(RevisionsView.name)
    stored = peer.log.get(check_message_id(key))
    if stored is None:
        raise ApiError("not-found", N_("The message {id} is not available here.", id=str(key)))
    return read_entry(stored)


def message_json(peer: Peer, stored: Stored) -> dict[str, JsonValue]:
    """Return a stored message as ``{key, value, timestamp}``, for the result of a method."""
    message = parse_json(encode_for_program(peer.log, stored))
    assert isinstance(message, dict), "a message is an object"
    return message
