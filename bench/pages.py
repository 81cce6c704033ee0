"""Measure the server time of a full peer's pages, over one keep-alive connection.

The viewer is the main author of a generated network, so Activity is full, and follows at least a
hundred people. Home and Activity are paged through from the newest page, so every post has to be
rendered. Then the newest pages are requested again, with their posts cached. ``cpu_ms`` is the CPU
time per page, which does not depend on other load.

The baseline is ssb-viewer, the only server-rendered web app for JavaScript peers that npm still
installs. Its page for a person lists messages instead of threads, and has no second page.
"""

import gzip
import html
import re
import shutil
import statistics
import time
from collections.abc import Iterable, Iterator
from itertools import accumulate, cycle, islice
from pathlib import Path

import msgspec
import orjson
from figures import Row, cpu_s, percentile
from lichen_peer import LichenPeer
from peers import JsPeer
from scale import sized
from visitor import Visited, Visitor

from lichen.feed.message import FeedId
from lichen.lab.corpus import generate_corpus
from lichen.lab.corpus.texts import CHANNELS, ENGLISH, SCRIPTS
from lichen.node.interface.paths import segment_of
from lichen.people.abouts import encode_follow
from lichen.program.commands.allow_publishing import OVERRIDE_WORDS

WITH_WEB = ("--host", "127.0.0.1", "--no-lan", "--web-port", "0")
AUTHORS = sized(150, 15)
FOLLOWED = sized(100, 10)
SEED = 2020
REQUESTS_MAX = sized(300, 3)
ROW_S_MAX = 10.0
"""A slow page is asked for less often; the column ``requests`` shows it."""
PAGES_AGAIN = 100
OTHERS_TIMES = sized(20, 1)
FOLD_S_MAX = 120
TARGET = "target: p99_ms <= 30, max_kb <= 100"
BASELINE_NOTE = "the newest 150 messages of the followed, one below the other"
OTHERS = (
    "/people",
    "/people?kind=nearby",
    "/write",
    "/search?q=a",
    "/welcome",
    "/network",
    "/settings",
    "/status",
)

_OLDER = re.compile(rb'href="([^"]+)" rel="next"')
_THREAD = re.compile(rb'<footer class="thread-foot"><a href="(/thread/[^"#]+)')


class Fixture(msgspec.Struct, frozen=True):
    """A running peer with a generated log, and the feeds that it follows."""

    peer: LichenPeer
    corpus: Path
    followed: list[str]
    messages: int

    def profiles(self) -> list[str]:
        """Return the paths of the profiles of those who are followed."""
        return [f"/people/{segment_of(FeedId(feed))}" for feed in self.followed]


def settle(home: Path, messages: int) -> Fixture:
    """Start a peer, fill it, and wait until everything can be shown."""
    folder = home.parent / "corpus"
    generate_corpus(messages, AUTHORS, SEED, folder)
    corpus = folder / "corpus.jsonl.gz"
    lines = gzip.decompress(corpus.read_bytes()).splitlines()
    authors = list(dict.fromkeys(orjson.loads(line)["value"]["author"] for line in lines))
    home.mkdir()
    shutil.copy(folder / "secret", home)
    peer = LichenPeer(home, serving=WITH_WEB).start()
    try:
        peer.load(corpus)
        peer.wait_until_ready(FOLD_S_MAX)
        peer.command("allow-publishing", OVERRIDE_WORDS)
        others = [feed for feed in authors if feed != peer.feed]
        peer.publish_many([encode_follow(feed) for feed in others[:FOLLOWED]])
        peer.wait_until_ready(FOLD_S_MAX)
        edges = peer.call("friends.graph")[peer.feed]
    except BaseException:
        peer.kill()
        raise
    return Fixture(peer, corpus, [feed for feed in others if edges.get(feed) == 1], messages)


def measure(fixture: Fixture, _folder: Path) -> list[Row]:
    """Return the figures of every kind of page."""
    bench = f"pages with {fixture.messages:,} messages, {len(fixture.followed)} feeds followed"
    with Visitor(fixture.peer.open_web()) as visitor:
        return [
            Row(bench, name, _figures(fixture.peer.pid, visits), note)
            for name, visits, note in _plans(fixture, visitor)
        ]


