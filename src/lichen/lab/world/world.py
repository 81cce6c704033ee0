"""A discrete-event simulation of peers that run the real core under a virtual clock.

``World`` performs the effects of every core. It delivers messages with delay and limited bandwidth,
stores them in memory after a delay, and dials, closes, crashes and restarts peers. A run depends
only on the seed: each peer has its own random generator, and simultaneous steps run in the order of
scheduling. ``trace_hash``, a hash of all deliveries, verifies this.

    world = World(seed=1)
    alice, bob = world.add_peer(), world.add_peer()
    alice.follow(bob); bob.follow(alice)
    world.connect(alice, bob)
    world.run(until=60.0)
"""

import struct
from collections import Counter
from collections.abc import Callable, Sequence
from hashlib import blake2b
from heapq import heappop, heappush

from lichen.gossip import events
from lichen.gossip.effects import Effect
from lichen.gossip.events import Address, ConnectionId, Event
from lichen.lab.world.formats import LabFormat, SealedFormat
from lichen.lab.world.links import End, Latency, Pipe, Uniform
from lichen.lab.world.peers import LabPeer
from lichen.lab.world.rng import Rng
from lichen.lab.world.shell import SimulatedShell
from lichen.store.ingest import Claimed
from lichen.wire.events import BodyType, Command, OpenCall, SendItems

_delivery = struct.Struct("<dqqi").pack
AUDIT_MESSAGES = 25
"""Signatures checked in one step of an audit."""
BREAK_S = 0.001
"""The retry interval of a delivery to an end that is not open yet."""
SILENCE_S = 15.0
"""The dial timeout of a real peer."""


class StepLimitError(Exception):
    """A world exceeded its step limit, because its peers never go quiet."""


class Watcher:
    """Observes every step, and may raise an error. Subclasses override what they need."""

    def handled(self, peer: LabPeer, event: Event, answer: Sequence[Effect]) -> None:
        """Observe an event and its effects, before they are performed."""

    def delivered(self, end: End, command: Command) -> None:
        """Observe a delivered command."""

    def published(self, peer: LabPeer, sequence: int, data: bytes, branch: int) -> None:
        """Observe a message published on one branch of a feed."""


