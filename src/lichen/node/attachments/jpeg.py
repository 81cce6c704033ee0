"""Reduces a JPEG to what its decoder needs (ITU-T T.81, annex B).

Browsers show a file that is cut off or has damaged metadata, where Pillow gives up. So ``scaler``
gives Pillow only the tables and scans up to the first fault, properly ended. What follows the
picture, such as a depth map or the video of a motion photo, is dropped.

A JPEG is a series of *segments*. Each begins with a *marker*, FF and a byte for its kind, and two
bytes of length, so its payload begins at offset 4. The *frame* gives the size and the number of
colour *components*. A *scan* is followed by compressed pixels, which run up to the next marker. A
progressive picture has several scans that refine it; a *sequential* one has each component once.
"""

import re
from collections.abc import Iterator

SIGNATURE = b"\xff\xd8\xff"
_START = b"\xff\xd8"
_END = b"\xff\xd9"
_SCAN = 0xDA
_TABLES = frozenset(b"\xc4\xcc\xdb\xdd")
"""Huffman tables, arithmetic conditioning, quantisation tables and the restart interval."""
_SEQUENTIAL_FRAMES = frozenset(b"\xc0\xc1\xc3\xc9")
_FRAMES = _SEQUENTIAL_FRAMES | frozenset(b"\xc2\xca")
"""The sequential frames and the progressive ones."""
_METADATA = frozenset({*range(0xE0, 0xF0), 0xFE})
"""The application segments, and comments."""
_MARKER = re.compile(rb"\xff[\xc0-\xcf\xd8-\xfe]")
"""A marker that begins a segment or ends the picture. D0 to D7 occur within a scan's data."""
_INVALID_MARKER = re.compile(rb"\xff[\x01-\xbf]")
"""A reserved marker within a scan's data. It is replaced by FF 00, which means the byte FF."""
_COLOUR_SPACE = re.compile(rb"\xff\xe0..JFIF\0.{9}|\xff\xee..Adobe.{7}", re.DOTALL)
"""The two application segments that tell the decoder how the colours are encoded."""
_EXIF = b"Exif\0\0"
_PROFILE = b"ICC_PROFILE\0"


def split_jpeg(data: bytes) -> tuple[bytes, bytes, bytes]:
    """Return a JPEG without metadata, its EXIF data and its colour profile.

    The last two are empty if the file has none. The caller needs them to turn the picture upright,
    and to convert its colours.
    """
    needed = [_START]
    exif = b""
    profile = []
    components = None
    for marker, segment in _segments(data):
        if marker not in _METADATA or _COLOUR_SPACE.match(segment):
            needed.append(segment)
        elif segment.startswith(_EXIF, 4):
            exif = exif or segment[4:]
        elif segment.startswith(_PROFILE, 4):
            profile.append(segment[4 + len(_PROFILE) :])  # two bytes number the parts
        if marker in _SEQUENTIAL_FRAMES:
            components = segment[9:10]
        elif marker == _SCAN and segment[4:5] == components:
            break  # a sequential scan with all components holds the whole picture
    return b"".join([*needed, _END]), exif, b"".join(part[2:] for part in sorted(profile))


def _segments(data: bytes) -> Iterator[tuple[int, bytes]]:
    """Yield each marker's second byte with its segment. A scan includes its data.

    Stop at the end of the picture, or at a segment that is incomplete or out of place.
    """
    expected = _FRAMES | _TABLES | _METADATA | {_SCAN}
    start = _next_marker(data, len(_START))
    while start < len(data) and (marker := data[start + 1]) in expected:
        # The length counts its own two bytes, so a smaller one is damaged.
        end = start + 2 + max(int.from_bytes(data[start + 2 : start + 4]), 2)
        if end > len(data):
            return
        segment = data[start:end]
        start = _next_marker(data, end)
        if marker == _SCAN:
            segment += _INVALID_MARKER.sub(b"\xff\0", data[end:start])
            expected -= _FRAMES  # a frame after a scan belongs to another picture
        yield marker, segment


def _next_marker(data: bytes, start: int) -> int:
    """Return the offset of the next marker from ``start`` on, or the length of the data."""
    match = _MARKER.search(data, start)
    return match.start() if match else len(data)
