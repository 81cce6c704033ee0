"""Fixtures for real peers, each in its own directory and listening only on 127.0.0.1."""

import asyncio
import json
import os
import subprocess
import sys
import time
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import AbstractAsyncContextManager, asynccontextmanager
from pathlib import Path
from typing import Any

import pytest

from lichen.api.client import OfflineClient, open_client
from lichen.api.sessions import LOCAL_API
from lichen.api.socket_client import SocketClient
from lichen.apps import all_apps
from lichen.feed.identity import Identity, generate_identity
from lichen.feed.message import RawMessage
from lichen.lab.corpus.feed import SignedFeed
from lichen.node.runtime.home import Home, Settings, make_private_directory, write_secret
from lichen.node.runtime.service import Service

WAIT_S_MAX = 30.0
"""The timeout of every wait; nothing here should take nearly as long."""

OpenPeer = Callable[..., AbstractAsyncContextManager[Service]]
OpenClient = Callable[..., AbstractAsyncContextManager[SocketClient | OfflineClient]]


@pytest.fixture(autouse=True)
def umask() -> Iterator[None]:
    """Restore the umask that a service sets for its process."""
    before = os.umask(0o022)
    yield
    os.umask(before)


@pytest.fixture(scope="session")
def until() -> Callable[..., Any]:
    """Poll a condition without blocking the loop, and return its first true result."""

    async def wait(is_so: Callable[[], Any]) -> Any:
        deadline = time.monotonic() + WAIT_S_MAX
        while True:
            outcome = is_so()
            if asyncio.iscoroutine(outcome):
                outcome = await outcome
            if outcome:
                return outcome
            assert time.monotonic() < deadline, f"in vain: {is_so}"
            await asyncio.sleep(0.01)

    return wait


@pytest.fixture
def open_peer(tmp_path: Path) -> OpenPeer:
    """Run a peer in this process, in a directory of the given name."""

    @asynccontextmanager
    async def open_it(
        name: str = "peer",
        *,
        identity: Identity | None = None,
        listens: bool = True,
        **settings: Any,
    ) -> AsyncIterator[Service]:
        home = Home(tmp_path / name)
        if identity is not None and not home.secret.exists():
            make_private_directory(home.directory)
            write_secret(home, identity)
        service = Service(
            home, Settings(port=0, host="127.0.0.1", **settings), all_apps(), LOCAL_API
        )
        await service.open(is_online=listens)
        try:
            if listens:
                await service.listen()
            yield service
        finally:
            await service.close()

    return open_it


@pytest.fixture
def open_calls(tmp_path: Path) -> OpenClient:
    """Open a client of the named directory, as local programs do."""

    @asynccontextmanager
    async def open_it(name: str = "peer") -> AsyncIterator[Any]:
        home = Home(tmp_path / name)
        async with open_client(home, Settings(), all_apps()) as client:
            yield client

    return open_it


@pytest.fixture(scope="session")
def link_up(until: Callable[..., Any]) -> Callable[..., Any]:
    """Let one peer dial another, and wait until both are connected."""

    async def connect(caller: Service, other: Service) -> None:
        client = OfflineClient(caller)
        assert other.listeners is not None
        await client.call("conn.connect", other.listeners.addresses()[0])
        await until(
            lambda: caller.keyring.id in {p.peer for p in other.shell.core.snapshot().peers}
        )

    return connect


class Author(SignedFeed):
    """A feed with its key, for writing valid and invalid messages."""

    def __init__(self, seed: int) -> None:
        super().__init__(generate_identity(seed.to_bytes(32, "big")))

    def write(self, count: int, content: dict[str, Any] | None = None) -> list[RawMessage]:
        """Write further messages of the feed."""
        first = len(self.messages)
        for number in range(first, first + count):
            self.add(content or {"type": "post", "text": f"message {number + 1}"})
        return self.after(first)

    def on_another_machine(self, sequence: int) -> Author:
        """Return a copy of this author that knows nothing after ``sequence``."""
        other = Author(0)
        other.identity = self.identity
        other.id = self.id
        other.messages = self.messages[:sequence]
        return other


@pytest.fixture(scope="session")
def author() -> Callable[[int], Author]:
    """Create an author from a seed number."""
    return Author


def ask_to_stop(process: subprocess.Popen[Any]) -> None:
    """Ask a peer to end: with SIGTERM, or on Windows by closing its window, as taskkill does."""
    if sys.platform != "win32":
        process.terminate()
        return
    import win32con  # noqa: PLC0415 (not on every system)
    import win32gui  # noqa: PLC0415
    import win32process  # noqa: PLC0415

    deadline = time.monotonic() + WAIT_S_MAX
    while process.poll() is None:
        assert time.monotonic() < deadline, "it does not end"
        windows: list[int] = []
        win32gui.EnumWindows(lambda window, handles: handles.append(window), windows)
        for window in windows:
            _thread, pid = win32process.GetWindowThreadProcessId(window)
            if pid == process.pid and win32gui.GetWindowText(window) == "Lichen":
                win32gui.PostMessage(window, win32con.WM_CLOSE, 0, 0)
                return
        time.sleep(0.01)


class Process:
    """A peer in its own process, started from the command line."""

    def __init__(self, directory: Path, *arguments: str) -> None:
        self.home = Home(directory)
        self.out = directory.with_name(f"{directory.name}.out")
        self.err = directory.with_name(f"{directory.name}.err")
        with self.out.open("wb") as out, self.err.open("wb") as err:
            self.popen = subprocess.Popen(
                [sys.executable, "-m", "lichen", "start", "--home", str(directory), "--json",
                 "--port", "0", "--host", "127.0.0.1", "--no-lan", *arguments],
                stdout=out, stderr=err,
            )  # fmt: skip
        self.started: dict[str, Any] = {}

    def wait_started(self) -> Process:
        """Wait for the line with its addresses."""
        deadline = time.monotonic() + WAIT_S_MAX
        while b"\n" not in (output := self.out.read_bytes()):
            assert self.popen.poll() is None, self.err.read_text("utf-8")
            assert time.monotonic() < deadline, "it does not start"
            time.sleep(0.01)
        self.started = json.loads(output.splitlines()[0])
        return self

    @property
    def id(self) -> str:
        return str(self.started["id"])

    @property
    def address(self) -> str:
        return str(self.started["addresses"][0])

    def end(self) -> None:
        """Kill it if it is still running."""
        if self.popen.poll() is None:
            self.popen.kill()
        self.popen.wait(WAIT_S_MAX)


@pytest.fixture(scope="session")
def process() -> type[Process]:
    return Process


@pytest.fixture
def start(tmp_path: Path) -> Iterator[Callable[..., Process]]:
    """Start peers as processes, and kill them after the test."""
    started: list[Process] = []

    def start_it(name: str = "peer", *arguments: str) -> Process:
        started.append(Process(tmp_path / name, *arguments))
        return started[-1].wait_started()

    yield start_it
    for process in started:
        process.end()
