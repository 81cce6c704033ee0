"""The chat: how soon a message appears at the other end, and whether a long chat opens slower.

A reader shares a conversation and a group with each of two people: 50 messages with one, 5,000
with the other. Both sides write in turn. The short and the long page are requested alternately.
"""

import statistics
from contextlib import ExitStack
from pathlib import Path

from browsers import PAUSES_MS, SEEN_MS_MAX, WARM_UP, _open_browser, _origin
from figures import Row, percentile
from lichen_peer import LichenPeer
from pages import FOLD_S_MAX, WITH_WEB
from peers import wait_until
from playwright.sync_api import Page, sync_playwright
from scale import sized
from visitor import Visitor

from lichen.sdk.web import segment_of

SHORT = 50
LONG = sized(5_000, 100)
RUN = 25
"""The messages that one side writes before the other does."""
ROUNDS = sized(20, 1)
OPENINGS = sized(60, 1)
APPEARS_MS_MAX = 300
RATIO_MAX = 1.25
"""Equal times, with room for noise."""
NOTE_TIMES = """
const now = () => performance.timeOrigin + performance.now();
addEventListener("submit", () => (window.pressed = now()), true);
window.seen = {};
new MutationObserver(() => {
  const text = [...document.querySelectorAll("article .voice")].at(-1)?.textContent.trim();
  window.seen[text] ??= now();
}).observe(document, { childList: true, subtree: true });
"""


def measure(folder: Path) -> list[Row]:
    """Return the rows of both targets."""
    folder.mkdir(parents=True)
    with ExitStack() as stack:
        peers = []
        for name in ("reader", "short", "long"):
            peer = LichenPeer(folder / name, hops=1, serving=(*WITH_WEB, "--no-pubs"))
            peers.append(peer.start())
            stack.callback(peer.kill)
        reader, brief, talker = peers
        short = _talk(reader, brief, SHORT)
        long = _talk(reader, talker, LONG)
        with Visitor(reader.open_web()) as visitor:
            rows = [_open(visitor, kind, short[kind], long[kind]) for kind in short]
        with sync_playwright() as playwright:
            talker_browser, reader_browser = (
                _open_browser(playwright, peer, NOTE_TIMES) for peer in (talker, reader)
            )
            paths = {"conversation": f"/private/{segment_of(reader.feed)}", "group": long["group"]}
            return rows + [
                _appear(talker_browser, reader_browser, kind, paths[kind], long[kind])
                for kind in long
            ]


def is_missed(row: Row) -> bool:
    """Return whether a row misses its target."""
    return (
        row.figures.get("ratio", 0) > RATIO_MAX or row.figures.get("median_ms", 0) > APPEARS_MS_MAX
    )


def _talk(reader: LichenPeer, other: LichenPeer, count: int) -> dict[str, str]:
    """Fill a conversation and a group of two peers; return the reader's paths of them."""
    reader.follow(other.feed)
    other.follow(reader.feed)
    other.connect(reader.address)
    group = reader.call("groups.create", {"name": "Harbour", "people": [other.feed]})
    wait_until(lambda: other.call("groups.invitations"))
    other.call("groups.accept", {"group": group["id"]})
    for start in range(0, count, RUN):
        author, receiver = (reader, other) if start % (2 * RUN) else (other, reader)
        posts = [
            {"type": "post", "text": f"Message {start + number} of this chat", "recps": recps}
            for recps in ([reader.feed, other.feed], [group["id"]])
            for number in range(RUN)
        ]
        receiver.wait_for({author.feed: author.publish_many(posts)})
    for peer in (reader, other):
        peer.wait_until_ready(FOLD_S_MAX)
    return {
        "conversation": f"/private/{segment_of(other.feed)}",
        "group": f"/groups/{segment_of(group['root'])}",
    }


def _open(visitor: Visitor, kind: str, *paths: str) -> Row:
    visits = [[visitor.get(path) for path in paths] for _ in range(WARM_UP + OPENINGS)][WARM_UP:]
    assert all(visit.body.count(b"<article") == SHORT for visit in visits[0]), "both pages are full"
    short_ms, long_ms = (
        statistics.median(visit.ms for visit in side) for side in zip(*visits, strict=True)
    )
    figures = {"short_ms": short_ms, "long_ms": long_ms, "ratio": long_ms / short_ms}
    bench = f"opening a chat of {SHORT} and of {LONG:,} messages"
    return Row(bench, kind, figures, f"target: ratio <= {RATIO_MAX}")


def _appear(writing: Page, reading: Page, kind: str, *paths: str) -> Row:
    for page, path in zip((writing, reading), paths, strict=True):
        page.goto(_origin(page) + path)
    times = []
    for number in range(WARM_UP + ROUNDS):
        text = f"round {number} in a quiet moment"
        writing.fill("#text", text)
        writing.wait_for_timeout(PAUSES_MS[number % len(PAUSES_MS)])
        writing.press("#text", "Enter")
        reading.wait_for_selector(f'article:has-text("{text}")', timeout=SEEN_MS_MAX)
        times.append(reading.evaluate("text => seen[text]", text) - writing.evaluate("pressed"))
    counted = times[WARM_UP:]
    figures = {
        "rounds": len(counted),
        "median_ms": statistics.median(counted),
        "p99_ms": percentile(counted, 0.99),
    }
    bench = "sent in one browser's chat, shown in another's"
    return Row(bench, kind, figures, f"target: median_ms <= {APPEARS_MS_MAX}")
