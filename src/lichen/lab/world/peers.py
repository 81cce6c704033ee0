"""A simulated peer: a core, an in-memory log, and the state that it would have on disk."""

from __future__ import annotations

from collections.abc import Callable
from hashlib import sha256
from typing import TYPE_CHECKING, Protocol

import orjson

from lichen.feed.content import Contact
from lichen.feed.message import BlobId, FeedId, RawMessage
from lichen.feed.refs import feed_id_from_bytes
from lichen.gossip import effects, events
from lichen.gossip.effects import Effect
from lichen.gossip.events import Address, ConnectionId, Event
from lichen.gossip.node import Node
from lichen.lab.world.formats import SealedIdentity, lab_identity
from lichen.lab.world.memory import MemoryBlobs, MemoryLog
from lichen.lab.world.rng import Rng

if TYPE_CHECKING:
    from lichen.lab.world.links import End
    from lichen.lab.world.world import World
    from lichen.wire.events import Command

START_MS = 1_577_836_800_000
"""The peers' wall-clock time at second 0."""
NOTICE_S = 2.0
"""A real peer checks its clocks this often, so it notices a sleep at most this late."""


class Core(Protocol):
    """What a world can run as a peer: a ``Node``, or a script that misbehaves."""

    def handle(self, event: Event, now: float) -> list[Effect]:
        """Handle an event; return the effects to perform."""
        ...

    def may_connect(self, peer: FeedId) -> bool:
        """Return whether to accept a peer."""
        ...


class Behaviour(Protocol):
    """Alters the outgoing commands of an honest core, to make its peer Byzantine."""

    def say(self, end: "End", command: "Command") -> "Command | None":
        """Return the command to send instead, or None to drop it."""
        ...


def lab_feed_id(number: int, seed: str = "") -> FeedId:
    """Return an id without a known key, for tests of a single core."""
    return feed_id_from_bytes(sha256(f"{seed} peer {number}".encode()).digest())


class Disk:
    """A simulated disk. Writes fail while it is full or has ``faults_left``."""

    __slots__ = ("faults_left", "is_full", "write_s")

    def __init__(self, write_s: tuple[float, float]) -> None:
        self.is_full = False
        self.faults_left = 0
        self.write_s = write_s
        """The shortest and the longest time from ``Ingest`` to ``Ingested``."""

    def fault(self) -> str | None:
        """Return why a write fails, None if it does not."""
        if self.is_full:
            return "disk full"
        if self.faults_left:
            self.faults_left -= 1
            return "input/output error"
        return None


