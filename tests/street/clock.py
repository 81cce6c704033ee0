"""A clock that skips idle time, so that the product's timers keep their values.

Time passes as usual while anything works. When no socket is ready, no job of an executor is
unfinished, and every writer and auditor sleeps, it goes straight to the next timer. The clock is
that of the whole process, and cannot be taken out again.
"""

import asyncio
import math
import selectors
import sys
import threading
import time
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor, thread
from typing import Any

from lichen.store.auditor import Auditor
from lichen.store.writer import Writer

POLL_S = 0.001
"""How often the event loop checks whether the threads have finished."""


class Clock:
    """Replaces the clocks of the module ``time``."""

    def __init__(self) -> None:
        self._skipped_s = 0.0
        self._slept_s = 0.0
        self._error_s = 0.0
        self._jobs: set[Future[Any]] = set()
        self._workers: set[int] = set()
        self._sleeps: dict[threading.Thread, _Sleep] = {}
        self._replace_readings()
        self._watch_executors()
        self._watch_thread_of(Writer)
        self._watch_thread_of(Auditor)

    def new_loop(self) -> asyncio.AbstractEventLoop:
        return asyncio.SelectorEventLoop(_Selector(self))

    def sleep(self, seconds: float) -> None:
        """Let time pass at once, as it does for computers that are suspended."""
        self._slept_s += seconds

    def set(self, now_s: float) -> None:
        """Set the wall clock alone."""
        self._error_s += now_s - time.time()

    def is_idle(self) -> bool:
        self._jobs.difference_update([job for job in list(self._jobs) if job.done()])
        if self._jobs or self._workers:
            return False
        for owner in [sleeper for sleeper, sleep in self._sleeps.items() if sleep.until_s is None]:
            if owner.is_alive():
                return False
            del self._sleeps[owner]
        return True

    def skip_to(self, until_s: float) -> None:
        """Skip to a monotonic time, or to the earlier timer of a thread."""
        until_s = min([until_s, *(sleep.until_s or 0 for sleep in self._sleeps.values())])
        self._skipped_s += max(0, until_s - time.monotonic())
        for sleep in self._sleeps.values():
            sleep.end_if_due()

    def _replace_readings(self) -> None:
        monotonic = time.monotonic
        self._error_s = time.time() - monotonic()
        time.monotonic = lambda: monotonic() + self._skipped_s
        time.clock_gettime = lambda _kind: time.monotonic() + self._slept_s
        time.time = lambda: time.monotonic() + self._slept_s + self._error_s
        for name, module in list(sys.modules.items()):
            if name.startswith("lichen.") and vars(module).get("monotonic") is monotonic:
                module.monotonic = time.monotonic

    def _watch_executors(self) -> None:
        submit = ThreadPoolExecutor.submit
        run = thread._WorkItem.run

        def submit_watched(*args: Any, **kwargs: Any) -> Future[Any]:
            future = submit(*args, **kwargs)
            self._jobs.add(future)
            return future

        def run_watched(*args: Any) -> None:
            # A future is done before its callbacks have woken the event loop.
            self._workers.add(threading.get_ident())
            try:
                run(*args)
            finally:
                self._workers.discard(threading.get_ident())

        ThreadPoolExecutor.submit = submit_watched
        thread._WorkItem.run = run_watched

    def _watch_thread_of(self, kind: type[Writer | Auditor]) -> None:
        start: Callable[[Any], None] = kind.start

        def start_watched(owner: Writer | Auditor) -> None:
            sleep = owner._changed = _Sleep()
            start(owner)
            self._sleeps[owner._thread] = sleep

        kind.start = start_watched


class _Sleep(threading.Condition):
    """The condition on which one thread waits."""

    until_s: float | None = None
    """None while the thread is awake."""

    def wait(self, timeout: float | None = None) -> bool:
        self.until_s = math.inf if timeout is None else time.monotonic() + timeout
        try:
            return super().wait(timeout)
        finally:
            self.until_s = None

    def notify(self, n: int = 1) -> None:
        self.until_s = None
        super().notify(n)

    def end_if_due(self) -> None:
        if (self.until_s or math.inf) <= time.monotonic():
            with self:
                self.notify()


class _Selector(selectors.DefaultSelector):
    def __init__(self, clock: Clock) -> None:
        super().__init__()
        self._clock = clock

    def select(self, timeout: float | None = None) -> list[tuple[selectors.SelectorKey, int]]:
        if timeout == 0:
            return super().select(0)
        until_s = math.inf if timeout is None else time.monotonic() + timeout
        while True:
            is_idle = timeout is not None and self._clock.is_idle()
            ready = super().select(0 if is_idle else POLL_S)
            if ready or time.monotonic() >= until_s:
                return ready
            if is_idle and self._clock.is_idle():
                self._clock.skip_to(until_s)
