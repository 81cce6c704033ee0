"""Parallel signature verification for the writer thread.

libsodium releases the GIL, so threads help, but only if they can take the GIL between calls, and a
computing thread holds it for up to 5 ms. So while the writer prepares a batch, it verifies a
signature itself whenever some are queued, and afterwards joins the workers until none is left.
"""

import os
import threading
from queue import Empty, SimpleQueue

from lichen.feed.formats import FeedFormat
from lichen.feed.message import ChainedMessage, Message, Rejected

WORKERS_MAX = 4
"""Worker threads at most; beyond that, the writer's own work is the bottleneck."""

BACKLOG_MAX = 4
"""Queued jobs at which the writer verifies one itself.

Workers can fetch their next job only while the writer is inside libsodium.
"""
KEPT_MAX = 4
"""The first jobs of a batch, which the writer does itself: waking a worker takes longer."""

Verdict = Message | Rejected


class SignaturePass:
    """The signatures of one batch. Belongs to the writer thread; ``finish`` ends it."""

    __slots__ = ("_jobs", "_kept", "_outstanding", "_verdicts")

    def __init__(self, jobs: SimpleQueue[_Job | None]) -> None:
        self._jobs = jobs
        self._kept: list[_Job] = []
        self._verdicts: SimpleQueue[_Verdict] = SimpleQueue()
        self._outstanding = 0

    def add(self, number: int, feed_format: FeedFormat, message: ChainedMessage) -> None:
        """Queue a signature; ``number`` is the key of its verdict in the result."""
        job = (number, feed_format, message, self._verdicts)
        self._outstanding += 1
        if len(self._kept) < KEPT_MAX:
            self._kept.append(job)
        else:
            self._jobs.put(job)
            if self._jobs.qsize() > BACKLOG_MAX:
                self._help()

    def finish(self) -> dict[int, Verdict]:
        """Check what is left and return all verdicts by number."""
        own_jobs, self._kept = self._kept, []
        for job in own_jobs:
            _perform(job)
        while self._help():
            pass
        verdicts: dict[int, Verdict] = {}
        error: Exception | None = None
        for _ in range(self._outstanding):
            number, verdict = self._verdicts.get()
            if isinstance(verdict, Exception):
                error = verdict
            else:
                verdicts[number] = verdict
        self._outstanding = 0
        if error is not None:
            raise error
        return verdicts

    def _help(self) -> bool:
        try:
            job = self._jobs.get_nowait()
        except Empty:
            return False
        assert job is not None, "workers are stopped only after the last pass"
        _perform(job)
        return True


_Verdict = tuple[int, Verdict | Exception]
_Job = tuple[int, FeedFormat, ChainedMessage, SimpleQueue[_Verdict]]


class SignatureThreads:
    """The worker threads, started once and shared by all batches, one after the other."""

    __slots__ = ("_jobs", "_threads")

    def __init__(self, count: int | None = None) -> None:
        if count is None:
            count = min(WORKERS_MAX, max(1, cores() - 1))
        self._jobs: SimpleQueue[_Job | None] = SimpleQueue()
        self._threads = [
            threading.Thread(target=_work, args=(self._jobs,), name=f"signatures-{n}", daemon=True)
            for n in range(count)
        ]
        for thread in self._threads:
            thread.start()

    def begin(self) -> SignaturePass:
        """Begin a batch."""
        return SignaturePass(self._jobs)

    def close(self) -> None:
        """Stop the threads."""
        for _ in self._threads:
            self._jobs.put(None)
        for thread in self._threads:
            thread.join()


def cores() -> int:
    """Return how many cores this process may use, as far as the system reports it."""
    if hasattr(os, "sched_getaffinity"):
        return len(os.sched_getaffinity(0))
    return os.cpu_count() or 1


def _work(jobs: SimpleQueue[_Job | None]) -> None:
    while (job := jobs.get()) is not None:
        _perform(job)


def _perform(job: _Job) -> None:
    number, feed_format, message, verdicts = job
    try:
        verdicts.put((number, feed_format.verify(message)))
    except Exception as error:  # noqa: BLE001 (raised again in the writer, which waits for it)
        verdicts.put((number, error))
