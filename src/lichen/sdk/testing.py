"""Real peers for the tests of an app: each with its own folder, key, port and web app.

    with peers() as (ana, bo):
        ana.publish({"type": "post", "text": "Hello"})
        assert "Hello" in bo.get("/").text

The peers follow each other and are connected over loopback, in a network of their own. Every
method first waits until all messages have arrived and are in the views, so a test never sleeps.
Blobs are not waited for. The peers run only during these calls, so tests are not coroutines.
"""

import asyncio
import os
import string
import subprocess
import sys
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator, Mapping, Sequence
from contextlib import AsyncExitStack, asynccontextmanager, contextmanager
from functools import cache
from importlib import import_module
from itertools import permutations
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import overload
from urllib.error import HTTPError
from urllib.parse import quote, urlencode
from urllib.request import HTTPCookieProcessor, HTTPSHandler, ProxyHandler, build_opener
from urllib.request import Request as HttpRequest

import msgspec

from lichen.api.client import OfflineClient
from lichen.api.sessions import LOCAL_API
from lichen.apps import all_apps
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.gossip.events import HopsChanged, PeerDismissed
from lichen.node.interface.app import App, private_views_of, views_of
from lichen.node.interface.requests import Request, StreamRequest
from lichen.node.runtime.apps import check_app, failed_folds, run_app_work
from lichen.node.runtime.home import Home, Settings
from lichen.node.runtime.service import Service
from lichen.people.network import BLOCKS
from lichen.program.web_server import WebServer, open_web
from lichen.store.log import Stored
from lichen.system.sockets import client_tls
from lichen.words import add_locale

__all__ = ["Response", "RunningPeer", "peers"]

TIMEOUT_S = 60.0
"""How long one step may take, including the wait for replication."""
POLL_S = 0.01
_shared_tls = cache(client_tls)
"""Without a context, each opener of urllib loads the system's authorities, even for plain HTTP."""


class Response(msgspec.Struct, frozen=True):
    """The answer of the web app, after redirects."""

    status: int
    text: str
    path: str
    """The path and query after the last redirect."""


