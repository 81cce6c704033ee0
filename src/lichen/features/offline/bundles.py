"""Writes and reads bundles, and builds the clock that lists what a peer has and lacks.

A *bundle* is a file that carries messages and blobs (attached files) to a friend without a network.
It answers the friend's *clock*: their latest sequence of each feed, their public follows and
blocks, and the blobs that they lack. Its header has the maker's own clock, so that the friend can
answer with a bundle in turn.

A bundle follows the rules of a connection. The writer passes on only verified messages, and
respects their authors' public blocks. The reader verifies everything, and keeps only the feeds that
it *replicates*: those within its number of *hops* (steps along follows), and those that the owner's
circles and groups need. The *core*, which runs replication, decides which these are.

``service.py`` calls this module for the methods behind ``lichen bundle``. ``formats.py`` has the
layout of the files.
"""

import asyncio
import hashlib
import sys
from collections.abc import AsyncGenerator, Generator, Iterator
from contextlib import aclosing, closing
from itertools import islice
from pathlib import Path

from lichen.features.offline.api import ReadReport, Rejection, WriteReport
from lichen.features.offline.formats import (
    Blob,
    BrokenBundleError,
    Clock,
    Head,
    new_file,
    read_pieces,
    write_bundle,
)
from lichen.feed.boxes.texts import read_recps
from lichen.feed.content import Contact
from lichen.feed.message import BlobId, FeedId, RawMessage
from lichen.feed.refs import blob_id_from_bytes, blobs_in, msg_key_bytes
from lichen.gossip import events
from lichen.gossip.exchange.replication import BLOCK, FOLLOW, FollowGraph
from lichen.gossip.limits import INGEST_BATCH_MAX
from lichen.node.errors import ApiError
from lichen.node.net.blobs import UNSENT
from lichen.node.private.boxes import unseal
from lichen.node.runtime import limits
from lichen.node.runtime.context import Context
from lichen.node.runtime.service import Service
from lichen.node.runtime.shell import ELSEWHERE
from lichen.node.tasks import finish, in_threads
from lichen.store.binding import read_binding
from lichen.store.errors import DAMAGED, BlobMissing, StoreReadFailed
from lichen.store.log import Stored
from lichen.store.views.rows import decode_value
from lichen.words import N_

BLOBS_ASKED_MAX = 10_000
"""Missing blobs listed in a clock, newest first: half a megabyte."""
REJECTIONS_LISTED_MAX = 100
"""For how many feeds the first rejection is listed; all are counted."""
_PAGE_SIZE = 500
"""How many messages are read from the log at a time."""


async def replicated_feeds(service: Service) -> list[FeedId]:
    """Return the replicated feeds, nearest first, after applying the whole log.

    Groups, circles and follows all add feeds, and each is otherwise applied in the background.
    """
    memberships = service.groups.memberships
    await memberships.private.folded()
    memberships.refresh()
    await memberships.caught_up()
    await service.circle_feeds.settle()
    # The core applies new contacts after a delay, but at once when the hops are set.
    service.shell.deliver(events.HopsChanged(service.hops_max))
    return service.shell.core.wanted()


def missing_blobs(context: Context, feeds: frozenset[FeedId]) -> Iterator[BlobId]:
    """Yield the missing blobs that these feeds link, newest first. Call it in a thread.

    Private messages count if the owner can decrypt them. A blocked person's feed may be replicated
    for a circle, but their files are left out.
    """
    log = context.store.log
    feeds = frozenset(feed for feed in feeds if context.relation(feed) != BLOCK)
    seen = set()
    before_no = log.last_no + 1
    while page := log.before(before_no, _PAGE_SIZE):
        before_no = page[-1].received_no
        for stored in (message for message in page if message.author in feeds):
            decrypted = unseal(context.keyring, stored)
            for blob in blobs_in(stored.data if decrypted is None else decrypted.content.data):
                if blob not in seen and context.shell.blobs.size(blob) is None:
                    seen.add(blob)
                    yield blob


