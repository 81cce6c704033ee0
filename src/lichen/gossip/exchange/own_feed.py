"""The publishing guard: after an import or a restore, the own feed is fetched before it grows.

Publishing on an outdated feed forks it for the whole network. So while the guard is up, peers are
asked for the own feed. It is lifted once there is an own message, ``GUARD_PEERS_MIN`` peers hold
the newest one and nothing newer, and nothing has changed for a while. A peer that has less proves
nothing. So the newest own message is not sent meanwhile, or such a peer, and whoever it passes the
message to, would come to count. Fellows get the earlier ones that another computer has shown
(``returned``), since the circle may depend on them.

A peer that claims more than it sent and then disconnects may be honest, or a liar whose claim would
hold the guard forever. After ``GUARD_GONE_S`` its claim is disregarded, which is reported to the
user when the guard is lifted.

Peers of one host are restored together, so the claim of one counts only while it is ahead.

The computers of a private circle find each other through sites and beeps without anybody choosing
them (``connections.unasked``), and the newest own message may have reached only one of them. So
they count once every computer of the circle has answered, and never for a host itself.
"""

from collections.abc import Iterable

from lichen.feed.message import FeedId
from lichen.gossip.limits import GUARD_CLAIMS_MAX, GUARD_GONE_S, GUARD_PEERS_MIN, GUARD_QUIET_S


