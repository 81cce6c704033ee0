"""Direct messages between Lichen and each kind of JavaScript peer: each opens the other's."""

from collections.abc import Callable
from pathlib import Path
from typing import Any

import orjson
import pytest
from scenes import SYNC_S_MAX, MakePeer, befriend, wait_for_connection

import install

pytestmark = pytest.mark.slow


METHODS = Path(__file__).with_name("private.js")
TEXT = "just between us: Grüße 🌱"


@pytest.mark.parametrize("kind", ["modern", "legacy"])
def test_direct_messages_are_opened_by_the_other_peer(make_peer: MakePeer, kind: str) -> None:
    lichen = make_peer("lichen")
    other = make_peer(kind, within=("env", f"NODE_OPTIONS=--require={METHODS}"))
    befriend(lichen, other)
    recps = [lichen.feed, other.feed]
    their_message = other.call("publishPrivate", {"type": "post", "text": TEXT, "recps": recps})
    our_message = lichen.call("private.publish", {"type": "post", "text": TEXT}, [other.feed])
    assert our_message["value"]["content"].endswith(".box")
    lichen.connect(other.address)
    wait_for_connection(lichen, other)
    lichen.wait_for({other.feed: 2}, SYNC_S_MAX)
    other.wait_for({lichen.feed: 2}, SYNC_S_MAX)

    opened = other.call("open", our_message["key"])
    content = {"type": "post", "text": TEXT, "recps": [other.feed, lichen.feed]}
    assert opened["value"]["content"] == content

    [opened_by_lichen] = [
        item
        for item in map(orjson.loads, lichen.source("private.read", {"reverse": True, "limit": 9}))
        if item["key"] == their_message["key"]
    ]
    assert opened_by_lichen["value"]["content"] == {"type": "post", "text": TEXT, "recps": recps}

    # The same question gives the same form of answer as that of ssb-server.
    if kind == "legacy":
        request = {"id": our_message["key"], "private": True, "meta": True}
        answered = lichen.call("get", request)
        assert answered | {"timestamp": 0} == opened | {"timestamp": 0}
        assert list(answered["value"]) == list(opened["value"])

    changes = [
        lichen.call(
            "social.vote", {"id": their_message["key"], "expression": "🌱", "allowPrivate": True}
        ),
        lichen.call("social.edit", {"id": our_message["key"], "text": "changed"}),
        lichen.call("social.delete", {"id": our_message["key"]}),
    ]
    other.wait_for({lichen.feed: 5}, SYNC_S_MAX)
    read = [other.call("open", change["message"]["key"])["value"]["content"] for change in changes]
    assert [content["type"] for content in read] == ["vote", "edit", "drop-content-request"]
    assert read[0]["vote"] == {"link": their_message["key"], "value": 1, "expression": "🌱"}
    assert other.call("open", our_message["key"])["value"]["content"] == content


