"""Receipts: how much of the own feed each connected peer has.

Peers do not acknowledge messages, and a sequence does not identify the branch of a forked feed. So
a peer is asked for one message with ``createHistoryStream({id, seq, limit: 1})``: the newest, or
else the last one that it claims. The store compares the answer with the log. The same message is a
receipt; a different one with the owner's signature proves a fork. If a peer does not answer, the
sequence that it claims is used. The request is repeated at growing intervals while the peer wants
the feed and lacks the newest message.

Requests are made only when needed, because ssb-replicate (npm) answers the first one on a
connection by requesting every feed.
"""

import msgspec

from lichen.feed.message import FeedId, RawMessage, Reason
from lichen.gossip.calls.history import request_own
from lichen.gossip.calls.part import CallPart
from lichen.gossip.connections.session import Listener, Session
from lichen.gossip.effects import SaveOtherBranch, SaveReceipt
from lichen.gossip.events import (
    ConnectionId,
    Ingested,
    IngestFailed,
    ReceiptRecalled,
    ReceiptsWanted,
)
from lichen.gossip.exchange.slots import NOT_NOTED
from lichen.gossip.state import CoreState
from lichen.wire.events import CallEnded, ItemsReceived

ASK_S_MIN = 0.3
"""Time for a peer to store what it was sent; a burst of messages costs one request."""
ASK_S_MAX = 300.0
"""The longest interval between checks of a peer that lacks the newest message."""
ANSWER_S_MAX = 15.0
"""An unanswered request is ended after this time and proves nothing about the peer."""


class Exchange(msgspec.Struct, frozen=True):
    """The progress of replication with one connected peer."""

    connection: ConnectionId
    peer: FeedId
    confirmed: int
    """The last own message that the peer has confirmed on this connection."""
    keeps_feeds: bool
    """The peer has offered or asked for some feed. A room never does."""
    wants_own: bool
    is_asked: bool
    """A receipt request is outstanding."""
    has_begun: bool
    """The way of replicating with the peer is settled, or the peer does not replicate."""
    is_busy: bool
    """Messages or blobs are in transit or expected."""
    received: int
    sent: int
    is_other_branch: bool = False
    """The peer has another branch of the own feed."""


class _Receipt(msgspec.Struct):
    """The receipt state of one peer, with the outstanding request."""

    saved: int
    confirmed: int = 0
    call: int = 0
    asked: int = 0
    """The sequence last requested; reset when a message arrives."""
    claimed: int = 0
    """The own sequence that the peer had claimed when it was asked, at most the one requested."""
    answered: int = 0
    """The sequence of the answer that the store is comparing."""
    compared: int = 0
    """Requests up to this sequence would add no information."""
    is_refuted: bool = False
    """The peer has sent an own message that is not the one in the log."""
    is_other_branch: bool = False
    wait_s: float = ASK_S_MIN


