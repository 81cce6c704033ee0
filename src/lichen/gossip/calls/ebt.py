"""ebt.replicate and ebt.clock: parses items into notes and messages for ``exchange.ebt``.

The side that dialled makes the call and sends its notes second. A peer that refuses, stays silent
or ends the call too often is asked feed by feed instead; notes in transit on a slow link are waited
for. Other versions and formats are refused with the error texts of JavaScript peers. Too many items
that are neither messages nor notes close the connection.
"""

from collections.abc import Mapping

import orjson

from lichen.feed.message import RawMessage
from lichen.gossip.calls.history import HistoryCalls
from lichen.gossip.calls.part import CallPart, Method, first_option
from lichen.gossip.connections.session import Listener, Session
from lichen.gossip.effects import SaveClock
from lichen.gossip.events import ConnectionId
from lichen.gossip.exchange.choosing.mute import WAIT_S, MutePeers, asks_for_all, is_of_go_ssb
from lichen.gossip.exchange.choosing.sharing import SHARE_S, STORE_BUSY_MESSAGES, Sharing
from lichen.gossip.exchange.choosing.spares import GATHER_S
from lichen.gossip.exchange.ebt import Verdict
from lichen.gossip.exchange.notes import looks_like_notes, parse_notes
from lichen.gossip.exchange.slots import EbtSession
from lichen.gossip.limits import (
    EBT_ANSWER_S_MAX,
    EBT_NOTE_S,
    EBT_NOTES_S_MAX,
    EBT_RETRIES_MAX,
    EBT_RETRY_S,
    EBT_SESSIONS_MAX,
    MALFORMED_MAX,
    SAVE_CLOCK_S,
)
from lichen.gossip.parts import Parts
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
"""The error that ends a session when the same peer opens a newer one."""


