"""When a poll becomes old: it gives no more duties, promises, dates or news. Pure functions.

``current.py`` leaves old polls out of Home, Activity and the peer's automatic work, so that these
do not slow down as a circle's history grows. The lists of all and of closed polls still have them.

Only a new message about it makes an old poll current again. So a poll never becomes old while the
*minutes* (its circle's record of members and decisions) or another poll can still give the owner
something to do in it. That other poll is the ``origin`` of a *copy*: a wider circle has passed the
question down, and the verdict comes back from there in an *outcome*.
"""

import math
from collections.abc import Iterator

from lichen.apps.circles import board
from lichen.apps.circles.content import DAY_MS, time_of
from lichen.apps.circles.rules import MET, TIE, Tally
from lichen.feed.message import FeedId
from lichen.feed.statements import Statement

STALE_MS = 30 * DAY_MS
"""How long a poll stays current after its last message or date.

After this time, an event is no news either, and an overdue poll outside circles is no longer
closed.
"""
FINISHED_MS = 7 * DAY_MS
"""How long a finished poll stays on the page of its circle."""


def has_just_finished(tally: Tally, now_ms: float) -> bool:
    """Return whether a poll that is no longer open has ended within ``FINISHED_MS``."""
    ending = tally.close.statement if tally.close else tally.withdrawal
    ends = [time_of(ending) if ending else tally.poll.deadline_ms or 0]
    if tally.poll.origin and tally.outcome:  # the result of a copy comes days after its close
        ends.append(time_of(tally.outcome.statement))
    return now_ms - max(ends) < FINISHED_MS


def old_from_ms(tally: Tally, own: FeedId) -> float:
    """Return from when a poll is old for the owner; infinity if something is unfinished."""
    if _is_unfinished(tally) or _has_open_pledge(tally, own):
        return math.inf
    poll = tally.poll
    statements = [*_statements(tally)]
    written_ms = max(map(time_of, statements))
    ends = [written_ms, *poll.times, *filter(None, poll.ends)]
    if poll.kind.traits.is_on_board:
        # A task stays until it has faded from the board. The question and each answer weigh at most
        # 1 at ``written_ms``, and halve from then on. ``STALE_MS`` is added again below.
        halvings = math.log2((len(tally.messages.answers) + 1) / board.WEIGHT_MIN)
        ends.append(written_ms + halvings * board.HALF_LIFE_MS - STALE_MS)
    elif tally.close is None and tally.withdrawal is None:
        # A sign-up, or an unclosed poll outside circles, ends at its deadline.
        ends.append(poll.deadline_ms or math.inf)
    # What arrives late is still news, but the history of a circle is none to a newcomer.
    is_history = max(ends) + STALE_MS < poll.statement.received_ms and not _had_part(tally, own)
    if not is_history:
        ends += [statement.received_ms for statement in statements]
    return max(ends) + STALE_MS


def _is_unfinished(tally: Tally) -> bool:
    """Return whether a poll of a circle awaits minutes, a close, or the result from above."""
    poll = tally.poll
    if poll.circle is None:
        return False
    # Minutes that have yet to arrive may give the circle, its members at the close, or the asker's
    # admission.
    if not (tally.circle and tally.electorate and poll.asker in tally.circle.ever_members):
        return True
    # The asker in the wider circle can still settle a tie.
    if poll.origin is not None and (tally.verdict is None or tally.verdict.name == TIE):
        return True
    return poll.kind.traits.closer is not None and tally.close is None and tally.withdrawal is None


def _has_open_pledge(tally: Tally, own: FeedId) -> bool:
    """Return whether the owner has accepted the step at which a pledge was met, and is not done."""
    verdict = tally.verdict
    if verdict is None or verdict.name != MET or tally.withdrawal:
        return False
    last = next(
        (answer for answer in reversed(tally.messages.answers) if answer.author == own), None
    )
    if last is None or last.vote is None or last.is_done:
        return False
    # Both tuples have one step. An answer names the lowest that its author accepts.
    return last.is_personal and last.vote.choices <= verdict.choices


def _had_part(tally: Tally, own: FeedId) -> bool:
    """Return whether the owner has answered a poll, or was a member at its close.

    Outside circles there are no newcomers, so that is always True.
    """
    if tally.electorate is None or (tally.close and own in tally.electorate.members):
        return True
    return any(answer.author == own for answer in tally.messages.answers)


def _statements(tally: Tally) -> Iterator[Statement]:
    messages = tally.messages
    yield messages.poll.statement
    yield from messages.withdrawals
    for parsed_messages in messages.answers, messages.closes, messages.outcomes, messages.changes:
        yield from (message.statement for message in parsed_messages)
    if tally.correction is not None:
        yield tally.correction.statement
