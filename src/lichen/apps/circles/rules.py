"""How answers are counted, and how a close is checked. Pure functions.

A verdict comes from one closer's list of answers, never from a reader's clock. It depends only on
messages that cannot be superseded: the question, the first close, the minutes up to it, and the
listed answers. So a state only advances, and readers with the same messages agree.
"""

from collections import defaultdict
from collections.abc import Hashable, Iterable, Sequence
from itertools import accumulate
from typing import Final

import msgspec
from msgspec.structs import replace

from lichen.apps.circles.content import (
    CHOICE,
    DATE,
    NUMBER_MAX,
    PLEDGE,
    PROPOSAL,
    SIGN_UP,
    STEPS_MAX,
    TASK,
    Answer,
    Close,
    Outcome,
    Poll,
    Question,
    Vote,
    mark_of,
)
from lichen.feed.boxes.hidden import Hidden
from lichen.feed.circles import CONSENT, MEMBERS_MAX, TWO_THIRDS, Circle, CircleState
from lichen.feed.message import FeedId
from lichen.feed.refs import is_msg_id

OPEN, REPORTED, CHECKED, INVALID = "open", "reported", "checked", "invalid"
PASSED, REJECTED, NO_QUORUM, CHOSEN, TIE, NOTHING, MET, NOT_MET = VERDICTS = (
    *("passed", "rejected", "no-quorum"),
    *("chosen", "tie", "nothing"),
    *("met", "not-met"),
)
MALFORMED, NOT_AN_ANSWER, NOT_A_MEMBER, TWICE, WRONG_TOTALS = (
    *("malformed", "not-an-answer", "not-a-member"),
    *("twice", "wrong-totals"),
)
"""Why a close is invalid."""
COUNTED_MAX: Final = MEMBERS_MAX
"""The answers that one close lists."""
_NEVER: Final = STEPS_MAX
"""The step of somebody who has not pledged: above all others."""


class Verdict(msgspec.Struct, frozen=True):
    """The result of a question. ``choices`` has the winners, or the step of a pledge."""

    name: str
    choices: tuple[int, ...] = ()


class Count(Hidden, frozen=True):
    """Some answers, their totals, and the verdict that these give."""

    answers: tuple[Answer, ...]
    totals: tuple[int, ...]
    verdict: Verdict | None


class Tally(Hidden, frozen=True, kw_only=True):
    """The state of a question for one reader."""

    poll: Poll
    circle: Circle | None
    state: str
    closer: FeedId | None
    electorate: CircleState | None
    count: Count
    """While open, what a close would list. Afterwards, the close's totals and known answers."""
    latest: Count
    """The count of everybody's latest answer, however late it came."""
    verdict: Verdict | None = None
    """The decision. A copy has that of its origin, once its steward has written it."""
    close: Close | None = None
    problem: str = ""
    outcome: Outcome | None = None

    @property
    def question(self) -> Question:
        """Return the question."""
        return self.poll.question


# Counting


def latest_answers(answers: Iterable[Answer], deadline_ms: int | None = None) -> list[Answer]:
    """Return the latest answer of each person and guest, unless it withdraws.

    Answers dated after ``deadline_ms`` are ignored. Each feed's answers must be in order.
    """
    latest = {
        (each.author, each.guest.casefold()): each
        for each in answers
        if deadline_ms is None or each.statement.claimed_ms <= deadline_ms
    }
    return [each for each in latest.values() if each.vote is not None]


def voter_of(question: Question, electorate: CircleState | None, feed: FeedId) -> str | None:
    """Return for whom somebody answers: themselves, or their seat. None for a non-member."""
    if electorate is None:
        return None if question.circle else feed
    if feed not in electorate.members:
        return None
    has_one_vote = question.counts_people or question.kind in (PROPOSAL, CHOICE)
    return electorate.seats.get(feed, feed) if has_one_vote else feed


def voters_of(question: Question, electorate: CircleState) -> set[str | None]:
    """Return the seats and people that may answer."""
    return {voter_of(question, electorate, feed) for feed in electorate.members}


def choose(
    question: Question, electorate: CircleState | None, answers: Iterable[Answer]
) -> list[Answer]:
    """Return one of the latest answers for each voter.

    The answer of a seat is that of its first delegate. A report counts unless the other delegate
    has contested it or reported other totals.
    """
    by_voter: dict[Hashable, list[Answer]] = defaultdict(list)
    for each in answers:
        if (voter := _voter(question, electorate, each)) is not None:
            by_voter[voter].append(each)
    rank = {feed: index for index, feed in enumerate(electorate.seats if electorate else ())}
    chosen = []
    for given in by_voter.values():
        totals = {report.totals for each in given if (report := _vote(each).report)}
        if len(totals) <= 1 and None not in totals:
            chosen.append(min(given, key=lambda each: rank.get(each.author, 0)))
    return chosen


