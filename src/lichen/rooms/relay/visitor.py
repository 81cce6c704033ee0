"""One connection to a room: its open calls, tunnel ends and rate limits."""

import asyncio
from collections.abc import Callable, Hashable, Sequence
from contextlib import suppress
from time import monotonic

import orjson

from lichen.feed.lent_names import SECRET_BYTES
from lichen.feed.message import FeedId
from lichen.gossip.exchange.ping import PingCall
from lichen.node.net.links import Link, LinkOwner
from lichen.node.net.listening import listening_time, peer_timeout
from lichen.node.net.tunnels import End
from lichen.rooms import limits
from lichen.rooms.limits import TokenBucket
from lichen.wire.connection import Connection
from lichen.wire.errors import LocalProtocolError
from lichen.wire.events import BodyType, CallKind, Command, EndCall, OpenCall, SendItems

_TOO_FAST = "too-fast"


class Visitor(Link):
    """A peer that has dialled the room, member or not."""

    def __init__(
        self,
        owner: LinkOwner,
        connection: Connection,
        count_bytes: Callable[[int], None],
        redeem: Callable[[Link, bytes], bool],
    ) -> None:
        """``redeem`` gets the first bytes, and returns whether they were a ticket's secret."""
        super().__init__(owner, connection, is_client=False)
        self.received_at = now = monotonic()
        """When the peer last sent data, on the monotonic clock, for the rate limits."""
        self.heard_at = listening_time()
        """When the peer last sent data, on the listening clock, for the timeout of silence."""
        self.is_member = False
        self.is_announced = False
        """Whether it has asked to be listed. This counts only while it is a member."""
        self.has_left = False
        self.helper_proofs: dict[str, str] = {}
        """The visitor's unchecked proof for each poster whose requests it takes, by tag."""
        self.ends: dict[int, End[Visitor]] = {}
        self.unended: set[int] = set()
        self.questions: dict[int, asyncio.Future[bytes]] = {}
        self.ball: PingCall | None = None
        self.serves_at: float | None = None
        self.test_call = 0
        self.frames = TokenBucket(limits.FRAMES_PER_S, limits.FRAMES_BURST, now)
        self.costly = TokenBucket(limits.COSTLY_PER_S, limits.COSTLY_BURST, now)
        self.holds: set[Hashable] = set()
        self._bytes: TokenBucket | None = None
        self._below_bulk = TokenBucket(limits.BULK_BYTES_PER_S, limits.BULK_BYTES_BURST, now)
        self._bulk_until = now
        self._count_bytes = count_bytes
        self._redeem = redeem
        self._first_bytes = b""
        self._last_call = 0

    @property
    def id(self) -> FeedId:
        """Return the id that the handshake has proved."""
        assert self.peer is not None, "a handshake ends with a peer"
        return self.peer

    @property
    def buffered_bytes(self) -> int:
        """Return the bytes that are queued for it or held for an incomplete frame."""
        return self.queued_bytes + self._connection.unread_bytes

    def limit_rate(self, bytes_per_s: int) -> None:
        """Limit the rate at which it is read. 0 removes the limit."""
        if not bytes_per_s:
            self._bytes = None
        elif self._bytes is None or self._bytes.per_s != bytes_per_s:
            self._bytes = TokenBucket(bytes_per_s, bytes_per_s, monotonic())

    def spend_bytes(self, count: int, now: float) -> float:
        """Count bytes that it has sent, and return the seconds until it may send more."""
        return 0.0 if self._bytes is None else self._bytes.spend(count, now)

    def data_received(self, data: bytes) -> None:
        """Handle bytes, and pause reading if the peer exceeds a rate limit."""
        if len(self._first_bytes) < SECRET_BYTES:
            self._first_bytes += data[: SECRET_BYTES + 1]  # nothing may follow a secret yet
            if self._redeem(self, self._first_bytes):
                return
        self.received_at = now = monotonic()
        self.heard_at = listening_time()
        super().data_received(data)
        wait_s = max(self.frames.spend(0, now), self.spend_bytes(len(data), now))
        if not self._below_bulk.take(now, len(data)):
            self._bulk_until = now + limits.BULK_S
        if now < self._bulk_until and len(data) < limits.GATHER_BYTES:
            wait_s = max(wait_s, limits.GATHER_S)
        if wait_s:
            self.hold(_TOO_FAST)
            asyncio.get_running_loop().call_later(wait_s, self.release, _TOO_FAST)
        self._count_bytes(len(data))

    def hold(self, reason: Hashable) -> None:
        """Pause reading until this reason is released."""
        self.holds.add(reason)
        self.pause_reading()

    def release(self, reason: Hashable) -> None:
        """Resume reading unless another reason remains."""
        self.holds.discard(reason)
        if not self.holds:
            self.resume_reading()

    def perform(self, command: Command) -> None:
        """Perform a muxrpc command, or abort the connection if the peer has made it invalid.

        A peer can reuse the number of an ended stream for a call of another kind. That must not
        raise in code that also serves other peers.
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

    def end_tunnel(self, call: int, error: str | None) -> None:
        """End the call of a tunnel. A target has to confirm that."""
        self.send(EndCall(call, error))
        if call > 0:
            self.unended.add(call)
            if len(self.unended) > limits.UNENDED_MAX:
                self.abort("too-many-calls")

    def send_json(self, call: int, items: Sequence[bytes]) -> None:
        """Send encoded JSON values on a stream."""
        self.send(SendItems(call, BodyType.JSON, tuple(items)))

    def call(self, name: str, kind: CallKind, *args: object) -> int:
        """Open a call; return its number."""
        self._last_call += 1
        self.send(OpenCall(self._last_call, tuple(name.split(".")), orjson.dumps(args), kind))
        return self._last_call

    async def ask(self, name: str, *args: object) -> bytes:
        """Return the answer to an async call, or empty bytes after an error or a timeout."""
        call = self.call(name, CallKind.ASYNC, *args)
        answer = self.questions[call] = asyncio.get_running_loop().create_future()
        try:
            with suppress(TimeoutError):
                async with peer_timeout(limits.SOLUTION_S_MAX):
                    await asyncio.wait([answer])
        finally:
            self.questions.pop(call, None)
            self.send(EndCall(call))
        return answer.result() if answer.done() else b""
