"""The writer thread, which performs all writes in order of priority.

Publishing and the folding that a page awaits go first, then received messages, then local state;
views are folded when nothing else is queued. Work that has waited ``WAIT_S_MAX`` goes next, so
nothing starves. Queued work of one kind is taken together, to share a transaction. Closing finishes
all accepted work; unfolded messages are folded in the next run.
"""

import threading
import time
from collections import deque
from collections.abc import Callable, Sequence
from concurrent.futures import Future
from typing import Any, Generic, TypeVar

from lichen.store.errors import StoreClosed, StoreError, writing

FOLD_WAIT_S_MAX = 1.0
"""How long incoming messages can postpone folding before it gets one slice.

A slice is a few hundred of the closest people's newest messages, so there is something to read
meanwhile. With four times as many slices, a first sync takes 3 % longer.
"""
FOLD_CALM_S = 0.03
"""Idle time before folding starts: between two batches of a sync it would delay the second."""
FOLD_CALM_WORKS = 5
"""Caps that idle time at a multiple of the preceding work.

A well-connected peer receives single messages all the time, and those are not a sync.
"""
WAIT_S_MAX = 0.5
"""How long lower priorities can be skipped, so that they still progress in a first sync."""

Job = Callable[[], None]
"""A function without a result that runs in the writer thread."""
Asked = TypeVar("Asked")
Got = TypeVar("Got")


class Task(Generic[Asked, Got]):
    """A request to the writer, and the future of its result."""

    __slots__ = ("asked", "future", "since", "weight")

    def __init__(self, asked: Asked, weight: int) -> None:
        self.asked = asked
        self.weight = weight
        self.future: Future[Got] = Future()
        self.since = time.monotonic()


class Lane(Generic[Asked, Got]):
    """Tasks of one priority. ``perform`` gets several at once and must resolve each."""

    __slots__ = ("_perform", "_tasks", "_weight_max")

    def __init__(
        self, perform: Callable[[Sequence[Task[Asked, Got]]], None], *, weight_max: int
    ) -> None:
        self._perform = perform
        self._weight_max = weight_max
        self._tasks: deque[Task[Asked, Got]] = deque()

    def put(self, task: Task[Asked, Got]) -> None:
        """Add a task at the end."""
        self._tasks.append(task)

    @property
    def since(self) -> float | None:
        """When the first task was queued; None if there is none."""
        return self._tasks[0].since if self._tasks else None

    def take(self) -> Callable[[], None]:
        """Dequeue one task or more, up to ``weight_max``; return a function to perform them."""
        taken: list[Task[Asked, Got]] = []
        weight = 0
        while self._tasks:
            weight += self._tasks[0].weight
            if taken and weight > self._weight_max:
                break
            task = self._tasks.popleft()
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
        self._thread = threading.Thread(target=self._run, name="store-writer", daemon=True)

    def start(self) -> None:
        """Start the thread."""
        self._thread.start()

    def submit(self, lane: Lane[Asked, Got], asked: Asked, *, weight: int = 1) -> Future[Got]:
        """Queue work and return the future of its answer."""
        task: Task[Asked, Got] = Task(asked, weight)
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
                    self._changed.wait(self._until_fold())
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
        overdue = time.monotonic() - WAIT_S_MAX
        chosen: Lane[Any, Any] | None = None
        for lane in self._lanes:
            since = lane.since
            if since is None:
                continue
            if chosen is None:
                chosen = lane
            elif since < overdue:
                return lane
        return None if self._is_fold_overdue() and not self._is_closing else chosen

    def _is_fold_overdue(self) -> bool:
        since = self._unfolded_since
        return since is not None and since < time.monotonic() - FOLD_WAIT_S_MAX

    def _is_fold_due(self) -> bool:
        if self._is_woken:
            self._is_woken, self._fold_at = False, self._calm_at
            self._unfolded_since = self._unfolded_since or time.monotonic()
        is_calm = self._fold_at is not None and self._fold_at <= time.monotonic()
        return is_calm or self._is_fold_overdue()

    def _until_fold(self) -> float | None:
        return None if self._fold_at is None else max(0.0, self._fold_at - time.monotonic())
