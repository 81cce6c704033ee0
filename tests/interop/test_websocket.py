"""Web sockets with ssb-ws: either side dials, and messages and a blob go both ways."""

import os
from collections.abc import Iterator

import pytest
from peers import wait_until
from ports import reserve_port
from scenes import MakePeer


@pytest.fixture
def ports() -> Iterator[tuple[int, int]]:
    with reserve_port() as ours, reserve_port() as theirs:
        yield ours, theirs


@pytest.mark.parametrize("dialler", ["lichen", "legacy"])
def test_exchange_with_ssb_ws(dialler: str, ports: tuple[int, int], make_peer: MakePeer) -> None:
    our_port, their_port = ports
    serving = ("--host", "127.0.0.1", "--no-lan", "--no-web", "--ws-port", str(our_port))
    ours = make_peer("lichen", serving=serving)
    theirs = make_peer("legacy", ws_port=their_port)
    pairs = (ours, theirs), (theirs, ours)
    for one, other in pairs:
        one.follow(other.feed)
        one.publish_many([{"type": "post", "text": "Grüße"}] * 20)
    if dialler == "lichen":
        ours.connect(f"ws://127.0.0.1:{their_port}~shs:{theirs.feed[1:45]}")
    else:
        theirs.connect(f"ws://127.0.0.1:{our_port}~shs:{ours.feed[1:45]}")
    for one, other in pairs:
        one.wait_for({other.feed: 21}, 60)
        assert one.messages(other.feed) == other.messages(other.feed)
        data = os.urandom(500_000)
        blob = other.add_blob(data)
        one.want_blob(blob)
        wait_until(lambda one=one, blob=blob: one.has_blob(blob))
        assert one.blob(blob) == data
