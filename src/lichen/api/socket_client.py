"""The client of a running peer's local socket. It imports neither store nor apps."""

import asyncio
from collections.abc import AsyncGenerator, AsyncIterator, Sequence
from contextlib import aclosing, asynccontextmanager, suppress
from pathlib import Path

import orjson

from lichen.feed.canonical import JsonValue, encode_compact, parse_json
from lichen.feed.message import FeedId
from lichen.node.errors import parse_error, stopped_error
from lichen.node.net.links import Link, LinkOwner
from lichen.node.net.local import find_dial
from lichen.node.runtime import limits
from lichen.node.runtime.home import Home
from lichen.system.permissions import is_own
from lichen.wire.connection import Connection
from lichen.wire.events import (
    AnswerReceived,
    BodyType,
    CallEnded,
    CallKind,
    EndCall,
    ItemsReceived,
    MuxrpcEvent,
    OpenCall,
)


class SocketClient(LinkOwner):
    """A client of a running peer."""

    is_live = True

    def __init__(self, connection: Connection | None = None) -> None:
        self.link = Link(self, connection or Connection.plain(), is_client=True)
        self.settled = asyncio.Event()
        """Set when the link is ready for calls, or lost."""
        self._call_last = 0
        self._async_calls = 0
        self._waiting: dict[int, asyncio.Queue[MuxrpcEvent]] = {}

    def identified(self, link: Link, peer: FeedId) -> bool:
        """Accept the peer: the handshake has proved the owner's key."""
        return True

    def ready(self, link: Link) -> None:
        """Note that calls can be made."""
        self.settled.set()

    def lost(self, link: Link, reason: str) -> None:
        """Fail every open call."""
        self.settled.set()
        error = stopped_error()
        for call, queue in self._waiting.items():
            queue.put_nowait(CallEnded(call, error.words, error.slug, error.details))

    def received(self, link: Link, event: MuxrpcEvent) -> None:
        """Queue an event for its call, and pause reading if that call's reader lags.

        Reading continues while an async call is open: the lagging reader may be waiting for it.
        """
        queue = self._waiting.get(event.call)
        if queue is None:
            return
        if isinstance(event, ItemsReceived):
            for item in event.items:
                queue.put_nowait(ItemsReceived(event.call, event.body_type, [item]))
        else:
            queue.put_nowait(event)
        if queue.qsize() > limits.LOCAL_STREAM_ITEMS and not self._async_calls:
            link.pause_reading()

    async def call(self, name: str, *args: JsonValue) -> JsonValue:
        """Call an async method. Raises ApiError."""
        self._async_calls += 1
        self.link.resume_reading()
        try:
            async with aclosing(self._events(name, CallKind.ASYNC, args)) as events:
                return next(iter(_values(await anext(events))), None)
        finally:
            self._async_calls -= 1

    async def source(self, name: str, *args: JsonValue) -> AsyncIterator[JsonValue]:
        """Call a source method and yield its items. Raises ApiError."""
        async with aclosing(self._events(name, CallKind.SOURCE, args)) as events:
            async for event in events:
                for value in _values(event):
                    yield value

    async def binary(self, name: str, *args: JsonValue) -> AsyncIterator[bytes]:
        """Call a source method whose items are bytes. Raises ApiError."""
        async with aclosing(self._events(name, CallKind.SOURCE, args)) as events:
            async for event in events:
                if isinstance(event, ItemsReceived):
                    for item in event.items:
                        yield item
                else:
                    _values(event)

    async def _events(
        self, name: str, kind: CallKind, args: Sequence[JsonValue]
    ) -> AsyncGenerator[MuxrpcEvent]:
        if not self.link.is_open:
            raise stopped_error()
        self._call_last += 1
        call = self._call_last
        queue: asyncio.Queue[MuxrpcEvent] = asyncio.Queue()
        self._waiting[call] = queue
        is_over = False
        try:
            text = encode_compact(list(args)).encode("utf-8", "replace")
            self.link.perform(OpenCall(call, tuple(name.split(".")), text, kind))
            self.link.flush()
            while not is_over:
                event = await queue.get()
                is_over = not isinstance(event, ItemsReceived)
                yield event
                if queue.empty():
                    self.link.resume_reading()
        finally:
            del self._waiting[call]
            if not is_over:
                self.link.perform(EndCall(call))
                self.link.flush()


def _values(event: MuxrpcEvent) -> list[JsonValue]:
    if isinstance(event, ItemsReceived):
        return [decode_item(item, event.body_type) for item in event.items]
    if isinstance(event, AnswerReceived):
        return [decode_item(event.body, event.body_type)]
    if isinstance(event, CallEnded) and event.error is not None:
        raise parse_error(event.error_name, event.error, event.error_details)
    return []


def decode_item(body: bytes, kind: BodyType) -> JsonValue:
    """Return the value of an answer or item."""
    if kind is not BodyType.JSON:
        return body.decode("utf-8", "replace")
    try:
        value: JsonValue = orjson.loads(body)
    except orjson.JSONDecodeError:
        value = parse_json(body)
    return value


@asynccontextmanager
async def running_peer(home: Home) -> AsyncIterator[SocketClient | None]:
    """Yield a client of the peer that runs on a data folder, or None if none does."""
    client = await connect_socket(home.socket)
    try:
        yield client
    finally:
        if client is not None:
            client.link.close("done")


async def is_running(home: Home) -> bool:
    """Return whether a peer runs on a data folder."""
    async with running_peer(home) as peer:
        return peer is not None


async def connect_socket(path: Path) -> SocketClient | None:
    """Connect to the socket of a peer of this user; None if nobody listens."""
    with suppress(OSError):
        if is_own(path.parent):
            connection, dial = find_dial(path)
            client = SocketClient(connection)
            await dial(lambda: client.link)
            try:
                await client.settled.wait()
            except asyncio.CancelledError:
                client.link.abort("given-up")
                raise
            return client if client.link.is_open else None
    return None
