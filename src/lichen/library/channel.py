"""The open calls of one connection, and their flow control.

muxrpc can throttle only a whole connection. So reading pauses while a stream has a large backlog
and no other call is waiting for the server. If one is, the backlog grows up to
``UNREAD_BYTES_MAX``.
"""

import asyncio
from collections import deque
from collections.abc import Callable, Sequence

from lichen.feed.message import FeedId
from lichen.library.errors import (
    CallTimeoutError,
    DisconnectedError,
    LichenError,
    MissingMethodError,
    OverrunError,
    error_of,
)
from lichen.library.values import Item, encode_item, encode_json, parse_item
from lichen.node.net.links import Link, LinkOwner
from lichen.wire.connection import Connection
from lichen.wire.events import (
    AnswerReceived,
    BodyType,
    CallEnded,
    CallKind,
    CallReceived,
    Command,
    EndCall,
    ItemsReceived,
    MuxrpcEvent,
    OpenCall,
    SendItems,
)
from lichen.wire.limits import ARGS_BYTES_MAX
from lichen.wire.packets import missing_method

UNREAD_BYTES_HIGH = 1 << 20
"""The backlog of one stream at which reading pauses: a few socket reads."""
UNREAD_BYTES_MAX = 256 << 20
"""Unread bytes at which a stream is ended: about 300,000 messages."""
ITEM_BYTES = 100
"""The memory overhead of an item, so that many small items count too."""
HEARTBEAT_S = 2.0
"""secret-stack without configured timers drops other keys after five silent seconds."""
_OTHER_KIND = (
    "Servers also say this of a method of another kind: a stream needs source(), sink() or "
    "duplex(), and any other method call(). manifest() gives the kind of each method."
)


class Channel(LinkOwner):
    """One connection to a server. ``reason`` says why it ended."""

    def __init__(self, connection: Connection) -> None:
        self.link = Link(self, connection, is_client=True)
        self.reason = ""
        self.settled = asyncio.Event()
        """Set when the handshake has succeeded or failed."""
        self._lost = asyncio.Event()
        self._calls: dict[int, Call] = {}
        self._call_last = 0
        self._lagging: set[Call] = set()
        self._waiters = 0
        self._heartbeat: asyncio.TimerHandle | None = None

    def identified(self, link: Link, peer: FeedId) -> bool:
        """Accept the server: the handshake has proved the key of the address."""
        return True

    def ready(self, link: Link) -> None:
        """Note the end of the handshake."""
        self.settled.set()

    def drained(self, link: Link) -> None:
        """Wake the waiting senders."""
        for call in self._calls.values():
            call._changed.set()

    def lost(self, link: Link, reason: str) -> None:
        """Fail every open call."""
        self.reason = reason
        if self._heartbeat is not None:
            self._heartbeat.cancel()
        for call in list(self._calls.values()):
            call._finish(self._disconnected())
        self.settled.set()
        self._lost.set()

    def received(self, link: Link, event: MuxrpcEvent) -> None:
        """Hand an event to its call. A client offers no methods."""
        call = self._calls.get(event.call)
        if isinstance(event, CallReceived):
            link.perform(EndCall(event.call, missing_method(event.name)))
        elif call is None:
            return
        elif isinstance(event, CallEnded):
            error = error_of(event)
            if isinstance(error, MissingMethodError):
                error.add_note(_OTHER_KIND)
            call._finish(error)
        elif isinstance(event, AnswerReceived):
            call._put([event.body], event.body_type)
            call._finish(None)
        elif isinstance(event, ItemsReceived):
            call._put(event.items, event.body_type)

    def open(self, name: str, kind: CallKind, args: Sequence[object]) -> Call:
        """Start a call."""
        text = encode_json(args)
        if len(text) > ARGS_BYTES_MAX:
            raise ValueError(f"The arguments of a call have at most {ARGS_BYTES_MAX} bytes.")
        if not self.link.is_open:
            raise self._disconnected()
        self._call_last += 1
        number = self._call_last
        self._perform(OpenCall(number, tuple(name.split(".")), text, kind))
        call = self._calls[number] = Call(self, number, name, kind)
        return call

    def keep_alive(self) -> None:
        """Send a small call periodically, and ignore its answer."""
        if self.link.is_open:
            if not self.link.is_full:
                self.open("whoami", CallKind.ASYNC, ()).close()
            self._heartbeat = asyncio.get_running_loop().call_later(HEARTBEAT_S, self.keep_alive)

    async def close(self) -> None:
        """End all calls, say goodbye, and wait until the socket is closed."""
        for call in self._calls.values():
            call._give_up()
        self.link.close("closed-by-client")
        await self._lost.wait()

    def _disconnected(self) -> DisconnectedError:
        return DisconnectedError(f"The connection is closed ({self.reason or 'closing'}).")

    def _perform(self, command: Command) -> None:
        self.link.perform(command)
        self.link.flush()

    def _pace(self) -> None:
        if self._lagging and not self._waiters:
            self.link.pause_reading()
        else:
            self.link.resume_reading()


