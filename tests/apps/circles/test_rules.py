"""Counting and closing: examples of each rule, and comparisons with simpler ways to count."""

from itertools import combinations
from random import Random
from typing import Any

import pytest
from sizes import sized
from statement_log import (
    ABSTAIN,
    AGREE,
    ANA,
    BEN,
    BLOCK,
    CY,
    DATES,
    DEADLINE_MS,
    DEE,
    DISAGREE,
    EVE,
    GROUP,
    OTHER_GROUP,
    StatementLog,
    crowd,
    message_id,
    person,
)

from lichen.apps.circles.content import NUMBER_MAX, Poll, Vote, encode_outcome, mark_of
from lichen.apps.circles.rules import COUNTED_MAX, Tally, Verdict, pledgers
from lichen.feed.message import FeedId, MsgId

PASSED, REJECTED, NO_QUORUM = map(Verdict, ("passed", "rejected", "no-quorum"))
NOT_MET = Verdict("not-met")


@pytest.fixture
def log() -> StatementLog:
    return StatementLog()


def decide(log: StatementLog, poll: Poll) -> Tally:
    log.close(poll)
    tally = log.tally(poll)
    assert tally.state == "checked"
    return tally


def vote(log: StatementLog, poll: Poll, people: list[FeedId], *totals: int) -> None:
    choices = [choice for choice, total in enumerate(totals) for _ in range(total)]
    for author, choice in zip(people, choices, strict=False):
        log.answer(poll, author, choice)


def acting(tally: Tally) -> set[FeedId]:
    steps = tally.verdict.choices
    return {pledge.author for step in steps for pledge in pledgers(tally.count.answers, step)}


# Proposals, choices and dates


@pytest.mark.parametrize("is_circles", [False, True], ids=["question", "circle"])
@pytest.mark.parametrize(
    ("rule", "quorum", "members", "totals", "verdict"),
    [
        ("majority", 50, 10, (3, 1, 1, 0), PASSED),
        ("majority", 50, 10, (3, 1, 0, 0), NO_QUORUM),
        ("majority", 0, 5, (2, 2, 1, 0), REJECTED),
        ("majority", 0, 5, (2, 1, 0, 1), REJECTED),
        ("majority", 0, 5, (3, 0, 0, 2), PASSED),
        ("two-thirds", 0, 10, (4, 2, 3, 0), PASSED),
        ("two-thirds", 0, 10, (5, 2, 0, 1), REJECTED),
        ("two-thirds", 0, 10, (0, 0, 3, 0), REJECTED),
        ("consent", 0, 10, (8, 0, 0, 1), REJECTED),
        ("consent", 0, 10, (5, 4, 1, 0), PASSED),
        ("consent", 0, 10, (0, 0, 0, 0), REJECTED),
    ],
)
def test_proposals_follow_the_stricter_of_their_own_and_the_circles_rule(
    rule: str,
    quorum: int,
    members: int,
    totals: tuple[int, ...],
    verdict: Verdict,
    *,
    is_circles: bool,
) -> None:
    log = StatementLog()
    people = crowd(members)
    strict = {"pass": rule, "quorum": quorum}
    circle = log.found(*people, **(strict if is_circles else {}))
    poll = log.ask("proposal", circle, asker=people[1], **({} if is_circles else strict))
    vote(log, poll, people, *totals)
    tally = decide(log, poll)
    assert (tally.count.totals, tally.verdict, tally.closer) == (totals, verdict, people[0])


@pytest.mark.parametrize("totals", [(3, 2, 0, 0), (4, 0, 0, 1)])
def test_consent_and_two_thirds_both_apply(log: StatementLog, totals: tuple[int, ...]) -> None:
    people = crowd(5)
    circle = log.found(*people, **{"pass": "consent"})
    poll = log.ask("proposal", circle, **{"pass": "two-thirds"})
    vote(log, poll, people, *totals)
    assert decide(log, poll).verdict == REJECTED


def test_outside_circles_anybody_answers_and_the_asker_closes(log: StatementLog) -> None:
    poll = log.ask("proposal", quorum=100, asker=BEN)
    log.answer(poll, EVE, AGREE)
    tally = decide(log, poll)
    assert (tally.verdict, tally.closer) == (PASSED, BEN)


