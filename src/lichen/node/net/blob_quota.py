"""The disk quota for blobs, and eviction when it is exceeded.

Never evicted are pinned blobs, those added here, and those that own messages link. Nor are the
files of a private message if the owner wrote it, follows its author, or has opened the file. Of the
rest, those of the people farthest away in the follow graph go first.

A hosted member keeps only their uploads, until these are released (``blob_uploads.py``). All other
blobs are a cache of a fixed size. A host also keeps what its members' messages name.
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

QUOTA_BYTES_MIN = 100_000_000
QUOTA_BYTES_MAX = 10**13
FREED_SHARE = 0.05
"""The share of the quota that each eviction frees, so that evictions are rare."""
OTHERS_SHARE = 0.1
"""The share of the quota that is always available for the files of others."""
LINKS_SEARCHED_MAX = 20
"""How many of the messages that link a blob are searched for the nearest author."""
UNSENT_S_MAX = 90 * DAY_S
"""After this time, a file whose message was never published can be evicted."""
_PAGE = 500

Kind = Literal["own", "pinned", "private", "followed", "near", "others"]
KINDS: tuple[Kind, ...] = ("own", "pinned", "private", "followed", "near", "others")
PROTECTED: frozenset[Kind] = frozenset({"own", "pinned", "private"})
"""The kinds that are never evicted."""


class BlobUse(msgspec.Struct, frozen=True):
    """A stored blob, the reason why it is stored, and the data for choosing what to evict."""

    kind: Kind
    held: HeldBlob


def quota_of(context: Context) -> int:
    """Return how many bytes blobs may take."""
    if context.settings.hosted:
        return uploaded_bytes(context) + limits.CACHED_BLOB_BYTES_MAX
    return BLOB_QUOTA.read(context.store.local)


async def _is_folded(context: Context) -> bool:
    """Wait briefly for the views to cover the whole log; return whether they do."""
    for name in ["index", *([PrivateFilesView.name] if context.store.extra_views else [])]:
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
        """Marks the files that a running host keeps, and returns whether it knows them all."""
        self._loops = Loops(context.loops)
        self._is_watching = False
        self._settled = 0
        """The size of all blobs after the last eviction, so that not each new blob starts one."""

    @cached_property
    def names(self) -> BlobNames:
        """Which files the messages and drafts of a host or a member name."""
        return BlobNames(self._context, self._memberships)

    async def change(self, quota: int) -> None:
        """Set how many bytes blobs may take, and apply it at once."""
        self._context.store.local.set_setting(BLOB_QUOTA.name, quota)
        await self.evict()

    async def evict(self) -> int:
        """Delete blobs if they exceed the quota, and return how many.

        Nothing is deleted while messages are being indexed, since the owners of blobs are unknown.
        """
        context = self._context
        async with context.lock("blob-quota"):
            if not await self.sort_earlier():
                return 0
            quota = quota_of(context)
            total = context.store.blobs.total_bytes
            if total <= quota or not await _is_folded(context) or not await self._review():
                return 0
            quota = quota_of(context)  # a review releases uploads, and adds the members' files
            total = context.store.blobs.total_bytes
            uses = await asyncio.to_thread(survey, context)
            evictable = [use.held for use in uses if not self._is_protected(use)]
            taken = sum(held.size for held in evictable)
            # Even if own files fill the quota, some space remains for the files of others.
            left = max(
                quota - (total - taken) - int(quota * FREED_SHARE), int(quota * OTHERS_SHARE)
            )
            chosen = choose_evicted(evictable, taken - left, time.time())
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
            self._check()
        return naming

    def _is_protected(self, use: BlobUse) -> bool:
        is_fetched = self._context.shell.blobs.mark(use.held.blob) is None
        return use.kind in PROTECTED and not (is_fetched and self._context.settings.hosted)

    async def sort_earlier(self) -> bool:
        """Mark the private files that an earlier release left, and return whether that is done.

        That release promised to retain them all, and marked own ones like public ones.
        """
        blobs = self._context.shell.blobs
        if not blobs.earlier:
            return True
        if not await _is_folded(self._context):
            return False
        self._memberships.refresh()
        await self._memberships.caught_up()
        private = await asyncio.to_thread(_private, self._context)
        for blob in blobs.earlier:
            if link_mark(blob) in private and blobs.size(blob) is not None:
                blobs.set_opened(blob)
                if blobs.mark(blob) == ADDED:
                    blobs.set_mark(blob, SENT)
        self._context.store.local.set_setting(SORTED, True)
        blobs.earlier = frozenset()
        return True

    def watch(self) -> None:
        """Apply the quota whenever a blob arrives or the owner's contacts change."""
        self._is_watching = True
        self._context.shell.blobs.on_received = self._check
        self._context.shell.on_own_contacts = self.check_again
        if self._context.settings.hosted or self._context.home.is_host:
            self.names.add_views()  # a new key that came before them would cause their rebuild
        self._check()

    async def close(self) -> None:
        """Stop watching."""
        self._is_watching = False
        self._context.shell.blobs.on_received = self._context.shell.on_own_contacts = lambda: None
        await self._loops.close()

    def _check(self) -> None:
        quota = quota_of(self._context)
        total = self._context.store.blobs.total_bytes
        is_full = total > max(quota, self._settled + int(quota * FREED_SHARE))
        if is_full:
            self._loops.start_once("eviction", N_("Pictures"), self._evict_all)

    def check_again(self) -> None:
        """Start over, since files may have lost their protection, as after unfollowing somebody."""
        self._settled = 0
        self._check()

    async def _evict_all(self) -> None:
        while await self.evict():
            pass  # more may have arrived meanwhile
        self._settled = self._context.store.blobs.total_bytes


