"""Safety: the invariants that hold at every step, whatever faults came before.

Cheap checks run at every event. Those that scan a peer's whole state run every
``FULL_CHECK_EVENTS`` events.
"""

from collections.abc import Sequence
from hashlib import sha256
from typing import Final

import orjson

from lichen.feed.message import FeedId
from lichen.feed.refs import blob_id_from_bytes
from lichen.gossip import effects, events
from lichen.gossip.connections.session import Session
from lichen.gossip.effects import Effect
from lichen.gossip.events import ConnectionId, Event
from lichen.gossip.exchange.replication import BLOCK, FollowGraph
from lichen.gossip.limits import (
    BLOBS_SERVED_FRIEND_MAX,
    CONNECTIONS_MAX,
    DOWNLOADS_MAX,
    INGEST_BATCH_MAX,
    PENDING_MESSAGES_HIGH,
    REQUESTS_MAX,
    UNKNOWN_FEEDS_MAX,
)
from lichen.gossip.node import Node
from lichen.lab.checkers.ledger import Ledger, Tally
from lichen.lab.world.links import End
from lichen.lab.world.peers import LabPeer
from lichen.lab.world.world import Watcher
from lichen.wire.events import BodyType, Command, SendItems

FULL_CHECK_EVENTS: Final = 25
PENDING_MAX: Final = PENDING_MESSAGES_HIGH + INGEST_BATCH_MAX
"""Messages that may wait for the disk: the limit, plus one frame in transit."""
QUEUED_BYTES_MAX: Final = 768 * 1024
"""Bytes that may wait in a pipe: the low mark, a blob run, a run of short messages and notes."""
TIMERS_MAX: Final = 2_000
"""Deadlines in the heap of one core, including replaced ones."""

CHECKS: Final = (
    "prefix: what was audited is the beginning of what its author wrote",
    "forged: what nobody wrote is not taken",
    "bound: what waits for its audit has the ids that its author gave",
    "unaudited: nobody is sent, and none but a source is told, what was not audited",
    "waiting: only what friends send may wait, and of nobody who was blamed",
    "blamed: who sent what fails its audit is trusted no more",
    "own: an author never writes twice in one place",
    "durable: nobody holds what its author may still lose",
    "carried: only what is replicated is taken",
    "notes: nobody claims to have more than it has",
    "blocks: nothing of an author goes to whom it blocks",
    "bounds: queues and timers stay within their limits",
    "sources: a feed is asked of one peer at a time",
    "set: what is replicated follows from the log",
    "behind: what somebody has more of is looked after",
    "hash: a blob is what its name says",
    "recovery: nobody may write right after a restore",
)
_NAMES = {message.partition(":")[0]: message for message in CHECKS}


