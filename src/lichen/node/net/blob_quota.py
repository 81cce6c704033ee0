"""The disk quota for blobs (files), and their *eviction*, or deletion, when it is exceeded.

``classify_blobs`` gives each blob a ``Kind``, from the messages that link it and from its mark (see
``PeerBlobs.mark``). Never evicted are pinned blobs, those added here, and those that own messages
link. Nor are the files of a private message if the owner wrote it, follows its author, or has
opened the file. Of the rest, those of the people farthest away in the follow graph go first.

A *host* runs the peers of *hosted members*, and both have further rules. A member keeps only their
uploads, until these are *released* because no message or draft names them (``blob_uploads.py``).
All their other blobs are a cache of a fixed size. A host also keeps what its members' messages
name. Before an eviction, a *review* brings these marks and releases up to date.

Nothing is evicted while it is unknown which messages link which blobs: that is, while the views
(the indexes of the log) lag, or a review fails. ``Service`` has one ``BlobQuota``.
"""

import asyncio
import time
from collections.abc import Awaitable, Callable, Iterable, Iterator, Sequence
from functools import cached_property
from typing import TYPE_CHECKING, Literal

import msgspec
import orjson

from lichen.feed.marks import link_mark
from lichen.feed.message import FeedId
from lichen.gossip.exchange.quotas import HeldBlob, choose_evicted
from lichen.gossip.exchange.replication import FOLLOW
from lichen.node.interface.replication import held_blobs
from lichen.node.later import later
from lichen.node.net.blobs import ADDED, HOSTED, PINNED, SENT, SORTED, UNSENT
from lichen.node.private.memberships import Memberships
from lichen.node.runtime import limits
from lichen.node.runtime.context import Context
from lichen.node.runtime.declared_settings import BLOB_QUOTA
from lichen.node.runtime.loops import Loops
from lichen.node.runtime.quota import uploaded_bytes
from lichen.node.tasks import wait_at_most
from lichen.store.views.private import PRIVATE_FILE, PrivateFilesView
from lichen.words import N_
from lichen.words.words import DAY_S

if TYPE_CHECKING:
    from lichen.node.net.blob_names import BlobNames, Naming
    from lichen.node.net.blob_uploads import review_uploads
else:  # only hosts and their members need them
    BlobNames = later("lichen.node.net.blob_names:BlobNames")
    review_uploads = later("lichen.node.net.blob_uploads:review_uploads")

# The range within which the user can set the quota.
QUOTA_BYTES_MIN = 100_000_000
QUOTA_BYTES_MAX = 10**13
FREED_SHARE = 0.05
"""The share of the quota that an eviction frees beyond the excess, so that evictions are rare."""
OTHERS_SHARE = 0.1
"""The share of the quota that is always available for the files of others."""
LINKS_SEARCHED_MAX = 20
"""How many of the first public messages that link a blob are searched for the nearest author."""
UNSENT_S_MAX = 90 * DAY_S
"""After this time, a file whose message was never published can be evicted."""
_QUERY_SIZE = 500
"""How many links or messages one query asks for."""

Kind = Literal["own", "pinned", "private", "followed", "near", "others"]
"""Why a blob is stored.

- ``own``: it was added here, or an own public message links it.
- ``pinned``: the user pinned it, an app holds it, or a host keeps it for its members.
- ``private``: a file of a private message that is protected as described above.
- ``followed``, ``near``: the nearest author who links it is one hop away at most, or farther.
- ``others``: nobody in the follow graph links it.
"""
KINDS: tuple[Kind, ...] = ("own", "pinned", "private", "followed", "near", "others")
PROTECTED: frozenset[Kind] = frozenset({"own", "pinned", "private"})
"""The kinds that are never evicted."""


class BlobUse(msgspec.Struct, frozen=True):
    """A stored blob, the reason why it is stored, and the data for choosing what to evict."""

    kind: Kind
    held: HeldBlob


