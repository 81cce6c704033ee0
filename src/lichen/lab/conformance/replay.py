"""Replays a recording in a bare core or in a simulated peer.

``replay`` feeds the events to a fresh core, which must make the same lookups and return the same
effects.

``replay_in_lab`` feeds them to a ``LabPeer`` in a ``World``, which performs the effects. This tests
the lab: its links must produce the same muxrpc events as the real session, and its log, blobs and
pipes must report the same results.
"""

from collections import Counter, deque
from typing import Final

import msgspec

from lichen.feed.formats.classic import ClassicFormat
from lichen.feed.message import BlobId, FeedId, RawMessage
from lichen.gossip import events
from lichen.gossip.effects import Effect
from lichen.gossip.events import ConnectionId, Event
from lichen.gossip.node import Node
from lichen.lab.conformance.recording import Lookup, Plain, Recording, Step, event_of, plain
from lichen.lab.world.links import End, Pipe, Steady
from lichen.lab.world.peers import LabPeer
from lichen.lab.world.world import World
from lichen.wire.events import (
    Answer,
    AnswerReceived,
    CallEnded,
    CallReceived,
    Command,
    EndCall,
    FrameArriving,
    ItemsReceived,
    MuxrpcEvent,
    OpenCall,
    SendItems,
)

_REPORTS: Final = (
    events.MessagesSent,
    events.BlobRead,
    events.BlobStored,
    events.BlobFailed,
    events.Ingested,
)
"""The results of effects that do not depend on the speed of machines and networks."""
_WIDE_BYTES_PER_S: Final = 1e15
_NEVER_S: Final = 1e9


class DeviationError(Exception):
    """A replay differs from its recording."""


class _ReplayedPorts:
    """Answers a core's lookups from a recording, in the recorded order."""

    __slots__ = ("_rest",)

    def __init__(self) -> None:
        self._rest: deque[Lookup] = deque()

    def begin(self, step: Step) -> None:
        if self._rest:
            raise DeviationError(f"the core no longer looks at {self._rest[0][:2]}")
        self._rest.extend(step.sights)

    def received(self, feed: FeedId) -> int:
        return msgspec.convert(self._see("received", feed), int)

    def audited(self, feed: FeedId) -> int:
        return msgspec.convert(self._see("audited", feed), int)

    def size(self, blob: BlobId) -> int | None:
        return msgspec.convert(self._see("size", blob), int | None)

    def random(self) -> float:
        return msgspec.convert(self._see("random", ""), float)

    def _see(self, question: str, of: str) -> object:
        if not self._rest:
            raise DeviationError(f"the core looked at {question} {of}, which it did not before")
        known = self._rest.popleft()
        if known[:2] != (question, of):
            raise DeviationError(
                f"the core looked at {question} {of}, before at {known[0]} {known[1]}"
            )
        return known[2]


class _Replayer:
    """A fresh core that follows a recording."""

    __slots__ = ("_memory", "node")

    def __init__(self, recording: Recording) -> None:
        self._memory = memory = _ReplayedPorts()
        blobs = memory if recording.has_blobs else None
        self.node = Node(recording.own, memory, memory, ClassicFormat().parse, blobs)

    def handle(self, step: Step, event: Event) -> list[Effect]:
        """Handle an event and compare the effects. Raises ``DeviationError``."""
        self._memory.begin(step)
        answer = self.node.handle(event, step.now)
        _compare(step.effects, tuple(map(plain, answer)))
        return answer


def _compare(before: tuple[Plain, ...], now: tuple[Plain, ...]) -> None:
    if before != now:
        pairs = zip(before, now, strict=False)
        index = next((at for at, (old, new) in enumerate(pairs) if old != new), -1)
        old = before[index:][:1]
        new = now[index:][:1]
        raise DeviationError(f"{len(now)} effects, before {len(before)}: {new} in place of {old}")


def replay(recording: Recording) -> int:
    """Replay a recording in a fresh core; return the number of matching effects.

    Raises ``DeviationError`` at the first event with different effects.
    """
    replayer = _Replayer(recording)
    count = 0
    for number, step in enumerate(recording.steps):
        try:
            count += len(replayer.handle(step, event_of(step.event)))
        except DeviationError as error:
            raise DeviationError(f"step {number}, {step.event['is']}: {error}") from None
    return count


class Compared(msgspec.Struct, frozen=True):
    """The counts of what a replay in the lab has compared."""

    effects: int
    said: int
    """Muxrpc events that the lab's links reproduced."""
    reports: dict[str, int]
    """The results that the lab reported like the real peer, by event type."""


