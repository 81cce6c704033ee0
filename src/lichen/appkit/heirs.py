"""Whether the keys of a private circle let a member become its steward. Thread-safe.

The *steward* runs a circle, and can hand that over to an *heir*. A private circle's *minutes* are
encrypted with the key of its group, which changes after somebody is removed for good. An heir must
be able to read all of the minutes, and to finish such a change.

The hand-over, and the preview of a steward's move to a new identity, both ask here. So the preview
offers nobody whom the hand-over would refuse.
"""

from collections.abc import Iterable
from typing import TYPE_CHECKING

from lichen.feed.message import FeedId
from lichen.node.errors import ApiError
from lichen.words import N_

if TYPE_CHECKING:
    from lichen.feed.circles import Circle
    from lichen.node.interface.peer import Peer

MUST_UPDATE = "must-update"
"""A change of the key is due, and the heir's Lichen has not said that it can follow one."""
LACKS_KEY = "lacks-key"
"""The heir is not known to have the group's newest key."""


def obstacles_of(peer: "Peer", circle: "Circle", heirs: Iterable[FeedId]) -> dict[FeedId, str]:
    """Map those of ``heirs`` who cannot take over to the reason.

    A public circle has no obstacle.
    """
    if circle.group is None:
        return {}
    status = peer.groups.keys.status(circle.group)
    obstacles = dict.fromkeys(status.unreached, LACKS_KEY)
    if status.is_change_due:
        obstacles |= dict.fromkeys(status.awaited, MUST_UPDATE)
    return {feed: obstacles[feed] for feed in heirs if feed in obstacles}


def refusal_for(obstacle: str) -> ApiError:
    """Return the error for a hand-over to somebody with an obstacle."""
    if obstacle == MUST_UPDATE:
        return ApiError("refused", N_("This person has to update Lichen first."))
    message = N_("This person is not known to have the circle's new key yet.")
    hint = N_("Try again once they have synced with you, or written in the circle.")
    return ApiError("refused", message, hint)
