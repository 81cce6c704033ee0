"""The tree of parent and child circles around the owner's, according to the stored minutes."""

from collections.abc import Sequence

from lichen.apps.circles.api import Result
from lichen.apps.circles.membership.results import name_of, seats_of
from lichen.feed.message import MsgId
from lichen.sdk import Circle, Peer

DEPTH_MAX = 6
"""The levels that are followed upwards and drawn."""


class Nest(Result, frozen=True):
    """A circle with those that have a seat in it. Without its minutes, ``members`` is None."""

    id: MsgId
    name: str
    members: int | None
    is_joined: bool
    children: list[Nest]
    is_continued: bool

    @property
    def has_joined_part(self) -> bool:
        """The owner is in a circle that is drawn inside this one."""
        return any(each.is_joined or each.has_joined_part for each in self.children)


def nest(peer: Peer, circles: Sequence[Circle]) -> list[Nest]:
    """Return the outermost circles around these, if they have children. Cycles are cut."""
    children: dict[MsgId, dict[MsgId, str]] = {}
    level = list(circles)
    for _ in range(DEPTH_MAX):
        above = []
        for circle in level:
            seats = {_latest(peer, each.circle): each.name for each in seats_of(peer, circle)}
            children.setdefault(circle.id, {}).update(seats)
            parent = peer.circles.get(_latest(peer, circle.parent)) if circle.parent else None
            if parent is None and circle.parent is not None:
                children.setdefault(circle.parent, {})[circle.id] = name_of(circle)
            elif parent is not None and parent.id not in children:
                above.append(parent)
        level = above
    drawn: set[MsgId] = set()

    def draw(key: MsgId, name: str, depth: int) -> Nest:
        circle = peer.circles.get(key)
        inside = children.get(key, {}) if depth < DEPTH_MAX and key not in drawn else {}
        drawn.add(key)
        return Nest(
            id=key,
            name=name_of(circle) or name,
            members=len(circle.members) if circle else None,
            is_joined=circle is not None and circle.has_joined(peer.id),
            is_continued=circle is not None and peer.circles.is_continued(circle),
            children=[draw(child, called, depth + 1) for child, called in inside.items()],
        )

    inner = {child for each in children.values() for child in each}
    outermost_first = sorted(children, key=inner.__contains__)
    return [draw(key, "", 1) for key in outermost_first if children[key] and key not in drawn]


def _latest(peer: Peer, key: MsgId) -> MsgId:
    """Return the id of a circle's last continuation that holds, or else its own."""
    circle = peer.circles.get(key)
    return peer.circles.community(circle).latest.id if circle else key
