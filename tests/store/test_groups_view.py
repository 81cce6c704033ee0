"""The view of private groups: the same in whatever order messages are opened and keys found."""

from collections.abc import Sequence
from typing import Any

import apsw
from hypothesis import given
from hypothesis import strategies as st

from lichen.feed.boxes.answers import Decline, Join, encode_answer
from lichen.feed.boxes.groups import (
    Group,
    GroupId,
    Tips,
    encode_add_member,
    encode_exclude_member,
    encode_for_group,
)
from lichen.feed.boxes.texts import read_content
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import feed_id_from_bytes, msg_id_from_bytes
from lichen.store.views import FoldRow
from lichen.store.views.groups import (
    GroupsView,
    answers_of,
    excluded_from,
    offers,
    people_of,
)

ME, ADA, BOB, EVE = (feed_id_from_bytes(bytes([number]) * 32) for number in range(1, 5))
KEYS = [msg_id_from_bytes(bytes([number]) * 32) for number in range(50)]
GROUP = Group(GroupId("%" + KEYS[0][1:45] + ".cloaked"), b"g" * 32, KEYS[0])
OTHER = Group(GroupId("%" + KEYS[1][1:45] + ".cloaked"), b"o" * 32, KEYS[1])


class Tables:
    """Tables in memory that answer as ``Views`` do."""

    def __init__(self, rows: Sequence[FoldRow] = ()) -> None:
        self.db = apsw.Connection(":memory:")
        self.db.execute(GroupsView.schema)
        GroupsView().fold(self.db, rows)

    def read(self, sql: str, bindings: Any = ()) -> list[tuple[Any, ...]]:
        return self.db.execute(sql, bindings).fetchall()

    def dump(self) -> dict[str, list[tuple[Any, ...]]]:
        tables = self.read("SELECT name FROM sqlite_schema WHERE type = 'table'")
        return {name: sorted(self.read(f"SELECT * FROM {name}"), key=repr) for (name,) in tables}


def members_of(views: Any, group: str, limit: int) -> list[str]:
    return [feed for feed, has_left in people_of(views, group, limit).items() if not has_left]


def row(number: int, feed: FeedId, content: Any, group: Group | None = GROUP) -> FoldRow:
    if isinstance(content, bytes):
        read = read_content(content)
        assert read is not None
        content = read.value
    return FoldRow(
        number, KEYS[number], feed, number, 0.0, 0.0, content, str(content["type"]),
        None if group is None else group.id,
    )  # fmt: skip


def tips(*numbers: int) -> Tips:
    keys: list[MsgId] = [KEYS[number] for number in numbers]
    return Tips(keys, keys)


POST: dict[str, Any] = {"type": "post", "text": "hi"}
INVITES_ME = encode_add_member(GROUP, [ME, BOB], tips(2))
ROWS = [
    row(2, ADA, encode_add_member(GROUP, [ADA], tips())),
    row(3, ADA, INVITES_ME, None),  # before the owner has joined
    row(3, ADA, INVITES_ME),
    row(4, ME, encode_answer(Join(GROUP, ADA, ADA)), None),
    row(5, ADA, encode_for_group(POST, GROUP, tips(3))),
    row(6, BOB, encode_for_group(POST, GROUP, tips(3))),
    row(7, ME, encode_for_group(POST, GROUP, tips(5, 6))),
    row(8, BOB, encode_exclude_member(GROUP, [BOB], tips(3))),
    row(9, EVE, encode_add_member(OTHER, [ME], tips()), None),
    row(10, ME, encode_answer(Decline(OTHER.id)), None),
    # What a stranger writes to the owner alone.
    row(11, EVE, encode_add_member(GROUP, [ME, EVE], tips()), None),
    row(13, EVE, POST, None),
]
WHOLE = Tables(ROWS).dump()


@given(st.permutations([*ROWS, *ROWS[:5]]), st.integers(1, 6))
def test_any_order_gives_the_same_tables_also_when_a_key_is_found_late(
    rows: list[FoldRow], at_once: int
) -> None:
    tables = Tables()
    for start in range(0, len(rows), at_once):
        GroupsView().fold(tables.db, rows[start : start + at_once])
    assert tables.dump() == WHOLE


def test_what_is_asked_of_the_tables() -> None:
    tables: Any = Tables(ROWS)
    assert answers_of(tables, ME) == [4, 10]
    assert offers(tables, 9) == [11, 9]
    assert members_of(tables, GROUP.id, 9) == [ADA, ME]
    assert members_of(tables, GROUP.id, 1) == [ADA]
    assert excluded_from(tables, GROUP.id) == {BOB}


def test_groups_are_asked_by_index() -> None:
    queries: list[str] = []
    tables: Any = Tables(ROWS)
    read = tables.read
    tables.read = lambda sql, bindings=(): (queries.append(sql), read(sql, bindings))[1]
    test_questions = (
        lambda: answers_of(tables, ME),
        lambda: offers(tables, 9),
        lambda: members_of(tables, GROUP.id, 9),
        lambda: excluded_from(tables, GROUP.id),
    )
    for ask in test_questions:
        ask()
    assert len(queries) == 4
    for sql in queries:
        plan = [str(step[3]) for step in read(f"EXPLAIN QUERY PLAN {sql}", apsw._null_bindings)]
        scans = [step for step in plan if step.startswith("SCAN") and "VIRTUAL" not in step]
        assert scans == [], sql


def test_messages_that_are_cut_out_leave_nothing_behind() -> None:
    tables = Tables(ROWS)
    gone = {3, 6, 8, 9}
    GroupsView().unfold(tables.db, sorted(gone))
    assert tables.dump() == Tables([row for row in ROWS if row.received_no not in gone]).dump()
