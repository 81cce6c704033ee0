"""The writer thread, which performs all writes in order of priority.

Publishing and the folding that a page awaits go first, then received messages, then local state;
views are folded when nothing else is queued. Work skipped for ``WAIT_S_MAX`` goes next, so
nothing starves. Queued work of one kind is taken together, to share a transaction, and may wait for
more. Closing finishes all accepted work; unfolded messages are folded in the next run.
"""

import threading
import time
from collections import deque
from collections.abc import Callable, Sequence
from concurrent.futures import Future
from typing import Any

from lichen.store.errors import StoreClosed, StoreError, writing

FOLD_WAIT_S_MAX = 1.0
"""How long incoming messages can postpone folding before it gets one slice.

A slice is a few hundred of the closest people's newest messages, so there is something to read
meanwhile. With four times as many slices, a first sync takes 3 % longer.
"""
FOLD_CALM_S = 0.03
"""Idle time before folding starts: between two batches of a sync it would delay the second."""
FOLD_CALM_WORKS = 5
"""Caps ``FOLD_CALM_S`` at this multiple of the time that the preceding work took.

A well-connected peer receives single messages all the time, and those are not a sync.
"""
WAIT_S_MAX = 0.5
"""How long lower priorities can be skipped, so that they still progress in a first sync."""
LINGER_S = 0.15
"""How long tasks that may linger wait for the next one."""
LINGER_S_MAX = 3.0
"""How long the oldest of the lingering tasks waits at most."""
THREAD_NAME = "store-writer"

Job = Callable[[], None]
"""A function without a result that runs in the writer thread."""


class Task[Asked, Got]:
    """A request to the writer, and the future of its result."""

    __slots__ = ("asked", "future", "may_linger", "since", "weight")

    def __init__(self, asked: Asked, weight: int, *, may_linger: bool = False) -> None:
        self.may_linger = may_linger
        self.asked = asked
        self.weight = weight
        self.future: Future[Got] = Future()
        self.since = time.monotonic()


class Lane[Asked, Got]:
    """Tasks of one priority. ``perform`` gets several at once and must resolve each."""

    __slots__ = ("_done_at", "_perform", "_tasks", "_urgent", "_weight", "weight_max")

    def __init__(
        self, perform: Callable[[Sequence[Task[Asked, Got]]], None], *, weight_max: int
    ) -> None:
        self._perform = perform
        self.weight_max = weight_max
        self._weight = self._urgent = 0
        self._done_at = 0.0
        self._tasks: deque[Task[Asked, Got]] = deque()

    def put(self, task: Task[Asked, Got]) -> None:
        """Add a task at the end."""
        self._tasks.append(task)
        self._weight += task.weight
        self._urgent += not task.may_linger

    @property
    def has_tasks(self) -> bool:
        """Whether any task is queued. From any thread."""
        return bool(self._tasks)

    @property
    def due_at(self) -> float:
        """When the queued tasks are to be performed."""
        first = self._tasks[0]
        last = self._tasks[-1]
        if not first.may_linger:
            return first.since
        if self._urgent or self._weight > self.weight_max:
            return min(last.since, first.since + LINGER_S_MAX)
        # A sender may have been paused until the previous tasks were done.
        return min(max(last.since, self._done_at) + LINGER_S, first.since + LINGER_S_MAX)

    @property
    def skipped_since(self) -> float:
        """Since when other work has gone first. The length of the own queue does not count."""
        return max(self.due_at, self._done_at)

    def take(self) -> Callable[[], None]:
        """Dequeue one task or more, up to ``weight_max``; return a function to perform them."""
        taken: list[Task[Asked, Got]] = []
        weight = 0
        while self._tasks:
            weight += self._tasks[0].weight
            if taken and weight > self.weight_max:
                break
            task = self._tasks.popleft()
            self._weight -= task.weight
            self._urgent -= not task.may_linger
            if task.future.set_running_or_notify_cancel():
                taken.append(task)
        return lambda: self._do(taken)

    def _do(self, tasks: Sequence[Task[Asked, Got]]) -> None:
        if not tasks:
            return
        try:
            self._perform(tasks)
        except Exception as error:  # noqa: BLE001 (passed to the futures)
            for task in tasks:
                if not task.future.done():
                    task.future.set_exception(error)
        self._done_at = time.monotonic()


def is_writer_thread() -> bool:
    """Return whether the caller is a writer thread, which cannot wait for its own work."""
    return threading.current_thread().name == THREAD_NAME


