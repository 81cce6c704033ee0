"""Records of ssb-db2 as JSON. They are in BIPF (github.com/ssbc/bipf-spec).

A value is a varint, which holds its length and in three low bits its type, and then its bytes.
Strings are UTF-8, so a lone surrogate was saved as U+FFFD: such a message is no longer valid.
"""

import re
import struct
from typing import Any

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
_END = b'"timestamp":%r,"hash":"sha256","content":%b,"signature":"%b"}'
_SEQUENCE_FIRST = b'{"previous":"%b","sequence":%d,"author":"%b",' + _END
_AUTHOR_FIRST = b'{"previous":"%b","author":"%b","sequence":%d,' + _END


def message_text(record: bytes) -> bytes | None:
    """Return the JSON of a record's message. Raises ValueError if the record is damaged.

    None: it is not a classic message, or was fetched without its feed.
    """
    try:
        usual = _match_usual(record)
        if usual is None:
            return _any_text(record)
        previous, sequence, author, author_first, sequence_last, time, content, signature = (
            usual.groups()
        )
        text, claimed = orjson.dumps(_values(content)[0]), _number(time)
    except (LookupError, TypeError, RecursionError, struct.error) as error:
        raise ValueError("the record is not BIPF") from error
    if author:
        return _SEQUENCE_FIRST % (previous, _integer(sequence)[0], author, claimed, text, signature)
    number = _integer(sequence_last)[0]
    return _AUTHOR_FIRST % (previous, author_first, number, claimed, text, signature)


def _any_text(record: bytes) -> bytes | None:
    (members,) = _values(record)
    if str(members["key"]).startswith("ssb:") or members.get("ooo"):
        return None
    return orjson.dumps(members["value"])


def _number(data: bytes) -> float:
    number: float = _double(data)[0]
    return int(number) if number.is_integer() and -_EXACT_MAX < number < _EXACT_MAX else number


def _values(data: bytes, is_object: bool = False) -> list[Any]:
    """Read values that follow each other; those of an object are names and members in turn."""
    values: list[Any] = []
    end, size = 0, len(data)
    while end < size:
        tag, start = data[end], end + 1
        if tag > 0x7F:  # a record has less than 64 KiB, so a tag has three bytes at most
            tag, start = tag - 0x80 + (data[start] << 7), start + 1
            if tag > 0x3FFF:
                tag, start = tag - 0x4000 + (data[start] << 14), start + 1
        kind, end = tag & 7, start + (tag >> 3)
        if kind == _STRING:
            values.append(data[start:end].decode())
        elif kind == _OBJECT:
            inner = iter(_values(data[start:end], True))
            values.append({name: next(inner, None) for name in inner})
        elif kind == _ATOM and is_object and data[start:end] == _UNDEFINED:
            values.pop()  # JSON leaves out such a member
        else:
            values.append(_READERS[kind](data[start:end]))
    if end != size:
        raise ValueError("a value is longer than what contains it")
    return values


_READERS: dict[int, Any] = {
    _BYTES: lambda data: {"type": "Buffer", "data": list(data)},
    _INTEGER: lambda data: _integer(data)[0],
    _DOUBLE: _number,
    _ARRAY: _values,
    _ATOM: _ATOMS.get,
}
