"""Publishing: in batches, and one message after another, each on the disk before it is answered.

For comparison, the disk's own flush of one page is measured in the same folder. ssb-db2 answers
once a message is in memory, without any guarantee about the disk.
"""

import os
import statistics
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "tests" / "js"))

from figures import Row, medians, percentile, print_table
from scale import sized
from sync import make_peer

BATCHED = sized(5_000, 100)
ROUNDS = sized(5, 2)
RUNS = sized(7, 1)
SINGLE = sized(300, 3)
PAGE = bytes(4096)
CONTENTS = [{"type": "post", "text": f"message {number} of many"} for number in range(BATCHED)]
WAYS: dict[str, Callable[[Any], object]] = {
    "lichen": lambda peer: peer.call("lichen.publishMany", CONTENTS),
    "lichen, 500 a call": lambda peer: peer.publish_many(CONTENTS),
    "modern": lambda peer: peer.publish_many(CONTENTS),
}
"""Unless the name says otherwise, a peer gets all contents in one call."""


def measure(folder: Path) -> list[Row]:
    """Return the medians of new peers that take turns. Later rounds favour V8, which warms up."""
    folder.mkdir(parents=True, exist_ok=True)
    runs = [{subject: _measure(subject, folder) for subject in WAYS} for _ in range(RUNS)]
    rows = [Row("publishing", subject, medians([run[subject] for run in runs])) for subject in WAYS]
    return [*rows, Row("publishing", "the disk alone", _times(_flush(folder)))]


def _measure(subject: str, folder: Path) -> dict[str, float]:
    peer = make_peer(subject.partition(",")[0], Path(tempfile.mkdtemp(dir=folder)) / "peer")
    try:
        peer.start()
        peer.publish_many(CONTENTS[:100])
        rates = []
        for _ in range(ROUNDS):
            began = time.monotonic()
            WAYS[subject](peer)
            rates.append(BATCHED / (time.monotonic() - began))
        times = []
        for number in range(SINGLE):
            began_ns = peer.publish({"type": "post", "text": f"message {number} alone"})
            times.append((time.monotonic_ns() - began_ns) / 1e6)
    finally:
        peer.kill()
    return {"batched_per_s": rates[0], "later_per_s": statistics.median(rates[1:]), **_times(times)}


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
