"""The blobs of a running peer: access for apps and programs, and downloads from other peers.

A *blob* is a file that is named by its hash. The *core* (``gossip.Node``) decides what to fetch
from whom, and does no I/O. ``PeerBlobs`` delivers events to it, such as "this blob is wanted", and
performs its effects on the disk for the shell (``runtime/shell.py``). To *push* a blob is to ask
other peers to fetch it, so that it stays available when this peer is offline.

What is known about a blob is saved in settings whose names are a prefix and its id. The most
important is its *mark* (see ``PeerBlobs.mark``), which protects it from *eviction*: the deletion of
blobs that exceed the quota (``blob_quota.py``).

The event loop does not read or write files itself. One thread writes incoming data in order of
arrival; the core limits how much can be queued for it.
"""

import asyncio
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractAsyncContextManager, nullcontext, suppress
from math import inf
from pathlib import Path

from lichen.feed.message import BlobId
from lichen.gossip import events
from lichen.gossip.effects import DropBlob, FinishBlob, SavePush, WriteBlob
from lichen.gossip.events import ConnectionId, Event
from lichen.gossip.limits import BLOB_BYTES_MAX
from lichen.node.consent import require_consent
from lichen.node.errors import ApiError, cannot_read, store_errors
from lichen.node.net.blob_refusals import REFUSED
from lichen.node.net.blob_waits import TransferWait as TransferWait  # noqa: PLC0414 (for apps)
from lichen.node.net.listening import listening_clock
from lichen.node.tasks import finish
from lichen.store.blobs import EMPTY_BLOB, BlobDraft
from lichen.store.errors import DISK_FULL, BlobMissing, BlobRefused, StoreError, StoreWriteFailed
from lichen.store.store import Store
from lichen.store.views.private import PRIVATE_FILE, is_private_file
from lichen.words import N_

BYTES_MAX = BLOB_BYTES_MAX - 1
"""The biggest blob that peers pass on by default."""
RAISE_LIMIT = N_(
    "Make it smaller, or send it in another way. In a network that passes on larger files, raise "
    "the setting blob_limit."
)

MARK = "blob "
"""The prefix of the settings that protect a blob from eviction; its id follows."""
# The marks, which ``PeerBlobs.mark`` explains.
ADDED = "added"
UNSENT = "begun"
PINNED = "pinned"
SENT = "sent"
HOSTED = "hosted"
SORTED = "private-files-sorted"
"""The setting that records that ``BlobQuota.sort_earlier`` is done."""
OPENED = "opened blob "
"""The prefix of the settings that mark a private file as opened; its id follows."""
RELEASED = "released blob "
"""The prefix of the settings that make a file ordinary cache on a host; its id follows."""
DRAFTED = "drafted blob "
"""The prefix of the settings with the time at which a draft last named a member's upload."""

Deliver = Callable[[Event], None]
BlobEffect = WriteBlob | FinishBlob | DropBlob | SavePush


