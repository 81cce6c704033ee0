"""The listener for devices: its certificates, its port, and when it is open."""

import asyncio
import socket
import ssl
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import httpx
import pytest
import trustme
from cryptography import x509
from cryptography.hazmat.primitives import hashes

from lichen.features.devices.listener import address, server
from lichen.features.devices.listener.address import Address, parse_url
from lichen.features.devices.listener.certificate import LIFETIME
from lichen.node.errors import ApiError
from lichen.node.net.own_addresses import Network
from lichen.web import limits

pytestmark = pytest.mark.slow


async def served(status: Any) -> x509.Certificate:
    pem = await asyncio.to_thread(
        ssl.get_server_certificate, ("127.0.0.1", status["listener"]["port"])
    )
    return x509.load_pem_x509_certificate(pem.encode())


async def restart(site: Any) -> Any:
    """Replace the listener as a restart of the peer does, and return its status."""
    await site.server.devices.aclose()
    site.server.devices = server.DeviceServer(site.service, site.server.devices._site)
    site.service.methods.update(site.server.devices.methods)
    await site.server.devices.start()
    return await site.call("web.deviceStatus")


async def until(site: Any, name: str, value: object) -> None:
    async with asyncio.timeout(30):
        while (await site.call("web.deviceStatus"))[name] != value:  # noqa: ASYNC110
            await asyncio.sleep(0.01)


def test_its_own_certificate_lasts_and_is_renewed(visit: Any, phones: Any, later: Any) -> None:
    async def scene(site: Any) -> None:
        phone = await phones.paired(site)
        status = await site.call("web.deviceStatus")
        first = await served(status)
        assert first.fingerprint(hashes.SHA256()) == bytes.fromhex(status["fingerprint"])
        assert not first.extensions.get_extension_for_class(x509.BasicConstraints).value.ca
        assert first.subject.rfc4514_string() == "CN=Lichen"
        async with httpx.AsyncClient() as plain:
            with pytest.raises(httpx.TransportError):
                await plain.get(phone.origin.replace("https", "http"))
        assert await restart(site) == status
        later(LIFETIME.total_seconds())
        renewed = await restart(site)
        assert renewed["fingerprint"] != status["fingerprint"]
        assert await served(renewed) != first
        later(0)  # or the browser drops its cookie
        assert await phone.is_paired()

    visit(scene)


def test_own_files_are_checked_and_reloaded(
    visit: Any, phones: Any, later: Any, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(server, "CHECK_S", 0.01)
    authority = trustme.CA()
    file = tmp_path / "own.pem"

    def issue(days: int) -> None:
        until = datetime.now(UTC) + timedelta(days=days)
        certificate = authority.issue_cert("anna.example.org", not_after=until)
        certificate.private_key_and_cert_chain_pem.write_to_path(file)

    async def scene(site: Any) -> None:
        phone = await phones.paired(site)
        wanted = {"url": "anna.example.org", "certificate": str(file)}
        with pytest.raises(ApiError, match="is missing or is no PEM"):
            await site.call("web.deviceListener", wanted)
        issue(days=-1)
        with pytest.raises(ApiError, match="has expired"):
            await site.call("web.deviceListener", wanted)
        assert await phone.is_paired(), "the old settings still hold"
        issue(days=1)
        status = await site.call("web.deviceListener", wanted)
        assert status["origins"] == ["https://anna.example.org"]
        assert (await phone.get("/")).status_code == 403, "only that name is answered"
        later(2 * 86400)
        await until(site, "problem", f"The certificate {file} has expired.")
        assert "has expired" in (await site.get("/settings/devices")).text
        issue(days=90)
        await until(site, "problem", None)
        assert (await served(status)).not_valid_after_utc > datetime.now(UTC) + timedelta(days=80)

    visit(scene)


def test_a_taken_port_is_replaced_unless_it_was_chosen(visit: Any, phones: Any) -> None:
    async def scene(site: Any) -> None:
        taken = server.PORT_DEFAULT
        with socket.create_server(("127.0.0.1", taken)):
            phone = await phones.paired(site)
            assert await phone.is_paired()
            port = (await site.call("web.deviceStatus"))["listener"]["port"]
            refused = await site.post("/settings/devices", {"act": "listen", "port": str(taken)})
            assert f"port {taken}: Address already in use" in refused.text
        assert (await site.call("web.deviceStatus"))["listener"]["port"] == port != taken

    visit(scene)


def test_a_saved_port_that_is_taken_is_waited_for(
    visit: Any, phones: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(server, "CHECK_S", 0.01)

    async def scene(site: Any) -> None:
        phone = await phones.paired(site)
        port = (await site.call("web.deviceStatus"))["listener"]["port"]
        await site.server.devices.aclose()
        with socket.create_server(("127.0.0.1", port)):
            assert "already in use" in (await restart(site))["problem"], "bookmarks need this port"
            assert "Devices cannot connect" in (await site.get("/settings/devices")).text
            with pytest.raises(ApiError, match="already in use"):
                await site.call("web.pairDevice")
        await until(site, "isOpen", True)
        assert await phone.is_paired()

    visit(scene)


def test_it_closes_after_the_last_device(
    visit: Any, phones: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(server, "CHECK_S", 0.01)

    async def scene(site: Any) -> None:
        phone = await phones.paired(site)
        monkeypatch.setattr(limits, "PAIRING_S_MAX", 0.05)
        await asyncio.sleep(0.2)
        assert await phone.is_paired()
        await site.call("lichen.revokeDevice", "Pocket")
        await until(site, "isOpen", False)
        with pytest.raises(httpx.ConnectError):
            await phone.get("/")
        assert not (await restart(site))["isOpen"]

    visit(scene)


@pytest.mark.parametrize(
    ("settings", "words"),
    [
        (Address(is_proxied=True), "give the address"),
        (Address(url="https://a.example", is_proxied=True, host="10.0.0.2"), "127.0.0.1"),
        (Address(url="http://a.example"), "https://"),
        (Address(url="https://a.example/anna"), "no path"),
        (Address(url="https://a.example:99999"), "https://"),
        (Address(url="https://a b"), "https://"),
        (Address(key="key.pem"), "needs its certificate"),
        (Address(host="wifi"), "IP address"),
    ],
)
def test_settings_that_do_not_fit(settings: Address, words: str) -> None:
    with pytest.raises(ApiError, match=words):
        settings.checked()


def test_an_address_as_people_type_it() -> None:
    assert parse_url(" HTTPS://Anna.Example.org:443/ ") == "https://anna.example.org"
    assert parse_url("bär.local:8992") == "https://xn--br-via.local:8992"
    assert parse_url("https://[fd00::1]:8992") == "https://[fd00::1]:8992"


@pytest.mark.parametrize("resolves", [True, False])
def test_the_local_name_comes_first_if_it_resolves(
    monkeypatch: pytest.MonkeyPatch, resolves: bool
) -> None:
    def look_up(name: str, *_more: object) -> list[str]:
        if not resolves:
            raise socket.gaierror
        return [name]

    monkeypatch.setattr(socket, "gethostname", lambda: "Kitchen.fritz.box")
    monkeypatch.setattr(socket, "getaddrinfo", look_up)
    monkeypatch.setattr(address, "own_networks", lambda: [Network("10.0.0.2", "10.0.0.255")])
    names = ["kitchen.local:8992", "10.0.0.2:8992"]
    settings = Address(8992)
    origins = asyncio.run(settings.origins("", may_look_up=True))
    assert origins == [f"https://{name}" for name in names[:: 1 if resolves else -1]]
    assert settings.hosts("::ffff:10.0.0.2") == names
