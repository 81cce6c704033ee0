"""Generated avatars: a lichen drawn from each key, to tell people apart at a glance.

Each major trait comes from one byte of the key, so two keys differ in ways that can be described:
the leafy gold one with nine lobes. A hash of the key adds small irregularities. A face is a visual
aid and proves nothing: an attacker can search for keys that look alike.
"""

import math
from functools import lru_cache

from lichen.web.faces.colours import PALETTES
from lichen.web.faces.forms import FORMS, Traits
from lichen.web.faces.shapes import Canvas, Wobble

FACES_MAX = 1024
"""Faces in the cache: about 5 MB."""


@lru_cache(FACES_MAX)
def face_svg(key: bytes) -> str:
    """Draw the face of a 32-byte key, as SVG elements in a box of 100 x 100 units."""
    if len(key) != 32:
        raise ValueError("a key has 32 bytes")
    palette = PALETTES[key[1] % len(PALETTES)]
    traits = Traits(
        palette=palette,
        lobes=5 + key[2] % 6,
        turn=key[3] / 256 * math.tau,
        fruit=key[6] % 4,
        parts=key[7] % 4,
    )
    canvas = Canvas(
        wobble=Wobble(key),
        notch=(0.0, 0.0, 0.10, 0.17)[key[4] % 4],
        fullness=1.0 + key[5] / 255 * 0.35,
    )
    FORMS[key[0] % len(FORMS)](canvas, traits)
    return canvas.markup()
