"""Streams for ``async for``, optionally within ``async with``."""

from collections.abc import AsyncIterator, Callable
from typing import Self

from lichen.library.channel import Call
from lichen.library.errors import CallError, MissingMethodError
from lichen.library.values import Item


class Stream[T]:
    """The items of a call, which starts at the first use and can be read once.

    Leaving ``async with`` ends the call. Without such a block, leaving ``async for`` does.
    ``instead`` starts another call if the server lacks the first.
    """

    def __init__(
        self,
        start: Callable[[], Call],
        parse: Callable[[Item], T],
        timeout_s: float,
        skips: Callable[[Item], bool] = lambda _item: False,
        instead: Callable[[], Call] | None = None,
    ) -> None:
        self._start = start
        self._parse = parse
        self._timeout_s = timeout_s
        self._skips = skips
        self._instead = instead
        self._call: Call | None = None
        self._is_closed = False
        self._is_in_block = False

    async def __aenter__(self) -> Self:
        self._started()
        self._is_in_block = True
        return self

    async def __aexit__(self, *_error: object) -> None:
        self.close()

    def __aiter__(self) -> AsyncIterator[T]:
        return self._items()

    async def __anext__(self) -> T:
        while not self._is_closed and await self._has_item():
            item = self._started().take()
            if not self._skips(item):
                return self._parse(item)
        raise StopAsyncIteration

    async def collect(self) -> list[T]:
        """Return all remaining items."""
        return [item async for item in self]

    def close(self) -> None:
        """End the call. A task that is reading sees a normal end."""
        self._is_closed = True
        if self._call is not None:
            self._call.close()

    def _started(self) -> Call:
        if self._call is None:
            self._call = self._start()
        return self._call

    async def _has_item(self) -> bool:
        try:
            return await self._started().has_item(self._timeout_s)
        except MissingMethodError:
            if self._instead is None or self._is_closed:
                raise
        self._call, self._instead = self._instead(), None
        return await self._has_item()

    async def _items(self) -> AsyncIterator[T]:
        try:
            while True:
                yield await anext(self)
        except StopAsyncIteration:
            return
        finally:
            if not self._is_in_block:
                self.close()


class Duplex(Stream[Item]):
    """A stream in both directions. Closing it ends both."""

    async def send(self, item: object) -> None:
        """Send bytes or a JSON value; waits while the server does not read."""
        if self._is_closed or not await self._started().send(item, self._timeout_s):
            raise CallError("The stream has ended.")
