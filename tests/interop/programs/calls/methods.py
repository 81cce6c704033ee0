"""The methods that are neither streams of messages nor queries."""

import atexit
import json
import socket
from typing import Any

from comparison import Call
from same_log import (
    BLOB,
    BLOCKED,
    FAR,
    FRIEND,
    ME,
    PRIVATE,
    ROOT,
    UNKNOWN_BLOB,
    UNKNOWN_FEED,
    UNKNOWN_MESSAGE,
    UNREADABLE,
    VALUES,
    blob_of,
)

from lichen import __version__
from lichen.feed.identity import generate_identity
from lichen.lab.corpus.feed import SignedFeed

_CLOSED = socket.socket()  # reserves a port on which nobody listens
_CLOSED.bind(("127.0.0.1", 0))
atexit.register(_CLOSED.close)
PEER = {"host": "127.0.0.1", "port": _CLOSED.getsockname()[1], "key": UNKNOWN_FEED}
ADDRESS = f"net:127.0.0.1:{PEER['port']}~shs:{UNKNOWN_FEED[1:45]}"

STRANGER = SignedFeed(generate_identity(b"\x20" * 32))
FIRST, SECOND = (json.loads(STRANGER.add({"type": "note", "n": n}).data) for n in range(2))
POST = {"type": "post", "text": "Hello"}
NEW_BLOB = blob_of("one two")
ALL = ("name", "message")

BROKEN = "ssb-server lists the method but fails with a TypeError. In Lichen it works."
WORDS = "The error has Lichen's own text, which names the cause."
HELP = "The descriptions are Lichen's own, in the same form."
POSITIONS = "Positions are numbers of receipt, not offsets: the log is not one file of records."
ENTRY = "An entry has no statistics of durations and pings, because Lichen keeps none."


def only(*names: str) -> Any:
    return lambda answer: {name: answer[name] for name in names}


def by_id(items: list[Any]) -> list[Any]:
    return sorted(items, key=lambda item: item["id"])


def help_form(answer: Any) -> object:
    first = next(iter(answer["commands"].values()))
    return sorted(answer), {"type", "description", "args"} <= first.keys()


def is_boxed(message: Any) -> bool:
    return bool(message["value"]["content"].endswith(".box"))


def follow(number: int) -> dict[str, object]:
    feed = generate_identity(bytes([number]) * 32).id
    return {"type": "contact", "contact": feed, "following": True}


place = only("host", "port", "key", "address")

SERVER = [
    Call("auth", ME),
    Call("auth", FRIEND),
    Call("auth", BLOCKED, error=ALL),
    *(
        Call(name, view=lambda text: text.split(";")[0], why="The Unix socket has another path.")
        for name in ("address", "multiserver.address")
    ),
    Call("multiserver.parse", ADDRESS),
    Call("multiserver.parse", "net:127.0.0.1:8008~shs:x"),
    Call("version", ours=__version__.__eq__, why="It is the version of Lichen, not of ssb-db."),
    Call("progress", view=lambda answer: sorted(answer["indexes"]), why=POSITIONS),
    Call(
        "status",
        view=lambda answer: (
            sorted(answer["sync"]),
            answer["gossip"],
            {"progress", "ooo"} - {*answer},
        ),
        why="Lichen adds members of its own, and `sync.plugins` names its own views.",
    ),
    *(
        Call(f"{group}help", view=help_form, why=HELP)
        for group in ("", "blobs.", "friends.", "gossip.", "links2.", "ooo.", "query.")
    ),
]

MESSAGES = [
    Call("get", {"id": ROOT, "meta": True}),
    Call("get", PRIVATE),
    Call("get", {"id": PRIVATE, "private": True, "meta": True}),
    Call("get", {"id": UNREADABLE, "private": True}),
    Call("get", {"id": UNKNOWN_MESSAGE, "ooo": False}, error=ALL),
    Call("get", "nonsense", error=["name"], why=WORDS),
    *(Call(name, feed) for name in ("getLatest", "getFeedState") for feed in (FAR, UNKNOWN_FEED)),
    Call("latestSequence", FRIEND),
    Call("latestSequence", UNKNOWN_FEED, error=ALL),
    Call("getVectorClock"),
    Call("latest", view=by_id),
    Call("ooo.get", ROOT, view=only("key", "value", "ooo")),
    Call("ooo.get", {"id": UNKNOWN_MESSAGE, "timeout": 20}, error=ALL),
    Call("private.unbox", VALUES[PRIVATE]["content"]),
    Call("private.unbox", VALUES[UNREADABLE]["content"]),
    Call("add", {"nonsense": 1}, error=["name"], why=WORDS),
    Call("add", SECOND, error=["name"], why=WORDS),
    Call("del", "x", error=["name"], why=WORDS),
    Call("publish", {"text": "no type"}, error=(), why=WORDS),
    Call("add", FIRST, changes=True),
    Call("createWriteStream", send=[FIRST, SECOND], changes=True),
    Call(
        "publish",
        POST,
        changes=True,
        view=lambda message: only("content", "sequence")(message["value"]),
    ),
    Call("publish", {**POST, "recps": [ME, FRIEND]}, changes=True, view=is_boxed),
    Call("private.publish", POST, [ME], changes=True, view=is_boxed),
]

