"""Views that fold only when they are read or after all others, and progress that is not written."""

import shutil
import threading
from collections.abc import Callable, Sequence
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import apsw
import pytest

from lichen.store.store import Store
from lichen.store.views import FoldRow, coordinator, deferral, engine
from lichen.store.views.cursors import ViewProgress
from lichen.store.views.queries import Views

MakeAuthor = Callable[[int], Any]
OpenStore = Callable[..., Store]


class Numbers:
    """A view that lists the messages it was given."""

    version = 1

    def __init__(self, name: str, **options: object) -> None:
        self.name = name
        self.schema = f"CREATE TABLE {name}(received_no INTEGER PRIMARY KEY)"
        self.given: list[int] = []
        self.has_begun = threading.Event()
        vars(self).update(options)

    def fold(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> None:
        self.given += [row.received_no for row in rows]
        self.has_begun.set()
        db.executemany(f"REPLACE INTO {self.name} VALUES(?)", [(row.received_no,) for row in rows])


def receive(store: Store, messages: Any, *, verifies_all: bool = True) -> None:
    """Store messages, and let the writer fold all that it folds without being asked."""

    def fold() -> None:
        while store._writer._fold() is not None:
            pass

    store.ingest(messages, verifies_all=verifies_all).result(10)
    store._submit(fold).result(10)


def written(store: Store) -> int:
    return (store.directory / "views.db-wal").stat().st_size


@pytest.fixture
def lazy(monkeypatch: pytest.MonkeyPatch) -> Numbers:
    monkeypatch.setattr(coordinator, "CATCH_UP_S_MAX", 20)
    return Numbers("lazy", is_deferrable=True)


@pytest.mark.parametrize(
    "is_current",
    [
        lambda views: views.read('select count(*) from main."LAZY"') == [(3,)],
        lambda views: views.folded("lazy") == ((1, 3),),
        lambda views: views.shows("lazy", 3),
        lambda views: views.changes("lazy") > 1,
    ],
    ids=["read", "folded", "shows", "changes"],
)
def test_a_reader_cannot_tell_that_messages_were_deferred(
    open_store: OpenStore, author: MakeAuthor, lazy: Numbers, is_current: Callable[[Views], bool]
) -> None:
    other = Numbers("other", is_deferrable=True)
    store = open_store(views=[lazy, other, Numbers("eager")])
    receive(store, author(1).posts(3))
    assert store.views.read("SELECT count(*) FROM eager") == [(3,)]
    assert store.views.behind() is None
    assert lazy.given == []
    assert is_current(store.views)
    assert (lazy.given, other.given) == ([1, 2, 3], [])


def test_deferred_messages_are_folded_together_and_before_closing(
    open_store: OpenStore, author: MakeAuthor, lazy: Numbers
) -> None:
    store = open_store(views=[lazy, Numbers("votes", types={"vote"})])
    anna = author(1)
    before = written(store)
    for _ in range(deferral.DEFERRED_MAX - 1):
        receive(store, anna.posts(1))
    assert written(store) == before
    for _ in range(2):
        receive(store, anna.posts(1))
    assert len(lazy.given) == deferral.DEFERRED_MAX
    store.close()
    assert len(lazy.given) == deferral.DEFERRED_MAX + 1


def test_a_view_that_was_just_read_defers_nothing(
    open_store: OpenStore, author: MakeAuthor, lazy: Numbers, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(deferral, "READING_S", 1e6)
    store = open_store(views=[lazy])
    anna = author(1)
    receive(store, anna.posts(1))
    store.views.folded("lazy")
    receive(store, anna.posts(1))
    assert lazy.given == [1, 2]


def test_a_reader_whom_the_writer_keeps_waiting_learns_that_the_view_is_behind(
    open_store: OpenStore, author: MakeAuthor, lazy: Numbers, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(coordinator, "CATCH_UP_S_MAX", 0.01)
    store = open_store(views=[lazy])
    turns = threading.Barrier(2, timeout=10)
    receive(store, author(1).posts(3))
    store._submit(lambda: [turns.wait(), turns.wait()])
    turns.wait()
    assert not store.views.shows("lazy", 3)
    assert store.views.behind().messages == 3
    turns.wait()
    assert lazy.has_begun.wait(10)


def test_a_disk_that_refuses_deferred_rows_is_reported_until_it_takes_them(
    open_store: OpenStore, author: MakeAuthor, lazy: Numbers
) -> None:
    store = open_store(views=[lazy, Numbers("other", is_deferrable=True)])
    receive(store, author(1).posts(3))
    store._submit(lambda: store._engine._db.pragma("query_only", True)).result(10)
    store.wait_newest("lazy")
    store._submit(lambda: None).result(10)
    assert store.trouble is not None
    assert store.views.behind("other").messages == 3
    store._submit(lambda: store._engine._db.pragma("query_only", False)).result(10)
    store.wait_folded().result(10)
    assert store.trouble is None


@pytest.mark.parametrize(
    ("first", "last", "expected"),
    [(1_200, 30_000, (1_200, False)), (1, 30_000, (30_000, True)), (2, 2, (2, False))],
)
def test_the_backlog_of_the_last_view_is_never_given_as_that_of_the_others(
    open_store: OpenStore, first: int, last: int, expected: tuple[int, bool]
) -> None:
    store = open_store(views=[Numbers("first"), Numbers("last", is_last=True)])
    rows = [ViewProgress("first", 0, first), ViewProgress("last", 0, last)]
    store._engine.progress = lambda *_: rows
    behind = store.views.behind()
    assert (behind.messages, behind.is_search) == expected


def test_a_crash_loses_neither_deferred_messages_nor_rows(
    open_store: OpenStore, author: MakeAuthor, lazy: Numbers, tmp_path: Path
) -> None:
    votes = Numbers("votes", types={"vote"})
    notices = []
    store = open_store(views=[lazy, votes])
    anna = author(1)
    for messages in (anna.posts(1), anna.write({"type": "vote"}), anna.posts(1)):
        receive(store, messages)
    ignored = shutil.ignore_patterns("*-shm", "lock")
    crashed = shutil.copytree(store.directory, tmp_path / "crashed", ignore=ignored)
    store = open_store(views=[lazy, votes], directory=crashed, on_notice=notices.append)
    store.wait_folded().result(10)
    assert (lazy.given, votes.given, notices) == ([1, 2, 3], [2], [])


def test_progress_without_rows_is_written_now_and_then_and_at_the_end(
    open_store: OpenStore, author: MakeAuthor, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(engine, "UNRECORDED_MAX", 5)
    views = [Numbers("votes", types={"vote"})]
    anna = author(1)
    recorded = []
    store = open_store(views=views)
    for _ in range(3):
        receive(store, anna.posts(3))
        assert store.views.shows("votes", store.log.last_no)
        recorded.append(store.views.read("SELECT last FROM view_folded"))
    store.close()
    recorded.append(open_store(views=views).views.read("SELECT last FROM view_folded"))
    assert recorded == [[], [(6,)], [(6,)], [(9,)]]


@pytest.mark.parametrize("ending", ["SYNC_S", "SYNC_TURN_S"])
def test_a_large_sync_leaves_all_but_the_awaited_messages_for_later(
    open_store: OpenStore, author: MakeAuthor, monkeypatch: pytest.MonkeyPatch, ending: str
) -> None:
    clock = SimpleNamespace(monotonic=lambda: 0.0)
    monkeypatch.setattr(coordinator, "time", clock)
    monkeypatch.setattr(coordinator, ending, 0.05)
    monkeypatch.setattr("lichen.store.store.NEWEST_ROWS", 2)
    view = Numbers("eager")
    store = open_store(views=[view])
    receive(store, [])
    store._folding.note_sync()
    store.ingest(author(1).posts(5)).result(10)
    store.wait_newest().result(10)
    store._submit(store._folding.fold).result(10)
    assert view.given == [4, 5]
    view.has_begun.clear()
    clock.monotonic = lambda: 0.06
    assert view.has_begun.wait(10)


def test_in_a_sync_the_waits_of_a_page_share_one_slice_but_miss_no_own_message(
    open_store: OpenStore, author: MakeAuthor, monkeypatch: pytest.MonkeyPatch
) -> None:
    for name, value in {"NEWEST_ROWS": 1, "STRETCH_ROWS": 2, "RECENT_S": 1e6}.items():
        monkeypatch.setattr(f"lichen.store.store.{name}", value)
    first_view = Numbers("one")
    second_view = Numbers("other")
    anna = author(1)
    store = open_store(views=[first_view, second_view])
    store.is_receiving = lambda: True
    store.hold_folding()
    for name in ("one", "other"):
        receive(store, anna.posts(5))
        store.wait_newest(name).result(10)
    store.publish([b'{"type":"post"}'], author(2).identity, 1.7e12).result(10)
    store.wait_newest("one").result(10)
    assert first_view.given == second_view.given == [5, 11]


@pytest.mark.usefixtures("paused_audit")
@pytest.mark.parametrize("until", [Store.wait_audited, Store.wait_folded])
def test_the_last_view_waits_for_the_audit_unless_it_is_awaited(
    open_store: OpenStore, author: MakeAuthor, monkeypatch: pytest.MonkeyPatch, until: Any
) -> None:
    monkeypatch.setattr(deferral, "STRETCH_ROWS", 10)
    first = Numbers("first")
    last = Numbers("last", is_last=True)
    store = open_store(views=[last, first])
    receive(store, author(1).posts(30), verifies_all=False)
    store.wait_newest().result(10)
    assert (len(first.given), last.given) == (30, [])
    assert store.views.behind().is_search
    until(store).result(10)
    assert last.has_begun.wait(10)


def test_the_last_view_begins_when_the_others_are_complete(
    open_store: OpenStore, author: MakeAuthor, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(deferral, "STRETCH_ROWS", 10)
    monkeypatch.setattr("lichen.store.views.order.SLICE_ROWS", 5)
    first = Numbers("first")
    last = Numbers("last", is_last=True)
    last.given = first.given
    open_store(views=[last, first]).ingest(author(1).posts(30))
    assert last.has_begun.wait(10)
    assert first.given[:31] == [*range(1, 31), 1]
