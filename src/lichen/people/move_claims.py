"""The results of ``moves.py``: claims that one feed is the new identity of another's owner.

They are in a module of their own, so that commands can import them without the store. Docstrings
give the fields in camel case, as JSON has them.
"""

from typing import Literal

import msgspec

from lichen.feed.message import FeedId, MsgId

State = Literal["open", "accepted", "dismissed"]
"""The viewer's answer to a claim; ``open`` if there is none."""
Tie = Literal["own", "earlier", "blocked", "muted", "other"]
"""What the old id is to the viewer. ``earlier`` is an id from which the viewer has moved."""


class MoveClaim(msgspec.Struct, frozen=True, rename="camel"):
    """The claim of ``new`` to succeed a feed, in the message ``key``.

    ``isSigned``: the old key confirms it, which a thief of that key can do too. ``acceptedBy``: the
    viewer's follows who have accepted it in public. ``isNear``: ``new`` is not hidden, and is the
    viewer, or the viewer or one of the viewer's follows other than the old id follows or accepts
    it. An accepted claim that was withdrawn, or is not stored here, has no ``key``.
    """

    new: FeedId
    key: MsgId | None
    is_signed: bool
    state: State
    accepted_by: tuple[FeedId, ...]
    is_near: bool


class Succession(msgspec.Struct, frozen=True, rename="camel"):
    """The most credible of the ``count`` claims to succeed ``old``, the best first.

    The key of ``old`` has signed ``signedCount`` of all claims. ``tie`` says whether ``old`` is the
    viewer's own id, an earlier one, or is blocked or muted.
    """

    old: FeedId
    tie: Tie
    claims: tuple[MoveClaim, ...]
    count: int
    signed_count: int
