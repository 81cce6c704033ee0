"""Reading a data folder that somebody else holds, or that nobody can write."""

from collections.abc import Callable, Iterator
from contextlib import closing
from pathlib import Path
from typing import Any

import apsw
import pytest

from lichen.feed.formats.classic import ClassicFormat
from lichen.store.errors import BlobMissing, NewerFormat, NotWritable, StoreWriteFailed
from lichen.store.lock import DirectoryLock
from lichen.store.readonly import ReadOnlyStore
from lichen.store.store import Store
from lichen.store.views import base_views
from lichen.store.views.queries import LogPage

MakeAuthor = Callable[[int], Any]
OpenStore = Callable[..., Store]


class Late:
    name = "late_numbers"
    version = 1
    schema = "CREATE TABLE late_numbers(received_no INTEGER PRIMARY KEY)"

    def fold(self, db: apsw.Connection, rows: Any) -> None:
        db.executemany("REPLACE INTO late_numbers VALUES(?)", [(r.received_no,) for r in rows])


def look(directory: Path, *, is_writable: bool = True) -> ReadOnlyStore:
    formats = {"classic": ClassicFormat()}
    return ReadOnlyStore.look(directory, formats, base_views(), is_writable=is_writable)


def contents(directory: Path) -> dict[str, bytes]:
    return {str(path): path.read_bytes() for path in directory.rglob("*") if path.is_file()}


@pytest.fixture
def scratch(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Path]:
    """The folder for copies, which is as empty afterwards as it was."""
    folder = tmp_path / "scratch"
    folder.mkdir()
    monkeypatch.setattr("tempfile.tempdir", str(folder))
    yield folder
    assert list(folder.iterdir()) == []


@pytest.mark.usefixtures("scratch")
def test_nothing_changes_where_one_only_reads(open_store: OpenStore, author: MakeAuthor) -> None:
    store = open_store()
    ada = author(1)
    store.ingest(ada.posts(3)).result(10)
    blob = store.blobs.add(b"picture", 99)
    store.local.set_setting("hops", 3).result(10)
    store.close()
    path = next(path for path in (store.directory / "blobs").rglob("*") if path.is_file())
    path.write_bytes(b"damaged")
    (store.directory / "views.db").unlink()
    lock = DirectoryLock(store.directory)
    before = contents(store.directory)
    beside = look(store.directory)
    try:
        beside.wait_folded().result(10)
        assert [m.sequence for m in beside.views.by_type("post", LogPage())] == [3, 2, 1]
        assert beside.local.setting("hops") == 3
        beside.local.set_setting("hops", 1).result(10)
        with pytest.raises(BlobMissing):
            beside.blobs.read(blob)
        for refused in (
            beside.ingest(ada.posts(1)),
            beside.publish([b'{"type":"post"}'], ada.identity, 1.6e12),
        ):
            with pytest.raises(StoreWriteFailed, match="read-only"):
                refused.result(10)
        assert beside.trouble is None
    finally:
        beside.close()
    assert contents(store.directory) == before
    lock.release()


@pytest.mark.usefixtures("scratch")
def test_the_log_stays_as_it_was_and_the_holder_goes_on(store: Store, author: MakeAuthor) -> None:
    store.ingest(author(1).posts(3)).result(10)
    beside = look(store.directory)
    try:
        assert beside.log.last_no == 3
        store.ingest(author(2).posts(2)).result(10)
        assert [m.received_no for m in beside.log.since(0, 9)] == [1, 2, 3]
        assert [m.received_no for m in beside.log.before(99, 2)] == [3, 2]
    finally:
        beside.close()
    store.ingest(author(3).posts(2)).result(10)
    store.wait_folded().result(10)
    assert store.log.last_no == 7


def test_complete_views_are_read_in_place(store: Store, author: MakeAuthor, scratch: Path) -> None:
    ada = author(1)
    store.ingest(ada.posts(3)).result(10)
    store.wait_folded().result(10)
    with closing(look(store.directory)) as beside:
        store.ingest(ada.posts(2)).result(10)
        store.wait_folded().result(10)
        assert [m.sequence for m in beside.views.by_type("post", LogPage())] == [3, 2, 1]
        assert beside.views.behind() is None
        with closing(apsw.Connection(str(next(scratch.glob("*/views.db"))))) as own:
            assert own.execute("SELECT 1 FROM sqlite_schema WHERE name = 'links'").get is None
        beside.add_view(Late()).result(10)
        beside.wait_folded(Late.name).result(10)
        assert beside.views.read("SELECT count(*) FROM late_numbers") == [(3,)]
    assert store.views.read("SELECT 1 FROM sqlite_schema WHERE name = 'late_numbers'") == []


@pytest.mark.usefixtures("scratch")
def test_views_that_lag_are_completed_for_the_reader(store: Store, author: MakeAuthor) -> None:
    store.ingest(author(1).posts(3)).result(10)
    store.wait_folded().result(10)
    store.hold_folding()
    store.local.set_setting("hops", 3).result(10)
    store.ingest(author(2).posts(2)).result(10)
    with closing(look(store.directory)) as beside:
        beside.wait_folded().result(10)
        assert len(beside.views.by_type("post", LogPage())) == 5
    assert len(store.views.by_type("post", LogPage())) == 3


@pytest.mark.usefixtures("scratch")
def test_where_nothing_can_be_written_that_is_the_trouble(
    open_store: OpenStore, author: MakeAuthor
) -> None:
    store = open_store()
    store.ingest(author(1).posts(1)).result(10)
    store.wait_folded().result(10)
    store.close()
    beside = look(store.directory, is_writable=False)
    trouble = beside.trouble
    assert len(beside.views.by_type("post", LogPage())) == 1
    beside.close()
    assert trouble is not None
    assert "read-only" in trouble.reason


@pytest.mark.usefixtures("scratch")
@pytest.mark.parametrize(("version", "fault"), [(1, NotWritable), (99, NewerFormat)])
def test_log_of_another_format_is_left_alone(
    open_store: OpenStore, version: int, fault: type[Exception]
) -> None:
    store = open_store()
    store.close()
    db = apsw.Connection(str(store.directory / "log.db"))
    db.pragma("user_version", version)
    db.close()
    before = contents(store.directory)
    with pytest.raises(fault):
        look(store.directory)
    assert contents(store.directory) == before


@pytest.mark.usefixtures("scratch")
def test_times_of_a_wrong_clock_are_corrected_for_the_reader_alone(
    open_store: OpenStore, author: MakeAuthor
) -> None:
    store = open_store(clock_ms=lambda: 9e12)
    store.ingest(author(1).posts(2)).result(10)
    store.close()
    before = contents(store.directory)
    beside = look(store.directory)
    received = [m.received_ms for m in beside.log.since(0, 9)]
    beside.close()
    assert received == sorted(set(received))
    assert max(received) < 9e12
    assert contents(store.directory) == before
