"""The loop that passes new activity to an *outlet*: the owner's program, or Web Push.

``work`` runs one loop for each subclass of ``Outlet``. The loop waits for new messages, asks
``news`` what is new after its cursor, notifies, and pauses. The cursor is kept only in memory. It
begins at the end of the log when the peer starts, or when the outlet is turned on.

An outlet that is off imports no queries, and does nothing when messages arrive, since fifty peers
may share a process.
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
    """A way to notify the owner. Get it with ``peer.shared``, which makes one for each peer."""

    CLOCK_S = 30.0
    """The interval between checks while no message arrives: a reminder comes with time alone."""

    def __init__(self, peer: Peer) -> None:
        self._peer = peer
        self._after: Cursor
        """How far the outlet has notified. ``wake`` sets it before ``run`` reads it."""
        self._is_awake = asyncio.Event()
        if self._is_on():
            self.wake()

    @abstractmethod
    def _is_on(self) -> bool:
        """Return whether the owner has set this outlet up."""

    @abstractmethod
    async def _notify(self, fresh: "Fresh") -> None:
        """Notify the owner of what is new."""

    def wake(self) -> None:
        """Notify of what arrives from now on. Call it when the outlet was turned on.

        An outlet that is already awake keeps its cursor.
        """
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
            # Taken before reading. An alert, which reports a fault of the peer, sets this event
            # without adding a message, so one during the pause would otherwise wait for the clock.
            grown = self._peer.growth()
            before = self._after
            try:
                fresh, self._after = await _news.fresh_after(self._peer, self._after, time.time())
                # The outlet may have been turned off during the waits above.
                if fresh is None or not self._is_on():
                    continue
                await self._notify(fresh)
            # If it is ``_notify`` that raises one of these, the cursor has moved on, and that
            # notification is dropped.
            except (ApiError, StoreError) as error:
                log.warning("activity-unreadable", reason=type(error).__name__)
            except Exception:
                # ``app_loop`` starts ``run`` again, which then notifies of the same news.
                self._after = before
                raise
            await asyncio.sleep(PAUSE_S_MIN)

    async def _until_due(self, grown: asyncio.Event) -> None:
        """Wait until there may be news, and then ``DELAY_S`` longer."""
        if self._after.received_no >= self._peer.log.last_no:
            with suppress(TimeoutError):
                async with asyncio.timeout(self.CLOCK_S):
                    await grown.wait()
        await asyncio.sleep(DELAY_S)
