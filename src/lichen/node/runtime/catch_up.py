"""Whether a peer is catching up on its circles. Meanwhile it shows and signs nothing of them.

It begins with a large backlog: members' messages arrive in bulk, or a view lacks them. It ends when
all are stored and indexed with every key. Single messages never begin it, since whoever reads a
view waits for those. What other peers claim to have counts only while it keeps arriving.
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
"""Missing messages are no longer awaited after this long without any."""
ANSWER_S = 1.0
"""The time for other peers to say what they have of members who have just become known."""
CLAIMS_S_MAX = 300.0
CLAIMS_PERIOD_S = 3_600.0
"""How long claims count in each period, so that nobody stops a circle by sending slowly."""
COMMAND_S_MAX = 1_800.0
"""How long a command or a local program waits for the end."""

_IS_BRIEF = contextvars.ContextVar("waits briefly", default=False)


@contextmanager
def waiting_briefly() -> Iterator[None]:
    """Mark a block whose sender tries again, so that it is refused instead of waiting long."""
    token = _IS_BRIEF.set(True)
    try:
        yield
    finally:
        _IS_BRIEF.reset(token)


class _Backlog(Protocol):
    """What ``circle_backlog.py`` measures."""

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
    """Numbers of messages, and the share of the work that is done, which never falls."""

    stored: int = 0
    missing: int = 0
    unindexed: int = 0
    share: float = 0.0

    @property
    def steps(self) -> int:
        """The work that is left. A missing message has to be stored, and then indexed."""
        return 2 * self.missing + self.unindexed

    def advanced(self, stored: int, missing: int, unindexed: int) -> Progress:
        """Return the next state. Work that turns up late has to fit into the remaining share."""
        left = Progress(stored, missing, unindexed).steps
        # The last step can reveal members or a key, so it must not use that share up.
        done = max(0.0, 1 - left / self.steps) if left and self.steps else 0.0
        return Progress(stored, missing, unindexed, self.share + (1 - self.share) * done)


class CatchUp:
    """The state of one peer. Only ``progress`` and ``check`` may be used outside the event loop."""

    def __init__(self, on_end: Callable[[], None]) -> None:
        self.progress: Progress | None = None
        """None unless the peer is known to be catching up."""
        self._on_end = on_end
        self._backlog: _Backlog | None = None
        self._thread: int | None = None
        self._task: asyncio.Task[None] | None = None
        self._expected: Mapping[FeedId, int] = {}
        self._is_receiving = False
        self._moved_at = -inf
        self._last_no = 0
        """The end of the awaited part of the log. Somebody may never stop writing."""
        self._members: set[FeedId] = set()
        self._claims_s = 0.0
        self._period_ends_at = -inf

    def start(self, backlog: _Backlog) -> None:
        """Begin to measure, once the peer is open."""
        self._backlog = backlog
        self._thread = get_ident()
        self.check()

    async def close(self) -> None:
        """Stop measuring."""
        self._backlog = None
        if self._task is not None:
            self._task.cancel()
            await asyncio.wait([self._task])

    def check(self) -> bool:
        """Return whether the peer is catching up. In the event loop, look for a backlog first."""
        backlog = self._backlog if get_ident() == self._thread else None
        if self.progress is None and backlog is not None and not backlog.is_stuck():
            with suppress(StoreError):  # whoever reads next reports it
                if backlog.is_unindexed() or (self._trusts_claims() and backlog.is_arriving()):
                    self._begin(backlog)
        return self.progress is not None

    def expect(self, lengths: Mapping[FeedId, int]) -> None:
        """Await feeds up to the lengths that the owner's host holds, if much of them is missing."""
        backlog = self._backlog
        if backlog is not None and sum(lengths.values()) - backlog.stored(lengths) >= BEHIND_MIN:
            self._expected = lengths
            if self.progress is None:
                self._begin(backlog)

    async def wait(self) -> bool:
        """Wait briefly for the end, and return whether the peer has caught up."""
        if self.check() and self._backlog and self._task:
            is_all_here = self.progress and not self.progress.missing
            hurried = self._backlog.hurry() if is_all_here else Future()
            try:
                await asyncio.wait([self._task], timeout=limits.FOLD_S_MAX)
            finally:
                hurried.cancel()
        return self.progress is None

    async def require(self) -> None:
        """Wait for the end. Raises NotYetError if that takes too long for the caller.

        Background work does not wait, since it has decided on what it read before.
        """
        if self.check() and not is_automatic():
            with suppress(TimeoutError):
                async with asyncio.timeout(COMMAND_S_MAX):
                    while not await self.wait() and self._backlog and not _IS_BRIEF.get():
                        pass
        if self.progress is not None:
            words = N_("Your messages are not all ready yet.")
            raise NotYetError("refused", words, N_("Try again in a moment."))

    async def before_lookup(self) -> None:
        """Like ``require``, but background work goes on: it is only refused when it signs."""
        if not is_automatic():
            await self.require()

    def is_interrupted(self) -> bool:
        """Return whether a catch-up has ended without some messages that are still missing."""
        return self.progress is None and self._backlog is not None and self._backlog.lacks_claimed()

    def _begin(self, backlog: _Backlog) -> None:
        self._measure(backlog)
        self._task = start_job("catch-up", self._follow(backlog), context=contextvars.Context())

    async def _follow(self, backlog: _Backlog) -> None:
        try:
            with suppress(StoreError):  # a damaged view is rebuilt, which is a new backlog
                while not (backlog.is_stuck() or await self._is_over(backlog)):
                    await asyncio.sleep(LOOK_S)
                    if self._is_receiving:
                        self._claims_s += LOOK_S
        finally:
            self.progress = None
            self._expected = {}
            self._is_receiving = False
            self._on_end()

    async def _is_over(self, backlog: _Backlog) -> bool:
        if self._measure(backlog).steps or not await backlog.follow_minutes():
            return False
        is_answer_due = self._is_receiving and not self._expected
        if is_answer_due and not all(backlog.stored([feed]) for feed in backlog.members()):
            await asyncio.sleep(ANSWER_S)
            backlog.save_unasked()
        return not self._measure(backlog).steps

    def _measure(self, backlog: _Backlog) -> Progress:
        before = self.progress or Progress()
        now = listening_time()
        members = backlog.members()
        if self.progress is None or before.missing or members != self._members:
            self._last_no = backlog.last_no()
        self._members = members
        unindexed = backlog.unindexed(self._last_no)
        stored = backlog.stored({*members, *self._expected})
        # Feeds are asked for only after the messages that name them are indexed.
        if self.progress is None or stored != before.stored or unindexed:
            self._moved_at = now
        missing = self._missing(backlog) if now - self._moved_at < QUIET_S else 0
        self.progress = before.advanced(stored, missing, unindexed)
        return self.progress

    def _missing(self, backlog: _Backlog) -> int:
        self._is_receiving = self._trusts_claims() and (self._is_receiving or backlog.is_arriving())
        missing = backlog.claimed() if self._is_receiving else {}
        backlog.save_claims(missing)
        for feed, length in self._expected.items():
            missing[feed] = max(missing.get(feed, 0), length - backlog.stored([feed]))
        return sum(missing.values())

    def _trusts_claims(self) -> bool:
        now = asyncio.get_running_loop().time()
        if now >= self._period_ends_at:
            self._period_ends_at = now + CLAIMS_PERIOD_S
            self._claims_s = 0.0
        return self._claims_s < CLAIMS_S_MAX
