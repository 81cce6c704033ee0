"""Lossless packing of classic messages, for links on which every byte counts.

    flags(1) signature(64) time(0 to 8) content

The receiver knows author and sequence from the frame, and ``previous`` from its log, so none of
them is sent. The time is the difference from the previous message. Encrypted content and the
references in other content travel as raw bytes, and the rest is deflated with a frozen dictionary.
``docs/reference/radio.md`` specifies the format.

``unpack`` restores a text and proves nothing about it: its result is verified like any message.
"""

import math
import re
import struct
import zlib
from binascii import a2b_base64, b2a_base64
from typing import Final

import msgspec

from lichen.feed.canonical import encode_number
from lichen.feed.formats.classic import ClassicFormat
from lichen.feed.formats.classic_quick import SIGNATURE_FROM, SIGNATURE_TO
from lichen.feed.formats.classic_rules import TEXT_UNITS_MAX
from lichen.feed.message import FeedId, MsgId, Rejected
from lichen.feed.packing_dictionary import DICTIONARY
from lichen.feed.refs import KEY_PATTERN

TEXT_BYTES_MAX: Final = 3 * TEXT_UNITS_MAX
"""Bytes of an unpacked text, and of a packed message: a UTF-16 unit takes at most three."""
REFERENCES_MAX: Final = TEXT_UNITS_MAX // 52
"""References in one content; the shortest has 52 characters."""

# The flags. Bits 0 to 2 count the bytes of the time difference, or say that a double follows.
_TIME_BITS = 0x07
_TIME_AS_DOUBLE = 7
_AUTHOR_FIRST = 0x08
_FORM_BITS = 0xF0
_DEFLATED = 0x00
_BOX = 0x10
_BOX2 = 0x20
_WHOLE_TEXT = 0x30

_BOX_SUFFIXES = {_BOX: b".box", _BOX2: b".box2"}
_SIGNATURE_BYTES = 64
_KEY_BYTES = 32
_DOUBLE = struct.Struct(">d")

# JSON escapes all bytes below 0x20, so they are free to mark references. Marks 1 to 3 stand for
# a new reference of a kind. The others repeat the author, ``previous``, or an earlier reference.
_KINDS = {1: b"@%b.ed25519", 2: b"%%%b.sha256", 3: b"&%b.sha256"}
_KIND_BY_SIGIL = {layout[0]: mark for mark, layout in _KINDS.items()}
_REPEATS = range(4, 0x20)
_MARK = re.compile(rb"[\x00-\x1f]")
_REFERENCE = re.compile(rf"@{KEY_PATTERN}\.ed25519|[%&]{KEY_PATTERN}\.sha256".encode())

_LAYOUT = (
    b'{"previous":%b,%b,%b,"timestamp":%b,"hash":"sha256",'
    b'"content":%b,"signature":"%b.sig.ed25519"}'
)


class Previous(msgspec.Struct, frozen=True):
    """The message before a packed one: its id, and the time that its author claimed."""

    key: MsgId
    timestamp: float


def pack(data: bytes, previous: Previous | None) -> bytes:
    """Pack the stored text of a valid message; ``previous`` is None for the first of a feed.

    The result is unpacked again. If that gives another text, the whole text is deflated instead.
    """
    message = ClassicFormat().chain_text(data)
    if not isinstance(message, Rejected):
        time_flags, time = _pack_time(float(message.timestamp), previous)
        form, content = _pack_content(message.content, _known_references(message.author, previous))
        order = _AUTHOR_FIRST if data.find(b'"author"') < data.find(b'"sequence"') else 0
        signature = a2b_base64(message.data[SIGNATURE_FROM:SIGNATURE_TO])
        packed = bytes([time_flags | order | form]) + signature + time + content
        if unpack(packed, message.author, message.sequence, previous) == data:
            return packed
    return bytes([_WHOLE_TEXT]) + _deflate(data)


def unpack(packed: bytes, author: FeedId, sequence: int, previous: Previous | None) -> bytes | None:
    """Return the text of a packed message, unverified; None if the bytes are malformed."""
    if not 0 < len(packed) <= TEXT_BYTES_MAX:
        return None
    try:
        text = _unpack(packed, author, sequence, previous)
    except ValueError, OverflowError, zlib.error:
        return None
    return text if len(text) <= TEXT_BYTES_MAX else None


