"""A local network that macOS denies. The errors are simulated, and nothing is sent to it."""

import asyncio
import errno
import socket
from types import SimpleNamespace
from typing import Any

import psutil
import pytest

from lichen.api.client import OfflineClient
from lichen.features.reach import gateway
from lichen.feed.addresses import NetAddress, encode_address
from lichen.feed.identity import generate_identity
from lichen.node.errors import ApiError
from lichen.node.net import lan
from lichen.node.net.failures import DENIAL
from lichen.node.net.own_addresses import Network
from lichen.system import local_network, sockets

NETWORK = Network("192.168.1.2", "192.168.1.255")
UNREACHABLE = OSError(errno.EHOSTUNREACH, "No route to host")
UNKNOWN = socket.gaierror(socket.EAI_NONAME, "not known")


def deny(*_given: object) -> None:
    raise OSError(*UNREACHABLE.args)


@pytest.fixture(autouse=True)
def mac(monkeypatch: pytest.MonkeyPatch) -> None:
    def own(address: str, netmask: str) -> object:
        family = socket.AF_INET6 if ":" in address else socket.AF_INET
        return SimpleNamespace(family=family, address=address, netmask=netmask)

    addresses = {
        "en0": [own(NETWORK.host, "255.255.255.0"), own("fe80::2%en0", "ffff:ffff:ffff:ffff::")],
        "utun3": [own("10.8.0.2", "255.0.0.0")],
    }
    flags = {"en0": "up,broadcast", "utun3": "up,pointopoint"}
    states = {
        name: SimpleNamespace(isup=True, flags=interface_flags)
        for name, interface_flags in flags.items()
    }
    denied = type("Denied", (socket.socket,), {"connect": deny})
    monkeypatch.setattr(psutil, "net_if_addrs", lambda: addresses)
    monkeypatch.setattr(psutil, "net_if_stats", lambda: states)
    monkeypatch.setattr(local_network, "NEEDS_PERMISSION", True)
    monkeypatch.setattr(
        local_network, "socket", SimpleNamespace(**vars(socket) | {"socket": denied})
    )
    monkeypatch.setattr(sockets, "connect", deny)
    monkeypatch.setattr(lan.UdpPort, "send", deny)


@pytest.mark.parametrize(
    ("error", "host", "may_be"),
    [
        (UNREACHABLE, "192.168.1.7", True),
        (UNREACHABLE, "fe80::1%en0", True),
        (UNREACHABLE, "192.168.2.7", False),
        (UNREACHABLE, "10.8.0.1", False),
        (UNREACHABLE, "2001:db8::1", False),
        (OSError(errno.ECONNREFUSED, ""), "192.168.1.7", False),
        (UNKNOWN, "Pi.Local.", True),
        (UNKNOWN, "example.org", False),
    ],
)
def test_the_permission_is_suspected_only_where_it_applies(
    error: OSError, host: str, may_be: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    assert local_network.may_be_denial(error, host) is may_be
    monkeypatch.setattr(local_network, "NEEDS_PERMISSION", False)
    assert not local_network.may_be_denial(error, host)


def test_a_dial_names_both_causes_and_does_not_count_against_the_neighbour(open_peer: Any) -> None:
    address = encode_address(NetAddress("192.168.1.7", 8008, generate_identity(bytes(32)).id))

    async def run() -> None:
        async with open_peer() as service:
            with pytest.raises(ApiError, match=r"offline, or macOS .* Local Network"):
                await OfflineClient(service).call("conn.connect", address)
            assert [address.failures for address in service.shell.core.snapshot().addresses] == [0]

    asyncio.run(run())


def test_a_denied_gateway_is_not_taken_for_a_vpn(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(gateway, "read_gateways", lambda _is_ipv6: ["192.168.1.1"])
    monkeypatch.setattr(gateway, "source_address", {gateway.WORLD[0]: NETWORK.host}.get)
    with pytest.raises(local_network.MaybeDeniedError):
        asyncio.run(gateway.find_gateway(is_ipv6=False))


def test_discovery_reports_a_denial_while_it_lasts(
    visit: Any, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(lan.Lan, "networks", lambda _self: [NETWORK])

    async def scene(site: Any) -> None:
        service = site.service
        service.local_network = lan.Lan(
            service.context,
            SimpleNamespace(port=1),
            list,
            host="127.0.0.1",
            plain_port=0,
            signed_port=0,
            circle_port=0,
        )
        service._close_later(service.local_network.close)
        await service.set_lan(lan.LISTEN)
        assert (await site.call("status"))["lan"]["problems"] == [DENIAL]
        assert DENIAL in [finding["words"] for finding in await site.call("lichen.doctor")]
        await service.set_lan(lan.OFF)
        assert "macOS" not in (await site.get("/network")).text

        monkeypatch.setattr(local_network, "seems_denied", lambda _host: False)
        await service.set_lan(lan.LISTEN)
        assert service.lan.problems == ()
        assert "Is somebody missing?" in (await site.get("/network")).text
        await service.set_lan(lan.ANNOUNCE)
        assert await until(lambda: service.lan.problems) == (DENIAL,)
        page = (await site.get("/network")).text
        assert page.count("macOS may be denying") == 1
        assert "People on this Wi-Fi can see you" not in page

    visit(scene)
