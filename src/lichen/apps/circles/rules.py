"""How answers are counted, and how a close is checked. Pure functions.

Peers get a poll's answers at different times, and cannot trust their dates. So one person, the
*closer*, ends the poll with a *close*, which lists the counted answers and their totals. Every peer
counts these answers again. ``tally`` does all that for the messages that ``content.py`` has parsed;
``corrections.py`` and ``versions.py`` add later changes to its result.

A verdict comes from the closer's list of answers, never from a reader's clock. It depends only on
messages that cannot be superseded: the poll, the first close, the minutes up to it, and the listed
answers. So a state only advances, and readers with the same messages agree.

    minutes      a circle's record of members and decisions, which its *steward* writes
    electorate   the circle's members and rules at the entry of the minutes that the close names
    seat         a circle's place in a wider circle, held by one or two *delegates*
    copy         a poll that was passed down to a seated circle; it has an ``origin``
    report       a delegate's answer in the wider circle, with the totals of the copy
    omitted      said of answers that the closer has promised not to list, so that their authors
                 can answer another copy without counting twice
    step         an option of a pledge: the total at which somebody promises to act
    companion    a person without whom somebody's pledge does not hold

See ``docs/explanation/together.md`` and ``docs/reference/circle-rules.md``.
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
    """No close is known."""
    REPORTED = "reported"
    """The poll has a close, but a listed answer or the electorate is missing here.

    This has nothing to do with the report of a seat.
    """
    CHECKED = "checked"
    """All listed answers are here, and give the totals of the close. This is final."""
    INVALID = "invalid"
    """The close is wrong, so it gives no verdict. A second close cannot mend that."""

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

# The indexes of the options of a proposal that count against it
DISAGREE: Final = 1
VETO: Final = 3

COUNTED_MAX: Final = MEMBERS_MAX
"""The most answers that one close lists."""
_NEVER: Final = STEPS_MAX
"""Stands for the step of somebody who acts at none. It is above every index of a step."""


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
    """The poll's circle as it is at present; None if the poll has none, or it is not known here."""
    state: State
    closer: FeedId | None
    """Who has closed the poll, or else who may. None if nobody may, or the steward is unknown."""
    electorate: CircleState | None
    """The circle at the close, or at present while the poll is open.

    None outside circles, and while the minutes that the close names are missing.
    """
    count: Count
    """While open, what a close would list. Afterwards, the close's totals and known answers.

    It is empty if the close is invalid.
    """
    latest: Count
    """The count of everybody's latest answer, however late it came. No verdict rests on it."""
    verdict: Verdict | None = None
    """The decision, or None if there is none yet.

    A copy has that of its origin, once its steward has relayed it in an outcome.
    """
    close: Close | None = None
    problem: CloseProblem | Literal[""] = ""
    """Why the close is invalid; otherwise empty."""
    outcome: Outcome | None = None
    """What the asker, or a copy's steward, has written about the result."""
    omitted: Mapping[FeedId, int] = {}
    """The sequence up to which the closer has left out each person's answers."""

    # Set by corrections.py and versions.py
    extension: Statement | None = None
    """The change that has set ``poll.deadline_ms``."""
    withdrawal: Statement | None = None
    is_stranded: bool = False
    """The poll is open, and its asker, who would close it, has left the circle."""
    correction: Text | None = None
    """The wording after the latest correction, if there is one."""
    texts: Mapping[MsgId, Text] = {}
    """All corrections, by their id."""
    versions: Mapping[MsgId, Poll] = {}
    """The poll that was asked first, and then those that replace it, such as with other dates."""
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
        """Return the wording for the API's ``title`` and ``body``, which no answer changes."""
        if self.correction is None or self.poll.kind.traits.keeps_original:
            return self.poll.text
        return self.correction

    @property
    def shown_text(self) -> Text:
        """Return the wording under which people see the poll.

        Unlike ``text``, it is the correction in any kind of poll, as long as every answer but its
        writer's is known to be to that wording.
        """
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
            seen_text = self.texts.get(answer.saw) if answer.saw else None
            return seen_text is not None and seen_text.reads_like(correction)

        answers = (*self.count.answers, *self.latest.answers, *self._answers_that_may_return())
        # The asker can still correct a poll that the steward has closed. That must not reword it.
        if self.state != OPEN and not any(map(has_seen, self.count.answers)):
            return False
        # Whoever wrote the correction knows it, even if they answered before.
        corrector = self._newest_key(correction.statement.author)
        return all(
            self._newest_key(answer.author) == corrector or has_seen(answer) for answer in answers
        )

    def _answers_that_may_return(self) -> list[SignedAnswer]:
        """Return the latest answers of present and former members, unless a later key has answered.

        A former member's answer counts again if its author comes back, or keeps it with a new key.
        """
        circle = self.circle
        if circle is None:
            return []
        answers = [answer for answer in self.messages.answers if not self.is_omitted(answer)]
        authors = {answer.author for answer in answers if answer.author in circle.ever_members}
        superseded = {old for author in authors for old in circle.earlier_keys(author)}
        authors -= superseded
        return latest_answers(answer for answer in answers if answer.author in authors)

    def _newest_key(self, feed: FeedId) -> FeedId:
        """Return the identity that has taken a feed's place in the circle, or else the feed."""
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
        """Return the tied option that the asker has chosen to settle a tie, or None."""
        verdict = self.verdict
        outcome = self.outcome
        if verdict is None or verdict.name != TIE or outcome is None:
            return None
        choices = (outcome.settled,) if self.poll.origin else outcome.choices
        return choices[0] if len(choices) == 1 and choices[0] in verdict.choices else None

    @property
    def is_on_board(self) -> bool:
        """Return whether the board lists the poll. A withdrawn task is among the closed polls."""
        return self.poll.kind.traits.is_on_board and self.withdrawal is None

    def is_omitted(self, answer: SignedAnswer) -> bool:
        """Return whether the closer has left out an answer for good."""
        return _is_omitted(answer, self.omitted)


