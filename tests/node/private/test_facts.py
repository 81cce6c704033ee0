"""Facts: the newest wins in any order, and only the owner's count."""

import json
import random
from collections.abc import Callable
from pathlib import Path
from typing import Any

import apsw
import pytest
from hypothesis import given
from hypothesis import strategies as st

from lichen.feed.boxes.private_box import box1
from lichen.feed.boxes.texts import Boxed, BoxKind, encode_boxed
from lichen.feed.refs import feed_id_from_bytes, msg_id_from_bytes
from lichen.node.errors import ApiError
from lichen.node.private.facts import TYPE, FactsView
from lichen.store.views import FoldRow

Visit = Callable[[Any], None]
OWN = feed_id_from_bytes(b"\1" * 32)
SECRET = "the word for home"


def test_a_fact_is_published_once_and_forgotten(visit: Visit, tmp_path: Path) -> None:
    async def scene(site: Any) -> None:
        facts = site.service.peer_for("social").private.facts
        assert facts.get("wish", "tomato") is None
        assert await facts.set("wish", "tomato", {"of": SECRET, "count": 3})
        assert facts.get("wish", "tomato") == {"of": SECRET, "count": 3}
        for same in ({"count": 3, "of": SECRET}, {"count": 3.0, "of": SECRET}):
            assert not await facts.set("wish", "tomato", same)
        await facts.set("wish", "bean", True)
        assert await facts.set("wish", "bean", 1), "another value"
        assert facts.all("wish") == {"bean": 1, "tomato": {"of": SECRET, "count": 3}}
        assert await facts.set("wish", "bean", None)
        assert not await facts.set("wish", "bean", None)
        assert not await facts.set("wish", "never", None)
        assert list(facts.all("wish")) == ["tomato"]
        assert facts.all("other") == {}
        assert len(site.own_messages()) == 4
        assert SECRET not in str(site.own_messages())
        assert await site.call("private.conversations") == []
        with pytest.raises(ApiError):
            await facts.set("wish", "long", "a" * 9000)
        with pytest.raises(ApiError):
            await facts.set("", "a", 1)

    visit(scene)
    holding = {
        file.name
        for file in tmp_path.rglob("*")
        if file.is_file() and SECRET.encode() in file.read_bytes()
    }
    assert {name for name in holding if not name.startswith("private.db")} == set()


def test_what_somebody_else_notes_for_the_owner_is_no_fact(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        for recps in ([anna.id], [site.own], None):
            content = {"type": TYPE, "kind": "wish", "name": "a", "value": 1, "recps": recps}
            box = box1(
                json.dumps(content).encode(),
                [anna.id, site.own],
                nonce=b"\1" * 24,
                one_time_secret=b"\2" * 32,
                body_key=b"\3" * 32,
            )
            anna.write(json.loads(encode_boxed(Boxed(BoxKind.BOX1, box))))
        await site.receive(anna)
        private = site.service.peer_for("social").private
        await private.folded()
        assert private.facts.all("wish") == {}

    visit(scene)


notes = st.tuples(
    st.sampled_from(["a", "b"]), st.sampled_from(["x", "y"]), st.none() | st.integers(0, 3)
)


@given(st.lists(notes, max_size=10), st.randoms())
def test_the_last_of_the_feed_counts_in_any_order(
    written: list[tuple[str, str, Any]], rng: random.Random
) -> None:
    rows = [
        # The clock of the second machine is behind.
        FoldRow(
            number,
            msg_id_from_bytes(number.to_bytes(32, "big")),
            OWN,
            number,
            1000.0 - number,
            2.0,
            {"type": TYPE, "kind": kind, "name": name, "value": value, "recps": [OWN]},
            TYPE,
        )
        for number, (kind, name, value) in enumerate(written, 1)
    ]
    again = [*rows, *rng.sample(rows, len(rows) // 2)]
    rng.shuffle(again)
    view = FactsView()
    db = apsw.Connection(":memory:")
    db.execute(view.schema)
    for row in again:
        view.fold(db, [row])
    facts = {
        (kind, name): json.loads(value)
        for kind, name, value in db.execute("SELECT kind, name, value FROM private_facts")
    }
    assert facts == {(kind, name): value for kind, name, value in written}
