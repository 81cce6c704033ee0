"""The methods that take a map-filter-reduce query."""

import json
from typing import Any

from comparison import Call, received
from same_log import BEGAN_MS, BLOB, FAR, FRIEND, GAME, ME, REPLY, ROOT, VOTE, blob_of, boxed

AUTHOR = ["value", "author"]
SEQUENCE = ["value", "sequence"]
CLAIMED = ["value", "timestamp"]
CONTENT = ["value", "content"]
TYPE = [*CONTENT, "type"]
TEXT = [*CONTENT, "text"]
KEY = {"$map": "key"}
COUNT = {"$count": True}
LATER = {"$gt": BEGAN_MS + 20_000}
TARGETS = [blob_of(f"target {number}") for number in range(2)]


def where(**pattern: object) -> dict[str, object]:
    return {"$filter": pattern}


def content(**pattern: object) -> dict[str, object]:
    return where(value={"content": pattern})


def asked(*steps: object, **options: object) -> dict[str, object]:
    return {"query": steps, **options}


def without(*names: str) -> dict[str, Any]:
    """Hide the members that ssb-server's plug-ins write into its cache of messages."""
    return {
        "view": lambda items: [
            {k: v for k, v in message.items() if k not in names} for message in items
        ],
        "why": "Items of `query.read` always have `rts`, and items of `backlinks.read` `rts` and"
        " `dest`. In ssb-server it depends on the index and on earlier calls.",
    }


POSTS = content(type="post")
PLANNED = [
    POSTS,
    content(channel="lichen"),
    content(channel={"$is": "string"}),
    content(root=ROOT),
    content(type={"$prefix": "chess_"}),
    content(type="post", channel="lichen"),
    content(type={"$in": ["vote", "about"]}),
    where(timestamp={"$gt": received(ROOT), "$lte": received(VOTE)}),
    where(timestamp={"$lt": received(VOTE)}, value={"content": {"type": "post"}}),
    where(rts=LATER),
    where(value={"author": FRIEND}),
    where(value={"author": {"$prefix": "@"}}),
    where(value={"author": ME, "sequence": {"$gte": 2, "$lt": 5}}),
    where(value={"author": FRIEND, "content": {"type": "post"}}),
    where(value={"author": ME, "timestamp": LATER, "content": {"type": "post"}}),
    where(value={"timestamp": LATER, "content": {"type": "post"}}),
    where(value={"private": True}),
]
OPERATORS: list[object] = [
    *({name: bound} for name in ("$lt", "$gte", "$eq", "$ne") for bound in (3, "3", "x", None)),
    *({name: True} for name in ("$not", "$truthy", "$type", "$int")),
    *({"$prefix": start} for start in ("A r", [ROOT])),
    *({"$in": choices} for choices in ([1, 3, True], "a3x")),
    {"$is": "object"},
    {"$mod": 2},
    {"$get": ["length"]},
    {"$gt": 0, "$lte": 3},
    {"$filter": {"value": 1}},
    {"$map": {"link": True}},
]
PIPELINES: list[list[object]] = [
    *(
        [{"$map": {f"r{n}": [*CONTENT, name, rule] for n, rule in enumerate(OPERATORS[half::2])}}]
        for name in ("n", "text", "tags", "branch", "vote", "following")
        for half in (0, 1)
    ),
    [content(branch={"$truthy": True}), {"$map": {"a": [*CONTENT, "branch", -1], "key": True}}],
    [content(mentions=[{"name": "Friend"}]), {"$map": [*CONTENT, "mentions", 1]}],
    [POSTS, None, {"$map": {"inner": {"text": TEXT, "none": "absent"}}}],
    [{"$map": TEXT}],
    [POSTS, {"$reduce": COUNT}],
    [content(type="absent"), {"$reduce": COUNT}],
    [POSTS, {"$reduce": {"$collect": TEXT}}],
    [POSTS, {"$reduce": {name[1:]: {name: SEQUENCE} for name in ("$min", "$max", "$product")}}],
    [{"$reduce": {"type": TYPE, "by": AUTHOR, "n": COUNT, "sum": {"$sum": SEQUENCE}}}],
    [{"$reduce": {"by": AUTHOR, "types": {"$reduce": {"type": TYPE, "n": COUNT}}}}],
    [{"$reduce": {"type": TYPE, "n": COUNT}}, where(n={"$gt": 1}), {"$sort": [["n"]]}],
    [POSTS, {"$sort": [AUTHOR, {"$reverse": CLAIMED}]}, KEY],
    [{"$sort": [{"$reverse": TYPE}, SEQUENCE]}, KEY],
]
BACKLINKS = [
    *(where(dest=dest) for dest in (ROOT, REPLY, FRIEND, BLOB, GAME, "#lichen", "#moss")),
    where(dest={"$prefix": "#"}),
    where(dest=ROOT, rts={"$gt": BEGAN_MS + 25_000}),
    where(dest=ROOT, timestamp={"$gt": received(REPLY)}),
    where(dest=ROOT, value={"content": {"type": "post"}}),
    POSTS,
]
LINKS = [
    where(dest=ROOT),
    where(source=ME),
    where(source=FAR, rel=["branch"]),
    where(rel=["vote", 1]),
    where(rel=["mentions", {"$prefix": "@f"}], dest={"$prefix": "@"}),
    where(dest={"$prefix": "&"}),
]
BOTH_WAYS: list[dict[str, object]] = [{}, {"reverse": True, "limit": 3}]

