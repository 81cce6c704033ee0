"""Two commands on one data directory without a running peer: one has it, the other one reads.

What only reads is answered at once, and the holder notices nothing. For all else the directory has
to be free: that is waited for, but not for ever.
"""

import asyncio
import time
from collections.abc import AsyncGenerator, AsyncIterator, Callable, Sequence
from typing import TYPE_CHECKING, TypeVar

from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError
from lichen.store.errors import DataDirLocked
from lichen.words import N_

if TYPE_CHECKING:
    from lichen.api.client import Client, Opening

HOLDER_S_MAX = 30.0
"""How long to wait for another command: nearly all are done in a second, an import in some."""
HOLDER_POLL_S = 0.1
TOLD_AFTER_S = 1.0
"""After so long a person is told what is waited for."""

Item = TypeVar("Item")


class ReadOnlyClient:
    """A client of a data directory that could not be taken, for the reason ``fault``.

    What only reads is answered at once, beside whoever holds the directory. For all else it has to
    be free, which is waited for; ``tell`` is then told for what.
    """

    def __init__(self, opening: "Opening", fault: ApiError) -> None:
        self.is_live = False
        self.tell: Callable[[str], None] | None = None
        self._opening = opening
        self._fault = fault
        self._is_held = isinstance(fault.__cause__, DataDirLocked)
        self._reader: Client | None = None
        self._whole: Client | None = None
        self._choosing = asyncio.Lock()

    async def call(self, name: str, *args: JsonValue) -> JsonValue:
        """Call an async method. Raises ApiError."""
        client = await self._client_for(name, args)
        try:
            return await client.call(name, *args)
        except ApiError as error:
            if client is not self._reader or not self._is_held or error.slug != "locked":
                raise
        # It reads what only the holder of the directory can: private messages.
        client = await self._client_for(name, args, needs_whole=True)
        return await client.call(name, *args)

    async def source(self, name: str, *args: JsonValue) -> AsyncIterator[JsonValue]:
        """Call a source method and yield its items. Raises ApiError."""
        client = await self._client_for(name, args)
        async for item in _relay(client.source(name, *args)):
            yield item

    async def binary(self, name: str, *args: JsonValue) -> AsyncIterator[bytes]:
        """Call a source method whose items are bytes. Raises ApiError."""
        client = await self._client_for(name, args)
        async for item in _relay(client.binary(name, *args)):
            yield item

    async def _client_for(
        self, name: str, args: Sequence[JsonValue], *, needs_whole: bool = False
    ) -> "Client":
        async with self._choosing:
            is_reading = not (self._whole or needs_whole) and self._opening.only_reads(name, args)
            if is_reading and (reader := self._reader or await self._look()):
                return reader
            self._whole = self._whole or await self._wait()
            self.is_live = self._whole.is_live
            return self._whole

    async def _look(self) -> "Client | None":
        """Open the directory for questions; None if whoever holds it may be just making it."""
        try:
            self._reader = await self._opening.look(is_writable=self._is_held)
        except ApiError as error:
            if not self._is_held and error.slug == "no-identity":
                raise self._fault from error
            if not self._is_held:
                raise
        return self._reader

    async def _wait(self) -> "Client":
        """Take the directory once it is free, or reach the peer that has come up there."""
        if not self._is_held:
            raise self._fault
        began, is_told = time.monotonic(), False
        while time.monotonic() - began < HOLDER_S_MAX:
            try:
                return await self._opening.take()
            except ApiError as error:
                if not isinstance(error.__cause__, DataDirLocked):
                    raise
                self._fault = error
            if self.tell is not None and not is_told and time.monotonic() - began >= TOLD_AFTER_S:
                self.tell(waiting_words(self._fault))
                is_told = True
            await asyncio.sleep(HOLDER_POLL_S)
        raise self._fault


def waiting_words(fault: ApiError) -> str:
    """Return what a person is told who waits for a data directory that somebody has."""
    return N_("{fault} Waiting until it is free.", fault=fault.message)


async def _relay(items: AsyncIterator[Item]) -> AsyncIterator[Item]:
    """Yield items, and end what gives them as soon as nobody wants more."""
    try:
        async for item in items:
            yield item
    finally:
        if isinstance(items, AsyncGenerator):
            await items.aclose()
