"""Certificates from pebble, which refuses every third nonce."""

import errno
import time
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from lichen_room import LichenRoom
from msgspec.structs import replace
from pebble import Pebble, run_pebble
from ports import HOST, reserve_port
from public_sites import AUTHORITY, fetch

from lichen.features.https import files, website
from lichen.features.https.api import SiteAddress
from lichen.feed.invites import PeerAddress
from lichen.node.errors import ApiError
from lichen.system.files import write_file

pytestmark = [
    pytest.mark.slow,
    pytest.mark.needs("pebble"),
    pytest.mark.unix("needs Debian's pebble"),
]


@pytest.fixture(scope="module")
def pebble(tmp_path_factory: pytest.TempPathFactory, port: int) -> Iterator[Pebble]:
    with run_pebble(tmp_path_factory.mktemp("pebble"), port, bad_nonces_percent=33) as running:
        yield running


@pytest.fixture
def address(pebble: Pebble, port: int, monkeypatch: Any) -> SiteAddress:
    monkeypatch.setenv("SSL_CERT_FILE", str(pebble.trusted))
    monkeypatch.setattr("acme.client.time", SimpleNamespace(sleep=lambda _: time.sleep(0.02)))
    return SiteAddress(
        f"ana.test:{port}", authority=pebble.directory, email="ana@ana.test", agrees_to_terms=True
    )


def certificate_file(sites: Any) -> Path:
    [file] = (path for path in sites.folder.glob("site/*.pem") if path.stem != "account")
    return file


def make_old(sites: Any, days_left: int) -> bytes:
    """Replace the certificate with one of 90 days, which is not pebble's."""
    end = datetime.now(UTC) + timedelta(days=days_left)
    old = AUTHORITY.issue_cert("ana.test", not_before=end - timedelta(days=90), not_after=end)
    write_file(certificate_file(sites), pem := old.private_key_and_cert_chain_pem.bytes())
    return pem


async def test_obtained_kept_and_renewed(
    sites: Any, address: SiteAddress, pebble: Pebble, until: Any
) -> None:
    site = await sites.start()
    await site.configure(address)
    assert await fetch(site.origin, pebble.context()) == [site.origin, HOST]
    await site.aclose()
    old = make_old(sites, days_left=31)
    site = await sites.start()
    await site.configure(address)
    assert certificate_file(sites).read_bytes() == old
    before = site.status().expires_s
    sites.ahead_s = timedelta(days=2).total_seconds()
    await until(lambda: site.status().expires_s > before)
    assert await fetch(site.origin, pebble.context())


async def test_refusals_keep_the_site(
    sites: Any, address: SiteAddress, pebble: Pebble, port: int
) -> None:
    site = await sites.start()
    await site.configure(address)
    with pytest.raises(ApiError, match=r"authority refused.*forbidden"):
        await site.configure(replace(address, domain=f"blocked.test:{port}"))
    with reserve_port() as other, pytest.raises(ApiError, match="did not find this computer at b"):
        await site.configure(replace(address, domain=f"bea.test:{other}"))
    assert site.address == address
    assert await fetch(site.origin, pebble.context())


async def test_a_full_disk_wastes_no_certificate(
    sites: Any, address: SiteAddress, pebble: Pebble, until: Any, monkeypatch: Any
) -> None:
    site = await sites.start()
    await site.configure(address)
    file = certificate_file(sites)
    refused = []

    def write(path: Path, data: bytes) -> None:
        if path == file:
            refused.append(data)
            raise OSError(errno.ENOSPC, "No space")
        write_file(path, data)

    with monkeypatch.context() as patch:
        patch.setattr(files, "write_file", write)
        make_old(sites, days_left=-1)
        await until(lambda: len(refused) > 1)
        assert not site.status().is_open
        assert "has expired" in site.status().problem
        assert "No space" in site.status().problem
    await until(lambda: site.problem is None)
    assert set(refused) == {file.read_bytes()}
    assert await fetch(site.origin, pebble.context())


async def test_through_a_room(
    sites: Any, address: SiteAddress, until: Any, monkeypatch: Any
) -> None:
    room = sites.stack.enter_context(
        LichenRoom(sites.folder / "room", mode="open", lends_names=True)
    )
    pebble = sites.stack.enter_context(run_pebble(sites.folder / "pebble", room.web_port))
    monkeypatch.setenv("SSL_CERT_FILE", str(pebble.trusted))
    await sites.service.rooms.join(PeerAddress(room.address, room.feed))
    site, origin = await sites.start(), f"https://ana.localhost:{room.web_port}"
    await site.configure(replace(address, domain="", name="Ana", authority=pebble.directory))
    assert await fetch(origin, pebble.context(), "127.0.0.7") == [origin, "127.0.0.7"]

    await site.aclose()
    make_old(sites, days_left=-1)
    site = await sites.start()
    await until(lambda: site.status().is_open)
    assert await fetch(origin, pebble.context())

    monkeypatch.setattr(website, "ROOM_S_MAX", 0)
    await sites.service.rooms.leave(sites.service.rooms.find(""))
    await until(lambda: "not joined" in str(site.problem))
    assert not site.status().is_open