class LabPeer:
    """One peer of a world."""

    def __init__(
        self,
        world: "World",
        number: int,
        *,
        hops_max: int = 2,
        make_core: Callable[[LabPeer], Core] | None = None,
        own: FeedId | None = None,
        contacts: tuple[Contact, ...] = (),
        address: str | None = None,
    ) -> None:
        self.world = world
        self.number = number
        self.name = f"p{number}"
        self.identity = lab_identity(number, is_sealed=world.is_sealed)
        if own is not None:
            self.identity = SealedIdentity(own, bytes(64))
        self.id = self.identity.id
        self.lan_address = f"net:10.0.{number // 250}.{number % 250 + 1}:8008~shs:{self.id[1:-8]}"
        self.address = f"lab:{self.name}" if address is None else address
        self.hops_max = hops_max
        self.rng = Rng(world.seed, "peer", number)
        self.log = MemoryLog(self.id, world.feed_format)
        self.blobs = MemoryBlobs()
        self.disk = Disk(world.ingest_s)
        self._set_up_local_state()
        self.is_silent = False
        """The peer's machine is off or asleep: a dial gets no answer, not even a refusal."""
        self.notices: list[effects.Notify] = []
        self.ends: dict[ConnectionId, End] = {}
        self.dials: dict[str, int] = {}
        """The number of the latest dial to each address. Earlier dials report nothing."""
        self.is_up = False
        self.run_count = 0
        self.wake_at = 0.0
        self.woken_at: float | None = None
        self.waiting: list[effects.Ingest] = []
        """Batches for the next transaction."""
        self.is_auditing = False
        """A step of the audit is under way."""
        self.audit_rng = Rng(world.seed, "audit", number)
        self.distrusted: dict[FeedId, None] = {}
        self.unreported = 0
        """Changes of the log that have not been reported to the core yet."""
        self.uplink_bytes_per_s = world.uplink_bytes_per_s
        self.uplink_free_at = 0.0
        self.slowness = 1.0
        """Factor on the delay of its links, both ways, from now on. The slower end counts."""
        self.clock_offset_s = 0.0
        """How far the clock of its core is behind that of the world."""
        self.behaviour: Behaviour | None = None
        self.speaks_ebt = True
        self.core: Core
        self._make_core = make_core
        self._contacts = contacts
        self._clean_end = True
        world.register(self)

    def _set_up_local_state(self) -> None:
        """Initialise the state that survives a restart, apart from log and blobs."""
        self.pushes: dict[BlobId, tuple[FeedId, ...]] = {}
        self.saved_clocks: dict[FeedId, dict[FeedId, int]] = {}
        self.addresses: dict[str, Address] = {}
        self.offered: dict[str, Address] = {}
        """Offered addresses, among which the core chooses."""
        self.dials_all = False
        """Dial all ``addresses`` from the next start on, for scenarios with a fixed graph."""
        self.is_guarded = False
        self.own_claims: dict[FeedId, int] = {}
        self.asked_peers: tuple[FeedId, ...] = ()

    @property
    def node(self) -> Node:
        """The core, which must be a real ``Node``."""
        assert isinstance(self.core, Node), "a script has no such state"
        return self.core

    @property
    def is_disk_full(self) -> bool:
        """Whether the disk is full."""
        return self.disk.is_full

    @is_disk_full.setter
    def is_disk_full(self, is_full: bool) -> None:
        self.disk.is_full = is_full

    def start(self) -> None:
        """Start a run. After a crash, the saved clocks of other peers are discarded."""
        self.is_up = True
        self.is_silent = False
        self.run_count += 1
        self.dials.clear()
        self.woken_at = None
        self.is_auditing = False
        self.log.lost_contacts.clear()
        if not self._clean_end:
            self.distrust_clocks()
        self._clean_end = False
        if self._make_core is None:
            parse = self.world.feed_format.parse
            self.core = Node(self.id, self.log, self.rng, parse, self.blobs)
        else:
            self.core = self._make_core(self)
        if self.dials_all:
            self.world.dispatch(self, events.LinksChanged(dials_all=True))
        for other, clock in self.saved_clocks.items():
            self.world.dispatch(self, events.ClockRecalled(other, clock))
        self.world.dispatch(
            self,
            events.Started(
                contacts=(*self._contacts, *self.log.contacts()),
                addresses=tuple(self.addresses.values()),
                hops_max=self.hops_max,
                is_guarded=self.is_guarded,
                asked_peers=self.asked_peers,
                own_claims=tuple(self.own_claims.items()),
                forked=tuple(self.log.forked),
                pushes=tuple(self.pushes.items()),
                distrusted=tuple(self.distrusted),
            ),
        )
        if self.offered:
            self.world.dispatch(self, events.AddressesOffered(tuple(self.offered.values())))
        self.world.audit_later(self)

    def offer(self, *others: LabPeer) -> None:
        """Make addresses known, now and in later runs, as ``pub`` messages do."""
        addresses = tuple(
            Address(other.address, other.id, False, events.FROM_PUB) for other in others
        )
        self.offered.update((address.address, address) for address in addresses)
        self.world.dispatch(self, events.AddressesOffered(addresses))

    def vanish(self) -> None:
        """Stop the machine without notice. Its links never carry anything again."""
        self._finish_writes()
        self.is_up = False
        self.is_silent = True
        for end in self.ends.values():
            end.pipe.is_stuck = end.other.pipe.is_stuck = True

    def sleep(self, for_s: float, *, is_reset: bool = False) -> None:
        """Vanish for a while, with the clock of the core stopped.

        ``is_reset``: the old links report their end after the sleep, instead of staying silent.
        """
        self.vanish()
        self.world.after(for_s, self._wake, for_s, list(self.ends.values()) if is_reset else [])

    def _wake(self, slept_s: float, reset: "list[End]") -> None:
        world = self.world
        self.is_up = True
        self.is_silent = False
        self.is_auditing = False
        self.jump_clock(-slept_s)
        world.audit_later(self)
        world.after(NOTICE_S, world.dispatch, self, events.Resumed())
        for end in reset:
            world.after(NOTICE_S + end.pipe.delay_s + end.other.pipe.delay_s, self._reset, end)

    def _reset(self, end: "End") -> None:
        if end.is_alive:
            self.world.break_link(end, "reset")
        else:  # the other side closed it during the sleep
            self.world.dispatch(self, events.Disconnected(end.connection, "reset"))

    def jump_clock(self, by_s: float) -> None:
        """Move the core's clock forward or back. The core then resets its timer."""
        self.clock_offset_s -= by_s
        self.world.dispatch(self, events.Woke())

    def distrust_clocks(self) -> None:
        """Discard the saved clocks, since messages may have been lost after they were saved."""
        self.saved_clocks.clear()

    def stop(self) -> None:
        """Stop the peer cleanly."""
        self._finish_writes()
        for end in list(self.ends.values()):
            self.world.break_link(end, "stopping")
        self.log.sync()
        self._clean_end = True
        self.is_up = False
        self._drop_memory()

    def _finish_writes(self) -> None:
        """Finish pending writes, as a store does before it closes."""
        if self.waiting and self.is_up:
            self.world.write(self, self.run_count)

    def crash(self) -> None:
        """Kill the peer, and lose some or all of the unflushed data."""
        self.is_up = False
        unflushed = self.log.unflushed
        self.log.crash(self.rng.below(unflushed + 1) if self.world.is_torn else 0)
        for end in list(self.ends.values()):
            self.world.break_link(end, "crash")
        self._drop_memory()

    def _drop_memory(self) -> None:
        self.waiting.clear()
        self.blobs.crash()

    def restore(self, shares: tuple[int, int]) -> None:
        """Restore an older backup, which has only the beginning of each feed.

        ``shares`` is the fraction that it has, as numerator and denominator.
        """
        if self.is_up:
            self.crash()
        for feed in list(self.log.feeds):
            self.log.restore(feed, self.log.received(feed) * shares[0] // shares[1])
        self.is_guarded = True
        self.asked_peers = ()
        self.own_claims = {}
        self.distrust_clocks()

    def sync(self, run: int) -> None:
        """Flush the log, unless this run has ended."""
        if self.run_count == run and self.is_up:
            self.log.sync()

    def publish(self, content: dict[str, object] | None = None) -> int:
        """Store a message durably and then announce it; return its sequence."""
        state = self.log.state(self.id)
        text = orjson.dumps(content or {"type": "post", "text": "x" * 40})
        at = START_MS + int(self.world.now * 1000)
        message = self.world.feed_format.create(text, self.identity, state, float(at))
        ingested = self.log.append(message.data)
        self.world.published(self, message.sequence, message.data)
        if self.is_up:
            self.world.dispatch(self, ingested)
        return message.sequence

    def read(self, feed: FeedId, first: int, last: int, end: "End") -> tuple[bytes, ...]:
        """Return messages to be sent over a link."""
        return tuple(self.log.feeds.get(feed, [])[first - 1 : last])

    def answers(self, caller: LabPeer) -> bool:
        """Return whether a dial of another peer would succeed now."""
        is_reached = self.is_up and not self.world.is_cut(caller, self)
        return is_reached and self.core.may_connect(caller.id)

    def open_end(self, connection: ConnectionId) -> "End | None":
        """Return our end of a link if it is open."""
        end = self.ends.get(connection)
        return end if end is not None and end.is_open else None

    def follow(self, *others: LabPeer) -> None:
        """Follow other peers."""
        for other in others:
            self.publish({"type": "contact", "contact": other.id, "following": True})

    def unfollow(self, other: LabPeer) -> None:
        """Unfollow a peer."""
        self.publish({"type": "contact", "contact": other.id, "following": False})

    def block(self, other: LabPeer) -> None:
        """Block a peer."""
        self.publish({"type": "contact", "contact": other.id, "blocking": True})

    def import_message(self, data: bytes) -> None:
        """Import a message of another feed, as from a file."""
        raw = self.world.feed_format.parse(data)
        assert isinstance(raw, RawMessage), "it was read before"
        self.world.dispatch(self, self.log.ingest(None, (raw,)))

    def add_blob(self, data: bytes) -> BlobId:
        """Add and push a blob of a public message; return its id."""
        blob = self.blobs.add(data)
        self.world.dispatch(self, events.BlobStored(blob, len(data)))
        self.world.dispatch(self, events.BlobsNamed((blob,), {}))
        self.world.dispatch(self, events.BlobPushed(blob))
        return blob

    def save_push(self, effect: effects.SavePush) -> None:
        """Save which peers have a pushed blob."""
        self.pushes.pop(effect.blob, None)
        if effect.peers is not None:
            self.pushes[effect.blob] = effect.peers

    def has(self, feed: LabPeer) -> int:
        """Return how many messages of another peer are held."""
        return self.log.received(feed.id)

    def wants(self, feed: FeedId) -> bool:
        """Return whether a feed is to be replicated, by the state of the core."""
        return self.node.hops().get(feed, -1) >= 0
