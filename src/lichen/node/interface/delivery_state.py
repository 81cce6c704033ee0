"""The results of ``Peer.delivery`` and ``Peer.unreachable``, which ``delivery.py`` computes.

They have a module of their own, so that commands can import them without loading the store.
"""

from typing import Literal

from lichen.feed.boxes.hidden import Hidden
from lichen.feed.message import FeedId

Obstacle = Literal["no-route", "blocks-you", "you-block"]
"""Why the owner's messages are not known to reach somebody.

``no-route``: nothing shows that their peer wants the owner's feed. The others name a block.
"""


class Delivery(Hidden, frozen=True):
    """How far one of the owner's private messages has come."""

    state: Literal["waiting", "on-its-way", "delivered"]
    """``waiting``: no peer has confirmed the message, and it was not sent by radio.

    ``on-its-way``: it has left this computer, but some readers are ``pending``. ``delivered``:
    every reader has it.
    """
    reached: tuple[FeedId, ...]
    """The readers whose peer has confirmed the message, or who have referred to it or a later one.
    """
    pending: tuple[FeedId, ...]
    """The other readers, except the owner.

    Unless the state is ``waiting``, they may have it too.
    """
