"""Which messages of a private group its steward has hidden. Everything here is thread-safe.

A *circle* in a group has a *steward*, who records hidden messages in the circle's *minutes*. Every
member can found a circle in a group, and is then its steward. So only the first circle of the
group's creator counts, or the *continuation* that carries it on for the owner of this peer. A
continuation is *undone* if the deputy who started it is later removed for good.
"""

from collections.abc import Iterable, Mapping

from lichen.appkit.own_circles import followed_community
from lichen.feed.circles import Circle
from lichen.feed.message import FeedId, MsgId
from lichen.node.interface.circles import CIRCLES
from lichen.node.interface.peer import Peer

MINUTES_VIEW = CIRCLES.private.name
"""The name of the private view that has the minutes. Callers wait for it, or watch it."""
HIDEABLE = ("post", "market/offer")
"""The types of message that a steward can hide. Questions and votes cannot be hidden."""


def circles_in_force(peer: Peer, group: str) -> list[Circle]:
    """Return the circles of a group, except continuations that were undone."""
    return [
        circle for circle in peer.circles.in_group(group) if not peer.circles.reverted_to(circle)
    ]


def first_by(circles: Iterable[Circle], founder: FeedId) -> Circle | None:
    """Return the first of ``circles`` that a person has founded; None if they founded none."""
    founded = (circle for circle in circles if circle.founder == founder)
    return min(founded, key=lambda circle: circle.minutes[0].statement.sequence, default=None)


def moderating_circle(peer: Peer, group: str) -> Circle | None:
    """Return the circle whose steward can hide messages; None if the creator has founded none."""
    info = peer.groups.get(group)
    first = first_by(circles_in_force(peer, group), info.creator) if info else None
    return followed_community(peer, first).latest if first else None


def hidden_in(peer: Peer, group: str | None) -> Mapping[MsgId, FeedId]:
    """Map the ids that a group's minutes hide to the steward who hid each; empty for None.

    The ids are unchecked: one may name a message of another group, or of a type that is not
    hideable.
    """
    if not (group and any(circle.hidden for circle in peer.circles.in_group(group))):
        return {}
    circle = moderating_circle(peer, group)
    return circle.hidden if circle else {}


def hidden_numbers(peer: Peer, groups: Iterable[str]) -> list[int]:
    """Return the positions in the log (``received_no``) of some groups' hidden messages."""
    hidden_nos: list[int] = []
    for group in groups:
        if keys := hidden_in(peer, group):
            numbers = [stored.received_no for stored in peer.log.with_keys({*keys}).values()]
            # The minutes can list any id, but a steward has a say only about this group.
            hidden_nos += [
                opened.stored.received_no
                for opened in peer.private.at_numbers(numbers)
                if opened.group == group and opened.content.get("type") in HIDEABLE
            ]
    return hidden_nos
