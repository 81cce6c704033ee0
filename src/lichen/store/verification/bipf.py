"""Conversion of ssb-db2 records from BIPF (github.com/ssbc/bipf-spec) to JSON.

A value is a varint, which holds its length and in three low bits its type, and then its bytes.
Strings are UTF-8, so a lone surrogate was saved as U+FFFD: such a message is no longer valid.
"""

import re
import struct
from typing import Any

import msgspec
import orjson

_STRING, _BYTES, _INTEGER, _DOUBLE, _ARRAY, _OBJECT, _ATOM = range(7)
_ATOMS = {b"": None, b"\0": False, b"\1": True}
_UNDEFINED = b"\2"
_EXACT_MAX = 2.0**53
_integer = struct.Struct("<i").unpack
_double = struct.Struct("<d").unpack

_TAG = rb"[\x80-\xff]{0,2}[\0-\x7f]"
_match_usual = re.compile(
    _TAG + rb"\x18key\xa0\x03%.{51}\x28value" + _TAG + rb"\x40previous\xa0\x03(.{52})"
    rb"(?:\x40sequence\x22(.{4})\x30author\xa8\x03(.{53})"
    rb"|\x30author\xa8\x03(.{53})\x40sequence\x22(.{4}))"
    rb"\x48timestamp\x43(.{8})\x20hash\x30sha256\x38content(.*)"
    rb"\x48signature\xa0\x06(.{100})\x48timestamp\x43.{8}",
    re.DOTALL,
).fullmatch
"""Nearly every record has this form. Most values of a message are outside its content."""
_CLASSIC_KEY = b"\x18key\xa0\x03%"
_TIME_NAME = b"\x48timestamp\x43"
_ERRORS = (LookupError, TypeError, ValueError, RecursionError, OverflowError, struct.error)
_END = b'"timestamp":%r,"hash":"sha256","content":%b,"signature":"%b"}'
_SEQUENCE_FIRST = b'{"previous":"%b","sequence":%d,"author":"%b",' + _END
_AUTHOR_FIRST = b'{"previous":"%b","author":"%b","sequence":%d,' + _END


class NotInFeed(msgspec.Struct, frozen=True):
    """A message that is not classic, or was fetched without its feed."""

    author: str = ""
    sequence: int = 0


def received_ms(record: bytes) -> float | NotInFeed | None:
    """Return the time of receipt of a record's message; None if the record is damaged.

    ``NotInFeed`` stands for a message that is not to be imported.
    """
    if record[-19:-8] == _TIME_NAME and _CLASSIC_KEY in record[:10]:
        return float(_double(record[-8:])[0])
    try:
        members = _parse(record)
        key = str(members["key"])
        value = members["value"]
        if key.startswith("ssb:") or key.endswith("-v1"):  # before URIs: %….bbmsg-v1
            return NotInFeed()
        if members.get("ooo"):
            return NotInFeed(str(value["author"]), int(value["sequence"]))
        return float(members.get("timestamp") or 0)
    except _ERRORS:
        return None


def message_text(record: bytes) -> bytes:
    """Return the JSON of a record's message, with ``null`` for what is damaged."""
    usual = _match_usual(record)
    try:
        text = _encode(_parse(usual[7]) if usual else _parse(record)["value"])
    except _ERRORS:
        text = b"null"
    if usual is None:
        return text
    previous, sequence, author, author_first, sequence_last, time, _, signature = usual.groups()
    (number,) = _integer(sequence or sequence_last)
    if author:
        return _SEQUENCE_FIRST % (previous, number, author, _number(time), text, signature)
    return _AUTHOR_FIRST % (previous, author_first, number, _number(time), text, signature)


def _parse(data: bytes) -> Any:
    (value,) = _members(data, data.decode("latin-1"), 0, len(data), False)
    return value


def _encode(value: object) -> bytes:
    text = orjson.dumps(value)
    return text if text.isascii() else text.decode().encode("latin-1")


def _number(data: bytes) -> float:
    number: float = _double(data)[0]
    return int(number) if number.is_integer() and -_EXACT_MAX < number < _EXACT_MAX else number


def _members(data: bytes, text: str, end: int, limit: int, is_object: bool) -> Any:
    """Read an object or array between two offsets.

    ``text`` has one character for each byte of ``data``. Cutting strings from it is faster than
    decoding each of them; ``_encode`` gives their bytes back.
    """
    members: Any = {} if is_object else []
    name: Any = None
    while end < limit:
        tag = data[end]
        start = end + 1
        if tag > 0x7F:  # a record has less than 64 KiB, so a tag has three bytes at most
            tag, start = tag - 0x80 + (data[start] << 7), start + 1
            if tag > 0x3FFF:
                tag, start = tag - 0x4000 + (data[start] << 14), start + 1
        kind = tag & 7
        end = start + (tag >> 3)
        if kind == _STRING:
            value = text[start:end]
        elif _ARRAY <= kind <= _OBJECT:
            value = _members(data, text, start, end, kind == _OBJECT)
        elif kind == _ATOM and is_object and data[start:end] == _UNDEFINED:
            name = None  # JSON leaves out such a member
            continue
        else:
            value = _READERS[kind](data[start:end])
        if not is_object:
            members.append(value)
        elif name is None:
            name = value
        else:
            members[name] = value
            name = None
    if end != limit:
        raise ValueError("a value is longer than what contains it")
    return members


_READERS: dict[int, Any] = {
    _BYTES: lambda data: {"type": "Buffer", "data": list(data)},
    _INTEGER: lambda data: _integer(data)[0],
    _DOUBLE: _number,
    _ATOM: _ATOMS.get,
}
