"""Several requests to one peer, and rivals: a peer that lies or stalls gains nothing from them."""

import hashlib
import itertools
from typing import Any

import pytest

from lichen.feed.refs import blob_id_from_bytes
from lichen.gossip import effects, events
from lichen.gossip.limits import (
    BLOB_BYTES_MAX,
    DOWNLOAD_STALL_S,
    REQUESTS_MAX,
    REQUESTS_PER_PEER_MAX,
    RIVAL_S_MIN,
    TRANSFERS_REMEMBERED_MAX,
)
from lichen.wire.events import FrameArriving

LARGE = 1_000_000


class Scene:
    """A probe that wants blobs, and the peers that announce them."""

    def __init__(self, peer: Any) -> None:
        self.peer = peer
        self.probe = peer.probe
        self.data: dict[str, bytes] = {}
        self._numbers = itertools.count()

    def announce(self, count: int, size: int, *connections: int) -> list[str]:
        blobs = []
        for number in itertools.islice(self._numbers, count):
            data = (b"%d" % number).ljust(size)
            blobs.append(blob_id_from_bytes(hashlib.sha256(data).digest()))
            self.data[blobs[-1]] = data
            self.peer.want(blobs[-1])
        for connection in connections:
            self.peer.say(connection, dict.fromkeys(blobs, size))
        return blobs

    def asked(self, connection: int) -> list[Any]:
        return self.probe.node._state.blobs.peers[connection].supplier.running()

    def deliver(self, connection: int, *, is_wrong: bool = False) -> None:
        first = self.asked(connection)[0]
        rest = self.data[first.blob][first.received :]
        self.peer.transfer(connection, first.call, b"?" * len(rest) if is_wrong else rest)

    def trickle(self, connection: int, seconds: float, bytes_per_s: int = 1) -> None:
        for _ in range(int(seconds)):
            for download in self.asked(connection):
                part = self.data[download.blob][download.received : download.received + bytes_per_s]
                self.peer.give(connection, download.call, part)
                self.peer.disk()
            self.probe.wait(1)

    def connect_proven(self, number: int, size: int = 10_000) -> int:
        """Connect a peer that has delivered enough for the most requests."""
        connection = self.peer.connect(number)
        for _ in self.announce(11, size, connection):
            self.deliver(connection)
        return connection


@pytest.fixture
def scene(peer: Any) -> Scene:
    return Scene(peer)


def test_only_a_right_hash_earns_more_requests(scene: Scene) -> None:
    connection = scene.peer.connect(1)
    scene.announce(1, LARGE, connection)
    scene.announce(50, 10, connection)
    scene.trickle(connection, 1, LARGE - 1)
    assert len(scene.asked(connection)) == 1
    scene.deliver(connection)
    assert len(scene.asked(connection)) == 4


def test_requests_are_limited_for_each_peer_and_in_all(scene: Scene) -> None:
    connections = [scene.connect_proven(number) for number in (1, 2, 3)]
    scene.announce(100, 10, *connections)
    counts = [len(scene.asked(connection)) for connection in connections]
    assert counts == [REQUESTS_PER_PEER_MAX, REQUESTS_MAX - REQUESTS_PER_PEER_MAX, 1]


def test_little_waits_for_a_slow_disk(scene: Scene) -> None:
    connection = scene.connect_proven(1)
    scene.announce(10, LARGE, connection)
    sent = 0
    while downloads := scene.asked(connection):
        scene.peer.give(connection, downloads[0].call, scene.data[downloads[0].blob])
        scene.probe.end(connection, downloads[0].call)
        sent += LARGE
    assert BLOB_BYTES_MAX <= sent < BLOB_BYTES_MAX + LARGE


@pytest.mark.parametrize("fault", ["lie", "stall", "trickle"])
def test_a_peer_that_turns_bad_keeps_one_request(scene: Scene, fault: str) -> None:
    connection = scene.connect_proven(1)
    scene.announce(20, 100, connection)
    assert len(scene.asked(connection)) == 20
    if fault == "lie":
        scene.deliver(connection, is_wrong=True)
    else:
        scene.trickle(connection, DOWNLOAD_STALL_S + 1, int(fault == "trickle"))
    assert len(scene.asked(connection)) == 1
    assert scene.probe.errors(scene.probe.everything).count("not now") == 19


def test_later_blobs_do_not_hide_that_the_first_has_stalled(scene: Scene) -> None:
    connection = scene.connect_proven(1)
    scene.announce(2, 100, connection)
    _first, second = scene.asked(connection)
    for _ in range(int(DOWNLOAD_STALL_S) + 1):
        scene.peer.give(connection, second.call, b"x")
        scene.probe.wait(1)
    assert "stalled" in scene.probe.errors(scene.probe.everything)


