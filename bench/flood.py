"""Live updates under load: another peer publishes 200 replies a second, and a page counts them.

A page receives counts, and one event may cover several messages. So a reply is lost if no count
ever includes it. Counts stop at 99; the replies go to enough threads for each count to stay exact.
"""

import statistics
import threading
import time
from collections.abc import Iterable
from contextlib import suppress
from http.client import HTTPException
from pathlib import Path
from urllib.parse import urlencode

import orjson
from browsers import HOME_WATCHES
from figures import Row, percentile
from lichen_peer import LichenPeer
from scale import sized
from visitor import Visitor

RATE = 200
REPLIES = sized(1800, 40)
THREADS = 20
LATE_S_MAX = 10.0
"""A reply that is not reported this long after the last one counts as lost."""

Times = dict[str, list[float]]
"""By the watch of a thread, a time for each reply."""


def measure(reader: LichenPeer, folder: Path) -> list[Row]:
    """Return how many replies a page of ``reader`` was notified of, and how late."""
    folder.mkdir(parents=True, exist_ok=True)
    writer = LichenPeer(folder / "writer", hops=0).start()
    try:
        writer.publish_many([{"type": "post", "text": f"thread {n}"} for n in range(THREADS)])
        reader.follow(writer.feed)
        writer.connect(reader.address)
        reader.wait_for({writer.feed: THREADS})
        roots = {
            "social.replies?" + urlencode({"thread": key, "after": reader.held()}): key
            for key, _text in writer.messages(writer.feed)
        }
        counted: Times = {watch: [] for watch in roots}
        with Visitor(reader.open_web()) as visitor:
            line = visitor.listen([*HOME_WATCHES, *roots])
            counter = threading.Thread(target=_read_counts, args=(line, counted), daemon=True)
            counter.start()
            began = time.monotonic()
            sent = _publish(writer, roots)
            rate = REPLIES / (time.monotonic() - began)
            counter.join(LATE_S_MAX)
            pairs = (
                pair for watch in roots for pair in zip(sent[watch], counted[watch], strict=False)
            )
            delays = [(end - start) * 1000 for start, end in pairs]
    finally:
        writer.kill()
    assert delays, "the page gets updates"
    figures = {"replies": REPLIES, "per_s": rate, "lost": REPLIES - len(delays)}
    figures |= {"p50_ms": statistics.median(delays), "p99_ms": percentile(delays, 0.99)}
    return [Row("live updates", "lichen -> lichen", figures, f"target: per_s {RATE}, lost 0")]


def _publish(writer: LichenPeer, roots: dict[str, str]) -> Times:
    """Publish each reply when it is due; several at once where the disk has been slower."""
    sent: Times = {watch: [] for watch in roots}
    plan = list(roots) * (REPLIES // THREADS)
    began = time.monotonic()
    done = 0
    while done < REPLIES:
        time.sleep(max(0, began + done / RATE - time.monotonic()))
        now = time.monotonic()
        due = plan[done : int((now - began) * RATE) + 1]
        keys = (roots[watch] for watch in due)
        writer.publish_many([{"type": "post", "text": "yes", "root": k, "branch": k} for k in keys])
        for watch in due:
            sent[watch].append(now)
        done += len(due)
    return sent


def _read_counts(lines: Iterable[bytes], counted: Times) -> None:
    """Record when each reply was first counted, until all are."""
    with suppress(OSError, ValueError, HTTPException):  # the stream was closed
        for line in lines:
            # A ping has a line of data too, which is empty.
            event = orjson.loads(line[5:]) if line.startswith(b"data: {") else {}
            if event.get("watch") in counted and event["answer"]:
                times = counted[event["watch"]]
                count = int(event["answer"]["text"].split()[0])
                times += [time.monotonic()] * (count - len(times))
                if sum(map(len, counted.values())) >= REPLIES:
                    return
