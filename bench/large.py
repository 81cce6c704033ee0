"""A first sync with a large community, and every main page afterwards: ``make bench-large``.

python bench/large.py                           100,000 and 1,000,000 messages, every setup
python bench/large.py lichen --folder DIR       one setup; DIR keeps the senders for the next run

A newcomer follows the sender, who follows everybody, and the hundred most active people. Home is
requested once a second throughout. The sync has ended when every message is stored, and the peer is
ready when all are verified, decrypted and indexed. ``small`` pins the newcomer to one core and
limits its memory to 512 MB. The exit code is 1 if a target is missed.

A shared machine changes its speed within minutes. So the smaller sync is the mean of one before and
one after the larger, and each page is requested from the two newcomers in turn.
"""

import argparse
import os
import re
import shutil
import statistics
import sys
import tempfile
import time
from collections.abc import Generator, Iterator
from contextlib import closing, contextmanager
from itertools import cycle, islice
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "tests" / "js"))

import community
import figures
import orjson
from figures import Row, percentile
from lichen_peer import LichenPeer
from pages import WITH_WEB
from peers import JsPeer
from scale import IS_SMALL, sized
from sync import make_peer
from visitor import Visitor

import install
from lichen.apps.social.search.view import SearchView
from lichen.feed.identity import encode_secret_file
from lichen.feed.message import FeedId
from lichen.people.abouts import encode_follow
from lichen.program.commands.allow_publishing import OVERRIDE_WORDS

SIZES = sized((100_000, 1_000_000), (600, 800))
SMALL = ("taskset", "--cpu-list", "0", "prlimit", f"--data={512 * 10**6}")
SETUPS = {"lichen": ("lichen", ()), "javascript": ("modern", ()), "small": ("lichen", SMALL)}
"""The kind of the sender, and the command in which the newcomer runs."""
FOLLOWED = 100
LOADED_AT_ONCE = 20_000
WAIT_S_MAX = 1_800
POLL_S = 0.25
HOME_EVERY_S = 1.0
THREADS = 10
"""Home is readable with so many threads; a page has twelve, or fewer if they are long."""
REQUESTS = sized(200, 1)
PAGES = (
    "/",
    "/activity",
    "/private",
    "/groups",
    "/circles",
    "/people",
    "/people?kind=nearby",
    "/channels",
    "/channel/gardening",
    "/gatherings",
    "/market",
    "/git",
    "/bookmarks",
    "/search?q=garden",
    "/network",
    "/status",
)
FOUND = {"a thread": rb'href="(/thread/[^"#?]+)', "a profile": rb'href="(/people/[^"#?/]{40,})"'}
"""Pages that Home links to."""
GROWTH_MAX = {"ready_s": 12.0, "p99_ms": 2.0}
LIMITS = {"memory_mib": 300.0, "readable_s": 10.0, "wal_mib": 256.0}


def main() -> int:
    """Run the chosen setups at both sizes."""
    parser = argparse.ArgumentParser(description="Measure a first sync with a large community.")
    parser.add_argument("names", nargs="*", metavar="NAME", help=", ".join(SETUPS))
    parser.add_argument("--folder", type=Path, help="keeps the senders, which take long to fill")
    parser.add_argument("--sizes", type=int, nargs=2, default=SIZES, metavar="MESSAGES")
    chosen = parser.parse_args()
    if unknown := set(chosen.names) - set(SETUPS):
        parser.error(f"no setup is called {', '.join(sorted(unknown))}")
    install.install_all()
    figures.print_table([figures.machine()])
    targets = [f"{name} <= {most:g}" for name, most in LIMITS.items()]
    targets += [f"growth of {name} <= {most:g}" for name, most in GROWTH_MAX.items()]
    print(f"\ntargets: {', '.join(targets)}")
    missed: list[str] = []
    with tempfile.TemporaryDirectory(prefix="lichen-bench-") as temporary:
        folder = chosen.folder or Path(temporary)
        for name in chosen.names or SETUPS:
            for rows in measure(name, folder, *chosen.sizes):
                figures.print_table(rows)
                missed += [f"{name}, {row.subject}: {row.note}" for row in rows if row.note]
    if IS_SMALL:
        return 0
    print("", *missed or ["All targets are met."], sep="\n")
    return int(bool(missed))