def _plans(fixture: Fixture, visitor: Visitor) -> Iterator[tuple[str, Iterable[Visited], str]]:
    """Yield name, visits and target of each row. A row's visits are made before the next one."""
    profiles = fixture.profiles()
    # This compiles the templates, once for a process.
    yield "first requests after the start", map(visitor.get, ("/", "/activity", profiles[0])), ""
    home: dict[str, Visited] = {}
    yield "home, posts rendered for the first time", _walk(visitor, "/", home), TARGET
    yield "home, posts kept rendered", _again(visitor, list(home)[-PAGES_AGAIN:]), TARGET
    yield "home, newest page", _again(visitor, ["/"]), TARGET
    yield "activity, page by page", _walk(visitor, "/activity", {}), TARGET
    yield "activity, newest page", _again(visitor, ["/activity"]), TARGET
    yield "profiles, for the first time", map(visitor.get, profiles), TARGET
    yield "profiles", _again(visitor, profiles), TARGET
    thread_paths = (path.decode() for page in home.values() for path in _THREAD.findall(page.body))
    yield "threads, for the first time", map(visitor.get, dict.fromkeys(thread_paths)), ""
    for path in OTHERS:
        visitor.get(path)
        yield path, map(visitor.get, [path] * OTHERS_TIMES), ""


def _again(visitor: Visitor, paths: Iterable[str]) -> Iterator[Visited]:
    return map(visitor.get, cycle(paths))


def _walk(visitor: Visitor, path: str, walked: dict[str, Visited]) -> Iterator[Visited]:
    """Yield the pages of a list, from the newest on; each is put into ``walked`` by its path."""
    while True:
        page = walked[path] = visitor.get(path)
        yield page
        older = _OLDER.search(page.body)
        if older is None:
            return
        path = html.unescape(older[1].decode())


def measure_typing(fixture: Fixture, _folder: Path) -> list[Row]:
    """Return the time for each key that is typed into the search field, and into a composer."""
    words = [*ENGLISH[::3], *(script[0] for script in SCRIPTS)]
    questions = [" ".join(pair) for pair in zip(words, reversed(words), strict=True)]
    names = fixture.peer.call("social.names", {"ids": fixture.followed}).values()
    marked = [
        *(f"#{channel}" for channel in CHANNELS),
        ":leaf",
        *(f"@{name[:4]}" for name in names),
    ]
    plans = (("search", "/search", "q", questions), ("@ # :", "/suggest", "typed", marked))
    rows = []
    with Visitor(fixture.peer.open_web()) as visitor:
        visitor.get("/search")
        for name, path, field, texts in plans:
            typed = (beginning for text in texts for beginning in accumulate(text))
            visits = (visitor.post(path, **{field: text}) for text in typed)
            timings = _figures(fixture.peer.pid, visits)
            rows.append(Row("as you type", name, timings, "target: p99_ms <= 50"))
    return rows


def measure_baseline(fixture: Fixture, folder: Path) -> list[Row]:
    """Return home beside ssb-viewer's page for somebody who follows the same people."""
    with Visitor(fixture.peer.open_web()) as visitor:
        visitor.get("/")
        lichen_figures = _figures(fixture.peer.pid, _again(visitor, ["/"]))
    peer = JsPeer("viewer", folder).start()
    try:
        for author in fixture.followed:
            peer.follow(author)
        peer.load(fixture.corpus)
        with Visitor(peer.web) as visitor:
            path = f"/user-feed/{peer.feed}"
            visitor.get(path)  # waits for its indexes
            viewer_figures = _figures(peer.pid, _again(visitor, [path]))
    finally:
        peer.kill()
    lichen_figures["ratio"] = viewer_figures["p50_ms"] / lichen_figures["p50_ms"]
    bench = f"newest page of home with {fixture.messages:,} messages"
    return [
        Row(bench, "lichen", lichen_figures, "target: ratio >= 5"),
        Row(bench, "ssb-viewer", viewer_figures, BASELINE_NOTE),
    ]


def _figures(pid: int, visits: Iterable[Visited]) -> dict[str, float]:
    """Make visits, one after the other, and return what they cost."""
    before = cpu_s(pid)
    pages = []
    end = time.monotonic() + ROW_S_MAX
    for page in islice(visits, REQUESTS_MAX):
        pages.append(page)
        if time.monotonic() > end:
            break
    used_ms = (cpu_s(pid) - before) * 1000
    times = [page.ms for page in pages]
    sizes = [len(page.body) / 1000 for page in pages]
    return {
        "requests": len(pages),
        "p50_ms": statistics.median(times),
        "p99_ms": percentile(times, 0.99),
        "cpu_ms": used_ms / len(pages),
        "p50_kb": statistics.median(sizes),
        "max_kb": max(sizes),
    }
