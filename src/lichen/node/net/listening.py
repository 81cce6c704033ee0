"""The listening clock, by which every deadline for a remote peer is measured.

No timeout may blame a peer for time in which we did not read. The event loop reads nothing during a
*stall*: a long turn, or a time in which the process was stopped. The listening clock is the loop's
clock without these stalls, so a deadline moves back by the length of each.

A timer, the *beat*, finds them. It is due every ``BEAT_S``. When the beat is more than
``BEAT_LATE_S`` overdue, the clock stands still until the beat has run, which takes a new turn with
a new look at all sockets. So a turn of any length counts for at most ``BEAT_S + BEAT_LATE_S``. The
clock therefore still advances on a server that is always busy, and a dead peer is dropped there
after a number of turns.

The core (``gossip.Node``) runs on this clock, so compare its times with ``listening_time()``, not
with the loop's. What limits a rate or a lifetime uses real time. For a connection that we pause
ourselves, see ``Link.read_since`` and ``gossip/connections/flow_control.py``.
"""

import asyncio
import weakref
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from contextvars import Context
from typing import NamedTuple

from lichen.node.runtime import limits


class Reading(NamedTuple):
    """The listening clock at one moment."""

    now: float
    stalled_s: float
    """The length of all stalls so far, by which ``now`` is behind the loop's clock."""


class ListeningClock:
    """The listening clock of one event loop. ``listening_clock()`` returns it."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        # A strong reference would keep every closed loop in ``_clocks``.
        self._loop: asyncio.AbstractEventLoop = weakref.proxy(loop)
        self._stalled_s = 0.0
        """The length of the stalls before the last beat."""
        self._schedule_beat(loop.time())

    def read(self) -> Reading:
        """Return the time, and how far it is behind the loop's."""
        loop_time = self._loop.time()
        # ``_stands_still_at`` is the loop's time at which the next beat counts as overdue.
        if loop_time <= self._stands_still_at:
            return Reading(loop_time - self._stalled_s, self._stalled_s)
        # The loop is in a stall, which the beat has not yet added to ``_stalled_s``.
        now = self._stands_still_at - self._stalled_s
        return Reading(now, loop_time - now)

    def now(self) -> float:
        """Return the time in seconds."""
        return self.read().now

    def _beat(self) -> None:
        loop_time = self._loop.time()
        self._stalled_s += max(0.0, loop_time - self._stands_still_at)
        self._schedule_beat(loop_time)

    def _schedule_beat(self, loop_time: float) -> None:
        beat_at = loop_time + limits.BEAT_S
        self._stands_still_at = beat_at + limits.BEAT_LATE_S
        # The beat outlives its first user, and must not hold on to that user's context.
        self._loop.call_at(beat_at, self._beat, context=Context())


_clocks: weakref.WeakKeyDictionary[asyncio.AbstractEventLoop, ListeningClock] = (
    weakref.WeakKeyDictionary()
)


def listening_clock() -> ListeningClock:
    """Return the clock of the running loop, which all peers in that loop share."""
    loop = asyncio.get_running_loop()
    clock = _clocks.get(loop)
    if clock is None:
        clock = _clocks[loop] = ListeningClock(loop)
    return clock


def listening_time() -> float:
    """Return the time on the running loop's listening clock."""
    return listening_clock().now()


class Deadline:
    """Calls a function at a time on the listening clock, unless it is cancelled before."""

    __slots__ = ("_at", "_callback", "_timer")

    def __init__(self, at: float, callback: Callable[[], object]) -> None:
        self._at = at
        self._callback = callback
        self._set_timer()

    @classmethod
    def after(cls, seconds: float, callback: Callable[[], object]) -> Deadline:
        """Return a deadline that is so many seconds from now."""
        return cls(listening_time() + seconds, callback)

    def cancel(self) -> None:
        """Do not call the function."""
        self._timer.cancel()

    def _set_timer(self) -> None:
        """Set a timer for the loop's time at which the deadline comes if no further stall does."""
        loop_time = self._at + listening_clock().read().stalled_s
        self._timer = asyncio.get_running_loop().call_at(loop_time, self._check)

    def _check(self) -> None:
        if listening_time() < self._at:  # the loop has stalled since the timer was set
            self._set_timer()
        else:
            self._callback()


@asynccontextmanager
async def peer_timeout(seconds: float | None) -> AsyncIterator[None]:
    """Raise TimeoutError like ``asyncio.timeout``, but by the listening clock.

    With None there is no timeout.
    """
    if seconds is None:
        yield
        return
    loop = asyncio.get_running_loop()
    async with asyncio.timeout(None) as timeout:
        # The asyncio timeout has no time of its own. The deadline makes it expire at once.
        deadline = Deadline.after(seconds, lambda: timeout.reschedule(loop.time()))
        try:
            yield
        finally:
            deadline.cancel()
