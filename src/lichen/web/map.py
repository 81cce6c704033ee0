"""Layout of the map on the Network page: the owner in the middle, with a vein to each peer.

The *owner* is this peer's user, and each other peer is shown as a face. The faces stand on two
*rings*, of which the outer is used only when the inner is full. A *link* is an open connection, and
its *vein* is a tube from the middle. As in a slime mould, the width shows its conductance: the
messages received over it, relative to the busiest link. A known address that is not connected
("asleep") gets a dotted line, and a peer seen on the local network is a small "spore". Only real
links and addresses are drawn.

Positions are derived from keys, so they are stable across reloads, and a peer that comes or goes
moves only those that compete for its position. A ``Wobble`` is derived from a key too. It is a
sequence of numbers from -1 to 1 that makes a line irregular.

This module returns only coordinates and path data, in the units of the SVG view box, with y
pointing down. The template ``map.html`` draws them, so that untrusted names and addresses are
escaped.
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
    """An ellipse around the middle, with evenly spaced positions on it."""

    places: int
    """The number of positions."""
    width: float
    """The horizontal radius; ``height`` is the vertical one."""
    height: float
    turn: float
    """The angle of position 0, in radians."""
    stride: int
    """The step from a position that is taken to the next one to try."""

    def place(self, number: int) -> Point:
        return self.at(self.turn + number * math.tau / self.places)

    def take_place(self, wanted: int, free: set[int]) -> Point:
        """Return the wanted position or else another, and remove it from ``free``.

        ``free`` must not be empty.
        """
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
# Half a step from the inner ring's angles, so that spores lie between its faces.
_SPORES = _Ring(places=9, width=286.0, height=230.0, turn=-1.75 + math.pi / 9, stride=4)


class Neighbour(msgspec.Struct, frozen=True):
    """A peer to draw, with its link or its address."""

    feed: FeedId
    way: str
    """How the peers met, such as "wifi" or "room". It selects the vein's colour."""
    met: str
    """How the peers met, as translated text."""
    received: int = 0
    """How many messages have arrived over the link."""


class Node(msgspec.Struct, frozen=True):
    """A peer on the map, and the line to it, which is dotted if it is not connected."""

    who: Neighbour
    x: float
    y: float
    is_asleep: bool
    vein: str
    """The SVG path of the tube's outline, or of the dotted line."""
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
    """The SVG paths of three decorative rings: one around the inner ring, and two at the edge."""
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
    only_nearby = dict.fromkeys(feed for feed in nearby if feed not in {own, *linked, *absent})
    if not linked and not absent and not only_nearby:
        return None
    # Links come first, so they get the inner ring, and are the last to be left out.
    drawn = [*_in_stable_order(linked), *_in_stable_order(absent)][:NODES_MAX]
    busiest = max((link.received for link in linked.values()), default=0)
    is_wide = len(drawn) > INNER.places
    nodes = [
        _node_at(neighbour, position, busiest, is_asleep=neighbour.feed not in linked)
        for neighbour, position in zip(drawn, _positions(drawn), strict=True)
    ]
    spores = _spores(sorted(only_nearby, key=_digest)[:SPORES_MAX])
    wobble = Wobble(_digest(own))
    return Plan(
        nodes=tuple(nodes),
        spores=tuple(spores),
        more=len(linked) + len(absent) - len(nodes) + len(only_nearby) - len(spores),
        hops=(
            _growth_ring(310.0, 232.0, wobble),
            _growth_ring(470.0 if is_wide else 440.0, 318.0 if is_wide else 264.0, wobble),
            _growth_ring(482.0 if is_wide else 456.0, 328.0 if is_wide else 274.0, wobble),
        ),
        is_wide=is_wide,
    )


def label_of(name: str) -> str:
    """Shorten a name to fit under a face, at a space if it has one.

    Its text direction is isolated, so that a right-to-left name does not affect what is around it.
    """
    columns = 0
    label = ""
    for character in name:
        columns += cell_width(character)
        if columns > LABEL_COLUMNS_MAX:
            whole_words = label.rpartition(" ")[0].rstrip()
            label = f"{(whole_words or label).rstrip(_LOOSE)}…"
            break
        label += character
    return f"\N{FIRST STRONG ISOLATE}{label}\N{POP DIRECTIONAL ISOLATE}"


