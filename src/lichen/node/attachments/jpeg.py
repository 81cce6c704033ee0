"""Reduces a JPEG to what its decoder needs (ITU-T T.81, annex B).

Browsers show a file that is cut off or has damaged metadata, where Pillow gives up. So Pillow gets
only the tables and scans up to the first fault, properly ended. What follows the picture, such as
a depth map or the video of a motion photo, is dropped.
"""

import re
from collections.abc import Iterator

SIGNATURE = b"\xff\xd8\xff"
_START = b"\xff\xd8"
_END = b"\xff\xd9"
_SCAN = 0xDA
_TABLES = frozenset(b"\xc4\xcc\xdb\xdd")
_SEQUENTIAL_FRAMES = frozenset(b"\xc0\xc1\xc3\xc9")
_FRAMES = _SEQUENTIAL_FRAMES | frozenset(b"\xc2\xca")
_METADATA = frozenset({*range(0xE0, 0xF0), 0xFE})
_MARKER = re.compile(rb"\xff[\xc0-\xcf\xd8-\xfe]")
_INVALID_MARKER = re.compile(rb"\xff[\x01-\xbf]")
_COLOUR_SPACE = re.compile(rb"\xff\xe0..JFIF\0.{9}|\xff\xee..Adobe.{7}", re.DOTALL)
_EXIF = b"Exif\0\0"
_PROFILE = b"ICC_PROFILE\0"


def split_jpeg(data: bytes) -> tuple[bytes, bytes, bytes]:
    """Return a JPEG without metadata, its EXIF data and its colour profile."""
    kept = [_START]
    exif = b""
    profile = []
    components = None
    for marker, segment in _segments(data):
        if marker not in _METADATA or _COLOUR_SPACE.match(segment):
            kept.append(segment)
        elif segment.startswith(_EXIF, 4):
            exif = exif or segment[4:]
        elif segment.startswith(_PROFILE, 4):
            profile.append(segment[4 + len(_PROFILE) :])  # two bytes number the parts
        if marker in _SEQUENTIAL_FRAMES:
            components = segment[9:10]
        elif marker == _SCAN and segment[4:5] == components:
            break  # this scan holds the whole picture
    return b"".join([*kept, _END]), exif, b"".join(part[2:] for part in sorted(profile))


def _segments(data: bytes) -> Iterator[tuple[int, bytes]]:
    """Yield the segments up to one that is incomplete or out of place. A scan includes its data."""
    expected = _FRAMES | _TABLES | _METADATA | {_SCAN}
    start = _next_marker(data, len(_START))
    while start < len(data) and (marker := data[start + 1]) in expected:
        end = start + 2 + max(int.from_bytes(data[start + 2 : start + 4]), 2)
        if end > len(data):
            return
        segment = data[start:end]
        start = _next_marker(data, end)
        if marker == _SCAN:
            segment += _INVALID_MARKER.sub(b"\xff\0", data[end:start])
            expected -= _FRAMES
        yield marker, segment


def _next_marker(data: bytes, start: int) -> int:
    found = _MARKER.search(data, start)
    return found.start() if found else len(data)
