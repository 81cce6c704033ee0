"""What an app may ask the views: its own tables and the base ones."""

from collections.abc import Callable, Sequence
from typing import Any

import apsw
import pytest

from lichen.store.errors import ForeignTable
from lichen.store.views import FoldRow, base_views
from lichen.store.views.queries import LimitedViews


class Diary:
    """A view of some app."""

    title = "Diary"
    version = 1

    def __init__(self, name: str) -> None:
        self.name = name
        self.schema = f"CREATE TABLE {name}(number INTEGER)"

    def fold(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> None:
        db.executemany(f"INSERT INTO {self.name} VALUES(?)", [(row.received_no,) for row in rows])


def test_an_app_reads_its_own_tables_and_the_base_ones(
    open_store: Callable[..., Any], author: Callable[[int], Any]
) -> None:
    store = open_store(views=[*base_views(), Diary("mine"), Diary("theirs")])
    store.ingest(author(1).posts(3)).result(10)
    store.wait_folded().result(10)
    views = LimitedViews(store.views, {"mine", *(view.name for view in base_views())})
    assert views.read("SELECT count(*) FROM mine") == [(3,)]
    both = "SELECT count(*) FROM mine JOIN messages ON received_no = number, json_each('[1]')"
    assert views.read(both) == [(3,)]
    for sql in (
        "SELECT * FROM theirs",
        "SELECT 1 FROM mine WHERE number IN (SELECT * FROM theirs)",
    ):
        with pytest.raises(ForeignTable, match="theirs"):
            views.read(sql)
    assert len(store.views.read("SELECT * FROM theirs")) == 3


def test_tables_of_an_app_that_is_gone_are_dropped(
    open_store: Callable[..., Any], author: Callable[[int], Any], tmp_path: Any
) -> None:
    store = open_store(views=[*base_views(), Diary("gone")], directory=tmp_path)
    store.ingest(author(1).posts(3)).result(10)
    store.wait_folded().result(10)
    store.close()
    store = open_store(views=base_views(), directory=tmp_path)
    with pytest.raises(Exception, match="gone"):
        store.views.read("SELECT * FROM gone")
