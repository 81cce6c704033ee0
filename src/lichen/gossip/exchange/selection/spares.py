"""Spare sources: after links were lost, three peers are asked for a feed's next message.

A lost source is replaced by a successor. But in a mass failure a surviving source may have lost its
own source, and successors may wait for each other; notes do not reveal this. So two more peers are
asked for one message, and the first to deliver it becomes the source.
"""

from collections import deque
from collections.abc import Mapping
from heapq import nsmallest

from lichen.feed.message import FeedId
from lichen.gossip.events import ConnectionId
from lichen.gossip.exchange.slots import EbtSession
from lichen.gossip.exchange.sources import Sources
from lichen.gossip.ports import Log

TOGETHER_S = 5.0
"""Links lost within this time count as one failure."""

LOST_SHARE_MIN = 0.1
"""The share of links that must be lost; fewer are the normal churn at a server."""

ACTIVE_S = 60.0
"""One lost link is weak evidence: then only feeds that grew within this time get spares."""

GATHER_S = 0.02
"""The delay after a loss, so that links that break together cause one request."""

SPARES_MAX = 2
"""Peers asked besides the source of a feed: each costs two notes and a copy of one message."""

SPARE_FEEDS_MAX = 200
"""Feeds that get spares at one failure, those with the latest news: about 300 kB in all."""


class Spares:
    """The peers that are asked for the next message of a feed besides its source."""

    __slots__ = ("_asked", "_grown_at", "_log", "_lost_at", "_sessions", "_sources")

    def __init__(
        self, log: Log, sources: Sources, sessions: Mapping[ConnectionId, EbtSession]
    ) -> None:
        self._log = log
        self._sources = sources
        self._sessions = sessions
        self._lost_at: deque[float] = deque()
        self._grown_at: dict[FeedId, float] = {}
        """The feeds that grew most recently, oldest first."""
        self._asked: dict[FeedId, list[ConnectionId]] = {}

    def count_loss(self, session: EbtSession, now: float) -> bool:
        """Count an ended session if it ever had new messages; return whether spares are needed."""
        if not any(slot.heard_at for slot in session.slots.values()):
            return False
        self._lost_at.append(now)
        while abs(now - self._lost_at[0]) > TOGETHER_S:
            self._lost_at.popleft()
        lost = len(self._lost_at)
        left = len(self._sessions)
        return left > 1 and lost >= LOST_SHARE_MIN * (lost + left)

    def ask(self, now: float) -> None:
        """Ask spares for the complete feeds that grew most recently."""
        log = self._log
        sources = self._sources
        for feed, grown_at in self._grown_at.items():
            if len(self._lost_at) == 1 and now - grown_at > ACTIVE_S:
                continue
            is_complete = feed not in sources.behind and log.audited(feed) == log.received(feed)
            if is_complete and feed not in sources.frozen:
                self._ask(feed)

    def _ask(self, feed: FeedId) -> None:
        def rank(session: EbtSession) -> tuple[bool, int, float]:
            return session.is_doubted, -session.claims[feed], session.slots[feed].heard_at

        spares = [spare for spare in self._asked.get(feed, ()) if spare in self._sessions]
        others = [
            session
            for connection, session in self._sessions.items()
            if session.can_send(feed, 0)
            and not (session.slots[feed].is_asked or connection in spares)
        ]
        for session in nsmallest(SPARES_MAX - len(spares), others, key=rank):
            session.note(feed, self._log.audited(feed), receives=True)
            spares.append(session.connection)
        self._asked[feed] = spares

    def dismiss(self, feed: FeedId) -> None:
        """Ask the spares of a feed to stop sending."""
        for connection in self._asked.pop(feed, ()):
            session = self._sessions.get(connection)
            slot = None if session is None else session.slots.get(feed)
            if session is not None and slot is not None and not (slot.is_asked or slot.is_refused):
                session.note(feed, self._log.audited(feed), receives=False)

    def grew(self, feed: FeedId, sender: ConnectionId | None, now: float) -> None:
        """Make the spare that brought a message the source, and dismiss the others."""
        if sender is not None:
            self._grown_at.pop(feed, None)
            self._grown_at[feed] = now
            if len(self._grown_at) > SPARE_FEEDS_MAX:
                del self._grown_at[next(iter(self._grown_at))]
        session = None if sender is None else self._sessions.get(sender)
        if session is not None and sender in self._asked.get(feed, ()):
            is_new = self._sources.source(feed) is not session
            if is_new and session.can_send(feed, self._log.received(feed)):
                self._sources.ask(session, feed, now)
        self.dismiss(feed)
