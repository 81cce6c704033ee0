"""Who can cancel a gathering or undo that, and whose message decides. Thread-safe.

Anybody may edit a gathering, but only its *host* (the organiser) and the steward of its circle can
cancel it. A message that cancels it, or undoes that, is a *step*. ``queries.py`` reads the steps,
drops those that do not count (``valid_steps``), and applies the one that decides (``last_step``).

The *steward* leads a circle, and records its members in the *minutes*. Stewards change in two ways:
one hands over in an entry of the minutes, or the *deputy* takes over by founding a *continuation*,
a new circle that takes the place of the old one. A step that a steward took before either event
still counts, and a later one does not.
"""

from collections.abc import Iterable, Iterator, Sequence
from itertools import pairwise

import msgspec
from msgspec.structs import replace

from lichen.feed.message import FeedId, MsgId
from lichen.sdk import Circle, Peer


class Step(msgspec.Struct, frozen=True, array_like=True):
    """A message that cancels a gathering or undoes that, as a row of the view."""

    field: str
    """``cancelled``, or ``restored`` for an undoing."""
    said_ms: float
    """The time that its author claims, but no later than its arrival here."""
    author: FeedId
    sequence: int
    """The message's position in its author's feed."""
    message: MsgId
    reason: str
    follows: str | None
    """The message that it names as the one before: the step that it overrides, or else an edit."""


def may_cancel(
    peer: Peer, host: FeedId, circle: Circle | None, feed: FeedId, step: Step | None = None
) -> bool:
    """Return whether ``feed`` can cancel now or, with ``step``, whether that step counts.

    ``circle`` is the gathering's circle, or None if it has none.
    """
    if feed == host or circle is None:
        return feed == host
    # The steward has admitted this key in the place of the host's, such as after a lost phone.
    if feed == circle.newest_key(host):
        return True
    # The author signed an entry as steward after the step, so their time in office had not ended.
    # Both are in one feed, whose order needs no clock.
    if step is not None and any(
        before.state.steward == feed == entry.statement.author
        and step.sequence < entry.statement.sequence
        for before, entry in pairwise(circle.minutes)
    ):
        return True
    continuation = circle.continuation(peer.circles.successors(circle), peer.id)
    if continuation is None:
        return feed == circle.steward
    # The deputy took over in another feed than the steward's, so only claimed times give an order.
    is_before_takeover = (
        step is not None and step.said_ms < continuation.minutes[0].statement.claimed_ms
    )
    if is_before_takeover and feed == circle.steward:
        return True
    return may_cancel(peer, host, continuation, feed, step=step)


def valid_steps(
    peer: Peer, host: FeedId, circle: Circle | None, steps: Sequence[Step]
) -> Iterator[Step]:
    """Yield, unchanged, the steps that count by ``may_cancel``."""
    said_ms_by_id: dict[str | None, float] = {step.message: step.said_ms for step in steps}
    for step in steps:
        # A step is no older than the one that it follows. Otherwise a former steward could undo
        # the new steward's step by claiming a time before the takeover.
        dated = replace(step, said_ms=max(step.said_ms, said_ms_by_id.get(step.follows, 0)))
        if may_cancel(peer, host, circle, step.author, step=dated):
            yield step


def last_step(steps: Iterable[Step]) -> Step | None:
    """Return the step that decides, or None if there are no steps.

    Clocks may be wrong, so a step loses to a later one of its author, and to one that names it in
    ``follows``. Times decide only among the rest, whose authors acted independently. The id breaks
    a tie, so that the order of arrival does not matter.
    """
    ordered = sorted(steps, key=lambda step: step.sequence)
    overridden_ids = {step.follows for step in ordered}
    latest_of_each_author = {step.author: step for step in ordered}.values()
    standing = (step for step in latest_of_each_author if step.message not in overridden_ids)
    return max(standing, key=lambda step: (step.said_ms, step.message), default=None)
