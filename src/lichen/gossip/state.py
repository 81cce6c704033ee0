"""The state that the parts of the core share, and their common operations.

A ``CoreState`` belongs to one ``Node``. Effects accumulate in ``out`` during an event.
"""

from collections.abc import Callable

from lichen.feed.message import FeedId, RawMessage, Rejected
from lichen.feed.rooms import room_of
from lichen.gossip.connections.attendance import Room
from lichen.gossip.connections.session import Session
from lichen.gossip.effects import Effect, ReportInterests, SaveClaims, SaveGuard
from lichen.gossip.events import ConnectionId
from lichen.gossip.exchange.blobs import BlobExchange
from lichen.gossip.exchange.ebt import Ebt
from lichen.gossip.exchange.own_feed import OwnFeed
from lichen.gossip.exchange.quotas import Quotas
from lichen.gossip.exchange.replication import Replication
from lichen.gossip.limits import CLOSE_REASONS_MAX
from lichen.gossip.ports import Blobs, Log
from lichen.gossip.timers import Timers

Parse = Callable[[bytes], RawMessage | Rejected]
"""Parses one message without verifying it, as ``FeedFormat.parse`` does."""


class CoreState:
    """The shared state of one core."""

    __slots__ = (
        "blobs",
        "clock_ms",
        "close_reasons",
        "closing",
        "distrusted",
        "ebt",
        "hosting",
        "introducers",
        "log",
        "out",
        "own",
        "own_feed",
        "parse",
        "quotas",
        "replication",
        "rooms",
        "sessions",
        "stalled_s",
        "timers",
    )

    def __init__(self, own: FeedId, log: Log, parse: Parse, blobs: Blobs | None) -> None:
        self.own = own
        self.log = log
        self.parse = parse
        self.out: list[Effect] = []
        self.clock_ms = 0.0
        """The time of day at second 0, for pings and comparisons."""
        self.stalled_s = 0.0
        """The time that the core's clock has left out, because no socket was read."""
        self.timers = Timers()
        self.replication = Replication(own)
        self.hosting = self.replication.hosting
        self.quotas = Quotas()
        self.ebt = Ebt(own, log, self.replication)
        self.blobs = BlobExchange(blobs, self.ebt.dirty)
        self.blobs.disclosure.hosting = self.hosting
        self.own_feed = OwnFeed()
        self.sessions: dict[ConnectionId, Session] = {}
        self.rooms: dict[FeedId, Room] = {}
        self.introducers: dict[FeedId, Room] = {}
        """The connected friends who serve us tunnels. They are attended like rooms."""
        self.close_reasons: dict[str, int] = {}
        self.distrusted: dict[FeedId, None] = {}
        """Peers that once failed an audit. All their messages are verified at once."""
        self.closing: dict[ConnectionId, str] = {}
        """Connections to close, with the reason."""

    def unix_s(self, now: float) -> float:
        """Return the Unix time of the present moment on the core's clock."""
        return self.clock_ms / 1000 + self.with_stalls(now)

    def with_stalls(self, now: float) -> float:
        """Return the present on a clock that includes stalls, during which peers go on calling."""
        return now + self.stalled_s

    def mark_dirty(self, session: Session) -> None:
        """Flush a session at the end of this event."""
        self.ebt.dirty[session.connection] = None

    def close(self, session: Session, reason: str) -> None:
        """Close a connection at the end of this event."""
        self.closing.setdefault(session.connection, reason)

    def count_close(self, reason: str) -> None:
        """Count why a connection ended."""
        if len(self.close_reasons) < CLOSE_REASONS_MAX or reason in self.close_reasons:
            self.close_reasons[reason] = self.close_reasons.get(reason, 0) + 1

    def ingest(self, session: Session, batch: list[RawMessage]) -> None:
        """Pass a peer's messages to the store, within the quotas of extra feeds."""
        if extra := self.replication.extra:
            taken = [raw for raw in batch if raw.author not in extra or self.quotas.take(raw)]
            if len(taken) < len(batch):
                session.ignored_count += len(batch) - len(taken)
                self.timers.set("quotas", 0.0)
            batch = taken
        session.received_count += len(batch)
        verifies_all = not self.is_trusted(session.peer)
        session.ingest(self.out, batch, session.peer, verifies_all=verifies_all)

    def announce(self, feed: FeedId, last: int) -> None:
        """Offer the messages of a feed that may now be sent."""
        self.ebt.grew(feed, last)
        for session in self.sessions.values():
            if session.server.streams and session.server.grew(feed):
                self.mark_dirty(session)

    def report_interests(self) -> None:
        """Let the host know, if there is one, that this peer may want other feeds."""
        if self.hosting.host is not None:
            self.out.append(ReportInterests())

    def is_only_carried(self, feed: FeedId) -> bool:
        """Return whether a feed is replicated only for hosted members."""
        if feed not in self.hosting.carried or feed not in self.replication.extra:
            return False
        is_unwanted = self.replication.is_blocked(feed) and not self.replication.is_needed(feed)
        return is_unwanted or self.quotas.holder_count(feed) == 1

    def may_be_fellow(self, peer: FeedId) -> bool:
        """Return whether a private block may have come back with the own feed, before circles."""
        is_public = self.replication.blocks_publicly(self.own, peer)
        return self.own_feed.is_guarded and self.replication.is_blocked(peer) and not is_public

    def is_stranger(self, peer: FeedId) -> bool:
        """Return whether a peer is neither replicated nor a room of ours."""
        return not self.replication.is_wanted(peer) and peer not in self.rooms

    def is_introduced(self, address: str) -> bool:
        """Return whether an address leads through an introducer."""
        return bool(self.introducers) and room_of(address) in self.introducers

    def is_trusted(self, peer: FeedId) -> bool:
        """Return whether the signatures of a peer's messages may be verified later.

        Not those of strangers: a failed audit costs more than an immediate rejection.
        """
        is_known = self.replication.is_friend(peer) or peer == self.hosting.host
        return is_known and peer not in self.distrusted

    def fetches_for(self, peer: FeedId) -> bool:
        """Return whether we fetch blobs on a peer's behalf, which requires that it may get them."""
        if peer in self.hosting.running:
            return peer != self.hosting.host
        disclosure = self.blobs.disclosure
        may_have_any = disclosure.offers_all or peer in disclosure.confidants
        return may_have_any and self.replication.is_friend(peer)

    def record_own_claim(self, session: Session, claim: int, now: float) -> None:
        """Report to the guard how much of the own feed a peer claims."""
        if claim >= 0 and not session.is_own_refuted:
            self.own_feed.note_way(session.peer, is_unasked=session.is_unasked)
            self.own_feed.answered(session.peer, claim, self.log.received(self.own), now)

    def sync_guard(self) -> None:
        """Save changes of the guard, and arm its timer."""
        guard = self.own_feed
        self.ebt.is_guarded = guard.is_guarded
        self.ebt.own_returned = guard.returned
        if guard.has_new_claims:
            guard.has_new_claims = False
            self.out.append(SaveClaims(dict(guard.claims), tuple(guard.unasked)))
        if guard.is_news:
            guard.is_news = False
            self.out.append(SaveGuard(guard.is_guarded, tuple(guard.asked)))
        self.timers.set_or_cancel("guard", guard.opens_at)
