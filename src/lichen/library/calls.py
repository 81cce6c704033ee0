"""The four kinds of muxrpc call, for any method by its dotted name."""

import math
from collections.abc import AsyncIterable, AsyncIterator, Callable, Iterable
from contextlib import closing

from lichen.library.channel import Call, Channel
from lichen.library.errors import DisconnectedError
from lichen.library.streams import Duplex, Stream
from lichen.library.values import Item, convert
from lichen.wire.events import CallKind

NOT_STARTED = "The peer is not running; use it in an `async with` block."
TIMEOUT_S = 30.0
"""How long a server may be silent by default: a busy one answers within seconds."""


class Calls:
    """Calls on one connection. Tasks of one event loop can share it."""

    def __init__(self, channel: Channel | None, timeout_s: float) -> None:
        self.timeout_s = timeout_s
        self._channel = channel

    async def call(self, name: str, *args: object, timeout_s: float | None = None) -> Item:
        """Call an ``async`` or ``sync`` method and return its answer."""
        with closing(self._open(name, CallKind.ASYNC, args)) as call:
            await call.has_item(self.timeout_s if timeout_s is None else timeout_s)
            return call.take()

    async def call_as[T](
        self, kind: type[T], name: str, *args: object, timeout_s: float | None = None
    ) -> T:
        """Call a method and convert its answer to a dataclass, ``list[str]`` or the like."""
        return convert(await self.call(name, *args, timeout_s=timeout_s), kind)

    def source(self, name: str, *args: object, timeout_s: float = math.inf) -> Stream[Item]:
        """Call a ``source`` method; ``timeout_s`` applies to each item."""
        return Stream(self._later(name, CallKind.SOURCE, args), lambda item: item, timeout_s)

    def duplex(self, name: str, *args: object, timeout_s: float = math.inf) -> Duplex:
        """Call a ``duplex`` method; ``timeout_s`` applies to each item."""
        return Duplex(self._later(name, CallKind.DUPLEX, args), lambda item: item, timeout_s)

    async def sink(
        self,
        name: str,
        *args: object,
        items: Iterable[object] | AsyncIterable[object],
        timeout_s: float | None = None,
    ) -> None:
        """Send items to a ``sink`` method, and wait until the server ends the call."""
        if isinstance(items, str | bytes | bytearray):
            raise TypeError("items is a sequence of items; put a single one in a list.")
        timeout_s = self.timeout_s if timeout_s is None else timeout_s
        with closing(self._open(name, CallKind.SINK, args)) as call:
            async for item in items if isinstance(items, AsyncIterable) else _each(items):
                if not await call.send(item, timeout_s):
                    break
            call.end()
            await call.has_item(timeout_s)

    def _open(self, name: str, kind: CallKind, args: tuple[object, ...]) -> Call:
        if self._channel is None:
            raise DisconnectedError(NOT_STARTED)
        return self._channel.open(name, kind, args)

    def _later(self, name: str, kind: CallKind, args: tuple[object, ...]) -> Callable[[], Call]:
        return lambda: self._open(name, kind, args)


async def _each(items: Iterable[object]) -> AsyncIterator[object]:
    for item in items:
        yield item