def survey(context: Context) -> list[BlobUse]:
    """Classify all stored blobs. This reads all their links, so call it in a thread."""
    arrivals = context.store.blobs.arrivals()
    marks = {blob: link_mark(blob) for blob in arrivals}
    linking = _linking(context, list(marks.values()))
    own_ids = context.keyring.own_ids
    private = _private(context)
    own = frozenset[int]().union(*(_numbers_of(context, feed) for feed in own_ids))
    searched = {number for each in linking.values() for number in each[:LINKS_SEARCHED_MAX]}
    searched.update(number for mark in marks.values() for number in private.get(mark, ()))
    hops = context.shell.core.hops()
    feeds = dict(_feeds(context, sorted(searched)))
    relations = {**context.shell.core.graph.edges(own_ids[0]), **dict.fromkeys(own_ids, FOLLOW)}
    held = held_blobs(context)
    is_host = context.home.is_host
    can_release = is_host or context.settings.hosted is not None
    uses = []
    for blob, (size, arrived_s) in arrivals.items():
        mark = context.shell.blobs.mark(blob)
        links = linking.get(marks[blob], [])
        senders = [feeds[number] for number in private.get(marks[blob], ()) if number in feeds]
        authors = [*senders, *(feeds[number] for number in links if number in feeds)]
        is_kept = blob in context.shell.blobs.earlier or context.shell.blobs.is_opened(blob)
        nearest = min((hops[feed] for feed in authors if hops.get(feed, -1) >= 0), default=None)
        kind: Kind = "others" if nearest is None else "followed" if nearest <= 1 else "near"
        if mark == PINNED:
            kind = "pinned"
        elif can_release and context.shell.blobs.is_released(blob) and blob not in held:
            pass  # nothing names it, so it does not matter who sent or opened it
        elif senders and (is_kept or FOLLOW in map(relations.get, senders)):
            kind = "private"
        elif not own.isdisjoint(links) or _is_own(mark, arrived_s):
            kind = "own"
        elif blob in held or (mark == HOSTED and is_host):
            kind = "pinned"
        is_linked = bool(links or senders)
        uses.append(BlobUse(kind, HeldBlob(blob, size, arrived_s, nearest, is_linked=is_linked)))
    return uses


def _is_own(mark: str | None, arrived_s: float) -> bool:
    """Return whether a blob was added here, and is not left over from an abandoned draft."""
    return mark in (ADDED, SENT) or (mark == UNSENT and time.time() < arrived_s + UNSENT_S_MAX)


def _linking(context: Context, marks: Sequence[int]) -> dict[int, list[int]]:
    """Return the numbers of the public messages that link each blob, by its mark."""
    ask = (
        "SELECT DISTINCT target, received_no FROM json_each(?) JOIN links ON target = value"
        " ORDER BY received_no"
    )
    pages = (orjson.dumps(marks[at : at + _PAGE]).decode() for at in range(0, len(marks), _PAGE))
    return _by_mark(row for page in pages for row in context.store.views.read(ask, (page,)))


def _numbers_of(context: Context, feed: FeedId) -> frozenset[int]:
    log = context.store.log
    last = context.store.log.last_no + 1
    return frozenset(log.numbers_of(feed, after=0, before=last, limit=last, newest_first=False))


def _feeds(context: Context, numbers: Sequence[int]) -> Iterator[tuple[int, FeedId]]:
    for start in range(0, len(numbers), _PAGE):
        for stored in context.store.log.at_numbers(numbers[start : start + _PAGE]):
            yield stored.received_no, stored.author


def _private(context: Context) -> dict[int, list[int]]:
    """Return the numbers of the private messages that link each blob, by its mark."""
    tables = context.store.extra_views.get(PRIVATE_FILE)
    rows = [] if tables is None else tables.read("SELECT target, received_no FROM private_files")
    return _by_mark(rows)


def _by_mark(rows: Iterable[Sequence[object]]) -> dict[int, list[int]]:
    linking: dict[int, list[int]] = {}
    for mark, number in rows:
        if isinstance(mark, int) and isinstance(number, int):
            linking.setdefault(mark, []).append(number)
    return linking
