"""The background work that passes new activity to an outlet: the hook, or Web Push.

An outlet that is off imports no queries, and does nothing when messages arrive.
"""

import asyncio
import time
from abc import ABC, abstractmethod
from contextlib import suppress
from typing import TYPE_CHECKING

from lichen.sdk import ApiError, Peer, StoreError, later, log

if TYPE_CHECKING:
    from lichen.apps.activity.inbox import Cursor
    from lichen.apps.activity.news import Fresh

DELAY_S = 2.0
"""The wait after a message: others may follow, and an open page may mark it as read."""
PAUSE_S_MIN = 30.0
"""The shortest time between two notifications."""

_news = later("lichen.apps.activity.news")


class Outlet(ABC):
    """A way to notify the owner. Get it with ``peer.shared``."""

    CLOCK_S = 30.0
    """The interval between checks while no message arrives: an update can come with time alone."""

    def __init__(self, peer: Peer) -> None:
        self._peer = peer
        self._after: Cursor
        self._is_awake = asyncio.Event()
        if self._is_on():
            self.wake()

    @abstractmethod
    def _is_on(self) -> bool: ...

    @abstractmethod
    async def _notify(self, fresh: "Fresh") -> None: ...

    def wake(self) -> None:
        """Notify of what arrives from now on. Call it when the outlet was turned on."""
        if not self._is_awake.is_set():
            self._after = _news.cursor_now(self._peer)
            self._is_awake.set()

    async def run(self) -> None:
        """Notify until cancelled."""
        grown = self._peer.growth()
        while await self._is_awake.wait():
            if not self._is_on():
                self._is_awake.clear()
                continue
            await self._until_due(grown)
            grown = self._peer.growth()  # before reading, or an alert during a pause would wait
            before = self._after
            try:
                fresh, self._after = await _news.fresh_after(self._peer, self._after, time.time())
                if fresh is None or not self._is_on():
                    continue
                await self._notify(fresh)
            except (ApiError, StoreError) as error:
                log.warning("activity-unreadable", reason=type(error).__name__)
            except Exception:
                self._after = before  # so that the restart notifies of it
                raise
            await asyncio.sleep(PAUSE_S_MIN)

    async def _until_due(self, grown: asyncio.Event) -> None:
        if self._after.received_no >= self._peer.log.last_no:
            with suppress(TimeoutError):
                async with asyncio.timeout(self.CLOCK_S):
                    await grown.wait()
        await asyncio.sleep(DELAY_S)
