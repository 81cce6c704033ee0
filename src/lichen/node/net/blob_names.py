"""Finds out which files the messages and drafts of a peer name, for hosts and for deletions.

A message *names* a file (a blob) if its content has the file's id anywhere. A host, which runs the
peers of its members, uses this to decide which files to keep, and a member's peer to decide which
uploads still count (``blob_uploads.py``). The deletion of a feed uses it to spare the files that
other feeds name.

The answer comes from two *views* (tables that are built, or *folded*, from the log), one of public
and one of private messages. They are added on demand, so other peers do not pay for them.

A file must not seem unnamed only because its message cannot be read at the moment. So a view that
lags gives no answer, and an answer says whether messages or keys are missing.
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
_VIEW_NAMES = tuple(name for view in _VIEWS for name in (view.name, view.revisions))
"""The views that must be up to date: those of file names, and those of edits and deletions."""
_RETRY_S = 0.2


class Naming(msgspec.Struct, frozen=True):
    """What the messages and drafts of one peer say about files."""

    current: list[FileName]
    """The files that messages name, once for each message."""
    withdrawn: list[FileName]
    """The files that a message named before it was deleted or edited. Another may name them."""
    drafted: set[BlobId]
    """The files in the owner's public and private drafts."""
    is_complete: bool
    """False if messages or keys are missing, so that further files may be named."""


class BlobNames:
    """Reads the ``Naming`` of one peer."""

    def __init__(self, context: Context, memberships: Memberships) -> None:
        self._context = context
        self._memberships = memberships
        self._readable = 0
        """The sequence up to which the own messages to groups are known to be decryptable."""

    def add_views(self) -> list[Future[None]]:
        """Add both views unless they exist, which begins to index; return a future for each."""
        return [self._context.store.add_view(view, view.file) for view in _VIEWS]

    async def read(self) -> Naming | None:
        """Return what names which file, or None while the views lag or cannot be read."""
        store = self._context.store
        try:
            for adding in self.add_views():
                await asyncio.wrap_future(adding)
            await self._memberships.folded()
            last_no = store.log.last_no
            folded = asyncio.wrap_future(store.wait_folded(*_VIEW_NAMES))
            if not await wait_at_most(limits.FOLD_S_MAX, folded):
                return None
            return await asyncio.to_thread(self._read, last_no)
        except StoreError:
            return None

    async def authors_by_file(self, wait_s: float) -> dict[BlobId, set[int]] | None:
        """Return, for each file, the authors who name it in a message or in an article's text.

        An author is given by ``feed_mark``, the short integer that views store instead of a feed's
        id.

        The first call indexes the whole log. Returns None if that takes longer than ``wait_s``, or
        if the store cannot write. With 0 it makes one attempt. Raises ApiError.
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
        """Group the authors by file. An article's text is itself a file, which can name others."""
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
        """Read the views, in a thread. Return None unless they cover the log up to ``last_no``."""
        joined_groups = self._memberships.joined()
        rewinds = self._rewind_counts(last_no)
        # A group's key that has not been tried yet may open old messages that name further files.
        if rewinds is None or not all(map(self._memberships.has_tried_keys, joined_groups)):
            return None
        names = [name for view in _VIEWS for name in view.read(self._tables(view))]
        names += list(self._names_in_own_articles(names))
        # A view that went back while it was read may have given only some of its rows.
        if self._rewind_counts(last_no) != rewinds:
            return None
        return Naming(
            current=[name for name in names if name.is_current],
            withdrawn=[name for name in names if not name.is_current],
            drafted=self._blobs_in_drafts(),
            is_complete=self._has_newest_keys(joined_groups) and self._can_read_own_feed(),
        )

    def _tables(self, view: FileNamesView) -> Views:
        store = self._context.store
        return store.extra_views[PRIVATE_FILE] if view.is_private else store.views

    def _rewind_counts(self, last_no: int) -> list[int] | None:
        """Return how often each view has gone back to fold older messages again.

        Return None unless every view covers the log up to the position ``last_no``.
        """
        views = [
            (self._tables(view), name) for view in _VIEWS for name in (view.name, view.revisions)
        ]
        if not all(tables.shows(name, last_no) for tables, name in views):
            return None
        return [tables.rewinds(name) for tables, name in views]

    def _names_in_own_articles(self, names: Iterable[FileName]) -> Iterator[FileName]:
        """Yield the files in the texts of own articles, whose messages may not list them all."""
        own_marks = {feed_mark(feed) for feed in self._context.keyring.own_ids}
        for name in names:
            if name.is_article and name.author in own_marks:
                with suppress(BlobMissing):
                    for blob in blobs_in(self._context.store.blobs.read(name.blob)):
                        yield name._replace(blob=blob, is_article=False)

    def _blobs_in_drafts(self) -> set[BlobId]:
        plain = [draft.text for draft in self._context.store.local.drafts.all().values()]
        private = [draft.value for draft in self._memberships.private.drafts.all()]
        return set(blobs_in(orjson.dumps([plain, private])))

    def _has_newest_keys(self, group_ids: Iterable[GroupId]) -> bool:
        """Return whether the owner has the latest key of each group that they have not left."""
        memberships = self._memberships
        return all(
            key_hash in memberships.later_keys(group_id) or memberships.is_left(group_id)
            for group_id in group_ids
            for key_hash in memberships.access.restrictions(group_id).keys[-1:]
        )

    def _can_read_own_feed(self) -> bool:
        """Return whether the own feed is whole, and its messages to groups can be decrypted.

        Messages that an earlier call could decrypt are not tried again.
        """
        context = self._context
        own_id = context.keyring.id
        last_sequence = context.store.log.received(own_id)
        while run := context.store.log.run(
            own_id, self._readable + 1, last_sequence, limits.RUN_BYTES_MAX
        ):
            for stored in run:
                # An envelope is content in the format ``.box2``, which groups use.
                is_envelope = BOXED_MARK in stored.data and ENVELOPE_MARK in stored.data
                if is_envelope and decrypt(context.keyring, stored) is None:
                    return False
                self._readable = stored.sequence
        # The guard is up while own messages may be missing, as after a restore.
        return not context.shell.is_guarded