def network_of(context: Context) -> str:
    """Return a fingerprint of the network that does not reveal its keys."""
    binding = read_binding(context.home.directory)
    assert binding is not None, "an open data folder is bound"
    keys = binding.network_key + (binding.hmac_key or b"")
    return hashlib.sha256(b"lichen network " + keys).hexdigest()[:16]


def refuse_other_network(context: Context, clock: Clock, path: Path) -> None:
    """Raise ApiError if a file comes from a peer that could not connect to this one."""
    if clock.network != network_of(context):
        raise ApiError(
            "wrong-key",
            N_("{path} was made in another network.", path=path),
            N_("Both sides need the same network key and HMAC key."),
        )


def own_clock(context: Context, feeds: list[FeedId]) -> Clock:
    """Return this peer's clock, limited to ``feeds``. Call it in a thread."""
    store = context.store
    own_id = context.keyring.id
    return Clock(
        format="lichen-clock 1",
        id=own_id,
        network=network_of(context),
        hops=context.hops_max,
        feeds={feed: store.log.received(feed) for feed in feeds},
        contacts={
            contact.target: contact.value
            for contact in store.contacts()
            if contact.source == own_id
        },
        blobs=list(islice(missing_blobs(context, frozenset(feeds)), BLOBS_ASKED_MAX)),
    )


