"""Blob downloads: who is asked, and what follows a lie, a stall or a full disk."""

import hashlib
from typing import Any

import pytest

from lichen.feed.message import BlobId
from lichen.feed.refs import blob_id_from_bytes
from lichen.gossip import effects, events
from lichen.gossip.events import ConnectionId
from lichen.gossip.limits import (
    BLOB_BYTES_MAX,
    DOWNLOAD_STALL_S,
    DOWNLOADS_MAX,
)
from lichen.wire.events import (
    BodyType,
    EndCall,
    ItemsReceived,
)

DATA = bytes(range(256)) * 1000


def blob_of(data: bytes) -> BlobId:
    return blob_id_from_bytes(hashlib.sha256(data).digest())


BLOB = blob_of(DATA)
MANY = [blob_of(b"%d" % number) for number in range(7000)]


def test_each_peer_is_asked_for_one_blob_at_first(peer: Any) -> None:
    first = peer.connect(1)
    second = peer.connect(2)
    sizes = {blob_of(b"%d" % number): 1 for number in range(4)}
    for blob in sizes:
        peer.want(BlobId(blob))
    emitted = peer.say(first, sizes) + peer.say(second, sizes)
    gets = peer.gets(emitted)
    assert {connection for connection, _, _ in gets} == {first, second}
    assert len({blob for _, _, blob in gets}) == len(gets) == 2
    connection, call, blob = gets[0]
    data = next(b"%d" % number for number in range(4) if blob_of(b"%d" % number) == blob)
    emitted = peer.transfer(connection, call, data)
    assert [get[0] for get in peer.gets(emitted)] == [first, first], "of the peer that delivered"


def test_few_blobs_are_fetched_at_once(peer: Any) -> None:
    emitted = []
    peer.probe.dispatch(events.DisclosureChanged(tells_all=True))
    for number in range(12):
        peer.want(MANY[number])
        emitted += peer.say(peer.connect(number + 1), {MANY[number]: 5})
    assert len(peer.gets(emitted)) == DOWNLOADS_MAX


