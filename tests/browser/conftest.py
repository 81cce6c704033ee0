"""Fixtures for browser tests: one browser, and peers with a web app."""

import asyncio
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any

import pytest
from playwright.sync_api import Browser, expect
from sizes import IS_FULL, sized

TESTS = Path(__file__).resolve().parent.parent
sys.path[:0] = [str(TESTS / "browser"), str(TESTS / "js")]
sys.path.append(str(TESTS / "released" / "harness"))

from contexts import REUSE_FLAGS, Contexts  # noqa: E402 (found by the line above)
from village import Village, settle_village  # noqa: E402

from windows import (  # noqa: E402
    PATIENCE_MS,
    UNPAINTED,
    MakeWebPeer,
    OpenWindow,
    WebPeer,
    Window,
    open_browser,
)


@pytest.fixture(scope="session")
def _browser_and_loop() -> Iterator[tuple[Browser, asyncio.AbstractEventLoop]]:
    expect.set_options(timeout=PATIENCE_MS)
    with open_browser(*UNPAINTED, *sized(REUSE_FLAGS, ())) as opened:
        loop = asyncio.get_running_loop()
        yield opened, loop
        asyncio._set_running_loop(loop)


@pytest.fixture(scope="module")
def browser(_browser_and_loop: tuple[Browser, asyncio.AbstractEventLoop]) -> Iterator[Browser]:
    """Return the browser that all windows of this process share.

    Playwright keeps its loop marked as running between calls. The mark is removed after each file,
    so that other tests can call ``asyncio.run``.
    """
    opened, loop = _browser_and_loop
    asyncio._set_running_loop(loop)
    yield opened
    asyncio._set_running_loop(None)


@contextmanager
def _web_peers(tmp_path_factory: pytest.TempPathFactory) -> Iterator[MakeWebPeer]:
    folder = tmp_path_factory.mktemp("peers")
    started: list[WebPeer] = []

    def make(kind: type[WebPeer] = WebPeer, **settings: Any) -> WebPeer:
        peer = kind(folder / f"peer-{len(started)}", **settings)
        started.append(peer)
        return peer.start()

    try:
        yield make
    finally:
        for peer in started:
            peer.kill()


@pytest.fixture(scope="module")
def make_web_peer(tmp_path_factory: pytest.TempPathFactory) -> Iterator[MakeWebPeer]:
    """Return a function that starts a peer with a web app; all of them end with the test file."""
    with _web_peers(tmp_path_factory) as make:
        yield make


@pytest.fixture(scope="session")
def village(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Village]:
    """Return a connected peer with many people in its log, so that pages have content."""
    with _web_peers(tmp_path_factory) as make:
        yield settle_village(make, tmp_path_factory.mktemp("village"))


@pytest.fixture(scope="session")
def contexts(_browser_and_loop: tuple[Browser, asyncio.AbstractEventLoop]) -> Contexts:
    return Contexts(_browser_and_loop[0])


@pytest.fixture
def open_window(browser: Browser, contexts: Contexts) -> Iterator[OpenWindow]:
    """Return a function that opens a window at a peer; all of them close with the test."""

    def open_one(
        peer: WebPeer, *, is_let_in: bool = True, is_fresh: bool = IS_FULL, **settings: Any
    ) -> Window:
        is_usual = is_let_in and settings.keys() <= {"java_script_enabled"}
        context = contexts.lend(**settings) if is_usual and not is_fresh else None
        window = Window(browser, peer, context, **settings)
        opened.callback(window.close)
        return window.come_in() if is_let_in else window

    with ExitStack() as opened:
        yield open_one
