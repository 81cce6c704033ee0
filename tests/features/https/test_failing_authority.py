"""An authority that is down, broken, slow or at its limit."""

import asyncio
from collections.abc import Iterator
from typing import Any

import pytest
from ports import HOST, reserve_port
from public_sites import AUTHORITY, own_address
from starlette.responses import JSONResponse, Response

from lichen.features.https.api import SiteAddress
from lichen.features.https.certificate import SiteCertificate
from lichen.node.errors import ApiError
from lichen.node.net.http import parse_wait
from lichen.node.net.transports.socks import Proxy
from lichen.web.listeners import Certificate, WebListener, listen


class Authority:
    """Gives every request the same answer, or none."""

    def __init__(self, port: int, site_port: int) -> None:
        self.port = port
        self.answer: Response | None = None
        self.requests = 0
        url = f"https://{HOST}:{port}/dir"
        self.address = SiteAddress(f"ana.test:{site_port}", authority=url, agrees_to_terms=True)

    def open(self, sites: Any) -> None:
        certificate = Certificate(own_address(sites.folder, HOST, 0).certificate, None)
        listener = sites.stack.enter_context(listen(HOST, self.port, ""))
        sites.stack.push_async_callback(WebListener(listener, self, certificate).aclose)

    async def __call__(self, scope: Any, receive: Any, send: Any) -> None:
        self.requests += 1
        if self.answer is not None:
            await self.answer(scope, receive, send)
        while (await receive())["type"] != "http.disconnect":
            pass


@pytest.fixture
def authority(port: int, monkeypatch: Any) -> Iterator[Authority]:
    with reserve_port() as own, AUTHORITY.cert_pem.tempfile() as root:
        monkeypatch.setenv("SSL_CERT_FILE", root)
        yield Authority(own, port)


async def test_down_or_broken(sites: Any, authority: Authority) -> None:
    site = await sites.start()
    with pytest.raises(ApiError, match=r"authority cannot be reached.*no web server"):
        await site.configure(authority.address)
    authority.open(sites)
    for authority.answer in (
        Response("<p>", 503),
        Response("<p>"),
        *map(JSONResponse, ([], {}, 1)),
    ):
        with pytest.raises(ApiError, match="no usable answer"):
            await site.configure(authority.address)
    assert site.origin == ""


async def test_the_proxy_is_not_bypassed(sites: Any, authority: Authority) -> None:
    authority.open(sites)
    with reserve_port() as closed:
        sites.service.route.change(Proxy(HOST, closed))
        with pytest.raises(ApiError, match="proxy"):
            await (await sites.start()).configure(authority.address)
    assert authority.requests == 0


async def test_a_rate_limit_outlasts_restarts(sites: Any, authority: Authority) -> None:
    problem = {"type": "urn:ietf:params:acme:error:rateLimited", "detail": "too many"}
    authority.answer = JSONResponse(problem, 429, {"retry-after": "7200"})
    authority.open(sites)
    for sites.ahead_s, requests in ((0, 1), (5000, 1), (7300, 2)):
        with pytest.raises(ApiError, match="refused: too many") as raised:
            await (await sites.start()).configure(authority.address)
        assert (authority.requests, raised.value.slug) == (requests, "limit")
    assert "120 min" in raised.value.hint


async def test_pauses_grow_across_restarts(sites: Any, authority: Authority) -> None:
    authority.answer = Response("", 503)
    authority.open(sites)
    for sites.ahead_s in range(0, 3600, 60):
        certificate = SiteCertificate(
            sites.service.http_client, sites.folder, authority.address, "a.test"
        )
        with pytest.raises(ApiError, match="no usable answer"):
            await certificate.renew(is_asked=False)
    assert authority.requests == 4


async def test_closing_ends_an_order(sites: Any, authority: Authority, until: Any) -> None:
    authority.open(sites)
    site = await sites.start()
    change = asyncio.create_task(site.configure(authority.address))
    await until(lambda: authority.requests)
    await site.aclose()
    with pytest.raises(ApiError, match="has stopped"):
        await change


def test_retry_after_is_a_number_or_a_date() -> None:
    texts = ("90", "Thu, 01 Jan 1970 00:02:00 GMT", "soon", "", "-1", "²")
    assert [parse_wait(text, 30) for text in texts] == [90, 90, 0, 0, 0, 0]
