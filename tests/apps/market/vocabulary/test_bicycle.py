"""The simulated bicycle purchase, in a small network."""

import runpy
from pathlib import Path

BENCH = Path(__file__).parents[4] / "bench" / "bicycle.py"


def test_a_purchase_is_quick_and_small_and_a_fraud_is_bounded() -> None:
    figures = runpy.run_path(str(BENCH))["measure"](1, 12)
    assert [each for each in figures if not each.passes] == []
    found = {each.name: each.ours for each in figures}
    assert found["people who sign"] == 4
    assert found["loss of one seller, two accounts"] == 80
    assert [found[f"buyers not warned, {hops} hops apart"] for hops in (3, 4)] == [0, 1]
