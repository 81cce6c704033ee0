"""Live updates: from a press of the button in one browser until the other browser shows it.

Two peers, each with its own Chromium. One publishes by the form, the other has home open; both
times are of the browsers' clocks, which are the machine's. Also the largest contentful paint of
pages, and what twenty open pages on which nothing happens cost the peer.
"""

import statistics
import sys
import time
from contextlib import ExitStack
from importlib import import_module
from pathlib import Path
from urllib.parse import urlsplit

from figures import Row, cpu_s, memory_mib, percentile
from lichen_peer import LichenPeer
from pages import WITH_WEB, Fixture
from peers import wait_until
from playwright.sync_api import Browser, Page, Playwright, sync_playwright
from scale import sized
from visitor import Visitor

ROUNDS = sized(15, 1)
WARM_UP = sized(2, 0)
PAINTS = sized(7, 1)
PAUSES_MS = (310, 520, 430, 610, 370)
"""From page load to the press, so that the stream of live updates is open."""
SEEN_MS_MAX = 20_000
OPEN_PAGES = sized(20, 2)
SETTLE_S = sized(3.0, 0.5)
IDLE_S = sized(10.0, 0.5)
HOME_WATCHES = ("web.state", "social.fresh?after=0", "social.near", "web.sync")
FLAGS = (
    "--no-sandbox",
    "--disable-gpu",
    "--disable-quic",
    "--no-first-run",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
)
NOTE_SUBMIT = """
addEventListener("submit", () => {
  sessionStorage.setItem("pressed", performance.timeOrigin + performance.now());
}, true);
"""
NOTE_SEEN = """
addEventListener("DOMContentLoaded", () => {
  const fresh = document.querySelector(".fresh");
  if (!fresh) return;
  new MutationObserver(() => {
    if (!fresh.hidden && !window.seen) window.seen = performance.timeOrigin + performance.now();
  }).observe(fresh, { attributes: true, attributeFilter: ["hidden"] });
});
"""
NOTE_PAINT = """
new PerformanceObserver((list) => {
  window.painted = list.getEntries().at(-1).startTime;
}).observe({ type: "largest-contentful-paint", buffered: true });
"""
PAINT_SETTLE_MS = 300
"""The wait for a larger paint after the first."""


def measure_paint(fixture: Fixture, _folder: Path) -> list[Row]:
    """Return the time from the start of a navigation to its largest contentful paint."""
    plans = {
        "home": ["/"] * PAINTS,
        "activity": ["/activity"] * PAINTS,
        "profiles": fixture.profiles()[:PAINTS],
    }
    rows = []
    with sync_playwright() as playwright:
        page = _open_browser(playwright, fixture.peer, NOTE_PAINT)
        for name, paths in plans.items():
            times = [_time_paint(page, path) for path in paths]
            figures = {"median_ms": statistics.median(times), "max_ms": max(times)}
            rows.append(Row("largest paint in Chromium", name, figures, "target: max_ms <= 500"))
    return rows


def _time_paint(page: Page, path: str) -> float:
    page.goto(_origin(page) + path)
    wait_until(lambda: page.evaluate("window.painted"))
    page.wait_for_timeout(PAINT_SETTLE_MS)
    return float(page.evaluate("window.painted"))


def measure_seen(reader: LichenPeer, folder: Path) -> list[Row]:
    """Return how long a post takes to become visible to ``reader``."""
    folder.mkdir(parents=True, exist_ok=True)
    writer = LichenPeer(folder / "writer", hops=0, serving=WITH_WEB).start()
    try:
        writer.call("social.undoTime", {"seconds": 0})  # the figure counts from signing
        writer.follow(reader.feed)
        reader.follow(writer.feed)
        writer.connect(reader.address)
        wait_until(lambda: reader.received(writer.feed) == 1)
        reader.publish({"type": "post", "text": "An empty Home would show no notice of news."})
        with sync_playwright() as playwright:
            writing = _open_browser(playwright, writer, NOTE_SUBMIT)
            reading = _open_browser(playwright, reader, NOTE_SEEN)
            measured = [_time_round(writing, reading, number) for number in range(WARM_UP + ROUNDS)]
    finally:
        writer.kill()
    counted = measured[WARM_UP:]
    figures = {
        "rounds": len(counted),
        "median_ms": statistics.median(counted),
        "p99_ms": percentile(counted, 0.99),
        "min_ms": min(counted),
    }
    bench = "published in one browser, visible in another"
    return [Row(bench, "lichen -> lichen", figures, "target: median_ms <= 100")]


def launch_chromium(playwright: Playwright, *flags: str) -> Browser:
    """Start the browser that the tests use, and that ``make chromium`` has found."""
    sys.path.append(str(Path(__file__).resolve().parents[1] / "tests" / "browser"))
    program = import_module("chromium").find_browser()
    if program is None:
        raise SystemExit("No browser was found. `make chromium` says how to get one.")
    return playwright.chromium.launch(executable_path=program, args=[*FLAGS, *flags])


def _open_browser(playwright: Playwright, peer: LichenPeer, script: str) -> Page:
    """Open a signed-in browser that runs a script in each of its pages."""
    browser = launch_chromium(playwright)
    page = browser.new_page()
    page.add_init_script(script)
    page.goto(peer.open_web())
    page.wait_for_url(lambda url: "/enter/" not in url)
    return page


def _time_round(writing: Page, reading: Page, number: int) -> float:
    """Publish once; return the milliseconds until it was seen."""
    for page, path in ((reading, "/"), (writing, "/write")):
        page.goto(f"{_origin(page)}{path}")
    writing.fill("#text", f"message {number} in a quiet moment")
    writing.wait_for_timeout(PAUSES_MS[number % len(PAUSES_MS)])
    writing.click('button[value="publish"]')
    reading.wait_for_selector(".fresh", timeout=SEEN_MS_MAX)
    seen = reading.evaluate("seen")
    pressed = writing.evaluate("sessionStorage.pressed")
    return float(seen) - float(pressed)


def _origin(page: Page) -> str:
    parts = urlsplit(page.url)
    return f"{parts.scheme}://{parts.netloc}"


def measure_open_pages(peer: LichenPeer) -> list[Row]:
    """Return what a peer uses while pages are open and nothing happens."""
    rows = [_idle(peer, "no page")]
    with ExitStack() as lines:
        for _ in range(OPEN_PAGES):
            line = lines.enter_context(Visitor(peer.open_web()))
            line.listen(HOME_WATCHES)
        rows.append(_idle(peer, f"{OPEN_PAGES} pages", "target: cpu_percent <= 1"))
    return rows


def _idle(peer: LichenPeer, subject: str, note: str = "") -> Row:
    time.sleep(SETTLE_S)
    before = cpu_s(peer.pid)
    time.sleep(IDLE_S)
    figures = {
        "cpu_percent": (cpu_s(peer.pid) - before) / IDLE_S * 100,
        "memory_mib": memory_mib(peer.pid),
    }
    return Row("open pages on which nothing happens", subject, figures, note)
