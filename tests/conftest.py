"""Fixtures for all packages: authors of messages, and a peer with its web app in this process."""

import asyncio
import gc
import os
import shutil
import signal
import ssl
import sys
import tempfile
from collections.abc import AsyncIterator, Awaitable, Callable, Generator, Iterator, Mapping
from contextlib import AsyncExitStack, aclosing, asynccontextmanager
from functools import cache
from importlib.util import find_spec
from pathlib import Path
from typing import Any

import httpx
import pytest
import structlog
from httpx._transports import default as transports
from hypothesis import HealthCheck, settings
from sizes import IS_FULL, sized

from lichen.api.client import OfflineClient
from lichen.api.sessions import LOCAL_API
from lichen.apps import all_apps
from lichen.feed.identity import generate_identity
from lichen.feed.message import RawMessage
from lichen.lab.corpus.feed import SignedFeed
from lichen.node.logs import log
from lichen.node.runtime.home import Home, Settings
from lichen.node.runtime.hub import content_of
from lichen.node.runtime.service import Service
from lichen.program import web_server as web
from lichen.store import auditor
from lichen.system.locks import take_turn

gc.set_threshold(100_000)
# httpx tries this import several times for each request, and Python remembers no failure.
if find_spec("sniffio") is None:
    sys.modules["sniffio"] = None
# A job in a shell's background ignores interrupts, and its children with it; tests send them.
signal.signal(signal.SIGINT, signal.default_int_handler)

# A property must hold on a busy machine too, so examples have no deadline.
settings.register_profile(
    "patient",
    settings(),
    max_examples=sized(40, 100),
    deadline=None,
    derandomize=False,  # also in CI: the slice is the seed
    suppress_health_check=[HealthCheck.too_slow],
)
settings.load_profile("patient")

IS_WINDOWS = sys.platform == "win32"
collect_ignore = [] if IS_WINDOWS else ["windows/inside"]
DATA_SHOWN_BYTES_MAX = 100
MEMORY = Path("/dev/shm")
MEMORY_BYTES_MIN = 4 << 30


@cache
def _usual_context(*_places: str | None) -> ssl.SSLContext:
    return httpx.create_ssl_context()


def _ssl_context(**options: Any) -> ssl.SSLContext:
    """Load the public authorities once. Each client of httpx would, even for plain HTTP."""
    is_usual = options == {"verify": True, "cert": None, "trust_env": True}
    if is_usual:
        return _usual_context(os.getenv("SSL_CERT_FILE"), os.getenv("SSL_CERT_DIR"))
    return httpx.create_ssl_context(**options)


def _extract_any_cookies(cookies: httpx.Cookies, response: httpx.Response) -> None:
    """Skip a response without cookies, which httpx would first convert for urllib."""
    if "set-cookie" in response.headers:
        _extract_cookies(cookies, response)


transports.create_ssl_context = _ssl_context
_extract_cookies = httpx.Cookies.extract_cookies
httpx.Cookies.extract_cookies = _extract_any_cookies


def pytest_configure() -> None:
    """Put temporary folders in memory if there is space: tests flush thousands of databases."""
    if IS_FULL or IS_WINDOWS or not os.access(MEMORY, os.W_OK):
        return
    status = os.statvfs(MEMORY)
    if status.f_bavail * status.f_frsize >= MEMORY_BYTES_MIN and not status.f_flag & os.ST_NOEXEC:
        tempfile.tempdir = os.environ.setdefault("PYTEST_DEBUG_TEMPROOT", str(MEMORY))