FRIENDS = [
    Call("friends.get"),
    Call("friends.get", {"source": ME}),
    Call("friends.get", {"source": UNKNOWN_FEED}),
    Call("friends.get", {"dest": FAR}),
    *(Call("friends.get", {"source": ME, "dest": feed}) for feed in (FRIEND, BLOCKED, FAR)),
    Call("friends.hops"),
    Call("friends.hops", {"max": 1}),
    Call("friends.hops", {"start": FRIEND}),
    Call("friends.hops", {"start": FAR, "reverse": True}),
    Call("friends.isFollowing", {"source": ME, "dest": FRIEND}),
    Call("friends.isFollowing", {}),
    Call("friends.isBlocking", {"source": ME, "dest": BLOCKED}),
    Call("friends.hopStream"),
    Call("friends.createFriendStream", view=sorted),
    Call("friends.createFriendStream", {"meta": True}, view=by_id),
    Call("friends.hopStream", {"live": True}, after=1, arriving=[follow(40)], take=2),
    Call("friends.stream", after=1, arriving=[follow(41)], take=2),
]

BLOBS = [
    Call("blobs.has", [BLOB, UNKNOWN_BLOB]),
    Call("blobs.size", [BLOB, UNKNOWN_BLOB]),
    Call("blobs.get", UNKNOWN_BLOB, error=ALL),
    Call("blobs.getSlice", {"hash": BLOB, "start": 1, "end": 4}),
    Call("blobs.want", BLOB),
    Call("blobs.ls"),
    Call("blobs.ls", {"live": True}, take=2),
    Call(
        "blobs.ls",
        {"long": True},
        view=lambda items: [{**blob, "ts": blob["ts"] > 1e12} for blob in items],
    ),
    Call("blobs.meta", BLOB, ours=lambda meta: meta == {"id": BLOB, "size": 11}, why=BROKEN),
    Call("blobs.changes", take=0),
    Call("blobs.push", UNKNOWN_BLOB),
    Call("blobs.createWants", take=1, view=lambda items: items[0][UNKNOWN_BLOB]),
    Call("blobs.push", BLOB),
    Call("blobs.add", NEW_BLOB, send=["one ", "two"], changes=True),
    Call(
        "blobs.rm",
        BLOB,
        changes=True,
        ours=lambda answer: answer is True,
        why="ssb-server returns nothing. Lichen returns whether the blob was here.",
    ),
]

NETWORK = [
    Call("gossip.get", UNKNOWN_FEED),
    Call("gossip.connect", UNKNOWN_FEED, error=(), why=WORDS),
    Call("gossip.add", PEER, "manual"),
    Call("gossip.get", UNKNOWN_FEED, view=place, why=ENTRY),
    Call("gossip.peers", view=lambda peers: [place(peer) for peer in peers], why=ENTRY),
    Call("gossip.connect", ADDRESS, error=(), why=WORDS),
    Call("gossip.disconnect", UNKNOWN_FEED),
    Call("gossip.remove", PEER),
    Call("gossip.peers"),
    Call(
        "gossip.changes",
        then=[["gossip.add", PEER, "manual"]],
        take=1,
        view=lambda items: (items[0]["type"], items[0]["source"], place(items[0]["peer"])),
        why=ENTRY,
    ),
    Call("gossip.remove", UNKNOWN_FEED),
    Call("gossip.reconnect", view=type),
    Call("gossip.enable", "global"),
    Call("gossip.disable", "global"),
    Call("gossip.ping", send=[1], take=1, view=lambda times: times[0] > 1e12),
    Call("replicate.request", UNKNOWN_FEED, True),
    Call("replicate.upto", view=by_id),
    Call("replicate.request", {"id": UNKNOWN_FEED, "replicate": False}),
    Call("replicate.upto", view=by_id),
    Call("replicate.block", FRIEND, UNKNOWN_FEED, True),
    Call("ebt.block", FRIEND, UNKNOWN_FEED, False),
    Call("ebt.request", FRIEND, True, ours=lambda answer: answer is False, why=BROKEN),
    Call("ebt.peerStatus", ME),
    Call(
        "replicate.changes",
        arriving=[{"type": "note"}],
        take=1,
        view=lambda items: sorted(items[0]),
    ),
    Call("invite.create", 1, view=lambda code: (code[:-44], len(code))),
    Call("invite.accept", "nonsense", error=(), why=WORDS),
]

CALLS = [
    *SERVER,
    *MESSAGES,
    *FRIENDS,
    *BLOBS,
    *NETWORK,
    Call("rebuild", changes=True),
    Call("del", UNKNOWN_FEED, changes=True),
]
