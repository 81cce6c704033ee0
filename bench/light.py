"""What a small computer notices: ``make bench-light``.

Writes are compared with the size of the messages themselves, and commands with a Python that starts
and does nothing.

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
from collections.abc import Callable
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
from scale import sized

from lichen.store.schema import delete_database

WITHOUT_WEB = ("--host", "127.0.0.1", "--no-lan", "--no-pubs", "--no-web")
BARE_PYTHON = "python -c pass"
COMMANDS = ("lichen status", "lichen post Hello")
COMMAND_RUNS = sized(15, 1)
STARTS = sized(5, 1)
OWN_PRIVATE_PARTS = 50
"""The owner's private messages in the test of the start are this part of the log."""


def main() -> int:
    """Run the chosen parts."""
    parts: dict[str, Callable[[Path], list[Row]]] = {
        "wear": wear.measure,
        "commands": measure_commands,
        "chat": chat_cost.measure,
        "sync": lambda folder: measure_sync(chosen.folder or folder, chosen.messages),
    }
    parser = argparse.ArgumentParser(description="Measure writes and CPU time.")
    parser.add_argument("names", nargs="*", metavar="NAME", help=", ".join(parts))
    parser.add_argument(
        "--messages", type=int, default=sized(1_000_000, 600), help="in the first sync"
    )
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


def measure_commands(folder: Path) -> list[Row]:
    """Return the CPU time of commands beside a running peer, and of bare Python, in turns."""
    peer = LichenPeer(folder / "home", serving=WITHOUT_WEB)
    arguments = {BARE_PYTHON: ["-c", "pass"]}
    arguments |= {line: ["-m", *line.split(), "--home", str(peer.home)] for line in COMMANDS}
    with ExitStack() as stack:
        stack.callback(peer.start().kill)
        runs = [{line: _cpu_ms(arguments[line]) for line in arguments} for _ in range(COMMAND_RUNS)]
    cpu_ms = medians(runs)
    bench = "a command beside a running peer"
    return [
        Row(bench, line, {"cpu_ms": used_ms, "ratio": used_ms / cpu_ms[BARE_PYTHON]})
        for line, used_ms in cpu_ms.items()
    ]


def measure_sync(folder: Path, messages: int) -> list[Row]:
    """Return the figures of a first sync, and of starts with the log that it has brought."""
    with large.synced("lichen", folder, messages) as (peer, sync):
        messages_gb = sum(map(len, peer.source("createLogStream", {"keys": False}))) / 1e9
        sync |= {"messages_gb": messages_gb, "written_ratio": sync["written_gb"] / messages_gb}
        starts = _time_starts(peer, messages // OWN_PRIVATE_PARTS)
    return [
        Row("first sync", "lichen", sync),
        Row("start, by the state of private.db", "lichen", starts),
    ]


def _cpu_ms(arguments: list[str]) -> float:
    """Return the CPU time of the measured program's Python with these arguments."""
    before_s = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
    command = [program.PYTHON, *arguments]
    subprocess.run(command, check=True, capture_output=True, stdin=subprocess.DEVNULL)
    return 1000 * (sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - before_s)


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


if __name__ == "__main__":
    sys.exit(main())
