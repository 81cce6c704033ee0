"""The in-memory log and blobs of a simulated peer, validated by the real store's rules.

``MemoryLog`` stores what ``lichen.store.ingest.decide`` accepts and audits what it defers. It also
models a power cut. Own messages survive, because they are flushed before they are sent, and so does
everything before them. Of later transactions, any prefix may survive.
"""

import hashlib
from collections.abc import Mapping, Sequence

import msgspec

from lichen.feed.content import Contact, parse_contact
from lichen.feed.formats import FeedFormat
from lichen.feed.message import (
    BlobId,
    ChainedMessage,
    FeedId,
    FeedState,
    Message,
    MsgId,
    RawMessage,
    Rejected,
)
from lichen.feed.refs import blob_id_from_bytes
from lichen.gossip.effects import FinishBlob, WriteBlob
from lichen.gossip.events import (
    Audited,
    AuditFailed,
    BlobFailed,
    BlobStored,
    ConnectionId,
    Ingested,
    Progress,
)
from lichen.lab.world.formats import StandInFormat
from lichen.store.ingest import Claimed, IngestResult, decide
from lichen.store.log.stretches import Stretches, count, with_stretches, without

STAND_IN = StandInFormat()
_UNBOUNDED = 2**53


class _Signatures:
    """Verifies signatures inline, since threads gain nothing in virtual time."""

    __slots__ = ("_found",)

    def begin(self) -> _Signatures:
        self._found: dict[int, Message | Rejected] = {}
        return self

    def add(self, number: int, feed_format: FeedFormat, message: ChainedMessage) -> None:
        self._found[number] = feed_format.verify(message)

    def finish(self) -> dict[int, Message | Rejected]:
        return self._found


class _Transaction(msgspec.Struct):
    """What a transaction changed, to be undone by a crash."""

    stretches: dict[FeedId, Stretches]
    """The previous unaudited ranges of the feeds that it changed."""
    added: list[FeedId] = []
    """The feed of each message that was added, in order."""