def measure(name: str, folder: Path, smaller: int, larger: int) -> tuple[list[Row], list[Row]]:
    """Return the rows of one setup's syncs, and those of its pages."""
    prepare_sender(SETUPS[name][0], folder / str(larger), larger)
    with synced(name, folder, smaller) as (_, before):
        pass
    with (
        synced(name, folder, larger) as (many, large),
        synced(name, folder, smaller) as (few, after),
    ):
        small = {key: (before[key] + after[key]) / 2 for key in before}
        pages = [_page_row(name, page, *_time_page(page, few, many)) for page in (*PAGES, *FOUND)]
        return _sync_rows(name, small, large), pages


@contextmanager
def synced(name: str, folder: Path, size: int) -> Iterator[tuple[LichenPeer, dict[str, float]]]:
    """Yield a running newcomer after its sync, and the figures of that sync."""
    kind, within = SETUPS[name]
    home, clock = prepare_sender(kind, folder / str(size), size)
    here = folder / str(size) / "newcomer"
    shutil.rmtree(here, ignore_errors=True)
    here.mkdir(mode=0o700)
    (here / "secret").touch(0o600)
    (here / "secret").write_text(encode_secret_file(community.NEWCOMER))
    sender = make_peer(kind, home)
    newcomer = LichenPeer(here, within=within, serving=WITH_WEB)
    try:
        sender.start()
        if within:
            os.sched_setaffinity(sender.pid, {max(os.sched_getaffinity(0))})
        newcomer.start().command("allow-publishing", OVERRIDE_WORDS)
        newcomer.publish_many(
            [*map(encode_follow, [FeedId(sender.feed), *islice(clock, FOLLOWED)])]
        )
        with Visitor(newcomer.open_web()) as visitor:
            total = newcomer.held() + sum(clock.values()) + len(clock)
            sync_figures = _sync(newcomer, sender.address, visitor, total)
        sender.kill()
        yield newcomer, sync_figures
    finally:
        sender.kill()
        newcomer.kill()


def prepare_sender(kind: str, folder: Path, size: int) -> tuple[Path, dict[FeedId, int]]:
    """Return the home of a stopped peer that follows and has everybody, and its clock."""
    home = folder / kind
    done = folder / f"{kind}.json"
    if not done.exists():
        corpus = folder / "corpus" / "corpus.jsonl.gz"
        if not corpus.with_name("corpus.json").exists():
            community.write_community(size, corpus.parent)
        feeds = community.read_feeds(corpus)
        shutil.rmtree(home, ignore_errors=True)
        peer = make_peer(kind, home).start()
        try:
            lines = (line for of_feed in feeds.values() for line in of_feed)
            while some := list(islice(lines, LOADED_AT_ONCE)):
                (folder / f"{kind}.jsonl").write_bytes(b"".join(some))
                peer.load(folder / f"{kind}.jsonl")
            follows = [*map(encode_follow, feeds)]
            if isinstance(peer, JsPeer):
                peer.call("publishMany", follows, timeout_s=WAIT_S_MAX)
            elif isinstance(peer, LichenPeer):
                peer.publish_many(follows)
                peer.wait_until_ready(WAIT_S_MAX)
            peer.stop()
        finally:
            peer.kill()
        done.write_bytes(orjson.dumps({feed: len(lines) for feed, lines in feeds.items()}))
    return home, orjson.loads(done.read_bytes())


