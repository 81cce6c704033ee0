"""EBT notes: one number per feed, with the sender's sequence and whether it wants more.

As in epidemic-broadcast-trees (``v3.js``), -1 means "I do not replicate this feed". Any other note
is ``sequence * 2``, plus 1 for "do not send it to me now". JavaScript shifts 32-bit integers, so a
sequence is at most 2^30 - 1. Input is untrusted: members that are not feed ids are skipped, and
values that are not integers are coerced as in JavaScript.
"""

import math
import re
from collections.abc import Mapping

import msgspec
import orjson

from lichen.feed.message import FeedId
from lichen.gossip.limits import NOTE_BYTES_MAX
from lichen.gossip.payloads import parse_json

NOTE_SEQUENCE_MAX = 2**30 - 1
"""The highest sequence that a note can carry."""

_INT32_MAX = 2**31 - 1
_match_decimal = re.compile(
    r"\s*([+-]?(?:[0-9]+\.?[0-9]*|\.[0-9]+)(?:[eE][+-]?[0-9]+)?)\s*"
).fullmatch
_decode_numbers = msgspec.json.Decoder(dict[str, int]).decode


class Note(msgspec.Struct, frozen=True):
    """A decoded note."""

    sequence: int
    replicates: bool
    receives: bool


def encode_note(sequence: int, *, receives: bool) -> int:
    """Encode a sequence and whether we want to receive more."""
    if sequence < 0:
        return -1
    sequence = min(sequence, NOTE_SEQUENCE_MAX)
    return sequence * 2 if receives else sequence * 2 + 1


def decode_note(value: object) -> Note:
    """Decode a note as JavaScript does. A value that is not an integer has sequence -1."""
    if type(value) is int and 0 <= value <= _INT32_MAX:
        return Note(value >> 1, True, not value & 1)
    number = _to_number(value)
    bits = _to_int32(number)
    is_whole = type(value) in (int, float) and number.is_integer()
    return Note(
        sequence=bits >> 1 if is_whole else -1,
        replicates=not (is_whole and number == -1),
        receives=not bits & 1,
    )


def _to_number(value: object) -> float:
    """Coerce a JSON value to a number as JavaScript does, with 0 for NaN."""
    if isinstance(value, list) and len(value) == 1 and not isinstance(value[0], bool):
        return _to_number(value[0])
    if isinstance(value, str):
        match = _match_decimal(value)
        value = float(match[1]) if match is not None else 0
    try:
        return float(value) if isinstance(value, int | float) else 0.0
    except OverflowError:
        return 0.0


def _to_int32(number: float) -> int:
    """Return the 32 bits that JavaScript shifts and masks."""
    whole = int(number) if math.isfinite(number) else 0
    return (whole + 2**31) % 2**32 - 2**31


def parse_notes(item: bytes) -> Mapping[str, object] | None:
    """Parse an object of notes, which may be wrapped in ``clock``; None if it is invalid."""
    if len(item) > NOTE_BYTES_MAX:
        return None
    try:
        return _decode_numbers(item)
    except msgspec.DecodeError, UnicodeDecodeError:
        pass
    value = parse_json(item)
    if isinstance(value, dict) and isinstance(value.get("clock"), dict):
        value = value["clock"]
    return value if isinstance(value, dict) else None


def encode_notes(notes: Mapping[FeedId, int]) -> bytes:
    """Return the object of notes as compact JSON."""
    return orjson.dumps(notes)


def looks_like_notes(item: bytes) -> bool:
    """Return whether an item is certainly not a message, by its first bytes alone.

    No message of either member order begins with a feed id or is empty.
    """
    return item.startswith((b'{"@', b"{}", b'{"clock":'))
