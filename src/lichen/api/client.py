"""Clients of a data folder, whether or not a peer runs on it.

``open_client`` connects to the running peer over its local socket. If none runs, it opens the
directory itself, without a network, and offers the same methods. If another command holds the
directory, or it is not writable, read-only methods still answer.
"""

import asyncio
import time
from collections.abc import AsyncGenerator, AsyncIterator, Awaitable, Callable, Sequence
from contextlib import AsyncExitStack, aclosing, asynccontextmanager
from functools import partial
from typing import Protocol

import msgspec

from lichen.api.attended import find_method
from lichen.api.call import OwnCall
from lichen.api.sessions import LOCAL_API
from lichen.api.socket_client import connect_socket, decode_item
from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError, from_store_error, store_errors
from lichen.node.first_message import ATTENDED
from lichen.node.interface.app import App, Binary, Encoded
from lichen.node.runtime.apps import left_out_of
from lichen.node.runtime.home import Home, Settings
from lichen.node.runtime.service import Service
from lichen.store.errors import DataDirLocked, NotSaved, NotWritable
from lichen.wire.events import BodyType
from lichen.words import N_

HOLDER_S_MAX = 30.0
"""How long to wait for another command. Most take under a second, an import several."""
HOLDER_POLL_S = 0.1
NOTIFY_AFTER_S = 1.0
"""After this time the user is notified of the wait."""


class Client(Protocol):
    """A peer's methods, by dotted name."""

    is_live: bool
    """True for a running peer; False if this program opened the data folder itself."""

    async def call(self, name: str, *args: JsonValue) -> JsonValue:
        """Call an async method. Raises ApiError."""

    def source(self, name: str, *args: JsonValue) -> AsyncIterator[JsonValue]:
        """Call a source method and yield its items. Raises ApiError."""

    def binary(self, name: str, *args: JsonValue) -> AsyncIterator[bytes]:
        """Call a source method whose items are bytes. Raises ApiError."""


class OfflineClient:
    """A client that calls the methods of a ``Service`` in this process."""

    is_live = False

    def __init__(self, service: Service) -> None:
        self._service = service

    @property
    def is_new_identity(self) -> bool:
        """Whether opening the data folder created its identity."""
        return self._service.is_new_identity

    async def call(self, name: str, *args: JsonValue) -> JsonValue:
        """Call an async method. Raises ApiError."""
        async with aclosing(self._run(name, "async", args)) as answers:
            async for value in answers:
                return None if isinstance(value, Binary) else value
        return None

    async def source(self, name: str, *args: JsonValue) -> AsyncIterator[JsonValue]:
        """Call a source method and yield its items. Raises ApiError."""
        async with aclosing(self._run(name, "source", args)) as items:
            async for value in items:
                if not isinstance(value, Binary):
                    yield value

    async def binary(self, name: str, *args: JsonValue) -> AsyncIterator[bytes]:
        """Call a source method whose items are bytes. Raises ApiError."""
        async with aclosing(self._run(name, "source", args)) as items:
            async for value in items:
                if isinstance(value, Binary):
                    yield value

    async def _run(
        self, name: str, kind: str, args: Sequence[JsonValue]
    ) -> AsyncGenerator[JsonValue | Binary]:
        method = find_method(self._service, name)
        if method is None or method.kind != kind:
            message = N_("There is no {kind} method {name}.", kind=kind, name=name)
            cause = next((left_out.words for left_out in left_out_of(self._service)), "")
            raise ApiError("usage", message, cause)
        call = OwnCall(self._service, args)
        with store_errors():
            async with aclosing(method.run(call)) as items:
                async for item in items:
                    yield decode_item(item, BodyType.JSON) if isinstance(item, Encoded) else item


class _CommandClient(OfflineClient):
    """The client of a short-lived command, which cannot retry a write when disk space is freed."""

    async def call(self, name: str, *args: JsonValue) -> JsonValue:
        try:
            return await super().call(name, *args)
        except ApiError as error:
            if not isinstance(error.__cause__, NotSaved):
                raise
            self._service.store.local.give_up()
            raise from_store_error(error.__cause__.given_up()) from error


class Opener:
    """Opens clients of a data folder; ``stack`` closes them."""

    def __init__(
        self, home: Home, settings: Settings, apps: Sequence[App], stack: AsyncExitStack
    ) -> None:
        self._home = home
        self._settings = settings
        self._apps = apps
        self._stack = stack

    def only_reads(self, name: str, args: Sequence[JsonValue]) -> bool:
        """Return whether a call changes nothing."""
        from lichen.api.methods import methods_of  # noqa: PLC0415 (rarely needed)

        method = methods_of(self._apps).get(name.removeprefix(ATTENDED))
        return method is not None and method.only_reads(args)

    async def open(self, *, is_online: bool = False) -> Client:
        """Connect to the running peer, or lock and open the directory. Raises ApiError."""
        client = await connect_socket(self._home.socket)
        if client is not None:
            self._stack.callback(client.link.close, "done")
            return client
        service = Service(self._home, self._settings, self._apps, LOCAL_API)
        return await self._open(service, is_online=is_online)

    async def open_read_only(self, *, is_writable: bool) -> Client:
        """Open the directory for read-only methods. Raises ApiError."""
        from lichen.node.runtime.readonly import ReadOnlyService  # noqa: PLC0415 (rarely needed)

        return await self._open(
            ReadOnlyService(
                self._home, self._settings, self._apps, LOCAL_API, is_writable=is_writable
            )
        )

    async def _open(self, service: Service, *, is_online: bool = False) -> Client:
        await service.open(is_online=is_online)
        self._stack.push_async_callback(service.close)
        if not is_online:
            return _CommandClient(service)
        await service.listen(is_brief=True)
        return OfflineClient(service)