@pytest.mark.parametrize(
    ("totals", "verdict"),
    [
        ((1, 2, 1), Verdict("chosen", (1,))),
        ((2, 1, 2), Verdict("tie", (0, 2))),
        ((0, 0, 0), Verdict("nothing")),
    ],
)
def test_choices(log: StatementLog, totals: tuple[int, ...], verdict: Verdict) -> None:
    poll = log.ask("choice", None, "abc")
    vote(log, poll, crowd(5), *totals)
    assert decide(log, poll).verdict == verdict


def test_the_best_date_suits_most_people_and_then_has_most_yes(log: StatementLog) -> None:
    poll = log.ask("date", None, DATES)
    log.answer(poll, ANA, 0, 1, maybe=(2,))
    log.answer(poll, BEN, 0, 1, 2)
    log.answer(poll, CY, maybe=(1, 2))
    tally = decide(log, poll)
    assert (tally.count.totals, tally.verdict) == ((2, 2, 1, 0, 1, 2), Verdict("chosen", (1,)))


def test_the_asker_writes_the_outcome_which_changes_no_verdict(log: StatementLog) -> None:
    poll = log.ask("choice", log.found(ANA, BEN), "ab", asker=BEN)
    vote(log, poll, [ANA, BEN], 1, 1)
    log.close(poll)
    for author, body in ((BEN, "a"), (BEN, "b after all"), (ANA, "neither")):
        log.write(author, encode_outcome(poll, [1], body) | {"result": {"verdict": "chosen"}})
    tally = log.tally(poll)
    assert (tally.outcome.body, tally.verdict) == ("b after all", Verdict("tie", (0, 1)))


# What counts before the close


def test_each_members_latest_answer_before_the_deadline_counts(log: StatementLog) -> None:
    poll = log.ask("proposal", log.found(ANA, BEN, CY, DEE))
    log.answer(poll, ANA, DISAGREE, at_ms=DEADLINE_MS)
    log.answer(poll, ANA, AGREE, at_ms=0)  # the order of the feed decides, not the date
    log.answer(poll, BEN, ABSTAIN, at_ms=DEADLINE_MS)
    log.answer(poll, BEN, BLOCK, at_ms=DEADLINE_MS + 1)
    log.answer(poll, CY, AGREE)
    log.withdraw(poll, CY)
    log.answer(poll, DEE, AGREE)
    log.answer(poll, DEE, 4)
    log.answer(poll, EVE, DISAGREE)
    tally = log.tally(poll)
    assert (tally.state, tally.verdict) == ("open", None)
    assert (tally.count.totals, tally.latest.totals) == ((2, 0, 1, 0), (2, 0, 0, 1))


@pytest.mark.parametrize(
    ("own", "other"),
    [("", GROUP), (GROUP, ""), (GROUP, OTHER_GROUP), (f"{ANA} {BEN}", f"{ANA} {BEN} {CY}")],
    ids=["public", "group", "other group", "conversation"],
)
def test_messages_with_other_readers_do_not_count(own: str, other: str) -> None:
    log = StatementLog(own)
    poll = log.ask("proposal")
    log.readers = other
    log.answer(poll, BEN, AGREE)
    log.close(poll)
    assert (log.tally(poll).state, log.tally(poll).messages.answers) == ("open", ())


@pytest.mark.parametrize("kind", ["proposal", "pledge"])
def test_a_public_poll_shows_nothing_of_the_private_circle_that_it_names(kind: str) -> None:
    log = StatementLog(GROUP)
    circle = log.found(CY, ANA, BEN)
    log.readers = ""
    poll = log.ask(kind, circle, [1])
    log.answer(poll, BEN, 0)
    assert log.tally(poll) == log.tally(poll, without=[CY])
    log.close(poll, after=log.circle(circle).last)
    assert log.tally(poll) == log.tally(poll, without=[CY])
    assert log.tally(poll).circle is None
    assert log.tally(poll).state != "checked"


def test_a_slot_shows_everybody_who_took_it_with_their_guests(log: StatementLog) -> None:
    poll = log.ask("sign-up", log.found(ANA, BEN), "ab", details={"needed": [3, 1]})
    log.answer(poll, ANA, 0)
    log.answer(poll, ANA, 1, guest="jo")
    log.answer(poll, ANA, 0, guest="Jo")
    log.answer(poll, BEN, 0, guest="Jo")
    log.answer(poll, BEN, 0, 1, at_ms=DEADLINE_MS + 1)
    log.close(poll)
    tally = log.tally(poll)
    assert (tally.count.totals, tally.state, tally.closer) == ((4, 1), "open", None)


