"""Publishing: in batches, and one message after another, each on the disk before it is answered.

The disk's own flush, of one page in the same folder, is measured beside it. When ssb-db2 answers,
a message is in memory; it says nothing of the disk.
"""

import os
import statistics
import sys
import tempfile
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "tests" / "js"))

from figures import Row, cpu_s, percentile, print_table
from peers import Peer
from sync import make_peer

KINDS = ("lichen", "modern")
BATCHED = 5_000
ROUNDS = 5
SINGLE = 300
PAGE = bytes(4096)


def measure(folder: Path) -> list[Row]:
    """Return the median rate of batches and the times of single messages for each kind of peer."""
    folder.mkdir(parents=True, exist_ok=True)
    rows = [_measure(make_peer(kind, folder / f"publish-{kind}")) for kind in KINDS]
    return [*rows, Row("publishing", "the disk alone", _times(_flush(folder)))]


def _measure(peer: Peer) -> Row:
    contents = [{"type": "post", "text": f"message {number} of many"} for number in range(BATCHED)]
    try:
        peer.start()
        peer.publish_many(contents[:100])
        rates, cpu_before_s = [], cpu_s(peer.pid)
        for _ in range(ROUNDS):
            began = time.monotonic()
            peer.publish_many(contents)
            rates.append(BATCHED / (time.monotonic() - began))
        cpu_us = (cpu_s(peer.pid) - cpu_before_s) * 1e6 / (ROUNDS * BATCHED)
        times = []
        for number in range(SINGLE):
            began_ns = peer.publish({"type": "post", "text": f"message {number} alone"})
            times.append((time.monotonic_ns() - began_ns) / 1e6)
    finally:
        peer.kill()
    batched = {"batched_per_s": statistics.median(rates), "cpu_us_each": cpu_us}
    return Row("publishing", peer.kind, {**batched, **_times(times)})


def _times(times: list[float]) -> dict[str, float]:
    return {"median_ms": statistics.median(times), "p99_ms": percentile(times, 0.99)}


def _flush(folder: Path) -> list[float]:
    times = []
    with (folder / "page").open("wb", buffering=0) as file:
        for _ in range(SINGLE):
            file.write(PAGE)
            began = time.monotonic_ns()
            os.fsync(file.fileno())
            times.append((time.monotonic_ns() - began) / 1e6)
    return times


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as temporary:
        print_table(measure(Path(temporary)))
