"""The messages of a group that its steward has hidden. Thread-safe.

Every member can found a circle in a group, and is its steward. So only the minutes of the
creator's first circle count, or those of its continuation.
"""

from collections.abc import Iterable, Mapping

from lichen.appkit.own_circles import followed_community
from lichen.feed.circles import Circle
from lichen.feed.message import FeedId, MsgId
from lichen.node.interface.circles import CIRCLES
from lichen.node.interface.peer import Peer

MINUTES_VIEW = CIRCLES.private.name
"""The private view on which the results depend."""
HIDEABLE = ("post", "market/offer")
"""The types that can be hidden. Questions and votes cannot."""


def circles_in_force(peer: Peer, group: str) -> list[Circle]:
    """Return the circles of a group, except continuations that were undone."""
    return [each for each in peer.circles.in_group(group) if not peer.circles.reverted_to(each)]


def first_by(circles: Iterable[Circle], founder: FeedId) -> Circle | None:
    """Return the first circle that somebody has founded."""
    founded = (each for each in circles if each.founder == founder)
    return min(founded, key=lambda each: each.minutes[0].statement.sequence, default=None)


def moderating_circle(peer: Peer, group: str) -> Circle | None:
    """Return the circle whose steward can hide messages; None if the creator has founded none."""
    info = peer.groups.get(group)
    first = first_by(circles_in_force(peer, group), info.creator) if info else None
    return followed_community(peer, first).latest if first else None


def hidden_in(peer: Peer, group: str | None) -> Mapping[MsgId, FeedId]:
    """Return the ids that a group's minutes hide, each with the steward who did it."""
    if not (group and any(circle.hidden for circle in peer.circles.in_group(group))):
        return {}
    circle = moderating_circle(peer, group)
    return circle.hidden if circle else {}


def hidden_numbers(peer: Peer, groups: Iterable[str]) -> list[int]:
    """Return the ``received_no`` of the hidden messages of some groups."""
    found: list[int] = []
    for group in groups:
        if keys := hidden_in(peer, group):
            numbers = [each.received_no for each in peer.log.with_keys({*keys}).values()]
            found += [
                each.stored.received_no
                for each in peer.private.at_numbers(numbers)
                if each.group == group and each.content.get("type") in HIDEABLE
            ]
    return found