def test_a_guest_gives_nobody_a_second_vote(log: StatementLog) -> None:
    poll = log.ask("proposal")
    log.answer(poll, ANA, AGREE)
    log.answer(poll, ANA, AGREE, guest="Jo")
    assert log.tally(poll).count.totals == (1, 0, 0, 0)


# Closing


def test_backdated_objections_stay_visible_and_change_no_verdict(log: StatementLog) -> None:
    poll = log.ask("proposal", log.found(ANA, BEN, CY, DEE, EVE))
    vote(log, poll, [ANA, BEN, CY], 2, 1)
    log.close(poll)
    vote(log, poll, [DEE, EVE], 0, 2)
    tally = log.tally(poll)
    assert (tally.state, tally.count.totals, tally.verdict) == ("checked", (2, 1, 0, 0), PASSED)
    assert (tally.latest.totals, tally.latest.verdict) == ((2, 3, 0, 0), REJECTED)


def test_a_reader_who_lacks_a_voters_feed_sees_the_verdict_unchecked(log: StatementLog) -> None:
    poll = log.ask("proposal", log.found(ANA, BEN, CY), quorum=100)
    vote(log, poll, [ANA, BEN, CY], 2, 1)
    log.close(poll)
    tally = log.tally(poll, without=[BEN])
    assert (tally.state, tally.verdict, tally.problem) == ("reported", PASSED, "")


def test_a_close_is_unchecked_until_its_electorate_is_known(log: StatementLog) -> None:
    poll = log.ask("pledge", log.found(CY, ANA, BEN), [1])
    log.answer(poll, BEN, 0)
    verdict = decide(log, poll).verdict
    tally = log.tally(poll, without=[CY])
    assert (tally.state, tally.verdict) == ("reported", verdict)


@pytest.mark.parametrize(
    ("kind", "choices", "closer"),
    [("proposal", [], ANA), ("choice", "ab", ANA), ("date", DATES, BEN), ("pledge", [2], BEN)],
    ids=["proposal", "choice", "date", "pledge"],
)
def test_only_the_closers_first_close_counts(kind: str, choices: Any, closer: FeedId) -> None:
    log = StatementLog()
    poll = log.ask(kind, log.found(ANA, BEN, CY), choices, asker=BEN)
    log.answer(poll, CY, 0)
    for author in {ANA, BEN, CY} - {closer}:
        log.close(poll, author)
    assert log.tally(poll).state == "open"
    first = log.close(poll, closer)
    log.close(poll, closer, [], totals=[0] * poll.width)
    assert (log.tally(poll).state, log.tally(poll).close.statement) == ("checked", first)


def test_a_stewards_close_counts_only_as_an_entry_of_the_minutes(log: StatementLog) -> None:
    circle = log.found(ANA, BEN)
    poll = log.ask("proposal", circle)
    earlier = log.circle(circle).last
    log.enter(circle, ANA, steward=BEN)
    log.close(poll, ANA)
    log.close(poll, ANA, after=earlier)
    log.close(poll, BEN, after=earlier)
    assert (log.tally(poll).state, log.tally(poll).closer) == ("open", BEN)
    assert decide(log, poll).closer == BEN


def test_later_minutes_change_no_verdict(log: StatementLog) -> None:
    circle = log.found(ANA, BEN, quorum=100)
    poll = log.ask("proposal", circle)
    vote(log, poll, [ANA, BEN], 2)
    log.close(poll)
    log.enter(circle, ANA, remove=[BEN], add=[CY, DEE, EVE], steward=CY)
    log.close(poll, CY, [], totals=[0, 0, 0, 0])
    tally = log.tally(poll)
    assert (tally.state, tally.verdict, tally.closer) == ("checked", PASSED, ANA)


