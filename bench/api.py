"""Compare the local API with ssb-server 16 on the same log: ``make bench-api``.

Both servers are called over TCP on loopback and take turns. A first round, in which Lichen builds
its indexes, is reported apart. The exit code is 1 if a stream misses its target.
"""

import argparse
import collections
import os
import selectors
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import ExitStack, closing
from itertools import cycle, islice
from pathlib import Path
from typing import NamedTuple

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "tests" / "js"))

import corpora
import moving
import orjson
import publish
from accounts import Account
from api_client import SILENCE_S_MAX, Counter
from figures import PeakMemory, Row, cpu_s, machine, medians, memory_mib, percentile, print_table
from peers import wait_until
from scale import IS_SMALL, sized

import install
from lichen.api.ssb_server.streams.links import links_of
from lichen.feed.identity import encode_secret_file, generate_identity

PARTS = ("streams", "publish", "import")
MESSAGES = sized(100_000, 300)
RUNS = sized(3, 1)
SUBJECTS = sized(100, 2)
"""Feeds and targets of links that are asked for: those with the most messages."""
FIRST_CALLS = sized(300, 2)
CLIENTS = sized(100, 4)
CLIENT_ITEMS = sized(2_000, 100)
STALL_S = sized(5, 1)
RATIO_MIN = 2
FIRST_MS_MAX = 10
GAP_S_MAX = 2
STALLED_MIB_MAX = 32
IDENTITY = generate_identity(bytes(range(32)))
MISSED = "MISSED"

Options = dict[str, object]


class Server(NamedTuple):
    """A running server."""

    name: str
    pid: int
    port: int

    def connect(self) -> closing[Counter]:
        """Return a new client."""
        return closing(Counter(IDENTITY, self.port))


