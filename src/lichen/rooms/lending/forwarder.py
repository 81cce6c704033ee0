"""Joins each connection for a lent name with one that its owner dials; see ``feed.lent_names``.

The room cannot see who is signed in at a host. So it closes no working connection for a new one,
and allows more than a host keeps open: the host decides which strangers give way.
"""

import asyncio
import secrets
import socket
from contextlib import suppress
from functools import partial
from time import monotonic

import msgspec

from lichen.feed.lent_names import SECRET_BYTES, SERVING, Loan, Refusal, Ticket
from lichen.feed.message import FeedId
from lichen.node.errors import ApiError
from lichen.node.net.listening import peer_timeout
from lichen.rooms import limits
from lichen.rooms.database import ServerDatabase
from lichen.rooms.lending.crowd import Crowd
from lichen.rooms.lending.pipe import Pipe
from lichen.rooms.limits import TokenBucket
from lichen.rooms.relay.visitor import Visitor
from lichen.wire.events import EndCall


class _Served:
    """A name whose owner has asked for tickets. Its pipes outlive that stream."""

    def __init__(self) -> None:
        self.stream: tuple[Visitor, int] | None = None
        self.pipes: dict[Pipe, asyncio.Task[object]] = {}
        self.waiting = Crowd(limits.TICKETS_MAX)

    def end_stream(self, error: str | None = None) -> None:
        if self.stream is not None:
            (host, call), self.stream = self.stream, None
            host.send(EndCall(call, error))


class Forwarder:
    """The lent names of a running room."""

    def __init__(self, db: ServerDatabase, *, is_lending: bool) -> None:
        self.is_lending = is_lending
        self._db = db
        self._site = db.settings.site
        self._served: dict[FeedId, dict[str, _Served]] = {}
        """By owner and label."""
        self._tickets: dict[bytes, asyncio.Future[socket.socket]] = {}
        self._rates: dict[tuple[_Served, str], TokenBucket] = {}
        self._pipe_count = self._refused_count = self._sent_bytes = 0

    def figures(self) -> dict[str, int]:
        """Return the current metrics by name."""
        return {
            "forwarded_connections": self._pipe_count,
            "forwarded_bytes_total": self._sent_bytes,
            "refused_forwards_total": self._refused_count,
        }

    def is_reachable(self, label: str, owner: FeedId) -> bool:
        """Return whether the owner of a name takes its connections now."""
        served = self._served.get(owner, {}).get(label)
        return served is not None and served.stream is not None

    async def lend(self, label: str, owner: FeedId) -> Loan:
        """Lend a name for good. Raises ApiError."""
        self._check(owner)
        await self._db.write(self._db.names.lend, label, owner)
        return self._site.loan(label)

    def serve(self, loan: Loan, host: Visitor, call: int) -> None:
        """Send the tickets of a name on this stream, in place of any other. Raises ApiError."""
        self._check(host.id)
        label = self._site.label_of(loan.host)
        if self._db.names.owner(label) != host.id or loan != self._site.loan(label):
            raise ApiError("refused", Refusal.NOT_BORROWED)
        served = self._served.setdefault(host.id, {}).setdefault(label, _Served())
        served.end_stream()
        served.stream = host, call
        host.send_json(call, [SERVING])

    def _check(self, feed: FeedId) -> None:
        if not self.is_lending:
            raise ApiError("refused", Refusal.NOT_LENDING)
        if not self._db.names.may_use(feed):
            raise ApiError("refused", Refusal.NOT_MEMBER)

    def stream_ended(self, host: Visitor, call: int) -> None:
        """Send no more tickets on a call."""
        for served in self._served.get(host.id, {}).values():
            if served.stream == (host, call):
                served.stream = None

    def forget(self, host: Visitor) -> None:
        """Send no more tickets to a peer that is gone."""
        for served in self._served.get(host.id, {}).values():
            served.stream = None

    def review(self) -> None:
        """End the streams and connections of owners who were removed or banned."""
        for owner in [feed for feed in self._served if not self._db.names.may_use(feed)]:
            for served in self._served.pop(owner).values():
                served.end_stream(Refusal.NOT_MEMBER)
                for task in served.pipes.values():
                    task.cancel()

    def redeem(self, secret: bytes, transport: asyncio.Transport) -> bool:
        """Take a copy of a new connection's socket if it began with the secret of a ticket."""
        dialled = self._tickets.pop(secret, None)
        if dialled is not None:
            with suppress(OSError):  # too many open files
                dialled.set_result(transport.get_extra_info("socket").dup())
        return dialled is not None

    async def forward(self, label: str, owner: FeedId, pipe: Pipe) -> bool:
        """Run a connection to its end. Return False if the owner is away or has too many."""
        served = self._served.get(owner, {}).get(label)
        task = asyncio.current_task()
        assert task is not None, "each connection has a task"
        if served is None or served.stream is None:
            return False
        host, call = served.stream
        if host.is_full or not (self._is_in_rate(served, pipe) and self._make_space(served, pipe)):
            self._refused_count += 1
            return False
        served.pipes[pipe] = task
        self._pipe_count += 1
        try:
            return await self._join(pipe, served.waiting, host, call)
        finally:
            served.pipes.pop(pipe, None)
            self._pipe_count -= 1

    async def _join(self, pipe: Pipe, waiting: Crowd, host: Visitor, call: int) -> bool:
        secret = secrets.token_bytes(SECRET_BYTES)
        dialled = self._tickets[secret] = asyncio.get_running_loop().create_future()
        try:
            with waiting.joined(pipe.network), suppress(TimeoutError):
                host.send_json(call, [msgspec.json.encode(Ticket(secret, pipe.ip))])
                async with peer_timeout(limits.TICKET_S_MAX):
                    await asyncio.wait([dialled])
            if dialled.done():
                await pipe.run(dialled.result(), partial(self._pace, host))
            return dialled.done()
        finally:
            self._tickets.pop(secret, None)
            if dialled.done():
                dialled.result().close()

    def _pace(self, host: Visitor, count: int) -> float:
        self._sent_bytes += count
        return host.spend_bytes(count, monotonic())

    def _is_in_rate(self, served: _Served, pipe: Pipe) -> bool:
        key = (served, pipe.network)
        now = monotonic()
        if key not in self._rates:
            if len(self._rates) >= limits.CLIENTS_MAX:
                del self._rates[next(iter(self._rates))]
            self._rates[key] = TokenBucket(limits.PIPES_PER_S, limits.PIPES_BURST, now)
        return self._rates[key].take(now)

    def _make_space(self, served: _Served, pipe: Pipe) -> bool:
        """Return whether a name may have another connection, perhaps in place of a stalled one.

        A name gets no more than the room has left, so that busy names leave some for the others.
        """
        rivals = [other for other in served.pipes if other.network == pipe.network]
        if len(rivals) < limits.NETWORK_PIPES_MAX:
            rivals = list(served.pipes)
            if len(rivals) < min(limits.NAME_PIPES_MAX, limits.PIPES_MAX - self._pipe_count):
                return True
        # The host cannot free such a connection: its end waits behind the unread bytes.
        slowest = max(rivals, key=Pipe.stalled_s, default=None)
        if slowest is None or slowest.stalled_s() <= limits.PIECE_CROWDED_S_MAX:
            return False
        served.pipes.pop(slowest).cancel()
        return True