@pytest.mark.parametrize(
    ("listed", "changes", "problem"),
    [
        ("ana ben", {"totals": [3, 0, 0, 0]}, "wrong-totals"),
        ("ana ben", {"totals": [1, 1, 0, 0]}, "wrong-totals"),
        ("ana eve", {}, "not-a-member"),
        ("ben ben-again", {}, "twice"),
        ("ben ben", {}, "twice"),
        ("unknown unknown", {}, "twice"),
        ("ana no-option", {}, "not-an-answer"),
        ("ana withdrawal", {}, "not-an-answer"),
        ("ana ben", {"totals": [2, 0, 0]}, "malformed"),
        ("ana ben", {"totals": [2, 0, 0, -1]}, "malformed"),
        ("ana ben", {"totals": [2, 0, 0, False]}, "malformed"),
        ("ana ben", {"counted": "short"}, "malformed"),
        ("ana ben", {"counted": None}, "malformed"),
    ],
)
def test_a_wrong_close_is_invalid_for_good(
    log: StatementLog, listed: str, changes: dict[str, Any], problem: str
) -> None:
    poll = log.ask("proposal", log.found(ANA, BEN, CY))
    answers = {
        "ana": log.answer(poll, ANA, AGREE),
        "ben": log.answer(poll, BEN, AGREE),
        "ben-again": log.answer(poll, BEN, AGREE),
        "eve": log.answer(poll, EVE, AGREE),
        "no-option": log.answer(poll, CY, 4),
        "withdrawal": log.withdraw(poll, CY),
        "unknown": log.write(CY, {"type": "post"}),
    }
    log.close(poll, ANA, [answers[name] for name in listed.split()], **changes)
    log.close(poll, ANA, [answers["ana"]], totals=[1, 0, 0, 0])
    tally = log.tally(poll)
    assert (tally.state, tally.problem, tally.verdict) == ("invalid", problem, None)


@pytest.mark.parametrize("changes", [{"after": None}, {"circle": None}], ids=str)
def test_an_askers_close_must_name_its_electorate(log: StatementLog, changes: Any) -> None:
    poll = log.ask("pledge", log.found(ANA, BEN), [2], asker=BEN)
    log.close(poll, **changes)
    assert log.tally(poll).problem == "malformed"


def test_a_close_with_an_answer_to_another_poll_stays_unchecked(log: StatementLog) -> None:
    poll = log.ask("proposal")
    other = log.ask("proposal")
    log.close(poll, ANA, [log.answer(other, BEN, AGREE)], totals=[1, 0, 0, 0])
    assert log.tally(poll).state == "reported"


@pytest.mark.parametrize(
    ("count", "state"), [(COUNTED_MAX, "checked"), (COUNTED_MAX + 1, "invalid")]
)
def test_a_close_lists_a_limited_number_of_answers(count: int, state: str) -> None:
    log = StatementLog()
    poll = log.ask("proposal")
    listed = [log.answer(poll, author, AGREE) for author in crowd(count)]
    log.close(poll, ANA, listed, totals=[count, 0, 0, 0])
    assert log.tally(poll).state == state


def test_edits_and_deletions_change_no_result(log: StatementLog) -> None:
    poll = log.ask("proposal")
    answer = log.answer(poll, BEN, AGREE)
    close = log.close(poll, counted=mark_of(answer.key))
    before = log.tally(poll)
    for statement in (poll.statement, answer, close):
        log.write(
            statement.author, {"type": "tombstone", "target": statement.key, "root": poll.key}
        )
        log.write(statement.author, {**statement.content, "type": "edit", "root": poll.key})
    assert log.tally(poll) == before


# Pledges


@pytest.fixture
def pledge(log: StatementLog) -> Poll:
    """Return a pledge with steps 3 and 5, and four answers."""
    poll = log.ask("pledge", log.found(ANA, BEN, CY, DEE, EVE), [3, 5])
    log.answer(poll, ANA, 0)
    log.answer(poll, BEN, 0, companions=(CY,))
    log.answer(poll, CY, 0, companions=(BEN,))
    log.answer(poll, DEE, 1)
    return poll


def test_a_pledge_is_met_without_those_who_want_more(log: StatementLog, pledge: Poll) -> None:
    tally = decide(log, pledge)
    assert (tally.count.totals, tally.verdict) == ((3, 4), Verdict("met", (0,)))
    assert acting(tally) == {ANA, BEN, CY}


def test_a_pledge_is_met_at_its_highest_step(log: StatementLog, pledge: Poll) -> None:
    log.answer(pledge, EVE, 1)
    tally = decide(log, pledge)
    assert (tally.count.totals, tally.verdict) == ((3, 5), Verdict("met", (1,)))
    assert acting(tally) == {ANA, BEN, CY, DEE, EVE}


