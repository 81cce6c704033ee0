"""The board: traces fade, and claims lapse."""

import pytest
from statement_log import ANA, BEN, CY, DAY_MS, EVE, START_MS, StatementLog

from lichen.apps.circles.board import Task, task_of
from lichen.apps.circles.content import Vote, encode_answer
from lichen.feed.message import FeedId

NEEDED, TAKEN, DONE = range(3)


class Chore:
    """A task that Ana puts on the board of a circle with Ben and Cy, on day 0."""

    def __init__(self) -> None:
        self.log = StatementLog()
        self.circle = self.log.found(ANA, BEN, CY)
        self.poll = self.log.ask("task", self.circle)

    def press(self, author: FeedId, choice: int, day: float, received: float | None = None) -> None:
        answer = encode_answer(self.poll, Vote((choice,)))
        received_ms = None if received is None else START_MS + received * DAY_MS
        self.log.write(author, answer, START_MS + day * DAY_MS, received_ms=received_ms)

    def on(self, day: float) -> Task:
        return task_of(self.log.tally(self.poll), START_MS + day * DAY_MS)


@pytest.fixture
def chore() -> Chore:
    return Chore()


def test_three_traces_aged_28_days_rank_below_one_from_today(chore: Chore) -> None:
    chore.press(BEN, NEEDED, 0)
    chore.press(CY, NEEDED, 0)
    assert (chore.on(28).weight, chore.on(28).people, Chore().on(0).weight) == (0.75, 3, 1)


def test_a_lone_trace_fades_after_42_days_and_one_press_restores_it(chore: Chore) -> None:
    assert [chore.on(day).status for day in (0, 42, 42.01)] == ["needed", "needed", "faded"]
    chore.press(BEN, NEEDED, 100)
    assert (chore.on(100).status, chore.on(100).last_ms) == ("needed", START_MS + 100 * DAY_MS)


def test_ten_presses_by_one_person_weigh_1(chore: Chore) -> None:
    for _ in range(10):
        chore.press(ANA, NEEDED, 3)
    assert (chore.on(3).weight, chore.on(3).people) == (1, 1)


def test_a_claim_lapses_after_7_days_unless_it_is_renewed(chore: Chore) -> None:
    chore.press(BEN, TAKEN, 1)
    taken = chore.on(7.99)
    assert (taken.status, taken.lapses_ms) == ("taken", {BEN: START_MS + 8 * DAY_MS})
    assert (chore.on(8).status, chore.on(8).by) == ("needed", ())
    chore.press(BEN, TAKEN, 7)
    assert [chore.on(day).status for day in (13, 14)] == ["taken", "needed"]


def test_two_people_who_took_it_while_apart_are_both_shown(chore: Chore) -> None:
    chore.press(BEN, TAKEN, 1)
    chore.press(CY, TAKEN, 2)
    assert ({*chore.on(3).by}, chore.on(8).by) == ({BEN, CY}, (CY,))


def test_a_task_is_done_while_any_latest_answer_says_so(chore: Chore) -> None:
    chore.press(BEN, DONE, 1)
    chore.press(CY, TAKEN, 2)
    done = chore.on(3)
    assert (done.status, done.by, done.lapses_ms) == ("done", (BEN,), {})
    assert chore.on(1000).status == "done"
    chore.press(BEN, NEEDED, 3)
    assert chore.on(3).status == "taken"


def test_withdrawing_gives_up_a_claim(chore: Chore) -> None:
    chore.press(BEN, TAKEN, 0)
    chore.log.withdraw(chore.poll, BEN)
    assert (chore.on(0).status, chore.on(0).people) == ("needed", 1)


def test_only_members_leave_traces(chore: Chore) -> None:
    chore.press(EVE, DONE, 0)
    chore.press(BEN, TAKEN, 0)
    chore.log.enter(chore.circle, ANA, remove=[BEN])
    assert (chore.on(0).status, chore.on(0).weight) == ("needed", 1)


def test_a_date_in_the_future_gains_nothing(chore: Chore) -> None:
    chore.press(ANA, TAKEN, 1000, received=0)
    assert (chore.on(14).status, chore.on(14).weight) == ("needed", 0.5)


def test_an_old_trace_that_arrives_late_is_old(chore: Chore) -> None:
    chore.press(ANA, NEEDED, 0, received=28)
    assert chore.on(28).weight == 0.25


def test_a_trace_weighs_at_most_1_if_the_readers_clock_goes_back(chore: Chore) -> None:
    assert chore.on(-100_000).weight == 1


def test_the_last_time_is_a_date_whatever_the_author_claims(chore: Chore) -> None:
    chore.press(ANA, NEEDED, -1e290, received=0)
    assert (chore.on(0).status, chore.on(0).last_ms) == ("faded", 0)
