"""The board: tasks sorted by traces that fade, so that nobody has to tidy it. Pure functions.

A *task* is a poll that is never closed, and whose answers say "needed", "taken" or "done". The
*board* lists a circle's tasks, beginning with those that most people have recently cared about.

Each member's latest answer is a *trace*, and asking is the asker's first. A trace weighs 1, and
halves every 14 days. Answering again renews it, but gives nobody a second one. A task that is
neither taken nor done has *faded* once its traces weigh too little. The circle's page then leaves
it out, but the list of all tasks still has it. Ages are measured on the reader's clock, so peers
may order tasks differently; no verdict depends on that.
"""

from itertools import pairwise
from typing import Final

import msgspec

from lichen.apps.circles.content import DAY_MS, SignedAnswer, time_of
from lichen.apps.circles.rules import Tally, latest_answers
from lichen.feed.circles import Circle
from lichen.feed.message import FeedId
from lichen.feed.statements import Statement

HALF_LIFE_MS: Final = 14 * DAY_MS
CLAIM_MS: Final = 7 * DAY_MS
"""How long "I'll do it" holds unless it is renewed. Then the task is free again."""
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
    """How many people have a trace on it, including the asker."""
    last_ms: float
    """The time of the latest trace."""
    by: tuple[FeedId, ...]
    """Who has taken it, or done it."""
    lapses_ms: dict[FeedId, float]
    """When the claim of each person who has taken it ends. Empty once it is done."""

    def rank(self) -> tuple[bool, float]:
        """Return the key that sorts the board: the heaviest first, and done tasks last."""
        return self.status == DONE, -self.weight


def task_of(tally: Tally, now_ms: float) -> Task:
    """Return the status and the weight of a task at a time.

    It is done while anybody's latest answer says so. Several people can hold a claim, as when they
    took it while out of touch.
    """
    traces = {tally.poll.asker: (NEEDED, time_of(tally.poll.statement))}
    for answer in (*tally.latest.answers, *_done_by_former_members(tally)):
        if answer.vote is not None:
            traces[answer.author] = STATUSES[answer.vote.choices[0]], time_of(answer.statement)
    # An age is at least 0, so that a trace weighs at most 1 if the reader's clock goes back.
    weight = sum(0.5 ** (max(0, now_ms - at_ms) / HALF_LIFE_MS) for _, at_ms in traces.values())
    done = tuple(feed for feed, (choice, _) in traces.items() if choice == DONE)
    lapses_ms = {
        feed: at_ms + CLAIM_MS
        for feed, (choice, at_ms) in traces.items()
        if choice == TAKEN and now_ms < at_ms + CLAIM_MS and not done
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
    return Task(
        status=status,
        weight=weight,
        people=len(traces),
        last_ms=last_ms,
        by=done or tuple(lapses_ms),
        lapses_ms=lapses_ms,
    )


def _done_by_former_members(tally: Tally) -> list[SignedAnswer]:
    """Return the answers "done" that people gave before they left the circle.

    The tally has only the answers of present members, but a task stays done when somebody leaves.
    """
    if (circle := tally.circle) is None:
        return []
    present = {*circle.remaining()}
    former = [answer for answer in tally.messages.answers if answer.author not in present]
    latest = latest_answers(answer for answer in former if _was_member(circle, answer.statement))
    return [
        answer
        for answer in latest
        if answer.vote and answer.vote.choices == (STATUSES.index(DONE),)
    ]


def _was_member(circle: Circle, answer: Statement) -> bool:
    """Return whether a former member wrote a message before leaving or being removed."""
    # A silenced message is one that its private group does not show, as after a removal for good.
    if answer.is_silenced or answer.author not in circle.ever_members:
        return False
    # A notice of leaving is in the same feed as the answer, so their order is certain. A removal is
    # an entry of the steward's minutes, so only dates can be compared.
    request = circle.requests.get(answer.author)
    if request and not request.is_joined and answer.author not in circle.refused:
        return answer.sequence < request.statement.sequence
    return any(
        answer.author in before.state.members and time_of(answer) <= entry.statement.claimed_ms
        for before, entry in pairwise(circle.minutes)
    )
