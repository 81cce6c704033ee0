"""One world twice: real crypto at both ends of every link, and stand-ins of the same sizes."""

import os
from collections.abc import Sequence
from hashlib import blake2b

import msgspec
import pytest

from lichen.gossip import events
from lichen.gossip.effects import Effect
from lichen.gossip.events import Event
from lichen.lab.conformance.wired import WiredWorld
from lichen.lab.world.peers import LabPeer
from lichen.lab.world.rng import Rng
from lichen.lab.world.world import Watcher, World

pytestmark = pytest.mark.slow


PEERS = int(os.environ.get("LICHEN_WIRED_PEERS", "12"))
"""The campaign runs 50."""


def unsigned(value: object, world: World) -> object:
    """Return a value without what depends on signatures: messages by stamp, without ids."""
    if isinstance(value, bytes):
        is_message = value.startswith((b'{"previous"', b'{"author"'))
        return world.feed_format.stamp(value) if is_message else value
    if isinstance(value, msgspec.Struct):
        return [unsigned(getattr(value, name), world) for name in value.__struct_fields__]
    if isinstance(value, list | tuple):
        return [unsigned(element, world) for element in value]
    return "%" if isinstance(value, str) and value.startswith("%") else value


class Trace(Watcher):
    """A hash of all events and effects, except for what depends on signatures."""

    def __init__(self, world: World) -> None:
        self._world = world
        self._hash = blake2b()
        self.told: dict[str, int] = {}

    def handled(self, peer: LabPeer, event: Event, answer: Sequence[Effect]) -> None:
        name = type(event).__name__
        self.told[name] = self.told.get(name, 0) + 1
        for value in (event, *answer):
            trace_entry = (peer.number, self._world.now, type(value), unsigned(value, self._world))
            self._hash.update(repr(trace_entry).encode())

    def digest(self) -> str:
        return self._hash.hexdigest()


def play(world: World) -> tuple[Trace, World]:
    """Let peers follow, write, push a blob, part, and meet again."""
    trace = Trace(world)
    world.watcher = trace
    rng = Rng(3, "wired")
    peers = [world.add_peer() for _ in range(PEERS)]
    for peer in peers:
        peer.follow(*(other for other in peers if other is not peer and rng.happens(0.5)))
        for _ in range(rng.between(1, 9)):
            peer.publish()
    for number, peer in enumerate(peers):
        world.connect(peer, peers[(number + 1) % PEERS])
        world.connect(peer, peers[(number + 1 + rng.between(1, PEERS - 3)) % PEERS])
    world.run(10)
    blob = peers[0].add_blob(rng.octets(150_000))
    world.dispatch(peers[1], events.BlobWanted(blob))
    peers[2].speaks_ebt = False
    peers[2].block(peers[3])
    peers[4].crash()
    world.run(20)
    peers[4].start()
    for peer in peers:
        peer.publish()
    world.run(45)
    assert blob in peers[1].blobs.held
    return trace, world


def test_real_connections_and_stand_ins_leave_the_same_trace() -> None:
    sealed_trace, sealed = play(World(7))
    wired_trace, wired = play(WiredWorld(7))
    assert wired.message_count == sealed.message_count > PEERS * PEERS
    assert wired.byte_count == sealed.byte_count
    assert wired.event_count == sealed.event_count
    assert wired.trace_hash == sealed.trace_hash
    assert wired_trace.told == sealed_trace.told
    assert {"Connected", "Disconnected", "BlobStored", "BlobRead"} <= wired_trace.told.keys()
    assert wired_trace.digest() == sealed_trace.digest()
    texts = [peer.log.feeds[peer.id][0] for peer in (sealed.peers[0], wired.peers[0])]
    assert texts[0] != texts[1]
    assert len(texts[0]) == len(texts[1])
