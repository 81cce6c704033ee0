"""The local networks of this computer, and what tells one from another.

``wifi.py`` uses this to open a host's site only on the neighbours' Wi-Fi, and not in a café.

Many networks have the same subnet, so a network's *mark* is its router's hardware address. Without
a router, the mark is the interface and subnet. Recent macOS is reported to hide hardware addresses.
That leaves no mark, and only the *route*, which many networks share and the owner has to trust.
"""

import socket
import subprocess
import time
from contextlib import suppress
from ipaddress import IPv4Interface, ip_address

import msgspec
import psutil

from lichen.node.net.own_addresses import VIRTUAL, own_networks
from lichen.system.routes import read_gateways, read_hardware_address

PAUSES_S = (0.05, 0.2, 0.75)
"""The waits before each look for the router's hardware address.

They are few, since each look starts a program on macOS.
"""
_DISCARD_PORT = 9
"""The port of the discard service. No reply is needed."""


class LocalNetwork(msgspec.Struct, frozen=True):
    """A private IPv4 network that this computer is on."""

    host: str
    """This computer's address there."""
    mark: str
    """What identifies the network. Empty if its router's hardware address cannot be read."""
    route: str = ""
    """Interface, subnet and gateway. Only a network without a mark has it."""


def find_networks() -> list[LocalNetwork]:
    """Return the networks, that of the default route first, without virtual ones. Blocks.

    The list is empty if the system's interfaces or routes cannot be read.
    """
    try:
        interfaces = {
            address.address: (name, IPv4Interface(f"{address.address}/{address.netmask}"))
            for name, addresses in psutil.net_if_addrs().items()
            for address in addresses
            if address.family == socket.AF_INET and address.netmask and not name.startswith(VIRTUAL)
        }
        gateways = read_gateways(is_ipv6=False)
    except OSError, psutil.Error, subprocess.SubprocessError:
        return []
    return [
        _identify(*interfaces[network.host], gateways)
        for network in own_networks()
        if network.host in interfaces
    ]


def _identify(interface: str, own_address: IPv4Interface, gateways: list[str]) -> LocalNetwork:
    """Return the network at one address of this computer, with its mark or else its route."""
    host = str(own_address.ip)
    router = next(
        (gateway for gateway in gateways if ip_address(gateway) in own_address.network), None
    )
    if router is None:
        return LocalNetwork(host, f"{interface} {own_address.network}")
    if mark := read_hardware_address(router, interface) or _ask_router(router, interface, host):
        return LocalNetwork(host, mark)
    return LocalNetwork(host, "", f"{interface} {own_address.network} {router}")


def _ask_router(router: str, interface: str, own_host: str) -> str:
    """Return a router's hardware address, or "" if it does not become known.

    The system has to look that address up in order to deliver an empty datagram.
    """
    with suppress(OSError), socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as sock:
        sock.bind((own_host, 0))
        sock.sendto(b"", (router, _DISCARD_PORT))
        for pause_s in PAUSES_S:
            time.sleep(pause_s)
            if hardware_address := read_hardware_address(router, interface):
                return hardware_address
    return ""
