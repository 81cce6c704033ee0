"""Unusual frames after which both ssb-server and Lichen still answer."""

import os
import socket
from contextlib import suppress

import pytest
from peers import Peer
from scenes import SYNC_S_MAX, MakePeer

from lichen.feed.identity import generate_identity
from lichen.node.runtime.home import network_key_default
from lichen.wire.connection import Connection
from lichen.wire.events import BodyType, CallKind
from lichen.wire.packets import END, STREAM, FrameReader, encode_error, encode_request, pack_header

pytestmark = pytest.mark.slow


CALLER = generate_identity(b"c" * 32)
HISTORY = encode_request(
    ("createHistoryStream",), b'[{"id":"%b"}]' % CALLER.id.encode(), CallKind.SOURCE
)
WHOAMI = encode_request(("whoami",), b"[]", CallKind.ASYNC)
LAST_CALL = 100_000


def frames(count: int, *kinds: tuple[int, bytes]) -> bytes:
    return b"".join(
        pack_header(flags | BodyType.JSON, len(body), number) + body
        for number in range(1, count + 1)
        for flags, body in kinds
    )


CASES = {
    "an end without the stream flag": frames(1, (STREAM, HISTORY), (END, b"true")),
    "an end of an async call": frames(1, (0, WHOAMI), (END, encode_error("gone"))),
    "ends of calls that are over": frames(1100, (END, b"true")),
    "8,000 feeds in a row": frames(8000, (STREAM, HISTORY), (END, b"true")),
}


def answers_after(peer: Peer, data: bytes) -> bool:
    wire = Connection(
        identity=generate_identity(os.urandom(32)),
        network_key=network_key_default(),
        ephemeral_seed=os.urandom(32),
        remote=peer.feed,
    )
    port = int(peer.address.partition("~")[0].rpartition(":")[2])
    with socket.create_connection(("127.0.0.1", port), SYNC_S_MAX) as link:
        while not wire.is_ready:
            link.sendall(wire.data_to_send())
            byte = link.recv(1)  # leaves the first box to the reader below
            assert byte
            wire.receive_data(byte)
        last = pack_header(BodyType.JSON, len(WHOAMI), LAST_CALL) + WHOAMI
        reader = FrameReader()
        with suppress(ConnectionError):
            link.sendall(wire._boxer.box(data + last))
            while received := link.recv(65536):
                frames = reader.receive_data(wire._unboxer.receive_data(received))
                if any(frame.number == -LAST_CALL for frame in frames):
                    return True
    return False


@pytest.mark.parametrize("kind", ["legacy", "lichen"])
def test_the_connection_stays(make_peer: MakePeer, kind: str) -> None:
    peer = make_peer(kind)
    assert [name for name, case in CASES.items() if not answers_after(peer, case)] == []
