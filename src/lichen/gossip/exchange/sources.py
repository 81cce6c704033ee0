"""The source of each feed: one peer at a time, replaced as soon as it fails.

EBT limits each message to about one transmission per peer by asking a single peer (an even note)
and telling the others not to send (odd notes). Unlike in the JavaScript original, the choice is
held in one table, so no feed has two sources or is forgotten when its source leaves. A source that
claims messages and sends none is replaced after ``STALL_S``; after three such failures in a row it
is only a last resort. Followed peers are tried first and callers last, because anybody can call
under many names, and each false claim costs that time. ``selection`` looks for better sources, and
asks spares after links were lost.

Notes to the source give the received sequence, and notes to other peers the audited one. So nothing
is sent twice, and no peer is promised a message that may prove invalid. For the same reason, a peer
that is behind is not asked for a feed that is still being audited.
"""

from collections.abc import Container, Iterator
from math import inf
from operator import attrgetter

from lichen.feed.message import FeedId
from lichen.gossip.events import ConnectionId
from lichen.gossip.exchange.replication import Replication
from lichen.gossip.exchange.slots import EbtSession, Slot
from lichen.gossip.limits import (
    BROKEN_PROMISES_MAX,
    FEED_STALL_S,
    LIAR_RETRY_S,
    RESYNC_S_MIN,
    STALL_S,
)
from lichen.gossip.ports import Log


