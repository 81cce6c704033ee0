"""The feeds that a peer has declined, and when to note them again.

A *refusal* is the note -1. ssb-ebt (npm) sends one for every feed until it has read its follows,
just after its start. It takes the refusal back only if our last note differs from what it has. If
both had the same messages, it waits for a note of further ones. Nothing tells such a refusal from
a real one.

So a declined feed gets a *reminder*, an ordinary note, when it is longer than what was declined.
That is done a few times in a session, and in a few sessions. Then the refusal holds until the peer
itself notes the feed. A feed that does not grow costs nothing.
"""

from lichen.feed.message import FeedId
from lichen.gossip.limits import REMINDED_SESSIONS_MAX, REMINDERS_PER_SESSION_MAX

_SESSION_COUNTS = 8
"""The number of values that a saved refusal has for its count of sessions. Stored data needs it."""


class Refusals:
    """One peer's refusals during one session.

    A refusal is held as the negative number that is saved in the peer's clock, which encodes the
    declined length and the count of sessions with reminders. Both are 0 in a plain -1.
    """

    __slots__ = ("_reminder_counts", "saved")

    def __init__(self) -> None:
        self.saved: dict[FeedId, int] = {}
        """The encoded refusals. An entry counts only while the peer's claim on the feed is -1."""
        self._reminder_counts: dict[FeedId, int] = {}

    def add(self, feed: FeedId, length: int) -> None:
        """Record that the peer has declined our note of ``length`` messages."""
        _, session_count = _decode(self.saved.get(feed, -1))
        self.saved[feed] = _encode(length, session_count)

    def forget(self, feed: FeedId) -> None:
        """Forget the refusal of a feed that the peer now replicates."""
        self.saved.pop(feed, None)
        self._reminder_counts.pop(feed, None)

    def take_reminder(self, feed: FeedId, length: int) -> bool:
        """Return whether to note a declined feed of this length, and count the note if so."""
        declined_length, session_count = _decode(self.saved.get(feed, -1))
        reminder_count = self._reminder_counts.get(feed, 0)
        if length <= declined_length or reminder_count >= REMINDERS_PER_SESSION_MAX:
            return False
        if reminder_count == 0:
            if session_count >= REMINDED_SESSIONS_MAX:
                return False
            # The declined length stays: the note may be lost, or be answered only in a new session.
            self.saved[feed] = _encode(declined_length, session_count + 1)
        self._reminder_counts[feed] = reminder_count + 1
        return True


def _encode(length: int, session_count: int) -> int:
    return -1 - (length * _SESSION_COUNTS + session_count)


def _decode(refusal: int) -> tuple[int, int]:
    """Return the declined length and the count of sessions with reminders."""
    return divmod(-1 - refusal, _SESSION_COUNTS)
