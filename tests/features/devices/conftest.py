"""Browsers on other devices, which reach a peer's listener over real TLS."""

import re
from collections.abc import Callable, Iterator
from typing import Any

import httpx
import pytest
from ports import reserve_port

from lichen.features.devices.listener import server


class Phone:
    """A browser that has clicked through the warning. It opens a connection for each request."""

    def __init__(self, site: Any, origin: str) -> None:
        self.site = site
        self.origin = origin
        self.cookies = httpx.Cookies()

    def client(self) -> httpx.AsyncClient:
        """Return a client with this browser's cookies."""
        return httpx.AsyncClient(base_url=self.origin, verify=False, cookies=self.cookies.jar)

    async def get(self, path: str, **headers: str) -> httpx.Response:
        """Open a page."""
        async with self.client() as client:
            return await client.get(path, headers=headers)

    async def post(self, path: str, fields: Any, **headers: str) -> httpx.Response:
        """Send a form of the peer's own pages."""
        async with self.client() as client:
            return await client.post(path, data=fields, headers={"origin": self.origin, **headers})

    async def enter(self, code: str, name: str = "Pocket", once: str = "") -> str | None:
        """Enter a code, and return the number that is shown; None if it is refused."""
        entered = await self.post("/pair", {"code": code, "name": name, "once": once})
        if entered.status_code != 303:
            assert "wrong, too old or already used" in entered.text
            return None
        match = re.search(r'id="number"[^>]*>(\d+)<', (await self.get("/pair")).text)
        assert match is not None
        return match[1]

    async def is_paired(self) -> bool:
        """Return whether this phone gets the owner's pages."""
        return (await self.get("/people")).status_code == 200


class Phones:
    """Makes phones for a site."""

    @staticmethod
    async def begin(site: Any) -> tuple[Phone, Any]:
        """Start pairing, and return a new phone and the code in its forms."""
        status = await site.call("web.pairDevice")
        return Phone(site, status["origins"][0]), status["pairing"]

    @staticmethod
    def beside(phone: Phone) -> Phone:
        """Return another browser on the same network."""
        return Phone(phone.site, phone.origin)

    async def paired(self, site: Any, name: str = "Pocket") -> Phone:
        """Return a phone that is paired."""
        phone, pairing = await self.begin(site)
        await site.call("web.confirmDevice", await phone.enter(pairing["code"], name))
        return phone


@pytest.fixture
def phones(monkeypatch: pytest.MonkeyPatch) -> Iterator[Phones]:
    """Return the maker of phones. The listener gets a port on which it can restart."""
    with reserve_port() as port:
        monkeypatch.setattr(server, "PORT_DEFAULT", port)
        yield Phones()


@pytest.fixture
def later(monkeypatch: pytest.MonkeyPatch) -> Callable[[float], None]:
    """Return a function that sets the clock forward."""
    now = server.time.time
    return lambda seconds: monkeypatch.setattr(server.time, "time", lambda: now() + seconds)
