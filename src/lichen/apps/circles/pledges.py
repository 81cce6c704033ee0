"""Advice on a pledge: what is missing for its next step, and what an answer would change.

A *pledge* is a poll that is answered by promises such as "I will if ten do". Its options are rising
*steps*: numbers of people, or amounts if it has a ``unit``. An answer picks the lowest step that
its author accepts, and counts for all higher ones too. It can name *companions*, without whom it
does not hold. The pledge is *met* at the highest step whose total is reached. Here a step is given
by its index.

A *close* ends the pledge and fixes its verdict, but people can still join or withdraw.
``tally.count`` has the answers that the close lists or would list, and ``tally.latest`` everybody's
latest. A *copy* is a pledge that a wider circle has passed down. It has totals, but gets its
verdict from there.

These pure functions serve results, notes, news and the early close. Advice uses the answers that a
close would list, and the counting of ``rules.py``, so that it comes true.
"""

from bisect import bisect_left
from collections.abc import Iterator, Mapping, Sequence
from typing import Final

import msgspec

from lichen.apps.circles import rules
from lichen.apps.circles.content import Poll, SignedAnswer, Vote
from lichen.apps.circles.departures import cause_of, last_ends
from lichen.apps.circles.rules import Count, Tally
from lichen.feed.message import FeedId
from lichen.feed.statements import Statement

CONDITIONS_MAX: Final = 20
"""The most different lists of companions that are tried for each step."""
NAMED_MAX: Final = 5
"""The most people whom the advice names."""


class Need(msgspec.Struct, frozen=True):
    """What would bring a pledge to a higher step."""

    step: int
    more: int
    """How many people besides ``people``, or what amount in all."""
    people: tuple[FeedId, ...] = ()
    """Who must take part, because others have pledged only with them."""


def need_of(tally: Tally) -> Need | None:
    """Return the smallest need that would reach a higher step; None at the highest step.

    It is the best among those that ``_needs`` tries, so there may be a smaller one.
    """
    met_step = _met_step(tally.count.verdict)
    steps = range(0 if met_step is None else met_step + 1, len(tally.poll.options))

    def size(need: Need) -> tuple[int, int]:
        named_count = len(need.people)
        # Without a unit, the named people are needed besides ``more``. What amounts they would give
        # is unknown. Of two equal needs, the one that names fewer people wins.
        return need.more + (0 if tally.poll.unit else named_count), named_count

    return min((need for step in steps for need in _needs(tally, step)), key=size, default=None)


def if_chosen(tally: Tally, own: FeedId, *, would_count: bool) -> list[int | None]:
    """Return, for each step, the step that is met if ``own`` picks it without companions.

    None means that no step is met. Without ``would_count``, as after the deadline, the answer
    changes nothing.
    """
    poll = tally.poll
    steps = range(len(tally.poll.options))
    if not would_count:
        return [_met_step(tally.count.verdict) for _ in steps]
    totals_without = rules.add_up(
        poll, [answer for answer in tally.count.answers if answer.author != own]
    )
    totals_with = _totals_with(tally, [own])
    # Picking a step adds nothing to the lower ones. A pledge's verdict needs no turnout.
    totals_by_choice = (totals_without[:step] + totals_with[step:] for step in steps)
    return [
        _met_step(rules.verdict_of(poll, tally.circle, totals, turnout=0))
        for totals in totals_by_choice
    ]


def is_at_top(poll: Poll, count: Count) -> bool:
    """Return whether a count meets the highest step of a pledge. That of a copy never does."""
    return count.verdict == rules.Verdict(rules.MET, (len(poll.options) - 1,))


def would_complete(tally: Tally, own: FeedId, vote: Vote) -> bool:
    """Return whether an open pledge would reach its highest step by somebody's new amount.

    A pledge closes as soon as it gets there, so the caller asks back in case the amount is
    mistyped. A pledge without a unit has no amounts, and gives False. For a copy, only its own
    totals are known, so these must be enough alone.
    """
    poll = tally.poll
    if not poll.unit or tally.state != rules.OPEN:
        return False
    goal = poll.numbers[-1]
    amounts = {answer.author: answer.vote.amount for answer in tally.count.answers if answer.vote}
    if amounts.get(own) == vote.amount and tally.count.totals[-1] >= goal:
        return False  # only the reason, the step or the companions change
    others = [answer for answer in tally.count.answers if answer.author != own]
    new_answer = SignedAnswer(Statement(poll.key, own, 0, {}), vote)
    return rules.add_up(poll, others)[-1] < goal <= rules.add_up(poll, [*others, new_answer])[-1]