class EbtCalls(CallPart):
    """Runs one EBT session on each connection."""

    __slots__ = ("_history", "_listener", "_mute", "_sharing")

    def __init__(self, parts: Parts, history: HistoryCalls) -> None:
        super().__init__(parts)
        self._history = history
        self._sharing = Sharing(parts.ebt.sources, parts.ebt.sessions)
        self._mute = MutePeers(parts.own, parts.log, parts.replication, parts.ebt.sources)
        self._listener = Listener(items=self._receive, end=self._ended)
        replicate = Method(CallKind.DUPLEX, self._serve)
        self.methods = {
            EBT_REPLICATE: replicate,
            ("ebt", "replicateFormat"): replicate,
            ("ebt", "clock"): Method(CallKind.ASYNC, self._answer_clock),
        }
        self.timers = {
            "ebt": self._check,
            "clocks": self._save_clocks,
            "first-word": self._check_news,
            "share": self._share,
            "mute-test": self._test_mute,
            "mute-wait": self._wait_for_source,
            "mute": self._ask_mute,
            "spares": lambda _connection, now: parts.ebt.spares.ask(now),
        }

    # Sessions

    def connected(self, session: Session, now: float) -> None:
        """Call a peer that we dialled, or wait for the call of one that dialled us."""
        if session.peer in self._parts.rooms and not self._parts.replication.is_wanted(
            session.peer
        ):
            session.refuses_history = True  # a room stores no feeds
        elif session.is_client:
            self._open(session, now)
        else:
            self._expect(session, now)

    def _open(self, session: Session, now: float) -> None:
        call = session.open_call(
            self._parts.out, EBT_REPLICATE, _ARGS, CallKind.DUPLEX, self._listener
        )
        self._begin(session, call, is_client=True, now=now)

    def _serve(self, session: Session, event: CallReceived, now: float) -> None:
        out = self._parts.out
        refusal = _check_args(event.args)
        if refusal is not None:
            session.end_call(out, event.call, refusal)
            return
        session.ebt_sessions += 1
        if session.ebt_sessions > EBT_SESSIONS_MAX:
            self._parts.doom(session, "ebt-flood")
            return
        if session.ebt is not None:
            session.end_call(out, session.ebt.call, _RECONNECTED)
            self.disconnected(session, now)
        session.calls[event.call] = self._listener
        self._begin(session, event.call, is_client=False, now=now)

    def _begin(self, session: Session, call: int, *, is_client: bool, now: float) -> None:
        session.ebt = self._parts.ebt.open(
            session.connection,
            session.peer,
            call,
            is_client=is_client,
            saved_clock=session.saved_clock,
            now=now,
        )
        self._expect(session, now)

    def _expect(self, session: Session, now: float) -> None:
        """Allow a peer time to send its first notes, and to receive ours if they go first."""
        sending_s = 0.0 if session.ebt is None else len(session.ebt.notes) * EBT_NOTE_S
        wait_s = min(max(EBT_ANSWER_S_MAX, sending_s), EBT_NOTES_S_MAX)
        self._parts.timers.set("ebt", now + wait_s, session.connection)

    def hear_arriving(self, session: Session, event: FrameArriving, now: float) -> None:
        """Record the arrival of bytes that may be part of an item."""
        if session.ebt is not None and event.call in (0, session.ebt.call):
            session.ebt.arriving_at = now

    def _check(self, connection: ConnectionId, now: float) -> None:
        """Retry an ebt.replicate call that has ended, or fall back to history streams."""
        session = self._parts.sessions[connection]
        if (ebt := session.ebt) is not None:
            if ebt.has_heard:
                return
            due_at = min(ebt.arriving_at + EBT_ANSWER_S_MAX, ebt.begun_at + EBT_NOTES_S_MAX)
            if now < due_at:
                self._parts.timers.set("ebt", due_at, connection)
                return
        if session.is_client and session.ebt is None and session.ebt_retries < EBT_RETRIES_MAX:
            session.ebt_retries += 1
            self._open(session, now)
        else:
            self._history.start(session, now)

    def _ended(self, session: Session, event: CallEnded, now: float) -> None:
        has_heard = session.ebt is not None and session.ebt.has_heard
        self.disconnected(session, now)
        if event.call > 0 and (not has_heard or session.ebt_retries >= EBT_RETRIES_MAX):
            self._parts.timers.cancel("ebt", session.connection)
            self._history.start(session, now)
        else:
            self._parts.timers.set("ebt", now + EBT_RETRY_S, session.connection)

    def disconnected(self, session: Session, now: float) -> None:
        """End the connection's EBT session, if any, and save the peer's clock."""
        if session.ebt is not None:
            ended, session.ebt = session.ebt, None
            self._cancel_mute(session.connection)
            session.saved_clock = self._parts.ebt.close(session.connection, now)
            self._parts.out.append(SaveClock(session.peer, session.saved_clock))
            if self._parts.ebt.spares.count_loss(ended, now):
                self._parts.timers.set_if_unset("spares", now + GATHER_S)

    # Sources

    def _check_news(self, _connection: ConnectionId, now: float) -> None:
        parts = self._parts
        busy = {session.connection for session in parts.sessions.values() if session.pending}
        parts.ebt.first_word.check(now, busy)
        parts.ebt.first_word.arm(parts.timers)

    def _share(self, _connection: ConnectionId, now: float) -> None:
        parts = self._parts
        if sum(session.pending for session in parts.sessions.values()) <= STORE_BUSY_MESSAGES:
            self._sharing.share_out(now)

    def _await_store(self, ebt: EbtSession, batch: list[RawMessage], now: float) -> None:
        """Record messages that await the store, so that no other peer is asked for them."""
        parts, sources = self._parts, self._parts.ebt.sources
        arrived = {raw.author: raw.sequence for raw in batch}
        sources.unstored.update(arrived)
        sources.behind.update(dict.fromkeys(arrived))
        if ebt.backlog_at == now and len(parts.ebt.sessions) > 1:
            ebt.recent_count += len(batch)
            parts.timers.set_if_unset("share", now + SHARE_S)

    # Mute peers

    def _watch(self, ebt: EbtSession, item: bytes, notes: Mapping[str, object], now: float) -> None:
        """Check whether a peer's notes suggest that it is mute."""
        if ebt.announces:
            return
        if ebt.has_heard or not asks_for_all(ebt.peer, notes):
            ebt.announces, ebt.is_mute = True, False
            self._cancel_mute(ebt.connection)
        elif is_of_go_ssb(item):
            self._parts.timers.set("mute", now, ebt.connection)
        else:
            self._parts.timers.set("mute-test", now + WAIT_S + ebt.lag_s, ebt.connection)

    def _test_mute(self, connection: ConnectionId, now: float) -> None:
        ebt = self._parts.ebt.sessions[connection]
        if self._mute.test(ebt):
            self._parts.timers.set("mute", now + WAIT_S + ebt.lag_s, connection)

    def _ask_mute(self, connection: ConnectionId, now: float) -> None:
        ebt, timers = self._parts.ebt.sessions[connection], self._parts.timers
        if not ebt.is_mute:
            self._mute.adopt(ebt)
            ebt.on_unasked = lambda: timers.set("mute-wait", 0.0, connection)
        self._mute.ask(ebt)
        if ebt.unasked:
            self._wait_for_source(connection, now)

    def _wait_for_source(self, connection: ConnectionId, now: float) -> None:
        self._parts.timers.set_if_unset("mute", now + WAIT_S, connection)

    def _cancel_mute(self, connection: ConnectionId) -> None:
        for kind in ("mute", "mute-test", "mute-wait"):
            self._parts.timers.cancel(kind, connection)

    # Clocks

    def _save_clocks(self, _connection: ConnectionId, _now: float) -> None:
        """Save all clocks that have changed, with one timer for all peers."""
        parts = self._parts
        for session in parts.sessions.values():
            ebt = session.ebt
            if ebt is not None and ebt.heard_count != session.saved_count:
                session.saved_count = ebt.heard_count
                parts.out.append(SaveClock(session.peer, parts.ebt.clock_of(ebt)))

    def _answer_clock(self, session: Session, event: CallReceived, now: float) -> None:
        parts = self._parts
        refusal = _check_format(first_option(event.args))
        if session.awaits_room:
            refusal = "read the answers before"
        if refusal is not None:
            session.end_call(parts.out, event.call, refusal)
            return
        clock = {
            feed: audited
            for feed in parts.replication.wanted
            if (audited := parts.log.audited(feed))
            and parts.replication.is_shared(feed, session.peer)
        }
        session.answer(parts.out, event.call, orjson.dumps(clock))
        session.keep_room(parts.out, now)

    # Items

    def _receive(self, session: Session, event: ItemsReceived, now: float) -> None:
        parts, ebt = self._parts, session.ebt
        assert ebt is not None, "the call is that of the session"
        batch: list[RawMessage] = []
        for item in event.items:
            raw = None if looks_like_notes(item) else parts.parse(item)
            if isinstance(raw, RawMessage):
                verdict = parts.ebt.receive_message(ebt, raw.author, raw.sequence, now)
                if verdict is Verdict.TAKE:
                    batch.append(raw)
                elif verdict is Verdict.DUPLICATE:
                    session.duplicate_count += 1
                else:
                    session.ignored_count += 1
            else:
                self._receive_notes(session, ebt, item, event.body_type, now)
        if batch:
            parts.ingest(session, batch)
            self._await_store(ebt, batch, now)
        parts.ebt.first_word.arm(parts.timers)
        parts.timers.set_if_unset("clocks", now + SAVE_CLOCK_S)
        if session.malformed_count > MALFORMED_MAX:
            parts.doom(session, "malformed-items")

    def _receive_notes(
        self, session: Session, ebt: EbtSession, item: bytes, body_type: BodyType, now: float
    ) -> None:
        parts = self._parts
        members = parse_notes(item) if body_type is BodyType.JSON else None
        if members is None:
            session.malformed_count += 1
            return
        if not ebt.has_heard and ebt.arriving_at >= ebt.begun_at:
            ebt.lag_s = min(now - ebt.begun_at, EBT_NOTES_S_MAX)
        self._watch(ebt, item, members, now)
        parts.ebt.receive_notes(ebt, members, now)
        if session.caller is not None:
            self._history.stop(session)
        if parts.own in members and parts.own in ebt.slots:
            parts.hear_own_feed(session, ebt.claims.get(parts.own, -1), now)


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
