"""The streams of ssb-db."""

from itertools import product
from typing import Any

from comparison import Call, received
from same_log import (
    BEGAN_MS,
    BLOB,
    FRIEND,
    LATE,
    ME,
    REPLY,
    ROOT,
    UNKNOWN_BLOB,
    UNKNOWN_FEED,
    UNKNOWN_MESSAGE,
    VOTE,
    boxed,
)

WORDS = ("name", "message")
POSITIONS = (
    "A position in the log (`seq`) is a byte offset in ssb-server. In Lichen it is the number of"
    " the message in the order of receipt, because the log is a database. Both grow with the log."
)
FORMS: list[dict[str, Any]] = [
    {},
    {"limit": 2},
    {"limit": 0},
    {"limit": -1, "unknown": [1]},
    {"reverse": True, "limit": 3},
    {"keys": False},
    {"private": True},
    {"private": True, "keys": False},
]
STREAMS: list[tuple[str, dict[str, Any], object, object]] = [
    ("createLogStream", {}, received(ROOT), received(VOTE)),
    ("createUserStream", {"id": FRIEND}, 2, 5),
    ("messagesByType", {"type": "post"}, received(ROOT), received(REPLY)),
    ("createFeedStream", {}, BEGAN_MS + 20_000, BEGAN_MS + 31_000),
]
NEW = [{"type": "streamed", "streamed": UNKNOWN_MESSAGE}] * 2


def values(items: list[Any]) -> list[Any]:
    return [item["value"] for item in items]


CALLS = [
    *(Call(name, options | form) for name, options, _, _ in STREAMS for form in FORMS),
    *(Call(name, options | {"values": False}) for name, options, _, _ in STREAMS),
    *(
        Call(name, options | {lower: low, upper: high, "reverse": reverse})
        for name, options, low, high in STREAMS
        for lower, upper, reverse in product(("gt", "gte"), ("lt", "lte"), (False, True))
        if (name, lower, reverse) != ("createLogStream", "gte", True)
    ),
    Call(
        "createLogStream",
        {"gte": received(ROOT), "reverse": True},
        ours=lambda items: items[-1]["key"] == ROOT,
        why="With `reverse`, ssb-server ignores `gte`. Lichen applies it, as ssb-db documents.",
    ),
    *(Call(name, options | {"gt": None, "lt": high}) for name, options, _, high in STREAMS),
    *(Call(name, options | {"live": True, "limit": 2}, take=3) for name, options, _, _ in STREAMS),
    *(
        Call(name, options | wrong, error=WORDS)
        for name, options, _, _ in STREAMS
        for wrong in ({"limit": "many"}, {"live": "yes"})
        if name != "messagesByType"
    ),
    Call("createLogStream"),
    Call("createLogStream", "text", error=("name",)),
    Call("createUserStream", {"id": UNKNOWN_FEED}),
    Call("createUserStream", {"id": "nobody"}, error=WORDS),
    Call("createUserStream", error=WORDS),
    Call("messagesByType", "vote"),
    Call(
        "messagesByType",
        {},
        ours=lambda answer: answer["error"]["name"] == "UsageError",
        why="ssb-server does not check the options of this stream. Lichen names a missing type or a"
        " wrong number, as in the other streams.",
    ),
    *(Call("createHistoryStream", {"id": FRIEND} | form) for form in FORMS),
    Call("createHistoryStream", {"id": ME, "seq": 3, "gt": 5}),
    Call("createHistoryStream", {"id": ME, "sequence": 99_999}),
    *(Call("createHistoryStream", ME, *more) for more in ([], [{"limit": 1}], [3, False])),
    Call("messagesByType", {"type": "post", "reverse": "true"}),
    Call("createRawLogStream", {}, view=values, why=POSITIONS),
    Call("createRawLogStream", {"reverse": True, "limit": 2}, view=values, why=POSITIONS),
    Call("createSequenceStream", take=1, ours=lambda items: items[0] > 0, why=POSITIONS),
    *(
        Call("links", {"source": source, "rel": rel, "dest": dest})
        for source, rel, dest in product(
            (None, "@", FRIEND), (None, "root", "contact"), (None, "%", "feed", ROOT, ME)
        )
    ),
    Call("links", {"dest": BLOB, "values": True}),
    Call("links", {"dest": ROOT, "values": True, "reverse": True}),
    Call("links", {"dest": "&", "limit": 1}),
    *(
        Call("links", {"rel": "vote", "meta": meta, "keys": keys, "values": has_values})
        for meta, keys, has_values in product((False, True), repeat=3)
        if meta or keys or has_values
    ),
    Call("links", {"rel": "issues", "live": True}, take=1),
    Call("links", {"dest": "%40nobody"}, error=WORDS),
    Call("links", error=WORDS),
    Call("links", {"dest": ROOT, "rel": "a.b.link", "values": False}),
    Call(
        "links",
        {"dest": ROOT, "rel": "root", "values": True, "meta": False},
        ours=lambda items: any(isinstance(value["content"], str) for value in values(items)),
        why="ssb-server decrypts values with `meta: false` and ignores `private`. Lichen decrypts"
        " them only with `private: true`, so that no program shows private text by accident.",
    ),
    Call("createLogStream", {"type": "vote", "author": FRIEND}),
    Call(
        "messagesByType",
        {"type": "streamed", "live": True, "limit": 0},
        after=1,
        arriving=NEW,
        take=3,
    ),
    Call(
        "links",
        {"rel": "linked", "live": True},
        after=1,
        arriving=[{"type": "streamed", "linked": [UNKNOWN_MESSAGE, {"link": UNKNOWN_BLOB}]}],
        take=3,
    ),
    Call("links", {"dest": UNKNOWN_MESSAGE, "old": False, "values": True}, arriving=NEW, take=2),
    Call("createLogStream", {"old": False}, arriving=NEW, take=2),
    Call("createFeedStream", {"old": False}, arriving=NEW, take=2),
    Call(
        "createLogStream",
        {"live": True, "reverse": True, "limit": 1, "sync": False},
        after=1,
        arriving=NEW,
        take=3,
    ),
    Call("createUserStream", {"id": LATE, "live": True, "limit": 0}, after=1, arriving=NEW, take=3),
    Call("createHistoryStream", {"id": LATE, "live": True, "old": False}, arriving=NEW, take=2),
    Call(
        "messagesByType",
        {"type": "streamed", "old": False, "private": True},
        arriving=[boxed(NEW[0], ME)],
        take=1,
    ),
]
