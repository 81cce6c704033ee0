"""Public sites on loopback, and visitors that reach them without a name server."""

import socket
import ssl
from base64 import b64encode
from hashlib import sha256
from pathlib import Path
from typing import Any

import httpx
import pytest
import trustme
from cryptography import x509
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat
from ports import HOST
from starlette.responses import JSONResponse
from starlette.types import ASGIApp, Receive, Scope, Send

from lichen.features.https.api import SiteAddress
from lichen.feed.addresses import is_ip
from lichen.node.net.transports import route

AUTHORITY = trustme.CA()


class _Loopback(httpx.AsyncHTTPTransport):
    async def handle_async_request(self, request: httpx.Request) -> httpx.Response:
        local = httpx.Request(
            request.method,
            request.url if is_ip(request.url.host) else request.url.copy_with(host=HOST),
            headers=request.headers,
            stream=request.stream,
            extensions={**request.extensions, "sni_hostname": request.url.host},
        )
        return await super().handle_async_request(local)


def visitor(
    origin: str, context: ssl.SSLContext | None = None, ip: str = HOST
) -> httpx.AsyncClient:
    """Return a browser that checks certificates, by default those of ``own_address``."""
    context = context or ssl.create_default_context(cadata=AUTHORITY.cert_pem.bytes().decode())
    transport = _Loopback(verify=context, local_address=ip)
    return httpx.AsyncClient(base_url=origin, transport=transport, trust_env=False, timeout=60)


async def fetch(origin: str, context: ssl.SSLContext | None = None, ip: str = HOST) -> Any:
    """Return the answer of ``echo``."""
    async with visitor(origin, context, ip) as browser:
        return (await browser.get("/")).json()


def own_address(folder: Path, host: str, port: int, **validity: Any) -> SiteAddress:
    """Return the address of a site with a certificate file."""
    file = folder / f"{host}.pem"
    AUTHORITY.issue_cert(host, **validity).private_key_and_cert_chain_pem.write_to_path(file)
    return SiteAddress(domain=f"{host}:{port}", certificate=str(file))


def resolve_sites(patches: pytest.MonkeyPatch, folder: Path) -> None:
    """Let the peers of this process find ``NAME.localhost``, and trust ``own_address``."""

    async def look_up(host: str, port: int) -> Any:
        if not (is_ip(host) or host.endswith("localhost")):
            raise socket.gaierror(socket.EAI_NONAME, "tests ask no name server")
        return route._getaddrinfo(host if is_ip(host) else HOST, port)

    AUTHORITY.cert_pem.write_to_path(folder / "authority.pem")
    patches.setenv("SSL_CERT_FILE", str(folder / "authority.pem"))
    patches.setattr(route, "_look_up", look_up)


def trusting(certificate: Path) -> str:
    """Return the flag with which Chromium accepts one certificate."""
    key = x509.load_pem_x509_certificate(certificate.read_bytes()).public_key()
    digest = sha256(key.public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo)).digest()
    return f"--ignore-certificate-errors-spki-list={b64encode(digest).decode()}"


def echo(origin: str) -> ASGIApp:
    """Return an application that answers with its origin and the visitor's address."""

    async def answer(scope: Scope, receive: Receive, send: Send) -> None:
        await JSONResponse([origin, scope["client"][0]])(scope, receive, send)

    return answer