@pytest.fixture(autouse=True, scope="session")
def _free_memory(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[None]:
    """Remove the folders only at the end. Otherwise a path could repeat, and caches use paths."""
    yield
    if not request.session.testsfailed:
        shutil.rmtree(tmp_path_factory.getbasetemp(), ignore_errors=True)


@pytest.hookimpl(wrapper=True)
def pytest_collection() -> Generator[None, object, object]:
    """Pause the garbage collector: nearly all that is imported and collected stays."""
    gc.disable()
    try:
        return (yield)
    finally:
        gc.freeze()
        gc.enable()


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report(
    collector: pytest.Collector,
) -> Generator[None, pytest.CollectReport, pytest.CollectReport]:
    """Let one worker at a time import a file: the first compiles, the others find the bytecode."""
    if not isinstance(collector, pytest.Module):
        return (yield)
    with take_turn(collector.path):
        return (yield)


@pytest.hookimpl(wrapper=True)
def pytest_collection_modifyitems(
    config: pytest.Config, items: list[pytest.Item]
) -> Generator[None]:
    """Use the same lock here: Hypothesis parses all our modules for constants, and caches them."""
    if IS_WINDOWS:
        others = [item for item in items if item.get_closest_marker("unix")]
        config.hook.pytest_deselected(items=others)
        items[:] = [item for item in items if not item.get_closest_marker("unix")]
    with take_turn(Path(__file__)):
        return (yield)


def pytest_make_parametrize_id(val: object, argname: str) -> str | None:
    """Use the argument's name as the id of a long parameter.

    All workers must compute the same ids, and generated data may contain the time.
    """
    return argname if isinstance(val, bytes) and len(val) > DATA_SHOWN_BYTES_MAX else None


@pytest.fixture(autouse=True, scope="module")
def _frozen_objects() -> None:
    """Spare the garbage collector the modules, and the objects of thousands of collected tests."""
    gc.collect()
    gc.freeze()


@pytest.fixture
def caplog(caplog: pytest.LogCaptureFixture) -> pytest.LogCaptureFixture:
    """Return the log of this test alone: asyncio logs when garbage of earlier ones is collected."""
    gc.collect()
    return caplog


@pytest.fixture(autouse=True)
def _usual_logging() -> Iterator[None]:
    """Reset logging: a command that ran in this process logs to its own test's standard error."""
    yield
    structlog.reset_defaults()
    log.reset()


@pytest.fixture(autouse=True)
def _own_state_folder(tmp_path_factory: pytest.TempPathFactory) -> Iterator[None]:
    """Keep the account's list of imports apart for each test: many import the same key."""
    folder = tmp_path_factory.getbasetemp() / f"state-{os.urandom(8).hex()}"
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("XDG_STATE_HOME", str(folder))
        yield


class Writer(SignedFeed):
    """An author with a key, who can also write messages that Lichen never would."""

    def __init__(self, number: int) -> None:
        super().__init__(generate_identity(bytes([number]) * 32))
        self._sent = 0

    def write(self, content: Any = None, /, **members: Any) -> Any:
        """Write a message; return its id."""
        payload = members if content is None else content
        return self.add(payload, 1.7e12 + 1000 * len(self.messages)).key

    def unsent(self) -> list[Any]:
        """Return the messages written since the last call."""
        fresh, self._sent = self.messages[self._sent :], len(self.messages)
        return fresh


class Site:
    """A peer without a network, its web app in this process, and a browser that is logged in."""

    def __init__(self, service: Any, server: Any, browser: Any) -> None:
        self.service = service
        self.server = server
        self.browser = browser
        self.own = service.keyring.id
        self.stack = AsyncExitStack()

    async def reopen(self) -> None:
        """Close the peer and open it again, as the daemon does. The browser keeps its cookies."""
        cookies = self.browser.cookies
        await self.stack.aclose()
        parts = await self.stack.enter_async_context(_open_parts(self.service.home.directory))
        self.service, self.server, self.browser = parts
        self.own = self.service.keyring.id
        self.browser.cookies = cookies

    async def get(self, path: str, headers: Mapping[str, str] | None = None) -> Any:
        """Open a page."""
        return await self.browser.get(path, headers=headers)

    async def post(self, path: str, fields: Mapping[str, str], **more: Any) -> Any:
        """Send a form from a page of this peer."""
        headers = {"origin": self.server.origin, "sec-fetch-site": "same-origin"}
        return await self.browser.post(path, data=dict(fields), headers=headers, **more)

    async def receive(self, *writers: Writer) -> None:
        """Ingest the authors' new messages, and wait until they are in the views."""
        await self.receive_unfolded(*writers)
        names = [view.name for view in self.service.store.views.progress()]  # private ones too
        await asyncio.wrap_future(self.service.store.wait_folded(*names))

    async def receive_unfolded(self, *writers: Writer, verifies_all: bool = True) -> None:
        """Ingest the authors' new messages; without ``verifies_all`` they stay unaudited."""
        fresh = [message for writer in writers for message in writer.unsent()]
        raw = [RawMessage(message.author, message.sequence, message.data) for message in fresh]
        for start in range(0, len(raw), 500):
            batch = raw[start : start + 500]
            future = self.service.store.ingest(batch, verifies_all=verifies_all)
            result = await asyncio.wrap_future(future)
            assert not result.rejected, result.rejected
            self.service.shell.ingested(result, None)

    async def call(self, name: str, *args: Any) -> Any:
        """Call a method as a local program does."""
        return await OfflineClient(self.service).call(name, *args)

    def own_messages(self) -> list[Any]:
        """Return the contents that this peer published."""
        log = self.service.store.log
        return [
            content_of(log.at(self.own, number)) for number in range(1, log.received(self.own) + 1)
        ]


Scene = Callable[[Site], Awaitable[None]]


@asynccontextmanager
async def open_site(directory: Path) -> AsyncIterator[Site]:
    async with AsyncExitStack() as stack:
        site = Site(*await stack.enter_async_context(_open_parts(directory)))
        site.stack = stack
        came_in = await site.get(site.server.access.make_link(site.server.origin).url)
        assert came_in.status_code == 200
        yield site


@asynccontextmanager
async def _open_parts(directory: Path) -> AsyncIterator[tuple[Any, Any, Any]]:
    service = Service(Home(directory), Settings(port=0, host="127.0.0.1"), all_apps(), LOCAL_API)
    await service.open()
    try:
        service.home.socket.parent.mkdir(parents=True, exist_ok=True)
        listener = web._listen(0)
        try:
            server = web.WebServer(service, listener)
            transport = httpx.ASGITransport(server.application.asgi, raise_app_exceptions=False)
            client = httpx.AsyncClient(transport=transport, base_url=server.origin)
            async with aclosing(server), client as browser:
                yield service, server, browser
        finally:
            listener.close()
    finally:
        await service.close()


@pytest.fixture
def visit(tmp_path: Path) -> Iterator[Callable[[Scene], None]]:
    """Return a function that runs a scenario with a new peer."""

    async def play(scene: Scene) -> None:
        async with open_site(tmp_path / "site") as site:
            await scene(site)

    umask = os.umask(0o077)
    yield lambda scene: asyncio.run(play(scene))
    os.umask(umask)


@pytest.fixture
def paused_audit(monkeypatch: pytest.MonkeyPatch) -> None:
    """Delay the audit until somebody waits for it, as during an endless sync."""
    monkeypatch.setattr(auditor, "CALM_S", 1e6)
    monkeypatch.setattr(auditor, "WAIT_S_MAX", 1e6)


@pytest.fixture
def writer() -> Callable[[int], Writer]:
    """Create an author from a seed number."""
    return Writer
