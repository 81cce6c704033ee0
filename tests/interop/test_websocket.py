"""Web sockets with ssb-ws: either side dials, and messages and a blob go both ways."""

import os
from collections.abc import Iterator

import pytest
from peers import wait_until
from ports import reserve_port
from scenes import MakePeer

pytestmark = pytest.mark.slow


@pytest.fixture
def ports() -> Iterator[tuple[int, int]]:
    with reserve_port() as our_port, reserve_port() as their_port:
        yield our_port, their_port


@pytest.mark.parametrize("dialler", ["lichen", "legacy"])
def test_exchange_with_ssb_ws(dialler: str, ports: tuple[int, int], make_peer: MakePeer) -> None:
    our_port, their_port = ports
    serving = ("--host", "127.0.0.1", "--no-lan", "--no-web", "--ws-port", str(our_port))
    our_peer = make_peer("lichen", serving=serving)
    their_peer = make_peer("legacy", ws_port=their_port)
    pairs = (our_peer, their_peer), (their_peer, our_peer)
    for peer, other in pairs:
        peer.follow(other.feed)
        peer.publish_many([{"type": "post", "text": "Grüße"}] * 20)
    if dialler == "lichen":
        our_peer.connect(f"ws://127.0.0.1:{their_port}~shs:{their_peer.feed[1:45]}")
    else:
        their_peer.connect(f"ws://127.0.0.1:{our_port}~shs:{our_peer.feed[1:45]}")
    for peer, other in pairs:
        peer.wait_for({other.feed: 21}, 60)
        assert peer.messages(other.feed) == other.messages(other.feed)
        data = os.urandom(500_000)
        blob = other.add_blob(data)
        peer.want_blob(blob)
        wait_until(lambda peer=peer, blob=blob: peer.has_blob(blob))
        assert peer.blob(blob) == data
