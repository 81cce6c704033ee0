"""Previews: small copies of pictures for phones, made on request and kept in memory only.

The page that serves files calls ``preview_of``. The work is done by ``previewer`` processes with
limited memory and time, so a malicious picture ends one of them and not the peer. A picture that
gets no preview is sent whole.

A *host* runs the peers of its *members* in one process, so they share the cache and the processes.
A preview is found only with the decrypted picture in hand, so nobody gets one without the blob (the
stored file) and its key. Each member uses one process at a time, so that one member's slow pictures
leave another process to the others.
"""

import asyncio
import sys
from collections import OrderedDict
from contextlib import suppress
from hashlib import sha256
from weakref import WeakKeyDictionary

from lichen.feed.message import BlobId
from lichen.node.attachments.preview_sizes import ANSWER, REQUEST, PreviewSize
from lichen.node.runtime.turns import turn_at
from lichen.system.processes import ProcessGroup, start_limited

COMMAND = (sys.executable, "-m", "lichen.node.attachments.previewer")
CACHED_BYTES_MAX = 32_000_000
"""The size of all cached previews: those of some 600 photographs."""
CACHED_MAX = 4_000
"""Entries, including those for pictures that have no preview."""
PROCESSES_MAX = 2
MEMORY_BYTES_MAX = 384 << 20
"""The address space of a process: enough for a long screenshot."""
PREVIEW_S_MAX = 10
"""After this time, the picture is sent whole."""
PREVIEWS_PER_PROCESS_MAX = 100
"""The system limits the CPU time of a whole process, so each has to end at some point."""
IDLE_S_MAX = 15
"""A process waits this long for the next picture: starting one costs as much as several."""

_Key = tuple[BlobId, bytes, PreviewSize]
"""The blob, the SHA-256 of its decrypted picture, and the size of the preview."""
_Job = tuple[bytes, PreviewSize, asyncio.Future[bytes]]
"""A picture, the size to make, and the future for its preview."""


async def preview_of(blob: BlobId, picture: bytes, size: PreviewSize) -> bytes:
    """Return the preview of a blob's decrypted picture, or the picture itself if it has none."""
    if len(picture) <= size.bytes_max:
        return picture
    previews = _of_loop.setdefault(asyncio.get_running_loop(), _Previews())
    return await previews.get(blob, picture, size) or picture


class _Previews:
    """The cache, and the processes that fill it."""

    def __init__(self) -> None:
        self._cached: OrderedDict[_Key, bytes] = OrderedDict()
        """The least recently used first. No bytes mean that the picture has no preview."""
        self._cached_bytes = 0
        self._workers: set[asyncio.Task[None]] = set()
        self._idle: list[asyncio.Future[_Job]] = []
        """A future for each waiting worker, through which it gets its next job."""

    async def get(self, blob: BlobId, picture: bytes, size: PreviewSize) -> bytes:
        """Return a preview, or no bytes if there is none.

        A picture that fails is cached as having none, so it does not end a process each time.
        """
        # Without the blob in the key, a quick answer would reveal that another member has an equal
        # picture.
        key = blob, (await asyncio.to_thread(sha256, picture)).digest(), size
        if key not in self._cached:
            async with turn_at("preview", PROCESSES_MAX):
                if key not in self._cached:  # another request may have made it during the wait
                    try:
                        return self._remember(key, await self._make(picture, size))
                    except OSError:  # no process can be started now, so a later request tries again
                        return b""
        self._cached.move_to_end(key)
        return self._cached[key]

    def _remember(self, key: _Key, preview: bytes) -> bytes:
        """Cache a preview and return it. The least recently used ones make room."""
        self._cached_bytes += len(preview) - len(self._cached.get(key, b""))
        self._cached[key] = preview
        while self._cached_bytes > CACHED_BYTES_MAX or len(self._cached) > CACHED_MAX:
            self._cached_bytes -= len(self._cached.popitem(last=False)[1])
        return preview

    async def _make(self, picture: bytes, size: PreviewSize) -> bytes:
        """Have an idle process make a preview, or start a new one. Raises OSError."""
        result = asyncio.Future[bytes]()
        job = picture, size, result
        if self._idle:
            self._idle.pop().set_result(job)
        else:
            cpu_s = PREVIEW_S_MAX * PREVIEWS_PER_PROCESS_MAX
            group = await start_limited(COMMAND, None, MEMORY_BYTES_MAX, cpu_s)
            worker = asyncio.create_task(self._work(group, job))
            self._workers.add(worker)
            worker.add_done_callback(self._workers.discard)
        # A cancelled request must not cancel the future, whose result the worker will still set.
        return await asyncio.shield(result)

    async def _work(self, group: ProcessGroup, job: _Job | None) -> None:
        """Pass jobs to a process until it fails, has done its share or stays idle; then end it."""
        jobs_left = PREVIEWS_PER_PROCESS_MAX
        try:
            while job is not None:
                picture, size, result = job
                preview = await _request_preview(group.process, picture, size)
                result.set_result(preview or b"")
                jobs_left -= 1
                job = await self._next_job() if jobs_left and preview is not None else None
            await _end(group)
        except BaseException:  # also if the peer stops while the process is ending
            await _end(group)
            raise

    async def _next_job(self) -> _Job | None:
        """Wait as an idle worker; return None if no job comes within ``IDLE_S_MAX``."""
        job = asyncio.Future[_Job]()
        self._idle.append(job)
        try:
            await asyncio.wait([job], timeout=IDLE_S_MAX)
        finally:
            if not job.done():
                self._idle.remove(job)
        return job.result() if job.done() else None


_of_loop: WeakKeyDictionary[asyncio.AbstractEventLoop, _Previews] = WeakKeyDictionary()
"""One cache for each event loop, since its futures and processes belong to that loop."""


async def _request_preview(
    process: asyncio.subprocess.Process, picture: bytes, size: PreviewSize
) -> bytes | None:
    """Return the preview that a process makes, which is empty if it declines the picture.

    Return None if the process has crashed, is too slow, or announces a preview that is not smaller
    than the picture. It must not be used again then.
    """
    assert process.stdin is not None, "the process was started with pipes"
    assert process.stdout is not None, "the process was started with pipes"
    with suppress(TimeoutError, ConnectionError, asyncio.IncompleteReadError):
        async with asyncio.timeout(PREVIEW_S_MAX):
            process.stdin.write(REQUEST.pack(len(picture), *size) + picture)
            await process.stdin.drain()
            (length,) = ANSWER.unpack(await process.stdout.readexactly(ANSWER.size))
            if length < len(picture):
                return await process.stdout.readexactly(length)
    return None


async def _end(group: ProcessGroup) -> None:
    """Kill a process, and wait until it and its pipes are gone."""
    process = group.process
    assert process.stdin is not None, "the process was started with pipes"
    if process.returncode is None:
        group.kill()
    await process.communicate()
    process.stdin.close()
    with suppress(ConnectionError):  # or asyncio logs it as never retrieved
        await process.stdin.wait_closed()
