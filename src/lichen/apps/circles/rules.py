"""How answers are counted, and how a close is checked. Pure functions.

A verdict comes from one closer's list of answers, never from a reader's clock. It depends only on
messages that cannot be superseded: the poll, the first close, the minutes up to it, and the
listed answers. So a state only advances, and readers with the same messages agree.
"""

from collections import defaultdict
from collections.abc import Collection, Hashable, Iterable, Mapping, Sequence
from enum import StrEnum
from itertools import accumulate
from typing import Final, Literal, assert_never

import msgspec
from msgspec.structs import replace

from lichen.apps.circles.codes import CloseProblem
from lichen.apps.circles.content import (
    NUMBER_MAX,
    STEPS_MAX,
    Close,
    Outcome,
    Poll,
    PollMessages,
    SignedAnswer,
    Text,
    Vote,
    mark_of,
)
from lichen.apps.circles.departures import unrecorded_leaves
from lichen.apps.circles.kinds import Kind
from lichen.feed.boxes.hidden import Hidden
from lichen.feed.circles import CONSENT, MEMBERS_MAX, TWO_THIRDS, Circle, CircleState
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_msg_id
from lichen.feed.statements import Statement


class State(StrEnum):
    """How far a poll has got for one reader."""

    OPEN = "open"
    REPORTED = "reported"
    """It has a close, but some of the messages that would confirm it are missing."""
    CHECKED = "checked"
    INVALID = "invalid"

    @property
    def has_all_answers(self) -> bool:
        """Return whether the reader has every answer of the count, and so can count again."""
        match self:
            case State.OPEN | State.CHECKED:
                return True
            case State.REPORTED | State.INVALID:
                return False
            case _:
                assert_never(self)


# States
OPEN: Final = State.OPEN
REPORTED: Final = State.REPORTED
CHECKED: Final = State.CHECKED
INVALID: Final = State.INVALID

# Verdicts
PASSED = "passed"
REJECTED = "rejected"
NO_QUORUM = "no-quorum"
CHOSEN = "chosen"
TIE = "tie"
NOTHING = "nothing"
MET = "met"
NOT_MET = "not-met"
VERDICTS: Final = (PASSED, REJECTED, NO_QUORUM, CHOSEN, TIE, NOTHING, MET, NOT_MET)

# Why a close is invalid
MALFORMED: Final = "malformed"
NOT_AN_ANSWER: Final = "not-an-answer"
NOT_A_MEMBER: Final = "not-a-member"
TWICE: Final = "twice"
WRONG_TOTALS: Final = "wrong-totals"

# The options of a proposal that count against it
DISAGREE: Final = 1
VETO: Final = 3

COUNTED_MAX: Final = MEMBERS_MAX
"""The most answers that one close lists."""
_NEVER: Final = STEPS_MAX
"""The step of somebody who has not pledged: above all others."""


class Verdict(msgspec.Struct, frozen=True):
    """The result of a poll. ``choices`` has the winners, or the step of a pledge."""

    name: str
    choices: tuple[int, ...] = ()


class Count(Hidden, frozen=True):
    """Some answers, their totals, and the verdict that these give."""

    answers: tuple[SignedAnswer, ...]
    totals: tuple[int, ...]
    verdict: Verdict | None