def test_a_withdrawal_also_drops_the_companion(log: StatementLog, pledge: Poll) -> None:
    log.withdraw(pledge, CY)
    tally = decide(log, pledge)
    assert (tally.count.totals, tally.verdict) == ((1, 2), NOT_MET)


def test_a_withdrawal_after_the_close_leaves_it_met(log: StatementLog, pledge: Poll) -> None:
    log.close(pledge)
    log.withdraw(pledge, CY)
    tally = log.tally(pledge)
    assert (tally.count.totals, tally.verdict) == ((3, 4), Verdict("met", (0,)))
    assert (tally.latest.totals, tally.latest.verdict) == ((1, 2), NOT_MET)


def test_a_new_member_can_join_a_closed_pledge(log: StatementLog, pledge: Poll) -> None:
    log.close(pledge)
    log.enter(pledge.circle, ANA, add=[person("Flo")])
    log.answer(pledge, person("Flo"), 0, at_ms=DEADLINE_MS + 1)
    assert (log.tally(pledge).count.totals, log.tally(pledge).latest.totals) == ((3, 4), (4, 5))


def test_a_companion_must_be_a_member(log: StatementLog, pledge: Poll) -> None:
    log.answer(pledge, person("Flo"), 0)
    log.answer(pledge, ANA, 0, companions=(person("Flo"),))
    assert decide(log, pledge).count.totals == (2, 3)


def make_pledge(rng: Random, people: list[FeedId], steps: int, amount_max: int) -> Vote:
    companions = rng.sample(people, min(len(people), rng.choice([0, 0, 0, 1, 1, 2])))
    return Vote((rng.randrange(steps),), (), rng.randint(1, amount_max), (*companions,))


def largest_consistent_set(votes: dict[FeedId, Vote], steps: list[int]) -> set[FeedId]:
    """Try every set of people: each of them must find their step reached and their companions."""
    for size in range(len(votes), 0, -1):
        for people in map(set, combinations(votes, size)):
            pledges = [votes[person] for person in people]
            total = sum(pledge.amount for pledge in pledges)
            if all(steps[v.choices[0]] <= total and people >= {*v.companions} for v in pledges):
                return people
    return set()


def test_pledges_equal_an_exhaustive_search() -> None:
    sizes = set()
    for seed in range(sized(300, 5000)):
        rng = Random(seed)
        log = StatementLog()
        people = crowd(9)
        unit, amount_max = rng.choice([("", 1), ("EUR", 5)])
        steps = sorted(rng.sample(range(1, 5 + 4 * amount_max), rng.randint(1, 4)))
        poll = log.ask("pledge", None, steps, details={"unit": unit})
        votes = {person: make_pledge(rng, people, len(steps), amount_max) for person in people[1:]}
        for author, vote in votes.items():
            log.answer(poll, author, *vote.choices, amount=vote.amount, companions=vote.companions)
        expected = largest_consistent_set(votes, steps)
        assert acting(decide(log, poll)) == expected, seed
        sizes.add(len(expected))
    assert sizes == set(range(9))


# Circles of circles


class Village:
    """Streets of six people, the first two of whom are delegates in a parent circle."""

    def __init__(self, log: StatementLog, streets: int, **changes: Any) -> None:
        self.log, self.people = log, [crowd(6, street) for street in range(streets)]
        self.streets = [log.found(*people) for people in self.people]
        self.stewards = [people[0] for people in self.people]
        pairs = zip(self.streets, self.people, strict=True)
        seats = {delegate: street for street, people in pairs for delegate in people[:2]}
        self.id = log.found(*seats, seats=seats, **changes)

    def ask(self, kind: str, choices: Any = (), **members: Any) -> Poll:
        return self.log.ask(kind, self.id, choices, asker=self.stewards[0], **members)

    def pass_down(self, top: Poll, choices: Any, *answers: tuple[int, ...]) -> list[Tally]:
        """Let each street answer a copy, close it, and report its totals."""
        tallies = []
        for street, people, totals in zip(self.streets, self.people, answers, strict=True):
            copy = self.log.ask(top.kind, street, choices, asker=people[0], origin=top.key)
            vote(self.log, copy, people, *totals)
            tallies.append(decide(self.log, copy))
            self.log.report(top, people[0], street, tallies[-1].count.totals)
        return tallies


