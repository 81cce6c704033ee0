"""Finds out which files the messages and drafts of a peer name, for hosts and for deletions.

A view that lags gives no answer, and an answer says whether keys are missing. So a file never seems
unnamed only because its message cannot be read at the moment.
"""

import asyncio
from collections import defaultdict
from collections.abc import Iterable, Iterator
from concurrent.futures import Future
from contextlib import suppress
from time import monotonic

import msgspec
import orjson

from lichen.feed.boxes.groups import GroupId
from lichen.feed.marks import feed_mark
from lichen.feed.message import BlobId
from lichen.feed.refs import blobs_in
from lichen.node.errors import store_errors
from lichen.node.private.boxes import decrypt
from lichen.node.private.memberships import Memberships
from lichen.node.runtime import limits
from lichen.node.runtime.context import Context
from lichen.node.tasks import wait_at_most
from lichen.store.errors import BlobMissing, StoreError
from lichen.store.views.file_names import FileName, FileNamesView
from lichen.store.views.private import BOXED_MARK, ENVELOPE_MARK, PRIVATE_FILE
from lichen.store.views.queries import Views

INDEXING_S_MAX = 60.0
"""How long a deletion waits to learn which messages name which files."""
_VIEWS = (FileNamesView(is_private=False), FileNamesView(is_private=True))
_NAMES = tuple(name for view in _VIEWS for name in (view.name, view.revisions))
_RETRY_S = 0.2


class Naming(msgspec.Struct, frozen=True):
    """What the messages and drafts of one peer say about files."""

    current: list[FileName]
    """The files that messages name, once for each message."""
    withdrawn: list[FileName]
    """The files that a message named before it was deleted or edited. Another may name them."""
    drafted: set[BlobId]
    is_complete: bool
    """False if messages or keys are missing, so that further files may be named."""


class BlobNames:
    """Reads the ``Naming`` of one peer."""

    def __init__(self, context: Context, memberships: Memberships) -> None:
        self._context = context
        self._memberships = memberships
        self._readable = 0
        """The sequence up to which the own messages to groups can be decrypted."""

    def add_views(self) -> list[Future[None]]:
        """Begin to index the names of files, unless that has begun."""
        return [self._context.store.add_view(view, view.file) for view in _VIEWS]

    async def read(self) -> Naming | None:
        """Return what names which file, or None while the views lag or cannot be read."""
        store = self._context.store
        try:
            for adding in self.add_views():
                await asyncio.wrap_future(adding)
            await self._memberships.folded()
            last_no = store.log.last_no
            folded = asyncio.wrap_future(store.wait_folded(*_NAMES))
            if not await wait_at_most(limits.FOLD_S_MAX, folded):
                return None
            return await asyncio.to_thread(self._read, last_no)
        except StoreError:
            return None

    async def authors_by_file(self, wait_s: float) -> dict[BlobId, set[int]] | None:
        """Return the ``feed_mark`` of all who name a file, in a message or an article, by file.

        The first call indexes the whole log. Returns None if that takes longer than ``wait_s``, or
        if the store cannot write. Raises ApiError.
        """
        store = self._context.store
        if PRIVATE_FILE not in store.extra_views:  # a read-only store
            return None
        gives_up_at = monotonic() + wait_s
        while (naming := await self.read()) is None:
            if monotonic() >= gives_up_at or store.trouble is not None:
                return None
            await asyncio.sleep(_RETRY_S)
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
                for blob in blobs_in(self._context.store.blobs.read(article)):
                    authors[blob] |= article_authors
        return dict(authors)

    def _read(self, last_no: int) -> Naming | None:
        joined = self._memberships.joined()
        rewinds = self._rewinds(last_no)
        if rewinds is None or not all(map(self._memberships.has_tried_keys, joined)):
            return None
        names = [name for view in _VIEWS for name in view.read(self._tables(view))]
        names += list(self._in_articles(names))
        if self._rewinds(last_no) != rewinds:
            return None
        return Naming(
            current=[name for name in names if name.is_current],
            withdrawn=[name for name in names if not name.is_current],
            drafted=self._drafted(),
            is_complete=self._has_newest_keys(joined) and self._has_own_messages(),
        )

    def _tables(self, view: FileNamesView) -> Views:
        store = self._context.store
        return store.extra_views[PRIVATE_FILE] if view.is_private else store.views

    def _rewinds(self, last_no: int) -> list[int] | None:
        """Return how often each view has started over, or None unless all cover the log."""
        views = [(self._tables(e), name) for e in _VIEWS for name in (e.name, e.revisions)]
        if not all(tables.shows(name, last_no) for tables, name in views):
            return None
        return [tables.rewinds(name) for tables, name in views]

    def _in_articles(self, names: Iterable[FileName]) -> Iterator[FileName]:
        """Yield the files in the texts of own articles, whose messages may not list them all."""
        own = {feed_mark(feed) for feed in self._context.keyring.own_ids}
        for name in names:
            if name.is_article and name.author in own:
                with suppress(BlobMissing):
                    for blob in blobs_in(self._context.store.blobs.read(name.blob)):
                        yield name._replace(blob=blob, is_article=False)

    def _drafted(self) -> set[BlobId]:
        plain = [draft.text for draft in self._context.store.local.drafts.all().values()]
        private = [draft.value for draft in self._memberships.private.drafts.all()]
        return set(blobs_in(orjson.dumps([plain, private])))

    def _has_newest_keys(self, groups: Iterable[GroupId]) -> bool:
        memberships = self._memberships
        return all(
            key in memberships.later_keys(group) or memberships.is_left(group)
            for group in groups
            for key in memberships.access.restrictions(group).keys[-1:]
        )

    def _has_own_messages(self) -> bool:
        """Return whether the own feed is whole and readable. Only new messages are decrypted."""
        context = self._context
        own = context.keyring.id
        last = context.store.log.received(own)
        while run := context.store.log.run(own, self._readable + 1, last, limits.RUN_BYTES_MAX):
            for stored in run:
                is_envelope = BOXED_MARK in stored.data and ENVELOPE_MARK in stored.data
                if is_envelope and decrypt(context.keyring, stored) is None:
                    return False
                self._readable = stored.sequence
        return not context.shell.is_guarded
