"""Who can cancel a gathering or undo that, and whose message decides. Thread-safe.

Its organiser can, and so can the steward of its circle. What a steward did before handing over, or
before a deputy took over, holds. The message also changes the title, for programs that know no
cancelling.
"""

from collections.abc import Iterable, Iterator, Sequence
from itertools import pairwise

import msgspec
from msgspec.structs import replace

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
    peer: Peer, host: FeedId, circle: Circle | None, feed: FeedId, step: Step | None = None
) -> bool:
    """Return whether somebody can cancel now, or could when they took ``step``."""
    if feed == host or circle is None:
        return feed == host
    if feed == circle.newest_key(host):
        return True
    if step is not None and any(
        before.state.steward == feed == entry.statement.author
        and step.sequence < entry.statement.sequence
        for before, entry in pairwise(circle.minutes)
    ):
        return True
    later = circle.continuation(peer.circles.successors(circle), peer.id)
    if later is None:
        return feed == circle.steward
    is_earlier = step is not None and step.said_ms < later.minutes[0].statement.claimed_ms
    return (is_earlier and feed == circle.steward) or may_cancel(peer, host, later, feed, step)


def valid_steps(
    peer: Peer, host: FeedId, circle: Circle | None, steps: Sequence[Step]
) -> Iterator[Step]:
    """Yield the steps that count. None can claim to be older than the one that it follows."""
    times: dict[str | None, float] = {each.message: each.said_ms for each in steps}
    for each in steps:
        dated = replace(each, said_ms=max(each.said_ms, times.get(each.follows, 0)))
        if may_cancel(peer, host, circle, each.author, dated):
            yield each


def last_step(steps: Iterable[Step]) -> Step | None:
    """Return the step that decides. Clocks count only between steps that were taken apart."""
    ordered = sorted(steps, key=lambda each: each.sequence)
    followed = {each.follows for each in ordered}
    latest = {each.author: each for each in ordered}.values()
    open_ = (each for each in latest if each.message not in followed)
    return max(open_, key=lambda each: (each.said_ms, each.message), default=None)
