"""Finds the circles that make up a ``Community``, for ``Circles.community``. Thread-safe.

A *continuation* is a new circle that carries on an earlier one, as when its steward is lost.
Members still see one circle: the *community*. Relative to a given circle:

- the *line* is that circle and those before and after it, where each is the continuation by a
  deputy that has taken the previous one's place;
- the *origins* come before the line: the circle that the line's earliest one continues without
  having taken its place, as when an ordinary member has founded it, and the circles before that;
- an *undone* continuation is one whose deputy was later removed for good, that is, shut out of
  the circle's private group. The circle before it then holds again;
- an *offshoot* is an undone continuation of the line, or one that stands beside the line.

A steward can also admit a new key in the place of a member's old one, which is then *replaced*.

The result rests on a steward's word, and differs between readers while messages travel. So it is
for showing and warning, and no count, balance or key may depend on it; see ``feed/communities.py``.
"""

from collections.abc import Callable, Iterator, Sequence
from typing import Protocol

from lichen.feed.circles import Circle
from lichen.feed.communities import Community, replaced_in
from lichen.feed.message import FeedId


class StoredCircles(Protocol):
    """What is needed here of ``peer.circles``."""

    def get(self, circle: str) -> Circle | None:
        """Return the circle with an id."""

    def in_group(self, group: str) -> list[Circle]:
        """Return the circles of a private group."""

    def successors(self, circle: Circle) -> list[Circle]:
        """Return the circles with which members have continued a circle."""

    def continuation(self, circle: Circle) -> Circle | None:
        """Return the deputy's continuation that has taken the place of a circle."""

    def reverted_to(self, circle: Circle) -> Circle | None:
        """Return the circle that holds again if a circle is an undone continuation."""


def read_community(
    circles: StoredCircles, circle: Circle, owner: FeedId, removed_for_good: frozenset[FeedId]
) -> Community:
    """Return the community of a circle; for an undone one, of the circle that holds again.

    ``owner`` is this peer's feed. ``removed_for_good`` are the people shut out of the circle's
    group.
    """
    line = _line_of(circles, circles.reverted_to(circle) or circle)
    origins = [*circles_before(line[-1], circles.get)]
    # Only a removal for good undoes a continuation.
    undone = _undone_of(circles, line) if removed_for_good else []
    replaced = replaced_in([*line, *origins])

    # An offshoot must not rename people in this community, so its replacements stay out of
    # ``replaced``. It may only say who the owner was, so that an old debt is not overlooked.
    own_earlier = {old for old, new in replaced.items() if new == owner}
    for offshoot in _joined_offshoots(circles, line, undone, owner):
        replaced_there = replaced_in([offshoot, *circles_before(offshoot, circles.get)])
        own_earlier.update(old for old, new in replaced_there.items() if new == owner)
    return Community(
        line=tuple(line),
        undone=tuple(undone),
        origins=tuple(origins),
        replaced=replaced,
        removed_for_good=removed_for_good,
        own_earlier=frozenset(own_earlier),
    )


def _line_of(circles: StoredCircles, circle: Circle) -> list[Circle]:
    """Return the line that a circle is in, the latest circle first."""
    line = [circle]
    while later := circles.continuation(line[0]):
        line.insert(0, later)
    for earlier in circles_before(circle, circles.get):
        # The line ends where the earlier circle's place was not taken by the one after it.
        in_force = circles.continuation(earlier)
        if in_force is None or in_force.id != line[-1].id:
            break
        line.append(earlier)
    return line


def circles_before(circle: Circle, get: Callable[[str], Circle | None]) -> Iterator[Circle]:
    """Yield the circles that any members have continued up to a circle, the latest first.

    It ends at a circle that is not stored here.
    """
    while circle.continues and (earlier := get(circle.continues)):
        # Anybody can claim to continue any circle.
        if circle.founder not in earlier.ever_members:
            return
        yield earlier
        circle = earlier


def _undone_of(circles: StoredCircles, line: Sequence[Circle]) -> list[Circle]:
    """Return the undone continuations of the circles of a line."""
    group = line[0].group
    if group is None or not any(circle.ever_deputies for circle in line):
        return []
    line_ids = {circle.id for circle in line}
    return [
        circle
        for circle in circles.in_group(group)
        if (holding := circles.reverted_to(circle)) and holding.id in line_ids
    ]


def _joined_offshoots(
    circles: StoredCircles, line: Sequence[Circle], undone: Sequence[Circle], owner: FeedId
) -> list[Circle]:
    """Return the offshoots of a line that the owner has joined, and that have its readers."""
    offshoots = [circle for circle in undone if circle.has_joined(owner)]
    seen = {circle.id for circle in (*line, *undone)}
    unvisited = [*line]
    while unvisited:
        for later in circles.successors(unvisited.pop()):
            if later.id not in seen and later.group == line[0].group and later.has_joined(owner):
                seen.add(later.id)
                offshoots.append(later)
                unvisited.append(later)
    return offshoots
