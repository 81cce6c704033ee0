"""Default gateways in the routing tables of several systems. Nothing is sent."""

import asyncio
from pathlib import Path

import pytest

from lichen.features.reach import gateway
from lichen.system import routes

LINUX = """\
Iface Destination Gateway Flags RefCnt Use Metric Mask MTU Window IRTT
wlan0 00000000 0102A8C0 0003 0 0 600 00000000 0 0 0
eth0 00000000 0101A8C0 0003 0 0 100 00000000 0 0 0
ppp0 00000000 00000000 0001 0 0 0 00000000 0 0 0
tun0 00000000 0100080A 0003 0 0 0 00000080 0 0 0
eth0 0001A8C0 00000000 0001 0 0 100 00FFFFFF 0 0 0
"""
ZERO = "0" * 32
LINUX_V6 = f"""\
2a77{"0" * 28} 40 {ZERO} 00 fe80{"0" * 27}2 00000100 00000001 00000000 00000001 eth0
{ZERO} 00 {ZERO} 00 fe80{"0" * 27}1 00000400 00000001 00000000 00000003 eth0
{ZERO} 00 {ZERO} 00 {ZERO} ffffffff 00000001 00000000 00200200 lo
"""
MACOS = """\
Destination        Gateway            Flags           Netif Expire
default            link#17            UCSg            utun3
default            192.168.1.1        UGScg             en0
192.168.1          link#6             UCS               en0      !

Internet6:
default                                 fe80::1%en0                     UGcg              en0
"""
WINDOWS = """\
Network Destination        Netmask          Gateway       Interface  Metric
          0.0.0.0          0.0.0.0      192.168.1.1    192.168.1.20     25
          0.0.0.0          0.0.0.0         On-link         10.8.0.2     50
 If Metric Network Destination      Gateway
 12    281 ::/0                     fe80::1
"""


def test_the_default_gateways_are_read_in_the_order_of_preference() -> None:
    assert routes.parse_linux(LINUX) == ["192.168.1.1", "192.168.2.1"]
    assert routes.parse_linux(LINUX_V6) == ["fe80::1%eth0"]
    assert routes.parse_netstat(MACOS) == ["192.168.1.1", "fe80::1%en0"]
    assert routes.parse_netstat(WINDOWS) == ["192.168.1.1", "fe80::1"]


@pytest.mark.parametrize(("own", "found"), [("192.168.2.9", "192.168.2.1"), ("10.8.0.2", "")])
@pytest.mark.unix("the routing tables of Linux")
def test_a_gateway_counts_only_if_the_internet_is_reached_through_its_network(
    own: str, found: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "route").write_text(LINUX)
    sources = {"192.168.1.1": "192.168.1.9", "192.168.2.1": "192.168.2.9"}
    monkeypatch.setattr(routes, "TABLES", tmp_path)
    monkeypatch.setattr(gateway, "source_address", lambda host: sources.get(host, own))
    assert asyncio.run(gateway.find_gateway(is_ipv6=False)) == found
    assert asyncio.run(gateway.find_gateway(is_ipv6=True)) == ""


@pytest.mark.unix("a shell script stands in for netstat")
def test_other_systems_are_asked_by_netstat(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(routes, "TABLES", tmp_path / "missing")
    monkeypatch.setenv("PATH", str(tmp_path))
    assert asyncio.run(gateway.find_gateway(is_ipv6=True)) == ""
    (tmp_path / "netstat").write_text(f"#!/bin/sh\necho '{MACOS}'")
    (tmp_path / "netstat").chmod(0o755)
    assert asyncio.run(gateway.find_gateway(is_ipv6=True)) == "fe80::1%en0"
