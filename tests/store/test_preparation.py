"""Rows that the worker process prepares are those that the writer would have made."""

import gzip
import signal
import time
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

import pytest

from lichen.apps import all_apps
from lichen.feed.formats.classic import ClassicFormat
from lichen.lab.corpus import generate_corpus
from lichen.node.interface.app import views_of
from lichen.store.store import Store
from lichen.store.views import engine, preparation
from lichen.store.views.base import IndexView
from lichen.store.views.engine import FoldEngine
from lichen.store.views.rows import ViewsFile, log_rows

pytestmark = pytest.mark.slow


OpenStore = Callable[..., Store]
FTS_TABLES = ("search", "search_names")
WAIT_S = 60


@pytest.fixture(scope="module")
def messages(tmp_path_factory: pytest.TempPathFactory, author: Any) -> list[Any]:
    """A generated log, with edits and deletions both near their originals and far from them."""
    folder = tmp_path_factory.mktemp("corpus")
    ada = author(1)
    generate_corpus(2_500, 20, 1, folder)
    with gzip.open(folder / "corpus.jsonl.gz") as lines:
        texts = [line[70 : line.rindex(b',"timestamp":')] for line in lines]
    early = ada.write(*({"type": "post", "text": "first", "channel": "ferns"} for _ in range(4)))
    keys = [message.key for message in ada.messages]

    def revise(edited: str, deleted: str) -> list[Any]:
        edit = {"type": "edit", "original": edited, "text": "second"}
        return ada.write(edit, {"type": "drop-content-request", "hash": deleted})

    return [*early, *revise(*keys[:2]), *map(ClassicFormat().parse, texts), *revise(*keys[2:])]


@pytest.fixture
def prepared(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """The names of the views for which the worker has answered, whatever the backlog."""
    names: list[str] = []
    write = FoldEngine._write_prepared

    def noting(self: FoldEngine, view: Any, rows: object) -> None:
        names.append(view.name)
        write(self, view, rows)

    monkeypatch.setattr(FoldEngine, "_write_prepared", noting)
    monkeypatch.setattr(engine, "WORKER_ROWS_MIN", 0)
    monkeypatch.setattr("lichen.store.verification.process.cores", lambda: 2)
    return names


def filled(open_store: OpenStore, messages: Sequence[Any], **options: Any) -> Store:
    """Return a store with a running worker, and messages that it has not folded."""
    store = open_store(**{"views": views_of(all_apps())} | options)
    store.hold_folding()
    store.local.set_setting("hops", 1).result(WAIT_S)
    assert not store.ingest(messages).result(WAIT_S).rejected
    store.chainer.start()
    deadline = time.monotonic() + WAIT_S
    while not store.chainer.is_ready:
        assert time.monotonic() < deadline, "the process does not start"
        time.sleep(0.002)
    return store


def tables(store: Store) -> dict[str, list[Any]]:
    """Fold everything, and return all rows; of a search index, its words with their places."""
    store.hold_folding(False)
    store.wait_folded().result(WAIT_S)
    names = store.views.read(
        "SELECT name FROM pragma_table_list WHERE type = 'table' AND name NOT GLOB 'sqlite_*'"
    )
    with store._engine.readers.lend() as db:
        for name in FTS_TABLES:
            db.execute(
                f"CREATE VIRTUAL TABLE temp.of_{name} USING fts5vocab(main, {name}, instance)"
            )
        every = [*(name for (name,) in names), *(f"of_{name}" for name in FTS_TABLES)]
        return {name: sorted(db.execute(f"SELECT * FROM {name}"), key=repr) for name in every}


@pytest.fixture
def expected(
    open_store: OpenStore, messages: list[Any], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> dict[str, list[Any]]:
    with monkeypatch.context() as patch:
        patch.setattr(engine, "prepare", lambda *_: None)
        rows_by_table = tables(
            filled(open_store, messages, directory=tmp_path / "alone", clock_ms=clock)
        )
    assert sum(word == "second" for word, *_ in rows_by_table["of_search"]) == 2
    return rows_by_table


def clock() -> float:
    return 1.7e12


def test_every_table_is_the_same(
    open_store: OpenStore, messages: list[Any], prepared: list[str], expected: Any
) -> None:
    assert prepared == []
    assert tables(filled(open_store, messages, clock_ms=clock)) == expected
    assert {"index", "contacts", "abouts", "social_search", "social_channels"} <= {*prepared}


@pytest.mark.unix("stops the worker with a signal")
def test_folding_goes_on_when_the_worker_is_killed(
    open_store: OpenStore,
    messages: list[Any],
    prepared: list[str],
    expected: Any,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    notices: list[str] = []
    store = filled(open_store, messages, clock_ms=clock, on_notice=notices.append)
    process = store.chainer._process
    assert process is not None
    process.send_signal(signal.SIGSTOP)

    def killing(*arguments: Any) -> Any:
        future = preparation.prepare(*arguments)
        if len(store._engine._asked) == 3:
            process.kill()
        return future

    monkeypatch.setattr(engine, "prepare", killing)
    assert tables(store) == expected
    assert prepared == []
    assert any("gone" in notice for notice in notices)


class Unknown(IndexView):
    """Cannot be unpickled."""

    def __reduce__(self) -> Any:
        return int, ("no view",)


def test_what_fails_in_the_worker_is_left_to_the_writer(
    open_store: OpenStore, author: Any, prepared: list[str]
) -> None:
    store = filled(open_store, author(1).posts(900), views=[Unknown()])
    store.hold_folding(False)
    store.wait_folded().result(WAIT_S)
    assert prepared == []
    assert store.views.read("SELECT count(*) FROM messages") == [(900,)]
    assert store.chainer.is_ready


def test_the_worker_learns_of_feeds_that_arrive_later(
    open_store: OpenStore, author: Any, prepared: list[str]
) -> None:
    store = filled(open_store, [], views=[IndexView()])
    for number in (1, 2):
        prepared.clear()
        store.ingest(author(number).posts(900)).result(WAIT_S)
        store.wait_folded().result(WAIT_S)
        assert prepared


class Picky(IndexView):
    """Cannot store the links of the seventh message."""

    def write_rows(self, db: Any, prepared: Any) -> None:
        if any(number == 7 for _, number, _ in prepared[1]):
            raise ValueError("picky")
        super().write_rows(db, prepared)

    def __reduce__(self) -> Any:
        return IndexView, ()


def test_a_message_whose_rows_cannot_be_written_is_set_aside(
    open_store: OpenStore, author: Any, prepared: list[str]
) -> None:
    ada = author(1)
    store = filled(open_store, ada.write(*[{"type": "post", "of": ada.id}] * 500), views=[Picky()])
    store.hold_folding(False)
    store.wait_folded().result(WAIT_S)
    assert prepared
    assert [(entry.count, entry.fault) for entry in store.views.set_aside()] == [(1, "ValueError")]
    assert store.views.read("SELECT count(*) FROM links") == [(499,)]


class Secret(IndexView):
    name = "secret"


def test_the_rows_of_other_files_stay_in_this_process(
    open_store: OpenStore, author: Any, prepared: list[str]
) -> None:
    extra = [ViewsFile("private.db", [Secret()], log_rows)]
    store = filled(open_store, author(1).posts(900), views=[IndexView()], extra_files=extra)
    store.hold_folding(False)
    store.wait_folded("index", "secret").result(WAIT_S)
    assert {*prepared} == {"index"}
