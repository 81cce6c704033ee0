"""The shapes of generated avatars as SVG paths, and a canvas that collects them.

``faces/__init__.py`` draws a lichen from each person's key with these. The maps of the network also
use ``Wobble``, ``closed`` and ``between``.

Lengths are units of a box of 100 x 100, whose centre is (50, 50). Angles are radians. A key must
have the same avatar in every version, so no number here may change, nor the order in which a
``Wobble`` is called.
"""

import hashlib
import math
from collections.abc import Sequence

from lichen.web.faces.colours import Colour, hex_of

Point = tuple[float, float]

ROUNDING_EDGE_MIN = 5
"""Longer edges of a cell keep a straight part; shorter ones become round altogether."""


class Wobble:
    """An endless sequence of numbers from -1 to 1, which makes shapes slightly irregular.

    It looks random, but is derived from a hash of the key, and so is the same each time.
    """

    __slots__ = ("_digest", "_position")

    def __init__(self, key: bytes) -> None:
        self._digest = hashlib.blake2b(b"lichen avatar 1" + key, digest_size=64).digest()
        self._position = 0

    def __call__(self) -> float:
        """Return the next number."""
        # After its 64 bytes the digest is used again, in each round with another mask.
        value = self._digest[self._position % 64] ^ (self._position // 64 * 37 & 255)
        self._position += 1
        return value / 127.5 - 1


def polar(radius: float, angle: float) -> Point:
    """Return the point at this distance and direction from the centre of the box."""
    return 50 + radius * math.cos(angle), 50 + radius * math.sin(angle)


def closed(points: Sequence[Point]) -> str:
    """Return a smooth closed path through the points: a Catmull-Rom spline as Bézier curves."""
    count = len(points)
    path = f"M{points[0][0]:.1f} {points[0][1]:.1f}"
    for i in range(count):
        p0, p1, p2, p3 = (points[(i + k) % count] for k in (-1, 0, 1, 2))
        c1 = (p1[0] + (p2[0] - p0[0]) / 6, p1[1] + (p2[1] - p0[1]) / 6)
        c2 = (p2[0] - (p3[0] - p1[0]) / 6, p2[1] - (p3[1] - p1[1]) / 6)
        path += f"C{c1[0]:.1f} {c1[1]:.1f} {c2[0]:.1f} {c2[1]:.1f} {p2[0]:.1f} {p2[1]:.1f}"
    return path + "z"


def lobe(angle: float, reach: float, width: float, notch: float) -> str:
    """Return the path of a rounded lobe that points from near the centre towards ``angle``.

    ``reach`` is its length. ``notch`` is the share of that by which its tip is indented, like a
    heart; 0 for none.
    """
    half = width / 2
    # The lobe as it lies along the x axis. The last line rotates it into place.
    outline = [
        (4, -half * 0.30),
        (reach * 0.55, -half * 0.72),
        (reach * 0.84, -half),
        (reach, -half * 0.52),
        (reach * (1.01 - notch), 0),
        (reach, half * 0.52),
        (reach * 0.84, half),
        (reach * 0.55, half * 0.72),
        (4, half * 0.30),
    ]
    cos = math.cos(angle)
    sin = math.sin(angle)
    return closed([(50 + x * cos - y * sin, 50 + x * sin + y * cos) for x, y in outline])


def patch(radius: float, wobble: Wobble, bumps: int, depth: float, turn: float) -> str:
    """Return the path of a round patch with a bumpy edge, rotated by ``turn``.

    ``depth`` is the share of the radius by which the edge recedes between two bumps.
    """
    points = []
    for i in range(bumps * 2):
        bump = 1.0 if i % 2 == 0 else 1 - depth
        points.append(polar(radius * bump * (1 + wobble() * 0.05), turn + i * math.pi / bumps))
    return closed(points)


def cell(seed: Point, seeds: Sequence[Point], radius: float, gap: float) -> list[Point]:
    """Return the outline of the part of a disc that is nearer to ``seed`` than to other seeds.

    That is a Voronoi cell. It keeps the distance ``gap`` from its borders with other cells.
    ``seed`` must be the very object that is in ``seeds``.
    """
    shape = [polar(radius, i * math.tau / 24) for i in range(24)]  # the disc, as a polygon
    for other in seeds:
        if other is not seed:
            shape = _cut(shape, seed, other, gap)
    return _rounded(shape)


def _cut(shape: Sequence[Point], seed: Point, other: Point, gap: float) -> list[Point]:
    """Return the part of a polygon on ``seed``'s side of the line halfway to ``other``."""
    # (nx, ny) becomes the unit vector from ``seed`` towards ``other``.
    nx = other[0] - seed[0]
    ny = other[1] - seed[1]
    length = math.hypot(nx, ny)
    nx, ny = nx / length, ny / length
    limit = length / 2 - gap
    clipped: list[Point] = []
    for i, point in enumerate(shape):
        previous = shape[i - 1]
        # How far each end of this edge lies beyond the cut. If only one does, the edge is cut.
        previous_excess = (previous[0] - seed[0]) * nx + (previous[1] - seed[1]) * ny - limit
        excess = (point[0] - seed[0]) * nx + (point[1] - seed[1]) * ny - limit
        if (previous_excess > 0) != (excess > 0):
            clipped.append(between(previous, point, previous_excess / (previous_excess - excess)))
        if excess <= 0:
            clipped.append(point)
    return clipped


def _rounded(shape: Sequence[Point]) -> list[Point]:
    """Cut off a polygon's corners: each edge gives its middle, a long one its quarter points."""
    rounded: list[Point] = []
    for i, point in enumerate(shape):
        following = shape[(i + 1) % len(shape)]
        if math.dist(point, following) > ROUNDING_EDGE_MIN:
            rounded += [between(point, following, share) for share in (0.25, 0.75)]
        else:
            rounded.append(((point[0] + following[0]) / 2, (point[1] + following[1]) / 2))
    return rounded


def between(start: Point, end: Point, share: float) -> Point:
    """Return the point ``share`` (0 to 1) of the way from ``start`` to ``end``."""
    return start[0] + (end[0] - start[0]) * share, start[1] + (end[1] - start[1]) * share


class Canvas:
    """Collects SVG elements from bottom to top. They have neither styles nor ids."""

    __slots__ = ("_drawn", "_fullness", "_notch", "wobble")

    def __init__(self, wobble: Wobble, notch: float, fullness: float) -> None:
        """``notch`` is that of ``lobe``. A ``fullness`` above 1 widens lobes, so they overlap."""
        self.wobble = wobble
        self._notch = notch
        self._fullness = fullness
        self._drawn: list[str] = []

    def markup(self) -> str:
        """Return the elements drawn so far."""
        return "".join(self._drawn)

    def fill(
        self, path: str, colour: Colour, edge: Colour | None = None, width: float = 1.6
    ) -> None:
        """Draw a filled path with an optional outline."""
        self._drawn.append(f'<path d="{path}" fill="{hex_of(colour)}"{_outline(edge, width)}/>')

    def disc(
        self,
        x: float,
        y: float,
        radius: float,
        colour: Colour,
        *,
        edge: Colour | None = None,
        width: float = 2,
    ) -> None:
        """Draw a disc with an optional outline."""
        self._drawn.append(
            f'<circle cx="{x:.1f}" cy="{y:.1f}" r="{radius:.1f}" fill="{hex_of(colour)}"'
            f"{_outline(edge, width)}/>"
        )

    def stroke(self, path: str, colour: Colour, width: float) -> None:
        """Draw an open path as a line with round ends."""
        self._drawn.append(
            f'<path d="{path}" fill="none" stroke="{hex_of(colour)}" '
            f'stroke-width="{width:.1f}" stroke-linecap="round"/>'
        )

    def storey(
        self, count: int, reach: float, start: float, *, fill: Colour, edge: Colour, width: float
    ) -> None:
        """Draw a whorl of ``count`` overlapping lobes, and a disc that closes the centre.

        ``reach`` is the length of the lobes, ``start`` the angle of the first, and ``width`` that
        of the outline.
        """
        step = math.tau / count
        wobble = self.wobble
        paths = ""
        for i in range(count):
            length = reach * (1 + wobble() * 0.05)
            # A lobe is widest at 0.84 of its length. There it fills its share of the circle.
            lobe_width = (
                2 * length * 0.84 * math.tan(step / 2) * self._fullness * (1 + wobble() * 0.07)
            )
            angle = start + i * step + wobble() * step * 0.07
            paths += lobe(angle, length, min(lobe_width, length * 1.05), self._notch)
        # One path for all lobes: the fill joins them, the line shows each.
        self.fill(paths, fill, edge, width)
        self.disc(50, 50, reach * 0.52, fill)


def _outline(edge: Colour | None, width: float) -> str:
    """Return the attributes of an outline; "" if ``edge`` is None."""
    return f' stroke="{hex_of(edge)}" stroke-width="{width}"' if edge else ""
