"""A deal needs only its parties, and a double promise is noticed unless the feed is forked."""

from math import inf

import pytest

from lichen.apps.market.deals import rules
from lichen.apps.market.deals.content import DealTerms
from lichen.lab.failures import bicycle
from lichen.lab.failures.bicycle import FORK_CONTINUED, FORKED, ONE_FEED, SCENARIO

pytestmark = pytest.mark.slow


def test_a_deal_meets_the_bounds_and_only_a_fork_hides_a_double_promise() -> None:
    result = SCENARIO.measure(1, SCENARIO.small_size)
    signers, carriers, deal, _, sent, *_ = (figure.ours for figure in result.figures)
    assert result.missed == []
    assert signers == 4 < carriers
    assert sent > carriers * deal / 2
    agreed = result.figure("request to agreement, through the community")
    done = result.figure("handover to done, cut off from all others")
    total = result.figure("request to payment, in all")
    assert total.ours > agreed.ours + done.ours
    assert total.assumed == done.assumed == ("Bitcoin",)
    shares = {kind: list(values[:3]) for kind, values in result.chart.series.items()}
    assert shares.pop(bicycle.ONE_LEFT) == [100, 100, 100]
    assert shares == {ONE_FEED: [0, 0, 0], FORKED: [100, 100, 100], FORK_CONTINUED: [0, 0, 0]}


def test_without_the_rules_of_the_market_the_row_fails(monkeypatch: pytest.MonkeyPatch) -> None:
    state = rules._state_of

    def state_by_consensus(terms: DealTerms, steps: tuple[rules.Step, ...]) -> str:
        """Let a receipt count only once a witness has signed."""
        is_seen = any(step.act == "seen" for step in steps)
        return state(terms, tuple(step for step in steps if is_seen or step.act != "receipt"))

    monkeypatch.setattr(rules, "_state_of", state_by_consensus)
    monkeypatch.setattr(bicycle, "is_within_limit", lambda *_: True)
    monkeypatch.setattr(bicycle, "warning_of", lambda *_, **__: "")
    result = SCENARIO.measure(1, 20)
    assert [figure.ours for figure in result.figures if not figure.passes] == [inf, 240.0]
    assert result.chart.series[ONE_FEED][0] == 100
