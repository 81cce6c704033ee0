"""Local programs calling the peer: on the Unix socket, or on the normal port with the own key.

They speak muxrpc. Each call runs its method in a task of its own. Back-pressure goes both ways:
a method waits until the program has read what was sent before, and a program that sends more than
its method takes is not read from until there is room. A fault of the program or the person travels
as an error object whose ``name`` is a slug; a fault of ours is logged and told without its details.
"""

import asyncio
from collections import deque
from collections.abc import AsyncIterator, Callable
from contextlib import aclosing, suppress

import orjson

from lichen.api.call import OwnCall
from lichen.feed.canonical import JsonError, JsonValue, encode_compact, parse_json
from lichen.feed.message import FeedId
from lichen.node.app import Binary, Encoded, Item, Method
from lichen.node.errors import ApiError, ServerError, from_store_error
from lichen.node.later import later
from lichen.node.logs import log
from lichen.node.net.links import Link
from lichen.node.service import LocalApi, Service
from lichen.store.errors import StoreError
from lichen.wire.events import (
    Answer,
    BodyType,
    CallEnded,
    CallKind,
    CallReceived,
    EndCall,
    ItemsReceived,
    MuxrpcEvent,
    SendItems,
)
from lichen.wire.packets import missing_method
from lichen.words import N_

INBOUND_BYTES_HIGH = 1 << 20
"""So much of one call may wait for its method before the program is read from no more."""
INBOUND_BYTES_LOW = 1 << 18
"""It is read from again once no call has more than this waiting."""
OUTBOUND_BYTES = 1 << 16
"""Items are sent together up to this size; then other calls have their turn."""
ITEM_BYTES = 64
"""What an item costs beside its bytes: many small ones are no way around the limit."""


class LocalSession:
    """One connected local program (a ``LinkOwner``)."""

    def __init__(self, service: Service) -> None:
        self._service = service
        self._methods = service.methods
        self._tasks: dict[int, asyncio.Task[None]] = {}
        self._inbound: dict[int, Inbound] = {}
        self._sinks: set[asyncio.Task[None]] = set()
        # JavaScript takes a sink for done once it has sent the end. It then exits, or goes on.
        self._finishing: set[asyncio.Task[None]] = set()
        self._room = asyncio.Event()
        self._room.set()
        self._turn = asyncio.Lock()
        self._is_paused = False

    def identified(self, link: Link, peer: FeedId) -> bool:
        """Not asked: a plain link has no handshake."""
        return peer == self._service.keyring.id

    def ready(self, link: Link) -> None:
        """Have a program that ends its stream wait until the method has taken everything."""
        link.hold_ends()

    def drained(self, link: Link) -> None:
        """Let the waiting methods go on."""
        self._room.set()

    def lost(self, link: Link, reason: str) -> None:
        """Stop every method of this program, except a sink that has got everything."""
        for task in self._tasks.values():
            if task not in self._finishing:
                task.cancel()

    def received(self, link: Link, event: MuxrpcEvent) -> None:
        """Start a call, feed it, or end it."""
        match event:
            case CallReceived():
                self._start(link, event)
            case ItemsReceived() if event.call in self._inbound:
                self._inbound[event.call].put(event)
                self._pace(link)
            case CallEnded() if event.call in self._tasks:
                inbound = self._inbound[event.call]
                if event.error is None and inbound.is_taken:
                    inbound.end()
                    self._finishing |= self._sinks & {self._tasks[event.call]}
                else:
                    self._tasks[event.call].cancel()

    def _start(self, link: Link, event: CallReceived) -> None:
        method = self._methods.get(".".join(event.name))
        kind = CallKind.ASYNC if method is None or method.kind == "async" else CallKind(method.kind)
        if method is None or kind is not event.kind:
            link.perform(EndCall(event.call, missing_method(event.name), error_details=b"{}"))
            return
        inbound = self._inbound[event.call] = Inbound(
            lambda: self._pace(link), is_taken=kind in {CallKind.SINK, CallKind.DUPLEX}
        )
        run = self._run(link, event, method, inbound, [*self._finishing])
        task = self._tasks[event.call] = asyncio.get_running_loop().create_task(run)
        if kind is CallKind.SINK:
            self._sinks.add(task)
        task.add_done_callback(lambda done: self._forget(link, event.call, done))

    def _forget(self, link: Link, call: int, task: asyncio.Task[None]) -> None:
        self._sinks.discard(task)
        self._finishing.discard(task)
        # Not in the task: one that is cancelled before its first step runs nothing of itself. The
        # number may be in use again.
        if self._tasks.get(call) is task:
            del self._tasks[call], self._inbound[call]
            self._pace(link)
            if task.cancelled():
                link.perform(EndCall(call))
                link.flush()

    def _pace(self, link: Link) -> None:
        """Stop or go on reading from the program, by how much waits for its methods."""
        waiting = max((inbound.waiting_bytes for inbound in self._inbound.values()), default=0)
        if waiting > INBOUND_BYTES_HIGH and not self._is_paused:
            self._is_paused = True
            link.pause_reading()
        elif waiting <= INBOUND_BYTES_LOW and self._is_paused:
            self._is_paused = False
            link.resume_reading()

    async def _take_turn(self, link: Link) -> None:
        """Let other calls run, and wait until the program has read enough."""
        await asyncio.sleep(0)
        # In the order of arrival, one at a time: each may fill the pipe again.
        async with self._turn:
            while link.is_full:
                self._room.clear()
                await self._room.wait()

    async def _run(
        self,
        link: Link,
        event: CallReceived,
        method: Method,
        inbound: "Inbound",
        sinks_before: list[asyncio.Task[None]],
    ) -> None:
        outbound = Outbound(link, event)
        end = EndCall(event.call)
        mistake: Exception | None = None
        try:
            if sinks_before:
                await asyncio.wait(sinks_before)
            args = parse_json(event.args)
            if not isinstance(args, list):
                raise ApiError("usage", N_("The arguments of a call must be a list."))  # noqa: TRY301
            call = OwnCall(self._service, args, inbound.items())
            async with aclosing(method.run(call)) as items:
                async for item in items:
                    if outbound.put(item):
                        await self._take_turn(link)
        except (ApiError, StoreError, JsonError) as error:
            if isinstance(error, StoreError):
                self._service.store.faults.note_error(error)
            end = _end_with(event.call, error)
        except asyncio.CancelledError:
            end = EndCall(event.call)
        except Exception as error:  # noqa: BLE001 (logged below, once the caller has its answer)
            mistake = error
            fault = ApiError("failed", N_("Internal error in the peer; see its log."))
            end = EndCall(event.call, fault.words, error_details=fault.details)
        outbound.send()
        if event.kind is not CallKind.ASYNC or end.error is not None:
            link.perform(end)
            link.flush()
        if mistake is not None:
            # Where the log goes to may be closed or full: that concerns no caller.
            with suppress(OSError, ValueError):
                log.error("method-failed", method=".".join(event.name), exc_info=mistake)