class PeerBlobs:
    """The blobs of a peer: add, fetch, read and remove them. An app gets it as ``peer.blobs``."""

    def __init__(self, store: Store, deliver: Deliver) -> None:
        self._admit: Callable[[int], AbstractAsyncContextManager[object]] = nullcontext
        """Holds space for a hosted member's upload of this size, or raises ApiError."""
        self._is_refused: Callable[[BlobId], bool] = lambda _blob: False
        """Returns whether a blob must not be kept (``blob_refusals.py``). Thread-safe."""
        self._store = store
        self._deliver = deliver
        self._loop = asyncio.get_running_loop()
        self._waiters: dict[BlobId, list[asyncio.Future[None]]] = {}
        """The futures of the ``wait`` calls for each missing blob."""
        self._thread = ThreadPoolExecutor(max_workers=1, thread_name_prefix="blob")
        self._incoming = _Incoming(store)
        self.bytes_max = BYTES_MAX
        """The biggest blob that is added or fetched."""
        self.on_received: Callable[[], None] = lambda: None
        """Called when a blob has arrived from another peer."""
        self.moved_at: Callable[[Iterable[BlobId]], float] = lambda _blobs: -inf
        """Returns when any of these blobs last made progress, on the core's clock, or ``-inf``."""
        self.earlier: frozenset[BlobId] = frozenset()
        """The blobs stored by an earlier release, until ``BlobQuota.sort_earlier`` is done.

        That release marked own private files like public ones. Until they are sorted, nothing is
        evicted, and their mark ``ADDED`` does not offer them to strangers.
        """
        if store.local.setting(SORTED) is None:
            self.earlier = frozenset(store.blobs.sizes())
            if not self.earlier:
                store.local.set_setting(SORTED, True)

    # For apps and programs

    async def add(
        self, data: bytes, *, is_shared: bool = True, is_encrypted: bool = False
    ) -> BlobId:
        """Store bytes as a blob, push it to other peers, and return its id once it is durable.

        With ``is_shared=False``, no peer learns of it before ``share``. Raises ApiError if it is
        too large or the disk is full. Unless it ``is_encrypted``, a form may have to ask first.
        """
        if len(data) > self.bytes_max:
            raise _too_big(len(data), self.bytes_max)
        if not is_encrypted:
            require_consent(self._store, "file")
        # Even if the caller is cancelled, the blob must not be left without its mark.
        return await finish(self._add(data, is_shared=is_shared))

    async def add_file(self, path: Path) -> BlobId:
        """Like ``add``, for a local file. Raises ApiError, also if it cannot be read."""
        # One byte more than the limit shows that the file is too large, without reading all of it.
        data = await read_file(path, self.bytes_max + 1)
        if len(data) > self.bytes_max:
            with suppress(OSError):  # without the true size, ``add`` raises the error
                size = (await asyncio.to_thread(path.stat)).st_size
                raise _too_big(max(len(data), size), self.bytes_max)
        return await self.add(data)

    async def _add(self, data: bytes, *, is_shared: bool) -> BlobId:
        blobs = self._store.blobs
        with store_errors():
            async with self._admit(len(data)):
                blob = await self._loop.run_in_executor(None, blobs.add, data, self.bytes_max)
                # The empty blob has no file to protect. Attaching a blob to a draft does not
                # replace a mark that it already has.
                if blob != EMPTY_BLOB and (is_shared or self.mark(blob) is None):
                    self.set_mark(blob, ADDED if is_shared else UNSENT)
                # The owner wants this blob, so it is neither released nor refused any longer.
                self._delete_settings(blob, RELEASED, DRAFTED, REFUSED)
        if is_shared:
            self.share(blob)
        return blob

    def mark(self, blob: BlobId) -> str | None:
        """Return the mark that protects a blob from eviction, or None if it has none.

        - ``ADDED``: a program has added it, and any peer may fetch it.
        - ``UNSENT``: it is attached to a message that is not published yet.
        - ``SENT``: it was published with a message, for the readers of that message.
        - ``PINNED``: the user wants to keep it.
        - ``HOSTED``: a host keeps it for the members whose peers it runs.
        """
        mark = self._store.local.setting(MARK + blob)
        return mark if isinstance(mark, str) else None

    def set_mark(self, blob: BlobId, mark: str | None) -> None:
        """Set the mark that protects a blob from eviction; None removes it."""
        previous_mark = self.mark(blob)
        self._store.local.set_setting(MARK + blob, mark)
        # The core must know the added blobs, since it gives those to strangers too.
        if mark == ADDED:
            self._deliver(events.BlobsOffered(ADDED, (blob,)))
        elif previous_mark == ADDED:
            self._deliver(events.BlobsOffered(ADDED, (), (blob,)))

    def is_opened(self, blob: BlobId) -> bool:
        """Return whether the owner has opened a file of a private message."""
        return self._store.local.setting(OPENED + blob) is True

    def set_opened(self, blob: BlobId) -> None:
        """Mark a file of a private message as opened, which protects it from eviction."""
        if not self.is_opened(blob):
            self._store.local.set_setting(OPENED + blob, True)

    def is_released(self, blob: BlobId) -> bool:
        """Return whether a file is ordinary cache whatever its mark, since nothing names it."""
        return self._store.local.setting(RELEASED + blob) is True

    def set_released(self, blob: BlobId, *, is_released: bool) -> None:
        """Set what ``is_released`` returns. Only hosts and their members release files."""
        if is_released != self.is_released(blob):
            self._store.local.set_setting(RELEASED + blob, True if is_released else None)

    def _delete_settings(self, blob: BlobId, *prefixes: str) -> None:
        for prefix in prefixes:
            if self._store.local.setting(prefix + blob) is not None:
                self._store.local.set_setting(prefix + blob, None)

    def share(self, blob: BlobId) -> None:
        """Announce a blob that was added here, and push it to other peers."""
        size = self.size(blob)
        if size:  # neither missing nor empty
            if self.mark(blob) == UNSENT:
                self.set_mark(blob, SENT)
            self.set_released(blob, is_released=False)
            self.report(events.BlobStored(blob, size))
            self._deliver(events.BlobPushed(blob))

    def want(self, blob: BlobId) -> bool:
        """Return whether a blob is stored; if not, request it from peers without waiting.

        Its arrival gives a notice with the topic ``blob`` and the id in ``detail``.
        """
        if self.size(blob) is not None:
            return True
        self._deliver(events.BlobWanted(blob))
        return False

    async def wait(self, blob: BlobId) -> None:
        """Request a blob from peers and wait until it is stored, without a timeout."""
        if self.want(blob):
            return
        waiter: asyncio.Future[None] = self._loop.create_future()
        waiters = self._waiters.setdefault(blob, [])
        waiters.append(waiter)
        try:
            await waiter
        finally:
            waiters.remove(waiter)
            if not waiters and self._waiters.get(blob) is waiters:
                del self._waiters[blob]

    def begin_wait(self, patience_s: float, deadline_s: float | None = None) -> TransferWait:
        """Start timing a wait for blobs that are received or sent."""
        return TransferWait(self, listening_clock().now, patience_s, deadline_s)

    async def read(self, blob: BlobId, start: int = 0, end: int | None = None) -> bytes | None:
        """Return a blob's bytes from ``start`` up to ``end``, or None if it is not stored.

        Reading a private file marks it as opened. Raises ApiError if the disk cannot be read.
        """
        with store_errors(), suppress(BlobMissing):
            data = await self._loop.run_in_executor(None, self._store.blobs.read, blob, start, end)
            # Only a read from the beginning counts as opening the file.
            if not start and await asyncio.to_thread(self._is_private, blob):
                self.set_opened(blob)
            return data
        return None

    def _is_private(self, blob: BlobId) -> bool:
        """Return whether a private message links a blob; False if that cannot be found out."""
        tables = self._store.extra_views.get(PRIVATE_FILE)
        with suppress(StoreError):  # files stay readable while private.db is rebuilt
            return tables is not None and is_private_file(tables, blob)
        return False

    def beginning(self, blob: BlobId, size: int) -> bytes | None:
        """Return the first ``size`` bytes of a blob, or None if it is not stored. Thread-safe.

        The hash is not verified, so use them only to guess the file's type.
        """
        return self._store.blobs.beginning(blob, size)

    def size(self, blob: BlobId) -> int | None:
        """Return the size of a blob, or None if it is not stored."""
        return self._store.blobs.size(blob)

    def push(self, blob: BlobId) -> None:
        """Ask other peers to fetch a stored blob."""
        self._deliver(events.BlobPushed(blob))

    async def remove(self, blob: BlobId) -> bool:
        """Delete a blob, and return whether it was stored. Raises ApiError."""
        with store_errors():
            was_stored = await self._loop.run_in_executor(None, self._store.blobs.remove, blob)
        if self.mark(blob) is not None:
            self.set_mark(blob, None)
        self._delete_settings(blob, OPENED, RELEASED, DRAFTED)
        self._deliver(events.BlobRemoved(blob))
        return was_stored

    # For the shell

    def perform(self, effect: BlobEffect) -> None:
        """Perform an effect of the core: save a push's state, or queue a step of a download."""
        if not isinstance(effect, SavePush):
            self._thread.submit(self._perform, effect)
        elif effect.peers is None:  # the push is over
            self._store.local.forget_push(effect.blob)
        else:
            self._store.local.save_push(effect.blob, effect.peers)

    def _perform(self, effect: WriteBlob | FinishBlob | DropBlob) -> None:
        """Perform a step of a download in the writing thread, and report its outcome."""
        event = self._incoming.perform(effect, self.bytes_max)
        # A download may have begun before its blob was refused.
        if isinstance(event, events.BlobStored) and self._is_refused(event.blob):
            with suppress(StoreError):
                self._store.blobs.remove(event.blob)
        if event is not None:
            self._loop.call_soon_threadsafe(self.report, event)

    def report(self, event: events.BlobStored | events.BlobFailed) -> None:
        """Report a stored or failed blob to the core and to waiting tasks."""
        self._deliver(event)
        if isinstance(event, events.BlobStored):
            if event.connection is not None:  # downloaded, not added here
                self.on_received()
            for waiter in self._waiters.pop(event.blob, ()):
                if not waiter.done():
                    waiter.set_result(None)

    def close(self) -> None:
        """Finish pending writes, and discard incomplete blobs."""
        self._thread.shutdown(wait=True)
        self._incoming.close()


