"""The tips of a group: the same in whatever order feeds arrive, at a cost without history."""

from collections.abc import Sequence
from contextlib import closing
from itertools import count
from pathlib import Path
from typing import Any

import apsw
import pytest
from hypothesis import given
from hypothesis import strategies as st
from msgspec.structs import replace
from tangle_tips import find_tips

from lichen.feed.message import MsgId
from lichen.feed.refs import feed_id_from_bytes, msg_id_from_bytes
from lichen.store.schema import open_for_writing
from lichen.store.views import FoldRow
from lichen.store.views.tables import VIEWS_SCHEMA, table_owners
from lichen.store.views.tangles import TangleName, TanglesView, tips_of


def key(number: int) -> MsgId:
    return msg_id_from_bytes(number.to_bytes(32))


def row(number: int, author: int, *previous: int, name: str = "group") -> FoldRow:
    content: Any = {"tangles": {name: {"root": key(0), "previous": [*map(key, previous)]}}}
    feed = feed_id_from_bytes(bytes([author]) * 32)
    return FoldRow(0, key(number), feed, number, 0.0, 0.0, content, "post", "%group")


class Received:
    """Messages in their order of receipt, which answer as ``Views`` and ``Log`` do."""

    def __init__(self, rows: Sequence[FoldRow]) -> None:
        self.rows = [replace(fold_row, received_no=no) for no, fold_row in enumerate(rows)]
        self.db = apsw.Connection(":memory:")
        self.db.execute(TanglesView.schema)
        TanglesView().fold(self.db, self.rows)

    def read(self, sql: str, bindings: Any) -> list[Any]:
        return self.db.execute(sql, bindings).fetchall()

    def missing(self, keys: Sequence[MsgId]) -> set[MsgId]:
        return {*keys} - {fold_row.key for fold_row in self.rows}

    def at_numbers(self, numbers: Sequence[int]) -> list[FoldRow]:
        return [self.rows[number] for number in numbers]

    def tips(self: Any, name: TangleName = "group") -> set[MsgId]:
        return set(tips_of(self, self, key(0), name))


def chat_by_feed(length: int, authors: Sequence[int] = (0, 1, 2)) -> Received:
    """Return some feeds of a chat in which three people take turns, one feed after another."""
    numbers = range(1, length + 1)
    return Received(
        [row(n, author, n - 1) for author in authors for n in numbers if n % 3 == author]
    )


def steps_for_tips(length: int) -> int:
    received = chat_by_feed(length)
    steps = count()
    received.db.set_progress_handler(lambda: next(steps) < 0, 1)
    assert received.tips() == {key(length)}
    return next(steps)


def test_a_long_catch_up_leaves_one_tip_that_is_found_as_quickly() -> None:
    assert steps_for_tips(30) == steps_for_tips(1_800) > 0


@pytest.mark.parametrize(("authors", "tip"), [((0, 2), 300), ((1, 2), 299), ((2,), 299)])
def test_missing_feeds_leave_no_old_tips(authors: Sequence[int], tip: int) -> None:
    assert chat_by_feed(300, authors).tips() == {key(tip)}


@given(st.lists(st.tuples(st.integers(0, 3), st.integers(0, 3)), max_size=12), st.randoms())
def test_any_order_gives_the_tips_of_the_whole_tangle(
    turns: list[tuple[int, int]], rng: Any
) -> None:
    known: list[dict[MsgId, tuple[MsgId, ...]]] = [{}, {}, {}, {}]
    numbers = {key(number): number for number in range(len(turns) + 1)}
    rows = []
    for number, (author, met) in enumerate(turns, 1):
        known[author] |= known[met]
        previous = known[author][key(number)] = find_tips(key(0), known[author])
        rows.append(row(number, author, *(numbers[index] for index in previous)))
    rng.shuffle(rows)
    received = Received(rows)
    TanglesView().fold(received.db, received.rows[::2])
    assert received.tips() == set(find_tips(key(0), known[0] | known[1] | known[2] | known[3]))


def test_messages_that_were_published_together_are_all_tips() -> None:
    assert Received([row(1, 0, 0), row(2, 0, 1), row(3, 0, 1)]).tips() == {key(2), key(3)}


def test_what_is_not_joined_to_a_tangle_is_no_tip() -> None:
    outside = replace(row(4, 3, 1), group=None)
    received = Received([row(1, 0, 0), row(2, 1, 99), row(3, 2, 0, name="members"), outside])
    assert received.tips() == {key(1)}
    assert received.tips("members") == {key(3)}


def test_a_message_is_a_tip_again_when_those_after_it_are_cut_out() -> None:
    received = Received([row(1, 0, 0), row(2, 1, 1), row(3, 2, 1)])
    TanglesView().unfold(received.db, [1])
    assert received.tips() == {key(3)}
    TanglesView().unfold(received.db, [2])
    assert received.tips() == {key(1)}


def test_the_table_of_earlier_releases_is_dropped(tmp_path: Path) -> None:
    earlier = replace(VIEWS_SCHEMA, steps=VIEWS_SCHEMA.steps[:1])
    with closing(open_for_writing(tmp_path / "private.db", earlier)) as db:
        db.execute("CREATE TABLE group_tangles(key)")
        db.execute("INSERT INTO view_tables VALUES('group_tangles', 'groups')")
    with closing(open_for_writing(tmp_path / "private.db", VIEWS_SCHEMA)) as db:
        assert not db.table_exists(None, "group_tangles")
        assert table_owners(db) == {}