def test_a_proposal_passes_by_delegates_and_is_rejected_by_people(log: StatementLog) -> None:
    village = Village(log, 3)
    by_delegates = village.ask("proposal")
    by_people = village.ask("proposal", count="people")
    vote(log, by_delegates, village.stewards, 2, 1)
    copies = village.pass_down(by_people, (), (3, 2), (3, 2), (0, 5))
    results = [decide(log, question) for question in (by_delegates, by_people)]
    assert [(tally.count.totals[:2], tally.verdict) for tally in results] == [
        ((2, 1), PASSED),
        ((6, 9), REJECTED),
    ]
    assert [copy.verdict for copy in copies] == [None] * 3


def test_two_streets_meet_a_pledge_that_each_misses(log: StatementLog) -> None:
    village = Village(log, 2)
    top = village.ask("pledge", [5, 10], count="people")
    copies = village.pass_down(top, [5, 10], (1, 5), (2, 2))
    tally = decide(log, top)
    assert [copy.count.totals for copy in copies] == [(1, 6), (2, 4)]
    assert (tally.count.totals, tally.verdict) == ((3, 10), Verdict("met", (1,)))


def test_a_seat_has_one_vote_and_the_quorum_counts_seats(log: StatementLog) -> None:
    village = Village(log, 2, quorum=50)
    poll = village.ask("proposal")
    (first, second, *_) = village.people[0]
    answers = [log.answer(poll, second, DISAGREE)]
    assert log.tally(poll).count.totals == (0, 1, 0, 0)
    answers += [log.answer(poll, first, AGREE)]
    count = log.tally(poll).count
    assert (count.totals, count.verdict) == ((1, 0, 0, 0), PASSED)
    log.close(poll, first, answers, totals=[1, 1, 0, 0])
    assert log.tally(poll).problem == "twice"


@pytest.mark.parametrize(
    ("second", "agree"), [((3, 2, 0, 0), 3), ((4, 1, 0, 0), 0), (None, 0)], ids=str
)
def test_two_reports_for_one_seat_count_once_or_not_at_all(second: Any, agree: int) -> None:
    village = Village(log := StatementLog(), 2)
    poll = village.ask("proposal", count="people")
    people = village.people[1]
    log.report(poll, people[0], village.streets[1], (3, 2, 0, 0))
    log.report(poll, people[1], village.streets[1], second)
    assert decide(log, poll).count.totals[AGREE] == agree


@pytest.mark.parametrize(("totals", "problem"), [((1, 0, 0, 0), "twice"), (None, "not-an-answer")])
def test_a_close_cannot_list_a_second_report_or_a_contest(totals: Any, problem: str) -> None:
    village = Village(log := StatementLog(), 1)
    poll = village.ask("proposal", count="people")
    street = village.streets[0]
    first, second, *_ = village.people[0]
    listed = [
        log.report(poll, first, street, (1, 0, 0, 0)),
        log.report(poll, second, street, totals),
    ]
    log.close(poll, first, listed, totals=[2, 0, 0, 0])
    assert log.tally(poll).problem == problem


def test_only_a_delegate_reports_for_the_own_seat_when_people_are_counted(
    log: StatementLog,
) -> None:
    village = Village(log, 2)
    (first, second) = village.stewards
    street = village.streets[0]
    log.enter(village.id, first, add=[ANA, BEN])
    by_delegates = village.ask("proposal")
    by_people = village.ask("proposal", count="people")
    log.report(by_delegates, first, street, (9, 0, 0, 0))
    log.answer(by_people, first, AGREE)
    for author in (second, ANA, EVE):
        log.report(by_people, author, street, (9, 0, 0, 0))
    log.answer(by_people, BEN, DISAGREE)
    assert decide(log, by_delegates).count.totals == (0, 0, 0, 0)
    assert decide(log, by_people).count.totals == (0, 1, 0, 0)