# Counting


def is_timely(answer: SignedAnswer, deadline_ms: int | None) -> bool:
    """Return whether an answer is dated no later than the deadline, if there is one.

    A report always counts as timely, because it adds up answers that were.
    """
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
        (answer.author, answer.guest.casefold()): answer
        for answer in answers
        if is_timely(answer, deadline_ms)
    }
    return [answer for answer in latest.values() if answer.vote is not None]


def voter_of(poll: Poll, electorate: CircleState | None, feed: FeedId) -> str | None:
    """Return the voter that a feed stands for: itself, or the id of its seat's circle.

    None for a non-member, and for everybody if the poll names a circle but there is no electorate.
    Outside circles, anybody is a voter.
    """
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


def one_per_voter(
    poll: Poll, electorate: CircleState | None, answers: Iterable[SignedAnswer]
) -> list[SignedAnswer]:
    """Return one of the latest answers for each voter and guest, without those that cannot count.

    If both delegates of a seat have answered, the one who was seated first counts. A report counts
    unless the other delegate has contested it or reported other totals.
    """
    by_voter: dict[Hashable, list[SignedAnswer]] = defaultdict(list)
    for answer in answers:
        if (voter := _voter(poll, electorate, answer)) is not None:
            by_voter[voter].append(answer)
    seating_order = {
        feed: index for index, feed in enumerate(electorate.seats if electorate else ())
    }
    chosen = []
    for voter_answers in by_voter.values():
        reported_totals = {
            report.totals for answer in voter_answers if (report := _vote(answer).report)
        }
        # None is a contest. People's own answers have no totals, and so pass.
        if len(reported_totals) <= 1 and None not in reported_totals:
            chosen.append(
                min(voter_answers, key=lambda answer: seating_order.get(answer.author, 0))
            )
    return chosen


def add_up(poll: Poll, answers: Sequence[SignedAnswer]) -> tuple[int, ...]:
    """Return the totals of a poll: one for each option, and in a date poll two.

    Reports are added to the answers of people. ``answers`` must have no withdrawal and no contest.
    """
    totals = [0] * poll.width
    option_count = len(poll.options)
    has_steps = poll.kind.traits.has_steps
    for vote in map(_vote, answers):
        if vote.report is not None:
            totals = [sum(pair) for pair in zip(totals, vote.report.totals or (), strict=True)]
        elif not has_steps:
            for index in (*vote.choices, *(option_count + date for date in vote.maybe)):
                totals[index] += 1
    if has_steps:
        # Whoever acts at a step also acts at all higher ones, so the totals are running sums.
        steps = acting_steps(answers)
        joining = [0] * option_count
        for answer in answers:
            if answer.author in steps:
                joining[steps[answer.author]] += _vote(answer).amount
        totals = [sum(pair) for pair in zip(totals, accumulate(joining), strict=True)]
    # Larger totals would make the report of this count malformed.
    return tuple(min(total, NUMBER_MAX - 1) for total in totals)


