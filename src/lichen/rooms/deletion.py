"""Deletes from a pub the feed and the files of a banned id, or one file, and keeps them away.

A deleted feed stays away because the pub blocks it, at any number of hops. So a feed is deleted
only once the ban is published as a block. Files need more, since a pub fetches whatever a member
wants or pushes. They are *refused* (``blob_refusals.py``): a feed's files while the block lasts,
and a single file until the operator wants it again.

A file belongs to a feed if that feed names it anywhere in a message or an article, and no other
stored feed does. A pub cannot read private messages, so their files can only be deleted by id.
"""

import asyncio
from itertools import islice
from typing import NamedTuple

from lichen.feed.marks import feed_mark
from lichen.feed.message import BlobId, FeedId
from lichen.feed.pasted import clean_pasted
from lichen.feed.refs import is_blob_id, is_feed_id
from lichen.node.errors import ApiError
from lichen.node.logs import log
from lichen.node.net.blob_names import INDEXING_S_MAX
from lichen.node.runtime.service import Service
from lichen.node.tasks import finish
from lichen.people.network import BLOCKS
from lichen.rooms import limits
from lichen.rooms.requests import Deleted
from lichen.rooms.reserve import release_reserve_if_needed
from lichen.rooms.server import Server
from lichen.store.blobs import EMPTY_BLOB
from lichen.store.errors import DISK_FULL
from lichen.words import N_, phrase_of


class _Plan(NamedTuple):
    """One deletion. ``feed`` is None for a single file."""

    feed: FeedId | None
    stored_files: list[BlobId]
    absent_files: list[BlobId]
    """Files that are only refused, since the pub does not have them."""
    summary: Deleted