def main() -> int:
    """Print the tables of the chosen parts."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("parts", nargs="*", metavar="PART", help=", ".join(PARTS))
    parser.add_argument("--messages", type=int, default=MESSAGES)
    chosen = parser.parse_args()
    if unknown := {*chosen.parts} - {*PARTS}:
        parser.error(f"no part is called {', '.join(sorted(unknown))}")
    print_table([machine()])
    notes = []
    with tempfile.TemporaryDirectory(prefix="lichen-bench-") as folder:
        corpus = corpora.write_ascii(chosen.messages, Path(folder))
        for rows in _tables(chosen.parts or [*PARTS], corpus, Path(folder)):
            print_table(rows)
            notes += [row.note for row in rows]
    return int(any(MISSED in note for note in notes))


def _tables(parts: list[str], corpus: Path, folder: Path) -> Iterator[list[Row]]:
    if "streams" in parts:
        with ExitStack() as stack:
            ours, baseline = _start(stack, corpus, folder)
            work = _workloads(corpus)
            yield [_rates(ours, baseline, label, calls) for label, calls in work.items()]
            yield [_first_items(ours, baseline, label, calls) for label, calls in work.items()]
            yield [_stalled(server, is_judged=server is ours) for server in (ours, baseline)]
            yield [_crowd(server, is_judged=server is ours) for server in (ours, baseline)]
    if "publish" in parts:
        yield publish.measure(folder / "publish")
    if "import" in parts:
        yield moving.measure(corpus, folder)


def _start(stack: ExitStack, corpus: Path, folder: Path) -> tuple[Server, Server]:
    """Start each server on a ``~/.ssb`` with the same log, and wait until it is idle."""
    ours, baseline = (
        stack.enter_context(closing(Account(folder / name, encode_secret_file(IDENTITY))))
        for name in ("lichen", "rival")
    )
    environment = os.environ | {"NODE_PATH": str(install.modules("modern"))}
    for account in (ours, baseline):
        log = account.folder / "flume" / "log.offset"
        log.parent.mkdir()
        subprocess.run([install.NODE, moving.SCRIPT, corpus, log], env=environment, check=True)
    servers = (
        Server(
            "Lichen",
            ours.start_lichen("--as-ssb-server", "--home", ours.folder).popen.pid,
            ours.port,
        ),
        Server("ssb-server", baseline.start_ssb_server().popen.pid, baseline.port),
    )
    for server in servers:
        _wait_until_idle(server)
    return servers


def _wait_until_idle(server: Server) -> None:
    def is_idle() -> bool:
        before = cpu_s(server.pid)
        time.sleep(2)
        return cpu_s(server.pid) - before < 0.05

    wait_until(is_idle, SILENCE_S_MAX)


def _workloads(corpus: Path) -> dict[str, list[Options]]:
    """Return the calls of each row, whose label begins with the method."""
    authors = collections.Counter[str]()
    targets = collections.Counter[str]()
    for line in corpus.read_bytes().splitlines():
        value = orjson.loads(line)["value"]
        authors[value["author"]] += 1
        targets.update({dest for _, dest, _ in links_of(value["content"])})
    linked = [dest for dest, _ in targets.most_common(SUBJECTS)]

    def where(**pattern: object) -> Options:
        return {"query": [{"$filter": pattern}]}

    return {
        "createLogStream": [{}],
        "createUserStream": [{"id": feed} for feed, _ in authors.most_common(SUBJECTS)],
        "messagesByType": [{"type": "post"}],
        "query.read by type": [where(value={"content": {"type": "post"}})],
        "links by dest": [{"dest": dest, "values": True} for dest in linked],
        "backlinks.read by dest": [where(dest=dest) for dest in linked],
    }


def _rates(ours: Server, baseline: Server, label: str, calls: list[Options]) -> Row:
    rounds = [[_read(server, label, calls) for server in (ours, baseline)] for _ in range(RUNS + 1)]
    own, other = map(medians, zip(*rounds[1:], strict=True))
    assert own["items"] == other["items"] > 0, (label, own, other)
    figures = {
        "items": own["items"],
        "per_s": own["items"] / own["seconds"],
        "rival_per_s": other["items"] / other["seconds"],
        "ratio": other["seconds"] / own["seconds"],
        "cpu_ratio": other["cpu_s"] / max(own["cpu_s"], 0.01),
        "first_round_s": rounds[0][0]["seconds"],
    }
    note = _target(f"ratio >= {RATIO_MIN}", is_met=figures["ratio"] >= RATIO_MIN)
    return Row("whole streams", label, figures, note)


def _target(text: str, *, is_met: bool) -> str:
    return f"target: {text}" if is_met or IS_SMALL else f"target: {text} {MISSED}"


def _at_most(figures: dict[str, float], name: str, most: float) -> str:
    return _target(f"{name} <= {most}", is_met=figures[name] <= most)


def _read(server: Server, label: str, calls: list[Options]) -> dict[str, float]:
    with server.connect() as client:
        used = cpu_s(server.pid)
        began = time.monotonic()
        items = sum(client.read(label.partition(" ")[0], options) for options in calls)
        seconds = time.monotonic() - began
    return {"items": items, "seconds": seconds, "cpu_s": cpu_s(server.pid) - used}


def _first_items(ours: Server, baseline: Server, label: str, calls: list[Options]) -> Row:
    figures = {}
    for prefix, server in (("", ours), ("rival_", baseline)):
        times = []
        with server.connect() as client:
            for options in islice(cycle(calls), FIRST_CALLS):
                client.read(label.partition(" ")[0], options | {"limit": 100})
                times.append(client.first_s * 1000)
        figures[f"{prefix}median_ms"] = statistics.median(times)
        figures[f"{prefix}p99_ms"] = percentile(times, 0.99)
    return Row("first item", label, figures, _at_most(figures, "p99_ms", FIRST_MS_MAX))


def _crowd(server: Server, *, is_judged: bool) -> Row:
    with ExitStack() as stack, selectors.DefaultSelector() as waiting:
        clients = [stack.enter_context(server.connect()) for _ in range(CLIENTS)]
        for client, name in zip(clients, cycle(("createLogStream", "query.read"))):
            client.open(name, {"limit": CLIENT_ITEMS})
            waiting.register(client.socket, selectors.EVENT_READ, client)
        while any(client.is_open for client in clients):
            ready = waiting.select(SILENCE_S_MAX)
            assert ready, "the server sends nothing"
            for key, _ in ready:
                key.data.receive()
    took = [client.took_s for client in clients]
    figures = {
        "per_s": sum(client.items for client in clients) / max(took),
        "first_done_s": min(took),
        "last_done_s": max(took),
        "longest_wait_s": max(client.gap_s for client in clients),
    }
    note = _at_most(figures, "longest_wait_s", GAP_S_MAX) if is_judged else ""
    return Row(f"{CLIENTS} clients, {CLIENT_ITEMS:,} messages each", server.name, figures, note)


def _stalled(server: Server, *, is_judged: bool) -> Row:
    before = memory_mib(server.pid)
    with server.connect() as client, PeakMemory(server.pid) as peak:
        for name in ("createLogStream", "query.read"):
            client.open(name, {})
        time.sleep(STALL_S)
    _wait_until_idle(server)
    figures = {"before_mib": before, "growth_mib": peak.mib - before}
    note = _at_most(figures, "growth_mib", STALLED_MIB_MAX) if is_judged else ""
    return Row("a client asks for the log twice and never reads", server.name, figures, note)


if __name__ == "__main__":
    sys.exit(main())