def add_up(question: Question, answers: Sequence[Answer]) -> tuple[int, ...]:
    """Return one number for each option. Reports are added to the answers of people."""
    totals, options = [0] * question.width, len(question.options)
    for vote in map(_vote, answers):
        if vote.report is not None:
            totals = [sum(pair) for pair in zip(totals, vote.report.totals or (), strict=True)]
        elif question.kind != PLEDGE:
            for index in (*vote.choices, *(options + each for each in vote.maybe)):
                totals[index] += 1
    if question.kind == PLEDGE:
        steps, joining = acting_steps(answers), [0] * options
        for each in answers:
            if each.author in steps:
                joining[steps[each.author]] += _vote(each).amount
        totals = [sum(pair) for pair in zip(totals, accumulate(joining), strict=True)]
    return tuple(min(each, NUMBER_MAX - 1) for each in totals)  # a report holds no more


def acting_steps(answers: Iterable[Answer]) -> dict[FeedId, int]:
    """Return the lowest step at which each person acts, without those who never do.

    Somebody acts at a step if they accept it, and so do all their companions, in turn. So the
    highest steps are passed on first, to everybody who depends on them.
    """
    votes = {each.author: vote for each in answers if (vote := _vote(each)).choices}
    needed_by = defaultdict(list)
    for feed, vote in votes.items():
        for companion in vote.companions:
            needed_by[companion].append(feed)
    own = {feed: vote.choices[0] for feed, vote in votes.items()}
    steps: dict[FeedId, int] = {}
    for first in sorted(needed_by, key=lambda feed: -own.get(feed, _NEVER)):
        waiting, step = [first], own.get(first, _NEVER)
        while waiting:
            if (feed := waiting.pop()) not in steps and own.get(feed, _NEVER) <= step:
                steps[feed] = step
                waiting += needed_by.get(feed, ())
    return {feed: step for feed, step in (own | steps).items() if step != _NEVER}


def pledgers(answers: Sequence[Answer], step: int) -> list[Answer]:
    """Return the answers of those who act at a step."""
    steps = acting_steps(answers)
    return [each for each in answers if steps.get(each.author, _NEVER) <= step]


# Verdicts


def verdict_of(
    question: Question, electorate: CircleState | None, totals: Sequence[int], turnout: int
) -> Verdict | None:
    """Return what some totals decide; None for a kind without a verdict, and for a copy."""
    if question.kind in (SIGN_UP, TASK) or question.origin is not None:
        return None
    if question.kind == PROPOSAL:
        return _proposal_verdict(question, electorate, totals, turnout)
    if question.kind == PLEDGE:
        reached = [step for step, needed in enumerate(question.numbers) if totals[step] >= needed]
        return Verdict(MET, (reached[-1],)) if reached else Verdict(NOT_MET)
    # The best date is the one that most can attend, and of those the one with most "yes".
    options = len(question.options)
    maybe = totals[options:] if question.kind == DATE else [0] * options
    scores = [(yes + more, yes) for yes, more in zip(totals, maybe, strict=False)]
    top = max(scores)
    best = tuple(index for index, score in enumerate(scores) if score == top)
    return Verdict(CHOSEN if len(best) == 1 else TIE, best) if any(top) else Verdict(NOTHING)


def rules_of(question: Question, electorate: CircleState | None) -> tuple[set[str], int]:
    """Return the rules and the quorum of a proposal: its own, and those of its circle."""
    if electorate is None:
        return {question.rule}, 0
    return {question.rule, electorate.rule}, max(question.quorum, electorate.quorum)


def _proposal_verdict(
    question: Question, electorate: CircleState | None, totals: Sequence[int], turnout: int
) -> Verdict:
    rules, quorum = rules_of(question, electorate)
    if electorate is not None and 100 * turnout < quorum * len(voters_of(question, electorate)):
        return Verdict(NO_QUORUM)
    agree, disagree, _abstain, block = totals
    against = disagree + block
    is_short = TWO_THIRDS in rules and agree < 2 * against
    is_blocked = CONSENT in rules and block > 0
    return Verdict(PASSED if agree > against and not is_short and not is_blocked else REJECTED)


def count_of(question: Question, electorate: CircleState | None, latest: list[Answer]) -> Count:
    """Count the latest answers of some people."""
    answers = choose(question, electorate, latest)
    totals = add_up(question, answers)
    return Count(tuple(answers), totals, verdict_of(question, electorate, totals, len(answers)))


# Closing


def is_closed_by_steward(question: Question) -> bool:
    """Return whether the close of a question is an entry of the minutes."""
    is_vote = question.kind in (PROPOSAL, CHOICE) or question.origin is not None
    return question.circle is not None and is_vote


