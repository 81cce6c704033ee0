"""Writes a bundle: the messages that a friend would get over a connection, and their blobs.

A friend's clock names the feeds that they know of. The bundle also has those that they will want
after reading it; otherwise each hop would take another trip.
"""

import sys
from collections.abc import Generator, Iterator
from contextlib import closing
from pathlib import Path
from typing import TYPE_CHECKING

import msgspec

from lichen.feed.boxes.texts import read_recps
from lichen.feed.content import Contact
from lichen.feed.message import BlobId, FeedId
from lichen.feed.refs import msg_key_bytes
from lichen.gossip.exchange.replication import BLOCK, FOLLOW, FollowGraph
from lichen.node import limits
from lichen.node.net.blob_sharing import blobs_in
from lichen.node.net.blobs import UNSENT
from lichen.node.offline.clock import own_clock
from lichen.node.offline.formats import Blob, Clock, Head, new_file, write_bundle
from lichen.node.private.boxes import unseal
from lichen.store.errors import DAMAGED, BlobMissing, StoreReadFailed
from lichen.store.log import Stored
from lichen.store.views.rows import decode_value

if TYPE_CHECKING:
    from lichen.node.service import Service


class WriteReport(msgspec.Struct):
    """The progress of writing a bundle."""

    file: str
    recipient: FeedId
    feeds: int = 0
    messages: int = 0
    blobs: int = 0
    bytes: int = 0
    done: bool = False


class BundleWriter:
    """Writes one bundle."""

    def __init__(
        self, service: "Service", path: Path, friend: Clock, replicated: list[FeedId]
    ) -> None:
        self._service = service
        self._path = path
        self._friend = friend
        graph = service.shell.core.graph
        self._shared = [feed for feed in replicated if graph.value(feed, friend.id) != BLOCK]
        self._blobs: dict[BlobId, None] = {}
        self._report = WriteReport(str(path), friend.id)

    def run(self, *, has_blobs: bool, is_replacing: bool) -> Generator[WriteReport, None, None]:
        """Write the file, yielding progress. Blocks. Raises ApiError, ``StoreError``."""
        with new_file(self._path, is_replacing=is_replacing) as file:
            head = Head(self._friend.id, own_clock(self._service, self._shared))
            steps = write_bundle(file, head, self._pieces(has_blobs=has_blobs))
            with closing(steps):
                for _ in steps:
                    yield self._report
            self._report.bytes = file.tell()
        self._report.done = True
        yield self._report

    def _feeds(self) -> list[FeedId]:
        """Return the feeds that the friend wants or will want, and may have."""
        friend, graph = self._friend, FollowGraph()
        if not friend.feeds:  # without a clock, assume that they follow us unless a contact differs
            graph.add(Contact(friend.id, self._service.keyring.id, FOLLOW, 0))
        for contact in self._service.store.contacts():
            graph.add(contact)
        for target, value in friend.contacts.items():
            graph.add(Contact(friend.id, target, value, sys.maxsize))
        hops = graph.distances(friend.id, friend.hops)
        # The friend may follow us only after receiving the bundle.
        hops.setdefault(self._service.keyring.id, 0)
        return [feed for feed in self._shared if feed in friend.feeds or hops.get(feed, -1) >= 0]

    def _pieces(self, *, has_blobs: bool) -> Iterator[list[bytes] | Blob]:
        for feed in self._feeds():
            yield from self._runs(feed)
        if has_blobs:
            yield from self._read_blobs()

    def _runs(self, feed: FeedId) -> Iterator[list[bytes]]:
        store = self._service.store
        first, last = self._friend.feeds.get(feed, 0) + 1, store.log.audited(feed)
        self._report.feeds += first <= last
        while first <= last:
            run = store.log.run(feed, first, last, limits.RUN_BYTES_MAX)
            has_key = self._service.format.has_key
            if not run or not all(has_key(each.data, msg_key_bytes(each.key)) for each in run):
                raise StoreReadFailed(DAMAGED)
            for stored in run:
                self._blobs |= dict.fromkeys(self._linked(stored))
            first += len(run)
            self._report.messages += len(run)
            yield [stored.data for stored in run]

    def _linked(self, stored: Stored) -> list[BlobId]:
        """Return the blobs of a message, of a private one only if the friend can read it."""
        opened = unseal(self._service.keyring, stored)
        if opened is None:
            return blobs_in(stored.data)
        blobs, friend = blobs_in(opened.content.data), self._friend.id
        if blobs and opened.group is not None:
            return blobs if friend in self._service.groups.memberships.members(opened.group) else []
        return blobs if friend in read_recps(decode_value(opened.content.data).get("recps")) else []

    def _read_blobs(self) -> Iterator[Blob]:
        blobs = self._service.blobs
        for blob in self._blobs | dict.fromkeys(self._friend.blobs):
            if not 0 < (blobs.size(blob) or 0) <= blobs.bytes_max or blobs.mark(blob) == UNSENT:
                continue
            try:
                data = self._service.store.blobs.read(blob)
            except BlobMissing:
                continue
            self._report.blobs += 1
            yield Blob(blob, data)
