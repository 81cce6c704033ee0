"""Handles the store's results for received messages: stored, audited, rejected or failed.

Stored and audited messages are forwarded and may add contacts. After a gap the feed is requested
again; an invalid message is blamed on the peer. A stored message that fails its audit is blamed on
the peer that sent it and requested from another, which is the most harm that a peer can do to a
feed.
"""

from lichen.feed.message import FeedId, ForkProof, Reason, Rejected
from lichen.gossip.calls.table import Calls
from lichen.gossip.connections.guard import Guard
from lichen.gossip.connections.lifecycle import Lifecycle
from lichen.gossip.connections.session import Session
from lichen.gossip.effects import Notify
from lichen.gossip.events import Audited, AuditFailed, Ingested, IngestFailed, PeerTrusted
from lichen.gossip.limits import (
    FAULTS_MAX,
    GRAPH_DEBOUNCE_S,
    INGEST_RETRY_S,
    RESYNC_S_MIN,
)
from lichen.gossip.state import CoreState

_TAKEN_BACK = "messages that were not what their author had signed are gone from the log"
_BLAMELESS = frozenset({Reason.SEQUENCE_GAP, Reason.DEPENDS, Reason.FORKED})


class IngestResults:
    """Acts on what the store reports."""

    __slots__ = (
        "_addresses",
        "_forks",
        "_guard",
        "_history",
        "_introducer",
        "_lifecycle",
        "_member_receipts",
        "_receipts",
        "_state",
    )

    def __init__(self, state: CoreState, lifecycle: Lifecycle, guard: Guard, calls: Calls) -> None:
        self._state = state
        self._addresses = calls.addresses
        self._forks = calls.forks
        self._history = calls.history
        self._introducer = calls.introducer
        self._receipts = calls.receipts
        self._member_receipts = calls.member_receipts
        self._guard = guard
        self._lifecycle = lifecycle

    def on_ingest_failed(self, event: IngestFailed, now: float) -> None:
        """Request the feeds again after a delay, as if their sources had stalled.

        History streams have moved past the lost messages, so they are restarted.
        """
        session = self._count_pending(event, now)
        retry_at = now + INGEST_RETRY_S
        self._state.timers.set("stalls", retry_at)
        if session is not None and session.caller is not None:
            self._history.ask_again(session, session.caller.by_feed, retry_at, now)

    def on_ingested(self, event: Ingested, now: float) -> None:
        """Forward new messages, add their contacts, and handle rejected messages."""
        state = self._state
        session = self._count_pending(event, now)
        self._member_receipts.ingested(session, event, now)
        for progress in event.progress:
            audited = min(state.log.audited(progress.feed), progress.last)
            if audited >= progress.first:
                state.announce(progress.feed, audited)
            state.ebt.sources.grew(progress.feed, progress.last)
            state.ebt.spares.grew(progress.feed, event.connection, now)
            state.ebt.fastest.grew(progress.feed, now)
            if progress.feed == state.own:
                self._guard.grew(event.connection, now)
                self._forks.compare()
        if session is not None:
            self._guard.note_returned(session, event)
        state.ebt.fastest.arm(state.timers)
        for refused in event.rejected:
            if refused.author is not None:
                state.ebt.sources.unstored.pop(refused.author, None)
        if not state.ebt.sources.behind and not state.own_feed.is_guarded:
            state.timers.cancel("stalls")
        for fork in event.forks:
            self._on_fork(fork, session)
        if session is not None and event.rejected:
            self._blame(session, event.rejected, now)
        is_changed = False
        for contact in event.contacts:
            is_changed = state.replication.add(contact) or is_changed
        if is_changed:
            state.timers.set_if_unset("graph", now + GRAPH_DEBOUNCE_S)
            self._close_blocked(event)
        if event.contacts:
            self._review_addresses(event, now)
            self._introducer.contacts_changed(event.contacts)

    def _on_fork(self, fork: ForkProof, sender: Session | None) -> None:
        """Stop requesting a forked feed, and tell its author."""
        feed = fork.first.author
        self._state.ebt.freeze(feed)
        if feed == self._state.own and sender is not None:
            self._guard.refute(sender)
        elif (author := self._lifecycle.session_with(feed)) is not None:
            self._forks.send(author, fork.first.data, fork.second.data)

    def _review_addresses(self, event: Ingested, now: float) -> None:
        """Act at once on follows of and by the owner, which need not change any hops."""
        own = self._state.own
        for peer in dict.fromkeys(
            contact.target if contact.source == own else contact.source
            for contact in event.contacts
            if own in (contact.source, contact.target)
        ):
            self._addresses.review(peer, self._lifecycle.session_with(peer), now)

    def _close_blocked(self, event: Ingested) -> None:
        """Disconnect those whom the owner has just blocked, before anything more is sent.

        New connections are refused without the debounced update. The sender of an own block is
        left to that update: it is restoring the own feed, and may be about to send the unblock. So
        is a peer that may turn out to be a fellow.
        """
        state = self._state
        for contact in event.contacts:
            if contact.source == state.own and state.replication.is_shut_out(contact.target):
                if state.may_be_fellow(contact.target):
                    continue
                session = self._lifecycle.session_with(contact.target)
                if session and not session.is_in_process and session.connection != event.connection:
                    state.close(session, "blocked")

    def _count_pending(self, event: Ingested | IngestFailed, now: float) -> Session | None:
        state = self._state
        session = None if event.connection is None else state.sessions.get(event.connection)
        if session is not None:
            session.decided(state.out, event.count, now)
            self._receipts.ingested(session, event)
        return session

    def on_audited(self, event: Audited, now: float) -> None:
        """Forward messages that have passed their audit."""
        log = self._state.log
        sources = self._state.ebt.sources
        for feed, last in event.progress:
            self._state.announce(feed, last)
            if feed in self._state.hosting.members:
                self._member_receipts.expect(now)
            if last == log.received(feed):
                sources.settle(feed, now)

    def on_audit_failed(self, event: AuditFailed, now: float) -> None:
        """Blame the sender, and request the removed messages from another peer."""
        state = self._state
        feed = event.feed
        state.out.append(Notify("taken-back", peer=event.source, feed=feed, detail=_TAKEN_BACK))
        session = None if event.source is None else self._distrust(event.source)
        if session is not None:
            session.faults += 1
            self._reject(session, feed, now)
        # If the feed is still forked, the store reports that again with the next message.
        state.ebt.sources.frozen.pop(feed, None)
        state.ebt.sources.ask_again(feed, now)
        for other_session in state.sessions.values():
            self._history.ask_again(other_session, (feed,), now, now)
        if session is not None and session.faults >= FAULTS_MAX:
            self._lifecycle.close(session, "invalid-messages", now)

    def _distrust(self, peer: FeedId) -> Session | None:
        """Mark a peer as distrusted; return its session, if any."""
        self._state.distrusted[peer] = None
        return self._lifecycle.session_with(peer)

    def on_peer_trusted(self, event: PeerTrusted, _now: float) -> None:
        """Trust a peer again, so that the audit of its messages may be deferred."""
        self._state.distrusted.pop(event.peer, None)

    def _blame(self, session: Session, rejected: tuple[Rejected, ...], now: float) -> None:
        """Ask again after a gap, and refuse a feed after an invalid message."""
        state = self._state
        gaps: dict[FeedId, None] = {}
        invalid: dict[FeedId, bool] = {}
        for rejection in rejected:
            if rejection.author is None:
                session.malformed_count += 1
            elif rejection.reason is Reason.FORKED:
                state.ebt.freeze(rejection.author)
            elif rejection.reason is Reason.SEQUENCE_GAP:
                gaps[rejection.author] = None
            elif rejection.reason not in _BLAMELESS:
                invalid[rejection.author] = rejection.reason is Reason.PREVIOUS
        for feed, is_other_branch in invalid.items():
            if not is_other_branch:  # an honest peer may hold the other branch of a forked feed
                session.faults += 1
            self._reject(session, feed, now)
        for feed in gaps:
            if session.ebt is not None:
                state.ebt.sources.resync(session.ebt, feed, now)
        self._history.ask_again(session, gaps, now + RESYNC_S_MIN, now)
        if session.faults >= FAULTS_MAX:
            self._lifecycle.close(session, "invalid-messages", now)

    def _reject(self, session: Session, feed: FeedId, now: float) -> None:
        if session.ebt is not None:
            self._state.ebt.reject(session.ebt, feed, now)
        self._history.reject(session, feed)
        if feed == self._state.own:
            self._guard.refute(session)
