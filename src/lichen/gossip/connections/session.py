"""An open connection: its calls, their listeners, and what is sent next.

At most one ``SendMessages`` is in flight per connection, and the next follows only when the send
buffer has space, so a slow reader costs a bounded queue. While the buffer is full, notes wait and
are merged.
"""

from collections.abc import Callable
from dataclasses import dataclass, field
from math import inf
from typing import NamedTuple, Self

import msgspec

from lichen.feed.message import FeedId
from lichen.gossip.connections.flow_control import FlowControl
from lichen.gossip.connections.schedule import Trial
from lichen.gossip.effects import Effect, SendMessages
from lichen.gossip.events import CALLED_US, IN_PROCESS, Connected, MessagesSent
from lichen.gossip.exchange.ebt import Ebt
from lichen.gossip.exchange.history import HistoryCaller, HistoryServer, ServedStream
from lichen.gossip.exchange.notes import encode_notes
from lichen.gossip.exchange.ping import PingCall
from lichen.gossip.exchange.slots import NOT_NOTED, EbtSession
from lichen.gossip.limits import (
    CALLS_BURST_MAX,
    CALLS_PER_S_MAX,
    HISTORY_CALLS_BURST_MAX,
    HISTORY_CALLS_PER_S_MAX,
    NOTES_PER_FRAME_MAX,
)
from lichen.wire.events import (
    Answer,
    AnswerReceived,
    BodyType,
    CallEnded,
    CallKind,
    EndCall,
    ItemsReceived,
    OpenCall,
    SendItems,
)


class PeerStatus(msgspec.Struct, frozen=True):
    """The status of a connected peer. ``since_s`` is on the clock passed to ``Node.handle``."""

    peer: FeedId
    address: str
    is_client: bool
    """We dialled the peer."""
    source: str
    """How we met: ``CALLED_US`` or one of the ``FROM_`` constants of ``gossip.events``."""
    since_s: float
    replicates_by: str
    """``ebt``, ``history`` (createHistoryStream) or ``nothing`` yet."""
    messages_received: int
    messages_duplicate: int
    messages_ignored: int
    messages_sent: int
    faults: int
    """Feeds of which the peer sent something invalid."""
    last_error: str | None


def _ignore(_session: Session, _event: object, _now: float) -> None:
    """Do nothing."""


class Listener(NamedTuple):
    """The callbacks for the items, the answer and the end of an open call."""

    items: Callable[[Session, ItemsReceived, float], None] = _ignore
    answer: Callable[[Session, AnswerReceived, float], None] = _ignore
    end: Callable[[Session, CallEnded, float], None] = _ignore
    expects_error: bool = False
    """An error is a normal answer and is not shown to the user."""


