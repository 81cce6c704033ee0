"""Measure a first sync as the user sees it: the time until the home page is readable.

python bench/firstpage.py                     100,000 messages, two processes on loopback

The sender has a corpus. The receiver is new, follows the main author as after an invite, and dials.
Its home page is reloaded until it shows a full page of threads (``readable_s``). Then the benchmark
waits for the last message (``synced_s``) and for all views to be folded (``folded_s``). ``home_ms``
is the median of all requests until the last message.
"""

import argparse
import math
import statistics
import sys
import tempfile
import time
from pathlib import Path

import orjson

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "tests" / "js"))

import figures
from lichen_peer import LichenPeer
from peers import wait_until
from scale import sized
from visitor import Visitor

from lichen.lab.corpus import generate_corpus

MESSAGES = sized(100_000, 600)
AUTHORS = 50
SEED = 2020
RUNS = sized(3, 1)
POLL_S = 0.25
SETTLE_S = 5.0
HOPS = 8  # everybody of the corpus is that near
THREADS = 12
SYNC_S_MAX = 600
WITH_WEB = ("--host", "127.0.0.1", "--no-lan", "--web-port", "0")
_THREAD = b'<section class="thread">'
_OLDER = b'rel="next"'


def main() -> None:
    """Measure and print the results."""
    parser = argparse.ArgumentParser(description="Measure when a first sync can be read.")
    parser.add_argument("--messages", type=int, default=MESSAGES)
    parser.add_argument("--runs", type=int, default=RUNS)
    parser.add_argument("--json", action="store_true", help="write a line of JSON for each row")
    chosen = parser.parse_args()
    show = figures.print_json if chosen.json else figures.print_table
    show([figures.machine()])
    with tempfile.TemporaryDirectory(prefix="lichen-bench-") as folder:
        show(measure(Path(folder), chosen.messages, chosen.runs))


def measure(folder: Path, messages: int, runs: int = RUNS) -> list[figures.Row]:
    """Return the medians of some runs."""
    corpus = folder / "corpus"
    generate_corpus(messages, AUTHORS, SEED, corpus)
    main_author = next(iter(orjson.loads((corpus / "follow-graph.json").read_bytes())))
    sender = LichenPeer(folder / "sender", hops=HOPS).start()
    try:
        sender.publish({"type": "contact", "contact": main_author, "following": True})
        sender.load(corpus / "corpus.jsonl.gz")
        sender.wait_until_ready(SYNC_S_MAX)
        run_figures = [_run(sender, main_author, folder / f"run-{turn}") for turn in range(runs)]
    finally:
        sender.kill()
    note = "target: readable_s <= 10"
    bench = f"first sync of {messages:,} messages, as a person lives it"
    return [figures.Row(bench, "lichen -> lichen", figures.medians(run_figures), note)]


def _run(sender: LichenPeer, main_author: str, home: Path) -> dict[str, float]:
    receiver = LichenPeer(home, hops=HOPS, serving=WITH_WEB).start()
    try:
        receiver.follow(main_author)
        receiver.follow(sender.feed)
        with Visitor(receiver.open_web()) as visitor:
            began = time.monotonic()
            receiver.connect(sender.address)
            first_s = math.nan
            looks = []
            while True:
                page = visitor.get("/")
                looks.append(page.ms)
                thread_count = page.body.count(_THREAD)
                if thread_count and math.isnan(first_s):
                    first_s = time.monotonic() - began
                # With long threads, a page is full earlier, and then links to the next.
                if thread_count >= THREADS or (thread_count and _OLDER in page.body):
                    break
                if time.monotonic() - began > SYNC_S_MAX:
                    raise TimeoutError(f"{thread_count} threads are shown after {SYNC_S_MAX} s")
                time.sleep(POLL_S)
            readable_s = time.monotonic() - began
            held = receiver.held()
            synced_s, received = _wait_for_calm(receiver, began, visitor, looks)
            wait_until(lambda: receiver.call("lichen.folding") is None, SYNC_S_MAX)
            folded_s = time.monotonic() - began
    finally:
        receiver.kill()
    return {
        "first_thread_s": first_s,
        "readable_s": readable_s,
        "messages_then": float(held),
        "home_ms": statistics.median(looks),
        "synced_s": synced_s,
        "messages": float(received),
        "folded_s": folded_s,
    }


def _wait_for_calm(
    receiver: LichenPeer, began: float, visitor: Visitor, looks: list[float]
) -> tuple[float, int]:
    """Wait until nothing more comes; return when the last came, and how many there are.

    Feeds that a nearby author blocks never arrive, so the total is not known in advance.
    """
    held = receiver.held()
    grown_at = time.monotonic()
    while time.monotonic() - grown_at < SETTLE_S:
        time.sleep(POLL_S)
        if (now := receiver.held()) != held:
            held = now
            grown_at = time.monotonic()
            looks.append(visitor.get("/").ms)
    return grown_at - began, held


if __name__ == "__main__":
    main()
