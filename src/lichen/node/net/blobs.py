"""Blobs of a running peer: what its apps and programs ask for, and what comes from other peers.

Files are touched in threads only. What a peer sends is written by one thread, in the order in
which it came; the core bounds how much of it can wait there.
"""

import asyncio
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path

from lichen.feed.message import BlobId
from lichen.gossip import events
from lichen.gossip.effects import DropBlob, FinishBlob, SavePush, WriteBlob
from lichen.gossip.events import ConnectionId, Event
from lichen.gossip.limits import BLOB_BYTES_MAX
from lichen.node.errors import ApiError, cannot_read, store_faults
from lichen.node.values import finish
from lichen.store.blobs import EMPTY_BLOB, Draft
from lichen.store.errors import BlobMissing, BlobRefused, StoreError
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
"""How the settings begin that say why a blob is kept; its id follows."""
ADDED = "added"
BEGUN = "begun"
PINNED = "pinned"
SENT = "sent"
SORTED = "private-files-sorted"
"""The setting that says that ``BlobQuota.sort_earlier`` is done."""
OPENED = "opened blob "
"""How the settings begin that keep a file of a private message whoever sent it; its id follows."""

Deliver = Callable[[Event], None]
BlobEffect = WriteBlob | FinishBlob | DropBlob | SavePush


class PeerBlobs:
    """The blobs of one peer."""

    def __init__(self, store: Store, deliver: Deliver) -> None:
        self._store = store
        self._deliver = deliver
        self._loop = asyncio.get_running_loop()
        self._waiters: dict[BlobId, list[asyncio.Future[None]]] = {}
        self._thread = ThreadPoolExecutor(max_workers=1, thread_name_prefix="blob")
        self._incoming = _Incoming(store)
        self.bytes_max = BYTES_MAX
        """The biggest blob that is added or fetched."""
        self.on_received: Callable[[], None] = lambda: None
        """Called when a blob of another peer has come."""
        self.earlier: frozenset[BlobId] = frozenset()
        """The blobs that were here at the upgrade, until they are sorted."""
        if store.local.setting(SORTED) is None:
            self.earlier = frozenset(store.blobs.sizes())
            if not self.earlier:
                store.local.set_setting(SORTED, True)

    # What apps and programs ask for

    async def add(self, data: bytes, *, is_shared: bool = True) -> BlobId:
        """Keep bytes as a blob and have other peers fetch it; return its id once it is durable.

        ``is_shared=False``: nobody hears of it before ``share``. Raises ApiError: too big, or the
        disk is full.
        """
        if len(data) > self.bytes_max:
            raise _too_big(len(data), self.bytes_max)
        return await finish(self._add(data, is_shared=is_shared))

    async def add_file(self, path: Path) -> BlobId:
        """Do the same with what is in a file. Raises ApiError, also if it cannot be read."""
        data = await read_file(path, self.bytes_max + 1)
        if len(data) > self.bytes_max:
            with suppress(OSError):
                size = (await asyncio.to_thread(path.stat)).st_size
                raise _too_big(max(len(data), size), self.bytes_max)
        return await self.add(data)

    async def _add(self, data: bytes, *, is_shared: bool) -> BlobId:
        blobs = self._store.blobs
        with store_faults():
            blob = await self._loop.run_in_executor(None, blobs.add, data, self.bytes_max)
        if blob != EMPTY_BLOB and (is_shared or self.mark(blob) is None):
            self.set_mark(blob, ADDED if is_shared else BEGUN)
        if is_shared:
            self.share(blob)
        return blob

    def mark(self, blob: BlobId) -> str | None:
        """Return why a blob is not thrown away to make room.

        ``added`` by a program, for anybody; ``begun`` for a message that is not published yet;
        ``sent`` with a message, for whoever may read that; or ``pinned``.
        """
        mark = self._store.local.setting(MARK + blob)
        return mark if isinstance(mark, str) else None

    def set_mark(self, blob: BlobId, mark: str | None) -> None:
        """Say why a blob is never thrown away to make room; None: it may be."""
        before = self.mark(blob)
        self._store.local.set_setting(MARK + blob, mark)
        if mark == ADDED:
            self._deliver(events.BlobsOffered(ADDED, (blob,)))
        elif before == ADDED:
            self._deliver(events.BlobsOffered(ADDED, (), (blob,)))

    def is_opened(self, blob: BlobId) -> bool:
        """Tell whether a file of a private message is kept whoever sent it."""
        return self._store.local.setting(OPENED + blob) is True

    def set_opened(self, blob: BlobId) -> None:
        """Keep a file of a private message whoever sent it."""
        if not self.is_opened(blob):
            self._store.local.set_setting(OPENED + blob, True)

    def share(self, blob: BlobId) -> None:
        """Tell other peers of a blob that was added here, and have them fetch it."""
        size = self.size(blob)
        if size:
            if self.mark(blob) == BEGUN:
                self.set_mark(blob, SENT)
            self.report(events.BlobStored(blob, size))
            self._deliver(events.BlobPushed(blob))

    def want(self, blob: BlobId) -> bool:
        """Have peers asked for a blob unless it is here; tell whether it is. Asking twice is one.

        The notice ``blob``, with the id in ``detail``, tells when it has come.
        """
        if self.size(blob) is not None:
            return True
        self._deliver(events.BlobWanted(blob))
        return False

    async def wait(self, blob: BlobId) -> None:
        """Have peers asked for a blob and return once it is here, however long that takes."""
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

    async def read(self, blob: BlobId, start: int = 0, end: int | None = None) -> bytes | None:
        """Return the bytes of a blob, or those from ``start`` up to ``end``; None: not here.

        A file of a private message counts as opened. Raises ApiError if the disk cannot be read.
        """
        with store_faults(), suppress(BlobMissing):
            data = await self._loop.run_in_executor(None, self._store.blobs.read, blob, start, end)
            if not start and await asyncio.to_thread(self._is_private, blob):
                self.set_opened(blob)
            return data
        return None

    def _is_private(self, blob: BlobId) -> bool:
        tables = self._store.further.get(PRIVATE_FILE)
        with suppress(StoreError):  # files can be read while private.db is made anew
            return tables is not None and is_private_file(tables, blob)
        return False

    def beginning(self, blob: BlobId, size: int) -> bytes | None:
        """Return the first bytes of a blob, for any thread; None: not here.

        The file is not checked: they tell what it is likely to be, no more.
        """
        return self._store.blobs.beginning(blob, size)

    def size(self, blob: BlobId) -> int | None:
        """Return the size of a blob, None if it is not here."""
        return self._store.blobs.size(blob)

    def push(self, blob: BlobId) -> None:
        """Have other peers fetch a blob that is here."""
        self._deliver(events.BlobPushed(blob))

    async def remove(self, blob: BlobId) -> bool:
        """Throw a blob away; tell whether it was here. Raises ApiError."""
        with store_faults():
            was_here = await self._loop.run_in_executor(None, self._store.blobs.remove, blob)
        if self.mark(blob) is not None:
            self.set_mark(blob, None)
        if self.is_opened(blob):
            self._store.local.set_setting(OPENED + blob, None)
        self._deliver(events.BlobRemoved(blob))
        return was_here

    # What the core wants

    def perform(self, effect: BlobEffect) -> None:
        """Do what the core wants with a blob."""
        if isinstance(effect, SavePush):
            if effect.peers is None:
                self._store.local.forget_push(effect.blob)
            else:
                self._store.local.save_push(effect.blob, effect.peers)
            return
        self._thread.submit(self._perform, effect)

    def _perform(self, effect: WriteBlob | FinishBlob | DropBlob) -> None:
        event = self._incoming.perform(effect, self.bytes_max)
        if event is not None:
            self._loop.call_soon_threadsafe(self.report, event)

    def report(self, event: events.BlobStored | events.BlobFailed) -> None:
        """Tell the core, and whoever waits, what became of a blob."""
        self._deliver(event)
        if isinstance(event, events.BlobStored):
            if event.connection is not None:
                self.on_received()
            for waiter in self._waiters.pop(event.blob, ()):
                if not waiter.done():
                    waiter.set_result(None)

    def close(self) -> None:
        """Finish what is being written, and drop what is incomplete."""
        self._thread.shutdown(wait=True)
        self._incoming.close()


