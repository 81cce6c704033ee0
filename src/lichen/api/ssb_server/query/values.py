"""JSON values as JavaScript treats them: members, truth, comparison, and one order for all.

The rules are those of ECMAScript (ToBoolean, ToNumber, IsLessThan, IsStrictlyEqual). Members of
prototypes do not exist here.
"""

import math
import re
import struct
from collections.abc import Iterable
from typing import Final

import orjson

from lichen.feed.canonical import JsonValue, encode_compact, encode_number, parse_json

UNDEFINED: Final = object()
"""The value of a member that is absent."""

_DECIMAL = re.compile(r"[+-]?(?:Infinity|(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][+-]?\d+)?)", re.ASCII)
_RADIX = re.compile(r"0(?:x[0-9a-f]{1,200}|o[0-7]{1,200}|b[01]{1,200})", re.IGNORECASE)
_POSITION = re.compile(r"0|[1-9][0-9]{0,9}")
_TYPES = {str: "string", bool: "boolean", int: "number", float: "number", object: "undefined"}
_RANKS = {None: b"A", False: b"B", True: b"C", UNDEFINED: b"L"}
_INVERTED = bytes(range(255, -1, -1))
_pack_double = struct.Struct(">d").pack


def member(value: object, name: str) -> object:
    """Return ``value?.[name]``."""
    if isinstance(value, dict):
        return value.get(name, UNDEFINED)
    if isinstance(value, str | list):
        items = _units(value) if isinstance(value, str) else value
        if name == "length":
            return len(items)
        if _POSITION.fullmatch(name) and int(name) < len(items):
            return items[int(name)]
    return UNDEFINED


def at_path(value: object, path: Iterable[str]) -> object:
    """Return the value at the end of a path of names."""
    for name in path:
        value = value.get(name, UNDEFINED) if type(value) is dict else member(value, name)
    return value


def type_of(value: object) -> str:
    """Return ``typeof value``."""
    return _TYPES.get(type(value), "object")


def is_truthy(value: object) -> bool:
    """Return ``!!value``."""
    if not value:
        return isinstance(value, list | dict)
    return value is not UNDEFINED and not (type(value) is float and math.isnan(value))


def is_same(left: object, right: object) -> bool:
    """Return ``left === right`` for values parsed separately: lists and objects always differ."""
    return left == right and type_of(left) == type_of(right) and not isinstance(left, list | dict)


def to_text(value: object) -> str:
    """Return ``String(value)``."""
    if isinstance(value, str):
        return value
    if isinstance(value, list):
        return ",".join(
            "" if element in (None, UNDEFINED) else to_text(element) for element in value
        )
    if isinstance(value, dict):
        return "[object Object]"
    return "undefined" if value is UNDEFINED else encode_compact(to_json(value))


def to_number(value: object) -> float:
    """Return ``+value``."""
    if isinstance(value, int | float):
        return float(value)
    text = "" if value is None else to_text(value).strip()
    if _RADIX.fullmatch(text):
        return float(int(text, 0))
    return float(text or 0) if not text or _DECIMAL.fullmatch(text) else math.nan


def comparable(left: object, right: object) -> tuple[str, str] | tuple[float, float]:
    """Return what ``<`` compares: two texts if neither is a number, boolean or null."""
    if isinstance(left, (str, list, dict)) and isinstance(right, (str, list, dict)):
        return _units(to_text(left)), _units(to_text(right))
    return to_number(left), to_number(right)


def order_key(value: object) -> bytes:
    """Return bytes that sort as null, booleans, numbers, texts, objects, lists, undefined.

    No key is a prefix of another, so keys can be concatenated.
    """
    if isinstance(value, str):
        text = _units(value).replace("\1", "\1\2").replace("\0", "\1\1")
        return b"I%b\0" % text.encode("utf-8", "surrogatepass")
    if isinstance(value, (int, float)) and not isinstance(value, bool):
        return b"D" + inverted(_pack_double(value)) if value < 0 else b"F" + _pack_double(value + 0)
    if isinstance(value, list):
        return b"K%b\0" % b"".join(map(order_key, value))
    return b"J%b\0" % encode_value(value) if isinstance(value, dict) else _RANKS[value]


def inverted(key: bytes) -> bytes:
    """Return an order key that sorts in reverse."""
    return key.translate(_INVERTED)


def to_json(value: object) -> JsonValue:
    """Return a value as JSON keeps it: undefined is omitted from objects, and null elsewhere."""
    if isinstance(value, dict):
        return {name: to_json(part) for name, part in value.items() if part is not UNDEFINED}
    if isinstance(value, list):
        return [to_json(element) for element in value]
    return value if isinstance(value, str | int | float) else None


def encode_value(value: object) -> bytes:
    """Return a value as JSON text."""
    if isinstance(value, float):
        return encode_number(value).encode()
    try:
        return orjson.dumps(value)
    except TypeError:  # undefined, or a lone surrogate
        return encode_compact(to_json(value)).encode()


def decode_text(text: bytes) -> object:
    """Return the value of a JSON text, with its lone surrogates."""
    try:
        return orjson.loads(text)
    except orjson.JSONDecodeError:
        return parse_json(text)


def _units(text: str) -> str:
    """Return a text with one character for each UTF-16 unit."""
    if text.isascii():
        return text
    units = struct.iter_unpack(">H", text.encode("utf-16-be", "surrogatepass"))
    return "".join(chr(unit) for (unit,) in units)
