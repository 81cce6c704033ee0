"""Honest people follow the app's advice through bad luck, and a count by hand judges the outcome.

- Every person counts at most once, and totals and verdicts are those of the count by hand.
- An answer that does not count is shown to its author as such.
- Every question is closed or withdrawn in the end, or says what to do.
- What an answer is said to change is what it then changes.

The people, their peers and the judge are in ``tests/support/simulated_circles``.
"""

from collections import Counter
from collections.abc import Callable
from random import Random
from typing import Any
from unittest.mock import patch

import pytest
from circle_scenes import refused
from simulated_circles.history import (
    MILL,
    OAK,
    OPTIONS,
    VILLAGE,
    History,
    Setting,
    events_of,
    shortest_story,
)
from simulated_circles.judge import DONE, codes
from statement_log import AGREE, BLOCK, CY, DAY_MS, DEE, EVE, person

from lichen.apps.circles import api

pytestmark = pytest.mark.slow


CASES = {
    *("answers counted", "answers of a member not counted", "second answers refused"),
    *("answers of a former member not counted", "omissions", "streets that had to count"),
    *("closes by a peer", "closes by hand", "closes with reports", "closes after a hand-over"),
    *(
        "closes after a departure",
        "closes after an admission",
    ),
    *("closers with a wrong clock", "early closes shown", "forecasts", "people needed"),
    *("answers before a correction", "withdrawals shown", "closes with carried answers"),
}
RARE_CASES = {
    "closes after a change of rule",
    *("people named as needed", "settled ties", "done tasks", "polls.takeOver"),
    *("circles.replace", "polls.keepAnswers"),
    *("verdicts passed", "verdicts rejected", "verdicts no-quorum", "verdicts met"),
}


@pytest.mark.parametrize(
    ("count", "cases"),
    [(20, CASES), pytest.param(800, CASES | RARE_CASES, marks=pytest.mark.campaign)],
)
def test_random_histories_end_as_a_count_by_hand_does(count: int, cases: set[str]) -> None:
    seen: Counter[str] = Counter()
    for seed in range(count):
        judge = History(seed).play(events_of(seed)).judge
        for fault in judge.faults:
            pytest.fail(shortest_story(seed, fault), pytrace=False)
        seen += judge.seen
    print("".join(f"\n{seen[name]:9,} {name}" for name in sorted(seen)))
    assert not cases - seen.keys()


class Scene(History):
    """A history with one question, for bad luck that a few random histories would miss."""

    def do(self, name: str, request: Any) -> None:
        assert self._do(self._awake(name), request)

    def asks(self, name: str, circle: str, kind: str) -> None:
        request = api.Ask(kind, kind, options=OPTIONS[kind], zone="UTC", circle=circle)
        request.count_people = circle == VILLAGE and kind != "task"
        request.until = "7d"
        self.do(name, request)
        self.wait(1)

    def answers(self, name: str, circle: str, *choices: int, **more: Any) -> None:
        self._insist(self._people[name], api.AnswerPoll(self.poll(circle), [*choices], **more))
        self.judge.look(self._people[name], self.poll(circle))

    def sees(self, name: str, circle: str) -> api.PollDetails:
        return self.judge.look(self._awake(name), self.poll(circle))

    def joins(self, name: str, circle: str) -> None:
        self._join(self._awake(name), self._circles[circle])

    def poll(self, circle: str) -> str:
        return self._all.find("poll", circle=self._circles[circle])[-1].key

    def wait(self, days: int) -> None:
        for _ in range(days):
            self.network.now_ms += DAY_MS
            self._evening(Random(0))


def the_stewards_clock_is_ahead(scene: Scene) -> None:
    scene.asks("Ana", MILL, "proposal")
    scene.answers("Ana", MILL, AGREE)
    scene.set_clock_ahead(Random(0))


def the_rule_changes_after_a_veto(scene: Scene) -> None:
    scene.do("Ana", api.Change(MILL, rule="consent"))
    scene.asks("Cy", MILL, "proposal")
    for name, choice in ("Ana", AGREE), ("Cy", AGREE), ("Eve", BLOCK):
        scene.answers(name, MILL, choice)
    scene.do("Ana", api.Change(MILL, rule="majority"))


def a_reported_pledge_is_given_again(scene: Scene) -> None:
    scene.asks("Flo", VILLAGE, "pledge")
    scene.answers("Eve", MILL, 0)
    scene.wait(5)
    scene.answers("Eve", MILL, withdraw=True)
    scene.answers("Eve", VILLAGE, 0)


def a_voter_leaves_one_of_two_streets(scene: Scene) -> None:
    scene.asks("Flo", VILLAGE, "choice")
    scene.answers("Cy", MILL, 0)
    scene.do("Cy", api.Leave(MILL))
    scene.answers("Cy", OAK, 0)


