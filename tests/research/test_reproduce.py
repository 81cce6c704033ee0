"""Reproduced tables: tolerances work, descriptions are complete, scaled-down tables pass."""

import importlib
import math
import re
import subprocess
import sys
from collections import Counter
from pathlib import Path

import msgspec
import pytest

from lichen.research.reproduce import gossip
from lichen.research.reproduce.catalogue import NAMES, PAGES, load, named
from lichen.research.reproduce.table import (
    EXACT,
    Effort,
    Figure,
    Origin,
    Row,
    Table,
    Tolerance,
    at_least,
    at_most,
    between,
    within,
    within_share,
)

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


MANUAL = Path(__file__).parents[2] / "docs/explanation/lab.md"


@pytest.mark.parametrize(
    ("gate", "reference", "good", "bad"),
    [
        (within(0.3), 12.29, 12.58, 12.60),
        (within(0.3), 12.29, 12.0, 11.9),
        (within_share(0.1), 0.18, 0.197, 0.199),
        (within_share(0.1), -2.0, -2.19, -2.21),
        (at_most(0.05), 0.0, 0.05, 0.0501),
        (at_least(0.5), 0.75, 0.5, 0.4999),
        (between(0.95, 1.3), 1.1, 1.3, 1.31),
        (between(0.95, 1.3), 1.1, 0.95, 0.94),
        (EXACT, 0.0, 0.0, 1.0),
        (within(0.3), 12.0, 12.0, math.nan),
        (at_most(1), 0.0, 0.0, math.nan),
        (at_least(1), 0.0, 1.0, math.inf),
    ],
)
def test_tolerances(gate: Tolerance, reference: float, good: float, bad: float) -> None:
    assert gate.passes(reference, good)
    assert not gate.passes(reference, bad)
    assert gate.words


def test_a_row_is_judged_against_the_paper_and_else_against_what_was_computed_before() -> None:
    table = Table(
        name="made/up",
        title="",
        source="",
        parameters="",
        gate="",
        figures=(
            Figure("paper", 10, "M", 20, within(1)),
            Figure("before", before=20, gate=within(1), why="too few runs"),
            Figure("met", before=10, gate=within(1), why="never said"),
            Figure("shown", 3, "S"),
        ),
        measure=lambda effort: {"paper": 10.5, "before": 10.5, "met": 10.5, "shown": 99.0},
    )
    rows = table.rows(Effort(1))
    assert [row.passes for row in rows] == [True, False, True, None]
    assert [row.mark for row in rows] == ["M", "R", "R", "S"]
    assert [row.origin for row in rows] == ["remembered", "own", "own", "published"]
    assert [row.why for row in rows] == ["", "too few runs", "", ""]


def test_the_catalogue_names_every_table() -> None:
    for page, tables in PAGES.items():
        module = importlib.import_module(f"lichen.research.reproduce.{page}")
        assert tuple(table.name for table in module.TABLES) == tuple(
            f"{page}/{table}" for table in tables
        )
    assert named("gossip") == [name for name in NAMES if name.startswith("gossip/")]
    assert named("gossip/rounds") == ["gossip/rounds"]
    assert named("weather") == []


@pytest.mark.parametrize("name", NAMES)
def test_descriptions_are_whole(name: str) -> None:
    table = load(name)
    assert all((table.title, table.source, table.parameters, table.gate))
    labels = [figure.label for figure in table.figures]
    assert len(set(labels)) == len(labels)
    for figure in table.figures:
        assert set(figure.mark) <= set("SMR")
        assert figure.gate or not figure.why, "only a missed gate needs a reason"
        if figure.published is not None and figure.gate != EXACT:
            assert figure.mark, figure.label
    has_gate = any(figure.gate for figure in table.figures)
    assert has_gate != table.gate.startswith("none"), "a gate is stated and used, or neither"


@pytest.mark.parametrize("name", NAMES)
def test_labels_are_shown_in_words(name: str) -> None:
    table = load(name)
    zeros = {figure.label: 0.0 for figure in table.figures}
    rows = msgspec.structs.replace(table, measure=lambda _effort: zeros).rows(Effort(1))
    assert [row.label for row in rows] == list(zeros)
    assert len({row.description for row in rows}) == len(rows)
    symbol = re.compile(r"\b(?!TCP)[A-Z]{2}|\w\(|[/_]|\bp\d|(^|, )\w+ = ")
    assert [row.description for row in rows if symbol.search(row.description)] == []


def test_a_law_compared_with_itself_is_no_published_value() -> None:
    figures = load("small_world/threshold").figures
    assert {figure.origin for figure in figures if "from degrees" in figure.label} == {Origin.OWN}


def test_the_manual_counts_the_values_of_each_origin() -> None:
    counts = Counter(
        figure.origin for name in NAMES for figure in load(name).figures if figure.gate
    )
    manual = MANUAL.read_text(encoding="utf-8")
    for origin in Origin:
        assert f"| `{origin}` | {counts[origin]} |" in manual


