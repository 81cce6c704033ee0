"""One simulated computer: a real peer that can be switched off and on, and its web app."""

import asyncio
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractAsyncContextManager, AsyncExitStack, contextmanager
from typing import Protocol

from lichen.api.sessions import LOCAL_API
from lichen.apps.social.pages import tips
from lichen.demo import script
from lichen.feed.identity import Identity
from lichen.feed.message import FeedId
from lichen.node.errors import ApiError
from lichen.node.interface.app import App
from lichen.node.runtime.apps import run_app_work
from lichen.node.runtime.home import COOKIE_SETTING, Home, Settings, draw_identity
from lichen.node.runtime.service import Service
from lichen.web.access import Link
from lichen.web.faces import style_of
from lichen.web.frame import DEMO_SETTING
from lichen.words import N_


class WebApp(Protocol):
    """The web server of a peer."""

    port: int
    origin: str

    def open_link(self, path: str = "/") -> Link:
        """Return a one-time login link that leads to a page."""


OpenWeb = Callable[[Service, int], AbstractAsyncContextManager[WebApp]]
"""Runs a peer's web app on a port. It belongs to ``program``, and is therefore passed in."""


class Computer:
    """A data folder, and its peer while that runs. ``feed`` exists once it has run."""

    feed: FeedId

    def __init__(self, name: str, home: Home, settings: Settings, open_web: OpenWeb) -> None:
        self.name = name
        self.home = home
        self.service: Service | None = None
        self._settings = settings
        self._open_web = open_web
        self._web: WebApp | None = None
        self._web_port: int | None = None
        self._opened = AsyncExitStack()
        self._switching = asyncio.Lock()
        self._user_count = 0
        self._released = asyncio.Event()

    def port(self) -> int | None:
        """Return the port on which the peer listens; None while it is off."""
        return self.service.listeners.port if self.service and self.service.listeners else None

    async def switch_on(self, apps: Sequence[App], observe: Callable[[Service], None]) -> None:
        """Start the peer, unless it runs. ``observe`` gets it as soon as it is open."""
        async with self._switching, AsyncExitStack() as opened:
            if self.service is not None:
                return
            service = Service(self.home, self._settings, apps, LOCAL_API)
            service.draw_identity = self._draw_identity
            await service.open(is_online=True)
            opened.push_async_callback(service.close)
            self.feed = service.keyring.id
            observe(service)
            service.store.local.set_setting(DEMO_SETTING, True)
            for tip in tips.FOR_KEEPING:
                tips.end_tip(service.peer_for("social"), tip)
            if self.name != script.VISITOR:  # or each demo would leave seven more cookies
                number = script.EVERYBODY.index(self.name)
                service.store.local.set_setting(COOKIE_SETTING, f"@demo-{number}")
            await service.listen()
            await opened.enter_async_context(run_app_work(service))
            self._opened = opened.pop_all()
            self.service = service
        if self._web_port is not None:
            try:
                await self.web_app(self._web_port)  # its open tabs go on working
            except ApiError:
                self._web_port = None  # another program has taken the port

    async def switch_off(self) -> None:
        """Close the peer, once the script's calls to it have ended."""
        async with self._switching:
            if self.service is not None:
                self.service.stop()
            self.service = None
            self._web = None
            while self._user_count:
                self._released.clear()
                await self._released.wait()
            await self._opened.aclose()

    @contextmanager
    def in_use(self) -> Iterator[Service]:
        """Keep the peer open during a block. Raises ApiError if it is off."""
        if self.service is None:
            raise ApiError("unreachable", N_("{name} is switched off.", name=self.name))
        self._user_count += 1
        try:
            yield self.service
        finally:
            self._user_count -= 1
            self._released.set()

    async def web_app(self, port: int = 0) -> WebApp:
        """Return the peer's web app, which is started on first use. Raises ApiError."""
        async with self._switching:
            with self.in_use() as service:
                if self._web is None:
                    opening = self._open_web(service, port)
                    self._web = await self._opened.enter_async_context(opening)
                    self._web_port = self._web.port
                return self._web

    def _draw_identity(self) -> Identity:
        while True:
            identity = draw_identity()
            if style_of(identity.public) == script.FACES[self.name]:
                return identity
