"""Which of several messages decides whether a gathering is cancelled."""

from itertools import permutations

from lichen.apps.gatherings.cancelling import Step, last_step
from lichen.sdk import FeedId, MsgId


def test_an_answer_wins_even_with_a_slow_clock() -> None:
    first = Step("cancelled", 300, FeedId("ana"), 1, MsgId("a"), "", None)
    undone = Step("restored", 100, FeedId("ben"), 7, MsgId("b"), "", "a")
    apart = Step("cancelled", 200, FeedId("cy"), 2, MsgId("c"), "", None)
    assert {*map(last_step, permutations([first, undone]))} == {undone}
    assert {*map(last_step, permutations([first, undone, apart]))} == {apart}