def _end_with(call: int, error: ApiError | StoreError | JsonError) -> EndCall:
    if isinstance(error, JsonError):
        return EndCall(call, str(error), "invalid", b"{}")
    if isinstance(error, ServerError):
        return EndCall(call, error.text, error.name, error.details)
    fault = from_store_error(error) if isinstance(error, StoreError) else error
    return EndCall(call, fault.words, fault.slug, fault.details)


class Outbound:
    """What a method gives on one call. Items that it yields without a pause are written at once."""

    __slots__ = ("_bodies", "_bytes", "_event", "_link", "_type")

    def __init__(self, link: Link, event: CallReceived) -> None:
        self._link = link
        self._event = event
        self._bodies: list[bytes] = []
        self._bytes = 0
        self._type = BodyType.JSON

    def put(self, item: Item) -> bool:
        """Take an item; return whether the method must wait before the next."""
        body, kind = (item, BodyType.JSON) if type(item) is Encoded else _encode(item)
        if self._event.kind is CallKind.ASYNC:
            self._link.perform(Answer(self._event.call, kind, body))
            self._link.flush()
            return False
        if kind is not self._type:
            self.send()
            self._type = kind
        if body:
            if not self._bodies:
                asyncio.get_running_loop().call_soon(self.send)
            self._bodies.append(body)
        self._bytes += len(body) + ITEM_BYTES
        if self._bytes < OUTBOUND_BYTES and not self._link.is_full:
            return False
        self.send()
        return True

    def send(self) -> None:
        """Write what was taken."""
        bodies, self._bodies, self._bytes = self._bodies, [], 0
        if bodies:
            self._link.perform(SendItems(self._event.call, self._type, bodies))
            self._link.flush()


class Inbound:
    """What a program sends on one call, until its method takes it. ``is_taken``: it may send."""

    __slots__ = ("_changed", "_events", "_is_ended", "_on_taken", "is_taken", "waiting_bytes")

    def __init__(self, on_taken: Callable[[], None], *, is_taken: bool) -> None:
        self.is_taken = is_taken
        self.waiting_bytes = 0
        self._on_taken = on_taken
        self._events: deque[ItemsReceived] = deque()
        self._changed = asyncio.Event()
        self._is_ended = False

    def put(self, event: ItemsReceived) -> None:
        """Add a run of items."""
        self.waiting_bytes += _size_of(event)
        self._events.append(event)
        self._changed.set()

    def end(self) -> None:
        """Note that nothing more comes."""
        self._is_ended = True
        self._changed.set()

    async def items(self) -> AsyncIterator[Item]:
        """Yield the items in order, up to the end of the program's stream."""
        while True:
            while self._events:
                event = self._events.popleft()
                for item in event.items:
                    yield _decode(item, event.body_type)
                self.waiting_bytes -= _size_of(event)
                self._on_taken()
            if self._is_ended:
                return
            self._changed.clear()
            await self._changed.wait()


def _size_of(event: ItemsReceived) -> int:
    return sum(len(item) + ITEM_BYTES for item in event.items)


def _decode(item: bytes, kind: BodyType) -> JsonValue | Binary:
    if kind is BodyType.BINARY:
        return Binary(item)
    return parse_json(item) if kind is BodyType.JSON else item.decode("utf-8", "replace")


def _encode(value: Item) -> tuple[bytes, BodyType]:
    if isinstance(value, Encoded | Binary):
        return bytes(value), BodyType.JSON if isinstance(value, Encoded) else BodyType.BINARY
    if isinstance(value, str):
        return value.encode("utf-8", "replace"), BodyType.TEXT
    try:
        return orjson.dumps(value), BodyType.JSON
    except (orjson.JSONEncodeError, TypeError):
        return encode_compact(value).encode("utf-8", "replace"), BodyType.JSON


LOCAL_API = LocalApi(later("lichen.api.methods:methods_of"), LocalSession)
"""What every ``Service`` is given."""