class OwnFeed:
    """The state of the own feed's recovery."""

    __slots__ = (
        "_changed_at",
        "_gone",
        "_newest",
        "_same_host",
        "asked",
        "circle_computers",
        "circle_hosts",
        "claims",
        "has_new_claims",
        "is_guarded",
        "is_news",
        "returned",
        "unasked",
    )

    def __init__(self) -> None:
        self.is_guarded = False
        self.asked: dict[FeedId, None] = {}
        """Peers that have answered, and whose claimed messages have all arrived."""
        self.is_news = False
        """``is_guarded`` or ``asked`` has unsaved changes."""
        self.claims: dict[FeedId, int] = {}
        """The last own sequence that each peer has."""
        self.has_new_claims = False
        self.unasked: dict[FeedId, None] = {}
        """The peers with a claim to which only a site or the local network has led."""
        self.circle_hosts: frozenset[FeedId] = frozenset()
        """The hosts of the owner's circles. If this peer is one, it waits for itself in vain."""
        self.circle_computers: frozenset[FeedId] = frozenset()
        """The other computers of the owner's private circles."""
        self.returned = 0
        """The last own sequence that another computer has sent under this guard, in this run."""
        self._newest = 0
        self._same_host: frozenset[FeedId] = frozenset()
        self._gone: dict[FeedId, float] = {}
        """When each peer with an unmet claim disconnected."""
        self._changed_at = 0.0

    def start(self, is_guarded: bool, asked: tuple[FeedId, ...], now: float) -> None:
        """Restore the state of the last run."""
        self.is_guarded = is_guarded
        self.asked = dict.fromkeys(asked)
        self._changed_at = now

    def recall(self, claims: Iterable[tuple[FeedId, int]], received: int, now: float) -> None:
        """Restore the claims of earlier runs."""
        self.claims = dict(claims)
        self._newest = received
        self._drop_same_host()
        self._gone = dict.fromkeys(self.unmet, now)

    def set_same_host(self, peers: frozenset[FeedId]) -> None:
        """Name the peers of this peer's host, or those that it hosts."""
        self._same_host = peers
        self._drop_same_host()

    @property
    def same_host(self) -> frozenset[FeedId]:
        """The peers of this peer's host, or those that it hosts."""
        return self._same_host

    def _drop_same_host(self) -> None:
        for peer in self._same_host.intersection(self.claims):
            if self.claims[peer] <= self._newest:
                self.discredit(peer)

    def raise_guard(self, now: float) -> None:
        """Block publishing, because a peer has sent own messages that this log had lost."""
        self.is_guarded = self.is_news = True
        self.asked = {}
        self._changed_at = now

    def lift(self) -> None:
        """Allow publishing. Of the peers asked, keep those that had some of an existing feed."""
        if self._newest:
            self.asked = {peer: None for peer in self.asked if self.claims.get(peer)}
        self.is_guarded = False
        self.is_news = True
        self.has_new_claims |= bool(self.claims)
        self.claims = {}
        self.unasked = {}
        self.returned = 0
        self._gone = {}

    def set_circles(
        self, hosts: frozenset[FeedId], computers: frozenset[FeedId], now: float
    ) -> None:
        """Name the hosts and the other computers of the owner's private circles."""
        if computers != self.circle_computers:
            self._changed_at = now  # the minutes are arriving, and may name further computers
        self.circle_hosts = hosts
        self.circle_computers = computers

    def doubt(self, peer: FeedId) -> None:
        """Record that a peer which has answered turns out to be one that nobody asked for."""
        if peer in self.claims and peer not in self.unasked:
            self.unasked[peer] = None
            self.has_new_claims = True

    def note_way(self, peer: FeedId, *, is_unasked: bool) -> None:
        """Record how a peer was found, before its claim. One chosen connection makes it count."""
        if is_unasked and self.is_guarded and peer not in self.claims:
            self.unasked[peer] = None
        elif not is_unasked and peer in self.unasked:
            del self.unasked[peer]
            self.has_new_claims = True

    def answered(self, peer: FeedId, claim: int, received: int, now: float) -> None:
        """Record how much of the own feed a peer claims."""
        self._gone.pop(peer, None)
        if not self.is_guarded or self.claims.get(peer) == claim:
            return
        if peer in self._same_host and claim <= received:
            self.discredit(peer)
            return
        self.claims[peer] = claim
        self.has_new_claims = True
        if claim > received:
            self.asked.pop(peer, None)
        if len(self.claims) > GUARD_CLAIMS_MAX:
            self.discredit(min(self.claims, key=self.claims.__getitem__))
        if claim >= received:
            self._changed_at = now
        self._settle(received)

    def left(self, peer: FeedId, now: float) -> None:
        """Record that a peer has disconnected, so that its claim expires."""
        if self.claims.get(peer, 0) > self._newest:
            self._gone.setdefault(peer, now)

    @property
    def holders(self) -> list[FeedId]:
        """The peers that have the newest own message and nothing newer."""
        return [peer for peer, claim in self.claims.items() if 0 < claim == self._newest]

    @property
    def counted_holders(self) -> list[FeedId]:
        """The holders that count towards lifting the guard."""
        awaited = self.circle_hosts | self.circle_computers
        if awaited and all(map(self.claims.get, awaited)):
            return self.holders
        return [peer for peer in self.holders if peer not in self.unasked]

    @property
    def unmet(self) -> list[FeedId]:
        """The peers that claim more than has arrived."""
        return [peer for peer, claim in self.claims.items() if claim > self._newest]

    def discredit(self, peer: FeedId) -> None:
        """Disregard the claim of a peer that did not send its messages, or sent other ones."""
        self.unasked.pop(peer, None)
        if self.claims.pop(peer, None) is not None:
            self.has_new_claims = True
            self.asked.pop(peer, None)
            self._gone.pop(peer, None)

    def grew(self, received: int, now: float) -> None:
        """Record that the own feed has grown."""
        self._changed_at = now
        self._settle(received)

    def _settle(self, received: int) -> None:
        self._newest = received
        self._drop_same_host()
        for peer, claim in self.claims.items():
            if claim <= received and peer not in self.asked:
                self.asked[peer] = None
                self.is_news = True

    @property
    def opens_at(self) -> float | None:
        """When the guard will be lifted if nothing else happens; None for never."""
        if not self.is_guarded or len(self.counted_holders) < GUARD_PEERS_MIN:
            return None
        opens_at = self._changed_at + GUARD_QUIET_S
        for peer in self.unmet:
            if peer not in self._gone:
                return None
            opens_at = max(opens_at, self._gone[peer] + GUARD_GONE_S)
        return opens_at
