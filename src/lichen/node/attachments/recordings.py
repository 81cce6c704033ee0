"""Inspects audio and video containers for their tracks and for location data.

MP4, QuickTime and 3GP consist of boxes, each with a size and a name (ISO/IEC 14496-12). The box
``moov`` describes the recording and often comes last. Matroska lists its codecs near the start.
"""

import re

BOXES_MAX = 1000
"""Top-level boxes to inspect; ``moov`` is among the first few, or follows the samples."""
MATROSKA = b"\x1aE\xdf\xa3"

_FIRST_BOXES = frozenset({b"ftyp", b"moov", b"mdat", b"wide"})
_DESCRIBING = frozenset({b"moov", b"meta", b"udta", b"uuid"})
_HANDLER = re.compile(rb"hdlr.{8}(vide|soun)", re.DOTALL)
_CODEC = re.compile(rb"([AV])_(?:VP[89]|AV1|[A-Z]{3})")
_TRACKS = {b"vide": "video", b"V": "video", b"soun": "audio", b"A": "audio"}
_PLACE_IN_BOXES = re.compile(
    rb"\xa9xyz|\0\0..loci|location\.ISO6709|mdtalocation|GPSLatitude"
    rb"|\0\0..(?:gpmd|camm|gps )",  # the tracks of action cameras and dashboard cameras
    re.DOTALL,
)
_PLACE_IN_MATROSKA = re.compile(rb"\x45\xa3.{1,8}[A-Z_.]{0,30}LOCATION", re.DOTALL)


def is_container(data: bytes) -> bool:
    """Return whether a file is a container, whose inspection needs all of its bytes."""
    return data[4:8] in _FIRST_BOXES or data.startswith(MATROSKA)


def is_sound_only(data: bytes) -> bool:
    """Return whether a container has an audio track and no video track."""
    if data.startswith(MATROSKA):
        found = _CODEC.findall(data, 0, 4096)
    else:
        found = _HANDLER.findall(_description(data))
    return {_TRACKS[each] for each in found} == {"audio"}


def has_location(data: bytes) -> bool:
    """Return whether a recording contains location data."""
    if data.startswith(MATROSKA):
        return _PLACE_IN_MATROSKA.search(data) is not None
    return is_container(data) and _PLACE_IN_BOXES.search(_description(data)) is not None


def _description(data: bytes) -> bytes:
    """Return the metadata boxes of a recording. Its samples could match any pattern by chance."""
    found, start = [], 0
    for _ in range(BOXES_MAX):
        size = int.from_bytes(data[start : start + 4])
        if size == 1:  # a 64-bit size follows the name
            size = int.from_bytes(data[start + 8 : start + 16])
        end = start + size if size >= 8 else len(data)
        if data[start + 4 : start + 8] in _DESCRIBING:
            found.append(data[start:end])
        if end >= len(data):
            break
        start = end
    return b"".join(found)