class Sources:
    """The source of each feed, and the feeds on which we are behind."""

    __slots__ = (
        "_doubted",
        "_log",
        "_replication",
        "_sessions",
        "_source",
        "_stuck",
        "behind",
        "frozen",
        "unstored",
    )

    def __init__(
        self, log: Log, replication: Replication, sessions: dict[ConnectionId, EbtSession]
    ) -> None:
        self._log = log
        self._replication = replication
        self._sessions = sessions
        self._source: dict[FeedId, ConnectionId] = {}
        """The source of each feed, in the order in which the feeds were asked for."""
        self._doubted: dict[FeedId, None] = {}
        """Feeds whose source has failed so often that another peer may be asked."""
        self._stuck: dict[tuple[FeedId, int], float] = {}
        """Since when each feed in ``behind`` has had its length, as of the last check."""
        self.behind: dict[FeedId, None] = {}
        """Feeds of which a peer claims more than we have; checked every ``STALL_S``."""
        self.frozen: dict[FeedId, None] = {}
        """Forked and paused feeds, which are served but not requested."""
        self.unstored: dict[FeedId, int] = {}
        """The last message of each feed that has come and waits for the store."""

    def arrived(self, feed: FeedId) -> int:
        """Return the last sequence that has arrived, stored or not."""
        return max(self._log.received(feed), self.unstored.get(feed, 0))

    def promised(self) -> Iterator[tuple[FeedId, EbtSession, int]]:
        """Yield feed, source and the number of outstanding messages, in order of request."""
        for feed in self._source:
            if feed in self.behind and (source := self.source(feed)) is not None:
                count = source.claims.get(feed, 0) - self.arrived(feed)
                if count > 0:
                    yield feed, source, count

    def source(self, feed: FeedId) -> EbtSession | None:
        """Return the session that is a feed's source, or None."""
        connection = self._source.get(feed)
        return None if connection is None else self._sessions.get(connection)

    def ask(self, session: EbtSession, feed: FeedId, now: float) -> None:
        """Make this peer the source of a feed, and ask the previous source to stop."""
        old = self.source(feed)
        own = self._log.received(feed)
        if old is not None and old is not session:
            self._stop(old, feed)
        slot = session.slots.get(feed)
        if slot is None:
            slot = session.slots[feed] = Slot()
        slot.is_asked = True
        slot.asked_at = now
        self._source[feed] = session.connection
        session.note(feed, own, receives=True)

    def _stop(self, session: EbtSession, feed: FeedId) -> None:
        """Ask this peer to stop sending a feed."""
        slot = session.slots.get(feed)
        if slot is not None and slot.is_asked:
            self.release(session, feed)
            session.note(feed, self._log.audited(feed), receives=False)

    def release(self, session: EbtSession, feed: FeedId) -> bool:
        """Unassign a feed from a session without a note; return whether it was the source."""
        slot = session.slots.get(feed)
        if slot is not None:
            slot.is_asked = False
        if self._source.get(feed) != session.connection:
            return False
        del self._source[feed]
        return True

    def is_free(self, feed: FeedId) -> bool:
        """Return whether a peer may be asked for a feed without taking it from a good source."""
        if feed in self.frozen:
            return False
        if self._source.get(feed) not in self._sessions:
            return True
        if feed not in self._doubted:
            return False
        source = self.source(feed)
        return source is None or source.slots[feed].broken >= BROKEN_PROMISES_MAX

    def may_ask(self, session: EbtSession, feed: FeedId) -> bool:
        """Return whether a peer may be asked for a free feed: not if it is behind during an audit.

        It would take our note as an offer of unaudited messages. Nor is a peer asked that may not
        learn how much we have, since it would send that again.
        """
        own = self._log.received(feed)
        if not self.is_free(feed) or self._replication.limit(feed, session.peer) < own:
            return False
        return self._log.audited(feed) == own or session.claims.get(feed, 0) >= own

    def offer(self, session: EbtSession, feed: FeedId, claim: int, now: float) -> bool:
        """Ask a peer that claims more than we have, unless the source is worth waiting for.

        The source is worth that if the claim is a new message and the source has delivered new
        messages before. Return whether the peer was asked.
        """
        slot = session.slots[feed]
        if feed in self.frozen or slot.is_asked or slot.is_refused:
            return False
        self.behind[feed] = None
        source = self.source(feed)
        if source is not None:
            held = source.slots[feed]
            promised = source.claims.get(feed, 0)
            if slot.broken > held.broken or (session.is_doubted and not source.is_doubted):
                return False
            if self._fails(source, feed, now):
                if promised > self.arrived(feed) and not slot.broken and not session.is_doubted:
                    self.count_broken(source, feed)
            elif (held.heard_at and slot.heard_at) or claim <= promised:
                return False
        self.ask(session, feed, now)
        return True

    def _fails(self, source: EbtSession, feed: FeedId, now: float) -> bool:
        slot = source.slots[feed]
        if slot.broken or source.is_doubted:
            return True
        silent_since = max(slot.asked_at, slot.heard_at, source.heard_at)
        return source.claims.get(feed, 0) > self._log.received(feed) and (
            now - silent_since >= STALL_S
        )

    def hand_over(self, feed: FeedId, after: ConnectionId, now: float) -> bool:
        """Ask the next peer in rotation that claims more than we have; return whether any does."""
        if feed in self.frozen:
            return False
        own = self._log.received(feed)
        last_resort: EbtSession | None = None
        for session in self._rotation(after):
            slot = session.slots.get(feed)
            if session.claims.get(feed, 0) <= own or (slot is not None and slot.is_refused):
                continue
            if not session.has_spoken or not self._replication.is_shared(feed, session.peer):
                continue
            if slot is None or slot.broken < BROKEN_PROMISES_MAX:
                self.ask(session, feed, now)
                return True
            if last_resort is None and now - slot.asked_at >= LIAR_RETRY_S:
                last_resort = session
        if last_resort is not None:
            self.ask(last_resort, feed, now)
        return last_resort is not None

    def settle(self, feed: FeedId, now: float) -> None:
        """Find a source for a feed that had none during its audit."""
        if self.source(feed) is not None or self.hand_over(feed, ConnectionId(0), now):
            return
        best: EbtSession | None = None
        for session in self._sessions.values():
            slot = session.slots.get(feed)
            if slot is None or slot.is_refused or slot.broken or not session.has_spoken:
                continue
            if best is None or session.claims.get(feed, 0) > best.claims.get(feed, 0):
                best = session
        if best is not None and self.may_ask(best, feed):
            self.ask(best, feed, now)

    def ask_again(self, feed: FeedId, now: float) -> None:
        """Request messages that a feed has lost, which its source believes we have."""
        if not self._replication.is_wanted(feed):
            return
        self.behind[feed] = None
        own = self._log.received(feed)
        source = self.source(feed)
        if source is None:
            self.hand_over(feed, ConnectionId(0), now)
        elif source.claims.get(feed, 0) > own:
            self.ask(source, feed, now)
        elif not self.hand_over(feed, source.connection, now):
            self._stop(source, feed)

    def hand_over_idle(self, feed: FeedId, now: float) -> None:
        """Ask the successor of a lost source, so that the next message arrives at once."""
        successor = self.successor(feed, self._log.received(feed))
        if successor is not None:
            self.ask(successor, feed, now)

    def successor(self, feed: FeedId, sequence: int) -> EbtSession | None:
        """Return the peer other than the source that announced a message first."""
        if feed in self.frozen:
            return None

        def rank(session: EbtSession) -> tuple[bool, int, float]:
            slot = session.slots[feed]
            return session.is_doubted, slot.broken, slot.heard_at or inf

        announcers = (
            session
            for session in self._sessions.values()
            if session.can_send(feed, sequence) and not session.slots[feed].is_asked
        )
        return min(announcers, key=rank, default=None)

    def _rotation(self, after: ConnectionId) -> list[EbtSession]:
        """Return the other sessions by precedence, and in turn among equals."""
        sessions = list(self._sessions.values())
        if after in self._sessions:
            index = list(self._sessions).index(after)
            sessions = sessions[index + 1 :] + sessions[:index]
        return sorted(sessions, key=attrgetter("precedence"), reverse=True)

    def resync(self, session: EbtSession, feed: FeedId, now: float) -> None:
        """Repeat the request after messages that did not fit the log. Rate-limited."""
        slot = session.slots.get(feed)
        if slot is None or not slot.is_asked or now < slot.resync_at:
            return
        slot.resync_at = now + RESYNC_S_MIN
        session.note(feed, self._log.received(feed), receives=True)

    def check_stalls(self, now: float, busy: Container[ConnectionId]) -> None:
        """Check the feeds on which we are behind, and replace stalled sources.

        ``busy`` are connections whose messages await our store. Their silence is not held against
        them.
        """
        if not any(connection in busy for connection in self._sessions):
            self.unstored.clear()
        for session in self._sessions.values():
            session.precedence = (
                2 if self._replication.is_followed(session.peer) else int(session.call > 0)
            )
        loaded = {source for _, source, _ in self.promised()}
        idle = [session for session in self._sessions.values() if session not in loaded]
        stuck, self._stuck = self._stuck, {}
        for feed in list(self.behind):
            own = self._log.received(feed)
            if not self.is_behind(feed):
                del self.behind[feed]
                continue
            source = self.source(feed)
            since = self._stuck[feed, own] = stuck.get((feed, own), now)
            if now - since >= FEED_STALL_S and self._move_up(feed, idle, now):
                continue
            if source is None or source.claims.get(feed, 0) <= own:
                self.hand_over(feed, ConnectionId(0) if source is None else source.connection, now)
            elif source.connection not in busy:
                self._check_source(source, feed, idle, now)

    def _move_up(self, feed: FeedId, idle: list[EbtSession], now: float) -> bool:
        """Move a feed to a peer of higher precedence; return whether one has more of it.

        Peers can outbid each other under new names, or send messages that do not fit the log, so
        that none of them ever stalls.
        """
        source = self.source(feed)
        due = self._log.received(feed) + 1
        if source is None:
            return False
        for session in idle:
            if session.precedence > source.precedence and session.can_send(feed, due):
                self.ask(session, feed, now)
                return True
        return False

    def grew(self, feed: FeedId, last: int) -> None:
        """Stop watching a feed once it has reached every claim."""
        if self.unstored.get(feed, inf) <= last:
            del self.unstored[feed]
        if feed in self.behind and not self._claims_exceed(feed, last):
            del self.behind[feed]

    def is_behind(self, feed: FeedId) -> bool:
        """Return whether a connected peer claims more of a wanted feed than we have."""
        return self._claims_exceed(feed, self._log.received(feed))

    def _claims_exceed(self, feed: FeedId, own: int) -> bool:
        return any(
            self._counts(session, feed)
            for session in self._sessions.values()
            if session.claims.get(feed, 0) > own
        )

    def lacking(self, feed: FeedId) -> int:
        """Return how many more messages of a wanted feed a connected peer claims than we have."""
        return max(0, self.claimed_length(feed) - self._log.received(feed))

    def claimed_length(self, feed: FeedId) -> int:
        """Return the greatest length that a connected peer claims for a wanted feed."""
        greatest = 0
        for session in self._sessions.values():
            claim = session.claims.get(feed, 0)
            if claim > greatest and self._counts(session, feed):
                greatest = claim
        return greatest

    def _counts(self, session: EbtSession, feed: FeedId) -> bool:
        """Return whether a peer's claim on a feed is relevant to us."""
        if feed in self.frozen or not self._replication.is_shared(feed, session.peer):
            return False
        slot = session.slots.get(feed)
        return slot is None or not slot.is_refused

    def _check_source(
        self, source: EbtSession, feed: FeedId, idle: list[EbtSession], now: float
    ) -> None:
        slot = source.slots[feed]
        silent_s = now - max(slot.asked_at, slot.heard_at)
        if now - max(source.heard_at, slot.asked_at) < STALL_S and silent_s < FEED_STALL_S:
            return
        if now - source.backlog_at < STALL_S:
            # The feed waits for its turn, and would wait again at a peer that has a backlog too.
            due = self.arrived(feed) + 1
            taker = next((session for session in idle if session.can_send(feed, due)), None)
            if taker is not None:
                self.count_broken(source, feed)
                self.ask(taker, feed, now)
            return
        is_liar = slot.broken >= BROKEN_PROMISES_MAX
        wait_s = LIAR_RETRY_S if is_liar else STALL_S * 2**slot.broken
        if self.hand_over(feed, source.connection, now):
            self.count_broken(source, feed)
        elif silent_s >= wait_s + source.lag_s and now - source.arriving_at >= STALL_S:
            # Not while request or answer may be on a slow link: all would be sent twice.
            self.count_broken(source, feed)
            self.ask(source, feed, now)

    def count_broken(self, session: EbtSession, feed: FeedId) -> None:
        """Count a failure to send claimed messages."""
        session.misses += 1
        slot = session.slots[feed]
        slot.broken += 1
        if slot.broken >= BROKEN_PROMISES_MAX:
            self._doubted[feed] = None
