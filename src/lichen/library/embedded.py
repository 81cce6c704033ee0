"""A whole peer in the event loop of another program."""

import asyncio
import os
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, contextmanager, suppress
from typing import TYPE_CHECKING, Self

from lichen.feed.message import FeedId
from lichen.library.calls import NOT_STARTED, TIMEOUT_S
from lichen.library.client import Client
from lichen.library.connections import Location, open_socket, parse_key
from lichen.library.errors import DisconnectedError, StartError
from lichen.node.errors import ApiError
from lichen.node.runtime.home import BLOB_LIMIT_DEFAULT, BLOB_LIMIT_MAX, Settings, find_home

if TYPE_CHECKING:
    from lichen.node.runtime.service import Service


class Peer(Client):
    """A peer that runs during an ``async with`` block, and a client of it.

    A new folder gets a new identity. By default only this machine can reach the peer, on a free
    port. ``discover`` makes it look for peers on the local network and in ``pub`` messages.
    """

    def __init__(
        self,
        folder: Location,
        *,
        host: str = "127.0.0.1",
        port: int = 0,
        hops: int | None = None,
        discover: bool = False,
        network_key: str | bytes | None = None,
        hmac_key: str | bytes | None = None,
        proxy: str | None = None,
        blob_limit: int = BLOB_LIMIT_DEFAULT,
        timeout_s: float = TIMEOUT_S,
    ) -> None:
        from lichen.node.runtime.home import HOPS_MAX  # noqa: PLC0415 (a client needs no store)

        if not os.fspath(folder):  # it would mean the user's own peer
            raise ValueError("folder must not be empty.")
        if port not in range(65536) or hops not in (None, *range(HOPS_MAX + 1)):
            raise ValueError(f"port must be from 0 to 65535, and hops from 0 to {HOPS_MAX}.")
        if blob_limit not in range(BLOB_LIMIT_DEFAULT, BLOB_LIMIT_MAX + 1):
            raise ValueError(f"blob_limit must be from {BLOB_LIMIT_DEFAULT} to {BLOB_LIMIT_MAX}.")
        super().__init__(None, timeout_s)
        self._home = find_home(os.fspath(folder))
        self._settings = Settings(
            host=host,
            port=port,
            hops=hops,
            has_lan=discover,
            has_pubs=discover,
            network_key=parse_key(network_key, "network_key"),
            hmac_key=parse_key(hmac_key, "hmac_key"),
            proxy=proxy,
            blob_limit=blob_limit,
        )
        self._service: Service | None = None
        self._task: asyncio.Task[None] | None = None

    @property
    def id(self) -> FeedId:
        """Return the id of this peer."""
        return self._started().keyring.id

    @property
    def address(self) -> str:
        """Return the multiserver address at which this peer listens."""
        listeners = self._started().listeners
        assert listeners is not None, "a started peer listens"
        return listeners.addresses()[0]

    async def __aenter__(self) -> Self:
        from lichen.library.runner import embedded_run  # noqa: PLC0415 (a client needs no store)

        if self._task is not None:
            raise StartError("This peer is running already.", "locked")
        self._settled = asyncio.Event()
        with _start_errors():
            self._run = embedded_run(self._home, self._serve)
        task = self._task = asyncio.create_task(self._run.run(self._settings))
        task.add_done_callback(lambda _: self._settled.set())
        try:
            await self._settled.wait()
        except asyncio.CancelledError:
            with suppress(StartError):
                await self.__aexit__()
            raise
        if task.done():
            await self.__aexit__()
        return self

    async def __aexit__(self, *_error: object) -> None:
        task, self._task = self._task, None
        if task is not None:
            self._run.end()
            with _start_errors():
                await asyncio.shield(task)  # a cancelled close would keep the folder locked

    @asynccontextmanager
    async def _serve(self, service: "Service") -> AsyncIterator[None]:
        """Connect to the service as its client. A repair of the folder creates a new service."""
        channel = await open_socket(self._home.socket)
        self._service = service
        self._channel = channel
        self._settled.set()
        try:
            yield
        finally:
            await channel.close()

    def _started(self) -> "Service":
        if self._service is None:
            raise DisconnectedError(NOT_STARTED)
        return self._service


@contextmanager
def _start_errors() -> Iterator[None]:
    try:
        yield
    except ApiError as error:
        raise StartError(error.words, error.slug) from error
