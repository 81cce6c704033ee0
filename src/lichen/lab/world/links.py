"""The simulated network: pipes with delay, bandwidth and a queue, and calls on top of them.

A link has one pipe in each direction. It carries muxrpc commands and turns them into the events
that ``wire`` would report on the other side: call numbers change sign, an end is answered with an
end, and items of an ended call are dropped. Each command has the size of its real frames and boxes.

A pipe computes a command's departure and arrival when it is queued, so a command costs one
simulation step, not two. Commands arrive in order.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Protocol

import msgspec

from lichen.feed.message import FeedId
from lichen.gossip.events import ConnectionId
from lichen.lab.world.rng import Rng
from lichen.wire.boxstream import BODY_BYTES_MAX
from lichen.wire.boxstream import HEADER_BYTES as BOX_BYTES
from lichen.wire.events import (
    Answer,
    AnswerReceived,
    CallEnded,
    CallKind,
    CallReceived,
    Command,
    EndCall,
    ItemsReceived,
    MuxrpcEvent,
    OpenCall,
    SendItems,
)
from lichen.wire.packets import HEADER_BYTES, encode_error, encode_request

if TYPE_CHECKING:
    from lichen.lab.world.peers import LabPeer
    from lichen.lab.world.world import World


DRAINED_BYTES = 128 * 1024
"""A pipe counts as drained below this, as in the shell of a real peer."""


def frame_bytes(command: Command) -> int:
    """Return the length of a command in frames and boxes."""
    if type(command) is SendItems:
        size = HEADER_BYTES * len(command.items)
        for item in command.items:
            size += len(item)
        if size <= BODY_BYTES_MAX:
            return size + BOX_BYTES
    elif isinstance(command, OpenCall):
        size = HEADER_BYTES + len(encode_request(command.name, command.args, command.kind))
    elif isinstance(command, Answer):
        size = HEADER_BYTES + len(command.body)
    else:
        assert isinstance(command, EndCall), "there are no other commands"
        body = b"true" if command.error is None else encode_error(command.error, command.error_name)
        size = HEADER_BYTES + len(body)
    return size + BOX_BYTES * -(-size // BODY_BYTES_MAX)


@dataclass(slots=True, eq=False, repr=False)
class Pipe:
    """One direction of a link: commands leave one after the other and arrive a delay later."""

    _world: "World"
    _end: End
    _deliver: Callable[[End, Command, int], None]
    delay_s: float
    """The delay without jitter and slow peers. A change applies to what is sent after it."""
    bytes_per_s: float
    clogged_until: float = 0.0
    """Nothing arrives before this time; then everything does, in order."""
    is_read: bool = True
    """The receiver is reading; otherwise commands queue up."""
    is_stuck: bool = False
    """All data is silently dropped."""
    queued_bytes_peak: int = 0
    free_at: float = 0.0
    """When all queued data will have been sent."""
    _arrives_at: float = 0.0
    _leaving: deque[tuple[float, int]] = field(default_factory=deque)
    _leaving_bytes: int = 0
    _unread: deque[tuple[Command, int]] = field(default_factory=deque)
    _unread_bytes: int = 0

    @property
    def queued_bytes(self) -> int:
        """The bytes that have not been sent, or were sent and not read."""
        leaving = self._leaving
        now = self._world.now
        while leaving and leaving[0][0] <= now:
            self._leaving_bytes -= leaving.popleft()[1]
        return self._leaving_bytes + self._unread_bytes

    @property
    def is_behind(self) -> bool:
        """Whether data will arrive much later than the delay of the link explains."""
        return self._arrives_at > self._world.now + 1.0

    def put(self, command: Command) -> None:
        """Queue a command."""
        size = frame_bytes(command)
        if self.is_stuck:
            self._unread_bytes += size
            self._note_peak()
            return
        world = self._world
        sender = self._end.owner
        now = world.now
        bytes_per_s = self.bytes_per_s
        start = max(self.free_at, now)
        if sender.uplink_bytes_per_s:
            start = max(start, sender.uplink_free_at)
            bytes_per_s = min(bytes_per_s, sender.uplink_bytes_per_s)
        left = self.free_at = start + size / bytes_per_s
        if sender.uplink_bytes_per_s:
            sender.uplink_free_at = left
        self._leaving.append((left, size))
        self._leaving_bytes += size
        if self._leaving_bytes + self._unread_bytes > self.queued_bytes_peak:
            self._note_peak()
        delay_s = self.delay_s * max(sender.slowness, self._end.other.owner.slowness)
        if world.jitter:
            delay_s *= 1.0 + world.jitter * sender.rng.random()
        at = self._arrives_at = max(left + delay_s, self._arrives_at, self.clogged_until)
        world.at(at, self._arrive, command, size)

    def _note_peak(self) -> None:
        self.queued_bytes_peak = max(self.queued_bytes_peak, self.queued_bytes)

    def await_drain(self) -> None:
        """Report ``Drained`` as soon as the queue is short enough."""
        rest = self.queued_bytes
        at = self._world.now
        for left, size in self._leaving:
            if rest <= DRAINED_BYTES:
                break
            rest -= size
            at = left
        if rest <= DRAINED_BYTES:
            self._world.at(at, self._world.report_drained, self._end)

    def set_read(self, *, is_read: bool) -> None:
        """Pause or resume the receiver's reading."""
        self.is_read = is_read
        if is_read and self._unread:
            self._world.at(self._world.now, self._drain)

    def _arrive(self, command: Command, size: int) -> None:
        if self.is_stuck or not self._end.other.is_alive:
            return
        if not self.is_read or self._unread:
            self._unread.append((command, size))
            self._unread_bytes += size
        else:
            self._deliver(self._end.other, command, size)

    def _drain(self) -> None:
        was_full = self.queued_bytes > DRAINED_BYTES
        while self._unread and self.is_read and not self.is_stuck and self._end.other.is_alive:
            command, size = self._unread.popleft()
            self._unread_bytes -= size
            self._deliver(self._end.other, command, size)
        if was_full and self.queued_bytes <= DRAINED_BYTES:
            self._world.report_drained(self._end)