def quota_of(context: Context) -> int:
    """Return how many bytes blobs may take.

    A hosted member has room for all their uploads and a cache. The uploads have a limit of their
    own, in ``runtime/quota.py``.
    """
    if context.settings.hosted:
        return uploaded_bytes(context) + limits.CACHED_BLOB_BYTES_MAX
    return BLOB_QUOTA.read(context.store.local)


async def _wait_until_indexed(context: Context) -> bool:
    """Wait briefly for the views to cover the whole log; return whether they do."""
    private_views = [PrivateFilesView.name] if context.store.extra_views else []
    for name in ["index", *private_views]:
        folded = asyncio.wrap_future(context.store.wait_folded(name))
        if not await wait_at_most(limits.FOLD_S_MAX, folded):
            return False
    return True


class BlobQuota:
    """Evicts blobs when they exceed the quota: on request, and after ``watch`` as they arrive."""

    def __init__(self, context: Context, memberships: Memberships) -> None:
        self._context = context
        self._memberships = memberships
        self.review_hosted: Callable[[], Awaitable[bool]] | None = None
        """On a host: marks the files that it keeps, and returns whether it knows them all.

        It is None while hosting does not run. A host then evicts nothing.
        """
        self._loops = Loops(context.loops)
        self._is_watching = False
        self._bytes_after_eviction = 0
        """The size of all blobs after the last eviction.

        Protected blobs can keep that above the quota. The next eviction then waits until the size
        has grown by ``FREED_SHARE`` of the quota, so that not each new blob starts one.
        """

    @cached_property
    def names(self) -> BlobNames:
        """Which files the messages and drafts of a host or a member name."""
        return BlobNames(self._context, self._memberships)

    async def change(self, quota: int) -> None:
        """Set how many bytes blobs may take, and apply it at once."""
        self._context.store.local.set_setting(BLOB_QUOTA.name, quota)
        await self.evict()

    async def evict(self) -> int:
        """Delete blobs if they exceed the quota, and return how many were deleted.

        Nothing is deleted while messages are being indexed, since it is unknown who links a blob.
        """
        context = self._context
        async with context.lock("blob-quota"):
            if not await self.sort_earlier():
                return 0
            quota_bytes = quota_of(context)
            total_bytes = context.store.blobs.total_bytes
            if (
                total_bytes <= quota_bytes
                or not await _wait_until_indexed(context)
                or not await self._review()
            ):
                return 0
            # The review may have released uploads, or added the members' files.
            quota_bytes = quota_of(context)
            total_bytes = context.store.blobs.total_bytes
            uses = await asyncio.to_thread(classify_blobs, context)
            evictable = [use.held for use in uses if not self._is_protected(use)]
            evictable_bytes = sum(held.size for held in evictable)
            protected_bytes = total_bytes - evictable_bytes
            # Even if own files fill the quota, some space remains for the files of others.
            evictable_bytes_max = max(
                quota_bytes - protected_bytes - int(quota_bytes * FREED_SHARE),
                int(quota_bytes * OTHERS_SHARE),
            )
            chosen = choose_evicted(evictable, evictable_bytes - evictable_bytes_max, time.time())
            for blob in chosen:
                await context.shell.blobs.remove(blob)
            return len(chosen)

    async def _review(self) -> bool:
        """Update the marks of a host or a member, and return whether eviction can rely on them."""
        if self._context.settings.hosted:
            return await review_uploads(self._context, self.names) is not None
        if self._context.home.is_host:
            return self.review_hosted is not None and await self.review_hosted()
        return True

    async def review_uploads(self) -> "Naming | None":
        """Release a member's uploads that nothing names, and apply the quota to them.

        Returns what names which file, or None if that is unknown at the moment.
        """
        naming = await review_uploads(self._context, self.names)
        if naming is not None and self._is_watching:
            self._evict_if_full()
        return naming

    def _is_protected(self, use: BlobUse) -> bool:
        is_fetched = self._context.shell.blobs.mark(use.held.blob) is None
        # What a hosted member has only fetched is cache, whatever its kind.
        return use.kind in PROTECTED and not (is_fetched and self._context.settings.hosted)

    async def sort_earlier(self) -> bool:
        """Mark the private files that an earlier release left, and return whether that is done.

        That release promised to retain them all, so they are marked as opened. It also marked own
        ones as ``ADDED``, which any stranger may fetch, so those become ``SENT``. This is done once
        for a data folder. False means that the views still lag.
        """
        blobs = self._context.shell.blobs
        if not blobs.earlier:
            return True
        if not await _wait_until_indexed(self._context):
            return False
        self._memberships.refresh()
        # Until old messages to groups are decrypted, their files would seem public.
        if not await self._memberships.caught_up():
            return False
        private_links = await asyncio.to_thread(_private_links, self._context)
        for blob in blobs.earlier:
            if link_mark(blob) in private_links and blobs.size(blob) is not None:
                blobs.set_opened(blob)
                if blobs.mark(blob) == ADDED:
                    blobs.set_mark(blob, SENT)
        self._context.store.local.set_setting(SORTED, True)
        blobs.earlier = frozenset()
        return True

    def watch(self) -> None:
        """Apply the quota whenever a blob arrives or the owner's contacts change."""
        self._is_watching = True
        self._context.shell.blobs.on_received = self._evict_if_full
        self._context.shell.on_own_contacts = self.check_again
        if self._context.settings.hosted or self._context.home.is_host:
            # Add the views early: a group's key that arrived before them would cause their rebuild.
            self.names.add_views()
        self._evict_if_full()

    async def close(self) -> None:
        """Stop watching."""
        self._is_watching = False
        self._context.shell.blobs.on_received = lambda: None
        self._context.shell.on_own_contacts = lambda: None
        await self._loops.close()

    def _evict_if_full(self) -> None:
        """Start an eviction in the background if one is due, unless one is running."""
        quota_bytes = quota_of(self._context)
        total_bytes = self._context.store.blobs.total_bytes
        next_eviction_bytes = self._bytes_after_eviction + int(quota_bytes * FREED_SHARE)
        if total_bytes > max(quota_bytes, next_eviction_bytes):
            self._loops.start_once("eviction", N_("Pictures"), self._evict_all)

    def check_again(self) -> None:
        """Apply the quota even if no blob has arrived since the last eviction.

        Call it when files may have lost their protection, as after unfollowing somebody.
        """
        self._bytes_after_eviction = 0
        self._evict_if_full()

    async def _evict_all(self) -> None:
        while await self.evict():
            pass  # more may have arrived meanwhile
        self._bytes_after_eviction = self._context.store.blobs.total_bytes