class ReadOnlyClient:
    """A client of a data folder that could not be locked, for the reason ``error``.

    Read-only methods answer at once, without disturbing the holder. Other methods wait until the
    directory is free; ``on_wait`` is called with the reason for a long wait.
    """

    def __init__(self, opener: Opener, error: ApiError) -> None:
        self.is_live = False
        self.on_wait: Callable[[str], None] | None = None
        self._opener = opener
        self._error = error
        self._is_held = isinstance(error.__cause__, DataDirLocked)
        self._reader: Client | None = None
        self._writer: Client | None = None
        self._choosing = asyncio.Lock()

    async def call(self, name: str, *args: JsonValue) -> JsonValue:
        """Call an async method. Raises ApiError."""
        client = await self._client_for(name, args)
        try:
            return await client.call(name, *args)
        except ApiError as error:
            if client is not self._reader or not self._is_held or error.slug != "locked":
                raise
        # Only the holder of the directory can read private messages.
        client = await self._client_for(name, args, needs_lock=True)
        return await client.call(name, *args)

    def source(self, name: str, *args: JsonValue) -> AsyncIterator[JsonValue]:
        """Call a source method and yield its items. Raises ApiError."""
        return self._relay(name, args, lambda client: client.source(name, *args))

    def binary(self, name: str, *args: JsonValue) -> AsyncIterator[bytes]:
        """Call a source method whose items are bytes. Raises ApiError."""
        return self._relay(name, args, lambda client: client.binary(name, *args))

    async def _relay[Got](
        self, name: str, args: Sequence[JsonValue], start: Callable[[Client], AsyncIterator[Got]]
    ) -> AsyncIterator[Got]:
        items = start(await self._client_for(name, args))
        try:
            async for item in items:
                yield item
        finally:
            if isinstance(items, AsyncGenerator):
                await items.aclose()

    async def _client_for(
        self, name: str, args: Sequence[JsonValue], *, needs_lock: bool = False
    ) -> Client:
        async with self._choosing:
            is_reading = not (self._writer or needs_lock) and self._opener.only_reads(name, args)
            if is_reading and (reader := self._reader or await self._open_reader()):
                return reader
            self._writer = self._writer or await self._open_writer()
            self.is_live = self._writer.is_live
            return self._writer

    async def _open_reader(self) -> Client | None:
        """Open the directory read-only; return None if its holder may still be creating it."""
        try:
            self._reader = await self._opener.open_read_only(is_writable=self._is_held)
        except ApiError as error:
            if not self._is_held and error.slug == "no-identity":
                raise self._error from error
            if not self._is_held:
                raise
        return self._reader

    async def _open_writer(self) -> Client:
        """Open the directory once it is free, or connect to a peer that has started on it."""
        if not self._is_held:
            raise self._error
        return await when_free(self._opener.open, HOLDER_S_MAX, self.on_wait)


async def when_free[Got](
    attempt: Callable[[], Awaitable[Got]],
    timeout_s: float,
    on_wait: Callable[[str], None] | None = None,
    gives_up: Callable[[], Awaitable[bool]] | None = None,
) -> Got:
    """Repeat an attempt while the data folder is locked, and report a long wait once."""
    began = time.monotonic()
    while True:
        try:
            return await attempt()
        except ApiError as error:
            waited_s = time.monotonic() - began
            is_held = isinstance(error.__cause__, DataDirLocked)
            if not is_held or waited_s > timeout_s or (gives_up and await gives_up()):
                raise
            if on_wait and waited_s >= NOTIFY_AFTER_S:
                on_wait(N_("{fault} Waiting until it is free.", fault=error.message))
                on_wait = None
        await asyncio.sleep(HOLDER_POLL_S)


@asynccontextmanager
async def open_client(home: Home, settings: Settings, apps: Sequence[App]) -> AsyncIterator[Client]:
    """Connect to the running peer of a data folder, or open the directory without a network.

    Raises ApiError if the directory cannot be created or read, or stays locked.
    """
    async with AsyncExitStack() as stack:
        opener = Opener(home, settings, apps, stack)
        try:
            client = await opener.open()
        except ApiError as error:
            if not isinstance(error.__cause__, DataDirLocked | NotWritable | OSError):
                raise
            client = ReadOnlyClient(opener, error)
        yield client


@asynccontextmanager
async def online_client(
    home: Home, settings: Settings, apps: Sequence[App], timeout_s: float
) -> AsyncIterator[Client]:
    """Yield a client of a peer that is online: the running one, or a temporary one.

    A temporary peer dials, but listens only on loopback. Waits up to ``timeout_s`` for another
    command that holds the directory. Raises ApiError.
    """
    loopback_settings = msgspec.structs.replace(settings, host="127.0.0.1", port=0, has_lan=True)
    async with AsyncExitStack() as stack:
        opener = Opener(home, loopback_settings, apps, stack)
        yield await when_free(partial(opener.open, is_online=True), timeout_s)
