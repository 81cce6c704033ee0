"""The paths of the app's pages. They hold ids only, never a name or a text."""

from lichen.feed.message import MsgId
from lichen.sdk.web import segment_of

MOVING_AWAY = "/circles/moving-away"


def circle_path(key: MsgId) -> str:
    """Return the path of a circle."""
    return f"/circles/{segment_of(key)}"


def poll_path(key: MsgId) -> str:
    """Return the path of a poll."""
    return f"/questions/{segment_of(key)}"