class _LabReplay:
    """Replays a recording in a simulated peer."""

    def __init__(self, recording: Recording) -> None:
        self._steps = recording.steps
        self._replayer = _Replayer(recording)
        self._step: Step | None = None
        self._reported: list[Event] = []
        self._received = self._effects = 0
        self._reports: Counter[str] = Counter()
        self.world = World(0, latency=Steady(0.0), is_sealed=False)
        self.world.jitter = 0.0
        self.world.ingest_s = (0.0, 0.0)
        self.world.audit_s = (_NEVER_S, _NEVER_S)
        self.world.now = recording.steps[0].now
        self.peer = self.world.admit(
            LabPeer(self.world, 0, own=recording.own, make_core=lambda _peer: self)
        )

    # The core of the simulated peer

    def handle(self, event: Event, now: float) -> list[Effect]:
        """Handle a recorded event, or retain one of the lab's own for comparison."""
        if self._step is None:
            self._reported.append(event)
            return []
        assert now == self._step.now, "the world's clock is that of the recording"
        return self._replayer.handle(self._step, event)

    def may_connect(self, peer: FeedId) -> bool:
        """Return whether to accept a peer. Only recorded peers connect."""
        return self._replayer.node.may_connect(peer)

    # The replay

    def run(self) -> Compared:
        for number, step in enumerate(self._steps):
            try:
                self._play(step, event_of(step.event))
            except DeviationError as error:
                raise DeviationError(f"step {number}, {step.event['is']}: {error}") from None
        return Compared(self._effects, self._received, dict(self._reports))

    def _play(self, step: Step, event: Event) -> None:
        self.world.run(until=step.now)
        self._prepare(step, event)
        if isinstance(event, _REPORTS) and event.connection is not None:
            self._expect(event)
        self._effects += len(step.effects)
        self._step = step
        # While ``_step`` is set, events count as recorded ones, not as the lab's.
        self.world.dispatch(self.peer, event)
        self._step = None

    def _prepare(self, step: Step, event: Event) -> None:
        """Bring the simulated peer into the state that the real one had at this event."""
        peer = self.peer
        match event:
            case events.Connected():
                self._connect(event)
            case events.Disconnected():
                end = peer.ends.pop(event.connection, None)
                if end is not None:
                    end.is_alive = end.other.is_alive = False
            case events.FromPeer():
                self._receive(peer.ends.get(event.connection), event.event)
            case events.Ingested(connection=None):
                batch = tuple(peer.world.feed_format.parse(text) for text in step.texts)
                raws = tuple(raw for raw in batch if isinstance(raw, RawMessage))
                self._same(event, peer.log.ingest(None, raws))
            case events.Audited() | events.AuditFailed():
                self._audit(event)
            case events.BlobStored(connection=None):
                for data in step.texts:
                    peer.blobs.add(data)
            case events.BlobRemoved():
                peer.blobs.held.pop(event.blob, None)

    def _audit(self, event: events.Audited | events.AuditFailed) -> None:
        """Audit the lab's log as far as the real one was, and compare the result."""
        log = self.peer.log
        if isinstance(event, events.Audited):
            for feed, last in event.progress:
                while log.audited(feed) < last and feed in log.unaudited:
                    log.audit_feed(feed, 1)
            return
        news: Event | None = None
        while not isinstance(news, events.AuditFailed):
            if event.feed not in log.unaudited:
                raise DeviationError(f"the lab finds nothing wrong in place of {event!r:.300}")
            news = log.audit_feed(event.feed, 1)[-1]
        self._same(event, news)

    def _connect(self, event: events.Connected) -> None:
        """Create a link to the recorded peer."""
        number = len(self.world.by_id)
        other = self.world.by_id.get(event.peer) or LabPeer(self.world, number, own=event.peer)
        near = End(self.peer, event.connection, is_client=event.is_client, address=event.address)
        far = End(other, event.connection, is_client=not event.is_client, address="")
        near.other = far
        far.other = near
        for end in (near, far):
            end.is_open = True
            end.pipe = Pipe(self.world, end, _lose, 0.0, _WIDE_BYTES_PER_S)
            end.owner.ends[event.connection] = end

    def _receive(self, end: End | None, recorded: MuxrpcEvent) -> None:
        """Pass the remote peer's command through the lab's call table, and compare the event."""
        if end is None or isinstance(recorded, FrameArriving):  # the lab's links carry whole frames
            return
        received, answer = end.calls.receive(_command(recorded))
        if received != recorded:
            raise DeviationError(
                f"the lab's calls heard {received!r:.300} in place of {recorded!r:.300}"
            )
        if answer is not None:
            end.pipe.put(answer)
        self._received += 1

    def _expect(self, event: Event) -> None:
        """Find the lab's own report of this event, and compare it."""
        wanted = _timeless(event)
        for index, report in enumerate(self._reported):
            if type(report) is type(event) and _of(report) == _of(event):
                del self._reported[index]
                self._same(wanted, _timeless(report))
                return
        raise DeviationError(f"the lab reports no {wanted!r:.300}, but {self._reported[:3]!r:.300}")

    def _same(self, before: Event, now: Event) -> None:
        if plain(before) != plain(now):
            raise DeviationError(f"the lab reports {now!r:.400} in place of {before!r:.400}")
        self._reports[type(before).__name__] += 1


def replay_in_lab(recording: Recording) -> Compared:
    """Replay a recording in a simulated peer. Raises ``DeviationError``."""
    return _LabReplay(recording).run()


def _lose(_end: End, _command: Command, _size: int) -> None:
    """Discard a command: the other side's response is in the recording."""


def _of(event: Event) -> tuple[ConnectionId | None, int | None]:
    """Return the connection and the call that an event is about."""
    return getattr(event, "connection", None), getattr(event, "call", None)


def _timeless(event: Event) -> Event:
    """Return an event without the size of the send buffer, which depends on timing."""
    if isinstance(event, events.MessagesSent | events.BlobRead):
        return msgspec.structs.replace(event, queued_bytes=0)
    return event


def _command(recorded: CallReceived | ItemsReceived | AnswerReceived | CallEnded) -> Command:
    """Return the remote command that causes this event, with the remote call number."""
    match recorded:
        case CallReceived():
            return OpenCall(-recorded.call, recorded.name, recorded.args, recorded.kind)
        case ItemsReceived():
            return SendItems(-recorded.call, recorded.body_type, recorded.items)
        case AnswerReceived():
            return Answer(-recorded.call, recorded.body_type, recorded.body)
        case _:
            return EndCall(
                -recorded.call, recorded.error, recorded.error_name, recorded.error_details
            )
