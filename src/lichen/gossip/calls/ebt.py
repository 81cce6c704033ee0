"""ebt.replicate and ebt.clock: parses items into notes and messages for ``exchange.ebt``.

The side that dialled makes the call and sends its notes second. A peer that refuses, stays silent
or ends the call too often is asked feed by feed instead; notes in transit on a slow link are waited
for. Other versions and formats are refused with the error texts of JavaScript peers. Too many items
that are neither messages nor notes close the connection.

ssb-db2 (npm) stores received messages in batches, and leaves a waiting batch out of its notes. If a
new session begins before the batch is stored, it asks for those messages again. It then silently
rejects them with everything that follows in their feed, for the rest of the connection. So after a
session in which we sent messages, the next one with that peer begins only after a short pause.
"""

from collections.abc import Mapping
from itertools import takewhile

import orjson

from lichen.feed.message import FeedId, RawMessage
from lichen.gossip.calls.history import HistoryCalls
from lichen.gossip.calls.part import CallPart, Method
from lichen.gossip.connections.session import Listener, Session
from lichen.gossip.effects import SaveClock
from lichen.gossip.events import ConnectionId
from lichen.gossip.exchange.ebt import Verdict
from lichen.gossip.exchange.notes import looks_like_notes, parse_notes
from lichen.gossip.exchange.selection.backlog import SHARE_S, STORE_BUSY_MESSAGES, BacklogBalancer
from lichen.gossip.exchange.selection.mute import WAIT_S, MutePeers, asks_for_all, is_of_go_ssb
from lichen.gossip.exchange.selection.spares import GATHER_S
from lichen.gossip.exchange.slots import EbtSession
from lichen.gossip.limits import (
    EBT_ANSWER_S_MAX,
    EBT_NOTE_S,
    EBT_NOTES_S_MAX,
    EBT_PAUSE_S,
    EBT_RETRIES_MAX,
    EBT_RETRY_S,
    EBT_SESSIONS_MAX,
    MALFORMED_MAX,
    RESAVE_CLOCK_S,
    SAVE_CLOCK_S,
)
from lichen.gossip.payloads import first_option
from lichen.gossip.state import CoreState
from lichen.wire.events import (
    BodyType,
    CallEnded,
    CallKind,
    CallReceived,
    FrameArriving,
    ItemsReceived,
)

EBT_REPLICATE = ("ebt", "replicate")

_ARGS = b'[{"version":3,"format":"classic"}]'
_VERSION = 3
_RECONNECTED = "reconnected to peer"
"""The error that ends a session when the same peer opens a newer one.

JavaScript peers keep one session for each peer, and never call twice. When both sides have dialled,
they may end the session on the connection that stays. We then call at once, whoever dialled.
"""


