"""Floods and malformed input about blobs, and the consistency of the blob state."""

import hashlib
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from lichen.feed.message import BlobId
from lichen.feed.refs import blob_id_from_bytes
from lichen.gossip import effects, events
from lichen.gossip.limits import (
    WANTS_FORWARDED_MAX,
    WANTS_OWN_MAX,
    WANTS_REMEMBERED_STRANGER_MAX,
)
from lichen.wire.events import (
    CallKind,
)

pytestmark = pytest.mark.slow


DATA = bytes(range(256)) * 1000
STRANGER = 9


def blob_of(data: bytes) -> BlobId:
    return blob_id_from_bytes(hashlib.sha256(data).digest())


BLOB = blob_of(DATA)
MANY = [blob_of(b"%d" % number) for number in range(7000)]


def test_many_wants_are_bounded(peer: Any) -> None:
    friend = peer.connect(1)
    stranger = peer.connect(STRANGER)
    wants = dict.fromkeys(MANY, -1)
    peer.say(friend, wants)
    peer.say(stranger, wants)
    blobs = peer.probe.node._state.blobs
    assert len(blobs.wants) == WANTS_FORWARDED_MAX
    assert len(blobs.peers[friend].wants) == 5000
    assert len(blobs.peers[stranger].wants) == WANTS_REMEMBERED_STRANGER_MAX
    for blob in MANY:
        peer.want(blob)
    assert len(blobs._own) == WANTS_OWN_MAX
    assert len(blobs.wants) <= WANTS_OWN_MAX + WANTS_FORWARDED_MAX
    peer.probe.dispatch(events.Disconnected(friend, "gone"))
    assert set(blobs.wants) == set(blobs._own)


@pytest.mark.parametrize(
    "item",
    [b"[]", b"7", b"null", b'"x"', b"{", b"", b"\xff", b'{"&x":-1' + b" " * 2_000_000 + b"}"],
)
def test_too_many_items_that_are_not_objects_close_the_connection(peer: Any, item: bytes) -> None:
    connection = peer.connect(1)
    for number in range(101):
        assert peer.probe.closed(peer.probe.everything) == [], number
        peer.say(connection, item)
    assert peer.probe.closed() == ["malformed-items"]


def test_other_keys_and_values_are_ignored(peer: Any) -> None:
    connection = peer.connect(1)
    nonsense = {
        "nonsense": -1, BLOB + "?unbox=x": -1, BLOB[1:]: -1, MANY[0]: "x", MANY[1]: None,
        MANY[2]: 0, MANY[3]: True, MANY[4]: 1.5, MANY[5]: [-1], MANY[6]: -1e300, BLOB: -1.0,
    }  # fmt: skip
    peer.say(connection, nonsense)
    assert peer.notices() == [(connection, {BLOB: -2})]


def test_repeated_create_wants_calls_close_the_connection(peer: Any) -> None:
    connection = peer.connect(1)
    for number in range(100, 130):
        peer.probe.call(connection, "blobs", "createWants", kind=CallKind.SOURCE, number=-number)
        if peer.probe.closed():
            break
    assert peer.probe.closed() == ["wants-flood"]


blobs_some = st.sampled_from([BLOB, *MANY[:3], "nonsense"])
steps = st.one_of(
    st.tuples(st.just("say"), st.integers(0, 3), st.dictionaries(
        blobs_some, st.integers(-4, 4) | st.just(len(DATA)), max_size=3)),
    st.tuples(st.just("give"), st.integers(0, 3), st.sampled_from([b"0", b"x", DATA])),
    st.tuples(st.just("end"), st.integers(0, 3), st.sampled_from([None, "no"])),
    st.tuples(st.just("want"), st.just(0), st.sampled_from([BLOB, *MANY[:3]])),
    st.tuples(st.just("leave"), st.integers(0, 3), st.none()),
    st.tuples(st.just("wait"), st.just(0), st.integers(1, 90)),
    st.tuples(st.just("disk"), st.just(0), st.booleans()),
)  # fmt: skip


@given(story=st.lists(steps, max_size=40), is_busy=st.booleans())
@settings(max_examples=150, deadline=None)
def test_the_state_stays_consistent_whatever_peers_do(
    make_probe: Any, make_blob_probe: Any, story: list[Any], is_busy: bool
) -> None:
    peer = make_blob_probe(make_probe(follows=3, keeps_blobs=True))
    probe = peer.probe
    connections = [peer.connect(number) for number in (1, 2, 3, STRANGER)]
    if is_busy:  # so that short stories have several requests to a peer, and rivals
        for blob_peer in probe.node._state.blobs.peers.values():
            blob_peer.supplier.allowed_count = 3
            blob_peer.supplier._recent_bytes = 1e6
        for blob in MANY[:3]:
            peer.want(blob)
            for connection in connections:
                peer.say(connection, {blob: 1})
        probe.wait(3)
        assert all(download.rival for download in probe.node._state.blobs.downloads.values())
    waiting: list[Any] = []
    for name, index, value in story:
        connection = connections[index]
        other = probe.node._state.blobs.peers.get(connection)
        download = next(iter(other.supplier.running() if other else ()), None)
        if name == "say":
            peer.say(connection, value)
        elif name == "give" and download is not None:
            peer.give(connection, download.call, value)
        elif name == "end" and download is not None:
            probe.end(connection, download.call, value)
        elif name == "want":
            peer.want(value)
        elif name == "leave":
            probe.dispatch(events.Disconnected(connection, "gone"))
            connections[index] = peer.connect((1, 2, 3, STRANGER)[index])
        elif name == "wait":
            probe.wait(value, step_s=30)
        elif name == "disk" and waiting:
            probe.dispatch(probe.blobs.finish(waiting.pop(0), is_disk_full=value))
        for effect in probe.out:
            if isinstance(effect, effects.WriteBlob):
                probe.blobs.write(effect)
            elif isinstance(effect, effects.DropBlob):
                probe.blobs.drop(effect.connection, effect.call)
        waiting += probe.of(effects.FinishBlob)
        check_consistency(probe.node._state.blobs, waiting)
    for blob, data in probe.blobs.held.items():
        assert blob_of(data) == blob


def check_consistency(blobs: Any, waiting: list[Any]) -> None:
    for blob, want in blobs.wants.items():
        assert want.is_own or want.askers or blob in blobs.downloads
        assert want.is_own == (blob in blobs._own)
        assert want.claims.keys() <= blobs.peers.keys()
        assert want.askers.keys() <= blobs.peers.keys()
        is_ready = bool(want.claims) and blob not in blobs.downloads
        assert (blob in blobs._ready) == is_ready
    assert blobs._ready.keys() <= blobs.wants.keys()
    busy = {
        download for peer in blobs.peers.values() for download in peer.supplier.downloads.values()
    }
    downloads = {download for first in blobs.downloads.values() for download in first.with_rival()}
    finishing = {download for download in downloads if download.is_finishing}
    assert busy <= downloads <= busy | finishing
    assert {download.blob for download in finishing} <= {effect.blob for effect in waiting}
