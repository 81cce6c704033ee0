"""Measure folding a whole log against ssb-db2: time, CPU, peak memory and size of the views.

python bench/folding.py                         100,000 messages of the generator, both programs
python bench/folding.py --log DIR --lines FILE  a log that is there, and the file it came from
python bench/folding.py --log DIR --tables      what each table and index of the views takes, alone

Both programs start in a fresh process with a log and no views or indexes. Both end after answering
the same queries once, because ssb-db2 builds many indexes on first use. Their runs alternate.
Full-text search is measured separately: Lichen with and without its view, ssb-db2 with and without
ssb-search2. A ratio is theirs divided by ours, so above 1 Lichen is better.
"""

import argparse
import gc
import json
import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

import apsw
import msgspec

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "tests" / "js"))

import figures
import queries
from scale import sized

from lichen.apps.social.search.service import run_search
from lichen.apps.social.search.view import SearchView
from lichen.cli.main import OBJECTS_NEW_MAX
from lichen.feed.identity import parse_secret_file
from lichen.store.schema import delete_database

MESSAGES = sized(100_000, 600)
RUNS = sized(3, 1)
WORDS = "dolor"
"""The search term. Both programs answer one query, so that the index is really used."""
KINDS = {"without search": False, "with search": True}


def main() -> None:
    """Run the chosen measurements."""
    parser = argparse.ArgumentParser(description="Measure folding a whole log.")
    parser.add_argument("--messages", type=int, default=MESSAGES, help="to generate")
    parser.add_argument("--log", type=Path, help="a data folder; its views are rebuilt")
    parser.add_argument(
        "--lines", type=Path, help="the same messages as JSON lines, for the baseline"
    )
    parser.add_argument("--runs", type=int, default=RUNS)
    parser.add_argument("--tables", action="store_true", help="bytes of each table and index")
    parser.add_argument("--json", action="store_true", help="write a line of JSON for each row")
    chosen = parser.parse_args()
    show = figures.print_json if chosen.json else figures.print_table
    show([figures.machine()])
    with tempfile.TemporaryDirectory(prefix="lichen-bench-") as name:
        folder = Path(name)
        log = chosen.log
        lines = chosen.lines
        if log is None:
            log, lines = queries.prepare(folder / "small", chosen.messages)
        for rows in tables(folder, log, None if chosen.tables else lines, chosen.runs):
            show(rows)
        if chosen.tables:
            show(table_rows(log))


def measure(folder: Path, messages: int) -> Iterator[list[figures.Row]]:
    """Yield the rows of both kinds, for ``make bench``."""
    log, lines = queries.prepare(folder / "small", messages)
    yield from tables(folder, log, lines, RUNS)


def tables(folder: Path, log: Path, lines: Path | None, runs: int) -> Iterator[list[figures.Row]]:
    """Yield the medians of Lichen and, if there are lines, of ssb-db2, and the ratios."""
    subjects = _subjects(log)
    baseline = folder / "rival"
    if lines is not None:
        queries.run_baseline("folding.js", {"path": str(baseline), "lines": str(lines)})
    total = 0
    for kind, has_search in KINDS.items():
        lichen_runs: list[dict[str, float]] = []
        baseline_runs: list[dict[str, float]] = []
        for _ in range(runs):
            result = _fold_apart(log, subjects, has_search=has_search)
            total = int(result.pop("messages"))
            lichen_runs.append(result)
            if lines is not None:
                baseline_runs.append(
                    _fold_baseline(baseline, subjects, total, has_search=has_search)
                )
        bench = f"all views of {total:,} messages from the log, {kind}"
        of_lichen = figures.medians(lichen_runs)
        rows = [figures.Row(bench, "lichen", of_lichen)]
        if baseline_runs:
            of_baseline = figures.medians(baseline_runs)
            rows.append(figures.Row(bench, "ssb-db2", of_baseline))
            ratios = {name: of_baseline[name] / of_lichen[name] for name in of_baseline}
            rows.append(figures.Row(bench, "ratio", ratios))
        yield rows


def table_rows(log: Path) -> list[figures.Row]:
    """Return the bytes of each table and index for each message, the greatest first."""
    with apsw.Connection(str(log / "views.db"), flags=apsw.SQLITE_OPEN_READONLY) as db:
        table_sizes = db.execute(
            "SELECT name, sum(ncell), sum(pgsize), sum(unused) FROM dbstat GROUP BY name"
            " ORDER BY 3 DESC"
        ).fetchall()
    with queries.open_store(log) as store:
        total = store.log.last_no
    bench = f"bytes of the views of {total:,} messages, for each message"
    rows = []
    for name, *numbers in table_sizes:
        cells, taken, unused = (float(str(number)) for number in numbers)
        result = {"bytes": taken / total, "unused": unused / total, "rows": cells}
        rows.append(figures.Row(bench, str(name), result))
    whole = {"bytes": sum(row.figures["bytes"] for row in rows)}
    return [figures.Row(bench, "all", whole), *rows]


def fold_once(log: Path, subjects: queries.Subjects, *, has_search: bool) -> dict[str, float]:
    """Fold a log in this process and ask; return what it cost, with the worker process."""
    delete_database(log / "views.db")
    without = () if has_search else (SearchView.name,)
    gc.set_threshold(OBJECTS_NEW_MAX)  # as in a peer
    with queries.open_store(log, without) as store, figures.PeakMemory(os.getpid()) as peak:
        cpu = figures.cpu_s(os.getpid())
        began = time.perf_counter()
        store.hold_folding(False)
        store.wait_folded().result()
        for question in queries.questions_of(store, subjects).values():
            question()
        if has_search:
            run_search(store, subjects.own, WORDS, time.time())
        result = {
            "seconds": time.perf_counter() - began,
            "cpu_s": figures.cpu_s(os.getpid()) - cpu,
            "memory_mib": peak.mib,
            "messages": store.log.last_no,
        }
    return result | {"bytes_per_message": (log / "views.db").stat().st_size / result["messages"]}


def _subjects(log: Path) -> queries.Subjects:
    """Fold a log once, to choose the subjects of the queries."""
    delete_database(log / "views.db")
    own = parse_secret_file((log / "secret").read_text()).id
    with queries.open_store(log) as store:
        store.hold_folding(False)
        store.wait_folded().result()
        return queries.choose(store, own)


def _fold_apart(log: Path, subjects: queries.Subjects, *, has_search: bool) -> dict[str, float]:
    """Fold in a process of its own."""
    about = json.dumps(msgspec.to_builtins(subjects))
    command = [sys.executable, str(Path(__file__)), "--fold", str(log), about, str(has_search)]
    done = subprocess.run(command, check=True, stdout=subprocess.PIPE)
    result: dict[str, float] = json.loads(done.stdout)
    return result


def _fold_baseline(
    path: Path, subjects: queries.Subjects, total: int, *, has_search: bool
) -> dict[str, float]:
    request = {"path": str(path), "questions": msgspec.to_builtins(subjects)}
    result = queries.run_baseline("folding.js", request | ({"words": WORDS} if has_search else {}))
    assert result.pop("found") > 0, "the baseline answered nothing"
    return result | {"bytes_per_message": result.pop("bytes") / total}


if __name__ == "__main__":
    if sys.argv[1:2] == ["--fold"]:
        about = msgspec.json.decode(sys.argv[3], type=queries.Subjects)
        print(json.dumps(fold_once(Path(sys.argv[2]), about, has_search=sys.argv[4] == "True")))
    else:
        main()
