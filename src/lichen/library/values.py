"""Python values to and from the bodies of muxrpc frames."""

import json
import re
from collections.abc import Mapping
from typing import Any

import msgspec

from lichen.api.socket_client import decode_item
from lichen.feed.canonical import JsonError, JsonValue, encode_indented, encode_number
from lichen.feed.formats.classic_rules import measure
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import msg_id_from_bytes
from lichen.library.errors import AnswerError
from lichen.wire.events import BodyType
from lichen.wire.limits import FRAME_BYTES_MAX

Item = JsonValue | bytes
"""An answer, or an item of a stream, as the server sent it."""

_search_long_number = re.compile(r"[:,\[]-?[0-9]{16}").search


class Message(msgspec.Struct, frozen=True):
    """A message as the server reports it. Its signature is not verified again."""

    key: MsgId
    author: FeedId
    sequence: int
    previous: MsgId | None
    claimed_ms: float
    """The time claimed by the author. It can be wrong, and is 0 if it is not a number."""
    received_ms: float | None
    """When the server stored it; None if the server does not say."""
    content: Mapping[str, JsonValue]
    """Empty for a private message that was not decrypted."""
    is_private: bool
    value: Mapping[str, JsonValue]
    """The whole value, with the signature."""

    @property
    def type(self) -> str:
        """Return the type of the content; empty if it cannot be read."""
        content_type = self.content.get("type")
        return content_type if isinstance(content_type, str) else ""

    @property
    def text(self) -> str:
        """Return the text of the content; empty if it has none."""
        text = self.content.get("text")
        return text if isinstance(text, str) else ""


class _Envelope(msgspec.Struct):
    key: MsgId
    value: dict[str, Any]
    timestamp: float | None = None


class _Value(msgspec.Struct):
    author: FeedId
    sequence: int
    previous: MsgId | None
    timestamp: Any  # ssb-validate checks its type only in the first message of a feed
    content: Any
    private: bool = False
    meta: dict[str, Any] | None = None


def parse_message(item: Item) -> Message:
    """Parse ``{key, value, timestamp}`` or a bare value. Raises AnswerError."""
    if isinstance(item, dict) and "signature" in item:  # ssb-replicate's live messages are bare
        _, digest = measure(encode_indented(item).encode())
        item = {"key": msg_id_from_bytes(digest), "value": item}
    envelope = convert(item, _Envelope)
    value = convert(envelope.value, _Value)
    is_open = isinstance(value.content, dict)
    return Message(
        envelope.key,
        value.author,
        value.sequence,
        value.previous,
        value.timestamp if isinstance(value.timestamp, int | float) else 0,
        envelope.timestamp,
        value.content if is_open else {},
        not is_open or value.private or bool(value.meta and value.meta.get("private")),
        envelope.value,
    )


def convert[T](item: object, kind: type[T]) -> T:
    """Convert an item to a type. Raises AnswerError."""
    try:
        return msgspec.convert(item, kind)
    except msgspec.ValidationError as error:
        raise AnswerError(f"Unexpected answer from the server: {error}") from error


def parse_item(body: bytes, kind: BodyType) -> Item:
    """Parse the body of a frame. Raises AnswerError."""
    try:
        return body if kind is BodyType.BINARY else decode_item(body, kind)
    except JsonError as error:
        raise AnswerError(f"Unexpected answer from the server: {error}") from error


def encode_json(value: object) -> bytes:
    """Encode JSON, and reject what it cannot represent: a published mistake is permanent."""
    text = json.dumps(
        value, ensure_ascii=False, allow_nan=False, separators=(",", ":"), default=_plain
    )
    if _search_long_number(text):
        json.loads(text, parse_int=_refuse_rounding)
    return text.encode("utf-8", "backslashreplace")  # a lone surrogate becomes its JSON escape


def _refuse_rounding(digits: str) -> None:
    if encode_number(int(digits)) != digits:
        raise ValueError("Servers round integers beyond 2**53. Send this one as a string.")


def _plain(value: object) -> object:
    if not isinstance(value, Mapping):
        raise TypeError(f"JSON has no values of type {type(value).__name__}.")
    return dict(value)


def encode_item(item: object) -> tuple[bytes, BodyType]:
    """Encode the body of a frame: bytes unchanged, everything else as JSON."""
    if isinstance(item, bytes | bytearray | memoryview):
        body = bytes(item)
        kind = BodyType.BINARY
    else:
        body = encode_json(item)
        kind = BodyType.JSON
    if len(body) > FRAME_BYTES_MAX:
        raise ValueError(f"An item has at most {FRAME_BYTES_MAX} bytes; send it in parts.")
    return body, kind