def resolve(waiter: Future[None], error: Exception | None = None) -> None:
    """Resolve a future, unless it is done or cancelled."""
    if waiter.done() or not waiter.set_running_or_notify_cancel():
        return
    if error is None:
        waiter.set_result(None)
    else:
        waiter.set_exception(error)


def do_jobs(tasks: Sequence[Task[Job, None]]) -> None:
    """Run jobs in order; a failure affects only its own future."""
    for task in tasks:
        try:
            with writing():
                task.asked()
        except StoreError as error:
            task.future.set_exception(error)
        else:
            task.future.set_result(None)


class Writer:
    """The writer thread.

    ``lanes``: most urgent first. ``fold`` does a slice of folding and returns after how many
    seconds it has more to do, None if there is nothing left.
    """

    def __init__(self, lanes: Sequence[Lane[Any, Any]], fold: Callable[[], float | None]) -> None:
        self._lanes = tuple(lanes)
        self._fold = fold
        self._changed = threading.Condition()
        self._is_closing = False
        self._fold_at: float | None = time.monotonic()
        self._unfolded_since: float | None = self._fold_at
        self._calm_at = 0.0
        self._is_woken = False
        self._thread = threading.Thread(target=self._run, name=THREAD_NAME, daemon=True)

    def start(self) -> None:
        """Start the thread."""
        self._thread.start()

    def submit[Asked, Got](
        self, lane: Lane[Asked, Got], asked: Asked, *, weight: int = 1, may_linger: bool = False
    ) -> Future[Got]:
        """Queue work and return the future of its answer; ``may_linger`` lets it wait for more."""
        task: Task[Asked, Got] = Task(asked, weight, may_linger=may_linger)
        with self._changed:
            if self._is_closing:
                raise StoreClosed
            lane.put(task)
            self._changed.notify()
        return task.future

    def fold_when_calm(self) -> None:
        """Note that there is something to fold, which need not delay incoming messages."""
        with self._changed:
            self._is_woken = True
            self._changed.notify()

    def close(self) -> None:
        """Finish all accepted work and end the thread."""
        with self._changed:
            self._is_closing = True
            self._changed.notify()
        if self._thread.is_alive():
            self._thread.join()

    def _run(self) -> None:
        while True:
            with self._changed:
                lane = self._next()
                while lane is None and not self._is_closing and not self._is_fold_due():
                    self._changed.wait(self._until_due())
                    lane = self._next()
                if lane is None and self._is_closing:
                    return
                work = None if lane is None else lane.take()
            if work is None:
                more_in_s = self._fold()
                now = time.monotonic()
                self._fold_at = None if more_in_s is None else now + more_in_s
                self._unfolded_since = None if more_in_s is None else now
            else:
                since = time.monotonic()
                work()
                self._put_off_folding(since, is_awaited=lane is self._lanes[-1])

    def _put_off_folding(self, since: float, *, is_awaited: bool) -> None:
        """Schedule folding after a short idle time, or at once if a job may be waiting for it."""
        now = time.monotonic()
        calm_s = 0.0 if is_awaited else min(FOLD_CALM_S, FOLD_CALM_WORKS * (now - since))
        self._fold_at = self._calm_at = now + calm_s
        if self._unfolded_since is None:
            self._unfolded_since = now

    def _next(self) -> Lane[Any, Any] | None:
        """Choose the most urgent lane, or one that has waited too long, or (None) folding."""
        now = time.monotonic()
        chosen: Lane[Any, Any] | None = None
        for lane in self._lanes:
            if not lane.has_tasks or (lane.due_at > now and not self._is_closing):
                continue
            if chosen is None:
                chosen = lane
            elif lane.skipped_since < now - WAIT_S_MAX:
                return lane
        return None if self._is_fold_overdue() and not self._is_closing else chosen

    def _is_fold_overdue(self) -> bool:
        since = self._unfolded_since
        return since is not None and since < time.monotonic() - FOLD_WAIT_S_MAX

    def _is_fold_due(self) -> bool:
        if self._is_woken:
            self._is_woken = False
            self._fold_at = self._calm_at
            self._unfolded_since = self._unfolded_since or time.monotonic()
        is_idle = not any(lane.has_tasks for lane in self._lanes)
        is_calm = is_idle and self._fold_at is not None and self._fold_at <= time.monotonic()
        return is_calm or self._is_fold_overdue()

    def _until_due(self) -> float | None:
        due_at = min((lane.due_at for lane in self._lanes if lane.has_tasks), default=self._fold_at)
        return None if due_at is None else max(0.0, due_at - time.monotonic())
