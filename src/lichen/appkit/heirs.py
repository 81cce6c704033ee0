"""Whether the keys of a private circle let a member become its steward. Thread-safe.

The hand-over and the preview of a move both ask here, so that they agree.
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
LACKS_KEY = "lacks-key"


def obstacles_of(peer: "Peer", circle: "Circle", heirs: Iterable[FeedId]) -> dict[FeedId, str]:
    """Return the obstacle of each heir who could not read the whole minutes or finish a removal."""
    if circle.group is None:
        return {}
    status = peer.groups.keys.status(circle.group)
    found = dict.fromkeys(status.unreached, LACKS_KEY)
    if status.is_change_due:
        found |= dict.fromkeys(status.awaited, MUST_UPDATE)
    return {feed: found[feed] for feed in heirs if feed in found}


def refusal_for(obstacle: str) -> ApiError:
    """Return the error for a hand-over to somebody with an obstacle."""
    if obstacle == MUST_UPDATE:
        return ApiError("refused", N_("This person has to update Lichen first."))
    words = N_("This person is not known to have the circle's new key yet.")
    hint = N_("Try again once they have synced with you, or written in the circle.")
    return ApiError("refused", words, hint)
