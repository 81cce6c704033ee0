"""The fold is independent of order and of duplicates."""

import random
from typing import Any

import apsw
from hypothesis import given
from hypothesis import strategies as st
from msgspec.structs import replace

from lichen.apps.groups.view import GroupsView, group_mark
from lichen.feed.marks import feed_mark
from lichen.feed.refs import feed_id_from_bytes, msg_id_from_bytes, msg_key_bytes
from lichen.store.views import FoldRow

FEEDS = [feed_id_from_bytes(bytes([n]) * 32) for n in range(3)]
KEYS = [msg_id_from_bytes(n.to_bytes(32, "big")) for n in range(1, 4)]
GROUPS = [key.replace(".sha256", ".cloaked") for key in KEYS[:2]]
SECRET = "the secret words"
TANGLE = {"root": KEYS[0], "previous": [KEYS[0]]}
TABLES = ("groups_threads", "groups_said", "groups_names", "groups_inviters")


def content(kind: str, group: str, root: Any, feed: str, name: Any) -> Any:
    fields = {
        "post": {"text": SECRET, "root": root},
        "about": {"about": group, "name": name},
        "group/add-member": {"version": "v1", "groupKey": "A" * 43 + "=", "root": KEYS[0]},
        "poll": {"root": root},
    }[kind]
    tangles = {"group": TANGLE, "members": TANGLE}
    return {"type": kind, "recps": [group, feed], "tangles": tangles, **fields}


contents = st.builds(
    content,
    st.sampled_from(["post", "post", "about", "group/add-member", "poll"]),
    st.sampled_from(GROUPS),
    st.sampled_from([None, *KEYS]),
    st.sampled_from(FEEDS),
    st.sampled_from(["Kin", "Folk", {"remove": True}, 7]),
)


def row(number: int, feed: int, body: Any, group: str | None, claimed_ms: float = 1.5e12) -> Any:
    key = msg_id_from_bytes(number.to_bytes(32, "big"))
    kind = body["type"] if isinstance(body, dict) else None
    return FoldRow(number, key, FEEDS[feed], number, claimed_ms, 1.6e12, body, kind, group)


def folded(batches: list[list[FoldRow]]) -> dict[str, list[Any]]:
    view = GroupsView()
    db = apsw.Connection(":memory:")
    db.execute(view.schema)
    for batch in batches:
        view.fold(db, batch)
    return {table: sorted(db.execute(f"SELECT * FROM {table}")) for table in TABLES}


@given(
    st.lists(st.tuples(st.integers(0, 2), contents, st.integers(0, 3)), max_size=12), st.randoms()
)
def test_order_and_repetition_do_not_matter(
    written: list[tuple[int, Any, int]], rng: random.Random
) -> None:
    rows = [
        row(number, feed, body, body["recps"][0], 1.5e12 + hour * 3.6e6)
        for number, (feed, body, hour) in enumerate(written, 1)
    ]
    again = [*rows, *rng.sample(rows, len(rows) // 2)]
    rng.shuffle(again)
    middle = len(again) // 2
    assert folded([again[:middle], again[middle:]]) == folded([rows])


def test_a_thread_stores_authors_and_no_text() -> None:
    first = row(1, 0, content("post", GROUPS[0], None, FEEDS[0], ""), GROUPS[0])
    answer = row(2, 1, content("post", GROUPS[0], first.key, FEEDS[0], ""), GROUPS[0], 1.4e12)
    tables = folded([[first, answer]])
    thread = (group_mark(GROUPS[0]), msg_key_bytes(first.key))
    assert tables["groups_threads"] == [(*thread, 1_500_000_000_000, 1, 2, "post")]
    assert tables["groups_said"] == [
        (*thread, 1, feed_mark(FEEDS[0]), "post", 1_500_000_000_000),
        (*thread, 2, feed_mark(FEEDS[1]), "post", 1_400_000_000_000),
    ]


def test_only_the_key_of_a_group_puts_a_message_into_it() -> None:
    """Anybody who knows a group's id can send a member a message that pretends to be for it."""
    kinds = ("post", "about", "group/add-member")
    bodies = [content(kind, GROUPS[0], None, FEEDS[0], "Kin") for kind in kinds]
    rows = [row(number, 0, body, None) for number, body in enumerate(bodies, 1)]
    assert folded([rows]) == {table: [] for table in TABLES}


def test_folding_again_corrects_the_times_of_a_clock_that_was_ahead() -> None:
    def rows(received_ms: float) -> list[Any]:
        bodies = [content(kind, GROUPS[0], KEYS[0], FEEDS[0], "Kin") for kind in ("post", "about")]
        originals = [
            row(number, 0, body, GROUPS[0], 1.7e12) for number, body in enumerate(bodies, 4)
        ]
        return [replace(original, received_ms=received_ms) for original in originals]

    later = row(6, 1, content("post", GROUPS[0], KEYS[0], FEEDS[0], ""), GROUPS[0], 1.55e12)
    assert folded([rows(1.7e12), [later], rows(1.5e12)]) == folded([rows(1.5e12), [later]])
