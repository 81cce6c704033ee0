"""Serves muxrpc to local programs: on the Unix socket, or on the peer's port with its own key.

Each call runs in its own task. Back-pressure works both ways: a method waits until the program has
read earlier items, and reading pauses while a program sends faster than its method consumes. A
caller's error is sent with its slug as ``name``. An internal error is logged, and sent without
details.
"""

import asyncio
from collections.abc import AsyncIterator, Callable
from contextlib import aclosing, suppress

import orjson

from lichen.api.attended import find_method
from lichen.api.call import OwnCall
from lichen.features import load_features
from lichen.feed.canonical import JsonError, JsonValue, encode_compact, parse_json
from lichen.node.errors import ApiError, ServerError, from_store_error
from lichen.node.interface.app import Binary, Encoded, Item, Method
from lichen.node.later import later
from lichen.node.logs import log
from lichen.node.net.links import Link, LinkOwner
from lichen.node.runtime.installation import is_replaced, replaced_error
from lichen.node.runtime.service import LocalApi, Service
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
"""Reading pauses when a call has more than this queued for its method."""
INBOUND_BYTES_LOW = 1 << 18
"""Reading resumes when no call has more than this queued."""
OUTBOUND_BYTES = 1 << 16
"""Items are batched up to this size; then other calls get a turn."""
ITEM_BYTES = 64
"""The overhead counted per item, so that many small ones cannot bypass the limits."""


class LocalSession(LinkOwner):
    """One connected local program."""

    def __init__(self, service: Service) -> None:
        self._service = service
        self._tasks: dict[int, asyncio.Task[None]] = {}
        self._inbound: dict[int, Inbound] = {}
        self._sinks: set[asyncio.Task[None]] = set()
        # JavaScript considers a sink done once it has sent the end, and may exit right away.
        self._finishing: set[asyncio.Task[None]] = set()
        self._drained = asyncio.Event()
        self._drained.set()
        self._turn = asyncio.Lock()
        self._is_paused = False

    def ready(self, link: Link) -> None:
        """Delay the reply to the end of a stream until the method has consumed all of it."""
        link.hold_ends()

    def drained(self, link: Link) -> None:
        """Wake the methods that wait to send."""
        self._drained.set()

    def lost(self, link: Link, reason: str) -> None:
        """Cancel the calls of this program, except sinks that have received all their items."""
        for task in self._tasks.values():
            if task not in self._finishing:
                task.cancel()

    def received(self, link: Link, event: MuxrpcEvent) -> None:
        """Start a call, queue its items, or end it."""
        match event:
            case CallReceived():
                self._start(link, event)
            case ItemsReceived() if event.call in self._inbound:
                self._inbound[event.call].put(event)
                self._pace(link)
            case CallEnded() if event.call in self._tasks:
                inbound = self._inbound[event.call]
                if event.error is None and inbound.has_items:
                    inbound.put(None)
                    self._finishing |= self._sinks & {self._tasks[event.call]}
                else:
                    self._tasks[event.call].cancel()

    def _start(self, link: Link, event: CallReceived) -> None:
        try:
            method = find_method(self._service, ".".join(event.name))
        except Exception:  # from importing a table of methods
            if not is_replaced():
                raise
            link.perform(_end_with(event.call, replaced_error()))
            return
        kind = CallKind.ASYNC if method is None or method.kind == "async" else CallKind(method.kind)
        if method is None or kind is not event.kind:
            link.perform(EndCall(event.call, missing_method(event.name), error_details=b"{}"))
            return
        inbound = self._inbound[event.call] = Inbound(
            lambda: self._pace(link), has_items=kind in {CallKind.SINK, CallKind.DUPLEX}
        )
        run = self._run(link, event, method, inbound, [*self._finishing])
        task = self._tasks[event.call] = asyncio.get_running_loop().create_task(run)
        if kind is CallKind.SINK:
            self._sinks.add(task)
        task.add_done_callback(lambda done: self._forget(link, event.call, done))

    def _forget(self, link: Link, call: int, task: asyncio.Task[None]) -> None:
        self._sinks.discard(task)
        self._finishing.discard(task)
        # Not done in the task, which never runs if it is cancelled before its first step. The
        # call's number may have been reused.
        if self._tasks.get(call) is task:
            del self._tasks[call], self._inbound[call]
            self._pace(link)
            if task.cancelled():
                link.perform(EndCall(call))
                link.flush()

    def _pace(self, link: Link) -> None:
        """Pause or resume reading, depending on how much is queued for methods."""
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
        # One at a time, in order of arrival: each may fill the buffer again.
        async with self._turn:
            while link.is_full:
                self._drained.clear()
                await self._drained.wait()

    async def _run(
        self,
        link: Link,
        event: CallReceived,
        method: Method,
        inbound: Inbound,
        sinks_before: list[asyncio.Task[None]],
    ) -> None:
        outbound = Outbound(link, event)
        end = EndCall(event.call)
        bug: Exception | None = None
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
                self._service.store.health.note_error(error)
            end = _end_with(event.call, error)
        except asyncio.CancelledError:
            end = EndCall(event.call)
        except Exception as error:  # noqa: BLE001 (logged below, once the caller has its answer)
            bug = error
            failure = ApiError("failed", N_("Internal error in the peer; see its log."))
            failure = replaced_error() if is_replaced() else failure
            end = EndCall(event.call, failure.words, error_details=failure.details)
        outbound.send()
        if event.kind is not CallKind.ASYNC or end.error is not None:
            link.perform(end)
            link.flush()
        if bug is not None:
            # A closed or full log file must not affect the caller.
            with suppress(OSError, ValueError):
                log.error("method-failed", method=".".join(event.name), exc_info=bug)


