"""The publishing guard: after an import or a restore, the own feed is fetched before it grows.

Publishing on an outdated feed forks it for the whole network. So while the guard is up, peers are
asked for the own feed. It is lifted once at least ``GUARD_PEERS_MIN`` of them have answered,
everything they claim has arrived, and nothing new has come for a while. A peer that does not
replicate the feed does not count.

A peer that claims more than it sent and then disconnects may be honest, or a liar whose claim would
hold the guard forever. After ``GUARD_GONE_S`` its claim is disregarded, which is reported to the
user when the guard is lifted.
"""

from lichen.feed.message import FeedId
from lichen.gossip.limits import GUARD_GONE_S, GUARD_PEERS_MIN, GUARD_QUIET_S


class OwnFeed:
    """The state of the own feed's recovery."""

    __slots__ = ("_changed_at", "_claims", "_gone", "asked", "is_guarded", "is_news")

    def __init__(self) -> None:
        self.is_guarded = False
        self.asked: dict[FeedId, None] = {}
        """Peers that have answered, and whose claimed messages have all arrived."""
        self.is_news = False
        """There are unsaved changes."""
        self._claims: dict[FeedId, int] = {}
        self._gone: dict[FeedId, float] = {}
        """When each peer with an unmet claim disconnected."""
        self._changed_at = 0.0

    def start(self, is_guarded: bool, asked: tuple[FeedId, ...], now: float) -> None:
        """Restore the state of the last run."""
        self.is_guarded = is_guarded
        self.asked = dict.fromkeys(asked)
        self._changed_at = now

    def raise_guard(self, now: float) -> None:
        """Block publishing, because a peer has sent own messages that this log had lost."""
        self.is_guarded = self.is_news = True
        self.asked = {}
        self._claims = {}
        self._gone = {}
        self._changed_at = now

    def lift(self) -> None:
        """Allow publishing."""
        self.is_guarded = False
        self.is_news = True

    def answered(self, peer: FeedId, claim: int, received: int, now: float) -> None:
        """Record how much of the own feed a peer claims."""
        self._gone.pop(peer, None)
        if not self.is_guarded or self._claims.get(peer) == claim:
            return
        self._claims[peer] = claim
        if claim > received:
            self.asked.pop(peer, None)
        self._changed_at = now
        self._settle(received)

    def left(self, peer: FeedId, now: float) -> None:
        """Record that a peer has disconnected, so that its claim expires."""
        if peer in self._claims and peer not in self.asked:
            self._gone.setdefault(peer, now)

    @property
    def unmet(self) -> list[FeedId]:
        """The peers that claim more than has arrived."""
        return [peer for peer in self._claims if peer not in self.asked]

    def discredit(self, peer: FeedId) -> None:
        """Disregard the claim of a peer that did not send its messages."""
        self._claims.pop(peer, None)

    def grew(self, received: int, now: float) -> None:
        """Record that the own feed has grown."""
        self._changed_at = now
        self._settle(received)

    def _settle(self, received: int) -> None:
        for peer, claim in self._claims.items():
            if claim <= received and peer not in self.asked:
                self.asked[peer] = None
                self.is_news = True

    @property
    def opens_at(self) -> float | None:
        """When the guard will be lifted if nothing else happens; None for never."""
        if not self.is_guarded or len(self.asked) < GUARD_PEERS_MIN:
            return None
        opens_at = self._changed_at + GUARD_QUIET_S
        for peer in self.unmet:
            if peer not in self._gone:
                return None
            opens_at = max(opens_at, self._gone[peer] + GUARD_GONE_S)
        return opens_at
