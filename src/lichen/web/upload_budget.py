"""The memory that the uploads of one process share, whichever peer they are for.

A large form is written to a temporary file while it arrives, and takes its share of memory only
once it is complete. So a slow sender holds up nobody, and a form that does not fit waits instead
of being refused.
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
        self._kept: dict[Callable[[], None], int] = {}

    @asynccontextmanager
    async def reserve(self, size: int) -> AsyncIterator[None]:
        """Wait until a form fits, in order of arrival.

        Each peer has one at a time, which counts for at most half, so none can block the others.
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
        """Count files that await a reply. Nobody can wait for that, so the oldest make room."""
        while self._kept and sum(self._kept.values()) + size > limits.UPLOADS_KEPT_BYTES_MAX:
            self.release(next(iter(self._kept)))
        self._kept[drop] = size

    def release(self, drop: Callable[[], None]) -> None:
        """Drop the files that were kept with this function."""
        self._kept.pop(drop, None)
        drop()


_budgets: WeakValueDictionary[asyncio.AbstractEventLoop, UploadBudget] = WeakValueDictionary()


def upload_budget() -> UploadBudget:
    """Return the budget of the running event loop. It lasts as long as somebody refers to it."""
    return _budgets.setdefault(asyncio.get_running_loop(), UploadBudget())
