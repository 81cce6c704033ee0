"""Which frames are urgent: a few heads and answers for each feed that has just grown.

Only a verified message makes them so. A station that lacks a little of many feeds, or pretends to,
is served with routine frames.
"""

from lichen.feed.message import FeedId
from lichen.gossip.radio.shares import Kind, Shares
from lichen.gossip.radio.track import Offer, Track

FRAMES_MAX = 8
"""How many frames are urgent after a feed has grown.

That is enough to say the new head three times, and to repeat five lost parts.
"""
URGENT_S = 3600.0
"""How long a message counts as new."""
FEEDS_MAX = 3
"""Besides the own feed, only the last few that grew are urgent: many at once are a backlog."""


class Urgency:
    """The feeds that have just grown, each with its remaining frames and when they lapse."""

    __slots__ = ("_left", "_own", "_shares")

    def __init__(self, own: FeedId, shares: Shares) -> None:
        self._own = own
        self._shares = shares
        self._left: dict[FeedId, tuple[int, float]] = {}

    def note_growth(self, feed: FeedId, now: float) -> None:
        """Make the next frames of a feed urgent."""
        self._left.pop(feed, None)
        self._left[feed] = FRAMES_MAX, now + URGENT_S
        others = [other for other in self._left if other != self._own]
        if len(others) > FEEDS_MAX:
            del self._left[others[0]]

    def note_frame(self, feed: FeedId) -> None:
        """Count a head, or a part of an answer."""
        if feed in self._left:
            frames, lapses_at = self._left[feed]
            self._left[feed] = frames - 1, lapses_at

    def feeds(self, now: float) -> dict[FeedId, Kind]:
        """Return the feeds whose next head or answer is urgent, with its kind."""
        return {feed: kind for feed in self._left if (kind := self._urgent_kind(feed, now))}

    def kind_of(self, track: Track, offer: Offer, now: float) -> Kind:
        """Return the kind of an offer's next frame."""
        if offer is track.news:
            return "own-news" if track.feed == self._own else "relay"
        if offer is track.backlog:
            return "backlog"
        return self._urgent_kind(track.feed, now) or "answer"

    def _urgent_kind(self, feed: FeedId, now: float) -> Kind | None:
        frames, lapses_at = self._left.get(feed, (0, now))
        kind: Kind = "own-repair" if feed == self._own else "relay"
        return kind if frames > 0 and self._shares.allows_at(kind, now) < lapses_at else None
