"""The library without ``async``: the same methods, run by an event loop in a thread of its own."""

import asyncio
import os
import threading
from collections.abc import Awaitable, Callable, Generator, Iterator
from concurrent.futures import CancelledError, Future
from contextlib import AbstractAsyncContextManager, AbstractContextManager, contextmanager, suppress
from functools import wraps
from typing import Concatenate

from lichen import library
from lichen.library.errors import DisconnectedError

__all__ = ["Client", "connect", "open_peer"]

_Opening = AbstractAsyncContextManager[library.Client]
_CLOSED = "The connection is closed (closed-by-client)."


def _waiting[T, **P](
    method: Callable[Concatenate[library.Client, P], Awaitable[T]],
) -> Callable[Concatenate[Client, P], T]:
    @wraps(method)
    def wait(client: Client, /, *args: P.args, **kwargs: P.kwargs) -> T:
        return client.run(lambda inner: method(inner, *args, **kwargs))

    return wait


def _iterating[T, **P](
    method: Callable[Concatenate[library.Client, P], library.Stream[T]],
) -> Callable[Concatenate[Client, P], Generator[T]]:
    @wraps(method)
    def iterate(client: Client, /, *args: P.args, **kwargs: P.kwargs) -> Generator[T]:
        stream = method(client._inner, *args, **kwargs)
        try:
            with suppress(StopAsyncIteration):
                while True:
                    yield client.run(lambda _: anext(stream))
        finally:
            with suppress(RuntimeError):  # the loop is closed, and the stream with it
                client._loop.call_soon_threadsafe(stream.close)

    return iterate


class Client:
    """A client whose methods block, and whose streams are generators. It is thread-safe."""

    def __init__(self, inner: library.Client, loop: asyncio.AbstractEventLoop) -> None:
        self._inner = inner
        self._loop = loop
        self._lock = threading.Lock()
        self._is_closed = False
        self._pid, self._thread = os.getpid(), threading.current_thread()

    @property
    def address(self) -> str:
        """Return the multiserver address at which the peer of ``open_peer`` listens."""
        if isinstance(self._inner, library.Peer):
            return self._inner.address
        raise AttributeError("Only the client of open_peer has an address.")

    def run[T](self, work: Callable[[library.Client], Awaitable[T]]) -> T:
        """Run an ``async`` function with the asynchronous client, and return its result."""

        async def perform() -> T:
            return await work(self._inner)

        if os.getpid() != self._pid:  # a forked process lacks the thread of the loop
            raise DisconnectedError("The connection belongs to another process. Connect again.")
        if threading.current_thread() is self._thread:
            raise RuntimeError("Within run(), use the asynchronous client that it gives.")
        with self._lock:  # work sent to a stopped loop would never finish
            if self._is_closed:
                raise DisconnectedError(_CLOSED)
            future = asyncio.run_coroutine_threadsafe(perform(), self._loop)
        try:
            return future.result()
        except CancelledError:
            raise DisconnectedError(_CLOSED) from None
        finally:
            future.cancel()  # after Ctrl-C

    call = _waiting(library.Client.call)
    call_as = _waiting(library.Client.call_as)
    source = _iterating(library.Client.source)
    sink = _waiting(library.Client.sink)
    whoami = _waiting(library.Client.whoami)
    manifest = _waiting(library.Client.manifest)
    publish = _waiting(library.Client.publish)
    publish_many = _waiting(library.Client.publish_many)
    follow = _waiting(library.Client.follow)
    dial = _waiting(library.Client.dial)
    get = _waiting(library.Client.get)
    messages = _iterating(library.Client.messages)
    feed = _iterating(library.Client.feed)
    links = _iterating(library.Client.links)
    add_blob = _waiting(library.Client.add_blob)
    has_blob = _waiting(library.Client.has_blob)
    want_blob = _waiting(library.Client.want_blob)
    get_blob = _waiting(library.Client.get_blob)


def _in_thread[**P](make: Callable[P, _Opening]) -> Callable[P, AbstractContextManager[Client]]:
    @contextmanager
    def opened(*args: P.args, **kwargs: P.kwargs) -> Iterator[Client]:
        opening = make(*args, **kwargs)
        ready: Future[Client] = Future()
        loop = asyncio.new_event_loop()
        task = loop.create_task(_hold(opening, ready))
        thread = threading.Thread(target=_run, args=(task,), name="lichen", daemon=True)
        thread.start()
        try:
            yield ready.result()
        finally:
            with suppress(RuntimeError):  # it has failed, and its loop is closed
                loop.call_soon_threadsafe(task.cancel)
            thread.join()
        if not task.cancelled():
            task.result()

    return opened


async def _hold(opening: _Opening, ready: Future[Client]) -> None:
    """Keep a client open until this task is cancelled."""
    try:
        async with opening as inner:
            client = Client(inner, asyncio.get_running_loop())
            ready.set_result(client)
            with suppress(asyncio.CancelledError):
                await asyncio.Event().wait()
            with client._lock:
                client._is_closed = True
    except Exception as error:
        if ready.done():
            raise
        ready.set_exception(error)


def _run(task: asyncio.Task[None]) -> None:
    with asyncio.Runner(loop_factory=task.get_loop) as runner:
        runner.run(asyncio.wait([task]))


connect = _in_thread(library.connect)
"""Connect to a server for a ``with`` block. Takes the arguments of ``lichen.connect``."""
open_peer = _in_thread(library.Peer)
"""Run a peer for a ``with`` block. Takes the arguments of ``lichen.Peer``."""