CALLS = [
    *(Call("query.read", asked(step, KEY, **order)) for step in PLANNED for order in BOTH_WAYS),
    *(Call("query.explain", asked(step)) for step in PLANNED),
    *(Call("query.read", asked(*steps)) for steps in PIPELINES),
    Call("query.read", asked(POSTS), **without("dest")),
    Call("query.read", {"limit": 2}, **without("dest", "rts")),
    *(
        Call("query.read", asked(POSTS, {"$sort": [TYPE, CLAIMED]}, **order), **without("dest"))
        for order in BOTH_WAYS
    ),
    Call("query.read", json.dumps([POSTS, KEY])),
    Call("query.read", {"query": json.dumps([POSTS, KEY]), "limit": 0, "unknown": 1}),
    Call("query.explain", asked(POSTS, old=False, sync=False)),
    Call("query.read", "[{", error=()),  # an unknown rule ends ssb-server
    Call(
        "query.read",
        asked(content(type="queried"), {"$map": CONTENT}, live=True, limit=3),
        after=1,
        arriving=[{"type": "queried"}, {"type": "other"}, boxed({"type": "queried", "n": 2}, ME)],
    ),
    Call(
        "query.read",
        asked(content(n=3), {"$map": TYPE}, live=True),
        after=1,
        take=2,
        arriving=[{"type": "scanned", "n": 3}],
    ),
    *(
        Call("backlinks.read", asked(step, {"$map": {"key": True, "dest": True}}, **order))
        for step in BACKLINKS
        for order in BOTH_WAYS
    ),
    Call("backlinks.read", asked(where(dest=ROOT)), **without("rts")),
    Call("backlinks.read", asked(where(dest=ROOT), index="DTA")),
    Call("backlinks.read", asked(where(dest=ROOT), index="absent"), error=()),
    Call(
        "backlinks.read",
        asked(where(dest=TARGETS[0]), index="DTA", live=True),
        after=1,
        take=2,
        arriving=[{"type": "linking", "deep": {"in": [TARGETS[0]]}}],
    ),
    *(Call("links2.read", asked(step, **order)) for step in LINKS for order in BOTH_WAYS),
    Call(
        "links2.read",
        view=lambda items: [link for link in items if link["rel"][0] not in {"author", "previous"}],
        why="ssb-server takes `author` and `previous` of a message that it cannot decrypt for"
        " links. Lichen finds links only in a content.",
    ),
    Call(
        "links2.read",
        asked(where(dest=TARGETS[1]), live=True),
        after=1,
        take=2,
        arriving=[{"type": "linking", "flag": {"link": TARGETS[1], "reason": {"a": 1}}}],
    ),
    Call(
        "links2.read",
        asked({"$map": "source"}, limit=3),
        ours=lambda items: items == [ME] * 3,
        why="Where no index fits, ssb-server ignores the query of `links2.read`, `backlinks.read`"
        " and `private.read`, and counts messages for `limit`. Lichen always applies both.",
    ),
    Call("private.read", {}, **without("dest", "rts")),
    Call("private.read", asked(where(value={"author": FRIEND}), {"$map": TEXT})),
    Call("private.read", asked(where(timestamp={"$lt": 1}), live=True), take=1),
]