def acting_steps(answers: Iterable[SignedAnswer]) -> dict[FeedId, int]:
    """Return the index of the lowest step at which each person acts, without those who never do.

    Somebody acts at a step if they accept it, and so do all their companions, and theirs in turn.
    So a person's step is the highest in that chain. The highest steps are passed on first, to
    everybody who depends on them, so that each person is settled once.
    """
    votes = {answer.author: vote for answer in answers if (vote := _vote(answer)).choices}
    needed_by = defaultdict(list)
    for feed, vote in votes.items():
        for companion in vote.companions:
            needed_by[companion].append(feed)
    accepted_steps = {feed: vote.choices[0] for feed, vote in votes.items()}
    steps: dict[FeedId, int] = {}
    for companion_feed in sorted(needed_by, key=lambda feed: -accepted_steps.get(feed, _NEVER)):
        waiting = [companion_feed]
        step = accepted_steps.get(companion_feed, _NEVER)
        while waiting:
            if (feed := waiting.pop()) not in steps and accepted_steps.get(feed, _NEVER) <= step:
                steps[feed] = step
                waiting += needed_by.get(feed, ())
    return {feed: step for feed, step in (accepted_steps | steps).items() if step != _NEVER}


def pledgers(answers: Sequence[SignedAnswer], step: int) -> list[SignedAnswer]:
    """Return the answers of those who act at a step."""
    steps = acting_steps(answers)
    return [answer for answer in answers if steps.get(answer.author, _NEVER) <= step]


# Verdicts


def verdict_of(
    poll: Poll, electorate: CircleState | None, totals: Sequence[int], turnout: int
) -> Verdict | None:
    """Return the verdict for these totals; None for a sign-up, a task and a passed-down copy.

    ``turnout`` is the number of counted answers, which only the quorum of a proposal needs. A copy
    has no verdict of its own, because the widest circle decides.
    """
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
    """Return the option with the best score, the tied ones, or ``NOTHING`` if all scores are 0."""
    top = max(scores)
    best = tuple(index for index, score in enumerate(scores) if score == top)
    if not any(top):
        return Verdict(NOTHING)
    return Verdict(CHOSEN if len(best) == 1 else TIE, best)


def rules_of(poll: Poll, electorate: CircleState | None) -> tuple[set[str], int]:
    """Return the rules that a proposal must all meet, and its quorum in per cent.

    The circle's apply as well as its own, so an asker can make passing harder, but not easier.
    Outside circles there is no quorum.
    """
    if electorate is None:
        return {poll.rule}, 0
    return {poll.rule, electorate.rule}, max(poll.quorum, electorate.quorum)


def _proposal_verdict(
    poll: Poll, electorate: CircleState | None, totals: Sequence[int], turnout: int
) -> Verdict:
    """Judge a proposal. Abstentions help to reach the quorum, but count for neither side."""
    rules, quorum = rules_of(poll, electorate)
    if electorate is not None and 100 * turnout < quorum * len(voters_of(poll, electorate)):
        return Verdict(NO_QUORUM)
    agree, disagree, _abstain, block = totals
    against = disagree + block
    is_short = TWO_THIRDS in rules and agree < 2 * against
    is_blocked = CONSENT in rules and block > 0
    return Verdict(PASSED if agree > against and not is_short and not is_blocked else REJECTED)


def count_of(poll: Poll, electorate: CircleState | None, latest: list[SignedAnswer]) -> Count:
    """Count the result of ``latest_answers``, with one answer for each voter."""
    answers = one_per_voter(poll, electorate, latest)
    if poll.kind.traits.has_pass_rule:
        # A seat in which nobody answered must not add to the quorum.
        answers = [
            answer for answer in answers if not answer.report or any(answer.report.totals or ())
        ]
    totals = add_up(poll, answers)
    return Count(tuple(answers), totals, verdict_of(poll, electorate, totals, len(answers)))


# Closing


def is_closed_by_steward(poll: Poll) -> bool:
    """Return whether the steward closes a poll, whose close is then an entry of the minutes."""
    needs_steward = poll.kind.traits.closer == "steward" or poll.origin is not None
    return poll.circle is not None and needs_steward