def tally(poll: Poll, circle: Circle | None) -> Tally:
    """Return the state of a question. ``circle`` is the one that it names, if that is known."""
    question = poll.question
    if circle and (circle.id, circle.readers) != (question.circle, question.statement.readers):
        circle = None
    close, latest = _first_close(poll, circle), latest_answers(poll.answers)
    outcome, problem = _outcome(poll, circle), ""
    electorate: CircleState | None = circle
    if close is None:
        deadline_ms = None if question.kind == SIGN_UP else question.deadline_ms
        state, timely = OPEN, latest_answers(poll.answers, deadline_ms)
        count = count_of(question, circle, timely)
    else:
        electorate = circle and circle.state_at(close.statement.content.get("after"))
        state, problem, count = _check(poll, electorate, close)
    # Anybody who is a member now can still join a pledge.
    members = circle if question.kind == PLEDGE else electorate
    is_all_timely = close is None and timely == latest
    verdict = count.verdict if state in (REPORTED, CHECKED) else None
    if outcome is not None and outcome.verdict:
        verdict = Verdict(outcome.verdict, outcome.choices)
    return Tally(
        poll=poll,
        circle=circle,
        state=state,
        closer=close.statement.author if close else _closer(question, circle),
        electorate=electorate,
        count=count,
        latest=count if is_all_timely else count_of(question, members, latest),
        verdict=verdict,
        close=close,
        problem=problem,
        outcome=outcome,
    )


def _closer(question: Question, circle: Circle | None) -> FeedId | None:
    if is_closed_by_steward(question):
        return circle.steward if circle else None
    return None if question.kind in (SIGN_UP, TASK) else question.asker


def _first_close(poll: Poll, circle: Circle | None) -> Close | None:
    if is_closed_by_steward(poll.question):
        closes = {each.statement.key: each for each in poll.closes}
        entries = (each.statement.key for each in (circle.minutes if circle and closes else ()))
        return next((closes[key] for key in entries if key in closes), None)
    closer = _closer(poll.question, circle)
    return next((each for each in poll.closes if each.statement.author == closer), None)


def _check(poll: Poll, electorate: CircleState | None, close: Close) -> tuple[str, str, Count]:
    """Return the state of a closed question, why it is invalid, and its count."""
    question, content = poll.question, close.statement.content
    known = {mark_of(each.statement.key): each for each in poll.answers}
    listed = [known[mark] for mark in close.marks if mark in known]
    lacks_electorate = question.circle is not None and electorate is None
    voters = [] if lacks_electorate else [_voter(question, electorate, each) for each in listed]
    is_placed = content.get("circle") == question.circle and is_msg_id(content.get("after"))
    is_whole = len(listed) == len(close.marks) and not lacks_electorate
    if (
        close.totals is None
        or len(close.marks) > COUNTED_MAX
        or (question.circle and not is_placed)
    ):
        problem = MALFORMED
    elif not poll.malformed.isdisjoint(close.marks) or not all(map(_is_countable, listed)):
        problem = NOT_AN_ANSWER
    elif None in voters:
        problem = NOT_A_MEMBER
    elif len({*voters}) < len(voters) or len({*close.marks}) < len(close.marks):
        problem = TWICE
    elif is_whole and add_up(question, listed) != close.totals:
        problem = WRONG_TOTALS
    else:
        verdict = verdict_of(question, electorate, close.totals, len(close.marks))
        return CHECKED if is_whole else REPORTED, "", Count((*listed,), close.totals, verdict)
    return INVALID, problem, Count((), (0,) * question.width, None)


def _outcome(poll: Poll, circle: Circle | None) -> Outcome | None:
    """Return the asker's latest outcome; for a copy, that of the most recent steward.

    The outcome of a copy keeps the last result that was relayed and fits the question.
    """
    question, writers = poll.question, [poll.question.asker]
    if question.origin is not None and poll.outcomes:
        writers = [each.state.steward for each in (circle.minutes if circle else ())]
    rank = {feed: index for index, feed in enumerate(writers)}
    written = [each for each in poll.outcomes if each.statement.author in rank]
    written.sort(key=lambda each: rank[each.statement.author])
    if not written:
        return None
    last = written[-1]
    relayed = [each for each in written if question.origin and _fits(question, each)]
    result = relayed[-1] if relayed else replace(last, verdict="")
    return replace(result, statement=last.statement, body=last.body)


def _fits(question: Question, outcome: Outcome) -> bool:
    """Return whether a question can have the verdict and the choices of an outcome."""
    by_kind = {PROPOSAL: (PASSED, REJECTED, NO_QUORUM), PLEDGE: (MET, NOT_MET)}
    is_named = outcome.verdict in by_kind.get(question.kind, (CHOSEN, TIE, NOTHING))
    winners = {MET: 1, CHOSEN: 1, TIE: 2}.get(outcome.verdict, 0)
    return is_named and min(len(outcome.choices), 2) == winners


def _voter(question: Question, electorate: CircleState | None, answer: Answer) -> Hashable:
    """Return whose answer this is; None if it cannot count. Only a seat reports, and only that."""
    voter = voter_of(question, electorate, answer.author)
    report = answer.vote and answer.vote.report
    must_report = question.counts_people and voter != answer.author
    if voter is None or (report.circle if report else None) != (voter if must_report else None):
        return None
    return voter, answer.guest.casefold()


def _is_countable(answer: Answer) -> bool:
    vote = answer.vote
    return vote is not None and (vote.report is None or vote.report.totals is not None)


def _vote(answer: Answer) -> Vote:
    assert answer.vote is not None, "withdrawals are left out before counting"
    return answer.vote
