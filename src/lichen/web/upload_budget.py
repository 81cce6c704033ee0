"""The memory that the uploads of one process share, whichever peer they are for.

A host runs the peers of many members in one process, and their uploads at once could exhaust its
memory. So ``forms.py`` writes a large form to a temporary file while it arrives, and calls
``reserve`` for its share of memory only once it is complete. A slow sender thus holds up nobody,
and a form that does not fit waits instead of being refused.

Files also stay in memory while their sender is asked to confirm a form (``questions.py``). These
are counted with ``keep``, against a separate limit.
"""

import asyncio
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from weakref import WeakValueDictionary

from lichen.node.runtime.turns import turn_at
from lichen.web import limits


class UploadBudget:
    """Counts the bytes of the forms that are being handled, and of those that await a reply."""

    def __init__(self) -> None:
        self._used_bytes = 0
        self._released = asyncio.Event()
        self._queue = asyncio.Lock()
        """Held by the form that is next, so that smaller ones cannot overtake it for ever."""
        self._kept: dict[Callable[[], None], int] = {}
        """The sizes of files that await a reply, oldest first, by the function that drops them."""

    @asynccontextmanager
    async def reserve(self, size: int) -> AsyncIterator[None]:
        """Wait until a form fits, in order of arrival, and count its bytes during a block.

        Each peer has one form at a time (``turn_at``), which counts for at most half of the budget.
        So no peer can block the others, and a form that is larger than the whole budget still gets
        its turn.
        """
        share = min(size, limits.UPLOADS_BYTES_MAX // 2)
        async with turn_at("upload", limits.UPLOADS_MAX):
            async with self._queue:
                while self._used_bytes + share > limits.UPLOADS_BYTES_MAX:
                    self._released.clear()
                    await self._released.wait()
                self._used_bytes += share
            try:
                yield
            finally:
                self._used_bytes -= share
                self._released.set()

    def keep(self, size: int, drop: Callable[[], None]) -> None:
        """Count files that await a reply; ``drop`` is called when they have to go.

        A reply may take minutes or never come, so newer files do not wait: the oldest are dropped
        to make room. Files that exceed the limit by themselves are still kept.
        """
        while self._kept and sum(self._kept.values()) + size > limits.UPLOADS_KEPT_BYTES_MAX:
            self.release(next(iter(self._kept)))
        self._kept[drop] = size

    def release(self, drop: Callable[[], None]) -> None:
        """Stop counting the files that were kept with ``drop``, if any, and call it."""
        self._kept.pop(drop, None)
        drop()


_budgets: WeakValueDictionary[asyncio.AbstractEventLoop, UploadBudget] = WeakValueDictionary()
"""One budget for each event loop, since its lock and its event work in only one."""


def upload_budget() -> UploadBudget:
    """Return the budget of the running event loop. It lasts as long as somebody refers to it."""
    return _budgets.setdefault(asyncio.get_running_loop(), UploadBudget())
