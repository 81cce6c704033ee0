"""When an authority is not contacted, and which of its answers are not believed."""

import asyncio
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from types import SimpleNamespace
from typing import Any

import pytest
from msgspec.structs import replace
from ports import HOST, reserve_port
from public_sites import AUTHORITY, own_address
from starlette.responses import JSONResponse, Response

from lichen.features.https.address import ACME_PROTOCOL
from lichen.features.https.api import SiteAddress
from lichen.features.https.certificate import SiteCertificate
from lichen.node.errors import ApiError
from lichen.web.listeners import Certificate, WebListener, listen


def problem(code: str, detail: str, status: int, **headers: str) -> Response:
    body = {"type": f"urn:ietf:params:acme:error:{code}", "detail": detail}
    return JSONResponse(body, status, headers)


class Authority:
    """Answers by the path of a request; at an unknown one, never."""

    def __init__(self, port: int) -> None:
        self.port = port
        self.origin = f"https://{HOST}:{port}"
        self.address = SiteAddress("ana.test", authority=f"{self.origin}/dir", agrees_to_terms=True)
        self.asked: list[str] = []
        self.answers: dict[str, Response] = {
            "dir": JSONResponse(self.urls("newNonce", "newAccount", "newOrder")),
            "newNonce": Response(),
            "newAccount": self.order(),
        }

    def urls(self, *names: str) -> dict[str, str]:
        return {name: f"{self.origin}/{name}" for name in names}

    def order(self, *authorizations: str) -> Response:
        body = {
            "status": "valid",
            "authorizations": [*self.urls(*authorizations).values()],
            **self.urls("finalize", "certificate"),
        }
        return JSONResponse(body, headers={"location": f"{self.origin}/order"})

    def open(self, sites: Any) -> SiteCertificate:
        """Listen, and return a certificate that has not been ordered yet."""
        certificate = Certificate(own_address(sites.folder, HOST, 0).certificate, None)
        listener = sites.stack.enter_context(listen(HOST, self.port, ""))
        sites.stack.push_async_callback(WebListener(listener, self, certificate).aclose)
        folder = sites.folder / "site"
        return SiteCertificate(sites.service.http_client, folder, self.address, "ana.test")

    async def __call__(self, scope: Any, receive: Any, send: Any) -> None:
        self.asked.append(scope["path"].removeprefix("/"))
        if response := self.answers.get(self.asked[-1]):
            response.headers["replay-nonce"] = "AAAA"
            await response(scope, receive, send)
        while (await receive())["type"] != "http.disconnect":
            pass


@pytest.fixture
def authority(monkeypatch: pytest.MonkeyPatch) -> Iterator[Authority]:
    monkeypatch.setattr("acme.client.time", SimpleNamespace(sleep=lambda _: None))
    with reserve_port() as port, AUTHORITY.cert_pem.tempfile() as root:
        monkeypatch.setenv("SSL_CERT_FILE", root)
        yield Authority(port)


async def test_the_owners_certificate_involves_no_authority(
    sites: Any, authority: Authority, port: int
) -> None:
    authority.answers["dir"] = Response("", 503)
    authority.open(sites)
    now = datetime.now(UTC)
    lifetime = {"not_before": now - timedelta(days=89), "not_after": now + timedelta(days=1)}
    address = own_address(sites.folder, "ana.test", port, **lifetime)
    await (await sites.start()).configure(replace(address, authority=authority.address.authority))
    assert authority.asked == []


async def test_an_interrupted_order_counts_as_an_attempt(
    sites: Any, authority: Authority, until: Any
) -> None:
    certificate = authority.open(sites)
    order = asyncio.create_task(certificate.renew(is_asked=False))
    await until(lambda: "newOrder" in authority.asked)
    order.cancel()
    await asyncio.wait([order])
    authority.answers["newOrder"] = Response("", 503)
    with pytest.raises(ApiError, match="no new certificate yet"):
        await certificate.renew(is_asked=False)


async def test_the_pause_and_text_of_a_refusal_are_limited(
    sites: Any, authority: Authority
) -> None:
    pause = {"retry-after": str(10**9)}
    authority.answers["dir"] = problem("rateLimited", "\x1b[2J" + "x" * 5000, 429, **pause)
    with pytest.raises(ApiError) as raised:
        await authority.open(sites).renew(is_asked=True)
    assert f"{7 * 24 * 60} min" in raised.value.hint.replace(",", "")
    assert str(raised.value.message).isprintable()
    assert len(str(raised.value.message)) < 500


async def test_a_certificate_for_another_key_is_not_saved(sites: Any, authority: Authority) -> None:
    authority.answers |= {
        endpoint: authority.order() for endpoint in ("newOrder", "finalize", "order")
    }
    issued = AUTHORITY.issue_cert("ana.test").cert_chain_pems[0]
    authority.answers["certificate"] = Response(issued.bytes())
    with pytest.raises(ApiError, match="no usable answer"):
        await authority.open(sites).renew(is_asked=True)
    assert "certificate" in authority.asked
    assert [file.name for file in sites.folder.glob("site/*.pem")] == ["account.pem"]


async def test_nothing_of_a_challenge_outlasts_its_order(sites: Any, authority: Authority) -> None:
    challenge = {"type": "tls-alpn-01", "url": f"{authority.origin}/check", "token": "A" * 24}
    pending = {"identifier": {"type": "dns", "value": "ana.test"}, "status": "pending"}
    authority.answers["newOrder"] = authority.order("authorization")
    authority.answers["authorization"] = JSONResponse({**pending, "challenges": [challenge]})
    authority.answers["check"] = problem("unauthorized", "not now", 403)
    certificate = authority.open(sites)
    with pytest.raises(ApiError, match="not now"):
        await certificate.renew(is_asked=True)
    assert certificate.context_for([ACME_PROTOCOL]) is None
    assert [file.name for file in sites.folder.glob("site/*.pem")] == ["account.pem"]


async def test_an_authority_cannot_lead_to_plain_http(sites: Any, authority: Authority) -> None:
    dialled: list[None] = []
    async with await asyncio.start_server(lambda _, w: dialled.append(w.close()), HOST) as plain:
        url = f"http://{HOST}:{plain.sockets[0].getsockname()[1]}/"
        authority.answers["dir"] = JSONResponse({"newNonce": url, "newAccount": url})
        with pytest.raises(ApiError):
            await authority.open(sites).renew(is_asked=True)
    assert not dialled
