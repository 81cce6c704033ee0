"""Measure attachments: how soon a picture is seen elsewhere, and how fast files cross loopback.

python bench/attachments.py                  both, as tables
python bench/attachments.py files --json     one of them, a line of JSON for each row

``seen``: two peers follow each other, each with its own Chromium. One publishes a photograph with
the form. The other has the home page open, follows the link to the new post and sees the picture.
Both times come from the browsers' clocks, which are the machine's. ``files``: a peer fetches 25
blobs of 4 MB from another; ssb-blobs does the same in alternating runs.
"""

import argparse
import random
import statistics
import sys
import tempfile
import time
from collections.abc import Callable
from io import BytesIO
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "tests" / "js"))

import figures
from browsers import NOTE_SUBMIT, _open_browser, _origin
from lichen_peer import LichenPeer
from pages import WITH_WEB
from peers import Peer, wait_until
from PIL import Image
from playwright.sync_api import FilePayload, Page, sync_playwright
from scale import sized
from sync import make_peer

import install

ROUNDS = sized(20, 1)
WARM_UP = sized(2, 0)
SEEN_MS_MAX = 20_000
PHOTO_PIXELS = (4000, 3000)
BLOBS = sized(25, 2)
BLOB_BYTES = 4_000_000
RUNS = sized(3, 1)
FETCHED_S_MAX = 300
POLL_S = 0.01
PAIRS = ("legacy", "lichen")
"""The first is the baseline: ssb-server with ssb-blobs."""
NOTE_SHOWN = """
document.addEventListener("load", (event) => {
  const isPicture = event.target.matches?.(".voice img");
  if (isPicture) window.shown ??= performance.timeOrigin + performance.now();
}, true);
"""


def main() -> None:
    """Run the chosen benchmarks."""
    parser = argparse.ArgumentParser(description="Measure attachments.")
    parser.add_argument("names", nargs="*", metavar="NAME", help="seen, files")
    parser.add_argument("--json", action="store_true", help="write a line of JSON for each row")
    chosen = parser.parse_args()
    benches: dict[str, Callable[[Path], list[figures.Row]]] = {
        "seen": measure_seen,
        "files": measure_files,
    }
    unknown = set(chosen.names) - set(benches)
    if unknown:
        parser.error(f"no benchmark is called {', '.join(sorted(unknown))}")
    show = figures.print_json if chosen.json else figures.print_table
    install.install_all()
    show([figures.machine()])
    with tempfile.TemporaryDirectory(prefix="lichen-bench-") as folder:
        for name in chosen.names or benches:
            here = Path(folder) / name
            here.mkdir()
            show(benches[name](here))


def measure_seen(folder: Path) -> list[figures.Row]:
    """Return how long a picture that one publishes takes to be seen by the other."""
    writer, reader = (
        LichenPeer(folder / name, hops=1, serving=WITH_WEB).start() for name in ("writer", "reader")
    )
    try:
        writer.call("social.undoTime", {"seconds": 0})  # the figure counts from signing
        writer.follow(reader.feed)
        reader.follow(writer.feed)
        writer.connect(reader.address)
        wait_until(lambda: reader.received(writer.feed) == writer.received(reader.feed) == 1)
        reader.publish({"type": "post", "text": "An empty Home would show no notice of news."})
        with sync_playwright() as playwright:
            writing = _open_browser(playwright, writer, NOTE_SUBMIT)
            reading = _open_browser(playwright, reader, NOTE_SHOWN)
            measured = [
                _time_picture(writing, reading, _photograph(number))
                for number in range(WARM_UP + ROUNDS)
            ]
    finally:
        writer.kill()
        reader.kill()
    counted = measured[WARM_UP:]
    result = {
        "rounds": len(counted),
        "median_ms": statistics.median(counted),
        "max_ms": max(counted),
    }
    bench = "picture published in one browser, seen in another"
    return [figures.Row(bench, "lichen -> lichen", result, "target: median_ms <= 2000")]


