"""Advice on a pledge: what is missing for its next step, and what an answer would change.

Pure functions. They use the answers that a close would list, so that the advice comes true.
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
"""The different lists of companions that are tried for each step."""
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
    """Return the smallest need that is found; None at the highest step."""
    met = _step(tally.count.verdict)
    steps = range(0 if met is None else met + 1, len(tally.poll.options))

    def size(need: Need) -> tuple[int, int]:
        named = len(need.people)
        return need.more + (0 if tally.poll.unit else named), named

    return min((each for step in steps for each in _needs(tally, step)), key=size, default=None)


def if_chosen(tally: Tally, own: FeedId, *, would_count: bool) -> list[int | None]:
    """Return, for each step, the step that is met if somebody picks it without companions."""
    poll = tally.poll
    steps = range(len(tally.poll.options))
    if not would_count:
        return [_step(tally.count.verdict) for _ in steps]
    without = rules.add_up(poll, [each for each in tally.count.answers if each.author != own])
    within = _totals_with(tally, [own])
    return [
        _step(rules.verdict_of(poll, tally.circle, without[:step] + within[step:], 0))
        for step in steps
    ]


def is_at_top(poll: Poll, count: Count) -> bool:
    """Return whether a count meets the highest step of a pledge. That of a copy never does."""
    return count.verdict == rules.Verdict(rules.MET, (len(poll.options) - 1,))


def would_complete(tally: Tally, own: FeedId, vote: Vote) -> bool:
    """Return whether an open pledge would reach its highest step by somebody's new amount.

    For a copy, only its own totals are known, so these must be enough alone.
    """
    poll = tally.poll
    if not poll.unit or tally.state != rules.OPEN:
        return False
    goal = poll.numbers[-1]
    amounts = {answer.author: answer.vote.amount for answer in tally.count.answers if answer.vote}
    if amounts.get(own) == vote.amount and tally.count.totals[-1] >= goal:
        return False  # only the reason, the step or the companions change
    others = [answer for answer in tally.count.answers if answer.author != own]
    new = SignedAnswer(Statement(poll.key, own, 0, {}), vote)
    return rules.add_up(poll, others)[-1] < goal <= rules.add_up(poll, [*others, new])[-1]


def completing_answer(tally: Tally) -> Statement | None:
    """Return the answer since whose arrival a pledge has stayed at its highest step on this peer.

    None if the answers are not enough.
    """
    arrived = sorted(tally.messages.answers, key=lambda answer: answer.statement.received_no)

    def was_enough_after(index: int) -> bool:
        latest = rules.latest_answers(arrived[: index + 1])
        return is_at_top(tally.poll, rules.count_of(tally.poll, tally.electorate, latest))

    # Only a changed answer lowers a total. After the last one that left too little, the pledge
    # gets to its highest step once, so bisection finds the place.
    first_answers = {answer.author: answer for answer in reversed(arrived)}
    start = 0
    for index, answer in reversed([*enumerate(arrived)]):
        if answer is not first_answers[answer.author] and not was_enough_after(index):
            start = index + 1
            break
    index = bisect_left(range(len(arrived)), True, lo=start, key=was_enough_after)
    return arrived[index].statement if index < len(arrived) else None


def has_fallen_short(tally: Tally) -> bool:
    """Return whether a pledge was met when it closed, but the latest answers no longer meet it."""
    if not tally.poll.kind.traits.has_steps or tally.state != rules.CHECKED or tally.poll.origin:
        return False
    step = _step(tally.verdict)
    return step is not None and tally.latest.totals[step] < tally.poll.numbers[step]


def shortfall_causes(tally: Tally) -> Iterator[Statement]:
    """Yield the messages by which people have dropped out of a met pledge before doing their part.

    That is a later answer, also one with a lower amount, or the end of their membership.
    """
    step = _step(tally.verdict)
    if step is None or not has_fallen_short(tally):
        return
    amounts_now = {
        answer.author: _amount_of(answer) for answer in rules.pledgers(tally.latest.answers, step)
    }
    last = {each.author: each for each in tally.messages.answers}
    circle = tally.circle
    ends = last_ends(circle) if circle else {}
    for counted in rules.pledgers(tally.count.answers, step):
        answer = last.get(counted.author, counted)
        if amounts_now.get(counted.author, -1) >= _amount_of(counted) or answer.is_done:
            continue
        if answer.statement.key != counted.statement.key:
            yield answer.statement
        elif circle and counted.author in ends:
            yield cause_of(circle, counted.author, ends[counted.author])


def _amount_of(answer: SignedAnswer) -> int:
    return answer.vote.amount if answer.vote else 0


def _needs(tally: Tally, step: int) -> Iterator[Need]:
    """Yield ways to reach a step: with anybody, or with those for whom others wait."""
    needed = tally.poll.numbers[step]
    yield Need(step, needed - tally.count.totals[step])
    together: set[FeedId] = set()
    for awaited in _awaited(tally, step):
        together |= awaited
        for people in dict.fromkeys((tuple(sorted(awaited)), tuple(sorted(together)))):
            if len(people) <= NAMED_MAX:
                yield Need(step, max(0, needed - _totals_with(tally, people)[step]), people)


def _awaited(tally: Tally, step: int) -> list[frozenset[FeedId]]:
    """Return the sets of people without whom some pledges do not hold, the smallest first."""
    willing = {
        each.author: each.vote.companions
        for each in tally.count.answers
        if each.vote and each.vote.choices and each.vote.choices[0] <= step
    }
    conditions = [*dict.fromkeys(filter(None, willing.values()))][:CONDITIONS_MAX]
    missing = dict.fromkeys(_missing(willing, each) for each in conditions)
    possible = [each for each in missing if each and all(_can_pledge(tally, f) for f in each)]
    return sorted(possible, key=len)


def _missing(
    willing: Mapping[FeedId, Sequence[FeedId]], companions: Sequence[FeedId]
) -> frozenset[FeedId]:
    """Return those who are not willing, among some companions and theirs in turn."""
    found = set()
    waiting = [*companions]
    while waiting:
        if (feed := waiting.pop()) not in found:
            found.add(feed)
            waiting += willing.get(feed, ())
    return frozenset(found.difference(willing))


def _can_pledge(tally: Tally, feed: FeedId) -> bool:
    return rules.voter_of(tally.poll, tally.circle, feed) == feed


def _totals_with(tally: Tally, people: Sequence[FeedId]) -> tuple[int, ...]:
    """Return the totals if these people picked the lowest step. Their amounts count as nothing."""
    poll = tally.poll
    vote = Vote((0,), amount=0 if poll.unit else 1)
    joining = [SignedAnswer(Statement(poll.key, feed, 0, {}), vote) for feed in people]
    others = [each for each in tally.count.answers if each.author not in people]
    return rules.add_up(poll, others + joining)


def _step(verdict: rules.Verdict | None) -> int | None:
    return verdict.choices[0] if verdict and verdict.choices else None