class Deletion:
    """The deletions of one pub. ``preview`` and ``delete`` take a pasted id, and raise ApiError."""

    def __init__(self, pub: Server, service: Service) -> None:
        self._pub = pub
        self._service = service

    def has_messages(self, feed: FeedId) -> bool:
        """Return whether the pub stores messages of a feed."""
        return self._service.store.log.received(feed) > 0

    async def preview(self, pasted_id: str) -> Deleted:
        """Return what ``delete`` would delete now."""
        return (await self._plan(pasted_id)).summary

    async def delete(self, pasted_id: str) -> Deleted:
        """Delete a banned feed with its files, or one file. A repetition does no harm."""
        return await finish(self._delete(pasted_id))

    async def _delete(self, pasted_id: str) -> Deleted:
        async with self._service.lock("pub-deletion"):
            plan = await self._plan(pasted_id)
            if plan.summary.is_empty:
                return plan.summary
            if plan.feed is not None:
                await self._require_block(plan.feed)
            for blob in (*plan.stored_files, *plan.absent_files):
                self._service.blob_refusals.add(blob, while_blocked=plan.feed)
            for blob in plan.stored_files:
                await self._service.blobs.remove(blob)
            # The messages go last: after an interruption, only they tell which files are left.
            if plan.feed is not None:
                await self._service.peer_for("").storage.cut(plan.feed, 1)
        summary = plan.summary
        log.record("deleted", id=summary.id, messages=summary.messages, files=summary.files)
        return summary

    async def _plan(self, pasted_id: str) -> _Plan:
        target = clean_pasted(pasted_id[: limits.LINE_CHARACTERS_MAX])
        if is_feed_id(target):
            return await self._plan_feed(target)
        if is_blob_id(target):
            return await self._plan_file(target)
        raise ApiError(
            "usage",
            N_("This is neither the id of a feed nor that of a file."),
            N_("Copy all of it: from @ to .ed25519, or from & to .sha256, in quotes in a shell."),
        )

    async def _plan_file(self, blob: BlobId) -> _Plan:
        size = self._service.blobs.size(blob)
        # One attempt only: the count decides nothing, and a full disk must not prevent this.
        authors = await self._service.blob_quota.names.authors_by_file(wait_s=0)
        is_deleted = size is None and self._service.blob_refusals.is_permanent(blob)
        summary = Deleted(
            id=blob,
            messages=0,
            message_bytes=0,
            files=0 if size is None else 1,
            file_bytes=size or 0,
            shared_files=0,
            shared_file_ids=[],
            naming_feeds=None if authors is None else len(authors.get(blob, ())),
            # Every peer has the empty file without storing it.
            is_empty=is_deleted or blob == EMPTY_BLOB,
        )
        # Removing a file that is absent does no harm, and it may arrive meanwhile.
        return _Plan(feed=None, stored_files=[blob], absent_files=[], summary=summary)

    async def _plan_feed(self, feed: FeedId) -> _Plan:
        self._require_ban(feed)
        service = self._service
        # Indexing and deleting write to the disk before they free any of it.
        await service.peer_for("").storage.free_space()
        await asyncio.to_thread(release_reserve_if_needed, service.home.directory)
        blobs = service.blobs
        message_bytes = (await service.feed_limit.sizes([feed]))[feed]
        authors = await self._require_authors()
        author = feed_mark(feed)
        named_blobs = [blob for blob in authors if author in authors[blob] and blob != EMPTY_BLOB]
        # A marked file was added or pinned by the operator.
        exclusive = [
            blob for blob in named_blobs if len(authors[blob]) == 1 and not blobs.mark(blob)
        ]
        # Lichen 0.5.0 ignores refusals. What it has fetched again is named by no stored message.
        exclusive += [
            blob
            for blob in service.blob_refusals.of_feed(feed)
            if blob not in authors and not blobs.mark(blob)
        ]
        sizes = {blob: size for blob in exclusive if (size := blobs.size(blob)) is not None}
        absent = islice((blob for blob in exclusive if blob not in sizes), limits.ABSENT_FILES_MAX)
        shared = sorted(
            blob for blob in named_blobs if blob not in sizes and blobs.size(blob) is not None
        )
        summary = Deleted(
            id=feed,
            messages=service.store.log.received(feed),
            message_bytes=message_bytes,
            files=len(sizes),
            file_bytes=sum(sizes.values()),
            shared_files=len(shared),
            shared_file_ids=[*shared[: limits.SHARED_FILES_LISTED_MAX]],
            naming_feeds=None,
            is_empty=not (self.has_messages(feed) or sizes),
        )
        return _Plan(feed, list(sizes), list(absent), summary)

    def _require_ban(self, feed: FeedId) -> None:
        if feed == self._pub.site.id:
            raise ApiError("usage", N_("This is the id of the server itself."))
        if not self._pub.db.members.is_banned(feed):
            message = N_("This id is not banned, so its messages would come back.")
            raise ApiError("refused", message, N_("Ban it first."))

    async def _require_block(self, feed: FeedId) -> None:
        """Have the ban of a feed published. Raises ApiError if the pub would still fetch it."""
        # The ban may be a moment old, or from while the pub was stopped.
        if self._service.context.relation(feed) != BLOCKS:
            await self._pub.catch_up()
        if self._service.context.relation(feed) != BLOCKS:
            message = N_("The pub has not published this ban yet, so the messages would come back.")
            raise ApiError("refused", message, N_("To see why, run: lichen doctor"))
        self._service.peer_for("").storage.refuse_wanted(feed)

    async def _require_authors(self) -> dict[BlobId, set[int]]:
        """Return the ``feed_mark`` of all who name a file, by file. Raises ApiError if unknown."""
        authors = await self._service.blob_quota.names.authors_by_file(INDEXING_S_MAX)
        if authors is not None:
            return authors
        if trouble := self._service.store.trouble:
            message = N_("Cannot write to disk: {reason}.", reason=phrase_of(trouble.reason))
            hint = N_(
                "Deleting a feed needs some free space. Deleting one file by its id does not."
            )
            raise ApiError("failed", message, hint if trouble.reason == DISK_FULL else "")
        message = N_("The pub does not know yet which messages name which files.")
        hint = N_("Try again in a few minutes. If this lasts, run: lichen doctor")
        raise ApiError("refused", message, hint)