class EbtCalls(CallPart):
    """Runs one EBT session on each connection."""

    __slots__ = ("_balancer", "_history", "_listener", "_mute", "_paused_until")

    def __init__(self, state: CoreState, history: HistoryCalls) -> None:
        super().__init__(state)
        self._history = history
        self._balancer = BacklogBalancer(state.ebt.sources, state.ebt.sessions)
        self._mute = MutePeers(state.own, state.log, state.replication, state.ebt.sources)
        self._listener = Listener(items=self._receive, end=self._ended)
        self._paused_until: dict[FeedId, float] = {}
        """When the next session with each of these peers may begin, earliest first."""
        replicate = Method(CallKind.DUPLEX, self._serve)
        self.methods = {
            EBT_REPLICATE: replicate,
            ("ebt", "replicateFormat"): replicate,
            ("ebt", "clock"): Method(CallKind.ASYNC, self._answer_clock),
        }
        self.timers = {
            "ebt": self._check,
            "ebt-call": self._open_after_pause,
            "ebt-notes": self._introduce_after_pause,
            "clocks": self._save_clocks,
            "first-word": self._check_news,
            "share": self._rebalance,
            "mute-test": self._test_mute,
            "mute-wait": self._wait_for_source,
            "mute": self._ask_mute,
            "spares": lambda _connection, now: state.ebt.spares.ask(now),
        }

    # Sessions

    def connected(self, session: Session, now: float) -> None:
        """Call a peer that we dialled, or wait for the call of one that dialled us."""
        if self._is_only_room(session):
            session.is_only_room = session.refuses_history = True
        elif session.is_client and session.ebt is None:
            self._open(session, now)
        else:
            self._expect(session, now)

    def _is_only_room(self, session: Session) -> bool:
        """Return whether a peer is a room whose feed is not replicated. Most rooms have none."""
        state = self._state
        return session.peer in state.rooms and not state.replication.is_wanted(session.peer)

    def review_rooms(self, now: float) -> list[Session]:
        """Start replicating with the peers that are no longer only rooms, and return them."""
        skipped = (session for session in self._state.sessions.values() if session.is_only_room)
        started = [session for session in skipped if not self._is_only_room(session)]
        for session in started:
            session.is_only_room = session.refuses_history = False
            self.connected(session, now)
        return started

    def _open(self, session: Session, now: float) -> None:
        if self._waits_for_pause(session, "ebt-call", now):
            return
        call = session.open_call(
            self._state.out, EBT_REPLICATE, _ARGS, CallKind.DUPLEX, self._listener
        )
        self._begin(session, call, is_client=True, now=now)

    def _open_after_pause(self, connection: ConnectionId, now: float) -> None:
        session = self._state.sessions[connection]
        if session.ebt is None:
            self._open(session, now)

    def _introduce_after_pause(self, connection: ConnectionId, now: float) -> None:
        session = self._state.sessions[connection]
        if session.ebt is not None:
            self._state.ebt.introduce(session.ebt, now)
            self._expect(session, now)

    def _waits_for_pause(self, session: Session, timer: str, now: float) -> bool:
        """Return whether a session with the peer must wait, and if so set a timer for its start."""
        paused_until = self._paused_until.get(session.peer, now)
        if paused_until > now:
            self._state.timers.set(timer, paused_until, session.connection)
        return paused_until > now

    def _begin_pause(self, peer: FeedId, now: float) -> None:
        """Delay the next session with a peer, and forget the pauses that are over."""
        pauses = self._paused_until
        for resumed_peer in list(takewhile(lambda other: pauses[other] <= now, pauses)):
            del pauses[resumed_peer]
        pauses.pop(peer, None)
        pauses[peer] = now + EBT_PAUSE_S

    def _serve(self, session: Session, event: CallReceived, now: float) -> None:
        out = self._state.out
        refusal = _check_args(event.args)
        if refusal is not None:
            session.end_call(out, event.call, refusal)
            return
        session.ebt_sessions += 1
        if session.ebt_sessions > EBT_SESSIONS_MAX:
            self._state.close(session, "ebt-flood")
            return
        if session.ebt is not None:
            session.end_call(out, session.ebt.call, _RECONNECTED)
            self.disconnected(session, now)
        session.calls[event.call] = self._listener
        self._begin(session, event.call, is_client=False, now=now)

    def _begin(self, session: Session, call: int, *, is_client: bool, now: float) -> None:
        session.ebt = self._state.ebt.open(
            session.connection,
            session.peer,
            call,
            is_client=is_client,
            saved_clock=session.saved_clock,
            now=now,
        )
        if not is_client and not self._waits_for_pause(session, "ebt-notes", now):
            self._state.ebt.introduce(session.ebt, now)
        self._expect(session, now)

    def _expect(self, session: Session, now: float) -> None:
        """Allow a peer time to send its first notes, and to receive ours if they go first."""
        sending_s = 0.0 if session.ebt is None else len(session.ebt.notes) * EBT_NOTE_S
        wait_s = min(max(EBT_ANSWER_S_MAX, sending_s), EBT_NOTES_S_MAX)
        self._state.timers.set("ebt", now + wait_s, session.connection)

    def on_frame_arriving(self, session: Session, event: FrameArriving, now: float) -> None:
        """Record the arrival of bytes that may be part of an item."""
        if session.ebt is not None and event.call in (0, session.ebt.call):
            session.ebt.arriving_at = now

    def _check(self, connection: ConnectionId, now: float) -> None:
        """Retry an ebt.replicate call that has ended, or fall back to history streams."""
        session = self._state.sessions[connection]
        if (ebt := session.ebt) is not None:
            if ebt.has_heard:
                return
            due_at = min(ebt.arriving_at + EBT_ANSWER_S_MAX, ebt.started_at + EBT_NOTES_S_MAX)
            if now < due_at:
                self._state.timers.set("ebt", due_at, connection)
                return
        if session.is_client and session.ebt is None and session.ebt_retries < EBT_RETRIES_MAX:
            self._retry(session, now)
        else:
            self._history.start(session, now)

    def _retry(self, session: Session, now: float) -> None:
        session.ebt_retries += 1
        self._open(session, now)

    def _ended(self, session: Session, event: CallEnded, now: float) -> None:
        has_heard = session.ebt is not None and session.ebt.has_heard
        self.disconnected(session, now)
        may_retry = session.ebt_retries < EBT_RETRIES_MAX
        if event.error == _RECONNECTED and may_retry:
            session.last_error = None
            self._retry(session, now)
        elif event.call > 0 and not (has_heard and may_retry):
            self._state.timers.cancel("ebt", session.connection)
            self._history.start(session, now)
        else:
            self._state.timers.set("ebt", now + EBT_RETRY_S, session.connection)

    def disconnected(self, session: Session, now: float) -> None:
        """End the connection's EBT session, if any, and save the peer's clock."""
        if session.ebt is not None:
            ended, session.ebt = session.ebt, None
            self._cancel_mute(session.connection)
            self._state.timers.cancel("ebt-notes", session.connection)
            session.saved_clock = self._state.ebt.close(session.connection, now)
            if session.is_in_process:
                session.saved_clock = {}
                return
            self._state.out.append(SaveClock(session.peer, session.saved_clock))
            if ended.has_sent_messages and not ended.is_mute:
                self._begin_pause(session.peer, now)
            if self._state.ebt.spares.count_loss(ended, now):
                self._state.timers.set_if_unset("spares", now + GATHER_S)

    # Sources

    def _check_news(self, _connection: ConnectionId, now: float) -> None:
        state = self._state
        busy = {session.connection for session in state.sessions.values() if session.pending}
        state.ebt.fastest.check(now, busy)
        state.ebt.fastest.arm(state.timers)

    def _rebalance(self, _connection: ConnectionId, now: float) -> None:
        state = self._state
        if sum(session.pending for session in state.sessions.values()) <= STORE_BUSY_MESSAGES:
            self._balancer.rebalance(now)

    def _await_store(self, ebt: EbtSession, batch: list[RawMessage], now: float) -> None:
        """Record messages that await the store, so that no other peer is asked for them."""
        state = self._state
        sources = self._state.ebt.sources
        arrived = {raw.author: raw.sequence for raw in batch}
        sources.unstored.update(arrived)
        sources.behind.update(dict.fromkeys(arrived))
        if ebt.backlog_at == now and len(state.ebt.sessions) > 1:
            ebt.recent_count += len(batch)
            state.timers.set_if_unset("share", now + SHARE_S)

    # Mute peers

    def _watch(self, ebt: EbtSession, item: bytes, notes: Mapping[str, object], now: float) -> None:
        """Check whether a peer's notes suggest that it is mute."""
        if ebt.announces:
            return
        if ebt.has_heard or not asks_for_all(ebt.peer, notes):
            ebt.announces = True
            ebt.is_mute = False
            self._cancel_mute(ebt.connection)
        elif is_of_go_ssb(item):
            self._state.timers.set("mute", now, ebt.connection)
        else:
            self._state.timers.set("mute-test", now + WAIT_S + ebt.lag_s, ebt.connection)

    def _test_mute(self, connection: ConnectionId, now: float) -> None:
        ebt = self._state.ebt.sessions[connection]
        if self._mute.test(ebt):
            self._state.timers.set("mute", now + WAIT_S + ebt.lag_s, connection)

    def _ask_mute(self, connection: ConnectionId, now: float) -> None:
        ebt = self._state.ebt.sessions[connection]
        timers = self._state.timers
        if not ebt.is_mute:
            self._mute.adopt(ebt)
            ebt.on_unasked = lambda: timers.set("mute-wait", 0.0, connection)
        self._mute.ask(ebt)
        if ebt.unasked:
            self._wait_for_source(connection, now)

    def _wait_for_source(self, connection: ConnectionId, now: float) -> None:
        self._state.timers.set_if_unset("mute", now + WAIT_S, connection)

    def _cancel_mute(self, connection: ConnectionId) -> None:
        for kind in ("mute", "mute-test", "mute-wait"):
            self._state.timers.cancel(kind, connection)

    # Clocks

    def _save_clocks(self, _connection: ConnectionId, now: float) -> None:
        """Save the changed clocks that are due, with one timer for all peers."""
        state = self._state
        for session in state.sessions.values():
            ebt = session.ebt
            if ebt is None or session.is_in_process or ebt.heard_count == session.saved_count:
                continue
            clock = state.ebt.clock_of(ebt)
            feeds = sum(sequence > 0 for sequence in clock.values())
            if feeds != ebt.saved_feeds or now >= ebt.saved_at + RESAVE_CLOCK_S:
                session.saved_count = ebt.heard_count
                ebt.saved_feeds = feeds
                ebt.saved_at = now
                state.out.append(SaveClock(session.peer, clock))

    def _answer_clock(self, session: Session, event: CallReceived, now: float) -> None:
        state = self._state
        refusal = _check_format(first_option(event.args))
        if session.awaits_drain:
            refusal = "read the answers before"
        if refusal is not None:
            session.end_call(state.out, event.call, refusal)
            return
        clock = {
            feed: last
            for feed in state.replication.wanted
            if (last := state.ebt.notable(feed, session.peer))
            and state.replication.is_shared(feed, session.peer)
        }
        session.answer(state.out, event.call, orjson.dumps(clock))
        session.throttle(state.out, now)

    # Items

    def _receive(self, session: Session, event: ItemsReceived, now: float) -> None:
        state = self._state
        ebt = session.ebt
        assert ebt is not None, "the call is that of the session"
        batch: list[RawMessage] = []
        for item in event.items:
            raw = None if looks_like_notes(item) else state.parse(item)
            if isinstance(raw, RawMessage):
                verdict = state.ebt.receive_message(ebt, raw.author, raw.sequence, now)
                if verdict is Verdict.TAKE:
                    batch.append(raw)
                elif verdict is Verdict.DUPLICATE:
                    session.duplicate_count += 1
                else:
                    session.ignored_count += 1
            else:
                self._receive_notes(session, ebt, item, event.body_type, now)
        if batch:
            state.ingest(session, batch)
            self._await_store(ebt, batch, now)
        state.ebt.fastest.arm(state.timers)
        state.timers.set_if_unset("clocks", now + SAVE_CLOCK_S)
        if session.malformed_count > MALFORMED_MAX:
            state.close(session, "malformed-items")

    def _receive_notes(
        self, session: Session, ebt: EbtSession, item: bytes, body_type: BodyType, now: float
    ) -> None:
        state = self._state
        members = parse_notes(item) if body_type is BodyType.JSON else None
        if members is None:
            session.malformed_count += 1
            return
        if not ebt.has_heard and ebt.arriving_at >= ebt.started_at:
            ebt.lag_s = min(now - ebt.started_at, EBT_NOTES_S_MAX)
        self._watch(ebt, item, members, now)
        state.ebt.receive_notes(ebt, members, now)
        if session.caller is not None:
            self._history.stop(session)
        if state.own in members and state.own in ebt.slots:
            state.record_own_claim(session, ebt.claims.get(state.own, -1), now)


def _check_args(args: bytes) -> str | None:
    """Return why an ebt.replicate call is refused, None if it is not."""
    options = first_option(args)
    version = options.get("version")
    if version != _VERSION or isinstance(version, bool):
        return "expected ebt.replicate({version: 3})"
    return _check_format(options)


def _check_format(options: Mapping[str, object]) -> str | None:
    """Return why the feed format of a call is refused, None if it is not."""
    name = options.get("format")
    if name is None or name == "classic":
        return None
    return f"Unknown format: {str(name)[:80]}"
