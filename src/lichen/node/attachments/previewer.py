"""The program that makes previews, one after another, until its standard input ends.

A preview is a small copy of a picture for a phone. ``previews`` starts this program with limited
memory and time, so that a malicious picture ends it and not the peer. Each request is a ``REQUEST``
header and a picture, and each answer an ``ANSWER`` header and a preview. After an empty answer, the
peer sends the whole picture.
"""

import os
import sys
from contextlib import suppress

from PIL import Image

from lichen.node.attachments import scaler
from lichen.node.attachments.preview_sizes import ANSWER, PICTURE, REQUEST, PreviewSize

QUALITIES = (75, 60, 45)
"""Tried in turn, until a preview is small enough. If none is, the last one is used."""
TALL_WIDTH_MAX = 720
"""A tall picture, such as a long screenshot, is read in the page, so only its width is limited.

That applies to the size ``PICTURE``, not to tiles and avatars.
"""


def make_preview(data: bytes, size: PreviewSize) -> bytes:
    """Return a picture's preview, or no bytes if it is animated or would not become smaller.

    Raises ``scaler.PictureTooLargeError``, or Pillow's errors for an unreadable file.
    """
    with scaler.open_picture(data, scaler.KINDS) as opened:
        if scaler.is_animated(opened):
            return b""
        if size == PICTURE and scaler.is_tall(opened):
            scale = TALL_WIDTH_MAX / min(opened.size)
        else:
            scale = (size.pixels_max / (opened.width * opened.height)) ** 0.5
        small = scaler.scale_down(opened, scale)
    # A tall preview can have more pixels than ``size``, and gets more bytes in proportion.
    bytes_max = size.bytes_max * max(small.width * small.height / size.pixels_max, 1)
    for quality in QUALITIES:
        preview = _encode(small, quality)
        if len(preview) <= bytes_max:
            break
    return preview if len(preview) < len(data) else b""


def _encode(small: Image.Image, quality: int) -> bytes:
    if scaler.is_transparent(small):  # JPEG has no transparency
        return scaler.save(small, "WEBP", quality=quality, method=2)
    return scaler.save(small.convert("RGB"), "JPEG", quality=quality, optimize=True)


def _main() -> None:
    with open(os.devnull, "wb") as nowhere:  # noqa: PTH123 (no path on Windows)
        os.dup2(nowhere.fileno(), sys.stderr.fileno())  # warnings would fill the unread pipe
    while header := sys.stdin.buffer.read(REQUEST.size):
        length, *size = REQUEST.unpack(header)
        data = sys.stdin.buffer.read(length)
        preview = b""
        with suppress(Exception):  # the browser may still be able to show the whole picture
            preview = make_preview(data, PreviewSize(*size))
        sys.stdout.buffer.write(ANSWER.pack(len(preview)) + preview)
        sys.stdout.buffer.flush()


if __name__ == "__main__":
    _main()
