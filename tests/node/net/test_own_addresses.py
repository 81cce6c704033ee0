"""The order of this machine's own addresses."""

import socket
from types import SimpleNamespace

import psutil
import pytest

from lichen.node.net import own_addresses


@pytest.mark.parametrize(
    ("default", "order"),
    [("192.168.1.5", ["wlan0", "eth0", "docker0"]), ("", ["eth0", "wlan0", "docker0"])],
)
def test_the_default_route_comes_first_and_containers_last(
    monkeypatch: pytest.MonkeyPatch, default: str, order: list[str]
) -> None:
    hosts = {"docker0": "172.17.0.1", "eth0": "10.0.0.5", "wlan0": "192.168.1.5"}
    addresses = {
        name: [SimpleNamespace(family=socket.AF_INET, address=host, netmask="255.255.255.0")]
        for name, host in hosts.items()
    }
    states = dict.fromkeys(hosts, SimpleNamespace(isup=True, flags="up,broadcast"))
    monkeypatch.setattr(psutil, "net_if_addrs", lambda: addresses)
    monkeypatch.setattr(psutil, "net_if_stats", lambda: states)
    monkeypatch.setattr(own_addresses, "source_address", lambda _host: default)
    assert [network.host for network in own_addresses.own_networks()] == [
        hosts[name] for name in order
    ]
    assert own_addresses.local_ipv4() == hosts[order[0]]