class BundleWriter:
    """Writes the messages that a friend would get over a connection, and their blobs.

    A friend's clock names the feeds that they know of. The bundle also has those that they will
    want after reading it; otherwise each hop would take another trip.
    """

    def __init__(
        self, service: Service, path: Path, friend: Clock, replicated: list[FeedId]
    ) -> None:
        self._service = service
        self._path = path
        self._friend = friend
        core = service.shell.core
        self._last_allowed = {
            feed: core.last_despite_block(feed, friend.id)
            for feed in replicated
            if core.blocks_publicly(feed, friend.id)
        }
        """For each author who blocks the friend publicly, the last sequence that the friend gets.

        It is usually 0, but a circle's member still gets the minutes from before the block.
        """
        self._shareable = [feed for feed in replicated if self._last_allowed.get(feed) != 0]
        self._blobs: dict[BlobId, None] = {}
        """The blobs that the written messages link, as an ordered set."""
        self._report = WriteReport(str(path), friend.id)

    def run(self, *, has_blobs: bool, is_replacing: bool) -> Generator[WriteReport]:
        """Write the file, yielding progress. Blocks. Raises ApiError, ``StoreError``.

        ``has_blobs`` includes the blobs, and ``is_replacing`` allows overwriting an existing file.
        """
        with new_file(self._path, is_replacing=is_replacing) as file:
            clock = own_clock(self._service.context, self._shareable)
            # The header claims no more of a feed than the friend may get.
            for feed in self._last_allowed.keys() & clock.feeds.keys():
                clock.feeds[feed] = min(clock.feeds[feed], self._last_allowed[feed])
            head = Head(self._friend.id, clock)
            steps = write_bundle(file, head, self._pieces(has_blobs=has_blobs))
            with closing(steps):
                for _ in steps:
                    yield self._report
            self._report.bytes = file.tell()
        self._report.done = True
        yield self._report

    def _feeds_to_send(self) -> list[FeedId]:
        """Return the feeds that the friend wants or will want, and may have.

        The friend's follow graph is estimated from the contacts that are stored here.
        """
        friend = self._friend
        graph = FollowGraph()
        # Without a clock, assume that the friend follows the owner. With the sequence 0, any real
        # contact message overrides that.
        if not friend.feeds:
            graph.add(Contact(friend.id, self._service.keyring.id, FOLLOW, 0))
        for contact in self._service.store.contacts():
            graph.add(contact)
        # The friend's clock overrides what is stored here of their feed.
        for target, value in friend.contacts.items():
            graph.add(Contact(friend.id, target, value, sys.maxsize))
        hops = graph.distances(friend.id, friend.hops)
        # The friend may follow the owner only after receiving the bundle. A feed that the friend
        # has blocked or unfollowed keeps its negative distance, and is left out unless listed.
        hops.setdefault(self._service.keyring.id, 0)
        return [feed for feed in self._shareable if feed in friend.feeds or hops.get(feed, -1) >= 0]

    def _pieces(self, *, has_blobs: bool) -> Iterator[list[bytes] | Blob]:
        """Yield the messages, then the blobs.

        The reader stops its search for messages at a blob.
        """
        for feed in self._feeds_to_send():
            yield from self._runs(feed)
        if has_blobs:
            yield from self._read_blobs()

    def _runs(self, feed: FeedId) -> Iterator[list[bytes]]:
        """Yield the texts of the messages that the friend lacks of a feed, in consecutive lists."""
        store = self._service.store
        first = self._friend.feeds.get(feed, 0) + 1
        # ``sendable`` is the last verified sequence, or 0 for the own feed while that is in doubt.
        last = min(self._service.shell.sendable(feed), self._last_allowed.get(feed, sys.maxsize))
        if first <= last:
            self._report.feeds += 1
        while first <= last:
            run = store.log.run(feed, first, last, limits.RUN_BYTES_MAX)
            has_key = self._service.format.has_key
            # A text that does not hash to its id was damaged on the disk.
            if not run or not all(
                has_key(message.data, msg_key_bytes(message.key)) for message in run
            ):
                raise StoreReadFailed(DAMAGED)
            for stored in run:
                self._blobs |= dict.fromkeys(self._blobs_to_send_with(stored))
            first += len(run)
            self._report.messages += len(run)
            yield [stored.data for stored in run]
        # If the friend's own feed is forked, they get the two conflicting messages as proof.
        if feed == self._friend.id and (fork := store.log.fork(feed)):
            self._report.messages += 2
            yield [fork.first, fork.second]

    def _blobs_to_send_with(self, stored: Stored) -> list[BlobId]:
        """Return a message's blobs; none if this peer can decrypt it and the friend cannot."""
        decrypted = unseal(self._service.keyring, stored)
        if decrypted is None:
            return blobs_in(stored.data)
        blobs = blobs_in(decrypted.content.data)
        friend_id = self._friend.id
        if blobs and decrypted.group is not None:
            return (
                blobs
                if friend_id in self._service.groups.memberships.members(decrypted.group)
                else []
            )
        recipients = read_recps(decode_value(decrypted.content.data).get("recps"))
        return blobs if friend_id in recipients else []

    def _read_blobs(self) -> Iterator[Blob]:
        """Yield the blobs of the written messages and those that the friend asks for, if stored."""
        blobs = self._service.blobs
        for blob in self._blobs | dict.fromkeys(self._friend.blobs):
            # ``UNSENT`` marks a file that is not published yet, such as a draft's attachment.
            if not 0 < (blobs.size(blob) or 0) <= blobs.bytes_max or blobs.mark(blob) == UNSENT:
                continue
            try:
                data = self._service.store.blobs.read(blob)
            except BlobMissing:
                continue
            self._report.blobs += 1
            yield Blob(blob, data)


