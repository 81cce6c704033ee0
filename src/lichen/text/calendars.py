"""Values and lines of iCalendar (RFC 5545)."""

import datetime as dt
import re

from lichen.words import moment_at

LINE_BYTES_MAX = 75
"""Longer lines are folded (section 3.1)."""
_ESCAPES = str.maketrans({"\\": "\\\\", ";": "\\;", ",": "\\,"})
_CONTROLS = re.compile(r"[\x00-\x08\x0a-\x1f\x7f-\x9f]")


def encode_time(epoch_ms: float) -> str:
    """Return a time in UTC."""
    return f"{moment_at(epoch_ms // 1000, dt.UTC):%Y%m%dT%H%M%SZ}"


def encode_text(text: str) -> str:
    """Return a text as the value of one property, whatever line breaks it has."""
    return _CONTROLS.sub("", "\\n".join(text.translate(_ESCAPES).splitlines()))


def encode_line(line: str) -> str:
    """Return a line with its terminator, folded between characters."""
    pieces = []
    start = 0
    width = LINE_BYTES_MAX - 1  # each continuation starts with a space
    while start < len(line):
        pieces.append(line[start : start + width].encode()[:width].decode(errors="ignore"))
        start += len(pieces[-1])
    return "\r\n ".join(pieces) + "\r\n"
