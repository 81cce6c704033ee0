"""Disk usage by feed, removal of feeds, and compaction."""

import asyncio
from contextlib import suppress
from heapq import nlargest

import msgspec

from lichen.feed.message import BlobId, FeedId
from lichen.gossip import events
from lichen.node.errors import ApiError, from_store_error, store_errors
from lichen.node.interface.disk_usage import FeedSize, Space
from lichen.node.interface.replication import held_blobs, report_removed
from lichen.node.net.blob_quota import linked_only_by
from lichen.node.private.memberships import Memberships
from lichen.node.private.saved_groups import SavedGroup
from lichen.node.runtime.context import Context
from lichen.node.runtime.feed_limit import FeedLimit, Tie
from lichen.node.tasks import wait_at_most
from lichen.people.network import BLOCKS
from lichen.store.compaction import disk_bytes
from lichen.store.errors import StoreWriteFailed
from lichen.words import N_

__all__ = ["FeedSize", "Removal", "Space", "Storage"]

FOLD_S_MAX = 10.0
"""How long a preview waits for the views before it is marked as incomplete."""
COMPACT_SHARE = 0.05
"""A removal compacts if this share of the log is unused: compaction rewrites the whole file."""


class Removal(msgspec.Struct, frozen=True, rename="camel"):
    """What removing a feed affects; there may be more unless ``is_complete``."""

    feed: FeedSize
    files: int
    file_bytes: int
    affected: list[Tie]
    is_complete: bool


class Storage:
    """The disk usage of feeds and their removal, as ``peer.storage``."""

    __slots__ = ("_context", "_memberships", "limit")

    def __init__(self, context: Context, limit: FeedLimit, memberships: Memberships) -> None:
        self._context = context
        self._memberships = memberships
        self.limit = limit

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
        return self._described(dict(nlargest(count, sizes.items(), key=lambda each: each[::-1])))

    async def preview(self, feed: FeedId) -> Removal:
        """Return what ``remove`` would delete, and which ties would then lack messages."""
        is_complete = await self._is_folded()
        (size,) = self._described(await self.limit.sizes([feed]))
        files = await self._files_of(feed) if is_complete else {}
        ties = await self.limit.ties_of(feed)
        return Removal(size, len(files), sum(files.values()), ties, is_complete)

    async def remove(self, feed: FeedId) -> Space:
        """Delete a feed that is blocked or not replicated, and the files that only it links."""
        self.refuse_wanted(feed)
        # With links missing, a file that others need could be deleted. Leave it to the quota then.
        files = await self._files_of(feed) if await self._is_folded() else {}
        for blob in files:
            await self._context.shell.blobs.remove(blob)
        return await self.cut(feed, 1)

    def refuse_wanted(self, feed: FeedId) -> None:
        """Raise ApiError if a feed is replicated, unless only circles keep a blocked one."""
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
        report_removed(self._context, feed)
        store = self._context.store
        before = self.disk_bytes()
        size = await asyncio.to_thread(store.log.size, feed, sequence, store.log.received(feed))
        try:
            await self._save_groups(feed)
            await asyncio.wrap_future(store.register.delete(feed, sequence))
        except StoreWriteFailed as error:
            converted = from_store_error(error.given_up())
            words = N_("The messages could not be removed: {reason}.", reason=error.reason)
            raise ApiError(converted.slug, words, converted.hint) from error
        self._context.hub.log_grew()  # refresh open pages
        await self.limit.check()
        total, unused = store.log.file_bytes()
        if max(size, unused) >= COMPACT_SHARE * total:
            with suppress(ApiError):  # the feed is gone anyway; the result shows unused space
                await self.compact()
        return Space(before, self.disk_bytes(), self.unused_bytes())

    async def compact(self) -> Space:
        """Return unused space to the file system. Raises ApiError."""
        before = self.disk_bytes()
        with store_errors():
            await asyncio.wrap_future(self._context.store.compact())
        return Space(before, self.disk_bytes(), self.unused_bytes())

    async def _save_groups(self, feed: FeedId) -> None:
        """Save the members of a feed's groups, and the names of those that it has created."""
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

    async def _is_folded(self) -> bool:
        store = self._context.store
        names = [each.name for each in store.views.progress()]
        return await wait_at_most(FOLD_S_MAX, asyncio.wrap_future(store.wait_folded(*names)))

    def _described(self, sizes: dict[FeedId, int]) -> list[FeedSize]:
        context = self._context
        limited = set(self.limit.feeds())
        return [
            FeedSize(
                feed,
                context.store.log.received(feed),
                size,
                feed in limited,
                context.relation(feed) == BLOCKS,
            )
            for feed, size in sizes.items()
        ]

    async def _files_of(self, feed: FeedId) -> dict[BlobId, int]:
        """Return the sizes of the files that only this feed links, and that are not protected."""
        context = self._context
        store = self._context.store
        held = held_blobs(context)
        sizes = {
            blob: size
            for blob, (size, _) in (await asyncio.to_thread(store.blobs.arrivals)).items()
            if blob not in held and context.shell.blobs.mark(blob) is None
        }
        blobs = await asyncio.to_thread(linked_only_by, context, feed, sizes)
        return {blob: sizes[blob] for blob in blobs}
