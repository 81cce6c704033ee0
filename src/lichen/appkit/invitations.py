"""The request that joins a private circle by invitation.

It is here because a command of the app ``circles`` sends it, the app ``groups`` answers it, and no
app imports another.
"""

from lichen.feed.boxes.hidden import Hidden
from lichen.feed.message import MsgId
from lichen.node.interface.requests import Request


class AcceptedCircle(Hidden, frozen=True):
    """A circle whose invitation the owner has accepted."""

    name: str
    group: str
    """The id of the circle's private group."""
    circle: MsgId | None
    """The circle's id.

    Null until the peer has asked to join, which it does once the circle has arrived.
    """


class AcceptCircle(Request[AcceptedCircle]):
    """Accept the invitation to a private circle, and ask to join the circle.

    If people outside the circle can read it, this is refused with their names.
    """

    METHOD = "groups.acceptCircle"
    IS_PRIVATE = True
    circle: str
    """The beginning of its name, or of the ``id`` of the invitation."""
    anyway: bool = False
    """Join although others can read it."""
