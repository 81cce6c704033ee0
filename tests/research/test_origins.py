"""``lichen lab reproduce`` counts values by origin, and can judge the published ones alone."""

import json
from collections.abc import Callable
from typing import Any

import pytest
from msgspec.structs import replace

from lichen.research.reproduce import jobs, stigmergy
from lichen.research.reproduce.table import EXACT, Figure, at_most

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


Lichen = Callable[..., Any]
COMMAND = ("lab", "reproduce", "stigmergy/traces", "--jobs", "1")


@pytest.fixture
def ours(monkeypatch: pytest.MonkeyPatch) -> dict[str, float]:
    """Replace a table by one in which only the published value is met, and return its results."""
    values = {"RD": 1.0, "recalled": 2.0, "formula": 2.0, "target": 2.0}
    figures = (
        Figure("RD", 1, "S", gate=EXACT),
        Figure("recalled", 1, "M", gate=EXACT),
        Figure("formula", 1, "R", gate=EXACT),
        Figure("target", gate=at_most(1)),
    )
    table = replace(
        stigmergy.TRACES, figures=figures, measure=lambda _: values, terms={"RD": "as read"}
    )
    monkeypatch.setattr(stigmergy, "TABLES", (table, *stigmergy.TABLES))
    monkeypatch.setattr(jobs, "perform_here", lambda run, tasks, _: enumerate(map(run, tasks)))
    return values


@pytest.mark.usefixtures("ours")
def test_origins_are_counted_apart_and_every_miss_fails(lichen: Lichen) -> None:
    ended = lichen(*COMMAND)
    assert ended.code == 1
    assert "as read" in ended.out
    assert ended.err.splitlines()[-6:] == [
        "Published values, read in a source: 1 of 1 met.",
        "Remembered values, not checked in a source: 0 of 1 met.",
        "FAIL  stigmergy/traces: recalled",
        "Our own results, formulas and targets: 0 of 2 met.",
        "FAIL  stigmergy/traces: formula",
        "FAIL  stigmergy/traces: target",
    ]


def test_published_judges_only_what_was_read(lichen: Lichen, ours: dict[str, float]) -> None:
    ended = lichen(*COMMAND, "--published", "--json")
    row = json.loads(ended.out)
    assert ended.code == 0
    assert (row["label"], row["description"], row["origin"]) == ("RD", "as read", "published")
    ours["RD"] = 2.0
    assert lichen(*COMMAND, "--published").code == 1


def test_published_computes_only_tables_with_such_values(
    lichen: Lichen, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(
        "lichen.research.reproduce.jobs.reproduce", lambda names, *_: [(name, []) for name in names]
    )
    output = lichen("lab", "reproduce", "--published").out
    assert "gossip/demers-1:" in output
    assert "gossip/demers-3:" not in output


def test_tables_without_published_values_do_not_pass(lichen: Lichen) -> None:
    ended = lichen("lab", "reproduce", "ants", "slime/tero-flow", "--published")
    assert ended.code == lichen("lab", "reproduce", "weather").code != 0
    assert "no published values" in ended.err
    assert "gossip/ssb-flood" in ended.err
