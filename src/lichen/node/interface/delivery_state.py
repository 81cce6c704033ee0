"""The results of ``delivery.py``. Commands import them without loading the store."""

from typing import Literal

from lichen.feed.boxes.hidden import Hidden
from lichen.feed.message import FeedId

Obstacle = Literal["no-route", "blocks-you", "you-block"]


class Delivery(Hidden, frozen=True):
    """How far one of the owner's private messages has come."""

    state: Literal["waiting", "on-its-way", "delivered"]
    """``waiting``: neither confirmed by a peer nor sent by radio. ``delivered``: every reader has
    it."""
    reached: tuple[FeedId, ...]
    """The readers whose peer has confirmed it, or who have referred to it or a later message."""
    pending: tuple[FeedId, ...]
    """The other readers, except the owner. Unless it is ``waiting``, they may have it too."""
