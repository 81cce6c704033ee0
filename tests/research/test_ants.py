"""Ants: the exact law of their rate, and how they fare in a narrow link."""

import os
import subprocess
import sys

import numpy as np
import pytest

from lichen.research.arrays.ants import expected_rates, rates
from lichen.research.arrays.bottleneck import STEP_S, Carried, CongestionControl, Rule, carry
from lichen.research.reproduce.ants import _shared_link
from lichen.research.reproduce.catalogue import load
from lichen.research.reproduce.table import Effort
from lichen.research.rng import ArrayRng

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


def test_the_law_is_the_mean_of_many_runs() -> None:
    means = np.repeat((0.5, 0.1), 60)
    rng = ArrayRng(1, "law")
    drawn = rates(rng.poisson(means[:, None] * np.ones((1, 8_000))), 0.1, 0.1, 0.01, rng)
    assert np.abs(expected_rates(means, 0.1, 0.01) - drawn.mean(axis=1)).max() < 0.01


def test_without_a_floor_that_matters_the_law_is_the_filter_that_the_page_derives() -> None:
    law = expected_rates(np.full(100, 0.5), 0.02, 0.001)
    filtered = 0.5 * (1 - 0.98 ** np.arange(1, 101))
    # The first slots see the floor; then an error of 2 % dies out as 0.98 to the slot.
    assert np.abs(law - filtered).max() < 0.01


def test_the_low_plateaus_are_judged_against_the_exact_law() -> None:
    rows = {row.label: row for row in load("ants/open-loop").rows(Effort(1))}
    for cost in (0.02, 0.05, 0.1):
        by_law = rows[f"plateau by law, q = {cost}, change 2"].ours
        assert rows[f"plateau, q = {cost}, change 2"].published == round(by_law, 4)
    assert [label for label, row in rows.items() if row.passes is False] == []


def narrow(rule: Rule, *, buffer: float = 50, flows: int = 1, seconds: int = 30) -> Carried:
    capacity = np.full(round(seconds / STEP_S), 200.0)
    return carry(
        CongestionControl(rule), capacity, buffer, np.zeros(flows), ArrayRng(1, "narrow", rule)
    )


@pytest.mark.parametrize("rule", Rule)
def test_what_is_sent_is_served_lost_or_still_waits(rule: Rule) -> None:
    done = narrow(rule, buffer=10)
    accounted_for = float(done.served.sum()) + done.lost + float(done.waiting[-1])
    assert accounted_for == pytest.approx(done.sent)
    assert done.dropped.shape == done.waiting.shape
    assert done.dropped.sum() == pytest.approx(done.lost)
    assert done.sent.is_integer(), "no sender sends a part of a packet"
    assert done.waiting.max() <= 10 + 1e-9
    assert done.served.sum(axis=1).max() <= 200 * STEP_S + 1e-9


def test_a_colony_keeps_the_queue_short_where_a_window_fills_it() -> None:
    colony = narrow(Rule.COLONY)
    window = narrow(Rule.WINDOW)
    assert colony.lost == 0 < window.lost
    assert colony.waiting[1000:].mean() < window.waiting[1000:].mean() / 3
    # Five ants of four hundred may be at home: pool * BDP - BDP + add stand in the queue.
    assert colony.waiting[1000:].max() <= 9 + 1e-6


def test_the_raw_rule_drives_the_link_too_hard() -> None:
    raw = narrow(Rule.RAW)
    assert raw.lost / raw.sent > 0.1


def test_one_flow_that_came_first_shares_with_one_that_comes_later() -> None:
    capacity = np.full(round(40 / STEP_S), 200.0)
    begins = np.array([0.0, 20.0])
    served = carry(
        CongestionControl(Rule.COLONY), capacity, 50, begins, ArrayRng(1, "share")
    ).served
    assert served[: round(20 / STEP_S), 1].sum() == 0
    late = served[-round(10 / STEP_S) :].sum(axis=0)
    assert late.min() / late.max() > 0.9


@pytest.mark.campaign
def test_the_colony_meets_the_tolerances_of_the_closed_loop() -> None:
    rows = {row.label: row for row in load("ants/closed-loop").rows(Effort(1, 0.1))}
    for label in (
        "utilisation, AIMD, buffer 50",
        "utilisation, colony, buffer 50",
        "utilisation, AIMD, buffer 10",
        "utilisation, colony, buffer 10",
        "loss in %, AIMD, buffer 50",
        "loss in %, AIMD, buffer 10",
        "loss in %, colony, buffer 50",
        "mean queue, AIMD, buffer 50",
        "round trips from cold to 90 %",
        "round trips down to 90 %",
        "round trips up to 90 %",
        "mean queue, colony against AIMD",
        "loss in %, colony against AIMD",
    ):
        assert rows[label].passes, (label, rows[label].ours)


def test_colonies_share_a_link() -> None:
    short, long, loss = _shared_link(Effort(1), Rule.COLONY, 4)
    assert min(short, long) >= 0.98
    assert loss == 0


def test_32_colonies_lose_far_more_than_32_windows() -> None:
    colony = narrow(Rule.COLONY, flows=32)
    window = narrow(Rule.WINDOW, flows=32)
    assert colony.lost / colony.sent == pytest.approx(0.38, abs=0.015)
    assert window.lost / window.sent == pytest.approx(0.09, abs=0.015)


def test_a_table_and_its_misses_are_translated() -> None:
    # Computing the table takes long, and zeros miss its gates too.
    script = (
        "from msgspec.structs import replace\n"
        "from lichen.cli.main import run\n"
        "from lichen.research.reproduce import ants, jobs\n"
        "zeros = {figure.label: 0 for figure in ants.CLOSED_LOOP.figures}\n"
        "table = replace(ants.CLOSED_LOOP, measure=lambda _: zeros)\n"
        "jobs.reproduce = lambda names, effort, _: [(table.name, table.rows(effort))]\n"
        "raise SystemExit(run(['lab', 'reproduce', table.name]))\n"
    )
    done = subprocess.run(
        [sys.executable, "-c", script],
        capture_output=True,
        text=True,
        env={**os.environ, "LICHEN_LANGUAGE": "de"},
        check=False,
    )
    assert done.returncode == 1
    assert "ants/closed-loop: Ameisen" in done.stdout
    assert "The raw rule" not in done.stdout
    assert "Ein Fenster" in done.stderr
    assert "A window that starts" not in done.stderr