def _end_with(call: int, error: ApiError | StoreError | JsonError) -> EndCall:
    if isinstance(error, JsonError):
        return EndCall(call, str(error), "invalid", b"{}")
    if isinstance(error, ServerError):
        return EndCall(call, error.text, error.name, error.details)
    failure = from_store_error(error) if isinstance(error, StoreError) else error
    return EndCall(call, failure.words, failure.slug, failure.details)


class Outbound:
    """The outgoing items of one call. Items yielded without a pause are written together."""

    __slots__ = ("_bodies", "_bytes", "_event", "_link", "_type")

    def __init__(self, link: Link, event: CallReceived) -> None:
        self._link = link
        self._event = event
        self._bodies: list[bytes] = []
        self._bytes = 0
        self._type = BodyType.JSON

    def put(self, item: Item) -> bool:
        """Queue an item; return whether the method must wait before the next."""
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
        """Write the queued items."""
        bodies, self._bodies, self._bytes = self._bodies, [], 0
        if bodies:
            self._link.perform(SendItems(self._event.call, self._type, bodies))
            self._link.flush()


class Inbound:
    """The incoming items of one call, queued for its method. ``has_items``: a sink or duplex."""

    __slots__ = ("_events", "_on_consumed", "has_items", "waiting_bytes")

    def __init__(self, on_consumed: Callable[[], None], *, has_items: bool) -> None:
        self.has_items = has_items
        self.waiting_bytes = 0
        self._on_consumed = on_consumed
        self._events: asyncio.Queue[ItemsReceived | None] = asyncio.Queue()

    def put(self, event: ItemsReceived | None) -> None:
        """Queue a batch of items; None ends the stream."""
        self.waiting_bytes += 0 if event is None else _size_of(event)
        self._events.put_nowait(event)

    async def items(self) -> AsyncIterator[Item]:
        """Yield the items in order, up to the end of the program's stream."""
        while (event := await self._events.get()) is not None:
            for item in event.items:
                yield _decode(item, event.body_type)
            self.waiting_bytes -= _size_of(event)
            self._on_consumed()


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
    except orjson.JSONEncodeError, TypeError:
        return encode_compact(value).encode("utf-8", "replace"), BodyType.JSON


LOCAL_API = LocalApi(later("lichen.api.methods:methods_of"), LocalSession, load_features())
"""The API that every ``Service`` is created with."""
