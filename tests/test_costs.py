"""Budgets for counts that do not depend on the clock, so that no feature costs a tenth unnoticed.

Each budget is the count of today; a test fails at 5 % more. If a feature is worth its cost, raise
the budget to the count that the failure shows. Calls are those of Lichen's functions and templates.
"""

import asyncio
import gzip
import math
import statistics
import subprocess
import sys
import threading
from base64 import b64encode
from collections import Counter
from collections.abc import Callable, Iterator, Mapping
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any

import apsw
import orjson
import pytest

import lichen
from lichen.apps import all_apps
from lichen.feed.boxes.envelope import box2
from lichen.feed.formats.classic import ClassicFormat
from lichen.feed.message import RawMessage
from lichen.lab.corpus import generate_corpus
from lichen.node.interface.app import views_of
from lichen.node.interface.paths import segment_of
from lichen.node.runtime import limits
from lichen.node.runtime.apps import run_app_work
from lichen.store.schema import Readers, connect
from lichen.store.store import Binding, Store
from lichen.store.views import deferral
from lichen.store.views.engine import FoldEngine

ROOM = 1.05
MESSAGES = 4_000
FOLDING = {"calls": 26.6, "statements": 3.24, "rows": 3.6, "bytes": 238}
"""For each message of a generated log, in all public views."""
PAGES = {
    "home again": {"calls": 9_200, "statements": 26, "rows": 231},
    "/": {"calls": 13_140, "statements": 67, "rows": 245},
    "/activity": {"calls": 13_075, "statements": 58, "rows": 16},
    "/circles": {"calls": 7_200, "statements": 49, "rows": 14},
    "/people": {"calls": 10_420, "statements": 51, "rows": 181},
    "/search?q=garden": {"calls": 13_750, "statements": 74, "rows": 550},
    "a profile": {"calls": 10_460, "statements": 88, "rows": 138},
    "a thread": {"calls": 10_710, "statements": 53, "rows": 57},
}
"""For a page right after a new message; ``home again`` is without one."""
START = {"lichen": 580, "others": 59}
"""The modules of a peer without the web app. ``others`` are not of the standard library."""
COMMANDS = {"status": {"lichen": 108, "others": 67}, "post Hello": {"lichen": 112, "others": 56}}
"""The modules of a command beside a running peer."""
PEER = ("lichen.node.runtime.service", "lichen.gossip.node", "lichen.store.log")
WRITTEN = {"post": 24_648, "chat": 65_848}
"""Bytes for one received message while no page is open: public, and in a private circle."""
LISTING_MODULES = (
    sys.executable,
    "-c",
    (
        "import atexit, sys; before = {*sys.modules}; from lichen.cli.main import main;"
        "atexit.register(lambda: print(*{*sys.modules} - before)); main()"
    ),
)
SOURCE = str(Path(lichen.__file__).parent)


class Counts(Counter[str]):
    """Counts calls in every thread that starts from now on, and the work of some connections."""

    def note_call(self, frame: Any, event: str, _argument: object) -> None:
        if event == "call" and frame.f_code.co_filename.startswith(SOURCE):
            self["calls"] += 1

    def watch(self, db: apsw.Connection) -> apsw.Connection:
        db.exec_trace = lambda *_: self.update(["statements"]) or True
        db.row_trace = lambda _cursor, row: self.update(["rows"]) or row
        return db


@contextmanager
def counting() -> Iterator[Counts]:
    counts = Counts()
    threading.setprofile(counts.note_call)
    sys.setprofile(counts.note_call)
    try:
        yield counts
    finally:
        sys.setprofile(None)
        threading.setprofile(None)


def excess(costs: Mapping[str, float], budget: Mapping[str, float]) -> dict[str, float]:
    assert all(costs[name] > 0 for name in budget), "something is not counted"
    return {name: round(costs[name], 2) for name in budget if costs[name] > budget[name] * ROOM}


@pytest.fixture(scope="module")
def messages(tmp_path_factory: pytest.TempPathFactory) -> list[Any]:
    folder = tmp_path_factory.mktemp("corpus")
    generate_corpus(MESSAGES, 40, 1, folder)
    with gzip.open(folder / "corpus.jsonl.gz") as lines:
        texts = [line[70 : line.rindex(b',"timestamp":')] for line in lines]
    return [*map(ClassicFormat().parse, texts)]


def fold_all(engine: FoldEngine) -> None:
    while engine.fold_slice((), is_held=False) is not None:
        pass


def test_folding(messages: list[RawMessage], tmp_path: Path) -> None:
    formats = {"classic": ClassicFormat()}
    views = views_of(all_apps())
    with closing(
        Store.open(tmp_path, binding=Binding(b"n" * 32), formats=formats, views=())
    ) as store:
        store.ingest(messages).result(60)
        # Tables that a process builds once would else count only if no earlier test has built them.
        with closing(FoldEngine(tmp_path / "first.db", store.log, views, print)) as engine:
            fold_all(engine)
        with closing(FoldEngine(tmp_path / "counted.db", store.log, views, print)) as engine:
            db = engine._db
            rows = db.total_changes()
            pages = db.pragma("page_count")
            with counting() as counts:
                counts.watch(db)
                fold_all(engine)
            counts["rows"] = db.total_changes() - rows
            counts["bytes"] = (db.pragma("page_count") - pages) * db.pragma("page_size")
    assert excess({name: count / MESSAGES for name, count in counts.items()}, FOLDING) == {}