class CallTable:
    """The open calls of one side of a link."""

    __slots__ = ("_calls",)

    def __init__(self) -> None:
        self._calls: dict[int, tuple[CallKind, bool]] = {}

    def perform(self, command: Command) -> bool:
        """Record a local command; return whether it is sent."""
        call = command.call
        if type(command) is SendItems:
            known = self._calls.get(call)
            return known is not None and not known[1]
        if isinstance(command, OpenCall):
            assert call > 0, "own calls have positive numbers"
            assert call not in self._calls, "call numbers are not used twice"
            self._calls[call] = (command.kind, False)
            return True
        kind, is_ended = self._calls.get(call, (CallKind.ASYNC, True))
        if is_ended:
            return False
        if isinstance(command, EndCall):
            self._calls[call] = (kind, True)
            if kind is CallKind.ASYNC:
                del self._calls[call]
        elif isinstance(command, Answer):
            del self._calls[call]
        return True

    def receive(self, command: Command) -> tuple[MuxrpcEvent | None, EndCall | None]:
        """Return the event for a remote command, and the end to send in reply to an end."""
        call = -command.call
        known = self._calls.get(call)
        if isinstance(command, SendItems):
            if known is None or known[1]:
                return None, None
            return ItemsReceived(call, command.body_type, list(command.items)), None
        if isinstance(command, OpenCall):
            self._calls[call] = (command.kind, False)
            return CallReceived(call, command.name, command.args, command.kind), None
        if known is None:
            return None, None
        kind, is_ended = known
        del self._calls[call]
        if isinstance(command, Answer):
            return AnswerReceived(call, command.body_type, command.body), None
        answer = None
        if not is_ended and kind is not CallKind.ASYNC:
            answer = EndCall(call, command.error)
        return CallEnded(call, command.error), answer


@dataclass(slots=True, eq=False, repr=False)
class End:
    """One peer's end of a link."""

    owner: "LabPeer"
    connection: ConnectionId
    is_client: bool
    address: str
    is_open: bool = False
    is_alive: bool = True
    """The link has not been broken, and this side has not closed it."""
    calls: CallTable = field(default_factory=CallTable)
    pipe: Pipe = field(init=False)
    """The pipe that carries this end's commands to the other end."""
    other: End = field(init=False)

    @property
    def peer(self) -> FeedId:
        """The id of the owner."""
        return self.owner.id

    @property
    def is_stuck(self) -> bool:
        """Whether either direction drops all data."""
        return self.pipe.is_stuck or self.other.pipe.is_stuck


class Latency(Protocol):
    """A model of delay. It is drawn once for each direction of each connection."""

    def draw_s(self, rng: Rng, sender: int, receiver: int) -> float:
        """Return the delay from one peer to another, by their numbers."""
        ...


class Steady(msgspec.Struct, frozen=True):
    """A constant delay."""

    delay_s: float

    def draw_s(self, rng: Rng, sender: int, receiver: int) -> float:
        """Return the delay."""
        return self.delay_s


class Uniform(msgspec.Struct, frozen=True):
    """A uniformly distributed delay."""

    low_s: float
    high_s: float

    def draw_s(self, rng: Rng, sender: int, receiver: int) -> float:
        """Return a delay."""
        return rng.within(self.low_s, self.high_s)


class Lognormal(msgspec.Struct, frozen=True):
    """A lognormal delay, which has the long tail measured on the internet."""

    median_s: float = 0.08

    def draw_s(self, rng: Rng, sender: int, receiver: int) -> float:
        """Return a delay."""
        return rng.lognormal(self.median_s)


class Square(msgspec.Struct):
    """A delay that grows with the distance between random points on a square."""

    seed: int
    near_s: float = 0.005
    side_s: float = 0.1
    _places: dict[int, tuple[float, float]] = {}

    def place(self, peer: int) -> tuple[float, float]:
        """Return a peer's position, as fractions of the side."""
        position = self._places.get(peer)
        if position is None:
            rng = Rng(self.seed, "place", peer)
            position = self._places[peer] = (rng.random(), rng.random())
        return position

    def draw_s(self, rng: Rng, sender: int, receiver: int) -> float:
        """Return the delay over the distance between them."""
        (x, y) = self.place(sender)
        (u, v) = self.place(receiver)
        return self.near_s + self.side_s * _root((x - u) * (x - u) + (y - v) * (y - v))


def _root(square: float) -> float:
    """Return a square root from basic arithmetic, so that it is the same on every machine."""
    if square <= 0.0:
        return 0.0
    root = 1.0
    for _ in range(40):
        root = (root + square / root) / 2
    return root