class Tally(Hidden, frozen=True, kw_only=True):
    """The state of a poll for one reader."""

    messages: PollMessages
    circle: Circle | None
    state: State
    closer: FeedId | None
    electorate: CircleState | None
    count: Count
    """While open, what a close would list. Afterwards, the close's totals and known answers."""
    latest: Count
    """The count of everybody's latest answer, however late it came."""
    verdict: Verdict | None = None
    """The decision. A copy has that of its origin, once its steward has written it."""
    close: Close | None = None
    problem: CloseProblem | Literal[""] = ""
    outcome: Outcome | None = None
    omitted: Mapping[FeedId, int] = {}
    """The sequence up to which the closer has left out each person's answers."""

    # Set by corrections.py and versions.py
    extension: Statement | None = None
    """The change that has set ``poll.deadline_ms``."""
    withdrawal: Statement | None = None
    is_stranded: bool = False
    """Its asker, who would close it, has left the circle."""
    correction: Text | None = None
    texts: Mapping[MsgId, Text] = {}
    """All corrections, by their id."""
    versions: Mapping[MsgId, Poll] = {}
    """The poll that was asked first, and then its replacements."""
    closed_versions: tuple[Poll, ...] = ()
    replaced_by: MsgId | None = None
    """The current version, if this one was both closed and replaced."""

    @property
    def poll(self) -> Poll:
        """Return the poll."""
        return self.messages.poll

    @property
    def title(self) -> str:
        """Return the latest title, to edit or repeat. People see that of ``shown_text``."""
        return (self.correction or self.poll).title

    @property
    def body(self) -> str:
        """Return the latest description."""
        return (self.correction or self.poll).body

    @property
    def text(self) -> Text:
        """Return the wording for the fields ``title`` and ``body``, which no answer changes."""
        if self.correction is None or self.poll.kind.traits.keeps_original:
            return self.poll.text
        return self.correction

    @property
    def shown_text(self) -> Text:
        """Return the wording under which people see the poll."""
        if self.correction is not None and self._have_all_seen(self.correction):
            return self.correction
        return self.text

    def _have_all_seen(self, correction: Text) -> bool:
        """Return whether every answer is known to have been given to a corrected wording."""
        # Answers in other circles, or ones that have not arrived, may be to the original.
        if self.poll.origin or self.poll.counts_people or not self.state.has_all_answers:
            return False
        # So may those that members can still keep from the circle that this one continues.
        if self.poll.repeats:
            return False

        def has_seen(answer: SignedAnswer) -> bool:
            seen = self.texts.get(answer.saw) if answer.saw else None
            return seen is not None and seen.reads_like(correction)

        answers = (*self.count.answers, *self.latest.answers, *self._answers_that_may_return())
        # The asker can still correct a poll that the steward has closed. That must not reword it.
        if self.state != OPEN and not any(map(has_seen, self.count.answers)):
            return False
        corrector = self._newest_key(correction.statement.author)
        return all(self._newest_key(each.author) == corrector or has_seen(each) for each in answers)

    def _answers_that_may_return(self) -> list[SignedAnswer]:
        """Return the latest answers of present and former members, unless a later key has answered.

        A former member's answer counts again if its author comes back, or keeps it with a new key.
        """
        circle = self.circle
        if circle is None:
            return []
        given = [each for each in self.messages.answers if not self.is_omitted(each)]
        authors = {each.author for each in given if each.author in circle.ever_members}
        superseded = {old for author in authors for old in circle.earlier_keys(author)}
        authors -= superseded
        return latest_answers(each for each in given if each.author in authors)

    def _newest_key(self, feed: FeedId) -> FeedId:
        return self.circle.newest_key(feed) if self.circle else feed

    @property
    def correction_key(self) -> MsgId | None:
        """Return the id of the latest correction."""
        return self.correction.statement.key if self.correction else None

    @property
    def first_key(self) -> MsgId:
        """Return the id of the first version, which has the discussion and the copies."""
        return next(iter(self.versions), self.poll.key)

    @property
    def predecessor(self) -> Poll | None:
        """Return the version that this one replaces."""
        return self.versions.get(self.poll.replaces) if self.poll.replaces else None

    @property
    def settled(self) -> int | None:
        """Return the option with which the asker has settled a tie."""
        verdict = self.verdict
        outcome = self.outcome
        if verdict is None or verdict.name != TIE or outcome is None:
            return None
        named = (outcome.settled,) if self.poll.origin else outcome.choices
        return named[0] if len(named) == 1 and named[0] in verdict.choices else None

    @property
    def is_on_board(self) -> bool:
        """Return whether the board lists the poll. A withdrawn task is among the closed polls."""
        return self.poll.kind.traits.is_on_board and self.withdrawal is None

    def is_omitted(self, answer: SignedAnswer) -> bool:
        """Return whether the closer has left out an answer for good."""
        return _is_omitted(answer, self.omitted)