TEXT_OF = ["value", "content", "text"]
AUTHOR_OF = ["value", "author"]
TYPE_OF = ["value", "content", "type"]
NUMBER_OF = ["value", "content", "n"]
COUNT = {"$reduce": {"$count": True}}
ANY = {"$filter": {"timestamp": {"$gt": 0}}}
QUERIES = [
    [{"$filter": {"value": {"author": "OURS", "content": {"type": "post"}}}}, {"$map": TEXT_OF}],
    [{"$filter": {"value": {"author": "OURS"}}}, {"$map": {"text": TEXT_OF, "no": "nothing"}}],
    [{"$filter": {"value": {"author": {"$gt": ""}}}}, {"$map": {"type": TYPE_OF, "n": NUMBER_OF}}],
    [ANY, {"$filter": {"value": {"content": {"n": {"$gte": 1, "$lt": 3}}}}}, COUNT],
    [ANY, {"$filter": {"value": {"content": {"text": {"$prefix": "b"}}}}}, COUNT],
    [ANY, {"$filter": {"value": {"content": {"type": "vote", "text": {"$lte": "bee"}}}}}, COUNT],
    [ANY, {"$reduce": {"who": AUTHOR_OF, "type": TYPE_OF, "many": {"$count": True}}}],
    [ANY, {"$reduce": {"type": TYPE_OF, "most": {"$max": NUMBER_OF}, "sum": {"$sum": NUMBER_OF}}}],
    [ANY, {"$reduce": {"in": {"type": TYPE_OF}, "texts": {"$collect": [*TEXT_OF, "length"]}}}],
    [ANY, {"$filter": {"value": {"content": {"text": {"$in": ["ant", "cow"]}}}}}, COUNT],
    [ANY, {"$map": {"rest": [*NUMBER_OF, {"$mod": 2}], "is": [*TEXT_OF, {"$type": True}]}}, COUNT],
    [{"$filter": {"timestamp": {"$lt": 0}}}, COUNT],
    [ANY, {"$map": NUMBER_OF}, {"$reduce": {"$max": True}}],
    [ANY, {"$map": [*TEXT_OF, "length"]}, {"$reduce": {"$sum": True}}],
    [
        {"$filter": {"value": {"private": True}}},
        {"$map": {"text": TEXT_OF, "value": {"author": True}}},
        {"$sort": [AUTHOR_OF, TYPE_OF, "timestamp"]},
    ],
]
"""The queries that ssb-private has an index for. For any other, it ignores all steps."""


@pytest.mark.needs("js-programs")
def test_programs_are_answered_as_by_ssb_private(make_peer: MakePeer) -> None:
    """Both can read the same messages, in whatever order they got them."""
    plugin = install.modules("private") / "ssb-private"
    preload = f"NODE_OPTIONS=--require={METHODS.with_name('private-plugin.js')}"
    lichen = make_peer("lichen")
    other = make_peer("legacy", within=("env", preload, f"PRIVATE_PLUGIN={plugin}"))
    befriend(lichen, other)
    recps = [lichen.feed, other.feed]
    for number, text in enumerate(["ant", "bee", "bat", "cow"]):
        for publish in (lambda content: lichen.call("publish", content), publish_by(other)):
            publish({"type": "post", "text": text, "n": number, "recps": recps})
        publish_by(other)({"type": "vote", "text": text, "recps": recps})
    lichen.connect(other.address)
    wait_for_connection(lichen, other)
    lichen.wait_for({other.feed: 9}, SYNC_S_MAX)
    other.wait_for({lichen.feed: 5}, SYNC_S_MAX)
    our_message = lichen.call("private.publish", {"type": "post", "text": TEXT}, recps)
    their_message = other.call("publishFor", {"type": "post", "text": TEXT}, recps)
    lichen.wait_for({other.feed: 10}, SYNC_S_MAX)
    other.wait_for({lichen.feed: 6}, SYNC_S_MAX)
    assert list(our_message) == list(their_message)
    assert list(our_message["value"]) == list(their_message["value"])
    for boxed in (
        our_message,
        their_message,
        our_message["value"]["content"],
        {"key": "%", "value": {"content": {}}},
    ):
        assert lichen.call("private.unbox", boxed) == other.call("unbox", boxed)
    for query in QUERIES:
        steps = orjson.loads(orjson.dumps(query).replace(b"OURS", lichen.feed.encode()))
        for more in ({}, {"reverse": True}, {"limit": 2}):
            their_values = other.call("readPrivate", {"query": steps, **more})
            our_values = [*map(value_of, lichen.source("private.read", {"query": steps, **more}))]
            assert our_values == their_values, (query, more)


def publish_by(peer: Any) -> Callable[[Any], Any]:
    return lambda content: peer.call("publishPrivate", content)


def value_of(item: bytes) -> Any:
    """Read an item; a text comes as it is."""
    return item.decode() if item[:1].isalpha() else orjson.loads(item)
