"""The fold is independent of order and of duplicates."""

import random
from typing import Any

import apsw
import orjson
from hypothesis import given
from hypothesis import strategies as st
from msgspec.structs import replace

from lichen.apps.private.rules import conversation_id
from lichen.apps.private.view import ConversationsView
from lichen.feed.marks import feed_mark
from lichen.feed.refs import feed_id_from_bytes, msg_id_from_bytes
from lichen.store.views import FoldRow

FEEDS = [feed_id_from_bytes(bytes([n]) * 32) for n in range(3)]
contents = st.builds(
    lambda kind, recps: {"type": kind, "recps": recps, "text": "the secret words"},
    st.sampled_from(["post", "post", "vote"]),
    st.lists(st.sampled_from([*FEEDS, {"link": FEEDS[0]}, "x", None]), max_size=4)
    | st.sampled_from([None, FEEDS[1]]),
)


def row(number: int, feed: int, content: Any) -> FoldRow:
    key = msg_id_from_bytes(number.to_bytes(32, "big"))
    kind = content["type"] if isinstance(content, dict) else None
    return FoldRow(number, key, FEEDS[feed], number, 1.0, 2.0, content, kind)


def folded(batches: list[list[FoldRow]]) -> dict[str, list[Any]]:
    view = ConversationsView()
    db = apsw.Connection(":memory:")
    db.execute(view.schema)
    for batch in batches:
        view.fold(db, batch)
    tables = ("private_conversations", "private_said")
    return {table: sorted(db.execute(f"SELECT * FROM {table}")) for table in tables}


@given(st.lists(st.tuples(st.integers(0, 2), contents), max_size=12), st.randoms())
def test_order_and_repetition_do_not_matter(
    written: list[tuple[int, Any]], rng: random.Random
) -> None:
    rows = [row(number, *fields) for number, fields in enumerate(written, 1)]
    again = [*rows, *rng.sample(rows, len(rows) // 2)]
    rng.shuffle(again)
    middle = len(again) // 2
    assert folded([again[:middle], again[middle:]]) == folded([rows])


def test_a_conversation_stores_authors_and_times_and_no_text() -> None:
    content = {"type": "post", "recps": FEEDS[:2], "text": "the secret words"}
    tables = folded([[row(1, 0, content), row(2, 1, content), row(3, 2, "closed.box")]])
    together = conversation_id(FEEDS[:2])
    people = orjson.dumps(sorted(FEEDS[:2])).decode()
    assert tables == {
        "private_conversations": [
            (together, people, 1, "post", feed_mark(FEEDS[0])),
            (together, people, 2, "post", feed_mark(FEEDS[1])),
        ],
        "private_said": [
            (together, 1, feed_mark(FEEDS[0]), 1.0, "post", 2),
            (together, 2, feed_mark(FEEDS[1]), 1.0, "post", 2),
        ],
    }


def test_folding_again_corrects_the_time_of_a_clock_that_was_ahead() -> None:
    right = row(1, 0, {"type": "post", "recps": [*FEEDS], "text": "Hello"})
    assert folded([[replace(right, received_ms=9.0)], [right]]) == folded([[right]])