def test_pages(
    visit: Callable[[Any], None],
    messages: list[RawMessage],
    writer: Any,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    costs: dict[str, Counter[str]] = {}

    async def measure(site: Any, path: str, news: Any = None) -> Counter[str]:
        """Return the lowest counts of a few requests, since timers run meanwhile."""
        tries = []
        for _ in range(3):
            if news is not None:
                news.write(type="pub")
                await site.receive(news)
            counts.clear()
            assert (await site.get(path)).status_code == 200
            tries.append(Counter(counts))
        return tries[0] & tries[1] & tries[2]

    async def scene(site: Any) -> None:
        store = site.service.store
        anna = writer(1)
        site.service.shell.ingested(await asyncio.wrap_future(store.ingest(messages)), None)
        for feed in sorted(store.log.clock())[:20]:
            await site.call("publish", {"type": "contact", "contact": feed, "following": True})
        root = anna.write(type="post", text="Ferns", mentions=[{"link": site.own}])
        for number in range(20):
            anna.write(type="post", text=f"Fern {number}", root=root)
        await site.call("publish", {"type": "contact", "contact": anna.id, "following": True})
        paths = {
            "a profile": f"/people/{segment_of(messages[0].author)}",
            "a thread": f"/thread/{segment_of(root)}",
        }
        for name in list(PAGES)[1:]:
            costs[name] = await measure(site, paths.get(name, name), anna)
        costs["home again"] = await measure(site, "/")

    opening = Readers._open
    monkeypatch.setattr(Readers, "_open", lambda readers: counts.watch(opening(readers)))
    with counting() as counts:
        visit(scene)
    over = {name: excess(costs[name], budget) for name, budget in PAGES.items()}
    assert {name: overrun for name, overrun in over.items() if overrun} == {}


def test_a_query_is_compiled_once() -> None:
    actions: list[int] = []
    with closing(connect(":memory:")) as db:
        db.authorizer = lambda action, *_: actions.append(action) or apsw.SQLITE_OK
        for limit in range(1, 10):
            db.execute("SELECT name FROM sqlite_schema LIMIT ?", (limit,)).fetchall()
    assert actions.count(apsw.SQLITE_SELECT) == 1


def wal_bytes(directory: Path) -> int:
    """Return the bytes written to the databases, as long as no checkpoint was due."""
    return sum(file.stat().st_size for file in directory.glob("*-wal"))


def sealed(content: dict[str, str], author: Any, group: Any) -> str:
    """Encrypt a content for a group, as an author's next message."""
    plain = orjson.dumps({**content, "recps": [group.id]})
    previous = author.messages[-1].key
    box = box2(plain, author.id, previous, [group.recipient], message_key=b"k" * 32)
    return f"{b64encode(box).decode()}.box2"


def test_bytes_written(
    visit: Callable[[Any], None], writer: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(deferral, "READING_S", 0)
    written = {}
    anna = writer(1)

    # The clock is stepped below, which must not be taken for a stall.
    monkeypatch.setattr(limits, "BEAT_LATE_S", math.inf)

    async def measure(site: Any, content: Callable[[], Any]) -> float:
        """Return the median for messages a minute apart, so that periodic work counts."""
        loop = asyncio.get_running_loop()
        store = site.service.store
        sizes = []
        for _ in range(7):
            before = wal_bytes(store.directory)
            anna.write(content())
            await site.receive_unfolded(anna)
            while any(view.behind for view in store.views.progress()):  # noqa: ASYNC110 (no event)
                await asyncio.sleep(0.002)
            await site.service.candidates.scan()
            for _ in range(3):
                loop.time = lambda earlier=loop.time: earlier() + 20
                await asyncio.sleep(0.01)
            sizes.append(wal_bytes(store.directory) - before)
        return statistics.median(sizes)

    async def scene(site: Any) -> None:
        await site.call("circles.create", {"name": "Street", "private": True, "people": [anna.id]})
        (joined,) = site.service.groups.memberships.joined().values()
        post = {"type": "post", "text": "The ferns are up", "channel": "garden"}
        async with run_app_work(site.service):
            written["post"] = await measure(site, lambda: post)
            written["chat"] = await measure(site, lambda: sealed(post, anna, joined.group))
        assert (await site.call("social.search", {"query": "ferns is:private"}))["count"] == 7

    visit(scene)
    assert excess(written, WRITTEN) == {}


@contextmanager
def running_peer(home: Path) -> Iterator[Any]:
    options = f"--host 127.0.0.1 --port 0 --no-lan --no-pubs --no-web --json --home {home}"
    command = [*LISTING_MODULES, "start", *options.split()]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as peer:
        try:
            assert "started" in peer.stdout.readline()
            yield peer
        finally:
            peer.kill()


def count_modules(names: list[str]) -> dict[str, int]:
    packages = [name.partition(".")[0] for name in names]
    others = [name for name in packages if name not in {"lichen", *sys.stdlib_module_names}]
    return {"lichen": packages.count("lichen"), "others": len(others)}


@pytest.mark.unix("stops the peer with a signal")
def test_modules_of_commands(tmp_path: Path) -> None:
    over = {}
    with running_peer(tmp_path):
        for command_line, budget in COMMANDS.items():
            command = [*LISTING_MODULES, *command_line.split(), "--home", str(tmp_path)]
            names = subprocess.check_output(command, text=True).splitlines()[-1].split()
            assert not {*names} & {*PEER}, command_line
            over[command_line] = excess(count_modules(names), budget)
    assert over == {command_line: {} for command_line in COMMANDS}


@pytest.mark.unix("stops the peer with a signal")
def test_modules_at_the_start(tmp_path: Path) -> None:
    with running_peer(tmp_path) as peer:
        peer.terminate()
        names = peer.stdout.readlines()[-1].split()
    assert {*PEER} <= {*names}
    assert excess(count_modules(names), START) == {}
