"""What a small computer notices, with release 0.2.0 in the same run: ``make bench-light``.

python bench/light.py                       every part; sync uses a million messages
python bench/light.py wear commands chat    the short parts
python bench/light.py sync --messages 100000 --folder DIR
"""

import argparse
import resource
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Mapping
from contextlib import ExitStack
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "tests" / "js"))

import chat_cost
import figures
import large
import program
import wear
from figures import Row, medians
from handshake import shake_hands
from lichen_peer import LichenPeer

from lichen.store.schema import delete_database

PROGRAMS = {"0.2.0": program.RELEASED_PYTHON, "now": program.PYTHON}
WITHOUT_WEB = ("--host", "127.0.0.1", "--no-lan", "--no-pubs", "--no-web")
COMMANDS = (("status",), ("post", "Hello"))
COMMAND_RUNS = 15
STARTS = 5
OWN_PRIVATE_PARTS = 50
"""The owner's private messages in the test of the start are this part of the log."""


def main() -> int:
    """Run the chosen parts."""
    parts: dict[str, Callable[[Path], list[Row]]] = {
        "wear": measure_wear,
        "commands": measure_commands,
        "chat": lambda folder: chat_cost.measure(folder, PROGRAMS),
        "sync": lambda folder: measure_sync(chosen.folder or folder, chosen.messages),
    }
    parser = argparse.ArgumentParser(description="Compare writes and CPU time with a release.")
    parser.add_argument("names", nargs="*", metavar="NAME", help=", ".join(parts))
    parser.add_argument("--messages", type=int, default=1_000_000, help="in the first sync")
    parser.add_argument("--folder", type=Path, help="keeps the sender, which takes long to fill")
    chosen = parser.parse_args()
    if unknown := set(chosen.names) - set(parts):
        parser.error(f"no part is called {', '.join(sorted(unknown))}")
    figures.print_table([figures.machine()])
    for name in chosen.names or parts:
        with tempfile.TemporaryDirectory(prefix="lichen-bench-") as temporary:
            rows = parts[name](Path(temporary))
        for bench in dict.fromkeys(row.bench for row in rows):
            figures.print_table(row for row in rows if row.bench == bench)
    return 0


def measure_wear(folder: Path) -> list[Row]:
    """Return the bytes written for single messages."""
    by_program = {name: wear.measure(folder / name, python) for name, python in PROGRAMS.items()}
    return _compared("written for one received message", by_program)


def measure_commands(folder: Path) -> list[Row]:
    """Return the CPU time of commands beside a running peer. The programs take turns."""
    peers = {name: LichenPeer(folder / name, serving=WITHOUT_WEB) for name in PROGRAMS}
    with ExitStack() as stack:
        for name, peer in peers.items():
            peer.python = PROGRAMS[name]
            stack.callback(peer.start().kill)
        runs = [{name: _time_commands(peers[name]) for name in peers} for _ in range(COMMAND_RUNS)]
    by_program = {name: medians([run[name] for run in runs]) for name in peers}
    return _compared("a command beside a running peer", by_program)


def measure_sync(folder: Path, messages: int) -> list[Row]:
    """Return the figures of a first sync, and of starts with the log that it has brought."""
    syncs = {}
    starts = {}
    for name, python in PROGRAMS.items():
        with large.synced("lichen", folder, messages, python) as (peer, syncs[name]):
            starts[name] = _time_starts(peer, messages // OWN_PRIVATE_PARTS)
    return _compared("first sync", syncs) + _compared("start, by the state of private.db", starts)


def _time_commands(peer: LichenPeer) -> dict[str, float]:
    timings = {}
    for arguments in COMMANDS:
        before_s = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
        command = [peer.python, "-m", "lichen", *arguments, "--home", str(peer.home)]
        subprocess.run(command, check=True, capture_output=True, stdin=subprocess.DEVNULL)
        used_s = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - before_s
        timings[f"{arguments[0]}_cpu_ms"] = used_s * 1000
    return timings


def _time_starts(peer: LichenPeer, own_messages: int) -> dict[str, float]:
    """Return the time until a handshake, with complete private views and without any, in turn."""
    peer.publish_many([{"type": "post", "text": "A note", "recps": [peer.feed]}] * own_messages)
    peer.wait_until_ready(large.WAIT_S_MAX)
    peer.stop()
    peer.serving = WITHOUT_WEB
    private = peer.home / "private.db"
    complete = []
    missing = []
    for _ in range(STARTS):
        complete.append(_time_start(peer))
        aside = private.rename(private.with_suffix(".complete"))
        missing.append(_time_start(peer))
        delete_database(private)
        aside.rename(private)
    return {"complete_s": statistics.median(complete), "missing_s": statistics.median(missing)}


def _time_start(peer: LichenPeer) -> float:
    began = time.monotonic()
    shake_hands(peer.start().address)
    took_s = time.monotonic() - began
    peer.stop()
    return took_s


def _compared(bench: str, by_program: Mapping[str, dict[str, float]]) -> list[Row]:
    before, now = by_program.values()
    ratios = {figure: now[figure] / before[figure] for figure in before if before[figure]}
    return [
        Row(bench, name, row_figures)
        for name, row_figures in {**by_program, "ratio": ratios}.items()
    ]


if __name__ == "__main__":
    sys.exit(main())
