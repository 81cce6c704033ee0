"""Runs a test that is a coroutine with a peer, on which the fixture ``sites`` makes websites."""

import asyncio
import inspect
import sys
import time
from collections.abc import Iterator
from contextlib import AsyncExitStack, aclosing
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from ports import reserve_port
from public_sites import echo

from lichen.features.https import certificate, website

sys.path.append(str(Path(__file__).resolve().parents[2] / "js"))


class Sites:
    def __init__(self, folder: Path, open_peer: Any) -> None:
        self.folder = folder
        self.ahead_s = 0.0
        """How far the clock of certificates is set forward."""
        self.stack = AsyncExitStack()
        self._open_peer = open_peer

    async def play(self, test: Any, arguments: dict[str, Any]) -> None:
        unhandled: list[object] = []
        asyncio.get_running_loop().set_exception_handler(
            lambda _, context: unhandled.append(context)
        )
        async with self._open_peer(allows_loopback=True) as self.service, self.stack:
            await test(**arguments)
        assert unhandled == []

    async def start(self, name: str = "site") -> website.Website:
        site = website.Website(self.service, self.folder / name, echo)
        await self.stack.enter_async_context(aclosing(site))
        await site.start()
        return site


@pytest.fixture
def sites(tmp_path: Path, open_peer: Any, monkeypatch: pytest.MonkeyPatch) -> Sites:
    sites = Sites(tmp_path, open_peer)
    monkeypatch.setattr(website, "CHECK_S", 0.02)
    clock = SimpleNamespace(time=lambda: time.time() + sites.ahead_s)
    monkeypatch.setattr(certificate, "time", clock)
    return sites


@pytest.fixture(scope="module")
def port() -> Iterator[int]:
    with reserve_port() as reserved:
        yield reserved


@pytest.hookimpl(tryfirst=True)
def pytest_pyfunc_call(pyfuncitem: pytest.Function) -> bool | None:
    if not inspect.iscoroutinefunction(test := pyfuncitem.obj):
        return None
    arguments: Any = {key: pyfuncitem.funcargs[key] for key in inspect.signature(test).parameters}
    asyncio.run(arguments["sites"].play(test, arguments))
    return True
