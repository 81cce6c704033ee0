"""What identifies a real network, with and without a router."""

import subprocess
import sys

import pytest
from networks import INTERFACE, Machine, ip, network

pytestmark = pytest.mark.slow


PRINT = """from lichen.features.hosting.networks import find_networks
for each in find_networks(): print(each.host, each.mark or f"route {each.route}")"""


def seen_by(machine: Machine) -> str:
    command = [*machine.within, sys.executable, "-c", PRINT]
    return subprocess.check_output(command, text=True, timeout=60).strip()


def test_a_router_is_known_by_its_hardware_address() -> None:
    with network(2) as (laptop, router):
        own = ("-n", laptop.within[3])
        ip(*own, "link", "add", "docker0", "up", "type", "veth", "peer", "name", "inside")
        ip(*own, "link", "set", "inside", "up")
        ip(*own, "address", "add", "172.17.0.1/16", "dev", "docker0")
        assert seen_by(laptop) == f"{laptop.host} {INTERFACE} 10.77.0.0/24"

        ip("-n", router.within[3], "link", "set", INTERFACE, "address", "02:00:00:00:00:2a")
        ip(*own, "route", "add", "default", "via", router.host)
        assert seen_by(laptop) == f"{laptop.host} 02:00:00:00:00:2a"

        ip(*own, "route", "replace", "default", "via", "10.77.0.99")
        route = f"{INTERFACE} 10.77.0.0/24 10.77.0.99"
        assert seen_by(laptop) == f"{laptop.host} route {route}", "a silent router leaves no mark"
