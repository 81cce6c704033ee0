"""The code for macOS, as far as it runs elsewhere."""

import asyncio
import ssl
import sys
from types import SimpleNamespace

import pytest
import trustme
import truststore

from lichen.node.interface.processes import run_limited
from lichen.system import processes, sockets

pytestmark = pytest.mark.slow


HOG = "import time; kept = b'x' * (200 << 20); print('fits', flush=True); time.sleep({})"


@pytest.mark.unix("Windows has a job object instead")
@pytest.mark.parametrize(("megabytes", "sleep_s", "code"), [(100, 600, None), (400, 0.3, 0)])
def test_memory_is_limited_without_ulimit(
    megabytes: int, sleep_s: float, code: int | None, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(processes, "POLLS_MEMORY", True)
    in_child = ["sh", "-c", '"$@"; exit', "sh", sys.executable, "-c", HOG.format(sleep_s)]
    ended = asyncio.run(run_limited(in_child, memory_bytes=megabytes << 20, cpu_s=1000))
    assert (ended.code, ended.errors) == (code, b"")


@pytest.fixture
def mac(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sockets, "sys", SimpleNamespace(platform="darwin"))
    for variable in ("SSL_CERT_FILE", "SSL_CERT_DIR"):
        monkeypatch.delenv(variable, raising=False)


@pytest.mark.unix("Lichen does not use truststore on Windows")
def test_the_system_judges_certificates(mac: None) -> None:
    async def dial() -> None:
        own = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        authority.issue_cert("room.example").configure_cert(own)
        async with await asyncio.start_server(lambda _, w: w.close(), "127.0.0.1", 0, ssl=own) as s:
            address = s.sockets[0].getsockname()
            _, writer = await asyncio.open_connection(*address, ssl=context, server_hostname=name)
            writer.transport.abort()

    authority = trustme.CA()
    context = sockets.client_tls()
    name = "room.example"
    assert isinstance(context, truststore.SSLContext)
    with pytest.raises(ssl.SSLCertVerificationError):
        asyncio.run(dial())
    authority.configure_trust(context)
    asyncio.run(dial())
    name = "other.example"
    with pytest.raises(ssl.SSLCertVerificationError):
        asyncio.run(dial())


def test_named_certificates_count_on_every_system(
    mac: None, monkeypatch: pytest.MonkeyPatch
) -> None:
    with trustme.CA().cert_pem.tempfile() as file:
        monkeypatch.setenv("SSL_CERT_FILE", file)
        names = [str(certificate["subject"]) for certificate in sockets.client_tls().get_ca_certs()]
    assert any("trustme" in name for name in names)


def test_this_system_refuses_an_unknown_authority() -> None:
    own = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    trustme.CA().issue_cert("room.example").configure_cert(own)
    there = ssl.MemoryBIO()
    back = ssl.MemoryBIO()
    server = own.wrap_bio(there, back, server_side=True)
    client = sockets.client_tls().wrap_bio(back, there, server_hostname="room.example")
    for side in (client, server):
        with pytest.raises(ssl.SSLWantReadError):
            side.do_handshake()
    with pytest.raises(ssl.SSLCertVerificationError):
        client.do_handshake()
