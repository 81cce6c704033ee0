"""The fold accepts any content, in any order, any number of times."""

import random
from typing import Any

import apsw
import pytest
from msgspec.structs import replace

from lichen.apps.gatherings.view import PRIVATE_VIEW, PUBLIC_VIEW, GatheringsView
from lichen.feed.refs import blob_id_from_bytes, feed_id_from_bytes, msg_id_from_bytes
from lichen.store.views import FoldRow

pytestmark = pytest.mark.slow


KEYS = [msg_id_from_bytes(bytes([n]) * 32) for n in range(200)]
FEEDS = [feed_id_from_bytes(bytes([n]) * 32) for n in range(3)]
PLAIN: list[Any] = [None, True, "", "a\0", "b", -1, 2e12, 1e300, [], blob_id_from_bytes(bytes(32))]
VALUES = [
    *PLAIN,
    *(dict.fromkeys(("epoch", "tz", "link", "name"), value) for value in PLAIN),
    *({"link": feed, "remove": is_removed} for feed in FEEDS for is_removed in (True, False)),
]
MEMBERS = ("title", "location", "description", "startDateTime", "endDateTime", "image", "attendee")


def tables(view: GatheringsView, rows: list[FoldRow]) -> list[Any]:
    db = apsw.Connection(":memory:")
    db.execute(view.schema)
    view.fold(db, rows)
    names = ("gatherings", "gatherings_fields", "gatherings_answers")
    return [db.execute(f"SELECT * FROM {name}").fetchall() for name in names]


@pytest.mark.parametrize(
    ("view", "groups"), [(PUBLIC_VIEW, [None]), (PRIVATE_VIEW, [None, "%a.cloaked", "%b.cloaked"])]
)
def test_order_and_repetition_change_nothing(view: GatheringsView, groups: list[Any]) -> None:
    for dice in map(random.Random, range(20)):
        rows = []
        for n, key in enumerate(KEYS):
            content = {member: dice.choice(VALUES) for member in (*MEMBERS, "circle")}
            content["about"] = dice.choice([*KEYS[:4], FEEDS[0], []])
            kind = "gathering" if n < 3 else "about"
            claimed_ms = dice.uniform(0, 3e12)
            feed = dice.choice(FEEDS)
            group = dice.choice(groups) if n else groups[-1]
            rows.append(FoldRow(n, key, feed, n, claimed_ms, 2e12, content, kind, group))
        expected = tables(view, rows)
        assert all(expected)
        assert tables(view, dice.sample(rows * 2, 2 * len(rows))) == expected


def test_folding_again_corrects_the_time_of_a_clock_that_was_ahead() -> None:
    ahead = FoldRow(1, KEYS[0], FEEDS[0], 1, 2e12, 2e12, {"title": "Picnic"}, "gathering")
    right = replace(ahead, received_ms=1.8e12)
    assert tables(PUBLIC_VIEW, [ahead, right]) == tables(PUBLIC_VIEW, [right])