def test_a_missing_blob_does_not_end_the_other_requests(scene: Scene) -> None:
    connection = scene.connect_proven(1)
    scene.announce(3, 100, connection)
    first, *others = scene.asked(connection)
    scene.probe.end(connection, first.call, "could not get blob")
    assert scene.asked(connection) == others


def test_a_disconnect_drops_every_partial_blob(scene: Scene) -> None:
    connection = scene.connect_proven(1)
    scene.announce(3, 100, connection)
    scene.trickle(connection, 1)
    emitted = scene.probe.dispatch(events.Disconnected(connection, "gone"))
    assert len(scene.probe.of(effects.DropBlob, emitted)) == 3


def test_a_fast_peer_takes_over_all_that_a_silent_one_holds(scene: Scene) -> None:
    silent = scene.connect_proven(1)
    fast = scene.connect_proven(2)
    blobs = scene.announce(20, 100, silent, fast)
    scene.probe.wait(RIVAL_S_MIN + 1)
    for _ in blobs:
        scene.deliver(fast)
    assert scene.probe.blobs.held.keys() >= set(blobs)
    assert scene.asked(silent) == []


@pytest.mark.parametrize("fault", ["lie", "stall", "leave"])
def test_a_bad_rival_does_not_interrupt_the_first_download(scene: Scene, fault: str) -> None:
    slow = scene.peer.connect(1)
    bad = scene.peer.connect(2)
    (blob,) = scene.announce(1, LARGE, slow, bad)
    scene.trickle(slow, RIVAL_S_MIN, 10_000)
    if fault == "lie":
        scene.deliver(bad, is_wrong=True)
    elif fault == "leave":
        scene.probe.dispatch(events.Disconnected(bad, "gone"))
    scene.trickle(slow, 60, 10_000)
    scene.deliver(slow)
    assert blob in scene.probe.blobs.held
    assert [get[0] for get in scene.peer.gets(scene.probe.everything)] == [slow, bad]


def test_a_rival_continues_if_the_first_download_fails(scene: Scene) -> None:
    slow = scene.peer.connect(1)
    other = scene.peer.connect(2)
    (blob,) = scene.announce(1, LARGE, slow, other)
    scene.trickle(slow, RIVAL_S_MIN, 10_000)
    scene.deliver(slow, is_wrong=True)
    scene.deliver(other)
    assert blob in scene.probe.blobs.held
    assert len(scene.peer.gets(scene.probe.everything)) == 2


@pytest.mark.parametrize(("size", "rival_count"), [(300_000, 0), (LARGE, 2)])
def test_few_rivals_are_tried_if_our_own_line_is_slow(
    scene: Scene, size: int, rival_count: int
) -> None:
    connections = [scene.peer.connect(number) for number in (1, 2, 3, 4)]
    scene.announce(1, size, *connections)
    scene.trickle(connections[0], 25, 10_000)
    assert scene.probe.errors(scene.probe.everything) == ["not now"] * rival_count


def test_a_part_of_a_chunk_is_progress_for_its_blob_and_those_behind_it(scene: Scene) -> None:
    connection = scene.connect_proven(1)
    blobs = (
        scene.announce(2, 100, connection)
        + scene.announce(2, LARGE, connection)
        + scene.announce(1, 100)
    )
    _first, second, _third = scene.asked(connection)
    scene.probe.receive(connection, FrameArriving(second.call))
    moved = [scene.probe.node.blobs_moved_at([blob]) == scene.probe.now for blob in blobs]
    assert moved == [False, True, True, True, False]


def test_a_stalled_download_restarts_once_the_peer_answers_again(scene: Scene) -> None:
    connection = scene.peer.connect(1)
    (blob,) = scene.announce(1, 100, connection)
    assert scene.peer.notices(scene.probe.wait(DOWNLOAD_STALL_S + 1)) == [(connection, {blob: -1})]
    assert scene.asked(connection) == []
    scene.peer.say(connection, {blob: 100})
    assert len(scene.asked(connection)) == 1


def test_the_times_of_old_transfers_are_forgotten(scene: Scene) -> None:
    connection = scene.peer.connect(1)
    blobs = scene.announce(TRANSFERS_REMEMBERED_MAX + 1, 10, connection)
    for _ in blobs:
        scene.deliver(connection)
    assert [blob for blob in blobs if scene.probe.node.blobs_moved_at([blob]) < 0] == blobs[:1]
