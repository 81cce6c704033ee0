"""Layout of the map on the Network page: the owner in the middle, with a vein to each peer.

As in a slime mould, a vein's width shows its conductance: the messages received over it, relative
to the busiest link. A known address that is not connected ("asleep") gets a dotted line, and a peer
seen on the local network is a small "spore". Only real links and addresses are drawn.

Positions are derived from keys, so they are stable across reloads, and a peer that comes or goes
moves only those that compete for its position. This module returns only coordinates and path data.
A template draws them, so that untrusted names and addresses are escaped.
"""

import hashlib
import math
from collections.abc import Iterator, Sequence

import msgspec

from lichen.feed.message import FeedId
from lichen.text.lines import cell_width
from lichen.web.faces.shapes import Point, Wobble, between, closed
from lichen.web.veins import curve_path, vein_path

NODES_MAX = 24
"""More faces than this cannot be told apart on one screen; the rest is counted."""
SPORES_MAX = 6
LABEL_COLUMNS_MAX = 13
"""Columns of a name under its face, wide letters counting two: what fits between neighbours."""

MIDDLE: Point = (500.0, 330.0)
OWN_RADIUS = 54.0
RADIUS = 30.0
# The space that a name and the line below it take.
LABEL_WIDTH = 112.0
LABEL_HEIGHT = 36.0
LABEL_ABOVE_FROM = 70.0
"""A node that is further above the middle than this has its name above its face."""
JITTER = 3.0
"""The offset of a node from its position, so that a ring does not look like a clock face."""

# A vein is ``WIDTH_MIN + WIDTH_GROWTH * conductance`` units wide.
WIDTH_MIN = 3.0
WIDTH_GROWTH = 16.0
_LOOSE = " .,:;-"
"""Characters that are stripped before an ellipsis."""


class _Ring(msgspec.Struct, frozen=True):
    """An ellipse with positions on it. ``stride`` is the step to the next one to try."""

    places: int
    width: float
    height: float
    turn: float
    stride: int

    def place(self, number: int) -> Point:
        return self.at(self.turn + number * math.tau / self.places)

    def take_place(self, wanted: int, free: set[int]) -> Point:
        number = wanted % self.places
        while number not in free:
            number = (number + self.stride) % self.places
        free.remove(number)
        return self.place(number)

    def at(self, angle: float) -> Point:
        return _on_ellipse(self.width, self.height, angle)


# Each stride is coprime to the number of positions, so every position is eventually tried.
INNER = _Ring(places=9, width=224.0, height=172.0, turn=-1.75, stride=4)
OUTER = _Ring(places=15, width=432.0, height=287.0, turn=-1.57, stride=4)
_SPORES = _Ring(places=9, width=286.0, height=230.0, turn=-1.75 + math.pi / 9, stride=4)


class Neighbour(msgspec.Struct, frozen=True):
    """A link to draw. How the peers met is ``way`` for the colour, and ``met`` as text."""

    feed: FeedId
    way: str
    met: str
    received: int = 0


class Node(msgspec.Struct, frozen=True):
    """A peer on the map, and the line to it, which is dotted if it is not connected."""

    who: Neighbour
    x: float
    y: float
    is_asleep: bool
    vein: str
    flow: str
    """The path of incoming messages to the middle. Empty if none have arrived."""

    @property
    def is_label_above(self) -> bool:
        """Return whether the name goes above the face, where no vein crosses it."""
        return self.y < MIDDLE[1] - LABEL_ABOVE_FROM


class Spore(msgspec.Struct, frozen=True):
    """A peer seen on the local network."""

    feed: FeedId
    x: float
    y: float


class Plan(msgspec.Struct, frozen=True):
    """The whole map, in units of its view box."""

    nodes: tuple[Node, ...]
    spores: tuple[Spore, ...]
    more: int
    """The number of peers that are not drawn."""
    hops: tuple[str, ...]
    """Growth rings: one around the direct neighbours, and the edge of the map."""
    is_wide: bool
    """Whether the outer ring is in use."""

    @property
    def view_box(self) -> str:
        """Return the part of the plane that is shown."""
        return "0 -36 1000 728" if self.is_wide else "0 50 1000 580"


def draw_map(
    own: FeedId,
    links: Sequence[Neighbour],
    asleep: Sequence[Neighbour],
    nearby: Sequence[FeedId],
) -> Plan | None:
    """Lay out the links, the unconnected addresses and the nearby peers. None if all are empty.

    Each peer is drawn once, as the first of the three that applies.
    """
    linked = _by_feed(links, {own})
    absent = _by_feed(asleep, {own, *linked})
    waiting = dict.fromkeys(feed for feed in nearby if feed not in {own, *linked, *absent})
    if not linked and not absent and not waiting:
        return None
    drawn = [*_in_order(linked), *_in_order(absent)][:NODES_MAX]
    busiest = max((each.received for each in linked.values()), default=0)
    is_wide = len(drawn) > INNER.places
    nodes = [
        _draw(each, place, busiest, is_asleep=each.feed not in linked)
        for each, place in zip(drawn, _places(drawn), strict=True)
    ]
    spores = _spores(sorted(waiting, key=_digest)[:SPORES_MAX])
    wobble = Wobble(_digest(own))
    return Plan(
        nodes=tuple(nodes),
        spores=tuple(spores),
        more=len(linked) + len(absent) - len(nodes) + len(waiting) - len(spores),
        hops=(
            _growth_ring(310.0, 232.0, wobble),
            _growth_ring(470.0 if is_wide else 440.0, 318.0 if is_wide else 264.0, wobble),
            _growth_ring(482.0 if is_wide else 456.0, 328.0 if is_wide else 274.0, wobble),
        ),
        is_wide=is_wide,
    )


