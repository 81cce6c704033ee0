"""The local networks of this computer, and what tells one from another.

Many networks have the same subnet, so the router's hardware address identifies one. A network
without a router has only its interface and subnet. Recent macOS is reported to hide hardware
addresses, which leaves only the route: interface, subnet and gateway.
"""

import socket
import subprocess
import time
from contextlib import suppress
from ipaddress import IPv4Interface, ip_address

import msgspec
import psutil

from lichen.node.net.monitor import VIRTUAL, own_networks
from lichen.system.routes import read_gateways, read_hardware_address

PAUSES_S = (0.05, 0.2, 0.75)
"""For a router to say its hardware address. Few, since each look starts a program on macOS."""
_DISCARD_PORT = 9


class LocalNetwork(msgspec.Struct, frozen=True):
    """A private IPv4 network that this computer is on."""

    host: str
    """This computer's address there."""
    mark: str
    """What identifies the network. Empty if it has a router, and that does not answer."""
    route: str = ""
    """Interface, subnet and gateway. Only a network without a mark has it."""


def find_networks() -> list[LocalNetwork]:
    """Return the networks, that of the default route first, without virtual ones. Blocks."""
    try:
        interfaces = {
            each.address: (name, IPv4Interface(f"{each.address}/{each.netmask}"))
            for name, addresses in psutil.net_if_addrs().items()
            for each in addresses
            if each.family == socket.AF_INET and each.netmask and not name.startswith(VIRTUAL)
        }
        gateways = read_gateways(is_ipv6=False)
    except OSError, psutil.Error, subprocess.SubprocessError:
        return []
    return [
        _identify(*interfaces[each.host], gateways)
        for each in own_networks()
        if each.host in interfaces
    ]


def _identify(name: str, own: IPv4Interface, gateways: list[str]) -> LocalNetwork:
    host = str(own.ip)
    router = next((each for each in gateways if ip_address(each) in own.network), None)
    if router is None:
        return LocalNetwork(host, f"{name} {own.network}")
    if mark := read_hardware_address(router, name) or _ask_router(router, name, host):
        return LocalNetwork(host, mark)
    return LocalNetwork(host, "", f"{name} {own.network} {router}")


def _ask_router(router: str, interface: str, own: str) -> str:
    """Send an empty datagram, so that the system looks the hardware address up."""
    with suppress(OSError), socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as sock:
        sock.bind((own, 0))
        sock.sendto(b"", (router, _DISCARD_PORT))
        for pause_s in PAUSES_S:
            time.sleep(pause_s)
            if found := read_hardware_address(router, interface):
                return found
    return ""