class _Incoming:
    """The blobs being downloaded, by connection and call. Used from one thread only."""

    def __init__(self, store: Store) -> None:
        self._blobs = store.blobs
        self._drafts: dict[tuple[ConnectionId, int], BlobDraft | None] = {}
        """The incomplete file of each download.

        None means that a write has failed, and the remaining data is dropped.
        """

    def perform(
        self, effect: WriteBlob | FinishBlob | DropBlob, bytes_max: int = BYTES_MAX
    ) -> events.BlobStored | events.BlobFailed | None:
        """Write, finish or drop a download. Return an event if it has just succeeded or failed."""
        key = (effect.connection, effect.call)
        if isinstance(effect, DropBlob):
            self._drop(key)
            return None
        try:
            if isinstance(effect, WriteBlob) and key not in self._drafts:
                self._drafts[key] = self._begin(bytes_max)
            if (draft := self._drafts.get(key)) is None:
                return None  # the failure was already reported
            if isinstance(effect, FinishBlob):
                draft.finish(effect.blob)
                self._drop(key)
                return events.BlobStored(effect.blob, draft.size, *key)
            for item in effect.items:
                draft.write(item)
        except StoreError as error:
            self._drop(key)
            # More data of this download may be queued, and must not begin a new file.
            if isinstance(effect, WriteBlob):
                self._drafts[key] = None
            # The store refuses bytes with the wrong hash, or too many. Other errors are our own.
            is_peers_fault = isinstance(error, BlobRefused)
            return events.BlobFailed(effect.blob, *key, str(error), is_peers_fault=is_peers_fault)
        return None

    def _begin(self, bytes_max: int) -> BlobDraft:
        # The size is not known here, so the biggest possible blob must fit.
        if not self._blobs.has_room(bytes_max):
            raise StoreWriteFailed(DISK_FULL)
        return self._blobs.begin(bytes_max)

    def _drop(self, key: tuple[ConnectionId, int]) -> None:
        draft = self._drafts.pop(key, None)
        if draft is not None:
            draft.discard()

    def close(self) -> None:
        for key in list(self._drafts):
            self._drop(key)


def _too_big(size: int, bytes_max: int) -> ApiError:
    return ApiError(
        "limit",
        N_(
            "The file has {size} bytes, but a blob can have at most {most}: peers would not "
            "pass on a larger one.",
            size=size,
            most=bytes_max,
        ),
        RAISE_LIMIT,
    )


async def read_file(path: Path, bytes_max: int) -> bytes:
    """Return up to ``bytes_max`` bytes of a local file. Raises ApiError if it cannot be read."""

    def read() -> bytes:
        with path.open("rb") as file:
            return file.read(bytes_max)

    try:
        return await asyncio.to_thread(read)
    except OSError as error:
        raise cannot_read(path, error) from error
