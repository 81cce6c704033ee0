"""Budgets for the work of the databases, so that no feature costs a tenth more unnoticed.

Each budget is the count of today; a test fails at 5 % more. If a feature is worth its cost, raise
the budget to the count that the failure shows. No count depends on the clock.
"""

import asyncio
import gzip
import math
import statistics
from base64 import b64encode
from collections import Counter
from collections.abc import Callable, Mapping
from contextlib import closing
from pathlib import Path
from typing import Any

import apsw
import orjson
import pytest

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

pytestmark = pytest.mark.slow


ROOM = 1.05
MESSAGES = 4_000
FOLDING = {"statements": 3.24, "rows": 3.6, "bytes": 238}
"""For each message of a generated log, in all public views."""
PAGES = {
    "home again": {"statements": 26, "rows": 231},
    "/": {"statements": 67, "rows": 245},
    "/activity": {"statements": 58, "rows": 16},
    "/circles": {"statements": 49, "rows": 14},
    "/people": {"statements": 51, "rows": 181},
    "/search?q=garden": {"statements": 74, "rows": 550},
    "a profile": {"statements": 88, "rows": 138},
    "a thread": {"statements": 53, "rows": 57},
}
"""For a page right after a new message; ``home again`` is without one."""
WRITTEN = {"post": 24_648, "chat": 65_848}
"""Bytes for one received message while no page is open: public, and in a private circle."""


class Counts(Counter[str]):
    """Counts the statements and rows of some connections."""

    def watch(self, db: apsw.Connection) -> apsw.Connection:
        db.exec_trace = lambda *_: self.update(["statements"]) or True
        db.row_trace = lambda _cursor, row: self.update(["rows"]) or row
        return db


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


def test_folding(messages: list[RawMessage], tmp_path: Path) -> None:
    formats = {"classic": ClassicFormat()}
    views = views_of(all_apps())
    with closing(
        Store.open(tmp_path, binding=Binding(b"n" * 32), formats=formats, views=())
    ) as store:
        store.ingest(messages).result(60)
        with closing(FoldEngine(tmp_path / "counted.db", store.log, views, print)) as engine:
            db = engine._db
            rows = db.total_changes()
            pages = db.pragma("page_count")
            counts = Counts()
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
    costs: dict[str, Counter[str]] = {}
    counts = Counts()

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
