"""Disk usage by feed, removal of feeds, and compaction, as ``peer.storage``.

The *log* is the SQLite file with all stored messages, *views* are the tables built from it, and a
*blob* is a file that messages name. Deleting messages only frees pages inside the log. *Compaction*
rewrites it, and so gives the space back.

A feed can be removed only if it would not simply be fetched again: the peer does not replicate it,
or the owner blocks it. A *tie* is something that depends on a feed's messages, such as an account,
a group or a repository. ``preview`` lists the ties, so that the owner can be warned first.
"""

import asyncio
import shutil
from contextlib import suppress
from heapq import nlargest

import msgspec

from lichen.feed.marks import feed_mark
from lichen.feed.message import BlobId, FeedId
from lichen.gossip import events
from lichen.node.errors import ApiError, from_store_error, store_errors
from lichen.node.interface.disk_usage import FeedSize, Space
from lichen.node.interface.replication import report_removed
from lichen.node.net.blob_names import INDEXING_S_MAX
from lichen.node.net.blob_quota import BlobQuota
from lichen.node.private.memberships import Memberships
from lichen.node.private.saved_groups import SavedGroup
from lichen.node.runtime.context import Context
from lichen.node.runtime.feed_limit import FeedLimit, Tie
from lichen.node.tasks import wait_at_most
from lichen.people.network import BLOCKS
from lichen.store.blobs import EMPTY_BLOB
from lichen.store.compaction import disk_bytes
from lichen.store.errors import StoreError, StoreWriteFailed
from lichen.store.schema import CHECKPOINT_BYTES
from lichen.words import N_

__all__ = ["FeedSize", "Removal", "Space", "Storage"]

FOLD_S_MAX = 10.0
"""How long a preview waits for the views before it is marked as incomplete."""
COMPACT_SHARE = 0.05
"""A removal compacts if this share of the log is unused: compaction rewrites the whole file."""
ALWAYS_COMPACT_BYTES_MAX = 100 << 20
"""Up to this size of log and views, every removal compacts. Only that is sure to leave no scraps of
the messages: SQLite leaves copies behind when it moves rows, and views have free pages."""


class Removal(msgspec.Struct, frozen=True, rename="camel"):
    """What removing a feed affects."""

    feed: FeedSize
    files: int
    """The number of files that would be deleted with the feed."""
    file_bytes: int
    affected: list[Tie]
    """What would lack messages without the feed."""
    is_complete: bool
    """False if the indexes were not ready in time: no files are counted, and ties may be missed."""