def _by_feed(neighbours: Sequence[Neighbour], excluded: set[FeedId]) -> dict[FeedId, Neighbour]:
    """Return the first entry for each feed, except for the excluded feeds."""
    by_feed: dict[FeedId, Neighbour] = {}
    for neighbour in neighbours:
        if neighbour.feed not in excluded:
            by_feed.setdefault(neighbour.feed, neighbour)
    return by_feed


def _digest(feed: FeedId) -> bytes:
    """Return the bytes from which a feed's order, position and wobble are derived."""
    return hashlib.blake2b(b"lichen map 1" + feed.encode(), digest_size=32).digest()


def _in_stable_order(neighbours: dict[FeedId, Neighbour]) -> list[Neighbour]:
    """Sort by digest, so that who gets a contested position does not depend on who came first."""
    return [neighbours[feed] for feed in sorted(neighbours, key=_digest)]


def _positions(drawn: Sequence[Neighbour]) -> Iterator[Point]:
    """Assign each peer the position that its key selects, or the next free one."""
    free = {ring: set(range(ring.places)) for ring in (INNER, OUTER)}
    for neighbour in drawn:
        ring = INNER if free[INNER] else OUTER
        digest = _digest(neighbour.feed)
        x, y = ring.take_place(digest[0], free[ring])
        # Each byte becomes a number from -1 to 1.
        across, down = ((byte / 127.5 - 1) * JITTER for byte in digest[1:3])
        yield round(x + across, 1), round(y + down, 1)


def _spores(feeds: Sequence[FeedId]) -> list[Spore]:
    free = set(range(_SPORES.places))
    spores: list[Spore] = []
    for feed in feeds:
        x, y = _SPORES.take_place(_digest(feed)[0], free)
        spores.append(Spore(feed, round(x, 1), round(y, 1)))
    return spores


def _node_at(who: Neighbour, position: Point, busiest: int, *, is_asleep: bool) -> Node:
    course = _course(position, Wobble(_digest(who.feed)))
    if is_asleep:
        return Node(who, *position, is_asleep=True, vein=curve_path(course), flow="")
    conductance = who.received / busiest if busiest else 0.0
    vein = vein_path(course, WIDTH_MIN + WIDTH_GROWTH * conductance, Wobble(_digest(who.feed)))
    flow = curve_path(course[::-1]) if who.received else ""
    return Node(who, *position, is_asleep=False, vein=vein, flow=flow)


def _course(end: Point, wobble: Wobble) -> tuple[Point, Point, Point, Point]:
    """Return the four points of a Bézier curve from the owner's face to the face at ``end``.

    The way to the outer ring leads through the nearest gap of the inner one. A way to the inner
    ring is a slight S.
    """
    across = end[0] - MIDDLE[0]
    down = end[1] - MIDDLE[1]
    length = math.hypot(across, down)
    along = (across / length, down / length)
    # These distances from the middle lie under the two faces.
    start_reach = OWN_RADIUS * 0.7
    end_reach = length - RADIUS * 0.6
    bend = wobble() * length * 0.13

    def point(reach: float, aside: float) -> Point:
        return (
            MIDDLE[0] + along[0] * reach - along[1] * aside,
            MIDDLE[1] + along[1] * reach + along[0] * aside,
        )

    span = end_reach - start_reach
    if length > INNER.width + RADIUS or abs(down) > INNER.height + RADIUS:
        gap = _gap_towards(end)
        return between(MIDDLE, gap, 0.2), between(MIDDLE, gap, 0.75), gap, point(end_reach, 0)
    return (
        point(start_reach, 0),
        point(start_reach + span / 3, bend),
        point(start_reach + span * 2 / 3, -bend),
        point(end_reach, 0),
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