def test_a_peer_cannot_have_us_fetch_without_end(
    peer: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("lichen.gossip.exchange.blobs.FORWARDED_BYTES_MAX", 10)
    asker = peer.connect(1)
    other = peer.connect(2)
    for number in range(20):
        data = b"%d blobs" % number
        peer.say(asker, {blob_of(data): -1})
        peer.say(other, {blob_of(data): len(data)})
        for connection, call, _ in peer.gets():
            peer.transfer(connection, call, data)
    assert len(peer.probe.blobs.held) == 2
    peer.say(other, {MANY[0]: -1})
    assert (asker, {MANY[0]: -2}) in peer.notices(), "the others are helped as before"


def test_of_two_sources_the_lying_one_is_left(peer: Any) -> None:
    liar = peer.connect(1)
    honest = peer.connect(2)
    peer.want(BLOB)
    emitted = peer.say(liar, {BLOB: len(DATA)}) + peer.say(honest, {BLOB: len(DATA)})
    ((connection, call, _),) = peer.gets(emitted)
    assert connection == liar
    wrong = b"x" * len(DATA)
    emitted = peer.transfer(connection, call, wrong)
    ((connection, call, _),) = peer.gets(emitted)
    assert connection == honest
    assert peer.probe.blobs.held == {}
    peer.transfer(connection, call, DATA)
    assert peer.probe.blobs.held == {BLOB: DATA}
    assert peer.probe.node.snapshot().blob_faults == 1
    assert peer.probe.closed(peer.probe.everything) == []


@pytest.mark.parametrize(
    ("items", "expected_error"),
    [
        ([DATA, b"x"], "not the blob"),
        ([DATA + DATA], "not the blob"),
        ([DATA[:-1]], None),
        ([], None),
    ],
)
def test_too_much_or_too_little_never_reaches_the_hash(
    peer: Any, items: list[bytes], expected_error: str | None
) -> None:
    first = peer.connect(1)
    second = peer.connect(2)
    peer.want(BLOB)
    emitted = peer.say(first, {BLOB: len(DATA)}) + peer.say(second, {BLOB: len(DATA)})
    ((connection, call, _),) = peer.gets(emitted)
    emitted = []
    for item in items:
        emitted += peer.give(connection, call, item)
        peer.disk()
    emitted += peer.probe.end(ConnectionId(connection), call)
    peer.disk()
    assert not peer.probe.of(effects.FinishBlob, emitted)
    assert peer.probe.errors(emitted) == ([expected_error] if expected_error else [])
    assert [get[0] for get in peer.gets(emitted)] == [second]
    assert peer.probe.blobs._coming == {}
    assert peer.probe.node.snapshot().blob_faults == 1


@pytest.mark.parametrize("size", [BLOB_BYTES_MAX, 2**40])
def test_a_blob_as_big_as_the_limit_is_not_asked_for(peer: Any, size: int) -> None:
    connection = peer.connect(1)
    peer.want(BLOB)
    peer.say(connection, {BLOB: size})
    assert peer.gets() == []
    peer.say(connection, {BLOB: BLOB_BYTES_MAX - 1})
    assert len(peer.gets()) == 1


def test_text_instead_of_bytes_is_no_blob(peer: Any) -> None:
    connection = peer.connect(1)
    peer.want(BLOB)
    peer.say(connection, {BLOB: 10})
    ((_, call, _),) = peer.gets()
    peer.probe.receive(connection, ItemsReceived(call, BodyType.JSON, [b"{}"]))
    assert peer.probe.errors() == ["not the blob"]
    assert not peer.probe.of(effects.WriteBlob)


@pytest.mark.parametrize("claims_first", [True, False])
def test_after_three_lies_nothing_is_asked_of_a_peer(peer: Any, claims_first: bool) -> None:
    liar = peer.connect(1)
    blobs = [blob_of(b"%d" % number) for number in range(6)]
    for blob in blobs:
        peer.want(blob)
    if claims_first:
        peer.say(liar, dict.fromkeys(blobs, 1))
    for blob in blobs:
        emitted = list(peer.probe.out) if claims_first else peer.say(liar, {blob: 1})
        for connection, call, _ in peer.gets(emitted):
            peer.transfer(connection, call, b"?")
    assert len(peer.gets(peer.probe.everything)) == 3
    assert peer.probe.node.snapshot().blob_faults == 3


def test_a_stalled_download_is_tried_elsewhere(peer: Any) -> None:
    first = peer.connect(1)
    second = peer.connect(2)
    peer.want(BLOB)
    emitted = peer.say(first, {BLOB: len(DATA)}) + peer.say(second, {BLOB: len(DATA)})
    ((connection, call, _),) = peer.gets(emitted)
    peer.give(connection, call, DATA[:1000])
    peer.disk()
    assert peer.gets(peer.probe.wait(DOWNLOAD_STALL_S - 1)) == []
    emitted = peer.probe.wait(2)
    assert [get[0] for get in peer.gets(emitted)] == [second]
    assert peer.probe.errors(emitted) == ["stalled"]
    assert len(peer.probe.of(effects.DropBlob, emitted)) == 1
    peer.give(connection, call, DATA[1000:])
    assert not peer.probe.of(effects.WriteBlob), "what comes late is dropped"


def test_silence_while_we_do_not_read_is_no_stall(peer: Any) -> None:
    connection = peer.connect(1)
    peer.want(BLOB)
    peer.say(connection, {BLOB: len(DATA)})
    peer.probe.node._state.sessions[connection].is_paused = True
    assert peer.probe.errors(peer.probe.wait(DOWNLOAD_STALL_S * 3)) == []
    peer.probe.node._state.sessions[connection].is_paused = False
    assert peer.probe.errors(peer.probe.wait(DOWNLOAD_STALL_S * 2)) == ["stalled"]


def test_a_download_that_trickles_is_abandoned(peer: Any) -> None:
    slow = peer.connect(1)
    peer.want(BLOB)
    peer.say(slow, {BLOB: len(DATA)})
    ((connection, call, _),) = peer.gets()
    emitted: list[Any] = []
    for _ in range(70):
        peer.give(connection, call, b"x")
        emitted += peer.probe.wait(10, step_s=5)
        if peer.probe.errors(emitted):
            break
    assert "stalled" in peer.probe.errors(emitted)
    assert 590 <= peer.probe.now - 1000 <= 620


def test_disconnect_in_mid_download_moves_on(peer: Any) -> None:
    first = peer.connect(1)
    second = peer.connect(2)
    peer.want(BLOB)
    emitted = peer.say(first, {BLOB: len(DATA)}) + peer.say(second, {BLOB: len(DATA)})
    ((connection, call, _),) = peer.gets(emitted)
    peer.give(connection, call, DATA[:1000])
    peer.disk()
    emitted = peer.probe.dispatch(events.Disconnected(ConnectionId(connection), "gone"))
    assert peer.probe.of(effects.DropBlob, emitted) == [
        effects.DropBlob(ConnectionId(connection), call)
    ]
    ((connection, call, _),) = peer.gets(emitted)
    assert connection == second
    peer.transfer(connection, call, DATA)
    assert BLOB in peer.probe.blobs.held


def test_disconnect_while_the_disk_works_loses_nothing(peer: Any) -> None:
    connection = peer.connect(1)
    peer.want(BLOB)
    peer.say(connection, {BLOB: len(DATA)})
    ((_, call, _),) = peer.gets()
    peer.give(connection, call, DATA)
    peer.disk()
    (finish,) = peer.probe.of(effects.FinishBlob, peer.probe.end(connection, call))
    assert not peer.probe.of(
        effects.DropBlob, peer.probe.dispatch(events.Disconnected(connection, "gone"))
    )
    emitted = peer.probe.dispatch(peer.probe.blobs.finish(finish, is_disk_full=False))
    assert [notice.topic for notice in peer.probe.of(effects.Notify, emitted)] == ["blob"]


def test_an_error_of_the_peer_is_tried_again_later(peer: Any) -> None:
    connection = peer.connect(1)
    peer.want(BLOB)
    peer.say(connection, {BLOB: len(DATA)})
    ((_, call, _),) = peer.gets()
    peer.probe.end(connection, call, "could not get blob")
    assert peer.gets() == []
    assert peer.probe.node.snapshot().blob_faults == 0
    notices = peer.notices(peer.probe.wait(70))
    assert notices == [(connection, {BLOB: -1})]
    peer.say(connection, {BLOB: len(DATA)})
    assert len(peer.gets()) == 1


def test_a_full_disk_holds_everything_and_is_tried_later(peer: Any) -> None:
    first = peer.connect(1)
    second = peer.connect(2)
    peer.want(BLOB)
    emitted = peer.say(first, {BLOB: len(DATA)}) + peer.say(second, {BLOB: len(DATA)})
    ((connection, call, _),) = peer.gets(emitted)
    peer.give(connection, call, DATA)
    peer.disk()
    peer.probe.end(ConnectionId(connection), call)
    emitted = peer.disk(is_full=True)
    assert peer.gets(emitted) == [], "another peer's bytes do not fit either"
    assert peer.probe.node.snapshot().blob_faults == 0
    emitted = peer.probe.wait(70)
    assert len(peer.gets(emitted)) == 1


def test_adding_by_hand_what_is_being_fetched_ends_the_download(peer: Any) -> None:
    connection = peer.connect(1)
    peer.want(BLOB)
    peer.say(connection, {BLOB: len(DATA)})
    ((_, call, _),) = peer.gets()
    peer.give(connection, call, DATA[:10])
    peer.probe.blobs.add(DATA)
    peer.probe.dispatch(events.BlobStored(BLOB, len(DATA)))
    assert peer.probe.commands(EndCall) == [EndCall(call)]
    assert len(peer.probe.of(effects.DropBlob)) == 1
    peer.want(MANY[0])
    peer.say(connection, {MANY[0]: 1})
    assert len(peer.gets()) == 1, "the peer is free for the next one"
