"""The frames that stations broadcast, as specified in docs/reference/radio.md.

    frame  length(1) kind and version(1) station(2) body, padded to 15 bytes
    HEADS  { tag(4) varint(2 * sequence + asks) [count(1) varint(parts held)...] }...
    PART   tag(4) varint(sequence) index(1) count(1) up to 190 bytes of a packed message
    NEWS   tag(4) varint(sequence) a whole packed message

Nothing in a frame is authenticated. Only the signature of a complete message proves anything.
"""

from collections.abc import Iterable
from hashlib import sha256

import msgspec

from lichen.feed.message import FeedId
from lichen.feed.refs import feed_key_bytes

VERSION = 1
HEADS = 1
PART = 2
NEWS = 3
TAG_BYTES = 4
HEADER_BYTES = 4
FRAME_BYTES_MIN = 15
"""Modems made for AX.25 drop anything shorter than its addresses."""
PART_BYTES = 190
FRAME_BYTES_MAX = HEADER_BYTES + TAG_BYTES + 5 + 2 + PART_BYTES
"""The longest frame. With a call sign it still fits the 255 bytes of a LoRa packet."""
PARTS_MAX = 140
"""Parts of one message: enough for the longest valid one, even if it does not compress."""
SEQUENCE_MAX = 2**31 - 1
WINDOW = 8
"""How many messages after its head a station asks for, and keeps parts of."""
COMPLETE = -1
"""The bit mask of a message of which all parts are held, however many they are."""


class Head(msgspec.Struct, frozen=True):
    """How far a station has a feed.

    If it asks for more, ``held`` has bit masks of the parts that it has of the next messages.
    """

    tag: bytes
    sequence: int
    held: tuple[int, ...] | None = None


class Part(msgspec.Struct, frozen=True):
    """A piece of a packed message. News is a new message of one part, which receivers repeat."""

    tag: bytes
    sequence: int
    index: int
    count: int
    data: bytes
    is_news: bool = False


class Frame(msgspec.Struct, frozen=True):
    """A received frame."""

    station: int
    body: Part | tuple[Head, ...]


def tag_of(feed: FeedId) -> bytes:
    """Return what stands for a feed on air."""
    return sha256(feed_key_bytes(feed)).digest()[:TAG_BYTES]


def split(packed: bytes) -> list[bytes]:
    """Cut a packed message into parts."""
    return [packed[at : at + PART_BYTES] for at in range(0, len(packed), PART_BYTES)]


def encode_part(station: int, part: Part) -> bytes:
    """Return the frame for a part."""
    kind, position = (NEWS, b"") if part.is_news else (PART, bytes((part.index, part.count)))
    return _frame(kind, station, part.tag + _varint(part.sequence) + position + part.data)


def encode_heads(station: int, heads: Iterable[Head]) -> tuple[bytes, int]:
    """Return a frame with the first heads, as many as fit, and their number."""
    body = b""
    count = 0
    for head in heads:
        entry = head.tag + _varint(2 * head.sequence + (head.held is not None))
        if head.held is not None:
            masks = (1 if mask == COMPLETE else 2 * mask for mask in head.held)
            entry += bytes((len(head.held),)) + b"".join(map(_varint, masks))
        if HEADER_BYTES + len(body) + len(entry) > FRAME_BYTES_MAX:
            break
        body, count = body + entry, count + 1
    return _frame(HEADS, station, body), count


def parse_frame(data: bytes) -> Frame | None:
    """Parse a frame; return None for noise, and for other protocols and versions."""
    length = data[0] if data else 0
    if not HEADER_BYTES < length <= FRAME_BYTES_MAX or len(data) != max(length, FRAME_BYTES_MIN):
        return None
    kind, version = divmod(data[1], 16)
    if version != VERSION or kind not in {HEADS, PART, NEWS}:
        return None
    reader = _Reader(data[HEADER_BYTES:length])
    try:
        body = reader.heads() if kind == HEADS else reader.part(is_news=kind == NEWS)
    except ValueError:
        return None
    return Frame(int.from_bytes(data[2:HEADER_BYTES]), body)


def _frame(kind: int, station: int, body: bytes) -> bytes:
    header = bytes((HEADER_BYTES + len(body), 16 * kind + VERSION)) + station.to_bytes(2)
    return (header + body).ljust(FRAME_BYTES_MIN, b"\0")


def _varint(number: int) -> bytes:
    rest, low = divmod(number, 128)
    return bytes((128 + low,)) + _varint(rest) if rest else bytes((low,))


class _Reader:
    """Reads the body of a frame. Raises ValueError if it is cut off or a number is out of range."""

    __slots__ = ("_rest",)

    def __init__(self, body: bytes) -> None:
        self._rest = body

    def heads(self) -> tuple[Head, ...]:
        heads = []
        while self._rest:
            tag = self._take(TAG_BYTES)
            sequence, asks = divmod(self._number(2 * SEQUENCE_MAX + 1), 2)
            held = tuple(self._mask() for _ in range(self._number(WINDOW))) if asks else None
            heads.append(Head(tag, sequence, held))
        return tuple(heads)

    def part(self, *, is_news: bool) -> Part:
        tag = self._take(TAG_BYTES)
        sequence = self._number(SEQUENCE_MAX)
        index, count = (0, 1) if is_news else self._take(2)
        size_min = 1 if index == count - 1 else PART_BYTES
        if not (sequence and index < count <= PARTS_MAX):
            raise ValueError("no such part")
        if not size_min <= len(self._rest) <= PART_BYTES:
            raise ValueError("a part of the wrong size")
        return Part(tag, sequence, index, count, self._rest, is_news)

    def _mask(self) -> int:
        mask, is_complete = divmod(self._number(2 ** (PARTS_MAX + 1) - 1), 2)
        return COMPLETE if is_complete else mask

    def _number(self, highest: int) -> int:
        number = 0
        shift = 0
        byte = 128
        while byte & 128:
            (byte,) = self._take(1)
            number, shift = number | (byte & 127) << shift, shift + 7
        if number > highest:
            raise ValueError("a number out of range")
        return number

    def _take(self, count: int) -> bytes:
        taken, self._rest = self._rest[:count], self._rest[count:]
        if len(taken) < count:
            raise ValueError("cut off")
        return taken
