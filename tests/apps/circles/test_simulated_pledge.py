"""The simulated pledge of ``make bench-together``, in a small network."""

import runpy
from pathlib import Path

import pytest

pytestmark = pytest.mark.slow


BENCH = Path(__file__).parents[3] / "bench" / "pledges.py"


def test_people_act_after_the_parent_has_closed_and_not_without_a_pledge() -> None:
    bench = runpy.run_path(str(BENCH))
    result = bench["run"](bench["Setting"](people=12, circle_size=4, hops=1))
    closed_at = (bench["DEADLINE_DAYS"] + 1) * bench["LOOKS"]
    assert result.answered[closed_at - 1] == result.counted == 1
    assert (result.acting[closed_at - 1], result.acting[-1]) == (0, 1)
    assert result.imitating[-1] == 0
    assert result.circle_kb < result.stored_kb < result.everything_kb
