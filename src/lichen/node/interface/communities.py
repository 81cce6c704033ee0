"""Finds the circles that make up a ``Community``. Thread-safe.

This is the one place that follows continuations in order to show something. ``feed/communities.py``
has the terms, and says what the result must not decide.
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
    """Return the community of a circle. That of an undone one is the circle that holds again."""
    line = _line_of(circles, circles.reverted_to(circle) or circle)
    origins = [*circles_before(line[-1], circles.get)]
    undone = _undone_of(circles, line) if removed_for_good else []
    replaced = replaced_in([*line, *origins])

    own_earlier = {old for old, new in replaced.items() if new == owner}
    for other in _joined_offshoots(circles, line, undone, owner):
        replaced_there = replaced_in([other, *circles_before(other, circles.get)])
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
    """Return a circle with those before and after it that deputies link, the latest first."""
    line = [circle]
    while later := circles.continuation(line[0]):
        line.insert(0, later)
    for earlier in circles_before(circle, circles.get):
        in_force = circles.continuation(earlier)
        if in_force is None or in_force.id != line[-1].id:
            break
        line.append(earlier)
    return line


def circles_before(circle: Circle, get: Callable[[str], Circle | None]) -> Iterator[Circle]:
    """Yield the circles that any members have continued up to a circle, the latest first."""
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
    """Return the continuations outside a line that have its readers, and that the owner joined."""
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