class MemoryLog:
    """One peer's log, with a model of what survives a crash."""

    __slots__ = (
        "_format", "_formats", "_fresh", "_own", "_signatures", "_states", "doubted", "feeds",
        "forked", "lost_contacts", "unaudited",
    )  # fmt: skip

    def __init__(self, own: FeedId, feed_format: FeedFormat = STAND_IN) -> None:
        self._own = own
        self._format = feed_format
        self._formats = {feed_format.name: feed_format}
        self._signatures = _Signatures()
        self._states: dict[FeedId, FeedState] = {}
        self._fresh: list[_Transaction] = []
        """The unflushed transactions, in order."""
        self.feeds: dict[FeedId, list[bytes]] = {}
        self.forked: dict[FeedId, int] = {}
        """The sequence at which each forked feed has forked."""
        self.unaudited: dict[FeedId, Stretches] = {}
        """The unaudited ranges of each feed."""
        self.doubted: list[tuple[FeedId, int]] = []
        """Messages to audit before all others."""
        self.lost_contacts: list[Contact] = []
        """Contacts from messages that were removed after a failed audit."""

    # Queries

    def received(self, feed: FeedId) -> int:
        """Return the sequence of the last message held of a feed, 0 for none."""
        messages = self.feeds.get(feed)
        return 0 if messages is None else len(messages)

    def state(self, feed: FeedId) -> FeedState | None:
        """Return the last sequence and key of a feed, or None."""
        messages = self.feeds.get(feed)
        if not messages:
            return None
        state = self._states.get(feed)
        if state is None or state.sequence != len(messages):
            state = self._states[feed] = FeedState(len(messages), self._read(messages[-1]).key)
        return state

    def audited(self, feed: FeedId) -> int:
        """Return the last sequence up to which every signature is verified."""
        if self.unaudited:
            stretches = self.unaudited.get(feed)
            if stretches:
                return stretches[0].first - 1
        messages = self.feeds.get(feed)
        return 0 if messages is None else len(messages)

    def is_audited(self, feed: FeedId, sequence: int) -> bool:
        """Return whether the signature of a message was checked."""
        stretches = self.unaudited.get(feed, ())
        return not any(stretch.first <= sequence <= stretch.last for stretch in stretches)

    @property
    def unaudited_count(self) -> int:
        """The number of unaudited messages."""
        return count(self.unaudited.values())

    def is_forked(self, feed: FeedId) -> bool:
        """Return whether a feed is known to be forked."""
        return feed in self.forked

    def held(self, feed: FeedId, sequence: int) -> tuple[MsgId, bytes] | None:
        """Return key and text of a message, None if it is not here."""
        messages = self.feeds.get(feed, [])
        if not 0 < sequence <= len(messages):
            return None
        data = messages[sequence - 1]
        return self._read(data).key, data

    def _read(self, data: bytes) -> ChainedMessage:
        raw = self._format.parse(data)
        chained = raw if isinstance(raw, Rejected) else self._format.chain_alone(raw)
        assert isinstance(chained, ChainedMessage), "only valid texts are in the log"
        return chained

    def contacts(self) -> tuple[Contact, ...]:
        """Return the contacts of all stored messages."""
        return tuple(
            contact for messages in self.feeds.values() for contact in self._contacts_in(messages)
        )

    def _contacts_in(self, messages: Sequence[bytes]) -> list[Contact]:
        parsed = (parse_contact(self._read(data)) for data in messages if b'"contact"' in data)
        return [contact for contact in parsed if contact is not None]

    # Changes

    def sync(self) -> None:
        """Flush everything: a crash loses nothing that is there now."""
        self._fresh.clear()

    @property
    def unflushed(self) -> int:
        """The number of transactions that a crash may lose."""
        return len(self._fresh)

    def crash(self, kept: int = 0) -> None:
        """Lose the unflushed transactions, except the first ``kept``."""
        for done in reversed(self._fresh[kept:]):
            for feed in reversed(done.added):
                self._shorten(feed, len(self.feeds[feed]) - 1)
            self._set_stretches(done.stretches)
        self._fresh.clear()
        self.doubted.clear()

    def restore(self, feed: FeedId, length: int) -> None:
        """Truncate a feed as a restored backup does. It then ends with an audited message."""
        if not self.is_audited(feed, length):
            length = self.audited(feed)
        self._shorten(feed, length)
        self._set_stretches({feed: without(self.unaudited.get(feed, ()), length + 1, _UNBOUNDED)})

    def _shorten(self, feed: FeedId, length: int) -> None:
        self._states.pop(feed, None)
        if length:
            del self.feeds[feed][length:]
        else:
            self.feeds.pop(feed, None)

    def _set_stretches(self, changed: Mapping[FeedId, Stretches]) -> dict[FeedId, Stretches]:
        """Set unaudited ranges; return the previous ones."""
        before = {feed: self.unaudited.get(feed, ()) for feed in changed}
        for feed, stretches in changed.items():
            if stretches:
                self.unaudited[feed] = stretches
            else:
                self.unaudited.pop(feed, None)
        return before

    def append(self, data: bytes) -> Ingested:
        """Store an own message durably."""
        raw = self._format.parse(data)
        assert isinstance(raw, RawMessage), "it was made by this format"
        ingested = self.ingest(None, (raw,))
        self.sync()
        return ingested

    def ingest(
        self,
        connection: ConnectionId | None,
        batch: Sequence[RawMessage],
        source: FeedId | None = None,
        *,
        verifies_all: bool = True,
    ) -> Ingested:
        """Validate a batch and store the valid messages; return the result."""
        return self.ingest_all(((connection, Claimed(batch, source, verifies_all)),))[0]

    def ingest_all(self, claims: Sequence[tuple[ConnectionId | None, Claimed]]) -> list[Ingested]:
        """Validate and store the batches of several peers in one transaction."""
        batches = [claim for _, claim in claims]
        decided = decide(batches, self._formats, self, self._signatures, self._own)
        feeds = self.feeds
        added = []
        for message in decided.messages:
            author = message.author
            feeds.setdefault(author, []).append(message.data)
            added.append(author)
            self._states[author] = FeedState(message.sequence, message.key)
        if added:
            before = self._set_stretches(with_stretches(self.unaudited, decided.unaudited))
            self._fresh.append(_Transaction(before, added))
        for fork in decided.forks:
            self.forked[fork.first.author] = fork.first.sequence
        self.doubted += decided.doubted
        return [
            _answer(connection, result)
            for (connection, _), result in zip(claims, decided.results, strict=True)
        ]

    # The audit

    def audit(self, messages_max: int) -> list[Audited | AuditFailed]:
        """Verify some unaudited signatures; return the results."""
        while self.doubted:
            feed, sequence = self.doubted.pop(0)
            if sequence <= self.received(feed) and not self.is_audited(feed, sequence):
                return self._audit(feed, sequence, sequence)
        oldest = next(iter(self.unaudited), None)
        return [] if oldest is None else self.audit_feed(oldest, messages_max)

    def audit_feed(self, feed: FeedId, messages_max: int) -> list[Audited | AuditFailed]:
        """Verify the oldest unaudited signatures of a feed."""
        oldest = self.unaudited[feed][0]
        return self._audit(feed, oldest.first, min(oldest.last, oldest.first + messages_max - 1))

    def _audit(self, feed: FeedId, first: int, last: int) -> list[Audited | AuditFailed]:
        """Audit part of a range, and truncate the feed before the first invalid message."""
        before = self.audited(feed)
        stretches = self.unaudited[feed]
        source = next(
            stretch.source for stretch in stretches if stretch.first <= first <= stretch.last
        )
        messages = (self._read(data) for data in self.feeds[feed][first - 1 : last])
        invalid = (
            message for message in messages if isinstance(self._format.verify(message), Rejected)
        )
        wrong = next((message.sequence for message in invalid), None)
        if wrong is not None:
            last = _UNBOUNDED
            self.lost_contacts += self._contacts_in(self.feeds[feed][wrong - 1 :])
            self._shorten(feed, wrong - 1)
            if self.forked.get(feed, 0) >= wrong:
                del self.forked[feed]
        old = self._set_stretches({feed: without(stretches, first, last)})
        self._fresh.append(_Transaction(old))
        if wrong is not None:
            self.sync()
        news: list[Audited | AuditFailed] = []
        if self.audited(feed) > before:
            news.append(Audited(((feed, self.audited(feed)),)))
        if wrong is not None:
            news.append(AuditFailed(feed, wrong, source))
        return news