# Counting


def is_timely(answer: SignedAnswer, deadline_ms: int | None) -> bool:
    """Return whether an answer was given in time. A report adds up answers that were."""
    if deadline_ms is None or answer.report is not None:
        return True
    return answer.statement.claimed_ms <= deadline_ms


def latest_answers(
    answers: Iterable[SignedAnswer], deadline_ms: int | None = None
) -> list[SignedAnswer]:
    """Return the latest answer of each person and guest, unless it withdraws.

    Answers dated after ``deadline_ms`` are ignored. Each feed's answers must be in order.
    """
    latest = {
        (each.author, each.guest.casefold()): each
        for each in answers
        if is_timely(each, deadline_ms)
    }
    return [each for each in latest.values() if each.vote is not None]


def voter_of(poll: Poll, electorate: CircleState | None, feed: FeedId) -> str | None:
    """Return the voter that a feed stands for: itself or its seat. None for a non-member."""
    if electorate is None:
        return None if poll.circle else feed
    if feed not in electorate.members:
        return None
    if feed not in electorate.seats:
        return feed
    has_one_vote = poll.counts_people or poll.kind.traits.is_vote
    return electorate.seats[feed] if has_one_vote else feed


def voters_of(poll: Poll, electorate: CircleState) -> set[str | None]:
    """Return the seats and people that may answer."""
    return {voter_of(poll, electorate, feed) for feed in electorate.members}


def choose(
    poll: Poll, electorate: CircleState | None, answers: Iterable[SignedAnswer]
) -> list[SignedAnswer]:
    """Return one of the latest answers for each voter.

    The answer of a seat is that of its first delegate. A report counts unless the other delegate
    has contested it or reported other totals.
    """
    by_voter: dict[Hashable, list[SignedAnswer]] = defaultdict(list)
    for each in answers:
        if (voter := _voter(poll, electorate, each)) is not None:
            by_voter[voter].append(each)
    rank = {feed: index for index, feed in enumerate(electorate.seats if electorate else ())}
    chosen = []
    for given in by_voter.values():
        totals = {report.totals for each in given if (report := _vote(each).report)}
        if len(totals) <= 1 and None not in totals:
            chosen.append(min(given, key=lambda each: rank.get(each.author, 0)))
    return chosen


def add_up(poll: Poll, answers: Sequence[SignedAnswer]) -> tuple[int, ...]:
    """Return one number for each option. Reports are added to the answers of people."""
    totals = [0] * poll.width
    options = len(poll.options)
    has_steps = poll.kind.traits.has_steps
    for vote in map(_vote, answers):
        if vote.report is not None:
            totals = [sum(pair) for pair in zip(totals, vote.report.totals or (), strict=True)]
        elif not has_steps:
            for index in (*vote.choices, *(options + each for each in vote.maybe)):
                totals[index] += 1
    if has_steps:
        steps = acting_steps(answers)
        joining = [0] * options
        for each in answers:
            if each.author in steps:
                joining[steps[each.author]] += _vote(each).amount
        totals = [sum(pair) for pair in zip(totals, accumulate(joining), strict=True)]
    return tuple(min(each, NUMBER_MAX - 1) for each in totals)  # a report holds no more


def acting_steps(answers: Iterable[SignedAnswer]) -> dict[FeedId, int]:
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
        waiting = [first]
        step = own.get(first, _NEVER)
        while waiting:
            if (feed := waiting.pop()) not in steps and own.get(feed, _NEVER) <= step:
                steps[feed] = step
                waiting += needed_by.get(feed, ())
    return {feed: step for feed, step in (own | steps).items() if step != _NEVER}


