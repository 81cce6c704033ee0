"""Detects the type of a file from its bytes, never from its name or a claimed type.

Browsers show pictures, audio and video; everything else is a download. SVG is not treated as a
picture, because it can contain scripts.

MP4, QuickTime and 3GP consist of boxes, each with a size and a name (ISO/IEC 14496-12). The box
``moov`` describes the recording and often comes last. Matroska lists its codecs near the start.
"""

import re
import struct
from contextlib import suppress

OTHER = "application/octet-stream"
PDF = "application/pdf"
TOO_LARGE = 4  # not 3: that is the code of an abort on Windows
"""The scaler's exit code for a picture beyond its limits; any other failure: it is unreadable."""
FIRST_BYTES = 4096
"""Enough to detect a file's type, except whether a container holds audio or video."""
TALL_RATIO_MIN = 2.5
"""The height-to-width ratio above which a picture is scrolled, like a full-page screenshot."""
TALL_PIXELS_MIN = 640
"""A picture below this height is shown at its own size."""
RARELY_PLAYED = frozenset({"audio/amr", "audio/3gpp", "audio/aiff", "audio/x-caf"})
"""Audio types that only some browsers play."""

_SIGNATURES = (
    (b"\x89PNG\r\n\x1a\n", 0, "image/png"),
    (b"\xff\xd8\xff", 0, "image/jpeg"),
    (b"GIF8", 0, "image/gif"),
    (b"WEBP", 8, "image/webp"),
    (b"ID3", 0, "audio/mpeg"),
    (b"fLaC", 0, "audio/flac"),
    (b"WAVE", 8, "audio/wav"),
    (b"#!AMR", 0, "audio/amr"),
    (b"caff\0\x01", 0, "audio/x-caf"),
    (b"AIFFCOMM", 8, "audio/aiff"),
    (b"AIFCFVER", 8, "audio/aiff"),
    (b"%PDF-", 0, PDF),
    (b"PK\x03\x04", 0, "application/zip"),
)
_FRAMES = {
    **dict.fromkeys(b"\xfb\xfa\xf3\xf2\xe3\xe2", "audio/mpeg"),
    **dict.fromkeys(b"\xf0\xf1\xf8\xf9", "audio/aac"),
}
"""The second byte of untagged audio: MP3 of MPEG 1, 2 and 2.5, and AAC in ADTS."""
_BRANDS = {b"avif": "image/avif", b"avis": "image/avif", b"M4A ": "audio/mp4", b"M4B ": "audio/mp4"}
"""Media types by ``ftyp`` brand. Other brands are classified by their tracks."""
HEIF_BRANDS = frozenset({b"heic", b"heix", b"heim", b"heis", b"hevc", b"hevx", b"mif1", b"msf1"})
"""The brands of HEIC, which phones produce and browsers do not show."""
_UNSUPPORTED = (
    (b"\xff\x0a", "JPEG XL"),
    (b"\0\0\0\x0cJXL ", "JPEG XL"),
    (b"\0\0\0\x0cjP  ", "JPEG 2000"),
    (b"8BPS", "PSD"),
)
_TIFF = (b"II*\0", b"MM\0*", b"II+\0", b"MM\0+")
_JPEG_FRAMES = frozenset(b"\xc0\xc1\xc2")

BOXES_MAX = 1000
"""Top-level boxes to inspect; ``moov`` is among the first few, or follows the samples."""
MATROSKA = b"\x1aE\xdf\xa3"

_FIRST_BOXES = frozenset({b"ftyp", b"moov", b"mdat", b"wide"})
_METADATA_BOXES = frozenset({b"moov", b"meta", b"udta", b"uuid"})
_HANDLER = re.compile(rb"hdlr.{8}(vide|soun)", re.DOTALL)
_CODEC = re.compile(rb"([AV])_(?:VP[89]|AV1|[A-Z]{3})")
_TRACKS = {b"vide": "video", b"V": "video", b"soun": "audio", b"A": "audio"}
_LOCATION_IN_BOXES = re.compile(
    rb"\xa9xyz|\0\0..loci|location\.ISO6709|mdtalocation|GPSLatitude"
    rb"|\0\0..(?:gpmd|camm|gps )",  # the tracks of action cameras and dashboard cameras
    re.DOTALL,
)
_LOCATION_IN_MATROSKA = re.compile(rb"\x45\xa3.{1,8}[A-Z_.]{0,30}LOCATION", re.DOTALL)