def a_street_is_handed_over(scene: Scene) -> None:
    scene.asks("Flo", VILLAGE, "choice")
    for name, street, choice in ("Ben", OAK, 0), ("Dee", OAK, 0), ("Ana", MILL, 1):
        scene.answers(name, street, choice)
    scene.do("Ben", api.HandOver(OAK, DEE))


def both_streets_get_one_steward(scene: Scene) -> None:
    scene.asks("Flo", VILLAGE, "choice")
    for name, street in ("Ana", MILL), ("Ben", OAK):
        scene.answers(name, street, 0)
        scene.do(name, api.HandOver(street, CY))


def nobody_in_the_streets_answers(scene: Scene) -> None:
    scene.do("Flo", api.Change(VILLAGE, quorum=75))
    scene.asks("Flo", VILLAGE, "proposal")
    scene.answers("Flo", VILLAGE, AGREE)


def the_asker_leaves_before_somebody_joins(scene: Scene) -> None:
    scene.asks("Dee", OAK, "proposal")
    scene.do("Dee", api.Leave(OAK))
    scene.joins("Gus", OAK)


def whoever_did_a_task_leaves(scene: Scene) -> None:
    scene.asks("Ben", OAK, "task")
    scene.answers("Dee", OAK, DONE)
    scene.do("Dee", api.Leave(OAK))


def a_task_is_done_under_a_wrong_date(scene: Scene) -> None:
    scene.asks("Flo", VILLAGE, "task")
    scene.set_clock_ahead(Random(0))
    scene.answers("Ana", VILLAGE, DONE)
    scene.wait(1)
    scene.do("Ana", api.Leave(VILLAGE))


def the_closer_is_removed(scene: Scene) -> None:
    scene.asks("Dee", OAK, "date")
    scene.answers("Cy", OAK, 0)
    scene.do("Ben", api.Remove(OAK, [DEE]))


def a_former_members_question_is_withdrawn(scene: Scene) -> None:
    scene.asks("Dee", OAK, "proposal")
    scene.answers("Cy", OAK, AGREE)
    scene.do("Ben", api.Remove(OAK, [DEE]))
    scene.do("Ben", api.WithdrawPoll(scene.poll(OAK)))


def a_pledger_gets_a_new_key(scene: Scene) -> None:
    scene.asks("Ben", OAK, "pledge")
    scene.answers("Dee", OAK, 0)
    scene.joins("Gus", OAK)
    scene.do("Ben", api.Replace(OAK, person("Gus"), DEE))
    scene.do("Gus", api.KeepAnswers(OAK))


def _dee_defeats_a_proposal(scene: Scene) -> None:
    scene.asks("Ben", OAK, "proposal")
    scene.answers("Ben", OAK, AGREE)
    scene.answers("Dee", OAK, BLOCK)


def _ben_must_close_by_hand(scene: Scene) -> None:
    with refused("The result would be different"):
        scene._awake("Ben").call(api.ClosePoll(scene.poll(OAK)))
    scene.do("Ben", api.ClosePoll(scene.poll(OAK), anyway=True))
    details = scene.sees("Ben", OAK)
    assert codes(details) == {"members-changed", "would-change"}
    assert [answer.author for answer in details.answers if not answer.is_counted] == [DEE]
    assert person("Gus") not in details.unanswered


def _hours_pass(scene: Scene, hours: int) -> None:
    """Nobody does anything by hand meanwhile."""
    scene.network.now_ms += hours * DAY_MS / 24
    scene.network.settle()


def a_voter_leaves_after_the_deadline(scene: Scene) -> None:
    _dee_defeats_a_proposal(scene)
    _hours_pass(scene, 6 * 24 + 12)
    ben = scene._awake("Ben")
    with patch.object(ben.replication, "is_blocked_by", DEE.__eq__), refused("block you"):
        ben.call(api.ClosePoll(scene.poll(OAK), strict=True))
    scene.do("Dee", api.Leave(OAK))
    _hours_pass(scene, 72)  # the close comes first even if the leave is due too
    assert scene.sees("Ben", OAK).verdict.name == "rejected"
    assert DEE not in ben.circles.get(scene._circles[OAK]).members