def _sync(peer: LichenPeer, address: str, visitor: Visitor, total: int) -> dict[str, float]:
    timings: dict[str, float] = {}
    home_ms: list[float] = []
    wal_bytes = 0
    cpu_before_s = figures.cpu_s(peer.pid)
    with figures.Usage(peer.pid) as usage:
        began = home_at = time.monotonic()
        peer.connect(address)
        while "ready_s" not in timings:
            assert time.monotonic() - began < WAIT_S_MAX, f"{peer.held()} of {total} have arrived"
            time.sleep(POLL_S)
            wal_bytes = max(wal_bytes, sum(file.stat().st_size for file in peer.home.glob("*-wal")))
            if time.monotonic() >= home_at:
                page = visitor.get("/")
                home_at = time.monotonic() + HOME_EVERY_S
                home_ms.append(page.ms)
                if page.body.count(b'<section class="thread">') >= THREADS:
                    timings.setdefault("readable_s", time.monotonic() - began)
            status = peer.call("status")
            if status["messages"] >= total:
                timings.setdefault("stored_s", time.monotonic() - began)
                behind = {view["name"] for view in status["views"] if _is_behind(view)}
                if not status["unaudited"] and behind <= {SearchView.name}:
                    timings.setdefault("but_search_s", time.monotonic() - began)
                    timings.setdefault("but_search_cpu_s", figures.cpu_s(peer.pid) - cpu_before_s)
                if not status["unaudited"] and not behind:
                    timings["ready_s"] = time.monotonic() - began
    return {"messages": total, "readable_s": timings["ready_s"], **timings} | {
        "cpu_s": usage.cpu_s,
        "memory_mib": usage.memory_mib,
        "wal_mib": wal_bytes / 2**20,
        "dirtied_gb": figures.dirtied_bytes(peer.pid) / 1e9,
        "written_gb": figures.written_bytes(peer.pid) / 1e9,
        "home_p50_ms": statistics.median(home_ms),
        "home_p99_ms": percentile(home_ms, 0.99),
    }


def _is_behind(view: dict[str, int]) -> bool:
    return view["folded"] < view["total"]


def _time_page(page: str, few: LichenPeer, many: LichenPeer) -> tuple[list[float], list[float]]:
    """Return a page's times at both peers, after one request that compiles its templates."""
    with closing(_requests(few, page)) as small, closing(_requests(many, page)) as large:
        pairs = [*islice(zip(small, large, strict=True), 1, 1 + REQUESTS)]
    return [ms for ms, _ in pairs], [ms for _, ms in pairs]


def _requests(peer: LichenPeer, page: str) -> Generator[float]:
    with Visitor(peer.open_web()) as visitor:
        paths = [page]
        if page in FOUND:
            paths = [*map(bytes.decode, re.findall(FOUND[page], visitor.get("/").body))]
        for path in cycle(paths):
            yield visitor.get(path).ms


def _sync_rows(name: str, small: dict[str, float], large: dict[str, float]) -> list[Row]:
    bench = f"first sync: {name}"
    growth = {key: figures.ratio(large[key], small[key]) for key in small}
    over = [f"{key} is above {limit:g}" for key, limit in LIMITS.items() if large[key] > limit]
    return [
        Row(bench, "smaller", small),
        Row(bench, "larger", large, "" if IS_SMALL else "; ".join(over)),
        Row(bench, "growth", growth, _judge("ready_s", growth["ready_s"])),
    ]


def _page_row(name: str, page: str, few: list[float], many: list[float]) -> Row:
    before = percentile(few, 0.99)
    after = percentile(many, 0.99)
    timings = {"small_p50_ms": statistics.median(few), "small_p99_ms": before}
    timings |= {"p50_ms": statistics.median(many), "p99_ms": after, "growth": after / before}
    return Row(f"pages: {name}", page, timings, _judge("p99_ms", timings["growth"]))


def _judge(figure: str, growth: float) -> str:
    most = GROWTH_MAX[figure]
    return f"{figure} grows more than {most:g} times" if growth > most and not IS_SMALL else ""


if __name__ == "__main__":
    sys.exit(main())
