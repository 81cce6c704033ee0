"""A peer whose pages are really served, in a thread of its own."""

import asyncio
import os
import threading
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest
from running_peers import open_peer, until

from lichen.api.sessions import LOCAL_API
from lichen.apps import all_apps
from lichen.node.runtime.home import Home, Settings
from lichen.node.runtime.service import Service
from lichen.program.web_server import open_web

__all__ = ["open_peer", "until"]


@pytest.fixture
def live_port(tmp_path: Path) -> Iterator[Callable[[], int]]:
    """Return a function that serves a peer's pages and gives the port. Its loop must not fail."""
    umask = os.umask(0o077)
    ready = threading.Event()
    threads = []
    faults = []
    running: dict[str, Any] = {}

    async def serve() -> None:
        running["stop"], running["loop"] = asyncio.Event(), asyncio.get_running_loop()
        running["loop"].set_exception_handler(lambda _loop, context: faults.append(context))
        service = Service(
            Home(tmp_path / "live"), Settings(port=0, host="127.0.0.1"), all_apps(), LOCAL_API
        )
        await service.open()
        try:
            service.home.socket.parent.mkdir(parents=True, exist_ok=True)
            async with open_web(service, 0) as server:
                running["port"] = server.port
                ready.set()
                await running["stop"].wait()
        finally:
            await service.close()

    def start() -> Any:
        thread = threading.Thread(target=lambda: asyncio.run(serve()))
        threads.append(thread)
        thread.start()
        assert ready.wait(30)
        return running["port"]

    yield start
    for thread in threads:
        running["loop"].call_soon_threadsafe(running["stop"].set)
        thread.join(30)
        assert not thread.is_alive()
    os.umask(umask)
    assert not faults