def _answer(connection: ConnectionId | None, result: IngestResult) -> Ingested:
    return Ingested(
        connection=connection,
        count=result.count,
        progress=tuple(
            Progress(grown.feed, grown.first, grown.last, grown.key) for grown in result.progress
        ),
        rejected=result.rejected,
        forks=result.forks,
        contacts=result.contacts,
        duplicates=result.duplicates,
    )


class MemoryBlobs:
    """One peer's blobs and partial downloads."""

    __slots__ = ("_coming", "held")

    def __init__(self) -> None:
        self._coming: dict[tuple[ConnectionId, int], bytes] = {}
        self.held: dict[BlobId, bytes] = {}

    def size(self, blob: BlobId) -> int | None:
        """Return the size of a blob, None if it is not here."""
        return len(self.held[blob]) if blob in self.held else None

    def add(self, data: bytes) -> BlobId:
        """Store bytes; return their id."""
        blob = blob_id_from_bytes(hashlib.sha256(data).digest())
        self.held[blob] = data
        return blob

    def write(self, effect: WriteBlob) -> None:
        """Append bytes to a download."""
        key = (effect.connection, effect.call)
        self._coming[key] = self._coming.get(key, b"") + b"".join(effect.items)

    def drop(self, connection: ConnectionId, call: int) -> None:
        """Discard a download."""
        self._coming.pop((connection, call), None)

    def crash(self) -> None:
        """Discard all downloads."""
        self._coming.clear()

    def finish(self, effect: FinishBlob, *, is_disk_full: bool) -> BlobStored | BlobFailed:
        """Store a download if its hash matches; return the result."""
        connection = effect.connection
        call = effect.call
        blob = effect.blob
        data = self._coming.pop((connection, call), b"")
        if is_disk_full:
            return BlobFailed(blob, connection, call, "disk full", is_peers_fault=False)
        if blob_id_from_bytes(hashlib.sha256(data).digest()) != blob:
            return BlobFailed(blob, connection, call, "wrong bytes", is_peers_fault=True)
        self.held[blob] = data
        return BlobStored(blob, len(data), connection, call)