class RunningPeer:
    """One peer of a test, used as its owner would use it. ``peers`` creates it."""

    def __init__(self, network: _Network, service: Service, web: WebServer) -> None:
        self._network = network
        self._service_as_is = service
        self._client = OfflineClient(service)
        self._web = web
        https = HTTPSHandler(context=_shared_tls())
        self._browser = build_opener(ProxyHandler({}), https, HTTPCookieProcessor())
        self._is_logged_in = False

    @property
    def id(self) -> FeedId:
        """The id of this peer's feed."""
        return self._service_as_is.keyring.id

    @property
    def _service(self) -> Service:
        """The peer's internals, for Lichen's own tests, once the peers are in sync.

        A call returns before its messages have reached the views or the other peers. Without the
        wait, a test that looks inside a peer next would pass or fail by chance.
        """
        self._network.wait_for_sync()
        return self._service_as_is

    @overload
    def call[T](self, request: Request[T], /) -> T: ...
    @overload
    def call[T](self, request: StreamRequest[T], /) -> list[T]: ...
    @overload
    def call(self, method: str, /, *args: JsonValue) -> JsonValue: ...
    def call[T](self, request: Request[T] | StreamRequest[T] | str, /, *args: JsonValue) -> object:
        """Call a method, with a request or by name. A stream gives a list. Raises ApiError."""

        async def result() -> object:
            if isinstance(request, Request):
                return await request.call(self._client)
            if isinstance(request, StreamRequest):
                return [item async for item in request.stream(self._client)]
            if getattr(self._service.methods.get(request), "kind", None) == "source":
                return [item async for item in self._client.source(request, *args)]
            return await self._client.call(request, *args)

        return self._network.step(result)

    def publish(self, content: dict[str, JsonValue]) -> Stored:
        """Publish any content, even one that the app itself would not write. Raises ApiError.

        A content with ``recps`` is encrypted for them.
        """
        context = self._service_as_is.context
        return self._network.step(lambda: context.publish([content], as_given=True))[0]

    def get(self, path: str) -> Response:
        """Open a page in a browser that is logged in."""
        return self._network.step(lambda: self._browse(path, None))

    def post(self, path: str, form: Mapping[str, str]) -> Response:
        """Submit a form, and follow the redirect."""
        body = urlencode(form).encode()
        return self._network.step(lambda: self._browse(path, body))

    def run(self, *args: str) -> subprocess.CompletedProcess[str]:
        """Run ``lichen`` with these arguments against this peer. The app must be installed."""

        def run() -> subprocess.CompletedProcess[str]:
            home = {"LICHEN_HOME": str(self._service.home.directory), "LICHEN_LANGUAGE": "en"}
            return subprocess.run(  # noqa: S603 (the test's own arguments)
                [sys.executable, "-m", "lichen", *args],
                env=os.environ | home,
                stdin=subprocess.DEVNULL,
                capture_output=True,
                encoding="utf-8",
                timeout=TIMEOUT_S,
                check=False,
            )

        return self._network.step(lambda: asyncio.to_thread(run))

    @contextmanager
    def offline(self) -> Iterator[None]:
        """Disconnect this peer from the others for the time of a ``with`` block."""
        self._network.step(lambda: self._network.disconnect(self._service))
        try:
            yield
        finally:
            self._network.step(lambda: self._network.reconnect(self._service))

    async def _browse(self, path: str, body: bytes | None) -> Response:
        if not self._is_logged_in:
            login = self._web.open_link().url.removeprefix(self._web.origin)
            await asyncio.to_thread(self._fetch, login, None)
            self._is_logged_in = True
        return await asyncio.to_thread(self._fetch, path, body)

    def _fetch(self, path: str, body: bytes | None) -> Response:
        headers = {"Origin": self._web.origin, "Sec-Fetch-Site": "same-origin"}
        url = self._web.origin + quote(path, safe=string.punctuation)
        request = HttpRequest(url, body, headers)  # noqa: S310 (HTTP on loopback)
        try:
            answer = self._browser.open(request, timeout=TIMEOUT_S)
        except HTTPError as error:
            answer = error
        with answer:
            text = answer.read().decode("utf-8", "replace")
            return Response(answer.status, text, answer.url.removeprefix(self._web.origin))


class _Network:
    """The peers of one test. Their event loop runs only during a step."""

    def __init__(self, runner: asyncio.Runner, key: bytes) -> None:
        self.key = key
        self._runner = runner
        self._loop = runner.get_loop()
        self._online: list[Service] = []
        self._services: list[Service] = []
        self.opened = AsyncExitStack()

    def step[T](self, action: Callable[[], Awaitable[T]]) -> T:
        """Wait until the peers are in sync, then run an action."""

        async def run() -> T:
            async with _timeout(lambda: next(self._missing(), "the views to be built")):
                await self._synced()
            async with _timeout(lambda: "the call to end"):
                return await action()

        return self._runner.run(run())

    def wait_for_sync(self) -> None:
        """Wait until the peers are in sync, unless a step is running: it has waited already."""
        if not self._loop.is_running():
            self.step(lambda: asyncio.sleep(0))

    async def open(self, homes: Sequence[Home], apps: Sequence[App]) -> list[RunningPeer]:
        settings = Settings(
            host="127.0.0.1", port=0, network_key=self.key, has_lan=False, has_pubs=False
        )
        running = []
        for home in homes:
            service = Service(home, settings, apps, LOCAL_API)
            await service.open(is_online=True)
            self.opened.push_async_callback(service.close)
            await service.listen()
            await self.opened.enter_async_context(run_app_work(service))
            web = await self.opened.enter_async_context(open_web(service, 0))
            self._services.append(service)
            running.append(RunningPeer(self, service, web))
        return running

    async def follow_all(self) -> None:
        for follower, followed in permutations(self._services, 2):
            await follower.publish(
                [{"type": "contact", "contact": followed.keyring.id, "following": True}]
            )

    async def connect_all(self) -> None:
        for service in self._services:
            await self.reconnect(service)

    async def reconnect(self, service: Service) -> None:
        for other in self._online:
            if other.listeners is not None and not _is_blocked(service, other):
                await OfflineClient(service).call("conn.connect", other.listeners.addresses()[0])
        self._online.append(service)

    async def disconnect(self, service: Service) -> None:
        if service not in self._online:
            raise RuntimeError("this peer is already offline")
        self._online.remove(service)
        for other in self._online:
            for side, other_side in (service, other), (other, service):
                side.shell.deliver(PeerDismissed(other_side.keyring.id))

    async def _synced(self) -> None:
        for service in self._services:  # otherwise new contacts count only after a moment
            service.shell.deliver(HopsChanged(service.hops_max))
        while not await self._has_all():  # noqa: ASYNC110 (no one event covers all peers)
            await asyncio.sleep(POLL_S)
        for service in self._services:
            views = [*views_of(service.apps), *private_views_of([*service.features, *service.apps])]
            await asyncio.wrap_future(service.store.wait_folded(*(view.name for view in views)))
            for problem, _remedy in failed_folds(service):
                raise AssertionError(f"{problem} The captured log has the traceback.")

    async def _has_all(self) -> bool:
        """Return whether all messages have arrived, also of feeds that new minutes name."""
        if any(self._missing()):
            return False
        counts = [service.store.log.last_no for service in self._services]
        settled = [await service.circle_feeds.settle() for service in self._services]
        is_unchanged = counts == [service.store.log.last_no for service in self._services]
        return all(settled) and is_unchanged and not any(self._missing())

    def _missing(self) -> Iterator[str]:
        """Describe each feed of which a peer will get more messages from another."""
        number = self._services.index
        for reader, holder in permutations(self._online, 2):
            for author in self._services:
                if _lacks(reader, holder, author):
                    yield f"peer {number(reader)} to get the messages of peer {number(author)}"