def a_voter_leaves_between_two_deadlines(scene: Scene) -> None:
    _dee_defeats_a_proposal(scene)
    first = scene.poll(OAK)
    scene.do("Ben", api.Ask("proposal", "Fence", zone="UTC", circle=OAK, until="162h", quorum=100))
    _hours_pass(scene, 1)
    scene.answers("Ben", OAK, AGREE)
    scene.answers("Cy", OAK, AGREE)
    scene.answers("Dee", OAK, BLOCK)
    _hours_pass(scene, 6 * 24 + 11)
    scene.do("Dee", api.Leave(OAK))
    with refused("earlier deadlines first"):
        scene._awake("Ben").call(api.ClosePoll(scene.poll(OAK)))
    _hours_pass(scene, 36)  # both closes are due while the leave still waits
    assert scene._awake("Ben").call(api.GetPoll(first)).verdict.name == "rejected"
    assert scene.sees("Ben", OAK).verdict.name == "passed"


def a_voter_leaves_while_the_steward_is_away(scene: Scene) -> None:
    scene.asks("Cy", OAK, "date")
    scene.answers("Dee", OAK, 0)
    scene.cut_off("Ben")
    scene.do("Dee", api.Leave(OAK))
    scene.do("Cy", api.ClosePoll(scene.poll(OAK), anyway=True))
    assert scene.sees("Cy", OAK).verdict.name == "nothing"


def a_leave_waits_only_two_days(scene: Scene) -> None:
    _dee_defeats_a_proposal(scene)
    _hours_pass(scene, 6 * 24 + 12)
    scene.do("Dee", api.Leave(OAK))
    with patch.object(scene._awake("Ben").replication, "unheard", return_value=[CY]):
        _hours_pass(scene, 49)
    _hours_pass(scene, 1)
    _ben_must_close_by_hand(scene)


def a_new_key_does_not_keep_its_answer(scene: Scene) -> None:
    _dee_defeats_a_proposal(scene)
    scene.joins("Gus", OAK)
    scene.do("Ben", api.Replace(OAK, person("Gus"), DEE))
    _hours_pass(scene, 8 * 24)
    _ben_must_close_by_hand(scene)


def the_village_decides_without_a_missing_answer(scene: Scene) -> None:
    scene.asks("Flo", VILLAGE, "choice")
    scene.answers("Eve", MILL, 1)
    scene.joins("Dee", MILL)
    scene.do("Ana", api.Replace(MILL, DEE, EVE))
    scene.do("Flo", api.ClosePoll(scene.poll(VILLAGE), anyway=True))


def the_heir_has_left(scene: Scene) -> None:
    scene.asks("Cy", OAK, "proposal")
    scene.cut_off("Dee")
    scene.do("Dee", api.Leave(OAK))
    scene.do("Ben", api.HandOver(OAK, DEE))


def two_wait_for_the_same_companion(scene: Scene) -> None:
    scene.asks("Ana", MILL, "pledge")
    for name in "Ana", "Cy":
        scene.answers(name, MILL, 1, companions=[EVE])


def a_pledge_comes_late(scene: Scene) -> None:
    scene.asks("Ana", MILL, "pledge")
    scene.answers("Ana", MILL, 0)
    scene.network.now_ms += 6.5 * DAY_MS
    scene.answers("Cy", MILL, 0)


def a_tie_is_settled(scene: Scene) -> None:
    scene.asks("Ana", MILL, "choice")
    scene.answers("Cy", MILL, 0)
    scene.answers("Eve", MILL, 1)
    scene.do("Ana", api.ClosePoll(scene.poll(MILL), anyway=True))
    scene.do("Ana", api.WriteOutcome(scene.poll(MILL), choices=[1]))


@pytest.mark.parametrize(
    "play",
    [
        the_stewards_clock_is_ahead,
        the_rule_changes_after_a_veto,
        a_reported_pledge_is_given_again,
        a_voter_leaves_one_of_two_streets,
        a_street_is_handed_over,
        both_streets_get_one_steward,
        nobody_in_the_streets_answers,
        the_asker_leaves_before_somebody_joins,
        whoever_did_a_task_leaves,
        a_task_is_done_under_a_wrong_date,
        the_closer_is_removed,
        a_former_members_question_is_withdrawn,
        a_pledger_gets_a_new_key,
        a_voter_leaves_after_the_deadline,
        a_voter_leaves_between_two_deadlines,
        a_voter_leaves_while_the_steward_is_away,
        a_leave_waits_only_two_days,
        a_new_key_does_not_keep_its_answer,
        the_village_decides_without_a_missing_answer,
        the_heir_has_left,
        two_wait_for_the_same_companion,
        a_pledge_comes_late,
        a_tie_is_settled,
    ],
)
def test_the_judge_finds_no_fault(play: Callable[[Scene], None]) -> None:
    scene = Scene(0, Setting())
    with scene.playing():
        play(scene)
    if scene.judge.faults:
        pytest.fail(f"{scene.judge.faults}\n\n{scene.told()}", pytrace=False)
