"""Comparisons: when each feed was last known to be as long here as at a peer that carries it.

Only a note of the current EBT session counts. A feed that both sides omit proves nothing, because
the peer may have stopped carrying it; so the feeds in question are noted in every session. History
streams never count: an empty one does not tell whether the peer has the feed. Nor do the notes of
strangers who dialled us, or of peers that have sent invalid messages.

Times are Unix times, since the core's own clock stops during sleep.
"""

from collections.abc import Container, Iterable
from math import inf

from lichen.feed.message import FeedId
from lichen.gossip.calls.part import CallPart
from lichen.gossip.connections.session import Session
from lichen.gossip.events import ComparisonsWanted
from lichen.gossip.exchange.slots import NOT_NOTED
from lichen.gossip.limits import IDLE_S_MAX, PARTED_FELLOWS_MAX
from lichen.gossip.state import CoreState


class Comparisons(CallPart):
    """Tells which feeds may have messages that no peer has offered since some time."""

    __slots__ = ("_closed", "_parted")

    def __init__(self, state: CoreState) -> None:
        super().__init__(state)
        self._closed: dict[FeedId, tuple[float, int]] = {}
        """The time and the claim of each feed's latest comparison on a closed connection."""
        self._parted: dict[FeedId, tuple[float, dict[FeedId, int]]] = {}
        """When each fellow was last connected, and its claims on the feeds of fellows then."""
        self.events = {ComparisonsWanted: self._on_wanted}

    def _on_wanted(self, event: ComparisonsWanted, now: float) -> None:
        self._state.ebt.compare(event.feeds, now)

    def disconnected(self, session: Session, now: float) -> None:
        """Remember the claims of a peer. The messages may still be on their way to the store."""
        if session.ebt is None or session.is_in_process:
            return
        at_s = _current_at(session, self._state.unix_s(now))
        of_fellows = {}
        for feed in session.ebt.slots:
            if (claim := self._claim(session, feed)) is None:
                continue
            if at_s >= self._closed.get(feed, (-inf, 0))[0]:
                self._closed[feed] = at_s, claim
            if self._is_fellow(feed):
                of_fellows[feed] = claim
        if of_fellows and self._is_fellow(session.peer):
            self._parted.pop(session.peer, None)
            self._parted[session.peer] = at_s, of_fellows
            if len(self._parted) > PARTED_FELLOWS_MAX:
                del self._parted[next(iter(self._parted))]

    def _is_fellow(self, feed: FeedId) -> bool:
        """Return whether somebody is a fellow of the owner, or the contact of a hosted member."""
        return feed in self._state.replication.fellows or feed in self._state.hosting.contacts

    def shown_by(self, peer: FeedId, feed: FeedId, since_s: float, now_s: float) -> int | None:
        """Return how much of a fellow's feed a peer had at or after ``since_s``, if known."""
        for session in self._state.sessions.values():
            is_current = session.peer == peer and _current_at(session, now_s) >= since_s
            if is_current and (claim := self._claim(session, feed)) is not None:
                return claim
        parted_s, claims = self._parted.get(peer, (-inf, {}))
        return claims.get(feed) if parted_s >= since_s else None

    def unheard(
        self, feeds: Iterable[FeedId], since_s: float, now_s: float, stale: Container[FeedId]
    ) -> list[FeedId]:
        """Return the feeds of others that were not compared at or after ``since_s``."""
        state = self._state
        live = [
            session for session in state.sessions.values() if _current_at(session, now_s) >= since_s
        ]

        def is_heard(feed: FeedId) -> bool:
            sources = state.ebt.sources
            if feed not in state.replication.wanted or feed in sources.frozen:
                return False
            at_s, claim = self._closed.get(feed, (-inf, 0))
            claims = [claim] if at_s >= since_s else []
            eligible = (
                session for session in live if not (session.is_in_process and feed in stale)
            )
            claims += [
                live_claim
                for session in eligible
                if (live_claim := self._claim(session, feed)) is not None
            ]
            return max(claims, default=inf) <= state.log.received(feed)

        return [feed for feed in feeds if feed != state.own and not is_heard(feed)]

    def _claim(self, session: Session, feed: FeedId) -> int | None:
        """Return how much of a feed a peer has, or None if it has not credibly said so."""
        state = self._state
        ebt = session.ebt
        peer = session.peer
        slot = None if ebt is None else ebt.slots.get(feed)
        if ebt is None or slot is None or slot.sent == NOT_NOTED or slot.is_refused:
            return None
        if session.is_to_member and feed != peer:
            return None  # it has the feed from here
        is_unknown = not session.is_client and state.is_stranger(peer)
        if is_unknown or session.faults or peer in state.distrusted or feed in ebt.unasked:
            return None
        claim = ebt.claims.get(feed, -1)
        # A peer that wants a feed but has none of it knows nothing, unless the feed is its own.
        return claim if claim > 0 or (claim == 0 and feed == peer) else None


def _current_at(session: Session, now_s: float) -> float:
    """Return until when a peer's notes were current: now, unless the connection is in doubt."""
    if session.is_in_process:
        return now_s
    is_in_doubt = session.is_in_doubt or now_s - session.received_s >= IDLE_S_MAX
    return session.received_s if is_in_doubt else now_s
