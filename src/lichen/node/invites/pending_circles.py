"""The circles that the owner has accepted a link to, but has not been able to ask to join yet."""

from contextlib import suppress
from typing import Literal

import msgspec

from lichen.feed.invites import LinkedCircle
from lichen.feed.message import FeedId
from lichen.node.runtime.context import Context

SETTING = "pending-circles"


class PendingCircle(LinkedCircle, frozen=True, kw_only=True):
    """The circle of an accepted link.

    ``awaits``: ``follows`` until the owner has published them, ``key`` until the inviter has sent
    that of the group, and ``circle`` until its first message is here.
    """

    inviter: FeedId
    accepted_s: float
    awaits: Literal["follows", "key", "circle"] = "follows"


def pending_circles(context: Context) -> list[PendingCircle]:
    """Return the pending circles, oldest first."""
    with suppress(msgspec.ValidationError):  # never set
        return msgspec.convert(context.store.local.setting(SETTING), list[PendingCircle])
    return []
