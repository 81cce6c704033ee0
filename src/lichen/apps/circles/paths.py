"""The paths of the app's pages. They hold ids only, never a name or a text."""

from lichen.feed.message import MsgId
from lichen.sdk.web import segment_of

MOVING_AWAY = "/circles/moving-away"


def circle_path(circle_id: MsgId) -> str:
    """Return the path of a circle."""
    return f"/circles/{segment_of(circle_id)}"


def poll_path(poll_id: MsgId) -> str:
    """Return the path of a poll."""
    return f"/questions/{segment_of(poll_id)}"
