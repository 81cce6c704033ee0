"""The sizes of previews, and how a peer asks ``previewer`` for one.

A preview is a small copy of a picture, which a phone gets instead of the whole file. ``previews``
writes a ``REQUEST`` and the picture to the standard input of a ``previewer`` process, and reads an
``ANSWER`` and the preview. Both import this module, which does not load Pillow.
"""

from struct import Struct
from typing import NamedTuple


class PreviewSize(NamedTuple):
    """The area of a preview in pixels, and the bytes that it should fit into.

    The shape is that of the picture. ``bytes_max`` is a target, which a preview may exceed.
    """

    pixels_max: int
    bytes_max: int


PICTURE = PreviewSize(720 * 540, 64_000)
"""A picture on its own, at twice the width of a phone."""
TILE = PreviewSize(360 * 270, 16_000)
"""One of three pictures in a row."""
FACE = PreviewSize(192 * 192, 10_000)
"""An avatar beside a name, on the densest screen."""

REQUEST = Struct(">III")
"""The length of the picture that follows, and the fields of its ``PreviewSize``."""
ANSWER = Struct(">I")
"""The length of the preview that follows; 0 if there is none, and the whole picture is sent."""
