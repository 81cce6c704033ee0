"""Who can cancel a gathering or undo that, and whose message decides. Thread-safe.

Its organiser can, and so can the steward of its circle. What a steward did before handing over
holds. The message also changes the title, for programs that know no cancelling.
"""

from collections.abc import Iterable
from itertools import pairwise

import msgspec

from lichen.feed.message import FeedId, MsgId
from lichen.sdk import Circle, Peer


class Step(msgspec.Struct, frozen=True, array_like=True):
    """A message that cancels a gathering or undoes that. ``follows`` is the step before it."""

    field: str
    said_ms: float
    author: FeedId
    sequence: int
    message: MsgId
    reason: str
    follows: str | None


def may_cancel(
    peer: Peer, host: FeedId, circle: Circle | None, feed: FeedId, sequence: int | None = None
) -> bool:
    """Return whether somebody can cancel now, or could with the message at ``sequence``."""
    if feed == host or circle is None:
        return feed == host
    if feed in (circle.steward, circle.newest_key(host)):
        return True
    if sequence is not None and any(
        before.state.steward == feed == entry.statement.author
        and sequence < entry.statement.sequence
        for before, entry in pairwise(circle.minutes)
    ):
        return True
    later = circle.continuation(peer.circles.successors(circle), peer.id)
    return later is not None and may_cancel(peer, host, later, feed, sequence)


def last_step(steps: Iterable[Step]) -> Step | None:
    """Return the step that decides. Clocks count only between steps that were taken apart."""
    ordered = sorted(steps, key=lambda each: each.sequence)
    followed = {each.follows for each in ordered}
    latest = {each.author: each for each in ordered}.values()
    open_ = (each for each in latest if each.message not in followed)
    return max(open_, key=lambda each: (each.said_ms, each.message), default=None)
