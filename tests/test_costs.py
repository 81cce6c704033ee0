"""Budgets for counts that do not depend on the clock, so that no feature costs a tenth unnoticed.

Each budget is the count of today; a test fails at 5 % more. If a feature is worth its cost, raise
the budget to the count that the failure shows. Calls are those of Lichen's functions and templates.
"""

import asyncio
import gzip
import subprocess
import sys
import threading
from collections import Counter
from collections.abc import Callable, Iterator, Mapping
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any

import apsw
import pytest

import lichen
from lichen.apps import all_apps
from lichen.feed.formats.classic import ClassicFormat
from lichen.feed.message import RawMessage
from lichen.lab.corpus import generate_corpus
from lichen.node.interface.app import views_of
from lichen.node.interface.paths import segment_of
from lichen.store.schema import Readers, connect
from lichen.store.store import Binding, Store
from lichen.store.views.engine import FoldEngine

ROOM = 1.05
MESSAGES = 4_000
FOLDING = {"calls": 30.3, "statements": 3.24, "rows": 3.6, "bytes": 238}
"""For each message of a generated log, in all public views."""
PAGES = {
    "home again": {"calls": 7_780, "statements": 26, "rows": 231},
    "/": {"calls": 11_180, "statements": 66, "rows": 245},
    "/activity": {"calls": 10_840, "statements": 57, "rows": 16},
    "/circles": {"calls": 6_090, "statements": 49, "rows": 14},
    "/people": {"calls": 8_850, "statements": 49, "rows": 181},
    "/search?q=garden": {"calls": 9_350, "statements": 55, "rows": 410},
    "a profile": {"calls": 9_390, "statements": 88, "rows": 138},
    "a thread": {"calls": 9_500, "statements": 49, "rows": 57},
}
"""For a page right after a new message; ``home again`` is without one."""
START = {"lichen": 461, "others": 59}
"""The modules of a peer without the web app. ``others`` are not of the standard library."""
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


def excess(found: Mapping[str, float], budget: Mapping[str, float]) -> dict[str, float]:
    assert all(found[name] > 0 for name in budget), "something is not counted"
    return {name: round(found[name], 2) for name in budget if found[name] > budget[name] * ROOM}


@pytest.fixture(scope="module")
def messages(tmp_path_factory: pytest.TempPathFactory) -> list[Any]:
    folder = tmp_path_factory.mktemp("corpus")
    generate_corpus(MESSAGES, 40, 1, folder)
    with gzip.open(folder / "corpus.jsonl.gz") as lines:
        texts = [line[70 : line.rindex(b',"timestamp":')] for line in lines]
    return [*map(ClassicFormat().parse, texts)]


def test_folding(messages: list[RawMessage], tmp_path: Path) -> None:
    formats, views = {"classic": ClassicFormat()}, views_of(all_apps())
    with closing(
        Store.open(tmp_path, binding=Binding(b"n" * 32), formats=formats, views=())
    ) as store:
        store.ingest(messages).result(60)
        with closing(FoldEngine(tmp_path / "counted.db", store.log, views, print)) as engine:
            db = engine._db
            rows, pages = db.total_changes(), db.pragma("page_count")
            with counting() as counts:
                counts.watch(db)
                while engine.fold_slice((), is_held=False) is not None:
                    pass
            counts["rows"] = db.total_changes() - rows
            counts["bytes"] = (db.pragma("page_count") - pages) * db.pragma("page_size")
    assert excess({name: count / MESSAGES for name, count in counts.items()}, FOLDING) == {}


def test_pages(
    visit: Callable[[Any], None],
    messages: list[RawMessage],
    writer: Any,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    found: dict[str, Counter[str]] = {}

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
        store, anna = site.service.store, writer(1)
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
            found[name] = await measure(site, paths.get(name, name), anna)
        found["home again"] = await measure(site, "/")

    opening = Readers._open
    monkeypatch.setattr(Readers, "_open", lambda readers: counts.watch(opening(readers)))
    with counting() as counts:
        visit(scene)
    over = {name: excess(found[name], budget) for name, budget in PAGES.items()}
    assert {name: each for name, each in over.items() if each} == {}


def test_a_query_is_compiled_once() -> None:
    actions: list[int] = []
    with closing(connect(":memory:")) as db:
        db.authorizer = lambda action, *_: actions.append(action) or apsw.SQLITE_OK
        for limit in range(1, 10):
            db.execute("SELECT name FROM sqlite_schema LIMIT ?", (limit,)).fetchall()
    assert actions.count(apsw.SQLITE_SELECT) == 1


@pytest.mark.unix("stops the peer with a signal")
def test_modules_at_the_start(tmp_path: Path) -> None:
    program = (
        "import atexit, sys; before = {*sys.modules}; from lichen.cli.main import main;"
        "atexit.register(lambda: print(*{*sys.modules} - before)); main()"
    )
    options = f"--host 127.0.0.1 --port 0 --no-lan --no-pubs --no-web --json --home {tmp_path}"
    command = [sys.executable, "-c", program, "start", *options.split()]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as peer:
        assert peer.stdout is not None
        assert "started" in peer.stdout.readline()
        peer.terminate()
        packages = [name.partition(".")[0] for name in peer.stdout.readlines()[-1].split()]
    others = [name for name in packages if name not in {"lichen", *sys.stdlib_module_names}]
    assert excess({"lichen": packages.count("lichen"), "others": len(others)}, START) == {}