def pledgers(answers: Sequence[SignedAnswer], step: int) -> list[SignedAnswer]:
    """Return the answers of those who act at a step."""
    steps = acting_steps(answers)
    return [each for each in answers if steps.get(each.author, _NEVER) <= step]


# Verdicts


def verdict_of(
    poll: Poll, electorate: CircleState | None, totals: Sequence[int], turnout: int
) -> Verdict | None:
    """Return the verdict for these totals; None for a sign-up, a task and a passed-down copy."""
    if poll.origin is not None:
        return None
    match poll.kind:
        case Kind.PROPOSAL:
            return _proposal_verdict(poll, electorate, totals, turnout)
        case Kind.CHOICE:
            return _plurality([(total,) for total in totals])
        case Kind.DATE:
            # The best date is the one that most can attend, and of those the one with most "yes".
            pairs = zip(totals, totals[len(poll.options) :], strict=False)
            return _plurality([(yes + maybe, yes) for yes, maybe in pairs])
        case Kind.PLEDGE:
            reached = [step for step, needed in enumerate(poll.numbers) if totals[step] >= needed]
            return Verdict(MET, (reached[-1],)) if reached else Verdict(NOT_MET)
        case Kind.SIGN_UP | Kind.TASK:
            return None
        case _:
            assert_never(poll.kind)


def _plurality(scores: Sequence[tuple[int, ...]]) -> Verdict:
    top = max(scores)
    best = tuple(index for index, score in enumerate(scores) if score == top)
    return Verdict(CHOSEN if len(best) == 1 else TIE, best) if any(top) else Verdict(NOTHING)


def rules_of(poll: Poll, electorate: CircleState | None) -> tuple[set[str], int]:
    """Return the rules and the quorum of a proposal: its own, and those of its circle."""
    if electorate is None:
        return {poll.rule}, 0
    return {poll.rule, electorate.rule}, max(poll.quorum, electorate.quorum)


def _proposal_verdict(
    poll: Poll, electorate: CircleState | None, totals: Sequence[int], turnout: int
) -> Verdict:
    rules, quorum = rules_of(poll, electorate)
    if electorate is not None and 100 * turnout < quorum * len(voters_of(poll, electorate)):
        return Verdict(NO_QUORUM)
    agree, disagree, _abstain, block = totals
    against = disagree + block
    is_short = TWO_THIRDS in rules and agree < 2 * against
    is_blocked = CONSENT in rules and block > 0
    return Verdict(PASSED if agree > against and not is_short and not is_blocked else REJECTED)


def count_of(poll: Poll, electorate: CircleState | None, latest: list[SignedAnswer]) -> Count:
    """Count the latest answers of some people."""
    answers = choose(poll, electorate, latest)
    if poll.kind.traits.has_pass_rule:
        # A seat in which nobody answered must not add to the quorum.
        answers = [each for each in answers if not each.report or any(each.report.totals or ())]
    totals = add_up(poll, answers)
    return Count(tuple(answers), totals, verdict_of(poll, electorate, totals, len(answers)))


# Closing


def is_closed_by_steward(poll: Poll) -> bool:
    """Return whether the close of a poll is an entry of the minutes."""
    needs_steward = poll.kind.traits.closer == "steward" or poll.origin is not None
    return poll.circle is not None and needs_steward


