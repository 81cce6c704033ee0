"""Real peers for the tests of an app: each with its own folder, key, port and web app.

    with peers() as (ana, bo):
        ana.publish({"type": "post", "text": "Hello"})
        assert "Hello" in bo.get("/").text

The peers follow each other and are connected over loopback, in a network of their own. Every
method first waits until all messages have arrived and are in the views, so a test never sleeps.
"""

import asyncio
import os
import subprocess
import sys
from collections.abc import Awaitable, Callable, Iterator, Mapping, Sequence
from contextlib import AsyncExitStack, contextmanager
from itertools import combinations, permutations
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TypeVar, overload
from urllib.error import HTTPError
from urllib.parse import urlencode
from urllib.request import HTTPCookieProcessor, ProxyHandler, build_opener
from urllib.request import Request as HttpRequest

import msgspec

from lichen.api.client import OfflineClient
from lichen.api.sessions import LOCAL_API
from lichen.apps import load_apps
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.gossip.events import HopsChanged, PeerDismissed
from lichen.node.app import App
from lichen.node.apps import run_app_work
from lichen.node.home import Home, Settings
from lichen.node.service import Service
from lichen.people.network import BLOCKS
from lichen.sdk.requests import Request, StreamRequest
from lichen.store.log import Stored
from lichen.web.server import WebServer, open_web

__all__ = ["Response", "RunningPeer", "peers"]

TIMEOUT_S = 60.0
"""How long one step may take, including the wait for replication."""
POLL_S = 0.01

T = TypeVar("T")


class Response(msgspec.Struct, frozen=True):
    """The answer of the web app, after redirects."""

    status: int
    text: str
    path: str


class RunningPeer:
    """One peer of a test, used as its owner would use it. ``peers`` creates it."""

    def __init__(self, network: "_Network", service: Service, web: WebServer) -> None:
        self._network = network
        self._service = service
        self._client = OfflineClient(service)
        self._web = web
        self._browser = build_opener(ProxyHandler({}), HTTPCookieProcessor())
        self._is_logged_in = False

    @property
    def id(self) -> FeedId:
        """The id of this peer's feed."""
        return self._service.keyring.id

    @overload
    def call(self, request: Request[T], /) -> T: ...
    @overload
    def call(self, request: StreamRequest[T], /) -> list[T]: ...
    @overload
    def call(self, method: str, /, *args: JsonValue) -> JsonValue: ...
    def call(self, request: Request[T] | StreamRequest[T] | str, /, *args: JsonValue) -> object:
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
        """Publish any content, also one that the app itself would not write. Raises ApiError."""
        return self._network.step(lambda: self._service.context.publish([content]))[0]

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
        yield
        self._network.step(lambda: self._network.reconnect(self._service))

    async def _browse(self, path: str, body: bytes | None) -> Response:
        if not self._is_logged_in:
            login = self._web.open_link().url.removeprefix(self._web.origin)
            await asyncio.to_thread(self._fetch, login, None)
            self._is_logged_in = True
        return await asyncio.to_thread(self._fetch, path, body)

    def _fetch(self, path: str, body: bytes | None) -> Response:
        headers = {"Origin": self._web.origin, "Sec-Fetch-Site": "same-origin"}
        request = HttpRequest(self._web.origin + path, body, headers)  # noqa: S310 (HTTP on loopback)
        try:
            answer = self._browser.open(request, timeout=TIMEOUT_S)
        except HTTPError as error:
            answer = error
        with answer:
            text = answer.read().decode("utf-8", "replace")
            return Response(answer.status, text, answer.url.removeprefix(self._web.origin))


class _Network:
    """The peers of one test. Their event loop runs only during a step."""

    def __init__(self, runner: asyncio.Runner) -> None:
        self._runner = runner
        self._online: list[Service] = []
        self._services: list[Service] = []
        self.opened = AsyncExitStack()

    def step(self, action: Callable[[], Awaitable[T]]) -> T:
        """Wait until the peers are in sync, then run an action."""

        async def run() -> T:
            async with asyncio.timeout(TIMEOUT_S):
                await self._synced()
                return await action()

        return self._runner.run(run())

    async def start(self, homes: Sequence[Home], apps: Sequence[App]) -> list[RunningPeer]:
        settings = Settings(
            host="127.0.0.1", port=0, network_key=os.urandom(32), has_lan=False, has_pubs=False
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
        for one, other in permutations(self._services, 2):
            await one.publish([{"type": "contact", "contact": other.keyring.id, "following": True}])
        for service in self._services:
            await self.reconnect(service)
        return running

    async def reconnect(self, service: Service) -> None:
        for other in self._online:
            if other.listeners is not None and not _is_blocked(service, other):
                await OfflineClient(service).call("conn.connect", other.listeners.addresses()[0])
        self._online.append(service)

    async def disconnect(self, service: Service) -> None:
        self._online.remove(service)
        for other in self._online:
            for one, two in (service, other), (other, service):
                one.shell.deliver(PeerDismissed(two.keyring.id))

    async def _synced(self) -> None:
        for service in self._services:  # otherwise new contacts count only after a moment
            service.shell.deliver(HopsChanged(service.hops_max))
        while any(_lacks(a, b) or _lacks(b, a) for a, b in combinations(self._online, 2)):  # noqa: ASYNC110 (no one event covers all peers)
            await asyncio.sleep(POLL_S)
        for service in self._services:
            names = [view.name for view in service.store.views.progress()]
            await asyncio.wrap_future(service.store.wait_folded(*names))


def _is_blocked(one: Service, other: Service) -> bool:
    return BLOCKS in (
        one.context.relation(other.keyring.id),
        other.context.relation(one.keyring.id),
    )


def _lacks(reader: Service, author: Service) -> bool:
    """Return whether a peer will get more messages of an author."""
    feed = author.keyring.id
    is_behind = reader.store.log.received(feed) < author.store.log.received(feed)
    return is_behind and reader.peer_for("").is_kept(feed) and not _is_blocked(reader, author)


@contextmanager
def peers(count: int = 2, *, apps: Sequence[App] = ()) -> Iterator[list[RunningPeer]]:
    """Run ``count`` connected peers in a temporary folder, for the time of a ``with`` block.

    They have all built-in and installed apps. ``apps`` adds some that are not installed.
    """
    loaded = load_apps()
    chosen = [*loaded, *(app for app in apps if app not in loaded)]
    with TemporaryDirectory(prefix="lichen-") as folder, asyncio.Runner() as runner:
        network = _Network(runner)
        homes = [Home(Path(folder, str(number))) for number in range(count)]
        try:
            yield runner.run(network.start(homes, chosen))
        finally:
            runner.run(network.opened.aclose())
