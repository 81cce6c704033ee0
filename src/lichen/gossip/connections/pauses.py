"""Pauses feeds that have used up their quota: they are served but not requested."""

from lichen.feed.message import FeedId
from lichen.gossip.calls.history import HistoryCalls
from lichen.gossip.exchange.replication import Changes
from lichen.gossip.state import CoreState


class Pauses:
    """Freezes feeds like forked ones, until they have quota again or are followed."""

    __slots__ = ("_history", "_state", "feeds")

    def __init__(self, state: CoreState, history: HistoryCalls) -> None:
        self._state = state
        self._history = history
        self.feeds: dict[FeedId, None] = {}

    def review(self, now: float) -> None:
        """Pause and resume feeds according to their quotas."""
        state = self._state
        sources = self._state.ebt.sources
        full = {feed: None for feed in state.replication.extra if not state.quotas.has_quota(feed)}
        full |= {f: None for f in state.quotas.stopped() if f not in state.hosting.members}
        paused = [feed for feed in full if feed not in sources.frozen]
        resumed = tuple(feed for feed in self.feeds if feed not in full)
        for feed in paused:
            self.feeds[feed] = None
            state.ebt.freeze(feed)
            sources.unstored.pop(feed, None)
        for feed in resumed:
            del self.feeds[feed]
            sources.frozen.pop(feed, None)  # if it has forked, the store reports that again
            sources.ask_again(feed, now)
        if paused or resumed:
            state.report_interests()
        if paused:
            for session in state.sessions.values():
                self._history.ask_again(session, paused, now, now)  # ends their streams
        if resumed:
            self._history.update(Changes(resumed, (), (), ()), now)
