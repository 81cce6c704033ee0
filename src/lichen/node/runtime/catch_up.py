"""Whether a peer is catching up on its circles. Meanwhile it shows and signs nothing of them.

With only a part of a circle's messages, a peer would count too few answers, show closed polls as
open, and might encrypt with an old key. So pages show a progress bar during a *catch-up*, and code
that reads circles in order to act calls ``CatchUp.require`` first.

A catch-up begins with a large backlog, which ``circle_backlog.py`` measures: members' messages
arrive in bulk, or a view (an index of messages) lacks them. It ends when all are stored and indexed
with every group key. Single messages never begin it, since whoever reads a view waits for those.

A *claim* is the length that a connected peer says that it has of a feed. It may be false, so it
counts only while messages keep arriving, and for a limited time in each hour. A new hosted member
also *expects* the lengths that their own host holds, to which that hourly limit does not apply.

See "Catching up on a circle" in ``docs/explanation/storage.md``.
"""

import asyncio
import contextvars
from collections.abc import Callable, Iterable, Iterator, Mapping
from concurrent.futures import Future
from contextlib import contextmanager, suppress
from math import inf
from threading import get_ident
from typing import Protocol

import msgspec

from lichen.feed.message import FeedId
from lichen.node.items import NotYetError
from lichen.node.net.listening import listening_time
from lichen.node.runtime import limits
from lichen.node.runtime.automatic import is_automatic
from lichen.node.runtime.loops import start_job
from lichen.node.runtime.progress import BEHIND_MIN
from lichen.store.errors import StoreError
from lichen.words import N_

LOOK_S = 0.2
"""The pause between two measurements."""
QUIET_S = 10.0
"""Missing messages are given up after this long in which none has arrived."""
ANSWER_S = 1.0
"""The time for other peers to say what they have of members who have just become known."""
CLAIMS_S_MAX = 300.0
"""How long claims count in each period, so that nobody stops a circle by sending slowly."""
CLAIMS_PERIOD_S = 3_600.0
"""The length of that period."""
COMMAND_S_MAX = 1_800.0
"""How long a command or a local program waits for the end of a catch-up."""

_IS_BRIEF = contextvars.ContextVar("waits briefly", default=False)


@contextmanager
def waiting_briefly() -> Iterator[None]:
    """Make ``CatchUp.require`` refuse after one short wait, during a block.

    The web app runs pages and forms in it, because a browser can try again.
    """
    token = _IS_BRIEF.set(True)
    try:
        yield
    finally:
        _IS_BRIEF.reset(token)


class _Backlog(Protocol):
    """What is measured. ``CircleBacklog`` implements it, and explains each method."""

    def members(self) -> set[FeedId]: ...
    def stored(self, feeds: Iterable[FeedId]) -> int: ...
    def claimed(self) -> dict[FeedId, int]: ...
    def save_claims(self, feeds: Iterable[FeedId]) -> None: ...
    def save_unasked(self) -> None: ...
    def lacks_claimed(self) -> bool: ...
    def is_arriving(self) -> bool: ...
    def is_unindexed(self) -> bool: ...
    def last_no(self) -> int: ...
    def unindexed(self, last_no: int) -> int: ...
    def is_stuck(self) -> bool: ...
    def hurry(self) -> Future[None]: ...
    async def follow_minutes(self) -> bool: ...


class Progress(msgspec.Struct, frozen=True):
    """The state of a catch-up, in numbers of messages."""

    stored: int = 0
    """The members' messages that are here."""
    missing: int = 0
    """The messages that are claimed or expected, and still awaited."""
    unindexed: int = 0
    """How far the views are behind the log, on average."""
    share: float = 0.0
    """The part of the work that is done, from 0 to 1. It never falls."""

    @property
    def steps(self) -> int:
        """The work that is left. A missing message has to be stored, and then indexed."""
        return 2 * self.missing + self.unindexed

    def advanced(self, stored: int, missing: int, unindexed: int) -> Progress:
        """Return the next state. Work that turns up late has to fit into the remaining share."""
        steps_left = Progress(stored, missing, unindexed).steps
        # The last step can reveal more members or a key, and with them more work. So it must not
        # use the remaining share up.
        done = max(0.0, 1 - steps_left / self.steps) if steps_left and self.steps else 0.0
        return Progress(stored, missing, unindexed, self.share + (1 - self.share) * done)


