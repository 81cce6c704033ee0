"""Mute peers: those that send notes only at the start of a session, as go-ssb does.

Such a peer announces nothing. It also remembers "do not send", and leaves those feeds out of the
first notes of later sessions. So it is asked for every feed, as the source is, at the price of a
second copy of each new message. A backlog is still left to the source alone.

go-ssb asks for every feed but its own. A peer whose first notes do that is mute if it does not
answer a note that EBT has to answer. It is mute no longer as soon as it sends notes again.
"""

from collections.abc import Iterable, Mapping

from lichen.feed.message import FeedId
from lichen.gossip.exchange.notes import decode_note
from lichen.gossip.exchange.replication import Replication
from lichen.gossip.exchange.slots import NOT_NOTED, EbtSession, Slot
from lichen.gossip.exchange.sources import Sources
from lichen.gossip.ports import Log

WAIT_S = 4.0
"""The time for further notes before a peer is tested, and for its answer to the test."""


def is_of_go_ssb(item: bytes) -> bool:
    """Return whether notes or wants end in a newline, as the JSON of go-ssb does."""
    return item.endswith(b"\n")


def asks_for_all(peer: FeedId, notes: Mapping[str, object]) -> bool:
    """Return whether notes ask for every feed that they name, except perhaps the peer's own."""
    return all(decode_note(note).receives or feed == peer for feed, note in notes.items())


def unasked_feeds(session: EbtSession) -> Iterable[FeedId]:
    """Return the feeds that a peer was asked not to send in this session."""
    if session.is_mute:
        return session.unasked
    return (feed for feed, slot in session.slots.items() if not slot.is_asked)


class MutePeers:
    """Finds mute peers, and asks them for what they would not announce."""

    __slots__ = ("_log", "_own", "_replication", "_sources")

    def __init__(self, own: FeedId, log: Log, replication: Replication, sources: Sources) -> None:
        self._own = own
        self._log = log
        self._replication = replication
        self._sources = sources

    def test(self, session: EbtSession) -> bool:
        """Note a lower sequence than the peer has; return whether silence would prove it mute.

        Its own feed is not used, since it would take that note as a receipt. If no feed is usable,
        a peer that has asked for its own feed is known not to be go-ssb.
        """
        if not session.slots:
            return False  # both sides omitted all feeds, which go-ssb never does
        for feed, claim in session.claims.items():
            common = min(claim, self._log.audited(feed))
            if common <= 0 or feed == session.peer or not self._is_open(session, feed):
                continue
            if not session.slots.setdefault(feed, Slot()).is_asked:
                session.note(feed, common - 1, receives=False)
                return True
        return not session.slots.get(session.peer, Slot()).wants

    def adopt(self, session: EbtSession) -> None:
        """Treat a peer as mute, and send it new messages of the feeds that it omitted."""
        session.is_mute = True
        for feed in self._replication.wanted:
            if not self._is_open(session, feed):
                continue
            slot = session.slots.setdefault(feed, Slot())
            if not slot.is_asked:
                session.unasked[feed] = None
            if slot.sent == NOT_NOTED and feed in session.claims:
                slot.wants = True
                slot.sent = session.claims[feed]
                session.make_ready(feed)

    def ask(self, session: EbtSession) -> None:
        """Ask a mute peer for the feeds that no other peer is in the middle of sending."""
        for feed in list(session.unasked):
            if feed == self._own or not self._is_open(session, feed):
                del session.unasked[feed]
            elif self._is_complete(feed):
                session.note(feed, self._log.received(feed), receives=True)

    def _is_open(self, session: EbtSession, feed: FeedId) -> bool:
        """Return whether both sides may exchange a feed."""
        slot = session.slots.get(feed)
        if session.claims.get(feed) == -1 or (slot is not None and slot.is_refused):
            return False
        return self._replication.is_shared(feed, session.peer)

    def _is_complete(self, feed: FeedId) -> bool:
        received = self._log.received(feed)
        source = self._sources.source(feed)
        if feed in self._sources.frozen or self._log.audited(feed) < received:
            return False
        return source is None or not source.can_send(feed, received + 1)
