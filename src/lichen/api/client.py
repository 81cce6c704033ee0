"""Calling a peer from a program on the same machine.

``open_client`` talks to the running peer over its local socket. When none runs it opens the data
directory itself, without any network, and offers the same methods. If another command has it open,
or nothing can be written there, what only reads is answered all the same.
"""

from collections.abc import AsyncGenerator, AsyncIterator, Sequence
from contextlib import AsyncExitStack, aclosing, asynccontextmanager
from typing import Protocol

from lichen.api.call import OwnCall
from lichen.api.readonly_client import ReadOnlyClient
from lichen.api.sessions import LOCAL_API
from lichen.api.socket_client import SocketClient, connect_socket, decode_item, running_peer
from lichen.feed.canonical import JsonValue
from lichen.node.app import App, Binary, Encoded
from lichen.node.errors import ApiError, from_store_error, store_errors
from lichen.node.home import Home, Settings
from lichen.node.service import Service
from lichen.store.errors import DataDirLocked, NotSaved, NotWritable
from lichen.wire.events import (
    BodyType,
)
from lichen.words import N_

__all__ = ["Client", "OfflineClient", "Opening", "SocketClient", "open_client", "running_peer"]


class Client(Protocol):
    """A peer's methods, by dotted name."""

    is_live: bool
    """Whether a running peer answers; False: the data directory was opened for this program."""

    async def call(self, name: str, *args: JsonValue) -> JsonValue:
        """Call an async method. Raises ApiError."""
        ...

    def source(self, name: str, *args: JsonValue) -> AsyncIterator[JsonValue]:
        """Call a source method and yield its items. Raises ApiError."""
        ...

    def binary(self, name: str, *args: JsonValue) -> AsyncIterator[bytes]:
        """Call a source method whose items are bytes. Raises ApiError."""
        ...


class OfflineClient:
    """A client of a data directory that no peer is running on."""

    is_live = False

    def __init__(self, service: Service) -> None:
        self._service = service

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
    ) -> AsyncGenerator[JsonValue | Binary, None]:
        method = self._service.methods.get(name)
        if method is None or method.kind != kind:
            raise ApiError("usage", N_("There is no {kind} method {name}.", kind=kind, name=name))
        call = OwnCall(self._service, args)
        with store_errors():
            async with aclosing(method.run(call)) as items:
                async for item in items:
                    yield decode_item(item, BodyType.JSON) if isinstance(item, Encoded) else item


class _LastClient(OfflineClient):
    """The client of a command that closes the directory: nothing can wait for room on the disk."""

    async def call(self, name: str, *args: JsonValue) -> JsonValue:
        """Call an async method. Raises ApiError."""
        try:
            return await super().call(name, *args)
        except ApiError as error:
            if not isinstance(error.__cause__, NotSaved):
                raise
            self._service.store.local.give_up()
            raise from_store_error(error.__cause__.given_up()) from error


class Opening:
    """The ways into a data directory; ``stack`` closes what was opened."""

    def __init__(
        self,
        home: Home,
        settings: Settings,
        apps: Sequence[App],
        stack: AsyncExitStack,
    ) -> None:
        self._home, self._settings, self._apps = home, settings, apps
        self._stack = stack

    def only_reads(self, name: str, args: Sequence[JsonValue]) -> bool:
        """Tell whether a call changes nothing."""
        from lichen.api.methods import methods_of  # noqa: PLC0415 (rarely needed)

        method = methods_of(self._apps).get(name)
        return method is not None and method.only_reads(args)

    async def take(self) -> Client:
        """Connect to the running peer, or open the directory whole. Raises ApiError."""
        client = await connect_socket(self._home.socket)
        if client is not None:
            self._stack.callback(client.link.close, "done")
            return client
        return await self._open(Service(self._home, self._settings, self._apps, LOCAL_API))

    async def look(self, *, is_writable: bool) -> Client:
        """Open the directory for questions alone. Raises ApiError."""
        from lichen.node.readonly import ReadOnlyService  # noqa: PLC0415 (rarely needed)

        return await self._open(
            ReadOnlyService(
                self._home, self._settings, self._apps, LOCAL_API, is_writable=is_writable
            )
        )

    async def _open(self, service: Service) -> Client:
        await service.open()
        self._stack.push_async_callback(service.close)
        return _LastClient(service)


@asynccontextmanager
async def open_client(home: Home, settings: Settings, apps: Sequence[App]) -> AsyncIterator[Client]:
    """Connect to the running peer of a data directory, or open the directory without a network.

    Raises ApiError: no data directory could be made, it stays locked, or it cannot be read.
    """
    async with AsyncExitStack() as stack:
        opening = Opening(home, settings, apps, stack)
        try:
            client = await opening.take()
        except ApiError as error:
            if not isinstance(error.__cause__, DataDirLocked | NotWritable | OSError):
                raise
            client = ReadOnlyClient(opening, error)
        yield client