# Scaled down so that they fit a test run. The seed is fixed: these either hold or do not.
MEETS = {
    "gossip/demers-1": 0.15,
    "gossip/demers-2": 0.25,
    "gossip/ssb-flood": 0.5,
    "gossip/trees": 0.3,
    "small_world/kleinberg": 1.0,
    "small_world/watts-strogatz": 0.5,
    "small_world/threshold": 0.25,
    "small_world/repair": 0.2,
    "beeps/loss": 0.3,
    "beeps/100000": 1.0,
    "beeps/stop-signals": 0.1,
    "beeps/five-sites": 0.1,
    "beeps/threshold": 1.0,
    "slime/shortest-path": 0.3,
    "stigmergy/double-bridge": 1.0,
    "stigmergy/unequal-branches": 1.0,
    "stigmergy/traces": 1.0,
    "crosscheck/flood": 0.3,
    "crosscheck/sources": 0.3,
    "crosscheck/jitter": 0.3,
}
SLOW = {
    "small_world/threshold",
    "beeps/stop-signals",
    "small_world/repair",
    "crosscheck/flood",
    "crosscheck/jitter",
    "crosscheck/sources",
    "gossip/demers-2",
    "gossip/ssb-flood",
    "stigmergy/unequal-branches",
}
SHOWN = {"gossip/ssb-connectivity": 0.2, "stigmergy/evaporation": 0.2, "stigmergy/crowd": 0.2}


@pytest.mark.parametrize(
    "name",
    [pytest.param(name, marks=pytest.mark.campaign) if name in SLOW else name for name in MEETS],
)
def test_tables_meet_their_tolerances(name: str) -> None:
    rows = load(name).rows(Effort(1, MEETS[name]))
    missed = [f"{row.label}: {row.ours}" for row in rows if row.passes is False]
    assert not missed


@pytest.mark.campaign
def test_the_manual_counts_the_values_that_the_command_misses() -> None:
    command = [sys.executable, "-m", "lichen", "lab", "reproduce", "--all", "--json", "--jobs", "1"]
    done = subprocess.run(command, capture_output=True, check=False)
    rows = msgspec.json.Decoder(Row).decode_lines(done.stdout)
    assert {row.table for row in rows} == set(NAMES), done.stderr
    judged = [row for row in rows if row.passes is not None]
    missed = [row for row in judged if not row.passes]
    manual = " ".join(MANUAL.read_text(encoding="utf-8").split())
    assert f"misses {len(missed)} of the {len(judged)} values" in manual
    for origin, count in Counter(row.origin for row in judged).items():
        misses = sum(row.origin is origin for row in missed)
        assert f"| `{origin}` | {count} | {misses} |" in manual
    listed = {table: int(count) for table, count in re.findall(r"`(\w\S*)` misses (\d+)", manual)}
    assert listed == Counter(row.table for row in missed)
    assert [row for row in missed if not row.why] == []


@pytest.mark.parametrize("name", SHOWN)
def test_tables_without_tolerances_come_near_the_earlier_values(name: str) -> None:
    rows = load(name).rows(Effort(1, SHOWN[name]))
    assert all(row.passes is None for row in rows)
    assert all(math.isfinite(row.ours) for row in rows)
    for row in rows:
        if row.before is not None:
            assert row.ours == pytest.approx(row.before, abs=0.15), row.label


def test_rounds_of_gossip_meet_their_tolerances_up_to_ten_thousand() -> None:
    table = load("gossip/rounds")
    rows = table.rows(Effort(1, 0.1))
    small = [row for row in rows if "100000" not in row.label]
    assert len(small) == 9
    for row in small:
        assert row.before is not None
        # A tenth of the runs: three standard errors on top of the tolerance.
        assert row.ours == pytest.approx(row.before, abs=0.3 + 0.65), row.label


def test_the_same_seed_gives_the_same_rows_and_another_seed_others() -> None:
    table = load("gossip/demers-2")
    first, again, other = (
        [msgspec.json.encode(row) for row in table.rows(Effort(seed, 0.05))] for seed in (1, 1, 2)
    )
    assert first == again
    assert first != other


def test_a_wrong_rule_misses_the_tolerance() -> None:
    # Demers' table with a counter that is too high by one.
    def patient(peers: int, k: int, runs: int, rng: gossip.ArrayRng) -> gossip.Rumour:
        return gossip.push_feedback(peers, k + 1, runs, rng)

    patient.__name__ = "patient"
    table = msgspec.structs.replace(
        load("gossip/demers-1"), measure=gossip._rumours(patient, dict.fromkeys(range(1, 6), 2000))
    )
    rows = table.rows(Effort(1, 0.1))
    gated = [row for row in rows if row.passes is not None]
    assert gated
    assert not any(row.passes for row in gated)


@pytest.mark.real_start
def test_tables_and_experiments_are_listed_without_the_libraries_of_the_lab() -> None:
    script = (
        "import sys\n"
        "import lichen.research.reproduce.catalogue, lichen.research.experiments.catalogue\n"
        "import lichen.program.commands.lab\n"
        "print(sorted({'numpy', 'scipy', 'matplotlib', 'distributed'} & set(sys.modules)))"
    )
    done = subprocess.run([sys.executable, "-c", script], capture_output=True, check=True)
    assert done.stdout.strip() == b"[]"