def test_huge_amounts_do_not_make_a_report_malformed(log: StatementLog) -> None:
    village = Village(log, 1)
    unit = {"unit": "EUR"}
    top = village.ask("pledge", [500], details=unit, count="people")
    copy = log.ask("pledge", village.streets[0], [500], details=unit, origin=top.key)
    for author in village.people[0]:
        log.answer(copy, author, 0, amount=NUMBER_MAX - 1)
    log.report(top, village.stewards[0], village.streets[0], decide(log, copy).count.totals)
    assert decide(log, top).verdict == Verdict("met", (0,))


def relay(log: StatementLog, copy: Poll, author: FeedId, name: str, *choices: int) -> None:
    log.write(author, encode_outcome(copy, choices, "") | {"result": {"verdict": name}})


def test_a_copy_has_the_verdict_that_its_steward_relays(log: StatementLog) -> None:
    copy = log.ask("pledge", log.found(ANA, BEN), [5, 10], asker=BEN, origin=message_id("top"))
    relay(log, copy, BEN, "met", 0)
    assert (decide(log, copy).closer, log.tally(copy).verdict) == (ANA, None)
    relay(log, copy, ANA, "met", 1)
    assert log.tally(copy).verdict == Verdict("met", (1,))
    log.write(ANA, encode_outcome(copy, [], "We start on Monday."))
    tally = log.tally(copy)
    assert (tally.verdict, tally.outcome.body) == (Verdict("met", (1,)), "We start on Monday.")


@pytest.mark.parametrize(
    ("kind", "name", "choices"),
    [
        ("pledge", "met", ()),
        ("pledge", "met", (0, 1)),
        ("pledge", "met", (2,)),
        ("pledge", "passed", ()),
        ("proposal", "met", (0,)),
        ("proposal", "approved", ()),
        ("choice", "chosen", ()),
        ("choice", "tie", (0,)),
    ],
    ids=str,
)
def test_a_relayed_verdict_must_fit_the_poll(kind: str, name: str, choices: Any) -> None:
    log = StatementLog()
    copy = log.ask(kind, log.found(ANA), [5, 10], origin=message_id("top"))
    relay(log, copy, ANA, name, *choices)
    assert log.tally(copy).verdict is None


class Region:
    """Random circles of circles, whose people also answer one flat poll."""

    def __init__(self, seed: int) -> None:
        self.rng, self.log, self.flat_log = Random(seed), StatementLog(), StatementLog()
        self.kind, self.choices = self.rng.choice(
            [("proposal", ()), ("choice", "abc"), ("date", DATES), ("pledge", [8, 20, 40])]
        )
        self.unit = {"unit": self.rng.choice(["", "hours"])}
        self.flat = self.flat_log.ask(self.kind, None, self.choices, details=self.unit)

    def count(self, levels: int, name: str, origin: MsgId | None) -> tuple[MsgId, Tally]:
        """Found a circle with those below it, and close its poll."""
        people = crowd(self.rng.randint(1, 5), name)
        children = [f"{name}.{n}" for n in range(self.rng.randint(1, 3) if levels > 1 else 0)]
        steward = person(name)
        circle = self.log.found(steward, *people, *map(person, children))
        more = {"details": self.unit, "origin": origin, "count": "people" if children else None}
        poll = self.log.ask(self.kind, circle, self.choices, asker=steward, **more)
        for author in people:
            self._answer(poll, author, people)
        for child in children:
            seat, tally = self.count(levels - 1, child, origin or poll.key)
            self.log.enter(circle, steward, seats={person(child): seat})
            self.log.report(poll, person(child), seat, tally.count.totals)
        return circle, decide(self.log, poll)

    def _answer(self, poll: Poll, author: FeedId, neighbours: list[FeedId]) -> None:
        vote = make_pledge(self.rng, neighbours, len(poll.options), 5)
        more = {"maybe": (self.rng.randrange(3),), "amount": vote.amount}
        for log, question in ((self.log, poll), (self.flat_log, self.flat)):
            log.answer(question, author, *vote.choices, companions=vote.companions, **more)


@pytest.mark.parametrize("levels", [2, 3])
def test_added_totals_equal_one_flat_count(levels: int) -> None:
    verdicts = set()
    for seed in range(sized(60, 1000)):
        region = Region(seed)
        added = region.count(levels, "top", None)[1]
        flat = decide(region.flat_log, region.flat)
        assert (added.count.totals, added.verdict) == (flat.count.totals, flat.verdict), seed
        verdicts.add(flat.verdict)
    assert len(verdicts) >= 8
