"""Unusual frames after which both ssb-server and Lichen still answer."""

import os
import socket
from collections.abc import Callable
from contextlib import suppress

import pytest
from nacl.bindings import crypto_secretbox_easy
from peers import Peer
from scenes import SYNC_S_MAX, MakePeer

from lichen.feed.identity import generate_identity
from lichen.node.runtime.home import network_key_default
from lichen.wire.boxstream import NONCE_BYTES, TAG_BYTES, Boxer
from lichen.wire.connection import Connection
from lichen.wire.events import BodyType, CallKind
from lichen.wire.packets import END, STREAM, FrameReader, encode_error, encode_request, pack_header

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


def in_one_box(boxer: Boxer, data: bytes) -> bytes:
    first, second = ((boxer._nonce + step).to_bytes(NONCE_BYTES) for step in range(2))
    boxer._nonce += 2
    body = crypto_secretbox_easy(data, second, boxer._key)
    header = crypto_secretbox_easy(len(data).to_bytes(2) + body[:TAG_BYTES], first, boxer._key)
    return header + body[TAG_BYTES:]


CASES = {
    "an end without the stream flag": (Boxer.box, frames(1, (STREAM, HISTORY), (END, b"true"))),
    "an end of an async call": (Boxer.box, frames(1, (0, WHOAMI), (END, encode_error("gone")))),
    "ends of calls that are over": (Boxer.box, frames(1100, (END, b"true"))),
    "8,000 feeds at once": (Boxer.box, frames(8000, (STREAM, HISTORY))),
    "a long box": (in_one_box, frames(200, (0, WHOAMI))),
}


def answers_after(peer: Peer, box: Callable[[Boxer, bytes], bytes], data: bytes) -> bool:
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
            link.sendall(box(wire._boxer, data + last))
            while received := link.recv(65536):
                found = reader.receive_data(wire._unboxer.receive_data(received))
                if any(each.number == -LAST_CALL for each in found):
                    return True
    return False


@pytest.mark.parametrize("kind", ["legacy", "lichen"])
def test_the_connection_stays(make_peer: MakePeer, kind: str) -> None:
    peer = make_peer(kind)
    assert [name for name, case in CASES.items() if not answers_after(peer, *case)] == []
