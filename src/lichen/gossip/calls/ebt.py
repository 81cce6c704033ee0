"""ebt.replicate and ebt.clock: items become notes and messages for ``exchange.ebt``.

The side that dialled calls, and speaks second. A peer that refuses, says nothing or ends the call
too often is asked feed by feed instead. Refused, with the texts that JavaScript peers know: other
versions and formats. Items that are neither message nor notes are counted, and too many of them
end the connection.
"""

from collections.abc import Mapping

import orjson

from lichen.feed.message import RawMessage
from lichen.gossip.calls.history import HistoryCalls
from lichen.gossip.calls.part import CallPart, Method, first_option
from lichen.gossip.connections.session import Listener, Session
from lichen.gossip.effects import SaveClock
from lichen.gossip.events import ConnectionId
from lichen.gossip.exchange.choosing.sharing import SHARE_S, STORE_BUSY_MESSAGES, Sharing
from lichen.gossip.exchange.choosing.spares import GATHER_S
from lichen.gossip.exchange.ebt import Verdict
from lichen.gossip.exchange.notes import looks_like_notes, parse_notes
from lichen.gossip.exchange.slots import EbtSession
from lichen.gossip.limits import (
    EBT_ANSWER_S_MAX,
    EBT_RETRIES_MAX,
    EBT_RETRY_S,
    EBT_SESSIONS_MAX,
    MALFORMED_MAX,
    SAVE_CLOCK_S,
)
from lichen.gossip.parts import Parts
from lichen.wire.events import BodyType, CallEnded, CallKind, CallReceived, ItemsReceived

EBT_REPLICATE = ("ebt", "replicate")

_ARGS = b'[{"version":3,"format":"classic"}]'
_VERSION = 3
_RECONNECTED = "reconnected to peer"
"""How a session ends that a newer one of the same peer replaces."""


class EbtCalls(CallPart):
    """Deals with EBT, one session on each connection."""

    __slots__ = ("_history", "_listener", "_sharing")

    def __init__(self, parts: Parts, history: HistoryCalls) -> None:
        super().__init__(parts)
        self._history = history
        self._sharing = Sharing(parts.ebt.sources, parts.ebt.sessions)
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
            "spares": lambda _connection, now: parts.ebt.spares.ask(now),
        }

    # Sessions

    def connected(self, session: Session, now: float) -> None:
        """Call a peer that we dialled; expect the call of another."""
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
        """Give a peer time to say its first notes."""
        self._parts.timers.set("ebt", now + EBT_ANSWER_S_MAX, session.connection)

    def _check(self, connection: ConnectionId, now: float) -> None:
        """Call ebt.replicate again after it had ended, or do without it."""
        session = self._parts.sessions[connection]
        if session.ebt is not None and session.ebt.has_heard:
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
        """End the EBT session of a connection, if there is one, and keep the peer's clock."""
        if session.ebt is not None:
            ended, session.ebt = session.ebt, None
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
        """Take note of what has come, so that nobody else is asked for it."""
        parts, sources = self._parts, self._parts.ebt.sources
        arrived = {raw.author: raw.sequence for raw in batch}
        sources.unstored.update(arrived)
        sources.behind.update(dict.fromkeys(arrived))
        if ebt.backlog_at == now and len(parts.ebt.sessions) > 1:
            ebt.recent_count += len(batch)
            parts.timers.set_if_unset("share", now + SHARE_S)

    # Clocks

    def _save_clocks(self, _connection: ConnectionId, _now: float) -> None:
        """Write down the clocks of all peers that were heard of late: one waking for all."""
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
