"""The summaries of plots follow from the figures."""

import re

import msgspec
import pytest

from lichen.research.experiments.catalogue import EXPERIMENTS
from lichen.research.experiments.experiment import ResultRow, Run, Values, perform
from lichen.research.report.labels import cell, run_label
from lichen.research.report.page import report
from lichen.research.report.summaries import summary
from lichen.words import words_for

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


ENGLISH = words_for("en")
GERMAN = words_for("de")


def topology(**nets: tuple[float | None, float, float]) -> Run:
    rows: list[ResultRow] = [
        {
            "net": name.replace("_", "-"),
            "rounds_p90": rounds,
            "robustness": robustness,
            "length_each": length,
            "reach_attack": 0.5,
        }
        for name, (rounds, robustness, length) in nets.items()
    ]
    values: Values = {"cost": "length", "length": 20.0, "loss": 0.1}
    return Run("topology", "0", 1, dict(values), rows, "")


def plain(run: Run) -> str:
    return " ".join(summary([run], ENGLISH).split())


def test_the_small_world_is_praised_only_where_it_wins() -> None:
    wins = plain(topology(regular=(22.0, 0.7, 24.0), small_world=(11.0, 0.9, 6.0)))
    assert "a mix of both: small world (11 rounds, robustness 90 %)." in wins
    assert "50 % of the time and 25 % of the cable, and its robustness is 90 % against 70 %" in wins
    assert "too long: all to all, star, tree, ring, grid and a few hubs." in wins
    loses = plain(topology(regular=(8.0, 0.95, 17.0), small_world=(12.0, 0.9, 6.0)))
    assert "a mix of both: random links (8 rounds, robustness 95 %)." in loses
    assert "150 % of the time" in loses
    mixed = plain(topology(regular=(8.0, 0.85, 17.0), small_world=(11.0, 0.9, 6.0)))
    assert "random links (8 rounds, robustness 85 %) and small world (11 rounds" in mixed


def test_networks_that_never_deliver_are_named() -> None:
    text = plain(topology(tree=(None, 0.3, 1.0), small_world=(11.0, 0.9, 6.0)))
    assert "never reaches 90 % of the peers in: tree." in text
    nobody = plain(topology(tree=(None, 0.3, 1.0), small_world=(None, 0.9, 6.0)))
    assert "never reaches 90 % of the peers in: tree and small world." in nobody
    assert "Best" not in nobody


def test_the_best_number_of_links_is_named() -> None:
    run = perform(EXPERIMENTS["degree"], 7, {"peers": 100})
    best = next(row["degree"] for row in run.results if row["is_best"])
    assert summary([run], ENGLISH).startswith(f"The best number of links is {best}: ")
    never = msgspec.structs.replace(run, results=[row | {"score": None} for row in run.results])
    assert summary([never], ENGLISH).startswith("With no number of links")


def test_only_errors_that_occur_under_loss_are_mentioned() -> None:
    quiet = summary([perform(EXPERIMENTS["election"], 1, {"peers": 100})], ENGLISH)
    assert quiet.endswith("every way ends without a fault.")
    values: Values = {"peers": 300, "net": "random", "loss": 0.1, "silent": 0.1}
    noisy = summary([perform(EXPERIMENTS["election"], 1, values)], ENGLISH)
    assert re.search(r"names, coordinated: 0 pairs of adjacent leaders, [1-9]\d* peers", noisy)
    tree = summary([perform(EXPERIMENTS["broadcast"], 1, {"peers": 200})], ENGLISH)
    assert re.search(r"acknowledged tree reaches \d\d\.\d %, flooding reaches 100\.0 %", tree)


def test_a_summary_writes_a_figure_as_the_table_does() -> None:
    run = perform(EXPERIMENTS["broadcast"], 1, {"peers": 500})
    for row in run.results:
        assert f"{cell('bits_each', row['bits_each'], ENGLISH)} bits" in summary([run], ENGLISH)


def test_a_single_draw_of_failing_peers_is_called_one() -> None:
    run = perform(EXPERIMENTS["topology"], 1, {"peers": 100})
    assert "one random draw" in summary([run], ENGLISH)
    assert "one random draw" not in summary([run, run], ENGLISH)


def test_labels_say_what_differs_between_experiments() -> None:
    broadcast = perform(EXPERIMENTS["broadcast"], 1, {"peers": 100})
    degree = perform(EXPERIMENTS["degree"], 1, {"peers": 100})
    assert "of those reached" in run_label("rounds_p99", [broadcast], ENGLISH)
    assert "of those reached" not in run_label("rounds_p99", [degree], ENGLISH)
    assert "after 50" in run_label("reach_accident", [degree], ENGLISH)


def test_runs_of_the_real_core_say_what_was_found() -> None:
    gossip = perform(EXPERIMENTS["gossip"], 1, {"peers": 20})
    joining = perform(EXPERIMENTS["joining"], 1, {"feeds": 10, "near": 2, "messages": 100})
    assert "of the messages were delivered" in summary([gossip], ENGLISH)
    assert summary([joining], ENGLISH).startswith("The newcomer had the feeds")


def test_the_page_has_a_summary_only_if_the_experiment_has_one() -> None:
    run = perform(EXPERIMENTS["broadcast"], 1, {"peers": 100})
    assert f"<p>{summary([run], ENGLISH)}</p>" in report([run], ENGLISH)
    assert summary([perform(EXPERIMENTS["flood"], 1, {"peers": 100})], ENGLISH) == ""


def test_page_plot_and_summary_use_the_readers_language() -> None:
    run = perform(EXPERIMENTS["broadcast"], 1, {"peers": 100, "loss": 0.0, "gone": 0.1})
    page = report([run], GERMAN)
    assert '<html lang="de">' in page
    assert "<h2>Zahlen</h2>" in page
    assert "Aufwand gegen Reichweite" in page
    assert "Mit 0 % verlorenen Nachrichten und 10 % verschwundenen Peers: " in page
    for english in ("Cost", "against", "messages lost", "Runs:", "reaches"):
        assert english not in re.sub(r"<title>.*</h1>", "", page, flags=re.DOTALL), english


def test_every_summary_is_translated() -> None:
    wins = [
        topology(regular=(18.0, 0.7, 17.0), small_world=(11.0, 0.9, 6.0), tree=(None, 0.1, 1.0))
    ]
    text = summary(wins, GERMAN)
    assert "aus beidem: kleine Welt (11 Runden, Robustheit 90" in text
    assert "nie 90 % der Peers bei: Baum." in text
    quiet = summary([perform(EXPERIMENTS["election"], 1, {"peers": 100})], GERMAN)
    assert quiet.endswith("endet jede Art ohne Fehler.")
