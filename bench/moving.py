"""Compare importing the folder of a JavaScript peer with importing the same JSON lines.

Whole processes, which take turns. Alone: ``python bench/moving.py CORPUS``.
"""

import gzip
import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "tests" / "js"))

import ingest
import program
from figures import Row, medians, print_table
from scale import sized

import install
from lichen.feed.identity import generate_identity
from lichen.node.migration.folder import LOGS
from lichen.node.runtime.home import Home, write_secret

RUNS = sized(9, 1)
SCRIPT = Path(__file__).with_suffix(".js")
LINES = "JSON lines"


def measure(corpus: Path, folder: Path, runs: int = RUNS) -> list[Row]:
    """Return the medians for each kind of log, and their ratios to those of JSON lines."""
    folder = Path(tempfile.mkdtemp(dir=folder))
    lines = folder / "messages.jsonl"
    data = corpus.read_bytes()
    lines.write_bytes(gzip.decompress(data) if corpus.suffix == ".gz" else data)
    count = lines.read_bytes().count(b"\n")
    sources = {LINES: lines} | {name: _write(lines, name) for name in LOGS}
    measured: dict[str, list[dict[str, float]]] = {name: [] for name in sources}
    for _ in range(runs):
        for name, source in sources.items():
            with tempfile.TemporaryDirectory(dir=folder) as home:
                measured[name].append(_import(source, home, count))
    figures = {name: medians(samples) for name, samples in measured.items()}
    for subject_figures in figures.values():
        subject_figures["time_ratio"] = subject_figures["seconds"] / figures[LINES]["seconds"]
        subject_figures["cpu_ratio"] = subject_figures["cpu_s"] / figures[LINES]["cpu_s"]
    return [
        Row(f"import of {count:,} messages", name, subject_figures)
        for name, subject_figures in figures.items()
    ]


def _write(lines: Path, name: str) -> Path:
    folder = lines.with_name(Path(name).name.replace(".", "-"))
    (folder / name).parent.mkdir(parents=True)
    write_secret(Home(folder), generate_identity(bytes(32)))
    environment = os.environ | {"NODE_PATH": str(install.modules("modern"))}
    subprocess.run([install.NODE, SCRIPT, lines, folder / name], env=environment, check=True)
    return folder


def _import(source: Path, home: str, count: int) -> dict[str, float]:
    command = [program.PYTHON, "-m", "lichen", "--home", home, "import", "--json", str(source)]
    seconds, used, peak_mib, printed = ingest.run(command, dict(os.environ))
    last = json.loads(printed.splitlines()[-1])
    assert last["accepted"] == count, last
    return {"seconds": seconds, "cpu_s": used.ru_utime + used.ru_stime, "peak_mib": peak_mib}


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as scratch:
        print_table(measure(Path(sys.argv[1]), Path(scratch)))