class Call:
    """One call of any kind. An answer counts as its only item."""

    def __init__(self, channel: Channel, number: int, name: str, kind: CallKind) -> None:
        self.is_over = False
        self._channel = channel
        self._number = number
        self._name = name
        self._kind = kind
        self._unread: deque[tuple[bytes, BodyType]] = deque()
        self._unread_bytes = 0
        self._changed = asyncio.Event()
        self._error: LichenError | None = None

    async def has_item(self, timeout_s: float) -> bool:
        """Wait for an item or the end; return False at the end.

        An error is raised after the items that came before it.
        """
        if not self._unread:
            await self._wait(lambda: bool(self._unread), timeout_s)
        if not self._unread and self._error is not None:
            raise self._error
        return bool(self._unread)

    def take(self) -> Item:
        """Return the item that ``has_item`` reported."""
        body, kind = self._unread.popleft()
        self._unread_bytes -= len(body) + ITEM_BYTES
        if not self._unread:
            self._channel._lagging.discard(self)
        return parse_item(body, kind)

    async def send(self, item: object, timeout_s: float) -> bool:
        """Send an item once the buffer has space. Return False if the call has ended normally."""
        body, kind = encode_item(item)
        await asyncio.sleep(0)  # a fast sender must notice the server's end, and let others run
        await self._wait(lambda: not self._channel.link.is_full, timeout_s)
        if self._error is not None:
            raise self._error
        if body and not self.is_over:  # an empty frame is muxrpc's goodbye
            self._channel._perform(SendItems(self._number, kind, (body,)))
        return not self.is_over

    def end(self, error: str | None = None) -> None:
        """Tell the server that this side is done."""
        self._channel._perform(EndCall(self._number, error))

    def close(self) -> None:
        """End the call and drop what is unread."""
        self._unread.clear()
        if not self.is_over:
            self._give_up()
            self._finish(None)

    def _give_up(self) -> None:
        # After a normal end, the server would keep an incomplete upload.
        self.end("aborted" if self._kind is CallKind.SINK else None)

    async def _wait(self, is_ready: Callable[[], bool], timeout_s: float) -> None:
        if self.is_over or is_ready():
            return
        channel = self._channel
        channel._waiters += 1
        channel._pace()
        try:
            async with asyncio.timeout(timeout_s):
                while not (self.is_over or is_ready()):
                    self._changed.clear()
                    await self._changed.wait()
        except TimeoutError:
            raise CallTimeoutError(f"{self._name}: no response in {timeout_s:g} s.") from None
        finally:
            channel._waiters -= 1
            channel._pace()

    def _put(self, bodies: list[bytes], kind: BodyType) -> None:
        self._unread.extend((body, kind) for body in bodies)
        self._unread_bytes += sum(map(len, bodies)) + ITEM_BYTES * len(bodies)
        self._changed.set()
        if self._unread_bytes > UNREAD_BYTES_MAX:
            self.end()
            message = f"{self._name}: too much is unread. Give this stream a connection of its own."
            self._finish(OverrunError(message))
        elif self._unread_bytes > UNREAD_BYTES_HIGH:
            self._channel._lagging.add(self)
            self._channel._pace()

    def _finish(self, error: LichenError | None) -> None:
        self.is_over = True
        self._error = error
        self._changed.set()
        self._channel._calls.pop(self._number, None)
        self._channel._lagging.discard(self)
        self._channel._pace()
