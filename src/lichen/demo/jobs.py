"""Background work that knows what it is waiting for, so that the map can say so."""

import asyncio
from collections.abc import Callable, Coroutine, Iterator
from contextlib import contextmanager
from contextvars import Context, ContextVar
from typing import Literal

import msgspec

from lichen.demo.arrivals import Item
from lichen.node.errors import ApiError, from_store_error
from lichen.node.logs import log
from lichen.store.errors import StoreError
from lichen.words import N_

Work = Coroutine[None, None, object]


class Need(msgspec.Struct, frozen=True):
    """A peer lacks an item."""

    reader: str
    item: Item


class Obstacle(msgspec.Struct, frozen=True):
    """Something that the visitor has changed, and can change back.

    ``name`` is off, has left the street, is cut from ``other``, blocks it or does not follow it.
    """

    kind: Literal["off", "left", "cut", "block", "unfollowed"]
    name: str
    other: str = ""


class Changes:
    """Wakes whatever waits for a change in the demo, be it of a log, a link or a job."""

    def __init__(self) -> None:
        self.next = asyncio.Event()
        """Set at the next change. Get it before reading the state."""

    def notify(self) -> None:
        """Report a change."""
        self.next.set()
        self.next = asyncio.Event()

    async def until(self, condition: Callable[[], object]) -> None:
        """Wait until a condition holds."""
        while not condition():
            await self.next.wait()


class Job:
    """A task with the things that it waits for, and the error with which it has ended."""

    def __init__(self, work: Work, changes: Changes) -> None:
        self.error: ApiError | None = None
        self.is_running = True
        self._changes = changes
        self._waits: list[Need | Obstacle | Job] = []
        # A form's context would forbid publishing while the public network is off.
        context = Context()
        context.run(_JOB.set, self)
        self.task = asyncio.create_task(work, context=context)
        self.task.add_done_callback(self._end)

    def _end(self, task: asyncio.Task[object]) -> None:
        match None if task.cancelled() else task.exception():
            case ApiError() as error:
                self.error = error
            case StoreError() as error:
                self.error = from_store_error(error)
            case Exception() as error:
                log.error("demo-job-failed", exc_info=error)
                self.error = ApiError("failed", N_("This is a bug in Lichen."))
        self.is_running = False
        self._changes.notify()

    def waits(self) -> Iterator[Need | Obstacle]:
        """Yield what the job waits for now, directly or through other jobs."""
        for wait in self._waits:
            yield from wait.waits() if isinstance(wait, Job) else [wait]

    async def result(self) -> None:
        """Wait until the job has ended. Raises its ApiError if it failed."""
        if self.is_running:
            with waiting_for(self):
                await self._changes.until(lambda: not self.is_running)
        if self.error:
            raise self.error


_JOB: ContextVar[Job | None] = ContextVar("job", default=None)


@contextmanager
def waiting_for(wait: Need | Obstacle | Job) -> Iterator[None]:
    """Note what the running job, if there is one, waits for during a block."""
    job = _JOB.get()
    if job is None:
        yield
        return
    job._waits.append(wait)
    job._changes.notify()
    try:
        yield
    finally:
        job._waits.remove(wait)
        job._changes.notify()


class Jobs:
    """The running jobs of a demo."""

    def __init__(self, changes: Changes) -> None:
        self._changes = changes
        self._tasks: set[asyncio.Task[object]] = set()

    def start(self, work: Work) -> Job:
        """Run work in the background."""
        job = Job(work, self._changes)
        self._tasks.add(job.task)
        job.task.add_done_callback(self._tasks.discard)
        self._changes.notify()
        return job

    async def close(self) -> None:
        """Cancel all jobs, and wait for their end."""
        while self._tasks:
            for task in self._tasks:
                task.cancel()
            await asyncio.wait(self._tasks)