class _Incoming:
    """Blobs on their way in, by the call they come on; all of it in one thread."""

    def __init__(self, store: Store) -> None:
        self._blobs = store.blobs
        self._drafts: dict[tuple[ConnectionId, int], Draft | None] = {}
        """None: writing has failed, and what still comes is dropped."""

    def perform(
        self, effect: WriteBlob | FinishBlob | DropBlob, bytes_max: int = BYTES_MAX
    ) -> events.BlobStored | events.BlobFailed | None:
        key = (effect.connection, effect.call)
        if isinstance(effect, DropBlob):
            self._drop(key)
            return None
        try:
            if isinstance(effect, WriteBlob):
                self._write(key, effect.items, bytes_max)
                return None
            return self._finish(key, effect)
        except StoreError as error:
            is_lie = isinstance(error, BlobRefused)
            self._drop(key)
            if isinstance(effect, WriteBlob):
                self._drafts[key] = None
            return events.BlobFailed(effect.blob, *key, str(error), is_peers_fault=is_lie)

    def _write(
        self, key: tuple[ConnectionId, int], items: tuple[bytes, ...], bytes_max: int
    ) -> None:
        if key not in self._drafts:
            self._drafts[key] = self._blobs.begin(bytes_max)
        draft = self._drafts[key]
        if draft is not None:
            for item in items:
                draft.write(item)

    def _finish(
        self, key: tuple[ConnectionId, int], effect: FinishBlob
    ) -> events.BlobStored | None:
        draft = self._drafts.get(key)
        if draft is None:
            return None  # told when it failed
        draft.finish(effect.blob)
        self._drop(key)
        return events.BlobStored(effect.blob, draft.size, *key)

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
    """Return what a file of this machine begins with. Raises ApiError if it cannot be read."""

    def read() -> bytes:
        with path.open("rb") as file:
            return file.read(bytes_max)

    try:
        return await asyncio.to_thread(read)
    except OSError as error:
        raise cannot_read(path, error) from error
