"""The values of ``moves.py``. Commands import them without the store."""

from typing import Literal

import msgspec

from lichen.feed.message import FeedId, MsgId

State = Literal["open", "accepted", "dismissed"]
Tie = Literal["own", "earlier", "blocked", "muted", "other"]


class MoveClaim(msgspec.Struct, frozen=True, rename="camel"):
    """The claim of ``new`` to succeed a feed, in the message ``key``.

    ``isSigned``: the old key confirms it. ``acceptedBy``: the viewer's follows who have accepted it
    in public. ``isNear``: ``new`` is not hidden, and the viewer or one of these follows or accepts
    it. An accepted claim that was withdrawn, or is not stored here, has no ``key``.
    """

    new: FeedId
    key: MsgId | None
    is_signed: bool
    state: State
    accepted_by: tuple[FeedId, ...]
    is_near: bool


class Succession(msgspec.Struct, frozen=True, rename="camel"):
    """The most credible of the ``count`` claims to succeed ``old``, which has signed some.

    ``tie`` says whether ``old`` is the viewer's own id, an earlier one, or is blocked or muted.
    """

    old: FeedId
    tie: Tie
    claims: tuple[MoveClaim, ...]
    count: int
    signed_count: int
