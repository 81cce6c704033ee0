"""Which offers match, and that the fold is independent of order and of duplicates."""

import random
from typing import Any

import apsw
import pytest

from lichen.apps.market.offers.content import OFFER, PROMISED, STATE, Offer
from lichen.apps.market.offers.queries import match
from lichen.apps.market.offers.view import OffersView
from lichen.feed.refs import feed_id_from_bytes, msg_id_from_bytes
from lichen.store.views import FoldRow

KEYS = [msg_id_from_bytes(bytes([n]) * 32) for n in range(200)]
FEEDS = [feed_id_from_bytes(bytes([n]) * 32) for n in range(2)]
ODD: list[Any] = [None, True, "", "a\0", -1, 1e300, [], {}, {"value": [], "unit": {}, "link": []}]


def offer(**more: Any) -> Offer:
    plain = {"side": "have", "title": "Two ladders", "id": KEYS[0], "author": FEEDS[0]}
    return Offer(**{**plain, "created_ms": 1, "expires_ms": 900, **more})


NEED = offer(
    side="need", title="Ladder for the roof", kind="tools", area="Mill Street", author=FEEDS[1],
    from_ms=200, expires_ms=500,
)  # fmt: skip


@pytest.mark.parametrize(
    ("change", "fits"),
    [
        ({}, True),
        ({"title": "Saw", "kind": "tools"}, True),
        ({"area": "by the MILL"}, True),
        ({"title": "Food for the cat"}, False),
        ({"area": "High Street"}, False),
        ({"from_ms": 500}, False),
        ({"expires_ms": 200}, False),
        ({"side": "need"}, False),
        ({"author": FEEDS[1]}, False),
        ({"promises": ("a",)}, False),
    ],
)
def test_kind_area_and_date_decide(change: dict[str, Any], fits: bool) -> None:
    assert len(match([NEED], [offer(**change)], 100)) == fits


def test_a_shared_word_comes_before_a_shared_kind() -> None:
    saw = offer(title="Saw", kind="tools")
    ladder = offer(kind="tools")
    assert [pair.found for pair in match([NEED], [saw, ladder], 100)] == [ladder, saw]


def tables(rows: list[FoldRow]) -> list[Any]:
    db = apsw.Connection(":memory:")
    view = OffersView()
    db.execute(view.schema)
    view.fold(db, rows)
    return [db.execute(f"SELECT * FROM market_{n}").fetchall() for n in ("offers", "promises")]


def test_order_and_repetition_change_nothing() -> None:
    good: dict[str, list[Any]] = {
        "side": ["have"], "way": ["lend"], "title": ["Saw"], "expires": [5, 2e12], "price": [None],
        "offer": KEYS[:30], "state": ["open", "closed"], "promise": ["a"], "released": [True, None],
    }  # fmt: skip
    for dice in map(random.Random, range(10)):
        rows = []
        for n, key in enumerate(KEYS):
            content = {name: dice.choice(values) for name, values in good.items()}
            for name in ("kind", "text", "area", "image", "quantity", "from", dice.choice([*good])):
                content[name] = dice.choice(ODD)
            kind = OFFER if n < 30 else dice.choice([STATE, PROMISED])
            rows.append(FoldRow(n, key, dice.choice(FEEDS), n, 1e300, 2e12, content, kind))
        offers, promises = tables(rows)
        assert promises
        assert any(row[-1] for row in offers)
        assert tables(dice.sample(rows * 2, 2 * len(rows))) == [offers, promises]
