"""A host in this process with a private circle and a poster, and phones that visit its site."""

import html
import re
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager
from pathlib import Path
from typing import Any

import httpx
from ports import reserve_port
from public_sites import own_address, visitor

from lichen.api.client import OfflineClient
from lichen.features.hosting import api
from lichen.features.hosting.host import Host
from lichen.features.hosting.member import Member
from lichen.features.hosting.site.sessions import COOKIE
from lichen.node.runtime.service import Service
from lichen.web.server import open_web


def text_of(response: httpx.Response) -> str:
    """Return what a page says."""
    text = re.sub("[\u2068\u2069]", "", re.sub("<[^>]*>", " ", response.text))
    return " ".join(html.unescape(text).split())


class Phone:
    """A browser without JavaScript."""

    def __init__(self, street: "Street", http: httpx.AsyncClient) -> None:
        self.http, self._street = http, street

    @property
    def member(self) -> Member:
        return self._street.host.roster.members[self.http.cookies[COOKIE].partition(".")[0]]

    @property
    def service(self) -> Service:
        assert self.member.service is not None
        return self.member.service

    async def reads(self, path: str) -> str:
        return text_of(await self.http.get(path))

    async def sends(self, path: str, /, **form: str) -> str:
        return text_of(await self.http.post(path, data=form))

    async def words(self) -> str:
        page = await self.http.post("/account/words")
        return " ".join(re.findall(r"<li><span>\d+\.</span> (\w+)</li>", page.text))

    async def move_out(self) -> None:
        await self.sends("/account/move-out", sure=self.member.record.feed)
        await self._street.until(lambda: self.member.record.state == "left")


class Street:
    """The circle Mill Lane, whose steward is its host."""

    origin: str
    link: str
    circle: str

    def __init__(self, service: Service, until: Any, stack: AsyncExitStack) -> None:
        self.service, self.until, self._stack = service, until, stack
        self.host = Host.of(service)
        self.call: Any = OfflineClient(service).call

    async def ask(self, request: Any) -> Any:
        return await request.call(OfflineClient(self.service))

    async def phone(self) -> Phone:
        http = await self._stack.enter_async_context(visitor(self.origin))
        http.headers["origin"], http.follow_redirects = self.origin, True
        return Phone(self, http)

    async def admit(self, phone: Phone) -> None:
        await self.until(lambda: self.call("poster.requests", self.circle))
        feed = phone.member.record.feed
        await self.call("poster.admit", self.circle, [feed], {"shareHistory": True})
        await self.until(lambda: phone.member.service is not None)

    async def join(self, name: str, **form: str) -> Phone:
        phone = await self.phone()
        await phone.sends(self.link, name=name, **form)
        await self.admit(phone)
        return phone

    async def phone_of(self, earlier: Phone) -> Phone:
        """Return the browser of an earlier run of the street, with its cookies."""
        phone = await self.phone()
        phone.http.cookies = earlier.http.cookies
        return phone

    async def restart(self, between: Any = lambda: None) -> None:
        await self.host.close()
        between()
        await self.host.reopen()


@asynccontextmanager
async def open_street(
    open_peer: Any, until: Any, folder: Path, name: str = "Ana"
) -> AsyncIterator[Street]:
    async with AsyncExitStack() as stack:
        port = stack.enter_context(reserve_port())
        service = await stack.enter_async_context(open_peer(name, has_lan=False, has_pubs=False))
        street = Street(service, until, stack)
        await service.publish([{"type": "about", "about": service.keyring.id, "name": name}])
        made = await street.call("circles.create", {"name": "Mill Lane", "private": True})
        street.circle = made["id"]
        address = own_address(folder, f"{name.lower()}.room.test", port)
        street.origin = (await street.ask(api.StartHosting(address))).site.origin
        await street.call("poster.make", street.circle)
        street.link = (await street.ask(api.HostPoster(street.circle))).link
        yield street


@asynccontextmanager
async def reopen_street(open_peer: Any, earlier: Street, name: str) -> AsyncIterator[Street]:
    """Run a street again, in the data folder with a name."""
    async with AsyncExitStack() as stack:
        service = await stack.enter_async_context(open_peer(name, has_lan=False, has_pubs=False))
        street = Street(service, earlier.until, stack)
        street.origin = earlier.origin
        street.link = earlier.link
        street.circle = earlier.circle
        yield street


@asynccontextmanager
async def own_browser(service: Service) -> AsyncIterator[httpx.AsyncClient]:
    """Run the web app, and yield a browser on the computer itself that is signed in."""
    async with (
        open_web(service, 0) as server,
        httpx.AsyncClient(
            transport=httpx.ASGITransport(server.application.asgi),
            base_url=server.origin,
            headers={"origin": server.origin},
            follow_redirects=True,
        ) as browser,
    ):
        await browser.get(server.access.make_link(server.origin).url)
        yield browser