def classify_blobs(context: Context) -> list[BlobUse]:
    """Classify all stored blobs. This reads all their links, so call it in a thread.

    The views know a blob by its ``link_mark``, a hash of its id, which is unrelated to the mark
    that protects it. They know a message by its ``received_no``, its position in the log.
    """
    arrivals = context.store.blobs.arrivals()
    link_marks = {blob: link_mark(blob) for blob in arrivals}
    public_links = _public_links(context, list(link_marks.values()))
    own_ids = context.keyring.own_ids  # the present identity first, then the owner's earlier ones
    private_links = _private_links(context)
    own_nos = frozenset[int]().union(*(_received_nos_of(context, feed) for feed in own_ids))
    searched_nos = {no for nos in public_links.values() for no in nos[:LINKS_SEARCHED_MAX]}
    searched_nos.update(no for mark in link_marks.values() for no in private_links.get(mark, ()))
    hops = context.shell.core.hops()
    author_by_no = dict(_authors_of(context, sorted(searched_nos)))
    # The owner counts as followed, which protects the files of their own private messages.
    relations = {**context.shell.core.graph.edges(own_ids[0]), **dict.fromkeys(own_ids, FOLLOW)}
    held_by_apps = held_blobs(context)
    is_host = context.home.is_host
    can_release = is_host or context.settings.hosted is not None
    blobs = context.shell.blobs
    uses = []
    for blob, (size, arrived_s) in arrivals.items():
        mark = blobs.mark(blob)
        public_nos = public_links.get(link_marks[blob], [])
        private_nos = private_links.get(link_marks[blob], ())
        private_authors = [author_by_no[no] for no in private_nos if no in author_by_no]
        authors = [*private_authors, *(author_by_no[no] for no in public_nos if no in author_by_no)]
        counts_as_opened = blob in blobs.earlier or blobs.is_opened(blob)
        # A negative distance means blocked or unfollowed.
        nearest_hops = min(
            (hops[feed] for feed in authors if hops.get(feed, -1) >= 0), default=None
        )
        kind = _kind_by_distance(nearest_hops)
        if mark == PINNED:
            kind = "pinned"
        elif can_release and blobs.is_released(blob) and blob not in held_by_apps:
            pass  # nothing names it, so it does not matter who sent or opened it
        elif private_authors and (
            counts_as_opened or FOLLOW in map(relations.get, private_authors)
        ):
            kind = "private"
        elif not own_nos.isdisjoint(public_nos) or _is_own_upload(mark, arrived_s):
            kind = "own"
        elif blob in held_by_apps or (mark == HOSTED and is_host):
            kind = "pinned"
        is_linked = bool(public_nos or private_authors)
        held = HeldBlob(blob, size, arrived_s, nearest_hops, is_linked=is_linked)
        uses.append(BlobUse(kind, held))
    return uses


