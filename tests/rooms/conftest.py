"""A room in this process, on real sockets. Tests here are coroutines that take it as ``at``."""

import asyncio
import inspect
import sys
from contextlib import AsyncExitStack, aclosing, closing
from pathlib import Path
from typing import Any

import httpx
import pytest

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "js"))

from callers import Caller

from lichen.node.runtime.home import network_key_default
from lichen.node.runtime.keyring import Keyring
from lichen.rooms import limits
from lichen.rooms.database import ServerDatabase
from lichen.rooms.monitor import Monitor
from lichen.rooms.policy import Role
from lichen.rooms.relay.room import Room
from lichen.rooms.site import Site
from lichen.rooms.website.application import Website
from lichen.web.listeners import WebListener, listen


class Place:
    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._stack = AsyncExitStack()

    async def play(self, test: Any, arguments: dict[str, Any]) -> None:
        loop = asyncio.get_running_loop()
        unhandled = []
        loop.set_exception_handler(lambda _loop, context: unhandled.append(context))
        async with self._stack as stack:
            own, self.db = (
                stack.enter_context(closing(ServerDatabase(self._folder / "room.db")))
                for _ in range(2)
            )
            peers, web = (stack.enter_context(listen("127.0.0.1", 0, "")) for _ in range(2))
            keyring = Keyring(Caller().identity, network_key_default())
            self.web = web.getsockname()
            url = f"http://127.0.0.1:{self.web[1]}"
            self.site = Site("room", keyring.id, url, *peers.getsockname())
            own.settings.put("site", self.site)
            self.room = await stack.enter_async_context(aclosing(Room(own, keyring)))
            await Monitor(self.room, self._folder).start()
            stack.callback((await loop.create_server(self.room.welcome, sock=peers)).close)
            stack.push_async_callback(
                WebListener(web, Website(self.room, "token").asgi, None).aclose
            )
            await test(**arguments)
            assert self.room.is_healthy
            for visitor in self.room.visitors.values():
                visitor.abort("done")
        assert unhandled == []

    async def caller(self, role: str | None = "member", same_as: Caller | None = None) -> Caller:
        caller = Caller(same_as and same_as.identity)
        if role:
            self.db.members.add(caller.id, Role(role))
        await caller.connect(self.site.address)
        self._stack.callback(caller.link.abort, "done")
        return caller

    def browser(self, member: str = "") -> httpx.AsyncClient:
        browser = httpx.AsyncClient(
            base_url=self.site.url,
            headers={"origin": self.site.url},
            cookies={"room-session": self.db.sessions.begin(member)} if member else {},
            follow_redirects=True,
            verify=False,
            trust_env=False,
            timeout=60,
        )
        self._stack.push_async_callback(browser.aclose)
        return browser


@pytest.fixture
def at(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Place:
    monkeypatch.setattr(limits, "TICK_S", 0.02)
    return Place(tmp_path)


@pytest.hookimpl(tryfirst=True)
def pytest_pyfunc_call(pyfuncitem: pytest.Function) -> bool | None:
    if not inspect.iscoroutinefunction(test := pyfuncitem.obj):
        return None
    arguments: Any = {key: pyfuncitem.funcargs[key] for key in inspect.signature(test).parameters}
    asyncio.run(arguments["at"].play(test, arguments))
    return True
