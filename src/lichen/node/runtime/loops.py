"""Supervises background loops: logs a failure, starts the loop again, and reports if that lasts.

A loop is an async function that runs until it returns or is cancelled. After an exception it is
called again, so it must find its work in saved state, as after a start of the peer. Above all, it
decides from the own feed what is left to sign, or it would publish a message twice. An installed
app's work is not known to do so, and is therefore not restarted once it has signed something.

``Loops`` is a group. Each part of a peer has its own, whose parent is the peer's, and a hosted
member's has the host's as its parent. So closing a peer ends all its loops, and ``Loops.problems``
gives ``lichen health``, ``lichen doctor`` and Home all that keep failing.
"""

import asyncio
from collections import deque
from collections.abc import Awaitable, Callable, Coroutine, Iterator
from contextvars import Context, ContextVar
from time import monotonic
from typing import Any, NamedTuple

from lichen.node.errors import ApiError
from lichen.node.logs import log
from lichen.node.tasks import wait_at_most
from lichen.words import N_, Phrase

PAUSE_S_MIN = 1.0
PAUSE_S_MAX = 60.0
"""The pause before a restart doubles with each failure, within these bounds."""
FAILURES_MIN = 3
"""A loop is reported after this many failures. Fewer are only logged: a restart has helped."""
RECOVERY_S = 30.0
"""A loop has recovered once it has run this much longer than its shortest recent failed run."""
FORGET_S = 900.0
"""A run this long clears the failures. It exceeds every loop's wait for its first round."""
END_S_MAX = 5.0
"""How long an app may take to end its work, and again after it is cancelled."""

Function = Callable[[], Awaitable[object]]
_CURRENT: ContextVar[Loop | None] = ContextVar("loop", default=None)


class Failure(NamedTuple):
    """A loop that does not work."""

    name: str
    title: str
    fault: str
    """The class of the exception. Its text is left out, because it may be private."""
    is_stopped: bool
    """The loop is not repeatable and has signed something, so it is not restarted."""
    is_of_installed_app: bool = False

    @property
    def error(self) -> ApiError:
        """The problem and its remedy."""
        values = {"title": self.title, "name": self.name, "fault": self.fault}
        details = "({fault})" if self.title == self.name else "({name}, {fault})"
        task = Phrase("{title} " + details, values)
        if self.is_stopped:
            hint = N_(
                "This installed app has stopped, since it could publish a message twice. It starts "
                "again with Lichen. Send its author the lines task-failed from Lichen's output."
            )
        elif self.is_of_installed_app:
            hint = N_(
                "Lichen keeps trying. Send the author of this installed app the lines task-failed "
                "from Lichen's output."
            )
        else:
            hint = N_("Lichen keeps trying. If this lasts, check the disk and restart Lichen.")
        return ApiError("failed", failing_words(task), hint)


def failing_words(tasks: str) -> Phrase:
    """Return the sentence with which every report names what fails."""
    return N_("Some work in the background is failing: {tasks}.", tasks=tasks)


class Loop:
    """One supervised function, and its recent failures."""

    def __init__(
        self, group: Loops, name: str, title: str, function: Function, *, is_repeatable: bool
    ) -> None:
        self.group = group
        self.name = name
        self.title = title
        self.last_write: asyncio.Future[Any] | None = None
        """The newest publication that it has handed to the store, which writes them in order."""
        self.ended = asyncio.Event()
        """Set once the function has returned, or must not be called again."""
        self._function = function
        self._is_repeatable = is_repeatable
        self._is_stopped = False
        self._began_at: float | None = None
        """When the present run began; None between a failure and the restart."""
        self._failed_runs_s: deque[float] = deque(maxlen=FAILURES_MIN)
        """How long each of the last failed runs had lasted."""
        self._pause_s = 0.0
        self._fault = ""
        """The class of the last exception."""

    def failure(self) -> Failure | None:
        """Return what to report, or None if the loop works."""
        if not (self._is_stopped or self._keeps_failing()):
            return None
        name = f"member/{self.name}" if self.group.member else self.name
        return Failure(
            name=name,
            title=self.title,
            fault=self._fault,
            is_stopped=self._is_stopped,
            is_of_installed_app=not self._is_repeatable,
        )

    def _keeps_failing(self) -> bool:
        if len(self._failed_runs_s) < FAILURES_MIN:
            return False
        # Many loops sleep before their first round, so that merely running proves nothing.
        return self._run_s() < min(self._failed_runs_s) + RECOVERY_S

    def _run_s(self) -> float:
        return 0.0 if self._began_at is None else monotonic() - self._began_at

    async def supervise(self) -> None:
        """Call the function, and again after each failure, until the loop is over."""
        _CURRENT.set(self)
        while not await self._attempt():
            # In a task of its own, because a timeout cancels its task for a moment, and a loop
            # whose task is being cancelled counts as ended.
            if await asyncio.create_task(self._pause()):
                return
            if self.last_write is None:
                continue
            # A write outlives the failure. The next run must find it in the own feed, or it would
            # sign the same message again.
            await asyncio.wait([self.last_write])
            if not self._is_repeatable:
                self._is_stopped = True
                await self.ended.wait()  # the task stays, so that ``problems`` reports it
            if self.ended.is_set():
                return

    async def _pause(self) -> bool:
        """Wait before a restart, and return whether the loop was ended meanwhile."""
        return await wait_at_most(self._pause_s, self.ended.wait())

    async def _attempt(self) -> bool:
        """Call the function once, and return whether the loop is over."""
        supervisor = asyncio.current_task()
        assert supervisor is not None, "a coroutine runs in a task"
        self._began_at = monotonic()
        try:
            # In a task of its own, because a failing task group cancels the task that opened it.
            await asyncio.create_task(self._run(), name=self.name)
        except asyncio.CancelledError as error:
            if supervisor.cancelling():
                raise
            self._record_failure(error)  # only something that it awaited was cancelled
        except Exception as error:  # noqa: BLE001 (logged and reported)
            self._record_failure(error)
        return self.ended.is_set() or supervisor.cancelling() > 0

    async def _run(self) -> None:
        await self._function()
        self.ended.set()  # at once, or ``start_once`` would leave new work to a loop that is over

    def _record_failure(self, error: BaseException) -> None:
        """Log a failure, and set the pause before the restart."""
        run_s = self._run_s()
        if run_s >= FORGET_S:
            self._failed_runs_s.clear()
            self._pause_s = 0.0
        self._failed_runs_s.append(run_s)
        self._began_at = None
        self._pause_s = min(max(2 * self._pause_s, PAUSE_S_MIN), PAUSE_S_MAX)
        member_field = {"member": self.group.member} if self.group.member else {}
        log.error("task-failed", task=self.name, **member_field, exc_info=error)
        # A task group wraps its errors, and the class of the wrapper would tell nothing.
        while isinstance(error, BaseExceptionGroup):
            error = error.exceptions[0]
        self._fault = type(error).__name__