def _photograph(number: int) -> bytes:
    """Return a unique photograph of 12 megapixels, as phones take them."""
    noise = Image.effect_noise((PHOTO_PIXELS[0] // 8, PHOTO_PIXELS[1] // 8), 40 + number)
    out = BytesIO()
    noise.resize(PHOTO_PIXELS).convert("RGB").save(out, "JPEG", quality=90)
    return out.getvalue()


def _time_picture(writing: Page, reading: Page, photograph: bytes) -> float:
    """Publish a picture; return the milliseconds until it was seen."""
    for page, path in ((reading, "/"), (writing, "/write")):
        page.goto(f"{_origin(page)}{path}")
    file = FilePayload(name="photo.jpg", mimeType="image/jpeg", buffer=photograph)
    writing.set_input_files("#files", file)
    writing.wait_for_selector(".files-list img")
    writing.click('button[value="publish"]')
    reading.click(".fresh", timeout=SEEN_MS_MAX)
    wait_until(lambda: reading.evaluate("window.shown ?? 0"), SEEN_MS_MAX / 1000, POLL_S)
    shown_ms = reading.evaluate("shown")
    pressed_ms = writing.evaluate("sessionStorage.pressed")
    return float(shown_ms) - float(pressed_ms)


def measure_files(folder: Path) -> list[figures.Row]:
    """Return how fast each kind of peer fetches from its own kind, and the ratio."""
    runs: dict[str, list[dict[str, float]]] = {kind: [] for kind in PAIRS}
    for turn in range(RUNS):
        for kind in PAIRS:
            runs[kind].append(_fetch(kind, folder / f"{turn}-{kind}", turn))
    medians = {kind: figures.medians(measured) for kind, measured in runs.items()}
    baseline = medians[PAIRS[0]]
    for result in medians.values():
        result["ratio"] = result["mb_per_s"] / baseline["mb_per_s"]
    bench = f"{BLOBS} blobs of {BLOB_BYTES / 1e6:g} MB over loopback"
    notes = {"lichen": "target: ratio >= 1.5, above_idle_mib <= 64"}
    return [
        figures.Row(bench, f"{kind} -> {kind}", result, notes.get(kind, ""))
        for kind, result in medians.items()
    ]


def _fetch(kind: str, here: Path, seed: int) -> dict[str, float]:
    here.mkdir()
    sender = make_peer(kind, here / "sender")
    receiver = make_peer(kind, here / "receiver")
    rng = random.Random(seed)
    try:
        sender.start()
        receiver.start()
        receiver.follow(sender.feed)
        sender.follow(receiver.feed)
        blobs = [sender.add_blob(rng.randbytes(BLOB_BYTES)) for _ in range(BLOBS)]
        time.sleep(1)
        idle = [figures.memory_mib(peer.pid) for peer in (sender, receiver)]
        # Wanted before connecting, or pushed blobs would arrive unasked.
        for blob in blobs:
            receiver.want_blob(blob)
        with figures.Usage(sender.pid) as sending, figures.Usage(receiver.pid) as receiving:
            began = time.monotonic()
            receiver.connect(sender.address)
            _wait_for_all(receiver, blobs)
            seconds = time.monotonic() - began
    finally:
        sender.kill()
        receiver.kill()
    above = (sending.memory_mib - idle[0], receiving.memory_mib - idle[1])
    return {
        "seconds": seconds,
        "mb_per_s": BLOBS * BLOB_BYTES / 1e6 / seconds,
        "both_cpu_s": sending.cpu_s + receiving.cpu_s,
        "above_idle_mib": max(above),
    }


def _wait_for_all(receiver: Peer, blobs: list[str]) -> None:
    """Wait until all have arrived. One query at a time keeps the load on the peer low."""
    for blob in blobs:
        wait_until(lambda blob=blob: receiver.has_blob(blob), FETCHED_S_MAX)  # type: ignore[misc]


if __name__ == "__main__":
    main()