def tally(
    messages: PollMessages, circle: Circle | None, reported: Collection[FeedId] = ()
) -> Tally:
    """Return the state of a poll. ``circle`` is the one that it names, if that is known.

    ``reported`` has the people who are known to count in the report of a seat.
    """
    poll = messages.poll
    if circle and (circle.id, circle.readers) != (poll.circle, poll.statement.readers):
        circle = None
    omitted = omitted_in(messages, circle)
    answers = [
        each
        for each in messages.answers
        if not _is_omitted(each, omitted) and not (each.author in reported and each.is_personal)
    ]
    close = first_close(messages, circle)
    if leavers := _uncounted_leavers(poll, circle, close):
        answers = [each for each in answers if each.author not in leavers]
    latest = latest_answers(answers)
    outcome = _outcome(messages, circle)
    problem: CloseProblem | Literal[""] = ""
    electorate: CircleState | None = circle
    if close is None:
        deadline_ms = None if poll.kind.traits.has_slots else poll.deadline_ms
        state = OPEN
        timely = latest_answers(answers, deadline_ms)
        count = count_of(poll, circle, timely)
    else:
        electorate = circle and circle.state_at(close.statement.content.get("after"))
        state, problem, count = _check(messages, electorate, close)
    # Anybody who is a member now can still join a pledge.
    members = circle if poll.kind.traits.can_join_late else electorate
    is_all_timely = close is None and timely == latest
    verdict = count.verdict if close else None  # the count of an invalid close has none
    if outcome is not None and outcome.verdict:
        verdict = Verdict(outcome.verdict, outcome.choices)
    return Tally(
        messages=messages,
        circle=circle,
        state=state,
        closer=close.statement.author if close else _closer(poll, circle),
        electorate=electorate,
        count=count,
        latest=count if is_all_timely else count_of(poll, members, latest),
        verdict=verdict,
        close=close,
        problem=problem,
        outcome=outcome,
        omitted=omitted,
    )


def _uncounted_leavers(
    poll: Poll, circle: Circle | None, close: Close | None
) -> Collection[FeedId]:
    """Return whose answers no longer count, although the minutes still list them as members.

    This decides what a close will list, but plays no part in checking one.
    """
    if poll.kind.traits.has_slots:
        return ()  # ``rota.lapsed`` leaves them the shifts that had begun
    if not poll.kind.traits.has_deadline or (close and poll.kind.traits.can_join_late):
        return unrecorded_leaves(circle)
    return () if close else unrecorded_leaves(circle, poll.deadline_ms)


def omitted_in(messages: PollMessages, circle: Circle | None) -> dict[FeedId, int]:
    """Return what the closer has omitted, and earlier stewards before they handed over."""
    poll = messages.poll
    closer = _closer(messages.poll, circle)
    if circle is None or not messages.omissions:
        return {**messages.omitted_before}
    entries = circle.minutes if is_closed_by_steward(poll) else ()
    last_entry = {each.statement.author: each.statement.sequence for each in entries}
    omitted = {**messages.omitted_before}
    for each in messages.omissions:
        author = each.statement.author
        if author == closer or each.statement.sequence < last_entry.get(author, 0):
            for feed, last in each.answers.items():
                omitted[feed] = max(last, omitted.get(feed, 0))
    return omitted


def _is_omitted(answer: SignedAnswer, omitted: Mapping[FeedId, int]) -> bool:
    return answer.statement.sequence <= omitted.get(answer.author, 0) and answer.is_personal


def _closer(poll: Poll, circle: Circle | None) -> FeedId | None:
    if is_closed_by_steward(poll):
        return circle.steward if circle else None
    return poll.asker if poll.kind.traits.closer else None


def first_close(messages: PollMessages, circle: Circle | None) -> Close | None:
    """Return the close that ends a poll."""
    if is_closed_by_steward(messages.poll):
        closes = {each.statement.key: each for each in messages.closes}
        entries = (each.statement.key for each in (circle.minutes if circle and closes else ()))
        return next((closes[key] for key in entries if key in closes), None)
    closer = _closer(messages.poll, circle)
    return next((each for each in messages.closes if each.statement.author == closer), None)


