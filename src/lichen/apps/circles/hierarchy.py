"""The tree of parent and child circles around the owner's, according to the stored minutes.

A *child* is a circle that has a seat in a wider one, its *parent*, as a street has in a village.
Each circle's *minutes* list its seats and name its parent. Of a child's members, only the
*delegates*, who hold its seat, need to join the parent. So a peer may lack the minutes of the other
circles, and know just their ids and perhaps their names. Minutes can form a cycle.

A circle that a deputy has *continued* in a new one is drawn as that new one, where it is known. The
pages of circles draw the result with ``templates/parts.html``.
"""

from collections.abc import Sequence

from lichen.apps.circles.api import Result
from lichen.apps.circles.membership.results import name_of, seats_of
from lichen.feed.message import MsgId
from lichen.sdk import Circle, Peer

DEPTH_MAX = 6
"""The levels that are followed upwards and drawn."""


class Nest(Result, frozen=True):
    """A circle with those that have a seat in it."""

    id: MsgId
    name: str
    members: int | None
    """The number of members; None if the circle's minutes are not stored here."""
    is_joined: bool
    """The owner has joined the circle."""
    children: list[Nest]
    is_continued: bool

    @property
    def has_joined_part(self) -> bool:
        """Return whether the owner is in a circle that is drawn inside this one.

        "You are here" is then shown there instead.
        """
        return any(child.is_joined or child.has_joined_part for child in self.children)


def nest(peer: Peer, circles: Sequence[Circle]) -> list[Nest]:
    """Return the outermost circles around these, if they have children.

    A circle that is reached a second time is drawn without its children, which cuts cycles.
    """
    # The names of each circle's children by their ids, gathered level by level upwards.
    children: dict[MsgId, dict[MsgId, str]] = {}
    level = list(circles)
    for _ in range(DEPTH_MAX):
        parents = []
        for circle in level:
            seats = {_latest(peer, seat.circle): seat.name for seat in seats_of(peer, circle)}
            children.setdefault(circle.id, {}).update(seats)
            parent = peer.circles.get(_latest(peer, circle.parent)) if circle.parent else None
            # Without the parent's minutes, only the child's own word says that it has a seat there.
            if parent is None and circle.parent is not None:
                children.setdefault(circle.parent, {})[circle.id] = name_of(circle)
            elif parent is not None and parent.id not in children:
                parents.append(parent)
        level = parents
    drawn: set[MsgId] = set()

    def draw(circle_id: MsgId, name: str, depth: int) -> Nest:
        circle = peer.circles.get(circle_id)
        inside = children.get(circle_id, {}) if depth < DEPTH_MAX and circle_id not in drawn else {}
        drawn.add(circle_id)
        return Nest(
            id=circle_id,
            name=name_of(circle) or name,
            members=len(circle.members) if circle else None,
            is_joined=circle is not None and circle.has_joined(peer.id),
            is_continued=circle is not None and peer.circles.is_continued(circle),
            children=[
                draw(child_id, child_name, depth + 1) for child_id, child_name in inside.items()
            ],
        )

    inner = {child_id for names in children.values() for child_id in names}
    # The inner circles come last, and are not left out: in a cycle, every circle is an inner one.
    outermost_first = sorted(children, key=inner.__contains__)
    return [
        draw(circle_id, "", 1)
        for circle_id in outermost_first
        if children[circle_id] and circle_id not in drawn
    ]


def _latest(peer: Peer, circle_id: MsgId) -> MsgId:
    """Return the id of a circle's last continuation by a deputy that was not undone, or its own."""
    circle = peer.circles.get(circle_id)
    return peer.circles.community(circle).latest.id if circle else circle_id
