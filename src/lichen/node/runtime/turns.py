"""Fair turns for the hosted members of one process: at its threads, and at heavy work."""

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
_locks: WeakValueDictionary[Hashable, asyncio.Semaphore] = WeakValueDictionary()


@contextmanager
def for_member(folder: Path | None) -> Iterator[None]:
    """Mark a block, and the tasks that it starts, as work for the member with this folder."""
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
    """Run so many blocks of this name at a time. Each member has at most one in the queue."""
    key = asyncio.get_running_loop(), work
    own = _locks.setdefault((key, _MEMBER.get()), asyncio.Semaphore())
    common = _locks.setdefault(key, asyncio.Semaphore(at_once))
    async with own, common:
        yield


class FairThreads(ThreadPoolExecutor):
    """A thread pool in which each member occupies only a few threads; the host has no limit."""

    def __init__(self) -> None:
        super().__init__(limits.THREADS_MAX, "asyncio")
        self._turns = threading.Lock()
        self._running = Counter[Path]()
        self._waiting: dict[Path, deque[tuple[Future[Any], Callable[[], Any]]]] = {}

    def submit[**Arguments, Got](
        self, work: Callable[Arguments, Got], /, *args: Arguments.args, **named: Arguments.kwargs
    ) -> Future[Got]:
        """Queue a call for the member that the running task works for."""
        if (member := _MEMBER.get()) is None:
            return super().submit(work, *args, **named)
        future: Future[Got] = Future()
        with self._turns:
            waiting = self._waiting.setdefault(member, deque())
            waiting.append((future, partial(work, *args, **named)))
            if self._running[member] < limits.MEMBER_THREADS_MAX:
                self._start_next(member)
        return future

    def _start_next(self, member: Path) -> None:
        future, work = self._waiting[member].popleft()
        super().submit(self._run, member, future, work)
        self._running[member] += 1

    def _run[Got](self, member: Path, future: Future[Got], work: Callable[[], Got]) -> None:
        try:
            if future.set_running_or_notify_cancel():
                future.set_result(work())
        except BaseException as error:  # noqa: BLE001 (passed to the future)
            future.set_exception(error)
        with self._turns:
            self._running[member] -= 1
            if self._waiting[member]:
                self._start_next(member)