def _unpack(packed: bytes, author: FeedId, sequence: int, previous: Previous | None) -> bytes:
    flags = packed[0]
    if flags == _WHOLE_TEXT:
        text, rest = _inflate(packed[1:])
        if rest:
            raise ValueError("bytes follow the text")
        return text
    signature, rest = _take(packed[1:], _SIGNATURE_BYTES)
    timestamp, rest = _unpack_time(flags & _TIME_BITS, rest, previous)
    content = _unpack_content(flags & _FORM_BITS, rest, _known_references(author, previous))
    position_fields = [b'"sequence":%d' % sequence, b'"author":"%b"' % author.encode()]
    return _LAYOUT % (
        b"null" if previous is None else b'"%b"' % previous.key.encode(),
        *(reversed(position_fields) if flags & _AUTHOR_FIRST else position_fields),
        encode_number(timestamp).encode(),
        content,
        b2a_base64(signature, newline=False),
    )


def _pack_time(timestamp: float, previous: Previous | None) -> tuple[int, bytes]:
    difference = int(timestamp) - _base_time(previous)
    length = (difference.bit_length() + 7) // 8
    if timestamp.is_integer() and difference >= 0 and length < _TIME_AS_DOUBLE:
        return length, difference.to_bytes(length)
    return _TIME_AS_DOUBLE, _DOUBLE.pack(timestamp)


def _unpack_time(length: int, data: bytes, previous: Previous | None) -> tuple[float, bytes]:
    if length == _TIME_AS_DOUBLE:
        time, rest = _take(data, _DOUBLE.size)
        return _DOUBLE.unpack(time)[0], rest
    time, rest = _take(data, length)
    return _base_time(previous) + int.from_bytes(time), rest


def _base_time(previous: Previous | None) -> int:
    return 0 if previous is None else math.floor(previous.timestamp)


def _known_references(author: FeedId, previous: Previous | None) -> list[bytes]:
    """Return the ids that a receiver already knows: the author and the previous message."""
    return [author.encode(), b"" if previous is None else previous.key.encode()]


def _pack_content(content: bytes, known: list[bytes]) -> tuple[int, bytes]:
    for form, suffix in _BOX_SUFFIXES.items():
        if content.endswith(suffix + b'"') and content.count(b".") == 1:
            return form, a2b_base64(content[1 : content.index(b".")])
    keys = bytearray()

    def mark(match: re.Match[bytes]) -> bytes:
        reference = match[0]
        if reference in known[: len(_REPEATS)]:
            return bytes([_REPEATS[known.index(reference)]])
        known.append(reference)
        keys.extend(a2b_base64(reference[1:45]))
        return bytes([_KIND_BY_SIGIL[reference[0]]])

    return _DEFLATED, _deflate(_REFERENCE.sub(mark, content)) + keys


def _unpack_content(form: int, data: bytes, known: list[bytes]) -> bytes:
    if form in _BOX_SUFFIXES:
        return b'"%b%b"' % (b2a_base64(data, newline=False), _BOX_SUFFIXES[form])
    if form != _DEFLATED:
        raise ValueError("the form is unknown")
    marked, keys = _inflate(data)

    def restore(match: re.Match[bytes]) -> bytes:
        nonlocal keys
        mark = match[0][0]
        if mark in _KINDS:
            key, keys = _take(keys, _KEY_BYTES)
            known.append(_KINDS[mark] % b2a_base64(key, newline=False))
            return known[-1]
        index = _REPEATS.index(mark)
        if index >= len(known) or not known[index]:
            raise ValueError("a mark repeats no reference")
        return known[index]

    content, count = _MARK.subn(restore, marked, REFERENCES_MAX + 1)
    if count > REFERENCES_MAX or keys:
        raise ValueError("there are too many references")
    return content


def _deflate(text: bytes) -> bytes:
    deflater = zlib.compressobj(9, wbits=-zlib.MAX_WBITS, zdict=DICTIONARY)
    return deflater.compress(text) + deflater.flush()


def _inflate(data: bytes) -> tuple[bytes, bytes]:
    """Return the text of the deflate stream with which the data begins, and the bytes after it."""
    inflater = zlib.decompressobj(-zlib.MAX_WBITS, zdict=DICTIONARY)
    text = inflater.decompress(data, TEXT_BYTES_MAX)
    if not inflater.eof:
        raise ValueError("the stream is cut off or too long")
    return text, inflater.unused_data


def _take(data: bytes, count: int) -> tuple[bytes, bytes]:
    if len(data) < count:
        raise ValueError("the message is cut off")
    return data[:count], data[count:]
