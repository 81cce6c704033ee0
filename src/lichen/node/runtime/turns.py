"""Fair turns for the hosted members of one process: at its threads, and at heavy work.

A host runs the peers of all its members in one process, and one member's slow queries or many
uploads must not make the others wait. A member's work runs within ``for_member``. ``FairThreads``
then limits how many threads it occupies, and ``turn_at`` lets members alternate at work such as
scaling pictures.
"""

import asyncio
import threading
from collections import Counter, deque
from collections.abc import AsyncIterator, Callable, Hashable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import asynccontextmanager, contextmanager
from contextvars import ContextVar
from functools import partial
from pathlib import Path
from typing import Any
from weakref import WeakValueDictionary

from lichen.node.runtime import limits

_MEMBER: ContextVar[Path | None] = ContextVar("member", default=None)
_semaphores: WeakValueDictionary[Hashable, asyncio.Semaphore] = WeakValueDictionary()
"""The semaphores of ``turn_at``. Each is dropped when no block holds or awaits it."""


@contextmanager
def for_member(folder: Path | None) -> Iterator[None]:
    """Mark a block, and the tasks that it starts, as work for the member with this folder.

    None marks it as the work of a peer that is not hosted, such as the host's own.
    """
    token = _MEMBER.set(folder)
    try:
        yield
    finally:
        _MEMBER.reset(token)


def is_for_member() -> bool:
    """Return whether the running task works for a hosted member."""
    return _MEMBER.get() is not None


@asynccontextmanager
async def turn_at(work: str, at_once: int = 1) -> AsyncIterator[None]:
    """Wait for a turn at the named work, of which ``at_once`` blocks run at a time.

    A member's blocks first queue among themselves. So each member has at most one block running or
    in the common queue, and many blocks of one member cannot get ahead of another's first. All work
    that is for no member shares one such place.
    """
    key = asyncio.get_running_loop(), work  # a semaphore can be used in only one event loop
    own = _semaphores.setdefault((key, _MEMBER.get()), asyncio.Semaphore())
    common = _semaphores.setdefault(key, asyncio.Semaphore(at_once))
    async with own, common:
        yield


class FairThreads(ThreadPoolExecutor):
    """A thread pool in which each member occupies only a few threads; the host has no limit.

    A host makes it the event loop's default pool, which ``asyncio.to_thread`` uses.
    """

    def __init__(self) -> None:
        super().__init__(limits.THREADS_MAX, "asyncio")
        self._lock = threading.Lock()
        self._running = Counter[Path]()
        """How many calls of each member are in the pool, running or in its queue."""
        self._waiting: dict[Path, deque[tuple[Future[Any], Callable[[], Any]]]] = {}
        """The calls that each member has beyond that limit, with the futures of their callers."""

    def submit[**Arguments, Got](
        self, work: Callable[Arguments, Got], /, *args: Arguments.args, **named: Arguments.kwargs
    ) -> Future[Got]:
        """Queue a call for the member that the running task works for."""
        if (member := _MEMBER.get()) is None:
            return super().submit(work, *args, **named)
        future: Future[Got] = Future()
        with self._lock:
            waiting = self._waiting.setdefault(member, deque())
            waiting.append((future, partial(work, *args, **named)))
            if self._running[member] < limits.MEMBER_THREADS_MAX:
                self._start_next(member)
        return future

    def _start_next(self, member: Path) -> None:
        """Pass a member's oldest waiting call to the pool. The caller holds the lock."""
        future, work = self._waiting[member].popleft()
        super().submit(self._run, member, future, work)
        self._running[member] += 1

    def _run[Got](self, member: Path, future: Future[Got], work: Callable[[], Got]) -> None:
        """Run a call unless it was cancelled, and then queue the member's next one."""
        try:
            if future.set_running_or_notify_cancel():
                future.set_result(work())
        except BaseException as error:  # noqa: BLE001 (passed to the future)
            future.set_exception(error)
        with self._lock:
            self._running[member] -= 1
            if self._waiting[member]:
                self._start_next(member)