class CatchUp:
    """The state of one peer. Only ``progress`` and ``check`` may be used outside the event loop.

    ``on_end`` is called when a catch-up ends, to wake the work that it has held back.
    """

    def __init__(self, on_end: Callable[[], None]) -> None:
        self.progress: Progress | None = None
        """None unless the peer is known to be catching up."""
        self._on_end = on_end
        self._backlog: _Backlog | None = None
        """None before ``start`` and after ``close``."""
        self._loop_thread: int | None = None
        self._task: asyncio.Task[None] | None = None
        self._expected: Mapping[FeedId, int] = {}
        """The length of each feed at the owner's host; see ``expect``."""
        self._awaits_claimed = False
        """Messages have arrived in bulk during this catch-up, so claimed ones count as missing."""
        self._progressed_at = -inf
        """When messages last arrived or waited to be indexed; ``QUIET_S`` counts from then."""
        self._last_no = 0
        """The position in the log up to which the views have to be complete."""
        self._members: set[FeedId] = set()
        self._claims_used_s = 0.0
        """How much of ``CLAIMS_S_MAX`` is used up in the present period."""
        self._period_ends_at = -inf

    def start(self, backlog: _Backlog) -> None:
        """Begin to measure, once the peer is open."""
        self._backlog = backlog
        self._loop_thread = get_ident()
        self.check()

    async def close(self) -> None:
        """Stop measuring. If a catch-up was running, ``require`` refuses from now on."""
        self._backlog = None
        if self._task is not None:
            self._task.cancel()
            await asyncio.wait([self._task])

    def check(self) -> bool:
        """Return whether the peer is catching up.

        In the event loop's thread, it first begins a catch-up if there is a large backlog. It
        begins none while the store cannot write, since that one could not end.
        """
        backlog = self._backlog if get_ident() == self._loop_thread else None
        if self.progress is None and backlog is not None and not backlog.is_stuck():
            with suppress(StoreError):  # whoever reads next reports it
                if backlog.is_unindexed() or (self._trusts_claims() and backlog.is_arriving()):
                    self._begin(backlog)
        return self.progress is not None

    def expect(self, lengths: Mapping[FeedId, int]) -> None:
        """Await feeds up to the lengths that the owner's host holds, if much of them is missing.

        The host calls it for a member who has just joined a circle.
        """
        backlog = self._backlog
        if backlog is not None and sum(lengths.values()) - backlog.stored(lengths) >= BEHIND_MIN:
            self._expected = lengths
            if self.progress is None:
                self._begin(backlog)

    async def wait(self) -> bool:
        """Wait briefly for the end, and return whether the peer has caught up."""
        if self.check() and self._backlog and self._task:
            is_all_here = self.progress and not self.progress.missing
            # If only indexing is left, it goes before other work for as long as somebody waits.
            # Otherwise a blank future stands in, so that there is always one to cancel.
            hurried = self._backlog.hurry() if is_all_here else Future()
            try:
                await asyncio.wait([self._task], timeout=limits.FOLD_S_MAX)
            finally:
                hurried.cancel()
        return self.progress is None

    async def require(self) -> None:
        """Wait until the peer has caught up. Raises NotYetError if that takes too long.

        That is after ``COMMAND_S_MAX``, or after one short wait within ``waiting_briefly``.
        Background work is refused at once, since it has decided on what it read before.
        """
        if self.check() and not is_automatic():
            with suppress(TimeoutError):
                async with asyncio.timeout(COMMAND_S_MAX):
                    while not await self.wait() and self._backlog and not _IS_BRIEF.get():
                        pass
        if self.progress is not None:
            message = N_("Your messages are not all ready yet.")
            raise NotYetError("refused", message, N_("Try again in a moment."))

    async def before_lookup(self) -> None:
        """Like ``require``, before a circle or group is looked up, which may not be indexed yet.

        Background work goes on instead: it is only refused when it signs.
        """
        if not is_automatic():
            await self.require()

    def is_interrupted(self) -> bool:
        """Return whether a catch-up has given up on claimed messages that are still missing.

        Pages then say that counts may be too low.
        """
        return self.progress is None and self._backlog is not None and self._backlog.lacks_claimed()

    def _begin(self, backlog: _Backlog) -> None:
        self._measure(backlog)
        # An empty context, so that the job inherits nothing of the request that happened to begin
        # it.
        self._task = start_job(
            "catch-up", self._run_until_over(backlog), context=contextvars.Context()
        )

    async def _run_until_over(self, backlog: _Backlog) -> None:
        """Measure until nothing is left or the store cannot write, and then end the catch-up."""
        try:
            with suppress(StoreError):  # a damaged view is rebuilt, which is a new backlog
                while not (backlog.is_stuck() or await self._is_over(backlog)):
                    await asyncio.sleep(LOOK_S)
                    if self._awaits_claimed:
                        self._claims_used_s += LOOK_S
        finally:
            # After ``close`` the work is not done, so those who wait must not go on.
            if self._backlog is not None:
                self.progress = None
            self._expected = {}
            self._awaits_claimed = False
            self._on_end()

    async def _is_over(self, backlog: _Backlog) -> bool:
        """Measure, and return whether no work is left, even with the newest members and keys."""
        if self._measure(backlog).steps or not await backlog.follow_minutes():
            return False
        # The minutes may just have named members of whom nothing is stored. Other peers need a
        # moment to claim their feeds, unless the host has already given the lengths.
        is_answer_due = self._awaits_claimed and not self._expected
        if is_answer_due and not all(backlog.stored([feed]) for feed in backlog.members()):
            await asyncio.sleep(ANSWER_S)
            backlog.save_unasked()
        return not self._measure(backlog).steps

    def _measure(self, backlog: _Backlog) -> Progress:
        """Update ``progress`` and return it. Setting it is what begins a catch-up."""
        before = self.progress or Progress()
        now = listening_time()  # leaves out the time in which this peer read no socket
        members = backlog.members()
        # The target stops moving once the known members' messages are stored. Otherwise somebody
        # who never stops writing would keep the views behind it for ever.
        if self.progress is None or before.missing or members != self._members:
            self._last_no = backlog.last_no()
        self._members = members
        unindexed = backlog.unindexed(self._last_no)
        stored = backlog.stored({*members, *self._expected})
        # Indexing does not count as silence: feeds are asked for only after the messages that name
        # them are indexed.
        if self.progress is None or stored != before.stored or unindexed:
            self._progressed_at = now
        missing = self._count_missing(backlog) if now - self._progressed_at < QUIET_S else 0
        self.progress = before.advanced(stored, missing, unindexed)
        return self.progress

    def _count_missing(self, backlog: _Backlog) -> int:
        """Return how many messages are claimed or expected but not stored, and save the claims."""
        self._awaits_claimed = self._trusts_claims() and (
            self._awaits_claimed or backlog.is_arriving()
        )
        missing = backlog.claimed() if self._awaits_claimed else {}
        backlog.save_claims(missing)
        for feed, length in self._expected.items():
            missing[feed] = max(missing.get(feed, 0), length - backlog.stored([feed]))
        return sum(missing.values())

    def _trusts_claims(self) -> bool:
        """Return whether any of this period's time for claims is left."""
        now = asyncio.get_running_loop().time()
        if now >= self._period_ends_at:
            self._period_ends_at = now + CLAIMS_PERIOD_S
            self._claims_used_s = 0.0
        return self._claims_used_s < CLAIMS_S_MAX
