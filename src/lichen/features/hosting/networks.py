"""The local networks of this computer, and what tells one from another.

Many networks have the same subnet, so the router's hardware address identifies one. A network
without a router has only its interface and subnet.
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

ANSWER_S_MAX = 1.0  # for a router to say its hardware address
POLL_S = 0.05
_DISCARD_PORT = 9


class LocalNetwork(msgspec.Struct, frozen=True):
    """A private IPv4 network that this computer is on."""

    host: str
    """This computer's address there."""
    mark: str
    """What identifies the network. Empty if it has a router, and that does not answer."""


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
    except (OSError, psutil.Error, subprocess.SubprocessError):
        return []
    return [
        LocalNetwork(each.host, _mark_of(*interfaces[each.host], gateways))
        for each in own_networks()
        if each.host in interfaces
    ]


def _mark_of(name: str, own: IPv4Interface, gateways: list[str]) -> str:
    router = next((each for each in gateways if ip_address(each) in own.network), None)
    if router is None:
        return f"{name} {own.network}"
    return read_hardware_address(router, name) or _ask_router(router, name, str(own.ip))


def _ask_router(router: str, interface: str, own: str) -> str:
    """Send an empty datagram, so that the system looks the hardware address up."""
    with suppress(OSError), socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as sock:
        sock.bind((own, 0))
        sock.sendto(b"", (router, _DISCARD_PORT))
        for _ in range(round(ANSWER_S_MAX / POLL_S)):
            time.sleep(POLL_S)
            if found := read_hardware_address(router, interface):
                return found
    return ""