class World:
    """The peers, their links and the queue of scheduled steps."""

    def __init__(
        self,
        seed: int,
        *,
        latency: Latency | None = None,
        feed_format: LabFormat | None = None,
        is_sealed: bool = True,
    ) -> None:
        """With ``is_sealed`` False, signatures are real."""
        self.seed = seed
        self.rng = Rng(seed, "world")
        self.is_sealed = is_sealed
        self.feed_format = SealedFormat(is_sealed=is_sealed) if feed_format is None else feed_format
        self.now = 0.0
        self.latency = Uniform(0.005, 0.05) if latency is None else latency
        self.jitter = 0.2
        """Share by which a delay may be longer than the link's own."""
        self.bytes_per_s = 10_000_000.0
        self.uplink_bytes_per_s = 0.0
        """The bandwidth that all links of a peer share; 0 for unlimited."""
        self.ingest_s = (0.001, 0.05)
        self.verifies_all = False
        """Every signature is checked on receipt; nothing is left to an audit."""
        self.audit_s = (0.001, 0.05)
        """How long a step of the audit takes."""
        self.sync_s = 1.0
        """How long messages of other feeds stay unflushed."""
        self.is_torn = False
        """A crash leaves a random prefix of the unflushed data, instead of none."""
        self.peers: list[LabPeer] = []
        self.by_address: dict[str, LabPeer] = {}
        self.by_id: dict[str, LabPeer] = {}
        self.cuts: dict[tuple[int, int], None] = {}
        """(sender, receiver) numbers between which nothing gets through."""
        self.swallows: Callable[[LabPeer, LabPeer], bool] = lambda _one, _other: False
        """Whether all traffic between two peers is dropped without a reset."""
        self.watcher: Watcher | None = None
        self.transmissions: Counter[tuple[str, str, int]] | None = None
        """The copies delivered by (receiver, author, sequence), if counting is on."""
        self.message_count = self.note_count = self.byte_count = 0
        """Messages, other items and bytes that were delivered."""
        self.event_count = self.step_count = 0
        self.steps_max = 0
        """Steps after which ``run`` raises ``StepLimitError``; 0 for no limit."""
        self._heap: list[tuple[float, int, Callable[..., object], tuple[object, ...]]] = []
        self._order = 0
        self._connection_last = self._dial_last = 0
        self._perform = SimulatedShell(self).handlers
        self._trace = blake2b(digest_size=16)

    @property
    def trace_hash(self) -> str:
        """The hash of all deliveries, with their times, connections and sizes."""
        return self._trace.hexdigest()

    # Time

    def at(self, at: float, action: Callable[..., object], *args: object) -> None:
        """Schedule an action at a time. Simultaneous actions run in the order of scheduling."""
        self._order += 1
        heappush(self._heap, (at, self._order, action, args))

    def after(self, delay_s: float, action: Callable[..., object], *args: object) -> None:
        """Schedule an action after a delay."""
        self._order += 1
        heappush(self._heap, (self.now + delay_s, self._order, action, args))

    def run(self, until: float) -> None:
        """Run all steps up to a time."""
        heap = self._heap
        steps = self.step_count
        steps_max = self.steps_max
        try:
            while heap and heap[0][0] <= until:
                self.now, _, action, args = heappop(heap)
                steps += 1
                action(*args)
                if steps == steps_max:
                    raise StepLimitError(f"{steps} steps by second {self.now:.0f}")
        finally:
            self.step_count = steps
        self.now = until

    # Peers

    def add_peer(self, **options: object) -> LabPeer:
        """Add a peer and start it."""
        return self.admit(LabPeer(self, len(self.peers), **options))  # type: ignore[arg-type]

    def admit(self, peer: LabPeer) -> LabPeer:
        """Start a peer of any kind."""
        self.peers.append(peer)
        peer.start()
        return peer

    def register(self, peer: LabPeer) -> None:
        """Index a peer by its addresses and id."""
        self.by_address[peer.address] = self.by_address[peer.lan_address] = peer
        self.by_id[peer.id] = peer

    def dispatch(self, peer: LabPeer, event: Event) -> None:
        """Pass an event to a peer's core and perform the effects."""
        if not peer.is_up:
            return
        self.event_count += 1
        answer = peer.core.handle(event, self.now - peer.clock_offset_s)
        if self.watcher is not None:
            self.watcher.handled(peer, event, answer)
        perform = self._perform
        for effect in answer:
            perform[type(effect)](peer, effect)

    def published(self, peer: LabPeer, sequence: int, data: bytes, *, branch: int = 0) -> None:
        """Report a published message to the watcher."""
        if self.watcher is not None:
            self.watcher.published(peer, sequence, data, branch)

    def write(self, peer: LabPeer, run: int) -> None:
        """Store all waiting messages of a peer in one transaction."""
        if peer.run_count != run or not peer.is_up:
            return
        claims = [
            (
                effect.connection,
                Claimed(effect.batch, effect.source, effect.verifies_all or self.verifies_all),
            )
            for effect in peer.waiting
        ]
        peer.waiting.clear()
        error = peer.disk.fault()
        if error is not None:
            for connection, claim in claims:
                self.dispatch(peer, events.IngestFailed(connection, len(claim.batch), error))
            return
        was_flushed = not peer.log.unflushed
        answers = peer.log.ingest_all(claims)
        for number, ingested in enumerate(answers, 1):
            peer.unreported = len(answers) - number
            self.dispatch(peer, ingested)
        if was_flushed and peer.log.unflushed:
            self.after(self.sync_s, peer.sync, run)
        self.audit_later(peer)

    def audit_later(self, peer: LabPeer) -> None:
        """Schedule a peer's next audit step, if it has unaudited messages."""
        if peer.log.unaudited and not peer.is_auditing:
            peer.is_auditing = True
            self.after(peer.audit_rng.within(*self.audit_s), self._audit, peer, peer.run_count)

    def _audit(self, peer: LabPeer, run: int) -> None:
        if peer.run_count != run or not peer.is_up:
            return
        peer.is_auditing = False
        was_flushed = not peer.log.unflushed
        if peer.disk.fault() is None:
            outcomes = peer.log.audit(AUDIT_MESSAGES)
            for number, news in enumerate(outcomes, 1):
                if isinstance(news, events.AuditFailed) and news.source is not None:
                    peer.distrusted[news.source] = None
                peer.unreported = len(outcomes) - number
                self.dispatch(peer, news)
        if was_flushed and peer.log.unflushed:
            self.after(self.sync_s, peer.sync, run)
        self.audit_later(peer)

    # Links

    def connect(self, client: LabPeer, server: LabPeer) -> None:
        """Have one peer dial another now, and again whenever the connection is lost."""
        self.dispatch(client, events.AddressAdded(Address(server.address, server.id)))

    def see(self, peer: LabPeer, other: LabPeer) -> None:
        """Announce another peer to this one on the local network."""
        if not self.is_cut(peer, other):
            self.dispatch(peer, events.PeerSeen(other.lan_address, other.id, is_verified=True))

    def cut(self, first: LabPeer, second: LabPeer) -> None:
        """Partition two peers, and break their links."""
        self.cuts[first.number, second.number] = self.cuts[second.number, first.number] = None
        self.break_between(first, second, "cut")

    def cut_one_way(self, sender: LabPeer, receiver: LabPeer) -> None:
        """Silently drop everything that one peer sends to another."""
        self.cuts[sender.number, receiver.number] = None
        for end in sender.ends.values():
            if end.other.owner is receiver:
                end.pipe.is_stuck = True

    def swallow(self, swallows: Callable[[LabPeer, LabPeer], bool]) -> None:
        """Silently drop the traffic between the pairs for which a symmetric function holds."""
        self.swallows = swallows
        for peer in self.peers:
            for end in peer.ends.values():
                end.pipe.is_stuck |= swallows(peer, end.other.owner)

    def break_between(self, first: LabPeer, second: LabPeer, reason: str) -> None:
        """Break the links between two peers."""
        for end in list(first.ends.values()):
            if end.other.owner is second:
                self.break_link(end, reason)

    def heal(self) -> None:
        """Remove all partitions."""
        self.cuts.clear()

    def is_cut(self, first: LabPeer, second: LabPeer) -> bool:
        """Return whether two peers cannot have a link: a handshake needs both directions."""
        pair = (first.number, second.number)
        return pair in self.cuts or pair[::-1] in self.cuts or self.swallows(first, second)

    def dial(self, client: LabPeer, address: str) -> None:
        """Try to open a link. The server is notified first."""
        server = self.by_address.get(address)
        self._dial_last += 1
        dial = client.dials[address] = self._dial_last
        number = client.number if server is None else server.number
        delay_s = 2 * self.latency.draw_s(client.rng, client.number, number)
        if server is not None and (server.is_silent or self.swallows(client, server)):
            self.after(SILENCE_S, self._dial_failed, client, dial, address)
        elif server is None or not server.answers(client):
            self.after(delay_s, self._dial_failed, client, dial, address)
        else:  # TCP and the secret handshake take two and a half round trips to the server
            self.after(2.5 * delay_s, self._join, client, server, dial, address)

    def _dial_failed(self, client: LabPeer, dial: int, address: str) -> None:
        if client.dials.get(address) == dial:
            del client.dials[address]
            self.dispatch(client, events.DialFailed(address, "nobody is there"))

    def _join(self, client: LabPeer, server: LabPeer, dial: int, address: str) -> None:
        is_gone = client.dials.get(address) != dial or not client.is_up or not server.is_up
        if is_gone or self.is_cut(client, server):
            self._dial_failed(client, dial, address)
            return
        for other in (server.address, server.lan_address):
            client.dials.pop(other, None)
        near = self._make_end(client, is_client=True, address=address)
        far = self._make_end(server, is_client=False, address=client.address)
        near.other = far
        far.other = near
        for end in (near, far):
            sender = end.owner
            receiver = end.other.owner
            base_s = self.latency.draw_s(sender.rng, sender.number, receiver.number)
            end.pipe = Pipe(self, end, self._arrive, base_s, self.bytes_per_s)
        self._fit(near, far)
        self._open(far)
        self.after(self.latency.draw_s(server.rng, server.number, client.number), self._open, near)

    def _fit(self, near: End, far: End) -> None:
        """Let subclasses set up a new link."""

    def _make_end(self, peer: LabPeer, *, is_client: bool, address: str) -> End:
        self._connection_last += 1
        connection = ConnectionId(self._connection_last)
        end = End(peer, connection, is_client=is_client, address=address)
        peer.ends[connection] = end
        return end

    def _open(self, end: End) -> None:
        if not end.is_alive:
            return
        end.is_open = True
        other = end.other.peer
        saved = end.owner.saved_clocks.get(other, {})
        connected = events.Connected(end.connection, other, end.is_client, end.address, saved)
        self.dispatch(end.owner, connected)

    def _arrive(self, end: End, command: Command, size: int) -> None:
        if not end.is_alive:
            return
        if not end.is_open:
            self.after(BREAK_S, self._arrive, end, command, size)
            return
        self._count(end, command, size)
        if self.watcher is not None:
            self.watcher.delivered(end, command)
        if type(command) is OpenCall and command.name[0] == "ebt" and not end.owner.speaks_ebt:
            command = OpenCall(command.call, ("ebt", "unknown"), command.args, command.kind)
        event, answer = end.calls.receive(command)
        if answer is not None:
            end.pipe.put(answer)
        if event is not None:
            self.dispatch(end.owner, events.FromPeer(end.connection, event))

    def _count(self, end: End, command: Command, size: int) -> None:
        """Count a delivery and mix it into the trace."""
        self.byte_count += size
        update = self._trace.update
        update(_delivery(self.now, end.connection, size, command.call))
        if type(command) is not SendItems:
            update(repr(command).encode())
            return
        if command.body_type is not BodyType.JSON:
            update(b"".join(command.items))
            return
        stamp = self.feed_format.stamp
        for item in command.items:
            if item.startswith((b'{"previous"', b'{"author"')):
                self.message_count += 1
                update(stamp(item))
                if self.transmissions is not None:
                    raw = self.feed_format.parse(item)
                    key = (end.owner.name, str(raw.author), raw.sequence)
                    self.transmissions[key] += 1
            else:
                self.note_count += 1
                update(item)

    def report_drained(self, end: End) -> None:
        """Report to a peer that a pipe has drained."""
        if end.is_alive and end.is_open:
            drained = events.Drained(end.connection, end.pipe.queued_bytes)
            self.dispatch(end.owner, drained)

    def break_link(self, end: End, reason: str) -> None:
        """Break a link: data in transit is lost, and both ends are notified."""
        for side in (end, end.other):
            self._drop(side, reason)

    def _drop(self, end: End, reason: str) -> None:
        if end.is_alive:
            self._forget(end)
            if end.is_open:
                self.dispatch(end.owner, events.Disconnected(end.connection, reason))

    def _forget(self, end: End) -> None:
        """Remove an end. Its unsent data is dropped, which frees the uplink."""
        end.is_alive = False
        owner = end.owner
        del owner.ends[end.connection]
        if owner.uplink_free_at > self.now:
            busy = (other.pipe.free_at for other in owner.ends.values())
            owner.uplink_free_at = max(busy, default=self.now)

    def close(self, end: End) -> None:
        """Close a link from one side. The other side is notified, if anything gets through."""
        self._forget(end)
        lost = events.Disconnected(end.connection, "closed")
        self.after(0.0, self.dispatch, end.owner, lost)
        sender = end.owner
        receiver = end.other.owner
        delay_s = self.latency.draw_s(sender.rng, sender.number, receiver.number)
        if not (end.pipe.is_stuck and end.other.pipe.is_stuck):
            self.after(delay_s, self._drop, end.other, "closed by the other side")