class BundleReader:
    """Imports one bundle, which is trusted no more than a stranger on the network.

    Every signature is verified before its message is stored. Only replicated feeds are imported,
    with the blobs that their messages link. New contacts bring more feeds into range, so the
    messages are read once more for each hop that this adds.
    """

    def __init__(self, service: Service, path: Path, head: Head) -> None:
        self._service = service
        self._path = path
        self._imported_feeds: set[FeedId] = set()
        """The feeds of this and earlier passes over the file."""
        self._listed_authors: set[FeedId | None] = set()
        """The authors who have an entry in ``report.rejected``."""
        self._has_blobs = False
        self.report = ReadReport(str(path), head.clock.id, head.recipient)

    async def run(self) -> AsyncGenerator[ReadReport]:
        """Import what is valid and wanted, yielding progress. Raises ApiError, ``StoreError``."""
        service = self._service
        replicated = frozenset(await replicated_feeds(service))
        while feeds := replicated - self._imported_feeds:
            self._imported_feeds |= feeds
            async with aclosing(in_threads(self._batches(feeds))) as batches:
                async for batch in batches:
                    if batch:
                        # Even if the caller is cancelled, the core must learn what was stored.
                        await finish(self._ingest(batch))
                    yield self.report
            replicated = frozenset(await replicated_feeds(service))
            # No message was skipped, so another pass could add nothing.
            if not self.report.unwanted:
                break
        # Blobs come last, because only those that a stored message links are kept.
        if self._has_blobs:
            async with aclosing(in_threads(self._store_blobs(replicated))) as blobs:
                async for blob_stored in blobs:
                    service.blobs.report(blob_stored)
                    yield self.report
            await service.blob_quota.evict()
        self.report.done = True
        yield self.report

    def _pieces(self) -> Generator[bytes | Blob]:
        """Yield the messages and blobs up to any damage, which is noted in the report."""
        try:
            yield from read_pieces(self._path)
        except BrokenBundleError:
            self.report.is_broken = True

    def _batches(self, feeds: frozenset[FeedId]) -> Generator[list[RawMessage]]:
        """Read the file once, and yield the messages of ``feeds`` that continue what is stored.

        A batch may be empty, so that progress is reported while messages are skipped.
        """
        report = self.report
        log = self._service.store.log
        report.unwanted = 0  # each pass counts them anew
        # A feed's first message decides for all, since its batch may not be stored yet when the
        # next ones are read.
        continues_log: dict[FeedId, bool] = {}
        batch: list[RawMessage] = []
        with closing(self._pieces()) as pieces:
            for number, piece in enumerate(pieces, 1):
                if isinstance(piece, Blob):
                    self._has_blobs = True
                    break
                raw = self._service.format.parse(piece)
                if not isinstance(raw, RawMessage):
                    report.is_broken = True
                elif raw.author not in feeds:
                    if raw.author not in self._imported_feeds:
                        report.unwanted += 1
                elif continues_log.setdefault(
                    raw.author, raw.sequence <= log.received(raw.author) + 1
                ):
                    batch.append(raw)
                else:
                    report.gaps += 1
                if number % INGEST_BATCH_MAX == 0:
                    yield batch
                    batch = []
        yield batch

    async def _ingest(self, batch: list[RawMessage]) -> None:
        """Verify and store a batch, tell the core, and count the result."""
        report = self.report
        result = await asyncio.wrap_future(self._service.store.ingest(batch))
        # With ``ELSEWHERE``, own messages count as received, and not as published here.
        self._service.shell.ingested(result, ELSEWHERE)
        report.accepted += sum(grown.last - grown.first + 1 for grown in result.progress)
        report.duplicates += len(result.duplicates)
        report.refused += len(result.rejected)
        report.forks += len(result.forks)
        for rejection in result.rejected:
            if (
                rejection.author not in self._listed_authors
                and len(self._listed_authors) < REJECTIONS_LISTED_MAX
            ):
                self._listed_authors.add(rejection.author)
                report.rejected.append(
                    Rejection(rejection.author, rejection.sequence, rejection.reason.value)
                )

    def _store_blobs(self, replicated: frozenset[FeedId]) -> Generator[events.BlobStored]:
        """Store the blobs that replicated feeds link and this peer lacks; yield an event for each.

        The log is searched for links only as far back as needed.
        """
        blobs = self._service.store.blobs
        bytes_max = self._service.blobs.bytes_max
        missing = missing_blobs(self._service.context, replicated)
        linked: set[BlobId] = set()
        too_large = 0
        with closing(self._pieces()) as pieces:
            for piece in pieces:
                if not isinstance(piece, Blob) or blobs.size(piece.id) is not None:
                    continue
                while piece.id not in linked and (blob := next(missing, None)) is not None:
                    linked.add(blob)
                if blob_id_from_bytes(hashlib.sha256(piece.data).digest()) != piece.id:
                    self.report.blobs_refused += 1
                elif piece.id in linked and len(piece.data) > bytes_max:
                    too_large += 1
                    self.report.blobs_too_large = too_large
                elif piece.id in linked:
                    blobs.add(piece.data, bytes_max)
                    self.report.blobs += 1
                    yield events.BlobStored(piece.id, len(piece.data))