class Storage:
    """The disk usage of feeds and their removal, as ``peer.storage``."""

    __slots__ = ("_blob_quota", "_context", "_memberships", "limit")

    def __init__(
        self, context: Context, limit: FeedLimit, memberships: Memberships, blob_quota: BlobQuota
    ) -> None:
        self._blob_quota = blob_quota
        self._context = context
        self._memberships = memberships
        self.limit = limit
        """The size limit per feed, which also measures feeds and finds their ties."""

    def disk_bytes(self) -> int:
        """Return the size of log and views on disk."""
        return disk_bytes(self._context.home.directory)

    def unused_bytes(self) -> int:
        """Return the size of the free pages of the log."""
        return self._context.store.log.file_bytes()[1]

    async def largest(self, count: int) -> list[FeedSize]:
        """Return the largest feeds. The first call of a run reads the whole log."""
        sizes = await self.limit.sizes(self._context.store.log.clock())
        await self.limit.check(is_thorough=True)
        largest = nlargest(count, sizes.items(), key=lambda pair: pair[::-1])  # by size, then id
        return self._feed_sizes(dict(largest))

    async def preview(self, feed: FeedId) -> Removal:
        """Return what ``remove`` would delete, and which ties would then lack messages."""
        await self.free_space()
        is_complete = await self._wait_for_views()
        (size,) = self._feed_sizes(await self.limit.sizes([feed]))
        files = await self._files_only_of(feed, FOLD_S_MAX) if is_complete else None
        ties = await self.limit.ties_of(feed)
        if files is None:
            return Removal(size, 0, 0, ties, is_complete=False)
        return Removal(size, len(files), sum(files.values()), ties, is_complete)

    async def remove(self, feed: FeedId) -> Space:
        """Delete a feed that is blocked or not replicated, and the files that only it names.

        Raises ApiError like ``refuse_wanted``.
        """
        self.refuse_wanted(feed)
        await self.free_space()
        # If the index of which feed names which file is incomplete, a file that others need could
        # be deleted. So all files stay then, until the quota of blobs evicts them.
        for blob in await self._files_only_of(feed, INDEXING_S_MAX) or ():
            await self._context.shell.blobs.remove(blob)
        return await self.cut(feed, 1)

    async def free_space(self) -> None:
        """On a nearly full disk, give back spare space, for the writes that precede a removal."""
        store = self._context.store
        with suppress(OSError, StoreError):  # those writes explain a disk that fails
            if shutil.disk_usage(store.directory).free < CHECKPOINT_BYTES:
                await asyncio.wrap_future(store.empty_write_ahead_logs())

    def refuse_wanted(self, feed: FeedId) -> None:
        """Raise ApiError if a feed would be fetched again, or a hosted member needs it.

        A blocked feed that is fetched only for the owner's circles passes, since ``cut`` ends that.
        """
        context = self._context
        context.shell.deliver(events.HopsChanged(context.hops_max))  # apply a recent block
        if feed in context.shell.core.hosting.carried:
            raise ApiError("refused", N_("Somebody whom you host needs these messages."))
        if feed in context.shell.core.wanted() and context.relation(feed) != BLOCKS:
            raise ApiError("refused", N_("Peers would send this feed again. Block it first."))

    async def cut(self, feed: FeedId, sequence: int) -> Space:
        """Delete a feed's messages from a sequence on, and compact if worthwhile and possible.

        A blocked feed is not fetched again until it is unblocked, even if a circle needs it.
        """
        # First, so that a blocked feed is not fetched again while it is being deleted.
        report_removed(self._context, feed)
        store = self._context.store
        bytes_before = self.disk_bytes()
        deleted_bytes = await asyncio.to_thread(
            store.log.size, feed, sequence, store.log.received(feed)
        )
        try:
            await self._save_groups(feed)
            await asyncio.wrap_future(store.register.delete(feed, sequence))
        except StoreWriteFailed as error:
            converted = from_store_error(error.given_up())
            message = N_("The messages could not be removed: {reason}.", reason=error.reason)
            raise ApiError(converted.slug, message, converted.hint) from error
        self._context.hub.log_grew()  # refresh open pages
        await self.limit.check()
        log_bytes, unused_bytes = store.log.file_bytes()
        is_worthwhile = max(deleted_bytes, unused_bytes) >= COMPACT_SHARE * log_bytes
        is_cheap = bytes_before <= ALWAYS_COMPACT_BYTES_MAX
        # Without compaction, at least the write-ahead logs must not keep the deleted text.
        tidy_up = store.compact if is_worthwhile or is_cheap else store.empty_write_ahead_logs
        with suppress(StoreError):  # the feed is gone anyway; the result shows unused space
            await asyncio.wrap_future(tidy_up())
        return Space(bytes_before, self.disk_bytes(), self.unused_bytes())

    async def compact(self) -> Space:
        """Return unused space to the file system. Raises ApiError."""
        bytes_before = self.disk_bytes()
        with store_errors():
            await asyncio.wrap_future(self._context.store.compact())
        return Space(bytes_before, self.disk_bytes(), self.unused_bytes())

    async def _save_groups(self, feed: FeedId) -> None:
        """Save the members of a feed's groups, and the names of those that it has created.

        The messages that are about to be deleted may be the only ones that say so.
        """
        memberships = self._memberships
        groups = dict[str, SavedGroup]()
        joined = await asyncio.to_thread(memberships.joined)
        names = {tie.group: tie.name for tie in await self.limit.ties_of(feed)} if joined else {}
        for group, membership in joined.items():
            if feed in (people := await asyncio.to_thread(memberships.people, group)):
                name = names.get(group) if feed == membership.creator else None
                groups[group] = SavedGroup(name or memberships.saved.get(group).name, people)
        if groups:
            await memberships.saved.update(groups)

    async def _wait_for_views(self) -> bool:
        """Wait until all public views have the whole log, and return False after ``FOLD_S_MAX``."""
        store = self._context.store
        names = [view.name for view in store.views.progress()]
        return await wait_at_most(FOLD_S_MAX, asyncio.wrap_future(store.wait_folded(*names)))

    def _feed_sizes(self, sizes: dict[FeedId, int]) -> list[FeedSize]:
        context = self._context
        limited = set(self.limit.feeds())
        return [
            FeedSize(
                id=feed,
                messages=context.store.log.received(feed),
                size=size,
                is_limited=feed in limited,
                is_blocked=context.relation(feed) == BLOCKS,
            )
            for feed, size in sizes.items()
        ]

    async def _files_only_of(self, feed: FeedId, wait_s: float) -> dict[BlobId, int] | None:
        """Return the sizes of the stored files that only this feed names, and that have no mark.

        Returns None if the index of who names which file is not complete within ``wait_s``. A file
        has a mark if the owner has added or pinned it. An app's hold protects only from eviction:
        the mirror holds a file just because this feed names it.
        """
        authors = await self._blob_quota.names.authors_by_file(wait_s)
        if authors is None:
            return None
        blobs = self._context.shell.blobs
        only_author = {feed_mark(feed)}  # that index has a short number in place of each id
        return {
            blob: size
            for blob in authors
            if authors[blob] == only_author and blobs.mark(blob) is None
            if blob != EMPTY_BLOB and (size := blobs.size(blob)) is not None
        }
