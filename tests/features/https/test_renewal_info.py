"""Renewal at the authority's suggestion (ARI). Debian 12's pebble lacks it, so a stub answers."""

import json
from base64 import urlsafe_b64decode
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from ports import HOST, reserve_port
from public_sites import AUTHORITY, own_address
from starlette.requests import Request
from starlette.responses import JSONResponse, Response

from lichen.features.https.api import SiteAddress
from lichen.features.https.certificate import SiteCertificate
from lichen.features.https.renewal_info import choose_moment, read_certificate_id
from lichen.node.net.transports.socks import Proxy
from lichen.web.listeners import Certificate, WebListener, listen
from lichen.words.words import DAY_S

pytestmark = pytest.mark.slow


HOUR_S = 3600
KEY = ec.generate_private_key(ec.SECP256R1())
KEY_ID = bytes.fromhex("69885B6B87464041E1B37B847BA0AE2CDE01C8D4")
"""The authority key identifier of the example in RFC 9773."""


def issue(public_key: Any, serial: int) -> bytes:
    """Return a certificate of 90 days."""
    name = x509.Name.from_rfc4514_string("CN=ana.test")
    now = datetime.now(UTC)
    return (
        x509.CertificateBuilder(name, name, public_key, serial)
        .not_valid_before(now - timedelta(seconds=serial % 60))  # so that each has its own lifetime
        .not_valid_after(now + timedelta(days=90))
        .add_extension(x509.AuthorityKeyIdentifier(KEY_ID, None, None), False)
        .sign(KEY, hashes.SHA256())
        .public_bytes(serialization.Encoding.PEM)
    )


def window(start_days: float, end_days: float, **headers: str) -> Response:
    start, end = (datetime.now(UTC) + timedelta(days=days) for days in (start_days, end_days))
    suggested = {"start": start.isoformat(), "end": end.isoformat()}
    return JSONResponse({"suggestedWindow": suggested}, headers=headers)


def decode(text: str) -> bytes:
    return urlsafe_b64decode(f"{text}==")


class Authority:
    """Issues whatever is ordered, without checks."""

    def __init__(self, port: int, site_port: int) -> None:
        self.port = port
        self.origin = f"https://{HOST}:{port}"
        self.address = SiteAddress(
            f"ana.test:{site_port}", authority=f"{self.origin}/dir", agrees_to_terms=True
        )
        self.renewal_info: Response | None = window(59, 61)
        """None: the directory does not offer it."""
        self.refusal: Response | None = None
        """The answer to an order that replaces a certificate."""
        self.asked: list[str] = []
        self.replaced: list[str | None] = []
        self.issued: list[bytes] = []

    async def open(self, sites: Any) -> None:
        """Listen, and issue the first certificate."""
        self._sites = sites
        certificate = Certificate(own_address(sites.folder, HOST, 0).certificate, None)
        listener = sites.stack.enter_context(listen(HOST, self.port, ""))
        sites.stack.push_async_callback(WebListener(listener, self, certificate).aclose)
        await (await self.check(0)).renew(is_asked=True)

    async def check(self, days: float) -> SiteCertificate:
        """Return the certificate as a peer has it that is started on this day."""
        sites = self._sites
        sites.ahead_s = days * DAY_S
        folder = sites.folder / "site"
        certificate = SiteCertificate(sites.service.http_client, folder, self.address, "ana.test")
        await certificate.load()
        await certificate.ask_authority()
        return certificate

    async def is_due(self, *days: float) -> list[bool]:
        return [(await self.check(day)).is_due for day in days]

    async def __call__(self, scope: Any, receive: Any, send: Any) -> None:
        response = await self._answer(Request(scope, receive))
        response.headers["replay-nonce"] = "AAAA"
        await response(scope, receive, send)

    async def _answer(self, request: Request) -> Response:
        _, name, *rest = request.url.path.split("/")
        if name == "dir":
            names = ["newNonce", "newAccount", "newOrder"]
            names += ["renewalInfo"] if self.renewal_info else []
            return JSONResponse({name: f"{self.origin}/{name}" for name in names})
        if name == "renewalInfo":
            self.asked += rest
            assert self.renewal_info is not None
            return self.renewal_info
        if name == "certificate":
            return Response(self.issued[-1])
        if name == "newOrder":
            self.replaced.append((await self._payload(request)).get("replaces"))
            if self.replaced[-1] and self.refusal:
                return self.refusal
        if name == "finalize":
            csr = x509.load_der_x509_csr(decode((await self._payload(request))["csr"]))
            self.issued.append(issue(csr.public_key(), len(self.issued) + 1))
        order = {name: f"{self.origin}/{name}" for name in ("finalize", "certificate")}
        return JSONResponse(
            {"status": "valid", "authorizations": [], **order},
            headers={"location": f"{self.origin}/order"},
        )

    async def _payload(self, request: Request) -> Any:
        return json.loads(decode((await request.json())["payload"]))


FIRST, SECOND = (f"aYhba4dGQEHhs3uEe6CuLN4ByNQ.{serial}" for serial in ("AQ", "Ag"))


