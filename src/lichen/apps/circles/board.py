"""The board: tasks sorted by traces that fade, so that nobody has to tidy it. Pure functions.

Each member's latest answer is a trace, and asking is the first. Ages are measured on the reader's
clock, so peers may order tasks differently; no verdict depends on that.
"""

from itertools import pairwise
from typing import Final

import msgspec

from lichen.apps.circles.content import SignedAnswer
from lichen.apps.circles.rules import Tally, latest_answers
from lichen.feed.circles import Circle
from lichen.feed.message import FeedId
from lichen.feed.statements import Statement

DAY_MS: Final = 86_400_000
HALF_LIFE_MS: Final = 14 * DAY_MS
CLAIM_MS: Final = 7 * DAY_MS
"""How long "I'll do it" holds unless it is renewed."""
WEIGHT_MIN: Final = 1 / 8
"""A lighter task has faded: a lone trace after 42 days."""
NEEDED = "needed"
TAKEN = "taken"
DONE = "done"
FADED = "faded"
STATUSES: Final = (NEEDED, TAKEN, DONE, FADED)
"""The first three are also the options of a task, in this order."""


class Task(msgspec.Struct, frozen=True, rename="camel"):
    """The place of a task on the board."""

    status: str
    """needed, taken, done or faded."""
    weight: float
    """The sum of its traces. Each weighs 1 and halves every 14 days."""
    people: int
    last_ms: float
    by: tuple[FeedId, ...]
    """Who has taken it, or done it."""
    lapses_ms: dict[FeedId, float]
    """When the claim of each of them ends."""

    def rank(self) -> tuple[bool, float]:
        """Return the key that sorts the board: the heaviest first, and done tasks last."""
        return self.status == DONE, -self.weight


def time_of(statement: Statement) -> float:
    """Return the claimed time of a message or the time of its receipt, whichever is earlier."""
    return max(0, min(statement.claimed_ms, statement.received_ms))


def task_of(tally: Tally, now_ms: float) -> Task:
    """Return the status and the weight of a task at a time."""
    traces = {tally.poll.asker: (NEEDED, time_of(tally.poll.statement))}
    for each in (*tally.latest.answers, *_done_by_former_members(tally)):
        if each.vote is not None:
            traces[each.author] = STATUSES[each.vote.choices[0]], time_of(each.statement)
    weight = sum(0.5 ** (max(0, now_ms - at_ms) / HALF_LIFE_MS) for _, at_ms in traces.values())
    done = tuple(feed for feed, (said, _) in traces.items() if said == DONE)
    lapses_ms = {
        feed: at_ms + CLAIM_MS
        for feed, (said, at_ms) in traces.items()
        if said == TAKEN and now_ms < at_ms + CLAIM_MS and not done
    }
    if done:
        status = DONE
    elif lapses_ms:
        status = TAKEN
    elif weight < WEIGHT_MIN:
        status = FADED
    else:
        status = NEEDED
    last_ms = max(at_ms for _, at_ms in traces.values())
    return Task(status, weight, len(traces), last_ms, done or tuple(lapses_ms), lapses_ms)


def _done_by_former_members(tally: Tally) -> list[SignedAnswer]:
    """Return the answers "done" that people gave before they left the circle."""
    if (circle := tally.circle) is None:
        return []
    present = {*circle.remaining()}
    former = [each for each in tally.messages.answers if each.author not in present]
    latest = latest_answers(each for each in former if _was_member(circle, each.statement))
    return [each for each in latest if each.vote and each.vote.choices == (STATUSES.index(DONE),)]


def _was_member(circle: Circle, answer: Statement) -> bool:
    """Return whether a former member wrote a message before leaving or being removed."""
    if answer.is_silenced or answer.author not in circle.ever_members:
        return False
    request = circle.requests.get(answer.author)
    if request and not request.is_joined and answer.author not in circle.refused:
        return answer.sequence < request.statement.sequence
    return any(
        answer.author in before.state.members and time_of(answer) <= entry.statement.claimed_ms
        for before, entry in pairwise(circle.minutes)
    )
