"""An extra file of views, whose rows are decrypted messages that arrive with a delay."""

import json
import time
from base64 import b64decode, b64encode
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import Future
from itertools import count
from pathlib import Path
from typing import Any

import apsw
import msgspec
import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st
from sizes import sized

from lichen.feed.intervals import Interval
from lichen.store.errors import DAMAGED, StoreClosed, StoreReadFailed
from lichen.store.log import Log, LogWriter
from lichen.store.store import Store
from lichen.store.views import FoldRow, View, base_views
from lichen.store.views import order as order_module
from lichen.store.views.base import IndexView
from lichen.store.views.coordinator import FoldCoordinator
from lichen.store.views.engine import FoldEngine
from lichen.store.views.rows import ViewsFile, decode_row, log_rows

pytestmark = pytest.mark.slow


MakeAuthor = Callable[[int], Any]
OpenStore = Callable[..., Store]
FILE = "boxes.db"
KEYS = 3
OPENED = ("opened", "texts")


class Opened(IndexView):
    name = "opened"


class Texts:
    """Keeps the texts of posts, and cannot take any out again."""

    name = "texts"
    version = 1
    schema = "CREATE TABLE texts(received_no INTEGER PRIMARY KEY, text TEXT)"
    types = frozenset({"post"})

    def fold(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> None:
        for row in rows:
            assert isinstance(row.content, dict)
            text = row.content["text"]
            db.execute("INSERT OR IGNORE INTO texts VALUES(?,?)", (row.received_no, text))
            if "bad" in str(text):
                raise ValueError(text)


class Boxes:
    """Opens boxes on demand, with the keys that it had when the rows were requested."""

    def __init__(self, *keys: int) -> None:
        self.keys = frozenset(keys)
        self.asked: deque[tuple[Future[list[FoldRow]], list[FoldRow]]] = deque()

    def __call__(
        self, log: Log, interval: Interval, types: Sequence[str] | None, _skipped: object = ()
    ) -> Future[list[FoldRow]]:
        rows: Future[list[FoldRow]] = Future()
        self.asked.append((rows, opened(log, interval, self.keys)))
        return rows

    def answer(self) -> bool:
        """Answer everything that was asked; return whether there was anything."""
        has_asked = bool(self.asked)
        while self.asked:
            future, rows = self.asked.popleft()
            if future.set_running_or_notify_cancel():
                future.set_result(rows)
        return has_asked

    def answer_until(self, future: Future[None]) -> None:
        give_up = time.monotonic() + 20
        while not future.done():
            assert time.monotonic() < give_up, "rows are not asked for, or not taken"
            self.answer()
            time.sleep(0.001)
        future.result(0)


def box(key: int, **content: object) -> str:
    return b64encode(json.dumps([key, content]).encode()).decode() + ".box"


def opened(log: Log, interval: Interval, keys: frozenset[int]) -> list[FoldRow]:
    rows = []
    for row in map(decode_row, log.between(*interval)):
        if isinstance(row.content, str):
            key, content = json.loads(b64decode(row.content.removesuffix(".box")))
            if key in keys:
                rows.append(msgspec.structs.replace(row, content=content, type=content["type"]))
    return rows


def extra_files(source: Any, *views: View) -> dict[str, object]:
    return {"extra_files": [ViewsFile(FILE, views or (Opened(), Texts()), source)]}


def talk(author: MakeAuthor) -> list[Any]:
    """Public and private messages of two people, by turns."""
    ada = author(1)
    bob = author(2)
    sent: list[Any] = []
    for number in range(30):
        sent += ada.write({"type": "post", "text": f"{number}", "root": ada.id})
        kind = "post" if number % 3 else "about"
        sent += bob.write_private(box(number % KEYS, type=kind, text=f"{number}", about=ada.id))
    return sent


# A peer without threads, whose files are left in any state


class Peer:
    """Both files of views over one log, folded by turns."""

    def __init__(self, directory: Path, log: Log) -> None:
        self.directory = directory
        self.log = log
        self.boxes = Boxes(0)
        self.waiting: list[Future[None]] = []
        self.open()

    def open(self) -> None:
        self.boxes.asked.clear()
        self.waiting.clear()
        first = FoldEngine(self.directory / "views.db", self.log, base_views(), str)
        self.folding = FoldCoordinator(lambda: first, self._do, self._do, lambda: None)
        file = ViewsFile(FILE, (Opened(), Texts()), self.boxes)
        self.engines = (first, self.folding.open(self.directory, file, self.log, str, repr))

    def _do(self, job: Callable[[], None]) -> Future[None]:
        job()
        return Future()

    def die(self) -> None:
        """End without writing what is folded, and begin again with what is on the disk."""
        for engine in self.engines:
            engine.readers.close()
            engine._db.close(True)
        self.open()

    def learn(self, key: int) -> None:
        """Get a key; the messages that it opens were there long ago."""
        self.boxes.keys |= {key}
        self.folding.read_again(FILE, range(2 + 2 * key, self.log.last_no + 1, 2 * KEYS))

    def want(self, first: int, length: int, name: str) -> None:
        interval = (first, min(first + length, self.log.last_no))
        self.waiting.append(self.folding.wait_for([name], interval))

    def finish(self) -> None:
        """Fold everything. Instead of waiting until a commit is due, age the transactions."""
        self.want(1, self.log.last_no, "index")  # or it would defer the last messages
        while (pause_s := self.folding.fold()) is not None or self.boxes.answer():
            for engine in self.engines:
                engine._commit_at -= pause_s or 0

    def tables(self) -> list[dict[str, list[Any]]]:
        return [
            {
                name: sorted(engine._db.execute(f"SELECT * FROM {name}").fetchall())
                for name in ("message_types", "messages", "links", *more)
            }
            for engine, more in zip(self.engines, (("contacts",), ("texts",)), strict=True)
        ]


def folded_at_once(log: Log, keys: frozenset[int]) -> list[dict[str, list[Any]]]:
    every = (1, log.last_no)
    tables_by_file = []
    for views, rows in (
        (base_views(), log_rows(log, every, None).result()),
        ([Opened(), Texts()], opened(log, every, keys)),
    ):
        with apsw.Connection(":memory:") as db:
            for view in views:
                db.execute(view.schema)
                types = getattr(view, "types", None)
                view.fold(db, [row for row in rows if types is None or row.type in types])
            names = db.execute("SELECT name FROM sqlite_schema WHERE type = 'table'").fetchall()
            names.append(("messages",))
            tables_by_file.append(
                {name: sorted(db.execute(f"SELECT * FROM {name}").fetchall()) for (name,) in names}
            )
    return tables_by_file


@pytest.fixture(scope="module")
def log(
    tmp_path_factory: pytest.TempPathFactory, open_store_in: Any, author: MakeAuthor
) -> Iterator[Log]:
    with open_store_in() as store:
        store.ingest(talk(author)).result(10)
        yield store.log


@pytest.fixture(scope="module")
def new_folder(tmp_path_factory: pytest.TempPathFactory) -> Callable[[], Path]:
    return lambda: tmp_path_factory.mktemp("views")


events = st.one_of(
    st.builds(lambda times: lambda peer: [peer.folding.fold() for _ in range(times)],
              st.integers(1, 9)),
    st.just(lambda peer: peer.boxes.answer()),
    st.just(Peer.die),
    st.builds(lambda key: lambda peer: peer.learn(key), st.integers(0, KEYS - 1)),
    st.builds(lambda first, length, name: lambda peer: peer.want(first, length, name),
              st.integers(1, 60), st.integers(0, 20), st.sampled_from(["index", "texts"])),
    st.builds(lambda name: lambda peer: peer.folding.rebuild([name]),
              st.sampled_from(["index", "texts", "opened"])),
    st.builds(lambda which: lambda peer: setattr(peer.engines[which], "damage", DAMAGED),
              st.integers(0, 1)),
)  # fmt: skip


@settings(deadline=None, max_examples=sized(20, 60))
@given(happened=st.lists(events, max_size=25))
@example(happened=[lambda peer: peer.folding.fold(), lambda peer: peer.learn(1)])
def test_files_end_alike_in_any_order(
    happened: list[Callable[[Peer], object]], log: Log, new_folder: Callable[[], Path]
) -> None:
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(order_module, "STRETCH_ROWS", 8)
        patch.setattr(order_module, "SLICE_ROWS", 3)
        patch.setattr("lichen.store.views.deferral.DEFERRED_MAX", 5)
        patch.setattr(order_module, "SCAN_ROWS", 5)
        peer = Peer(new_folder(), log)
        for event in happened:
            event(peer)
        peer.finish()
        assert peer.tables() == folded_at_once(log, peer.boxes.keys)
        assert all(future.done() for future in peer.waiting)
        assert not peer.folding.is_behind()
        for engine in peer.engines:
            engine.close()


# The store


def test_rows_come_late_and_keys_later(open_store: OpenStore, author: MakeAuthor) -> None:
    boxes = Boxes(0)
    store = open_store(**extra_files(boxes))
    store.ingest(talk(author)).result(10)
    store.wait_folded("index").result(10)
    opened_views = store.extra_views[FILE]
    every = store.wait_folded(*OPENED)
    assert not every.done()
    store.wait_folded().result(10)
    store.wait_newest().result(10)
    assert store.views.behind() is None, "nobody waits for boxes who does not say so"
    assert store.views.behind(*OPENED) == opened_views.behind() is not None
    boxes.answer_until(every)
    assert store.views.behind(*OPENED) is None
    assert opened_views.read("SELECT count(*) FROM messages") == [(10,)]

    boxes.keys |= {1}
    bob = author(2).id
    numbers = store.log.numbers_of(bob, after=20, before=61, limit=60, newest_first=False)
    store.read_again(FILE, numbers).result(10)
    behind = opened_views.behind()
    assert behind is not None
    assert behind.messages == 60
    assert opened_views.read("SELECT count(*) FROM messages") == [(10,)], "shown meanwhile"
    boxes.answer_until(store.wait_folded("opened", "texts"))
    assert opened_views.read("SELECT count(*) FROM messages") == [(20,)]


def test_reading_again_first_flushes_the_log_and_tells_readers(
    open_store: OpenStore, author: MakeAuthor, monkeypatch: pytest.MonkeyPatch
) -> None:
    boxes = Boxes(0)
    steps = []
    store = open_store(**extra_files(boxes))
    store.ingest(talk(author)).result(10)
    boxes.answer_until(store.wait_folded(*OPENED))
    views = store.extra_views[FILE]
    monkeypatch.setattr(LogWriter, "flush", lambda _self: steps.append("flushed"))

    def note(_db: apsw.Connection) -> None:
        steps.append((views.rewinds("opened"), views.shows("opened", store.log.last_no)))

    store.read_again(FILE, [store.log.last_no], note).result(10)
    assert steps == ["flushed", (1, False)]


def test_rows_asked_for_before_a_cut_are_not_taken(
    open_store: OpenStore, author: MakeAuthor
) -> None:
    boxes = Boxes(*range(KEYS))
    store = open_store(**extra_files(boxes))
    store.ingest(talk(author)).result(10)
    store.wait_folded("index").result(10)
    store._submit(lambda: None).result(10)
    assert boxes.asked

    def cut() -> None:
        store._folding.forget([58, 60])
        store._log_writer._db.execute("DELETE FROM messages WHERE received_no IN (58, 60)")

    store._submit(cut).result(10)
    boxes.answer_until(store.wait_folded(*OPENED))
    assert store.extra_views[FILE].read("SELECT max(received_no), count(*) FROM texts") == [
        (54, 18)
    ]
    store._submit(lambda: store._folding.forget([50])).result(10)
    assert store.views.read("SELECT 1 FROM messages WHERE received_no = 50") == []
    assert store.extra_views[FILE].read("SELECT 1 FROM messages WHERE received_no = 50") == []
    assert store.extra_views[FILE].read("SELECT 1 FROM texts") == [], "rebuilt without it"


def test_nothing_private_leaves_its_file(
    open_store: OpenStore, author: MakeAuthor, tmp_path: Path
) -> None:
    notices: list[str] = []
    store = open_store(
        on_notice=notices.append, directory=tmp_path, **extra_files(boxes := Boxes(0))
    )
    ada = author(1)
    for text in ("quiet words", "bad words"):
        store.ingest(ada.write_private(box(0, type="post", text=text))).result(10)
    store.ingest(author(2).write({"type": "post", "text": "loud words"})).result(10)
    boxes.answer_until(store.wait_folded(*OPENED))
    views = store.extra_views[FILE]
    assert views.read("SELECT text FROM texts") == [("quiet words",)]
    assert views.read("SELECT * FROM view_faults") == [("texts", 2, "ValueError")]
    assert views.read("PRAGMA temp_store") == [(2,)], "in memory"
    assert len(notices) == 1
    assert "words" not in notices[0]
    store.close()
    holding = {path.name for path in tmp_path.rglob("*.db*") if b"quiet words" in path.read_bytes()}
    assert holding == {FILE}


def test_source_that_fails_is_reported_to_those_who_wait_for_it(
    open_store: OpenStore, author: MakeAuthor
) -> None:
    tries = count()

    def fail(_log: Log, _interval: Interval, *_: object) -> Future[list[FoldRow]]:
        next(tries)
        rows: Future[list[FoldRow]] = Future()
        rows.set_exception(StoreReadFailed(DAMAGED))
        return rows

    notices: list[str] = []
    store = open_store(on_notice=notices.append, **extra_files(fail))
    store.ingest(author(1).posts(2_000)).result(10)
    public = store.wait_folded("index")
    with pytest.raises(StoreReadFailed):
        store.wait_folded("opened").result(10)
    public.result(10)
    assert len(notices) == next(tries) <= 4, "tried again for those who wait, not at each slice"


def test_waiters_are_notified_when_the_store_closes(
    open_store: OpenStore, author: MakeAuthor
) -> None:
    boxes = Boxes(0)
    store = open_store(**extra_files(boxes))
    store.ingest(author(1).posts(1)).result(10)
    waiting = store.wait_folded(*OPENED)
    store.close()
    assert isinstance(waiting.exception(0), StoreClosed)
    boxes.answer()


def test_nearest_people_come_first_in_extra_files(
    open_store: OpenStore, author: MakeAuthor, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(order_module, "STRETCH_ROWS", 10)
    monkeypatch.setattr(order_module, "SLICE_ROWS", 10)
    monkeypatch.setattr("lichen.store.views.deferral.DEFERRED_MAX", 5)
    me = author(1)
    friend = author(2)
    stranger = author(3)
    intervals: list[Interval] = []

    def note(
        log: Log, interval: Interval, types: Sequence[str] | None, _skipped: object
    ) -> Future[list[FoldRow]]:
        intervals.append(interval)
        return log_rows(log, interval, types)

    store = open_store(**extra_files(note, Opened()))
    store.hold_folding()
    store.bind_own(me.id)
    follow = {"type": "contact", "contact": friend.id, "following": True}
    for batch in (stranger.posts(10), friend.posts(10), me.posts(9) + me.write(follow)):
        store.ingest(batch).result(10)
    store.ingest(stranger.posts(20)).result(10)
    store.contacts()
    store.hold_folding(False)
    store.wait_folded("opened").result(10)
    assert intervals == [(21, 30), (11, 20), (41, 50), (31, 40), (1, 10)]