@pytest.fixture
def authority(port: int, monkeypatch: Any) -> Iterator[Authority]:
    monkeypatch.setattr("acme.client.time", SimpleNamespace(sleep=lambda _: None))
    with reserve_port() as own, AUTHORITY.cert_pem.tempfile() as root:
        monkeypatch.setenv("SSL_CERT_FILE", root)
        yield Authority(own, port)


async def test_a_running_site_renews_early(sites: Any, authority: Authority, until: Any) -> None:
    await authority.open(sites)
    site = await sites.start()
    await site.configure(authority.address)
    assert (authority.asked, authority.replaced) == ([FIRST], [None])
    (file,) = (path for path in sites.folder.glob("site/*.pem") if path.stem != "account")
    authority.renewal_info = window(-2, -1)
    sites.ahead_s = 13 * HOUR_S
    await until(lambda: read_certificate_id(file) == SECOND)
    await site.configure(authority.address)
    assert (authority.asked, authority.replaced) == ([FIRST, FIRST], [None, FIRST])
    assert site.problem is None


async def test_it_asks_twice_a_day_across_restarts(sites: Any, authority: Authority) -> None:
    await authority.open(sites)
    assert await authority.is_due(0, 0.2, 0.4, 0.6, 0.8, 1) == [False] * 6
    assert authority.asked == [FIRST] * 2
    authority.renewal_info = window(59, 61, **{"retry-after": str(30 * DAY_S)})
    await authority.is_due(2, 2.9)
    assert len(authority.asked) == 3
    await authority.is_due(3.1, 91)
    assert len(authority.asked) == 4, "a day at most, and never about an expired one"


async def test_the_moment_stays_within_its_window(sites: Any, authority: Authority) -> None:
    authority.renewal_info = window(10, 50)
    await authority.open(sites)
    day = choose_moment(FIRST, 10, 50)
    assert day is not None
    assert await authority.is_due(9, day - 1, day - 0.1, day + 0.1) == [False, False, False, True]


async def test_a_late_window_leaves_a_quarter(sites: Any, authority: Authority) -> None:
    authority.renewal_info = window(200, 300)
    await authority.open(sites)
    assert await authority.is_due(59, 67, 68) == [False, False, True]


async def test_a_failure_keeps_only_an_early_moment(sites: Any, authority: Authority) -> None:
    await authority.open(sites)
    for authority.renewal_info, day, is_due in (
        (window(10, 11), 1, False),
        (Response("", 503), 12, True),
        (window(65, 66), 61, False),
        (Response("", 503), 62, True),
    ):
        assert await authority.is_due(day) == [is_due]


async def test_useless_answers_leave_a_third(sites: Any, authority: Authority) -> None:
    await authority.open(sites)
    windows = (None, [], {}, {"start": "soon", "end": 1}, {"start": "2001-01-01T00:00:00Z"})
    answers = (
        None,
        Response("<p>"),
        Response("[" * 5000),
        JSONResponse({"type": "urn:ietf:params:acme:error:malformed"}, 404),
        window(-1, -2),
        *map(JSONResponse, ([], {}, 1)),
        *(JSONResponse({"suggestedWindow": window}) for window in windows),
    )
    for day, authority.renewal_info in enumerate(answers):
        assert await authority.is_due(day) == [False]
    assert len(authority.asked) == len(answers) - 1
    assert await authority.is_due(59.9, 60.1) == [False, True]


async def test_a_window_that_is_always_past_causes_no_flood(
    sites: Any, authority: Authority
) -> None:
    authority.renewal_info = window(-2, -1)
    await authority.open(sites)
    await (await authority.check(0)).renew(is_asked=False)
    assert await authority.is_due(0, 0.4, 0.6) == [False, False, True]
    assert authority.asked == [FIRST, SECOND]


async def test_an_order_does_without_replaces(sites: Any, authority: Authority) -> None:
    await authority.open(sites)
    problem = {"type": "urn:ietf:params:acme:error:unauthorized"}
    for authority.refusal in (Response("", 409), JSONResponse(problem, 403)):
        await (await authority.check(0)).renew(is_asked=True)
    authority.renewal_info = None
    await (await authority.check(0)).renew(is_asked=True)
    assert authority.replaced == [None, FIRST, None, SECOND, None, None]


async def test_the_proxy_is_not_bypassed(sites: Any, authority: Authority) -> None:
    await authority.open(sites)
    with reserve_port() as closed:
        sites.service.route.change(Proxy(HOST, closed))
        await authority.check(0)
    assert authority.asked == []
    sites.service.route.change(None)
    await authority.check(0.1)
    assert authority.asked == [FIRST], "soon after a missed check"


def test_the_id_is_that_of_the_rfc(tmp_path: Path) -> None:
    file = tmp_path / "site.pem"
    assert read_certificate_id(file) == ""
    file.write_bytes(issue(KEY.public_key(), 0x87654321))
    assert read_certificate_id(file) == "aYhba4dGQEHhs3uEe6CuLN4ByNQ.AIdlQyE"


def test_moments_are_spread_over_the_window() -> None:
    moments = [choose_moment(f"a.{serial}", 10, 20) for serial in range(200)]
    assert {int(moment) for moment in moments} == set(range(10, 20))
