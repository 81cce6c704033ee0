"""The lines of maps as SVG paths, for the Network page (``map.py``) and the demo's map.

A ``course`` is the four points of a cubic Bézier curve. A *vein* is a tube along it, which is made
irregular by a ``Wobble``: a repeatable sequence of numbers from -1 to 1.
"""

import math
from collections.abc import Sequence

from lichen.web.faces.shapes import Point, Wobble, closed

_STEPS = 14
"""Points on each side of a vein."""


def curve_path(course: Sequence[Point]) -> str:
    """Return the SVG path of the curve itself, to be drawn as a line."""
    (ax, ay), (bx, by), (cx, cy), (dx, dy) = course
    return f"M{ax:.1f} {ay:.1f}C{bx:.1f} {by:.1f} {cx:.1f} {cy:.1f} {dx:.1f} {dy:.1f}"


def vein_path(course: Sequence[Point], width: float, wobble: Wobble) -> str:
    """Return the outline of a tube that is about ``width`` wide halfway, and thins to its end."""
    left: list[Point] = []
    right: list[Point] = []
    for step in range(_STEPS + 1):
        t = step / _STEPS
        (x, y) = point_at(course, t)
        (across, down) = direction_at(course, t)
        # The tube tapers from 1.2 to 0.8 times its width, and flares out where it begins.
        flare = 0.35 * (1 - t) ** 6
        half_width = width / 2 * (1.2 - 0.4 * t + flare + 0.07 * wobble())
        left.append((x - down * half_width, y + across * half_width))
        right.append((x + down * half_width, y - across * half_width))
    return closed([*left, *reversed(right)])


def point_at(course: Sequence[Point], t: float) -> Point:
    """Return a point of the curve; ``t`` runs from 0 to 1."""
    weights = ((1 - t) ** 3, 3 * t * (1 - t) ** 2, 3 * t * t * (1 - t), t**3)
    return (
        sum(weight * point[0] for weight, point in zip(weights, course, strict=True)),
        sum(weight * point[1] for weight, point in zip(weights, course, strict=True)),
    )


def direction_at(course: Sequence[Point], t: float) -> Point:
    """Return the unit vector along the curve at ``t``."""
    ahead = point_at(course, min(1.0, t + 0.01))
    behind = point_at(course, max(0.0, t - 0.01))
    across = ahead[0] - behind[0]
    down = ahead[1] - behind[1]
    length = math.hypot(across, down)
    return across / length, down / length