def completing_answer(tally: Tally) -> Statement | None:
    """Return the answer since whose arrival a pledge has stayed at its highest step on this peer.

    None if the answers are not enough. The news that enough have pledged is named after this
    answer, so a pledge that falls short and recovers is news again.
    """
    arrived = sorted(tally.messages.answers, key=lambda answer: answer.statement.received_no)

    def was_enough_after(index: int) -> bool:
        latest = rules.latest_answers(arrived[: index + 1])
        return is_at_top(tally.poll, rules.count_of(tally.poll, tally.electorate, latest))

    # Only an answer that changes its author's earlier one can lower a total. After the last such
    # answer that left too little, the pledge gets to its highest step once, so bisection finds it.
    first_answers = {answer.author: answer for answer in reversed(arrived)}
    start = 0
    for index, answer in reversed([*enumerate(arrived)]):
        if answer is not first_answers[answer.author] and not was_enough_after(index):
            start = index + 1
            break
    index = bisect_left(range(len(arrived)), True, lo=start, key=was_enough_after)
    return arrived[index].statement if index < len(arrived) else None


def has_fallen_short(tally: Tally) -> bool:
    """Return whether a pledge was met when it closed, but the latest answers no longer meet it.

    False while the close is unchecked, since answers may be missing here. False also for a copy,
    whose own totals are only a part of what met the step.
    """
    if not tally.poll.kind.traits.has_steps or tally.state != rules.CHECKED or tally.poll.origin:
        return False
    step = _met_step(tally.verdict)
    return step is not None and tally.latest.totals[step] < tally.poll.numbers[step]


def shortfall_causes(tally: Tally) -> Iterator[Statement]:
    """Yield the messages by which people have dropped out of a met pledge before doing their part.

    That is a later answer, also one with a lower amount, or the end of their membership. Somebody
    who dropped out only because a companion did yields nothing.
    """
    step = _met_step(tally.verdict)
    if step is None or not has_fallen_short(tally):
        return
    amounts_now = {
        answer.author: _amount_of(answer) for answer in rules.pledgers(tally.latest.answers, step)
    }
    last_answers = {answer.author: answer for answer in tally.messages.answers}
    circle = tally.circle
    ends = last_ends(circle) if circle else {}
    for counted in rules.pledgers(tally.count.answers, step):
        answer = last_answers.get(counted.author, counted)
        if amounts_now.get(counted.author, -1) >= _amount_of(counted) or answer.is_done:
            continue
        if answer.statement.key != counted.statement.key:
            yield answer.statement
        elif circle and counted.author in ends:
            yield cause_of(circle, counted.author, ends[counted.author])


def _amount_of(answer: SignedAnswer) -> int:
    return answer.vote.amount if answer.vote else 0


def _needs(tally: Tally, step: int) -> Iterator[Need]:
    """Yield ways to reach a step: with anybody, or with those for whom others wait.

    Each set of awaited people is tried alone, and together with the sets before it.
    """
    needed = tally.poll.numbers[step]
    yield Need(step, needed - tally.count.totals[step])
    together: set[FeedId] = set()
    for awaited in _awaited(tally, step):
        together |= awaited
        for people in dict.fromkeys((tuple(sorted(awaited)), tuple(sorted(together)))):
            if len(people) <= NAMED_MAX:
                yield Need(step, max(0, needed - _totals_with(tally, people)[step]), people)


def _awaited(tally: Tally, step: int) -> list[frozenset[FeedId]]:
    """Return the sets of people without whom some pledges do not hold, the smallest first.

    A set is left out if one of its people cannot pledge.
    """
    # Who accepts this step, with their companions.
    willing = {
        answer.author: answer.vote.companions
        for answer in tally.count.answers
        if answer.vote and answer.vote.choices and answer.vote.choices[0] <= step
    }
    conditions = [*dict.fromkeys(filter(None, willing.values()))][:CONDITIONS_MAX]
    missing = dict.fromkeys(_missing(willing, companions) for companions in conditions)
    possible = [
        people for people in missing if people and all(_can_pledge(tally, feed) for feed in people)
    ]
    return sorted(possible, key=len)


def _missing(
    willing: Mapping[FeedId, Sequence[FeedId]], companions: Sequence[FeedId]
) -> frozenset[FeedId]:
    """Return who is not ``willing``, among some companions and their companions in turn."""
    visited = set()
    waiting = [*companions]
    while waiting:
        if (feed := waiting.pop()) not in visited:
            visited.add(feed)
            waiting += willing.get(feed, ())
    return frozenset(visited.difference(willing))


def _can_pledge(tally: Tally, feed: FeedId) -> bool:
    """Return whether somebody can answer for themselves, and not just report a seat's totals."""
    return rules.voter_of(tally.poll, tally.circle, feed) == feed


def _totals_with(tally: Tally, people: Sequence[FeedId]) -> tuple[int, ...]:
    """Return the totals if these people picked the lowest step, without companions.

    With a unit, their amounts are unknown and count as 0. They still make the pledges of those who
    wait for them hold.
    """
    poll = tally.poll
    vote = Vote((0,), amount=0 if poll.unit else 1)
    joining = [SignedAnswer(Statement(poll.key, feed, 0, {}), vote) for feed in people]
    others = [answer for answer in tally.count.answers if answer.author not in people]
    return rules.add_up(poll, others + joining)


def _met_step(verdict: rules.Verdict | None) -> int | None:
    """Return the index of the step at which a verdict says that a pledge is met, or None."""
    return verdict.choices[0] if verdict and verdict.choices else None
