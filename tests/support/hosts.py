"""A host in this process with a private circle and a poster, and phones that visit its site."""

import html
import re
from collections.abc import AsyncIterator
from contextlib import AbstractAsyncContextManager, AsyncExitStack, asynccontextmanager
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
from lichen.program.web_server import open_web


def text_of(response: httpx.Response) -> str:
    """Return what a page says."""
    text = re.sub("[\u2068\u2069]", "", re.sub("<[^>]*>", " ", response.text))
    return " ".join(html.unescape(text).split())


class Phone:
    """A browser without JavaScript."""

    def __init__(self, street: Street, http: httpx.AsyncClient) -> None:
        self.http = http
        self._street = street
        self.page = httpx.Response(204)
        """The last response to ``reads`` or ``sends``."""

    @property
    def member(self) -> Member:
        return self._street.host.roster.members[self.cookie().partition(".")[0]]

    def cookie(self, origin: str = "") -> str:
        """Return the cookie for an origin, by default that of the last page."""
        host = httpx.URL(origin).host or self.http.base_url.host
        return str(self.http.cookies.get(COOKIE, domain=host))

    @property
    def service(self) -> Service:
        assert self.member.service is not None
        return self.member.service

    async def reads(self, path: str) -> str:
        return self._open(await self.http.get(path))

    async def sends(self, path: str, /, **form: str) -> str:
        return self._open(await self.http.post(path, data=form))

    def _open(self, page: httpx.Response) -> str:
        """Show a page, whose origin is that of the next paths and forms."""
        self.page = page
        self.http.base_url = self.http.headers["origin"] = f"https://{page.url.netloc.decode()}"
        return text_of(page)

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
        self.service = service
        self.until = until
        self._stack = stack
        self.host = Host.of(service)
        self.call: Any = OfflineClient(service).call

    async def ask(self, request: Any) -> Any:
        return await request.call(OfflineClient(self.service))

    async def phone(self) -> Phone:
        """Return a browser whose user passes any warning about a certificate."""
        context = httpx.create_ssl_context(verify=False)
        http = await self._stack.enter_async_context(visitor(self.origin, context))
        http.follow_redirects = True
        http.event_hooks["request"].append(_drop_origin_of_link)
        http.headers["origin"] = self.origin
        return Phone(self, http)

    def browser(self) -> AbstractAsyncContextManager[httpx.AsyncClient]:
        """Return a browser on the host's computer."""
        return own_browser(self.service)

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

    async def move_to(self, address: Any) -> str:
        """Give the host a public address, try it, and return its origin."""
        origin: str = (await self.ask(api.StartHosting(address))).site.origin
        await (await self.phone()).http.get(f"{origin}/sign-in")
        return origin

    async def phone_of(self, earlier: Phone) -> Phone:
        """Return the browser of an earlier run of the street, with its cookies."""
        phone = await self.phone()
        phone.http.cookies = earlier.http.cookies
        return phone

    async def restart(self, between: Any = lambda: None) -> None:
        await self.host.close()
        between()
        await self.host.reopen()


async def _drop_origin_of_link(request: httpx.Request) -> None:
    """Browsers name no origin when they open a page of another one."""
    is_foreign = request.url.host != httpx.URL(request.headers.get("origin", "")).host
    if request.method == "GET" and is_foreign and "sec-fetch-site" not in request.headers:
        request.headers.pop("origin", None)


@asynccontextmanager
async def open_street(
    open_peer: Any,
    until: Any,
    folder: Path,
    name: str = "Ana",
    *,
    is_on_wifi: bool = False,
    is_dialled: bool = False,
) -> AsyncIterator[Street]:
    """With ``is_on_wifi``, the caller must have replaced ``find_networks``.

    With ``is_dialled``, members' computers reach the site, after ``resolve_sites``.
    """
    async with AsyncExitStack() as stack:
        port = stack.enter_context(reserve_port())
        more = {"allows_loopback": True} if is_dialled else {}
        service = await stack.enter_async_context(
            open_peer(name, has_lan=False, has_pubs=False, **more)
        )
        street = Street(service, until, stack)
        await service.publish([{"type": "about", "about": service.keyring.id, "name": name}])
        circle = await street.call("circles.create", {"name": "Mill Lane", "private": True})
        street.circle = circle["id"]
        domain = "localhost" if is_dialled else "room.test"
        address = own_address(folder, f"{name.lower()}.{domain}", port)
        request = api.HostOnWifi(port=port) if is_on_wifi else api.StartHosting(address)
        street.origin = (await street.ask(request)).site.origin
        street.link = (await street.call("poster.make", street.circle))["host_link"]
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
