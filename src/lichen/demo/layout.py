"""Where the map draws its peers and lines: one layout for wide screens, and one for phones."""

import hashlib
import math
from collections.abc import Mapping
from typing import Literal

import msgspec

from lichen.demo.script import STRANGER, VISITOR
from lichen.demo.snapshot import Line
from lichen.web.faces.shapes import Point, Wobble, between, closed
from lichen.web.veins import curve_path, direction_at, point_at, vein_path

BEND = 0.13
"""How far a line swings to each side, as a share of its length."""
ARC = 0.25
"""How far a tunnel's control points lie from its middle, as a share of its length."""
LABEL_HEIGHT = 80
"""Enough for a name and an answer of three lines."""


class Place(msgspec.Struct, frozen=True):
    """The centre of a face, and on which side its label is."""

    x: int
    y: int
    side: Literal["above", "below", "left", "right"]


class Stroke(msgspec.Struct, frozen=True):
    """A line as paths, with the position and direction of its button."""

    curve: str
    vein: str
    x: int
    y: int
    degrees: int


class Layout(msgspec.Struct, frozen=True):
    """One arrangement of the map, in the units of its view box."""

    name: str
    width: int
    height: int
    radius: int
    label_width: int
    places: Mapping[str, Place]
    street: str
    """The outline around the members of the street."""
    street_label: Point

    def radius_of(self, name: str) -> int:
        """Return the radius of a face."""
        return round(self.radius * 1.2) if name == VISITOR else self.radius

    def label_box(self, name: str) -> dict[str, int]:
        """Return the attributes of the rectangle in which a peer's label may wrap."""
        x, y, side = msgspec.structs.astuple(self.places[name])
        gap = self.radius_of(name) + self.radius // 4
        half = min(self.label_width // 2, x, self.width - x)
        left, top, width = {
            "above": (x - half, y - gap - LABEL_HEIGHT, 2 * half),
            "below": (x - half, y + gap, 2 * half),
            "left": (0, y - LABEL_HEIGHT // 2, x - gap),
            "right": (x + gap, y - LABEL_HEIGHT // 2, self.width - x - gap),
        }[side]
        return {"x": left, "y": top, "width": width, "height": LABEL_HEIGHT}

    def stroke(self, line: Line, *, is_on_route: bool) -> Stroke:
        """Return the shape of a line. It is wider if it has carried the traced item."""
        wobble = Wobble(hashlib.sha256(" ".join(line.pair).encode()).digest())
        course = self._course(line, math.copysign(BEND, wobble()))
        # A tunnel has a face in its middle, so its button is nearer to one end.
        at = 0.2 if line.through else 0.5
        x, y = point_at(course, at)
        across, down = direction_at(course, at)
        is_reversed = line.receiver == line.pair[0]
        degrees = math.degrees(math.atan2(down, across)) + (180 if is_reversed else 0)
        width = self.radius * (0.44 if is_on_route else 0.22 if line.receiver else 0.14)
        vein = vein_path(course[::-1] if is_reversed else course, width, wobble)
        return Stroke(curve_path(course), vein, round(x), round(y), round(degrees))

    def _course(self, line: Line, bend: float) -> list[Point]:
        start, end = ((self.places[name].x, self.places[name].y) for name in line.pair)
        across = end[0] - start[0]
        down = end[1] - start[1]
        if line.through:
            # With its control points around this one, the curve's middle is at the face.
            middle = self.places[line.through]
            x, y = between(between(start, end, 0.5), (middle.x, middle.y), 4 / 3)
            first = (x - across * ARC, y - down * ARC)
            second = (x + across * ARC, y + down * ARC)
            return [start, first, second, end]
        return [
            (start[0] + across * along - down * aside, start[1] + down * along + across * aside)
            for along, aside in ((0, 0), (1 / 3, bend), (2 / 3, -bend), (1, 0))
        ]


WIDE = Layout(
    name="wide",
    width=870,
    height=500,
    radius=34,
    label_width=200,
    places={
        VISITOR: Place(205, 238, "left"),
        "Cladonia": Place(338, 108, "above"),
        "Usnea": Place(348, 372, "below"),
        "Xanthoria": Place(565, 356, "below"),
        "Parmelia": Place(555, 130, "above"),
        "Lobaria": Place(778, 370, "below"),
        "Peltigera": Place(774, 150, "above"),
        STRANGER: Place(88, 392, "below"),
    },
    street=closed(
        [
            *((24, 232), (112, 96), (310, 8), (540, 16), (660, 96), (694, 260)),
            *((654, 432), (480, 484), (284, 468), (182, 356), (70, 304)),
        ]
    ),
    street_label=(415, 250),
)
TALL = Layout(
    name="tall",
    width=352,
    height=440,
    radius=22,
    label_width=150,
    places={
        VISITOR: Place(172, 78, "above"),
        "Cladonia": Place(122, 180, "left"),
        "Usnea": Place(232, 180, "right"),
        "Xanthoria": Place(229, 290, "right"),
        "Parmelia": Place(123, 286, "left"),
        "Lobaria": Place(228, 400, "right"),
        "Peltigera": Place(124, 396, "left"),
        STRANGER: Place(298, 36, "below"),
    },
    street=closed(
        [
            *((154, 4), (218, 20), (246, 108), (334, 146), (348, 230), (336, 324)),
            *((176, 346), (18, 322), (4, 230), (14, 140), (76, 48)),
        ]
    ),
    street_label=(176, 237),
)
