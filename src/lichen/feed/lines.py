"""Parsing a log in JSON Lines, as other programs write it too.

A line is either ``{key, value, timestamp}`` or a bare message value. Blocks of lines are processed
without access to a log, so that another process can do it.
"""

from codecs import BOM_UTF8
from collections.abc import Callable
from typing import Final

import msgspec

from lichen.feed.canonical import encode_compact, parse_json
from lichen.feed.formats import FeedFormat
from lichen.feed.message import ChainedMessage, RawMessage, Reason, Rejected

LINE_BYTES_MAX: Final = 256 * 1024
"""A longer line cannot be a message; it is truncated and rejected."""


class _Line(msgspec.Struct, gc=False):
    key: str | None = None
    value: msgspec.Raw = msgspec.Raw()


_decode_line = msgspec.json.Decoder(_Line).decode


def chain_lines(
    block: bytes, feed_format: FeedFormat
) -> tuple[list[ChainedMessage | None], dict[int, str]]:
    """Check each line of a block, except for its signature and its position in the feed.

    None stands for a blank, unusual or invalid line; pass that to ``open_line``. The second result
    maps line numbers to the ids that the file claims wrongly.
    """
    messages: list[ChainedMessage | None] = []
    claimed: dict[int, str] = {}
    chain_text = feed_format.chain_text
    for line in block.split(b"\n"):
        message: ChainedMessage | None = None
        try:
            decoded = _decode_line(line)
        except ValueError, RecursionError:
            messages.append(None)
            continue
        if len(line) <= LINE_BYTES_MAX:
            chained = chain_text(bytes(decoded.value) or line.strip())
            if type(chained) is ChainedMessage:
                message = chained
                if decoded.key != message.key and decoded.key:
                    claimed[len(messages)] = decoded.key
        messages.append(message)
    return messages, claimed


def open_line(
    line: bytes, parse: Callable[[bytes], RawMessage | Rejected]
) -> tuple[RawMessage | Rejected, str | None] | None:
    """Parse one line into its message or rejection, and its claimed id. None if blank."""
    line = line.removeprefix(BOM_UTF8)  # left by concatenating files
    if not line.strip():
        return None
    if len(line) > LINE_BYTES_MAX:
        return Rejected(Reason.TOO_LONG), None
    try:
        line.decode()
    except UnicodeDecodeError:
        return Rejected(Reason.NOT_JSON), None
    try:
        decoded = _decode_line(line)
        data = bytes(decoded.value) or line.strip()
        key = decoded.key
    except ValueError, RecursionError:
        data, key = _open_odd_line(line)
    return parse(data), key


def _open_odd_line(line: bytes) -> tuple[bytes, str | None]:
    """Parse a line with a lone surrogate, which msgspec cannot read."""
    try:
        members = parse_json(line)
    except ValueError:
        return line, None
    if not isinstance(members, dict) or not isinstance(members.get("value"), dict):
        return line, None
    key = members.get("key")
    return encode_compact(members["value"]).encode(), key if isinstance(key, str) else None
