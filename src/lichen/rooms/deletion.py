"""Deletes from a pub the feed and the files of a banned id, or one file, and keeps them away.

A deleted feed stays away because the pub blocks it, at any number of hops. So a feed is deleted
only once the ban is published as a block. Files need more, since a pub fetches whatever a member
wants or pushes. They are *refused* (``blob_refusals.py``): a feed's files while the block lasts,
and a single file for good.

A file belongs to a feed if that feed names it anywhere in a message or an article, and no other
stored feed does. A pub cannot read private messages, so their files can only be deleted by id.
"""

import asyncio
from collections import defaultdict
from contextlib import suppress
from itertools import islice
from time import monotonic
from typing import NamedTuple

from lichen.feed.marks import feed_mark
from lichen.feed.message import BlobId, FeedId
from lichen.feed.pasted import clean_pasted
from lichen.feed.refs import blobs_in, is_blob_id, is_feed_id
from lichen.node.errors import ApiError, store_errors
from lichen.node.logs import log
from lichen.node.net.blob_names import Naming
from lichen.node.runtime.service import Service
from lichen.node.values import finish
from lichen.people.network import BLOCKS
from lichen.rooms import limits
from lichen.rooms.requests import Deleted
from lichen.rooms.server import Server
from lichen.store.blobs import EMPTY_BLOB
from lichen.store.errors import BlobMissing
from lichen.words import N_


class _Plan(NamedTuple):
    """One deletion. ``feed`` is None for a single file."""

    feed: FeedId | None
    stored_files: list[BlobId]
    absent_files: list[BlobId]
    """Files that are only refused, since the pub does not have them."""
    summary: Deleted


class Deletion:
    """The deletions of one pub. Both methods take a pasted id, and raise ApiError."""

    def __init__(self, pub: Server, service: Service) -> None:
        self._pub = pub
        self._service = service

    async def preview(self, pasted_id: str) -> Deleted:
        """Return what ``delete`` would delete now."""
        return (await self._plan(pasted_id)).summary

    async def delete(self, pasted_id: str) -> Deleted:
        """Delete a banned feed with its files, or one file. A repetition does no harm."""
        return await finish(self._delete(pasted_id))

    async def _delete(self, pasted_id: str) -> Deleted:
        async with self._service.lock("pub-deletion"):
            plan = await self._plan(pasted_id)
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
        if is_blob_id(target) and target != EMPTY_BLOB:
            return await self._plan_file(target)
        raise ApiError(
            "usage",
            N_("This is neither the id of a feed nor that of a file."),
            N_("Copy all of it: from @ to .ed25519, or from & to .sha256, in quotes in a shell."),
        )

    async def _plan_file(self, blob: BlobId) -> _Plan:
        size = self._service.blobs.size(blob)
        # One attempt only: the count decides nothing, and a full disk must not prevent this.
        naming = await self._service.blob_quota.names.read()
        authors = None if naming is None else await self._authors_by_file(naming)
        summary = Deleted(
            id=blob,
            messages=0,
            message_bytes=0,
            files=0 if size is None else 1,
            file_bytes=size or 0,
            shared_files=0,
            naming_feeds=None if authors is None else len(authors.get(blob, ())),
        )
        # Removing a file that is absent does no harm, and it may arrive meanwhile.
        return _Plan(feed=None, stored_files=[blob], absent_files=[], summary=summary)

    async def _plan_feed(self, feed: FeedId) -> _Plan:
        self._require_ban(feed)
        service = self._service
        blobs = service.blobs
        message_bytes = (await service.feed_limit.sizes([feed]))[feed]
        authors = await self._authors_by_file(await self._wait_for_naming())
        author = feed_mark(feed)
        named = [blob for blob in authors if author in authors[blob] and blob != EMPTY_BLOB]
        # A marked file was added or pinned by the operator.
        exclusive = [blob for blob in named if len(authors[blob]) == 1 and not blobs.mark(blob)]
        sizes = {blob: size for blob in exclusive if (size := blobs.size(blob)) is not None}
        absent = islice((blob for blob in exclusive if blob not in sizes), limits.ABSENT_FILES_MAX)
        summary = Deleted(
            id=feed,
            messages=service.store.log.received(feed),
            message_bytes=message_bytes,
            files=len(sizes),
            file_bytes=sum(sizes.values()),
            shared_files=sum(blobs.size(blob) is not None for blob in named) - len(sizes),
            naming_feeds=None,
        )
        return _Plan(feed, list(sizes), list(absent), summary)

    def _require_ban(self, feed: FeedId) -> None:
        if feed == self._pub.site.id:
            raise ApiError("usage", N_("This is the id of the server itself."))
        if not self._pub.db.members.is_banned(feed):
            words = N_("This id is not banned, so its messages would come back.")
            raise ApiError("refused", words, N_("Ban it first."))

    async def _require_block(self, feed: FeedId) -> None:
        """Have the ban of a feed published. Raises ApiError if the pub would still fetch it."""
        # The ban may be a moment old, or from while the pub was stopped.
        if self._service.context.relation(feed) != BLOCKS:
            await self._pub.catch_up()
        if self._service.context.relation(feed) != BLOCKS:
            words = N_("The pub has not published this ban yet, so the messages would come back.")
            raise ApiError("refused", words, N_("To see why, run: lichen doctor"))
        self._service.peer_for("").storage.refuse_wanted(feed)

    async def _wait_for_naming(self) -> Naming:
        """Return which messages name which files. The first call indexes the whole log."""
        gives_up_at = monotonic() + limits.INDEXING_S_MAX
        while (naming := await self._service.blob_quota.names.read()) is None:
            if monotonic() >= gives_up_at or self._service.store.trouble is not None:
                words = N_("The pub does not know yet which messages name which files.")
                hint = N_("Try again in a few minutes. If this lasts, run: lichen doctor")
                raise ApiError("refused", words, hint)
            await asyncio.sleep(limits.TICK_S)
        return naming

    async def _authors_by_file(self, naming: Naming) -> dict[BlobId, set[int]]:
        """Return the ``feed_mark`` of everybody who names a file, for each named file."""
        with store_errors():
            return await asyncio.to_thread(self._collect_authors, naming)

    def _collect_authors(self, naming: Naming) -> dict[BlobId, set[int]]:
        authors: dict[BlobId, set[int]] = defaultdict(set)
        articles: dict[BlobId, set[int]] = defaultdict(set)
        # Programs that ignore edits still show a withdrawn file, so its name counts too.
        for name in (*naming.current, *naming.withdrawn):
            authors[name.blob].add(name.author)
            if name.is_article:
                articles[name.blob].add(name.author)
        for article, article_authors in articles.items():
            with suppress(BlobMissing):
                for blob in blobs_in(self._service.store.blobs.read(article)):
                    authors[blob] |= article_authors
        return dict(authors)