@dataclass(slots=True, eq=False, repr=False, kw_only=True)
class Session(FlowControl):
    """The state of one connection."""

    peer: FeedId
    is_client: bool
    address: str
    saved_clock: dict[FeedId, int]
    since: float
    tested_at: float
    """When the probe was sent, or when the send buffer last drained after that."""
    trial_ends_at: float
    """The end of the time that the peer has to show which feeds it carries."""
    _calls_at: float
    received_s: float = 0.0
    """The Unix time at which the peer last sent anything."""
    source: str = CALLED_US
    last_error: str | None = None
    calls: dict[int, Listener] = field(default_factory=dict)
    """The open calls of either side that may still receive data."""
    _call_last: int = 0
    _calls_left: float = float(CALLS_BURST_MAX)
    _history_calls_left: float = float(HISTORY_CALLS_BURST_MAX)
    ebt: EbtSession | None = None
    ebt_retries: int = 0
    ebt_sessions: int = 0
    caller: HistoryCaller | None = None
    refuses_history: bool = False
    is_only_room: bool = False
    """We have not started to replicate, because the peer is a room whose feed is not wanted."""
    is_asked_for_receipt: bool = False
    is_own_refuted: bool = False
    """The peer has sent an own message that is invalid, or of another branch."""
    is_unasked: bool = False
    """The peer is in a circle, and only a site or the local network has led to it."""
    own_claim: int | None = None
    """The own sequence after which the peer requested a live history stream."""
    server: HistoryServer = field(default_factory=HistoryServer)
    pings: dict[int, PingCall] = field(default_factory=dict)
    faults: int = 0
    malformed_count: int = 0
    received_count: int = 0
    duplicate_count: int = 0
    ignored_count: int = 0
    sent_count: int = 0
    saved_count: int = 0
    test_call: int = 0
    """The outstanding liveness probe; 0 for none."""
    is_probe_queued: bool = False
    """The probe has not left yet: it is behind data that the shell is still reading from disk."""
    patience_s: float = 0.0
    """The extra time that the probe has; 0 if there is a reason to doubt the connection."""
    silent_s: float = 0.0
    """How long after ``patience_s`` has run out the probe's answer is overdue."""
    grace_s: float = 0.0
    """More time for routine probes, from a failed one until one is answered promptly."""
    sent_at: float = -inf
    busy_until: float = -inf
    """When a slow line will have carried all that was sent."""
    is_silent: bool = False
    """The probe's answer is overdue: the connection stays open but is not relied on."""
    is_pinned: bool = False
    """The user asked for this connection, so it is not replaced by a better one."""
    trial: Trial = None
    carried: int | None = None
    claim_counts: tuple[int, int] = (0, 0)
    """The numbers of noted and declined feeds when ``Coverage`` last computed ``carried``."""

    @classmethod
    def of(cls, event: Connected, now: float) -> Self:
        """Return the session of a new connection."""
        return cls(
            connection=event.connection,
            peer=event.peer,
            is_client=event.is_client,
            address=event.address,
            saved_clock=event.saved_clock,
            since=now,
            received_at=now,
            tested_at=now,
            trial_ends_at=now,
            _calls_at=now,
            _call_last=event.calls_made,
        )

    @property
    def is_in_process(self) -> bool:
        """Whether this is the connection between a hosted member and the host."""
        return self.address == IN_PROCESS

    @property
    def is_to_member(self) -> bool:
        """Whether this is the host's end of the connection with a hosted member."""
        return self.is_in_process and not self.is_client

    @property
    def brought(self) -> int:
        """New messages from the peer; none count if it has sent invalid ones."""
        return 0 if self.faults else self.received_count

    @property
    def has_begun(self) -> bool:
        """Whether the way of replicating with the peer is settled, or it does not replicate."""
        has_noted = self.ebt is not None and self.ebt.has_heard
        return has_noted or self.caller is not None or self.refuses_history

    def noted(self, feed: FeedId) -> int | None:
        """Return the peer's claim on a feed in this EBT session, or -1 if it declines the feed.

        None means that there is no EBT session, or that the peer has not noted the feed in it.
        """
        if self.ebt is None:
            return None
        claim = self.ebt.claims.get(feed)
        slot = self.ebt.slots.get(feed)
        return claim if claim == -1 or (slot is not None and slot.sent != NOT_NOTED) else None

    @property
    def is_in_doubt(self) -> bool:
        """Whether a probe is outstanding that is overdue or more than routine."""
        return bool(self.test_call) and (self.is_silent or not self.patience_s)

    def awaited_since(self, now: float) -> float:
        """Return from when a probe's deadlines count. It or its answer may be behind other data."""
        sent_at = now if self.is_probe_queued else self.tested_at
        return max(sent_at, self.heard_at(now)) + self.patience_s

    def report_drained(self, queued_bytes: int, now: float) -> None:
        """Record the size of the send buffer, which a queued probe has now reached."""
        FlowControl.report_drained(self, queued_bytes, now)  # slots=True breaks super()
        if self.is_probe_queued:
            self.is_probe_queued = False
            self.tested_at = now

    def open_call(
        self,
        out: list[Effect],
        name: tuple[str, ...],
        args: bytes,
        kind: CallKind,
        listener: Listener,
    ) -> int:
        """Call the peer; return the number of the call."""
        self._call_last = call = self._call_last + 1
        self.calls[call] = listener
        self.send(out, OpenCall(call, name, args, kind))
        return call

    def end_call(self, out: list[Effect], call: int, error: str | None = None) -> None:
        """End or refuse a call of either side, and remove its listener."""
        self.calls.pop(call, None)
        self.send(out, EndCall(call, error))

    def answer(self, out: list[Effect], call: int, body: bytes) -> None:
        """Answer an async call of the peer with JSON."""
        self.send(out, Answer(call, BodyType.JSON, body))

    def count_call(self, now: float, calls: int = 1) -> bool:
        """Count a call of the remote peer; False if it calls too fast. ``now`` includes stalls."""
        self._refill_calls(now)
        self._calls_left -= calls
        return self._calls_left >= 0

    def count_history_call(self, now: float) -> bool:
        """Like ``count_call``, for createHistoryStream."""
        self._refill_calls(now)
        self._history_calls_left -= 1
        return self._history_calls_left >= 0

    def _refill_calls(self, now: float) -> None:
        elapsed_s = now - self._calls_at
        self._calls_at = now
        self._calls_left = min(self._calls_left + elapsed_s * CALLS_PER_S_MAX, CALLS_BURST_MAX)
        self._history_calls_left = min(
            self._history_calls_left + elapsed_s * HISTORY_CALLS_PER_S_MAX, HISTORY_CALLS_BURST_MAX
        )

    def flush(self, out: list[Effect], ebt: Ebt, now: float) -> None:
        """Send pending notes and messages while the buffer has space."""
        session = self.ebt
        while session is not None and (session.notes or session.must_note):
            if self.awaits_drain:
                return
            ebt.lower_notes(session)
            self._send_notes(out, session, now)
        if not self.server.ready and (session is None or not session.is_ready):
            return
        while self.in_flight is None and not self.awaits_drain:
            run = self._take_run(out, ebt)
            if run is None:
                return
            out.append(run)
            self.in_flight = run
            self.stuck_since = now

    def _send_notes(self, out: list[Effect], session: EbtSession, now: float) -> None:
        session.must_note = False
        notes = session.notes
        if len(notes) <= NOTES_PER_FRAME_MAX:
            session.notes = {}
        else:
            feeds = list(notes)
            notes = {feed: notes[feed] for feed in feeds[:NOTES_PER_FRAME_MAX]}
            session.notes = {feed: session.notes[feed] for feed in feeds[NOTES_PER_FRAME_MAX:]}
        self.send(out, SendItems(session.call, BodyType.JSON, (encode_notes(notes),)))
        self.throttle(out, now)

    def _take_run(self, out: list[Effect], ebt: Ebt) -> SendMessages | None:
        session = self.ebt
        while session is not None and session.is_ready:
            feed = session.take_ready()
            run = ebt.take_run(session, feed)
            if run is not None:
                return SendMessages(self.connection, session.call, feed, *run)
        while self.server.ready:
            call = next(iter(self.server.ready))
            stream = self.server.streams[call]
            run = stream.take_run(ebt.sendable(stream.feed, self.peer))
            if run is not None:
                return SendMessages(self.connection, call, stream.feed, *run, stream.form)
            self._settle(out, stream, ebt)
        return None

    def _settle(self, out: list[Effect], stream: ServedStream, ebt: Ebt) -> None:
        """End a stream that has nothing to send, or park it if it is live."""
        del self.server.ready[stream.call]
        if stream.is_over(ebt.sendable(stream.feed, self.peer)):
            self.end_history(out, stream.call)
        else:
            self.server.park(stream)
            self.server.advance()

    def confirm(self, out: list[Effect], event: MessagesSent, ebt: Ebt, now: float) -> None:
        """Record how much of a run was sent."""
        run, self.in_flight = self.in_flight, None
        stream = self.server.streams.get(event.call)
        is_receipt = stream is not None and stream.feed == self.peer and stream.left == 0
        if not is_receipt:
            self.sent_count += event.last - event.first + 1
        self.report_drained(event.queued_bytes, now)
        self.throttle(out, now)
        if run is None or run.call != event.call:
            return
        if self.ebt is not None and run.call == self.ebt.call:
            ebt.confirm_run(self.ebt, run.feed, (run.first, run.last), event.last)
            return
        if stream is None:
            return
        if event.last < event.first:
            self.end_history(out, run.call, "could not read the feed")
            return
        stream.unsend(run.last - event.last)
        if run.call in self.server.ready:
            del self.server.ready[run.call]
            self.server.ready[run.call] = None

    def end_history(self, out: list[Effect], call: int, error: str | None = None) -> None:
        """End a createHistoryStream call that we serve."""
        self.server.remove(call)
        self.end_call(out, call, error)

    def status(self) -> PeerStatus:
        """Return the status of the connection."""
        mode = "nothing"
        if self.ebt is not None and self.ebt.has_heard:
            mode = "ebt"
        elif self.caller is not None:
            mode = "history"
        return PeerStatus(
            peer=self.peer,
            address=self.address,
            is_client=self.is_client,
            source=self.source,
            since_s=self.since,
            replicates_by=mode,
            messages_received=self.received_count,
            messages_duplicate=self.duplicate_count,
            messages_ignored=self.ignored_count,
            messages_sent=self.sent_count,
            faults=self.faults,
            last_error=self.last_error,
        )
