"""When a poll becomes old: it gives no more duties, promises, dates or news. Pure functions.

Only a new message about it makes an old poll current again. So a poll never becomes old while the
minutes or another poll can still give the owner something to do in it.
"""

import math
from collections.abc import Iterator

from lichen.apps.circles import board
from lichen.apps.circles.board import DAY_MS
from lichen.apps.circles.rules import MET, TIE, Tally
from lichen.feed.message import FeedId
from lichen.feed.statements import Statement

STALE_MS = 30 * DAY_MS
"""After this time, nothing is news, and a poll outside circles is no longer closed."""
FINISHED_MS = 7 * DAY_MS
"""How long a finished poll stays on the page of its circle."""


def has_just_finished(tally: Tally, now_ms: float) -> bool:
    """Return whether a poll that is no longer open has ended within ``FINISHED_MS``."""
    ending = tally.close.statement if tally.close else tally.withdrawal
    ends = [board.time_of(ending) if ending else tally.poll.deadline_ms or 0]
    if tally.poll.origin and tally.outcome:  # the result of a copy comes days after its close
        ends.append(board.time_of(tally.outcome.statement))
    return now_ms - max(ends) < FINISHED_MS


def old_from_ms(tally: Tally, own: FeedId) -> float:
    """Return the time from which a poll is old; infinity if something is unfinished."""
    if _is_unfinished(tally) or _has_open_pledge(tally, own):
        return math.inf
    poll = tally.poll
    statements = [*_statements(tally)]
    written_ms = max(map(board.time_of, statements))
    ends = [written_ms, *poll.times, *filter(None, poll.ends)]
    if poll.kind.traits.is_on_board:
        halvings = math.log2((len(tally.messages.answers) + 1) / board.WEIGHT_MIN)
        ends.append(written_ms + halvings * board.HALF_LIFE_MS - STALE_MS)
    elif tally.close is None and tally.withdrawal is None:
        ends.append(poll.deadline_ms or math.inf)
    # What arrives late is still news, but the history of a circle is none to a newcomer.
    is_history = max(ends) + STALE_MS < poll.statement.received_ms and not _had_part(tally, own)
    if not is_history:
        ends += [each.received_ms for each in statements]
    return max(ends) + STALE_MS


def _is_unfinished(tally: Tally) -> bool:
    """Return whether a poll of a circle awaits minutes, a close, or the result from above."""
    poll = tally.poll
    if poll.circle is None:
        return False
    if not (tally.circle and tally.electorate and poll.asker in tally.circle.ever_members):
        return True
    if poll.origin is not None and (tally.verdict is None or tally.verdict.name == TIE):
        return True
    return poll.kind.traits.closer is not None and tally.close is None and tally.withdrawal is None


def _has_open_pledge(tally: Tally, own: FeedId) -> bool:
    """Return whether the owner has accepted the step that was met, and is not done."""
    verdict = tally.verdict
    if verdict is None or verdict.name != MET or tally.withdrawal:
        return False
    last = next((each for each in reversed(tally.messages.answers) if each.author == own), None)
    if last is None or last.vote is None or last.is_done:
        return False
    return last.is_personal and last.vote.choices <= verdict.choices


def _had_part(tally: Tally, own: FeedId) -> bool:
    if tally.electorate is None or (tally.close and own in tally.electorate.members):
        return True
    return any(each.author == own for each in tally.messages.answers)


def _statements(tally: Tally) -> Iterator[Statement]:
    messages = tally.messages
    yield messages.poll.statement
    yield from messages.withdrawals
    for parts in messages.answers, messages.closes, messages.outcomes, messages.changes:
        yield from (each.statement for each in parts)
    if tally.correction is not None:
        yield tally.correction.statement