@asynccontextmanager
async def _timeout(awaited: Callable[[], str]) -> AsyncIterator[None]:
    """Limit a block to ``TIMEOUT_S``, with an error that says what was waited for."""
    try:
        async with asyncio.timeout(TIMEOUT_S) as limit:
            yield
    except TimeoutError as error:
        if not limit.expired():
            raise
        raise TimeoutError(f"waited {TIMEOUT_S:g} s for {awaited()}") from error


def _is_blocked(service: Service, other: Service) -> bool:
    return BLOCKS in (
        service.context.relation(other.keyring.id),
        other.context.relation(service.keyring.id),
    )


def _lacks(reader: Service, holder: Service, author: Service) -> bool:
    """Return whether one peer will get more messages of an author from another."""
    feed = author.keyring.id
    return (
        reader.store.log.received(feed) < holder.store.log.received(feed)
        and not reader.store.log.is_forked(feed)
        and all(service.peer_for("").replicates(feed) for service in (reader, holder))
        and not any(_is_blocked(*pair) for pair in permutations({reader, holder, author}, 2))
    )


def _apps_with(extra: Sequence[App]) -> list[App]:
    """Return all apps. Raises for mistakes that a peer would tolerate, or report less clearly."""
    loaded = all_apps()
    for left_out in loaded.left_out:
        raise ImportError(left_out.words)
    added = [app for app in extra if app not in loaded]
    for app in added:
        add_locale(Path(import_module(app.package).__path__[0], "locale"))
    apps = [*loaded, *added]
    for app in apps:
        if not app.package.startswith("lichen.apps."):
            check_app(app)
    return apps


@contextmanager
def peers(count: int = 2, *, apps: Sequence[App] = ()) -> Iterator[list[RunningPeer]]:
    """Run ``count`` connected peers in a temporary folder, for the time of a ``with`` block.

    They have all built-in and installed apps. ``apps`` adds some that are not installed. Unlike
    a real peer, they fail if an installed app cannot be imported or a fold raises. A call that
    takes more than a minute raises ``TimeoutError``.
    """
    chosen = _apps_with(apps)
    with TemporaryDirectory(prefix="lichen-") as folder, asyncio.Runner() as runner:
        network = _Network(runner, os.urandom(32))
        homes = [Home(Path(folder, str(number))) for number in range(count)]
        try:
            running = runner.run(network.open(homes, chosen))
            runner.run(network.follow_all())
            runner.run(network.connect_all())
            yield running
        finally:
            runner.run(network.opened.aclose())