class Safety(Watcher):
    """A watcher that checks the invariants."""

    def __init__(self, ledger: Ledger, *, faulty: frozenset[int] = frozenset()) -> None:
        self.ledger = ledger
        self.tally = Tally()
        self._faulty = faulty
        self._blamed: dict[tuple[int, str], None] = {}
        """(peer, other) pairs where a message from the other failed the peer's audit."""
        self.cuts: dict[int, dict[FeedId, None]] = {}
        """Peer to the feeds that have failed an audit there."""
        self._events = 0

    def _hold(self, check: str, claim: bool, message: str) -> None:
        self.tally.hold(_NAMES[check], claim, message)

    # Reports of the world

    def published(self, peer: LabPeer, sequence: int, data: bytes, branch: int) -> None:
        """Record a published message."""
        is_first = self.ledger.write(peer, sequence, data, branch)
        self._hold("own", is_first, f"{peer.name} wrote number {sequence} twice")

    def delivered(self, end: End, command: Command) -> None:
        """Check a delivered command."""
        if not isinstance(command, SendItems) or command.body_type is not BodyType.JSON:
            return
        parse = end.owner.world.feed_format.parse
        for item in command.items:
            if not item.startswith(b'{"previous"') or not self.ledger.is_known(item):
                continue
            raw = parse(item)
            author = end.owner.world.by_id.get(str(raw.author))
            if author is not None and author.number not in self._faulty:
                written = self.ledger.length(author.id)
                message = f"{end.owner.name} was sent {author.name}'s number {raw.sequence}"
                self._hold("durable", raw.sequence <= written, message)

    def handled(self, peer: LabPeer, event: Event, answer: Sequence[Effect]) -> None:
        """Check one step of a core."""
        if peer.number in self._faulty or not isinstance(peer.core, Node):
            return
        if type(event) is events.Ingested:
            self._check_log(peer, event)
        elif type(event) is events.Audited:
            self._check_audit(peer, event)
        elif type(event) is events.AuditFailed:
            self._note_cut(peer, event)
        elif type(event) is events.BlobStored:
            actual_id = blob_id_from_bytes(sha256(peer.blobs.held[event.blob]).digest())
            self._hold(
                "hash", actual_id == event.blob, f"{peer.name} keeps {actual_id} as {event.blob}"
            )
        elif type(event) is events.Started and event.is_guarded:
            self._hold("recovery", peer.node.is_guarded, f"{peer.name} may write")
        for effect in answer:
            if type(effect) is effects.Ingest:
                self._check_ingest(peer, effect)
            elif type(effect) is effects.SendMessages:
                self._check_run(peer, effect)
            elif type(effect) is effects.Send:
                self._check_send(peer, effect)
        self._events += 1
        if self._events % FULL_CHECK_EVENTS == 0:
            self.check_all(peer)

    # Checks of every event

    def _check_log(self, peer: LabPeer, event: events.Ingested) -> None:
        for progress in event.progress:
            feed = progress.feed
            held = peer.log.feeds[feed]
            audited = peer.log.audited(feed)
            message = f"{peer.name} holds another {feed[:6]} up to {progress.last}"
            is_known = self.ledger.is_known
            start = max(progress.first - 1, audited)
            fresh = held[progress.first - 1 : min(audited, progress.last)]
            self._hold("forged", all(map(is_known, fresh)), message)
            self._hold("prefix", self.ledger.is_prefix(feed, held[:audited]), message)
            for data in held[start : progress.last]:
                self._hold("bound", is_known(data) or self.ledger.has_id(feed, data), message)

    def _check_audit(self, peer: LabPeer, event: events.Audited) -> None:
        for feed, last in event.progress:
            message = f"{peer.name} has audited another {feed[:6]} up to {last}"
            held = peer.log.feeds[feed][:last]
            self._hold("prefix", self.ledger.is_prefix(feed, held), message)

    def _note_cut(self, peer: LabPeer, event: events.AuditFailed) -> None:
        self.cuts.setdefault(peer.number, {})[event.feed] = None
        if event.source is not None:
            self._blamed[peer.number, event.source] = None
            is_honest = peer.world.by_id[event.source].number not in self._faulty
            message = f"{peer.name} blames {peer.world.by_id[event.source].name}"
            self._hold("blamed", not is_honest, message)

    def _check_ingest(self, peer: LabPeer, effect: effects.Ingest) -> None:
        wanted = peer.node._state.replication.wanted
        for raw in effect.batch:
            self._hold("carried", raw.author in wanted, f"{peer.name} took {raw.author[:6]}")
        if not effect.verifies_all:
            is_trusted = (peer.number, effect.source) not in self._blamed
            message = f"{peer.name} lets wait what {effect.source[:6]} sent"
            self._hold("waiting", is_trusted and effect.source in wanted, message)
        self._hold("bounds", len(effect.batch) <= INGEST_BATCH_MAX, "a batch is too long")

    def _check_run(self, peer: LabPeer, effect: effects.SendMessages) -> None:
        end = peer.ends.get(effect.connection)
        replication = peer.node._state.replication
        message = f"{peer.name} gave {effect.feed[:6]}"
        self._hold("carried", effect.feed in replication.wanted, message)
        self._hold("unaudited", effect.last <= peer.log.audited(effect.feed), message)
        if end is not None:
            blockers = replication.blocked_by.get(end.other.peer)
            if blockers:
                self._hold("blocks", effect.feed not in blockers, f"{message} to {end.other.peer}")

    def _check_send(self, peer: LabPeer, effect: effects.Send) -> None:
        command = effect.command
        if not isinstance(command, SendItems) or command.body_type is not BodyType.JSON:
            return
        for item in command.items:
            if not item.startswith(b'{"@'):
                continue
            end = peer.ends.get(effect.connection)
            replication = peer.node._state.replication
            blockers = {} if end is None else replication.blocked_by.get(end.other.peer, {})
            for feed, note in orjson.loads(item).items():
                if note >= 0:
                    held = peer.log.received(feed)
                    self._hold("notes", note >> 1 <= held, f"{peer.name} noted {note}, has {held}")
                    if feed in peer.log.unaudited:
                        self._check_note(peer, effect.connection, feed, note)
                    self._hold("carried", feed in replication.wanted, f"{peer.name} noted {feed}")
                    if blockers:
                        self._hold("blocks", feed not in blockers, f"{peer.name} noted {feed}")

    def _check_note(self, peer: LabPeer, connection: ConnectionId, feed: FeedId, note: int) -> None:
        """Check that a note claims only audited messages, or ones that its reader has too."""
        audited = peer.log.audited(feed)
        session = peer.node._state.ebt.sessions.get(connection)
        if note & 1 == 0 and session is not None:
            audited = max(audited, session.claims.get(feed, 0))
        self._hold("unaudited", note >> 1 <= audited, f"{peer.name} noted {note} of {feed[:6]}")

    # Full checks

    def check_all(self, peer: LabPeer) -> None:
        """Check the whole state of a peer."""
        if peer.is_up and peer.node._lifecycle._is_open:  # some events precede ``Started``
            self._check_bounds(peer)
            self._check_sources(peer)
            self._check_set(peer)
            for feed, stretches in peer.log.unaudited.items():
                is_held = stretches[-1].last <= peer.log.received(feed)
                self._hold("unaudited", is_held, f"{peer.name} is to audit what it has not")
                self._hold("own", feed != peer.id, f"{peer.name} has not checked what it wrote")

    def _check_bounds(self, peer: LabPeer) -> None:
        parts = peer.node._state
        timers = len(parts.timers._heap)
        self._hold("bounds", timers <= TIMERS_MAX, f"{peer.name} keeps {timers} deadlines")
        self._hold("bounds", len(parts.sessions) <= CONNECTIONS_MAX, "too many connections")
        download_counts = [
            len(blob_peer.supplier.downloads) for blob_peer in parts.blobs.peers.values()
        ]
        self._hold(
            "bounds", sum(map(bool, download_counts)) <= DOWNLOADS_MAX, "too many peers are asked"
        )
        self._hold(
            "bounds", sum(download_counts) < REQUESTS_MAX + DOWNLOADS_MAX, "too many downloads"
        )
        for session in parts.sessions.values():
            self._check_session(peer, session)

    def _check_session(self, peer: LabPeer, session: Session) -> None:
        message = f"{peer.name}, connection {session.connection}"
        most = PENDING_MAX * session.pending_factor
        self._hold("bounds", 0 <= session.pending <= most, f"{message}: {session.pending} wait")
        end = peer.ends.get(session.connection)
        if end is not None and peer.behaviour is None:
            queued = end.pipe.queued_bytes
            self._hold("bounds", queued <= QUEUED_BYTES_MAX, f"{message}: {queued} bytes queued")
        if session.ebt is not None:
            declined = len(session.ebt.declined)
            bound = UNKNOWN_FEEDS_MAX + len(peer.world.peers)
            self._hold("bounds", declined <= bound, f"{message}: {declined} feeds declined")
        self._hold("bounds", len(session.pings) <= BLOBS_SERVED_FRIEND_MAX, "too many pings")

    def _check_sources(self, peer: LabPeer) -> None:
        ebt = peer.node._state.ebt
        asked_feeds: dict[str, int] = {}
        wanted = peer.node._state.replication.wanted
        for connection, session in ebt.sessions.items():
            for feed, agreed in session.slots.items():
                self._hold("carried", feed in wanted, f"{peer.name} exchanges {feed[:6]}")
                if agreed.is_asked:
                    message = f"{peer.name} asks two peers for {feed[:6]}"
                    self._hold("sources", feed not in asked_feeds, message)
                    asked_feeds[feed] = connection
                    source = ebt.sources.source(feed)
                    self._hold("sources", source is session, f"{peer.name} lost a source")
            if session.has_spoken:
                for feed, claim in session.claims.items():
                    slot = session.slots.get(feed)
                    is_over = feed in ebt.sources.frozen or (slot is not None and slot.is_refused)
                    if claim > peer.log.received(feed) and not is_over and not peer.unreported:
                        message = f"{peer.name} forgot that it lacks {feed[:6]}"
                        self._hold("behind", feed in ebt.sources.behind, message)

    def _check_set(self, peer: LabPeer) -> None:
        """Recompute the replication set from the log, unless an update is pending."""
        parts = peer.node._state
        if ("graph", 0) in parts.timers._at or peer.unreported:
            return
        graph = FollowGraph()
        for contact in (*peer.log.contacts(), *peer.log.lost_contacts):
            graph.add(contact)
        hops_max = parts.replication.hops_max
        hops = graph.distances(peer.id, hops_max)
        due = {feed for feed, distance in hops.items() if 0 <= distance <= hops_max} | {peer.id}
        carried = parts.replication.wanted.keys()
        self._hold(
            "set", carried == due, f"{peer.name} carries {len(carried)}, not {len(due)} feeds"
        )
        for other in peer.world.peers:
            for author in peer.world.peers:
                is_block = graph.value(author.id, other.id) == BLOCK and author is not other
                is_known = author.id in parts.replication.blocked_by.get(other.id, {})
                message = f"{peer.name}: does {author.name} block {other.name}?"
                self._hold("set", is_block == is_known, message)