def media_type(data: bytes) -> str:
    """Return the media type of a file from its first bytes."""
    for signature, offset, kind in _SIGNATURES:
        if data[offset : offset + len(signature)] == signature:
            return kind
    if data[4:8] == b"ftyp":
        return _type_of_boxes(data)
    if data[:1] == b"\xff" and len(data) > 1 and data[1] in _FRAMES:
        return _FRAMES[data[1]]
    if data[:4] == b"OggS":
        return "video/ogg" if b"theora" in data[:FIRST_BYTES] else "audio/ogg"
    if data.startswith(MATROSKA):
        return "audio/webm" if is_sound_only(data) else "video/webm"
    return OTHER


def _type_of_boxes(data: bytes) -> str:
    brand = data[8:12]
    if brand in HEIF_BRANDS or brand in _BRANDS:
        return _BRANDS.get(brand, OTHER)
    if is_sound_only(data):
        return "audio/3gpp" if brand.startswith(b"3g") else "audio/mp4"
    return "video/quicktime" if brand == b"qt  " else "video/mp4"


def is_tall(data: bytes) -> bool:
    """Return whether a PNG or JPEG is too tall to be shown at once, from its first bytes."""
    width = height = 0
    with suppress(struct.error):
        if data.startswith(b"\x89PNG"):
            width, height = struct.unpack_from(">II", data, 16)
        elif data.startswith(b"\xff\xd8"):
            height, width = struct.unpack_from(">HH", data, _jpeg_frame(data[:FIRST_BYTES]) + 5)
    return height > max(TALL_RATIO_MIN * width, TALL_PIXELS_MIN)


def _jpeg_frame(data: bytes) -> int:
    """Return the offset of the frame header. Raises ``struct.error`` if there is none."""
    start = 2
    while (segment := struct.unpack_from(">xBH", data, start))[0] not in _JPEG_FRAMES:
        start += 2 + segment[1]
    return start


def is_picture(data: bytes) -> bool:
    """Return whether a file is a picture that the scaler can read."""
    # BMP, TIFF and HEIC count, although few browsers show them. A text can begin with BM, too.
    is_bmp = data[:2] == b"BM" and data[6:10] == bytes(4)
    is_converted = is_bmp or data.startswith(_TIFF) or is_heic(data)
    return is_converted or media_type(data).startswith("image/")


def is_heic(data: bytes) -> bool:
    """Return whether a file is a picture in the format HEIC."""
    return data[4:8] == b"ftyp" and data[8:12] in HEIF_BRANDS


def unsupported_format(data: bytes) -> str:
    """Return the name of a picture format that neither Pillow nor browsers read, else ""."""
    if is_heic(data):
        return "HEIC"
    return next((name for signature, name in _UNSUPPORTED if data.startswith(signature)), "")


def is_shown(kind: str) -> bool:
    """Return whether browsers show or play a media type inline."""
    return kind.partition("/")[0] in {"image", "audio", "video"}


def is_container(data: bytes) -> bool:
    """Return whether a file is a container, whose inspection needs all of its bytes."""
    return data[4:8] in _FIRST_BOXES or data.startswith(MATROSKA)


def is_sound_only(data: bytes) -> bool:
    """Return whether a container has an audio track and no video track."""
    if data.startswith(MATROSKA):
        track_codes = _CODEC.findall(data, 0, 4096)
    else:
        track_codes = _HANDLER.findall(_metadata(data))
    return {_TRACKS[code] for code in track_codes} == {"audio"}


def has_location(data: bytes) -> bool:
    """Return whether a recording contains location data."""
    if data.startswith(MATROSKA):
        return _LOCATION_IN_MATROSKA.search(data) is not None
    return is_container(data) and _LOCATION_IN_BOXES.search(_metadata(data)) is not None


def _metadata(data: bytes) -> bytes:
    """Return the metadata boxes of a recording. Its samples could match any pattern by chance."""
    boxes = []
    start = 0
    for _ in range(BOXES_MAX):
        size = int.from_bytes(data[start : start + 4])
        if size == 1:  # a 64-bit size follows the name
            size = int.from_bytes(data[start + 8 : start + 16])
        end = start + size if size >= 8 else len(data)
        if data[start + 4 : start + 8] in _METADATA_BOXES:
            boxes.append(data[start:end])
        if end >= len(data):
            break
        start = end
    return b"".join(boxes)
