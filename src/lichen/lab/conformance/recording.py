"""A core that records its events, its lookups and its effects.

``Recorder`` replaces the ``Node`` of a running peer, and nothing else changes. The recording is
complete: ``lichen.lab.conformance.replay`` can take a fresh core through the same run on another
machine, without network, disk or clock.

The format is one JSON line per step, with bytes in base64 and times at full precision.
"""

from collections.abc import Callable
from typing import Final

import msgspec

from lichen.feed.message import BlobId, FeedId
from lichen.gossip import events
from lichen.gossip.effects import Effect, Send
from lichen.gossip.events import Event, FromPeer
from lichen.gossip.node import Node
from lichen.gossip.ports import Blobs, Log, Random
from lichen.gossip.state import Parse
from lichen.wire import events as wire_events
from lichen.wire.events import MuxrpcEvent

RECORDING_BYTES_MAX: Final = 100_000_000
"""The size limit of a recording. A second of a busy peer takes a megabyte."""

Plain = dict[str, object]
"""A value as JSON, with the name of its type under ``is``."""
Lookup = tuple[str, str, int | float | None]
"""One read of a port by the core: method, argument and result."""


class Step(msgspec.Struct, frozen=True, omit_defaults=True):
    """One event with its time, the core's lookups and the resulting effects."""

    now: float
    event: Plain
    sights: tuple[Lookup, ...] = ()
    effects: tuple[Plain, ...] = ()
    texts: tuple[bytes, ...] = ()
    """Data that the event only refers to: own messages and added blobs."""


class Recording(msgspec.Struct, frozen=True):
    """A run of one core, from its start."""

    own: FeedId
    has_blobs: bool
    steps: tuple[Step, ...]


class _Head(msgspec.Struct, frozen=True):
    """The first line of a recording."""

    own: FeedId
    has_blobs: bool


def plain(value: Event | Effect) -> Plain:
    """Convert an event or an effect to JSON."""
    fields: Plain = msgspec.json.decode(msgspec.json.encode(value))
    encoded: Plain = {"is": type(value).__name__, **fields}
    if isinstance(value, FromPeer):
        encoded["of"] = type(value.event).__name__
    elif isinstance(value, Send):
        encoded["of"] = type(value.command).__name__
    return encoded


def event_of(made: Plain) -> Event:
    """Convert JSON back to an event."""
    name = str(made["is"])
    if name == FromPeer.__name__:
        received: MuxrpcEvent = msgspec.convert(
            made["event"], getattr(wire_events, str(made["of"])), strict=False
        )
        connection = events.ConnectionId(msgspec.convert(made["connection"], int))
        return FromPeer(connection, received)
    event: Event = msgspec.convert(made, getattr(events, name), strict=False)
    return event


class _RecordedPorts:
    """Wraps the log, blobs and random generator of a core, and records their reads."""

    __slots__ = ("_blobs", "_log", "_rng", "is_handling", "sights")

    def __init__(self, log: Log, rng: Random, blobs: Blobs | None) -> None:
        self._log = log
        self._rng = rng
        self._blobs = blobs
        self.is_handling = False
        self.sights: list[Lookup] = []

    def received(self, feed: FeedId) -> int:
        return self._note("received", feed, self._log.received(feed))

    def audited(self, feed: FeedId) -> int:
        return self._note("audited", feed, self._log.audited(feed))

    def size(self, blob: BlobId) -> int | None:
        return self._note("size", blob, None if self._blobs is None else self._blobs.size(blob))

    def random(self) -> float:
        return self._note("random", "", self._rng.random())

    def _note[Seen: float | None](self, question: str, of: str, seen: Seen) -> Seen:
        if self.is_handling:
            self.sights.append((question, of, seen))
        return seen


class Recorder(Node):
    """A core that records its run. ``texts`` returns the data that an event refers to."""

    __slots__ = ("_has_blobs", "_own", "_ports", "_steps", "_texts")

    def __init__(
        self,
        own: FeedId,
        log: Log,
        rng: Random,
        parse: Parse,
        blobs: Blobs | None = None,
        *,
        texts: Callable[[Event], tuple[bytes, ...]] = lambda _event: (),
    ) -> None:
        self._own = own
        self._has_blobs = blobs is not None
        self._ports = ports = _RecordedPorts(log, rng, blobs)
        self._steps: list[Step] = []
        self._texts = texts
        super().__init__(own, ports, ports, parse, None if blobs is None else ports)

    def handle(self, event: Event, now: float) -> list[Effect]:
        """Handle an event and record the step."""
        ports = self._ports
        texts = self._texts(event)
        encoded = plain(event)
        ports.is_handling = True
        out = super().handle(event, now)
        ports.is_handling = False
        answer = tuple(plain(effect) for effect in out)
        self._steps.append(Step(now, encoded, tuple(ports.sights), answer, texts))
        ports.sights.clear()
        return out

    def recording(self) -> Recording:
        """Return the recording so far."""
        return Recording(self._own, self._has_blobs, tuple(self._steps))


def encode(recording: Recording) -> bytes:
    """Return a recording as lines of JSON."""
    head = _Head(recording.own, recording.has_blobs)
    lines = [msgspec.json.encode(head), *map(msgspec.json.encode, recording.steps)]
    return b"\n".join(lines) + b"\n"


def decode(data: bytes) -> Recording:
    """Read a recording. Raises ValueError."""
    if len(data) > RECORDING_BYTES_MAX:
        raise ValueError(f"{len(data)} bytes are too many for a recording")
    head, *lines = data.splitlines()
    first = msgspec.json.decode(head, type=_Head)
    steps = tuple(msgspec.json.decode(line, type=Step) for line in lines)
    return Recording(first.own, first.has_blobs, steps)