def tally(
    messages: PollMessages, circle: Circle | None, reported: Collection[FeedId] = ()
) -> Tally:
    """Return the state of a poll. ``circle`` is the one that it names, if that is known.

    ``reported`` has the people who are known to count in the report of a seat. Their own answers
    are left out, so that they do not count twice.
    """
    poll = messages.poll
    # A poll can name any circle, but a public one must show nothing of a private circle.
    if circle and (circle.id, circle.readers) != (poll.circle, poll.statement.readers):
        circle = None
    omitted = omitted_in(messages, circle)
    answers = [
        answer
        for answer in messages.answers
        if not _is_omitted(answer, omitted)
        and not (answer.author in reported and answer.is_personal)
    ]
    close = first_close(messages, circle)
    if leavers := _uncounted_leavers(poll, circle, close):
        answers = [answer for answer in answers if answer.author not in leavers]
    latest = latest_answers(answers)
    outcome = _latest_outcome(messages, circle)
    problem: CloseProblem | Literal[""] = ""
    electorate: CircleState | None = circle
    if close is None:
        # A sign-up counts late answers too, since a shift can be given up and taken again after the
        # deadline.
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
    # Only the outcome of a copy has a verdict: the one that its steward has relayed.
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

    These people have announced that they leave, and the steward has yet to record it. This decides
    what a close will list, but plays no part in checking one, so peers that have not heard of the
    leave still agree on the result.
    """
    if poll.kind.traits.has_slots:
        return ()  # ``rota.without_lapsed_slots`` leaves them only the shifts that had begun
    # A task and a closed pledge go on, so they lose everybody who leaves.
    if not poll.kind.traits.has_deadline or (close and poll.kind.traits.can_join_late):
        return unrecorded_leaves(circle)
    # In an open poll, the answer of somebody who left only after the deadline still counts.
    return () if close else unrecorded_leaves(circle, poll.deadline_ms)


def omitted_in(messages: PollMessages, circle: Circle | None) -> dict[FeedId, int]:
    """Return the sequence up to which each person's answers are omitted.

    The omissions of the closer count, and in a poll that the steward closes, those that earlier
    stewards wrote before they handed over.
    """
    poll = messages.poll
    closer = _closer(messages.poll, circle)
    if circle is None or not messages.omissions:
        return {**messages.omitted_before}
    entries = circle.minutes if is_closed_by_steward(poll) else ()
    last_entry_sequence = {entry.statement.author: entry.statement.sequence for entry in entries}
    omitted = {**messages.omitted_before}
    for omission in messages.omissions:
        author = omission.statement.author
        # A former steward's last entry is the one with which they handed over.
        if author == closer or omission.statement.sequence < last_entry_sequence.get(author, 0):
            for feed, sequence in omission.answers.items():
                omitted[feed] = max(sequence, omitted.get(feed, 0))
    return omitted


def _is_omitted(answer: SignedAnswer, omitted: Mapping[FeedId, int]) -> bool:
    return answer.statement.sequence <= omitted.get(answer.author, 0) and answer.is_personal


def _closer(poll: Poll, circle: Circle | None) -> FeedId | None:
    """Return who may close a poll; None if it is never closed, or its steward is unknown."""
    if is_closed_by_steward(poll):
        return circle.steward if circle else None
    return poll.asker if poll.kind.traits.closer else None


def first_close(messages: PollMessages, circle: Circle | None) -> Close | None:
    """Return the close that ends a poll: the first by its closer, whether or not it is valid.

    A steward's close counts only if it is an entry of the minutes.
    """
    if is_closed_by_steward(messages.poll):
        closes = {close.statement.key: close for close in messages.closes}
        if circle is None or not closes:
            return None
        entry_ids = (entry.statement.key for entry in circle.minutes)
        return next((closes[key] for key in entry_ids if key in closes), None)
    closer = _closer(messages.poll, circle)
    return next((close for close in messages.closes if close.statement.author == closer), None)


def _check(
    messages: PollMessages, electorate: CircleState | None, close: Close
) -> tuple[State, CloseProblem | Literal[""], Count]:
    """Return the state of a closed poll, why it is invalid (or ""), and its count.

    What is known here is checked at once, so a close can be invalid while answers are missing.
    """
    poll = messages.poll
    content = close.statement.content
    by_mark = {mark_of(answer.statement.key): answer for answer in messages.answers}
    listed = [by_mark[mark] for mark in close.marks if mark in by_mark]
    lacks_electorate = poll.circle is not None and electorate is None
    voters = [] if lacks_electorate else [_voter(poll, electorate, answer) for answer in listed]
    names_electorate = content.get("circle") == poll.circle and is_msg_id(content.get("after"))
    has_everything = len(listed) == len(close.marks) and not lacks_electorate
    problem: CloseProblem
    if (
        close.totals is None
        or len(close.marks) > COUNTED_MAX
        or (poll.circle and not names_electorate)
    ):
        problem = MALFORMED
    elif not messages.malformed.isdisjoint(close.marks) or not all(map(_is_countable, listed)):
        problem = NOT_AN_ANSWER
    elif None in voters:
        problem = NOT_A_MEMBER
    elif len({*voters}) < len(voters) or len({*close.marks}) < len(close.marks):
        problem = TWICE
    elif has_everything and add_up(poll, listed) != close.totals:
        problem = WRONG_TOTALS
    else:
        verdict = verdict_of(poll, electorate, close.totals, len(close.marks))
        return CHECKED if has_everything else REPORTED, "", Count((*listed,), close.totals, verdict)
    return INVALID, problem, Count((), (0,) * poll.width, None)


def _latest_outcome(messages: PollMessages, circle: Circle | None) -> Outcome | None:
    """Return the asker's latest outcome; for a copy, that of the most recent steward.

    Only the outcome of a copy has a verdict, so an asker cannot overrule a close. It keeps the last
    result that was relayed and fits the poll, with the text of the latest outcome.
    """
    poll = messages.poll
    writers = [messages.poll.asker]
    if poll.origin is not None and messages.outcomes:
        minutes = circle.minutes if circle else ()
        writers = [entry.state.steward for entry in minutes]
    rank = {feed: index for index, feed in enumerate(writers)}
    outcomes = [outcome for outcome in messages.outcomes if outcome.statement.author in rank]
    outcomes.sort(key=lambda outcome: rank[outcome.statement.author])
    if not outcomes:
        return None
    last = outcomes[-1]
    relayed = [
        outcome for outcome in outcomes if poll.origin and _is_possible_result(poll, outcome)
    ]
    result = relayed[-1] if relayed else replace(last, verdict="")
    return replace(result, statement=last.statement, body=last.body)


def _is_possible_result(poll: Poll, outcome: Outcome) -> bool:
    """Return whether a poll of this kind can have the verdict and the choices of an outcome."""
    match poll.kind:
        case Kind.PROPOSAL:
            fits_kind = outcome.verdict in (PASSED, REJECTED, NO_QUORUM)
        case Kind.CHOICE | Kind.DATE:
            fits_kind = outcome.verdict in (CHOSEN, TIE, NOTHING)
        case Kind.PLEDGE:
            fits_kind = outcome.verdict in (MET, NOT_MET)
        case Kind.SIGN_UP | Kind.TASK:
            fits_kind = False
        case _:
            assert_never(poll.kind)
    # A tie names two or more options, and the other verdicts one or none.
    choice_count = {MET: 1, CHOSEN: 1, TIE: 2}.get(outcome.verdict, 0)
    return fits_kind and min(len(outcome.choices), 2) == choice_count


def _voter(poll: Poll, electorate: CircleState | None, answer: SignedAnswer) -> Hashable:
    """Return the voter and the guest of an answer; None if it cannot count.

    If the poll counts people, a delegate must report the totals of their own circle. Nobody else
    may report.
    """
    voter = voter_of(poll, electorate, answer.author)
    report = answer.vote and answer.vote.report
    must_report = poll.counts_people and voter != answer.author
    expected_circle_id = voter if must_report else None
    reported_circle_id = report.circle if report else None
    if voter is None or reported_circle_id != expected_circle_id:
        return None
    return voter, answer.guest.casefold()


def _is_countable(answer: SignedAnswer) -> bool:
    """Return whether a close may list an answer: neither a withdrawal nor a contest."""
    vote = answer.vote
    return vote is not None and (vote.report is None or vote.report.totals is not None)


def _vote(answer: SignedAnswer) -> Vote:
    assert answer.vote is not None, "withdrawals are left out before counting"
    return answer.vote
