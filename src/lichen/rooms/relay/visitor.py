"""One connection to a room: its open calls, and the reasons for which it is not read."""

import asyncio
from collections.abc import Callable, Hashable, Sequence
from time import monotonic
from typing import TYPE_CHECKING

import orjson

from lichen.feed.message import FeedId
from lichen.gossip.exchange.ping import PingCall
from lichen.node.net.links import Link
from lichen.rooms import limits
from lichen.rooms.allowance import Allowance
from lichen.wire.connection import Connection
from lichen.wire.errors import LocalProtocolError
from lichen.wire.events import BodyType, CallKind, Command, EndCall, OpenCall, SendItems

if TYPE_CHECKING:
    from lichen.rooms.relay.room import Room
    from lichen.rooms.relay.tunnels import End

_TOO_FAST = "too-fast"


class Visitor(Link):
    """A peer that has dialled the room, member or not."""

    def __init__(self, room: "Room", connection: Connection) -> None:
        super().__init__(room, connection, is_client=False)
        self.heard_at = now = monotonic()
        self.is_member = False
        self.is_announced = False
        """It has asked to be listed; that counts while it is a member."""
        self.has_left = False
        self.ends: dict[int, End] = {}
        self.unended: set[int] = set()
        self.questions: dict[int, asyncio.Future[bytes]] = {}
        self.ball: PingCall | None = None
        self.serves_at: float | None = None
        self.test_call = 0
        self.frames = Allowance(limits.FRAMES_PER_S, limits.FRAMES_BURST, now)
        self.costly = Allowance(limits.COSTLY_PER_S, limits.COSTLY_BURST, now)
        self.holds: set[Hashable] = set()
        self._bytes: Allowance | None = None
        self._unhurried = Allowance(limits.BULK_BYTES_PER_S, limits.BULK_BYTES_BURST, now)
        self._bulk_until = now
        self._count_bytes: Callable[[int], None] = room.count_bytes
        self._last_call = 0

    @property
    def id(self) -> FeedId:
        """Return who it is, as the handshake has proved."""
        assert self.peer is not None, "a handshake ends with a peer"
        return self.peer

    @property
    def buffered_bytes(self) -> int:
        """Return the memory that waits to be sent to it, or for the rest of its frame."""
        return self.queued_bytes + self._connection.unread_bytes

    def limit_rate(self, bytes_per_s: int) -> None:
        """Set how fast it is read; 0: as fast as it sends."""
        if not bytes_per_s:
            self._bytes = None
        elif self._bytes is None or self._bytes.per_s != bytes_per_s:
            self._bytes = Allowance(bytes_per_s, bytes_per_s, monotonic())

    def data_received(self, data: bytes) -> None:
        """Handle bytes; read no more for a while if the peer is beyond its allowance."""
        self.heard_at = now = monotonic()
        super().data_received(data)
        wait_s = self.frames.spend(0, now)
        if self._bytes is not None:
            wait_s = max(wait_s, self._bytes.spend(len(data), now))
        if not self._unhurried.take(now, len(data)):
            self._bulk_until = now + limits.BULK_S
        if now < self._bulk_until and len(data) < limits.GATHER_BYTES:
            wait_s = max(wait_s, limits.GATHER_S)
        if wait_s:
            self.hold(_TOO_FAST)
            asyncio.get_running_loop().call_later(wait_s, self.release, _TOO_FAST)
        self._count_bytes(len(data))

    def hold(self, reason: Hashable) -> None:
        """Read nothing until this reason is released."""
        self.holds.add(reason)
        self.pause_reading()

    def release(self, reason: Hashable) -> None:
        """Read again unless there is another reason."""
        self.holds.discard(reason)
        if not self.holds:
            self.heard_at = monotonic()
            self.resume_reading()

    def perform(self, command: Command) -> None:
        """Put a command on the session, or close a peer that has made it impossible.

        A peer can give the number of an ended stream to a call of another kind. That must not
        raise in what serves other peers, too.
        """
        try:
            super().perform(command)
        except LocalProtocolError:
            self.abort("call-number-reused")

    def send(self, command: Command) -> None:
        """Send a command now."""
        if self.is_open and not self.transport.is_closing():
            self.perform(command)
            self.flush()

    def send_json(self, call: int, items: Sequence[bytes]) -> None:
        """Send JSON texts on a stream."""
        self.send(SendItems(call, BodyType.JSON, tuple(items)))

    def call(self, name: str, kind: CallKind, *args: object) -> int:
        """Open a call; return its number."""
        self._last_call += 1
        self.send(OpenCall(self._last_call, tuple(name.split(".")), orjson.dumps(args), kind))
        return self._last_call

    async def ask(self, name: str, *args: object) -> bytes:
        """Return the answer to an async call; empty for an error, or if none comes in time."""
        call = self.call(name, CallKind.ASYNC, *args)
        answer = self.questions[call] = asyncio.get_running_loop().create_future()
        try:
            await asyncio.wait([answer], timeout=limits.SOLUTION_S_MAX)
        finally:
            self.questions.pop(call, None)
            self.send(EndCall(call))
        return answer.result() if answer.done() else b""