class Loops:
    """A group of loops that end together. Those of a group also belong to its ``parent``."""

    def __init__(self, parent: Loops | None = None, *, member: str = "") -> None:
        self._parent = parent
        self._member = member
        self._loops: dict[asyncio.Task[None], Loop] = {}

    def report_to(self, host: Loops, member: str) -> None:
        """Make the loops of a hosted member part of the host's. Call it before any has started."""
        self._parent = host
        self._member = member

    @property
    def member(self) -> str:
        """The id of the hosted member for whom the loops run, or an empty text."""
        return self._member or (self._parent.member if self._parent else "")

    @property
    def is_running(self) -> bool:
        """Whether any loop runs, or waits for its restart."""
        return any(self._running())

    def start(
        self,
        name: str,
        title: str,
        function: Function,
        *,
        context: Context | None = None,
        is_repeatable: bool = True,
    ) -> asyncio.Task[None]:
        """Run a function, and again after each failure. Cancelling the returned task ends that.

        ``name`` is for the log, and ``title`` tells people what is affected. ``context`` replaces
        the caller's context variables. A function that is not known to be repeatable is not called
        again once it has signed something.
        """
        loop = Loop(self, name, title, function, is_repeatable=is_repeatable)
        task = asyncio.create_task(loop.supervise(), context=context)
        self._add(task, loop)
        return task

    def start_once(
        self, name: str, title: str, function: Function, *, context: Context | None = None
    ) -> asyncio.Task[None]:
        """Like ``start``, unless this group has started a loop of that name that still runs."""
        for task, loop in self._running():
            if loop.name == name and loop.group is self:
                return task
        return self.start(name, title, function, context=context)

    def problems(self) -> list[Failure]:
        """Return the loops that keep failing, without repetitions."""
        return sorted({failure for _, loop in self._running() if (failure := loop.failure())})

    async def finish(self, timeout_s: float | None = None) -> bool:
        """Restart nothing, and wait for the functions to return. Return whether all have.

        It does not interrupt them, so the caller must have told them to end in some other way.
        """
        for loop in self._loops.values():
            loop.ended.set()
        if not self._loops:
            return True
        _, unfinished = await asyncio.wait(self._loops, timeout=timeout_s)
        return not unfinished

    def cancel(self) -> None:
        """Cancel the loops without waiting for them."""
        for task in self._loops:
            task.cancel()

    async def close(self, timeout_s: float | None = None) -> None:
        """Cancel the loops, and wait until they have ended. The group can be used again."""
        self.cancel()
        await self.finish(timeout_s)

    def _add(self, task: asyncio.Task[None], loop: Loop) -> None:
        self._loops[task] = loop
        task.add_done_callback(self._loops.pop)
        if self._parent is not None:
            self._parent._add(task, loop)

    def _running(self) -> Iterator[tuple[asyncio.Task[None], Loop]]:
        """Yield the loops that run or wait for a restart, and are not being cancelled."""
        for task, loop in self._loops.items():
            if not (loop.ended.is_set() or task.cancelling()):
                yield task, loop


def current_loop() -> Loop | None:
    """Return the loop that the running task works for; None outside any."""
    return _CURRENT.get()


def note_signing(written: asyncio.Future[Any]) -> None:
    """Note that the calling loop, if there is one, has a message signed.

    The gate calls it with the pending write of each publication, for which a restart then waits.
    """
    if loop := _CURRENT.get():
        loop.last_write = written


def start_job[Got](
    name: str, work: Coroutine[object, object, Got], *, context: Context | None = None
) -> asyncio.Task[Got]:
    """Run work once in the background, and log its failure. It is not repeated.

    The caller has to keep the task, since the event loop holds only a weak reference to it.
    """

    def log_failure(task: asyncio.Task[Got]) -> None:
        if not task.cancelled() and (error := task.exception()):
            log.error("task-failed", task=name, exc_info=error)

    task = asyncio.create_task(work, context=context)
    task.add_done_callback(log_failure)
    return task
