"""Reads a bundle, which is trusted no more than a stranger on the network.

Every signature is verified before its message is stored. Only replicated feeds are imported, with
the blobs that their messages link. New contacts bring more feeds into range, so the messages are
read once more for each hop that this adds.
"""

import asyncio
import hashlib
from collections.abc import AsyncGenerator, Generator
from contextlib import aclosing, closing
from pathlib import Path
from typing import TYPE_CHECKING

import msgspec

from lichen.feed.canonical import JsonValue
from lichen.feed.message import BlobId, FeedId, RawMessage
from lichen.feed.refs import blob_id_from_bytes
from lichen.gossip import events
from lichen.gossip.limits import INGEST_BATCH_MAX
from lichen.node.offline.clock import missing_blobs, replicated_feeds
from lichen.node.offline.formats import Blob, BrokenBundleError, Head, read_pieces
from lichen.node.offline.steps import in_threads
from lichen.node.values import finish

if TYPE_CHECKING:
    from lichen.node.service import Service

REJECTIONS_LISTED_MAX = 100
"""For how many feeds the first rejection is listed; all are counted."""


class Rejection(msgspec.Struct, frozen=True):
    """The first rejected message of a feed."""

    author: FeedId | None
    sequence: int
    reason: str


class ReadReport(msgspec.Struct, rename="camel"):
    """The progress of reading a bundle; docs/guides/scripting.md explains the members."""

    file: str
    maker: FeedId
    recipient: FeedId
    accepted: int = 0
    duplicates: int = 0
    unwanted: int = 0
    gaps: int = 0
    refused: int = 0
    forks: int = 0
    rejected: list[Rejection] = []
    blobs: int = 0
    blobs_refused: int = 0
    blobs_too_large: int = 0
    is_broken: bool = False
    done: bool = False
    paused: JsonValue = None


class BundleReader:
    """Imports one bundle."""

    def __init__(self, service: "Service", path: Path, head: Head) -> None:
        self._service = service
        self._path = path
        self._taken: set[FeedId] = set()
        self._rejected: set[FeedId | None] = set()
        self._has_blobs = False
        self.tally = ReadReport(str(path), head.clock.id, head.recipient)

    async def run(self) -> AsyncGenerator[ReadReport, None]:
        """Import what is valid and wanted, yielding progress. Raises ApiError, ``StoreError``."""
        service = self._service
        replicated = frozenset(await replicated_feeds(service))
        while feeds := replicated - self._taken:
            self._taken |= feeds
            async with aclosing(in_threads(self._batches(feeds))) as batches:
                async for batch in batches:
                    if batch:
                        await finish(self._ingest(batch))
                    yield self.tally
            replicated = frozenset(await replicated_feeds(service))
            if not self.tally.unwanted:
                break
        if self._has_blobs:
            async with aclosing(in_threads(self._store_blobs(replicated))) as blobs:
                async for stored in blobs:
                    service.blobs.report(stored)
                    yield self.tally
            await service.blob_quota.evict()
        self.tally.done = True
        yield self.tally

    def _pieces(self) -> Generator[bytes | Blob, None, None]:
        try:
            yield from read_pieces(self._path)
        except BrokenBundleError:
            self.tally.is_broken = True

    def _batches(self, feeds: frozenset[FeedId]) -> Generator[list[RawMessage], None, None]:
        """Yield the messages of some feeds, unless earlier ones are missing."""
        tally, log = self.tally, self._service.store.log
        tally.unwanted = 0
        fits: dict[FeedId, bool] = {}
        batch: list[RawMessage] = []
        with closing(self._pieces()) as pieces:
            for number, piece in enumerate(pieces, 1):
                if isinstance(piece, Blob):
                    self._has_blobs = True
                    break
                raw = self._service.format.parse(piece)
                if not isinstance(raw, RawMessage):
                    tally.is_broken = True
                elif raw.author not in feeds:
                    tally.unwanted += raw.author not in self._taken
                elif fits.setdefault(raw.author, raw.sequence <= log.received(raw.author) + 1):
                    batch.append(raw)
                else:
                    tally.gaps += 1
                if number % INGEST_BATCH_MAX == 0:
                    yield batch
                    batch = []
        yield batch

    async def _ingest(self, batch: list[RawMessage]) -> None:
        tally = self.tally
        result = await asyncio.wrap_future(self._service.store.ingest(batch, verifies_all=True))
        self._service.shell.ingested(result, None)
        tally.accepted += sum(grown.last - grown.first + 1 for grown in result.progress)
        tally.duplicates += len(result.duplicates)
        tally.refused += len(result.rejected)
        tally.forks += len(result.forks)
        for each in result.rejected:
            if each.author not in self._rejected and len(self._rejected) < REJECTIONS_LISTED_MAX:
                self._rejected.add(each.author)
                tally.rejected.append(Rejection(each.author, each.sequence, each.reason.value))

    def _store_blobs(
        self, replicated: frozenset[FeedId]
    ) -> Generator[events.BlobStored, None, None]:
        """Store the linked blobs, searching the log only as far back as needed."""
        blobs, bytes_max = self._service.store.blobs, self._service.blobs.bytes_max
        missing = missing_blobs(self._service, replicated)
        linked: set[BlobId] = set()
        with closing(self._pieces()) as pieces:
            for piece in pieces:
                if not isinstance(piece, Blob) or blobs.size(piece.id) is not None:
                    continue
                while piece.id not in linked and (blob := next(missing, None)) is not None:
                    linked.add(blob)
                if blob_id_from_bytes(hashlib.sha256(piece.data).digest()) != piece.id:
                    self.tally.blobs_refused += 1
                elif piece.id in linked and len(piece.data) > bytes_max:
                    self.tally.blobs_too_large += 1
                elif piece.id in linked:
                    blobs.add(piece.data, bytes_max)
                    self.tally.blobs += 1
                    yield events.BlobStored(piece.id, len(piece.data))