def _kind_by_distance(hops: float | None) -> Kind:
    if hops is None:
        return "others"
    return "followed" if hops <= 1 else "near"


def _is_own_upload(mark: str | None, arrived_s: float) -> bool:
    """Return whether a blob was added here, and is not left over from an abandoned draft."""
    return mark in (ADDED, SENT) or (mark == UNSENT and time.time() < arrived_s + UNSENT_S_MAX)


def _public_links(context: Context, link_marks: Sequence[int]) -> dict[int, list[int]]:
    """Return the ``received_no`` of the public messages that link each blob, by ``link_mark``."""
    query = (
        "SELECT DISTINCT target, received_no FROM json_each(?) JOIN links ON target = value"
        " ORDER BY received_no"
    )
    pages = (
        orjson.dumps(link_marks[at : at + _QUERY_SIZE]).decode()
        for at in range(0, len(link_marks), _QUERY_SIZE)
    )
    return _group_by_link_mark(
        row for page in pages for row in context.store.views.read(query, (page,))
    )


def _received_nos_of(context: Context, feed: FeedId) -> frozenset[int]:
    log = context.store.log
    past_end_no = context.store.log.last_no + 1
    return frozenset(
        log.numbers_of(feed, after=0, before=past_end_no, limit=past_end_no, newest_first=False)
    )


def _authors_of(context: Context, received_nos: Sequence[int]) -> Iterator[tuple[int, FeedId]]:
    """Yield the ``received_no`` and the author of the messages at these positions of the log."""
    for start in range(0, len(received_nos), _QUERY_SIZE):
        for stored in context.store.log.at_numbers(received_nos[start : start + _QUERY_SIZE]):
            yield stored.received_no, stored.author


def _private_links(context: Context) -> dict[int, list[int]]:
    """Return the ``received_no`` of the private messages that link each blob, by ``link_mark``."""
    tables = context.store.extra_views.get(PRIVATE_FILE)
    rows = [] if tables is None else tables.read("SELECT target, received_no FROM private_files")
    return _group_by_link_mark(rows)


def _group_by_link_mark(rows: Iterable[Sequence[object]]) -> dict[int, list[int]]:
    links: dict[int, list[int]] = {}
    for mark, received_no in rows:
        if isinstance(mark, int) and isinstance(received_no, int):
            links.setdefault(mark, []).append(received_no)
    return links