def label_of(name: str) -> str:
    """Shorten a name to fit under a face, and isolate its text direction."""
    columns = 0
    kept = ""
    for character in name:
        columns += cell_width(character)
        if columns > LABEL_COLUMNS_MAX:
            whole_words = kept.rpartition(" ")[0].rstrip()
            kept = f"{(whole_words or kept).rstrip(_LOOSE)}…"
            break
        kept += character
    return f"\N{FIRST STRONG ISOLATE}{kept}\N{POP DIRECTIONAL ISOLATE}"


def _by_feed(rows: Sequence[Neighbour], taken: set[FeedId]) -> dict[FeedId, Neighbour]:
    found: dict[FeedId, Neighbour] = {}
    for row in rows:
        if row.feed not in taken:
            found.setdefault(row.feed, row)
    return found


def _digest(feed: FeedId) -> bytes:
    return hashlib.blake2b(b"lichen map 1" + feed.encode(), digest_size=32).digest()


def _in_order(rows: dict[FeedId, Neighbour]) -> list[Neighbour]:
    return [rows[feed] for feed in sorted(rows, key=_digest)]


def _places(drawn: Sequence[Neighbour]) -> Iterator[Point]:
    """Assign each peer the position that its key selects, or the next free one."""
    free = {ring: set(range(ring.places)) for ring in (INNER, OUTER)}
    for each in drawn:
        ring = INNER if free[INNER] else OUTER
        digest = _digest(each.feed)
        x, y = ring.take_place(digest[0], free[ring])
        across, down = ((byte / 127.5 - 1) * JITTER for byte in digest[1:3])
        yield round(x + across, 1), round(y + down, 1)


def _spores(feeds: Sequence[FeedId]) -> list[Spore]:
    free = set(range(_SPORES.places))
    found: list[Spore] = []
    for feed in feeds:
        x, y = _SPORES.take_place(_digest(feed)[0], free)
        found.append(Spore(feed, round(x, 1), round(y, 1)))
    return found


def _draw(who: Neighbour, place: Point, busiest: int, *, is_asleep: bool) -> Node:
    course = _course(place, Wobble(_digest(who.feed)))
    if is_asleep:
        return Node(who, *place, is_asleep=True, vein=curve_path(course), flow="")
    conductance = who.received / busiest if busiest else 0.0
    vein = vein_path(course, WIDTH_MIN + WIDTH_GROWTH * conductance, Wobble(_digest(who.feed)))
    flow = curve_path(course[::-1]) if who.received else ""
    return Node(who, *place, is_asleep=False, vein=vein, flow=flow)


def _course(end: Point, wobble: Wobble) -> tuple[Point, Point, Point, Point]:
    """Return the four points of a curve from the owner's face to another one.

    The way to the outer ring leads through the nearest gap of the inner one.
    """
    across = end[0] - MIDDLE[0]
    down = end[1] - MIDDLE[1]
    length = math.hypot(across, down)
    along = (across / length, down / length)
    first = OWN_RADIUS * 0.7
    last = length - RADIUS * 0.6
    bend = wobble() * length * 0.13

    def point(reach: float, aside: float) -> Point:
        return (
            MIDDLE[0] + along[0] * reach - along[1] * aside,
            MIDDLE[1] + along[1] * reach + along[0] * aside,
        )

    span = last - first
    if length > INNER.width + RADIUS or abs(down) > INNER.height + RADIUS:
        gap = _gap_towards(end)
        return between(MIDDLE, gap, 0.2), between(MIDDLE, gap, 0.75), gap, point(last, 0)
    return (
        point(first, 0),
        point(first + span / 3, bend),
        point(first + span * 2 / 3, -bend),
        point(last, 0),
    )


def _gap_towards(end: Point) -> Point:
    """Return a control point that leads a vein to ``end`` through a gap in the inner ring."""
    angle = math.atan2((end[1] - MIDDLE[1]) / OUTER.height, (end[0] - MIDDLE[0]) / OUTER.width)
    step = math.tau / INNER.places
    gap = INNER.turn + (math.floor((angle - INNER.turn) / step) + 0.5) * step
    return between(MIDDLE, INNER.at(gap), 1.3)


def _growth_ring(width: float, height: float, wobble: Wobble) -> str:
    points = []
    for step in range(18):
        reach = 1 + 0.025 * wobble()
        points.append(_on_ellipse(width * reach, height * reach, step * math.tau / 18))
    return closed(points)


def _on_ellipse(width: float, height: float, angle: float) -> Point:
    return MIDDLE[0] + width * math.cos(angle), MIDDLE[1] + height * math.sin(angle)
