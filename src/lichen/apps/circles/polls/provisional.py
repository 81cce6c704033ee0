"""What a peer may say about a poll whose close has not arrived. Thread-safe.

Only the *close*, the closer's list of answers, is final, and the closer may be away for days.
Meanwhile each peer shows what its own answers give. That can change, and can differ between peers,
so it is never a ``Tally.verdict``. Summaries and Activity use this module.

A *pledge* is a promise to act if enough others do, and its options are rising totals, called steps.
It is *reached* while it has enough for its highest step. A *copy*, which a wider circle has passed
down, has no result of its own: it is reached if the top poll is stored here, has the copy's totals,
and has enough. A *continuation* is a new circle that carries on an old one.

``tally.count`` has the timely answers, which a close would list, and ``count.verdict`` is what
these give. ``tally.latest`` has everybody's latest answer, however late.

Only a pledge ``has_steps`` and ``can_join_late``. A poll is ``OPEN`` until it has a close, and
``CHECKED`` once the listed answers are here and give the totals of the close.
"""

from lichen.apps.circles import copies, pledges, queries, rules
from lichen.apps.circles.polls import moves
from lichen.apps.circles.rules import OPEN, Tally
from lichen.sdk import Peer


def is_reached(peer: Peer, tally: Tally) -> bool:
    """Return whether a pledge without a verdict has enough for its highest step."""
    if not tally.poll.kind.traits.has_steps or tally.verdict is not None:
        return False
    top = deciding_poll(peer, tally)
    if top is None or not pledges.is_at_top(top.poll, top.count):
        return False
    # Neither a withdrawal after the deadline nor a removal from a continuation changes the count,
    # but those people will not act. ``latest`` lacks those who have withdrawn. ``gone`` has the
    # keys that the old circle, where a pledge is counted, still lists although the continuation has
    # lost or replaced them.
    gone = moves.pledged_but_gone(peer, top)
    standing = [answer for answer in top.latest.answers if answer.author not in gone]
    if not pledges.is_at_top(top.poll, rules.count_of(top.poll, top.electorate, standing)):
        return False
    # A copy and its top poll can each be withdrawn or superseded, so both are checked.
    return _still_holds(peer, tally) and (top is tally or _still_holds(peer, top))


def has_result_so_far(peer: Peer, tally: Tally, now_ms: float) -> bool:
    """Return whether a poll takes no more answers, and lacks only its close for a verdict.

    A pledge never does, since people can join it late. Sign-ups, tasks and copies count no verdict.
    """
    poll = tally.poll
    if tally.state != OPEN or tally.count.verdict is None or poll.kind.traits.can_join_late:
        return False
    return queries.is_overdue(poll, now_ms) and _still_holds(peer, tally)


def deciding_poll(peer: Peer, tally: Tally) -> Tally | None:
    """Return the poll whose close decides: a poll itself, or the top poll of a copy.

    None if the totals of a copy are not known to count in the top poll.
    """
    visited = set()  # circles can have seats in each other
    while tally.poll.origin is not None:
        # A copy's totals go up only once it is closed, and they are relied on only once that is
        # checked.
        if tally.state != rules.CHECKED or tally.poll.key in visited:
            return None
        visited.add(tally.poll.key)
        parent = queries.parent_poll(peer, tally)
        # The parent is the poll one level up, which may be a copy too. It is None if it is not
        # stored here. The copy's totals get there by a delegate's report.
        if parent is None or not copies.has_totals_of(parent, tally.poll.circle):
            return None
        tally = parent
    return tally


def _still_holds(peer: Peer, tally: Tally) -> bool:
    """Return whether a poll can still be decided.

    It cannot if it is withdrawn, was asked by somebody who never was a member of its circle, or
    belongs to a continuation that was *undone* by removing its founder for good. Nor can it if it
    was asked again in a continuation, or repeats a poll that has a verdict, since a question must
    get only one.
    """
    if tally.withdrawal is not None or not queries.is_valid(peer, tally):
        return False
    return not (queries.asked_again(peer, tally) or queries.is_closed_before(peer, tally))