def _check(
    messages: PollMessages, electorate: CircleState | None, close: Close
) -> tuple[State, CloseProblem | Literal[""], Count]:
    """Return the state of a closed poll, why it is invalid, and its count."""
    poll = messages.poll
    content = close.statement.content
    known = {mark_of(each.statement.key): each for each in messages.answers}
    listed = [known[mark] for mark in close.marks if mark in known]
    lacks_electorate = poll.circle is not None and electorate is None
    voters = [] if lacks_electorate else [_voter(poll, electorate, each) for each in listed]
    is_placed = content.get("circle") == poll.circle and is_msg_id(content.get("after"))
    is_whole = len(listed) == len(close.marks) and not lacks_electorate
    problem: CloseProblem
    if close.totals is None or len(close.marks) > COUNTED_MAX or (poll.circle and not is_placed):
        problem = MALFORMED
    elif not messages.malformed.isdisjoint(close.marks) or not all(map(_is_countable, listed)):
        problem = NOT_AN_ANSWER
    elif None in voters:
        problem = NOT_A_MEMBER
    elif len({*voters}) < len(voters) or len({*close.marks}) < len(close.marks):
        problem = TWICE
    elif is_whole and add_up(poll, listed) != close.totals:
        problem = WRONG_TOTALS
    else:
        verdict = verdict_of(poll, electorate, close.totals, len(close.marks))
        return CHECKED if is_whole else REPORTED, "", Count((*listed,), close.totals, verdict)
    return INVALID, problem, Count((), (0,) * poll.width, None)


def _outcome(messages: PollMessages, circle: Circle | None) -> Outcome | None:
    """Return the asker's latest outcome; for a copy, that of the most recent steward.

    The outcome of a copy keeps the last result that was relayed and fits the poll.
    """
    poll = messages.poll
    writers = [messages.poll.asker]
    if poll.origin is not None and messages.outcomes:
        writers = [each.state.steward for each in (circle.minutes if circle else ())]
    rank = {feed: index for index, feed in enumerate(writers)}
    written = [each for each in messages.outcomes if each.statement.author in rank]
    written.sort(key=lambda each: rank[each.statement.author])
    if not written:
        return None
    last = written[-1]
    relayed = [each for each in written if poll.origin and _fits(poll, each)]
    result = relayed[-1] if relayed else replace(last, verdict="")
    return replace(result, statement=last.statement, body=last.body)


def _fits(poll: Poll, outcome: Outcome) -> bool:
    """Return whether a poll can have the verdict and the choices of an outcome."""
    match poll.kind:
        case Kind.PROPOSAL:
            is_named = outcome.verdict in (PASSED, REJECTED, NO_QUORUM)
        case Kind.CHOICE | Kind.DATE:
            is_named = outcome.verdict in (CHOSEN, TIE, NOTHING)
        case Kind.PLEDGE:
            is_named = outcome.verdict in (MET, NOT_MET)
        case Kind.SIGN_UP | Kind.TASK:
            is_named = False
        case _:
            assert_never(poll.kind)
    winners = {MET: 1, CHOSEN: 1, TIE: 2}.get(outcome.verdict, 0)
    return is_named and min(len(outcome.choices), 2) == winners


def _voter(poll: Poll, electorate: CircleState | None, answer: SignedAnswer) -> Hashable:
    """Return the voter and the guest of an answer; None if it cannot count.

    If the poll counts people, a seat must report the totals of its circle. Nobody else may report.
    """
    voter = voter_of(poll, electorate, answer.author)
    report = answer.vote and answer.vote.report
    must_report = poll.counts_people and voter != answer.author
    if voter is None or (report.circle if report else None) != (voter if must_report else None):
        return None
    return voter, answer.guest.casefold()


def _is_countable(answer: SignedAnswer) -> bool:
    vote = answer.vote
    return vote is not None and (vote.report is None or vote.report.totals is not None)


def _vote(answer: SignedAnswer) -> Vote:
    assert answer.vote is not None, "withdrawals are left out before counting"
    return answer.vote