class Receipts(CallPart):
    """Finds out who has the own feed, on connections for which ``ReceiptRecalled`` came."""

    __slots__ = ("_listener", "_receipts")

    def __init__(self, state: CoreState) -> None:
        super().__init__(state)
        self._receipts: dict[ConnectionId, _Receipt] = {}
        self._listener = Listener(items=self._receive, end=self._ended, expects_error=True)
        self.timers = {"receipt": self._check, "receipt-answer": self._give_up}
        self.events = {ReceiptRecalled: self._on_recalled, ReceiptsWanted: self._on_wanted}

    def _on_recalled(self, event: ReceiptRecalled, now: float) -> None:
        if event.connection in self._state.sessions:
            self._receipts[event.connection] = _Receipt(event.sequence)
            self._state.timers.set("receipt", now + ASK_S_MIN, event.connection)

    def _on_wanted(self, event: ReceiptsWanted, now: float) -> None:
        for connection in self._receipts:
            self.expect(connection, now)
            session = self._state.sessions[connection]
            if event.is_urgent and session.has_begun:
                self._ask(session, self._state.log.received(self._state.own), now)

    def expect(self, connection: ConnectionId, now: float) -> None:
        """Check a peer soon, because it is about to have more of the own feed."""
        receipt = self._receipts.get(connection)
        if receipt is not None:
            if receipt.wait_s > ASK_S_MIN:
                self._state.timers.cancel("receipt", connection)
            receipt.wait_s = ASK_S_MIN
            self._state.timers.set_if_unset("receipt", now + ASK_S_MIN, connection)

    def disconnected(self, session: Session, _now: float) -> None:
        """Forget a connection."""
        self._receipts.pop(session.connection, None)

    def _check(self, connection: ConnectionId, now: float) -> None:
        """Apply a peer's claim, and request a receipt if one is still missing."""
        state = self._state
        receipt = self._receipts[connection]
        session = state.sessions[connection]
        newest = state.log.received(state.own)
        claim = self._claim(session)
        # A peer that declines the feed (-1) says nothing about what it has.
        if claim is not None and 0 <= claim <= receipt.saved:
            self._confirm(session, claim)
        if receipt.saved >= newest and (session.has_begun or not newest):
            return
        is_returning = state.own_feed.is_guarded and (claim or 0) > newest
        if self._wants_own(session) and session.in_flight is None and not is_returning:
            self._ask(session, newest, now)
        receipt.wait_s = min(receipt.wait_s * 1.5, ASK_S_MAX)
        state.timers.set("receipt", now + receipt.wait_s, connection)

    def _claim(self, session: Session) -> int | None:
        """Return how much of the own feed a peer has claimed on this connection, if anything."""
        own = self._state.own
        ebt = session.ebt
        if ebt is None or own not in ebt.slots or ebt.slots[own].sent == NOT_NOTED:
            return session.own_claim
        return ebt.claims.get(own)

    def _wants_own(self, session: Session) -> bool:
        own = self._state.own
        ebt = session.ebt
        if ebt is not None and ebt.has_heard:
            return ebt.claims.get(own, -1) >= 0
        return own in session.server.live

    def _ask(self, session: Session, sequence: int, now: float) -> None:
        state = self._state
        receipt = self._receipts[session.connection]
        if receipt.call or receipt.answered or receipt.is_refuted:
            return
        receipt.asked = max(1, sequence)
        receipt.claimed = min(self._claim(session) or 0, sequence)
        receipt.call = request_own(state, session, receipt.asked, self._listener, only_one=True)
        state.timers.set("receipt-answer", now + ANSWER_S_MAX, session.connection)

    def _receive(self, session: Session, event: ItemsReceived, _now: float) -> None:
        """Pass the answer to the store, which only compares it, since the log has that sequence."""
        state = self._state
        receipt = self._receipts[session.connection]
        raw = state.parse(event.items[0]) if event.items and receipt.asked else None
        if (
            isinstance(raw, RawMessage)
            and raw.author == state.own
            and 0 < raw.sequence <= state.log.received(state.own)
        ):
            receipt.asked = 0
            receipt.answered = raw.sequence
            session.ingest(state.out, [raw], session.peer, verifies_all=True)

    def _ended(self, session: Session, event: CallEnded, now: float) -> None:
        receipt = self._receipts[session.connection]
        receipt.call = 0
        self._state.timers.cancel("receipt-answer", session.connection)
        if not receipt.asked:
            return
        if event.error is None and receipt.compared < receipt.claimed < receipt.asked:
            self._ask(session, receipt.claimed, now)
        elif receipt.claimed > 0 or (event.error is None and receipt.saved >= receipt.asked):
            self._count_claim(session)  # 0 if it has lost what it once had

    def _give_up(self, connection: ConnectionId, _now: float) -> None:
        session = self._state.sessions[connection]
        receipt = self._receipts[connection]
        session.end_call(self._state.out, receipt.call)
        receipt.call = 0
        if receipt.asked and receipt.claimed > 0:
            self._count_claim(session)

    def _count_claim(self, session: Session) -> None:
        receipt = self._receipts[session.connection]
        receipt.compared = max(receipt.compared, receipt.claimed)
        self._confirm(session, receipt.claimed)

    def ingested(self, session: Session, event: Ingested | IngestFailed) -> None:
        """Handle the store's result for own messages from a peer, requested or not."""
        own = self._state.own
        receipt = self._receipts.get(session.connection)
        if receipt is None:
            return
        if isinstance(event, IngestFailed):
            receipt.answered = 0
            return
        refused = {
            rejected.sequence: rejected.reason
            for rejected in event.rejected
            if rejected.author == own
        }
        verdict = refused.get(receipt.answered) if receipt.answered else None
        is_other_branch = (
            Reason.FORKED in refused.values()
            or Reason.PREVIOUS in refused.values()
            or any(fork.first.author == own for fork in event.forks)
        )
        if is_other_branch or verdict is not None:
            receipt.is_refuted = True
            receipt.answered = receipt.confirmed = 0
            self._confirm(session, 0)
            if is_other_branch and not receipt.is_other_branch:
                receipt.is_other_branch = True
                self._state.out.append(SaveOtherBranch(session.peer))
        elif receipt.answered and (own, receipt.answered) in event.duplicates:
            receipt.compared = max(receipt.compared, receipt.answered)
            self._confirm(session, receipt.answered)
            receipt.answered = 0

    def _confirm(self, session: Session, sequence: int) -> None:
        """Save what a peer has; it replaces what was known from earlier connections."""
        state = self._state
        receipt = self._receipts[session.connection]
        if not receipt.is_refuted:
            receipt.confirmed = min(max(receipt.confirmed, sequence), state.log.received(state.own))
        if receipt.confirmed != receipt.saved:
            receipt.saved = receipt.confirmed
            state.out.append(SaveReceipt(session.peer, receipt.saved))

    def exchanges(self) -> list[Exchange]:
        """Return the progress of replication with each connected peer."""
        return [self._exchange(self._state.sessions[connection]) for connection in self._receipts]

    def _exchange(self, session: Session) -> Exchange:
        receipt = self._receipts[session.connection]
        blobs = self._state.blobs.peers.get(session.connection)
        has_noted = session.ebt is not None and session.ebt.has_heard
        has_streamed = session.server.streams or session.received_count or session.sent_count
        is_storing = session.pending > bool(receipt.answered)
        is_moving = bool(is_storing or session.in_flight or session.awaits_drain)
        moves_blobs = blobs is not None and bool(blobs.served or blobs.supplier.downloads)
        return Exchange(
            connection=session.connection,
            peer=session.peer,
            confirmed=receipt.confirmed,
            keeps_feeds=bool(has_noted or has_streamed or receipt.confirmed),
            wants_own=self._wants_own(session),
            is_asked=bool(receipt.call or receipt.answered),
            has_begun=session.has_begun,
            is_busy=is_moving or moves_blobs or self._may_have_more(session),
            received=session.received_count,
            sent=session.sent_count,
            is_other_branch=receipt.is_other_branch,
        )

    def _may_have_more(self, session: Session) -> bool:
        """Return whether a peer claims more than is here, or was not asked for every feed yet."""
        if session.caller is not None:
            return 0.0 in session.caller.queue.values()
        claims = {} if session.ebt is None else session.ebt.claims
        sources = self._state.ebt.sources
        received = self._state.log.received
        return any(
            claims.get(feed, 0) > received(feed) and sources.is_behind(feed)
            for feed in sources.behind
        )
