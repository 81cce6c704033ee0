"""This machine's own IP addresses, for listeners and for discovery on a Wi-Fi.

They come from the list of interfaces and from the routing table. The *source address* towards a
host is the own address that a packet to that host would have. Asking for it sends no packets.
"""

import socket
from collections.abc import Iterable
from ipaddress import IPv4Address, IPv4Interface, IPv6Network, ip_address

import msgspec

from lichen.node.logs import log
from lichen.system import features
from lichen.system.interfaces import InterfaceAddress, ipv4_addresses
from lichen.system.sockets import prefer_stable_address

WORLD = ("192.0.2.1", "2001:db8::1")
"""An IPv4 and an IPv6 address that represent the internet.

Both are reserved for documentation (RFC 5737, RFC 3849), so they follow the default route.
"""
VIRTUAL = ("docker", "br-", "virbr", "lxcbr", "lxdbr", "podman", "vboxnet", "vmnet", "vEthernet")
"""How the names of interfaces for containers and virtual machines begin."""
_ANY_PORT = 9
_GLOBAL_IPV6 = IPv6Network("2000::/3")


class Network(msgspec.Struct, frozen=True):
    """An own address on a private network, and that network's broadcast address."""

    host: str
    broadcast: str
    prefix_bits: int = 24

    def contains(self, host: str) -> bool:
        """Return whether an IPv4 address is on this network."""
        return IPv4Address(host) in IPv4Interface((self.host, self.prefix_bits)).network


def source_address(host: str, *, is_stable: bool = False) -> str:
    """Return the source address towards a host, or "" if there is no route.

    With ``is_stable``, a lasting IPv6 address is preferred to a temporary one.
    """
    family = socket.AF_INET6 if ":" in host else socket.AF_INET
    try:
        with socket.socket(family, socket.SOCK_DGRAM) as probe:
            if is_stable:
                prefer_stable_address(probe)
            # Connecting a datagram socket only asks the routing table.
            probe.connect((host, _ANY_PORT))
            return str(probe.getsockname()[0])
    except OSError:
        return ""


def local_ipv4() -> str:
    """Return the own IPv4 address to give to neighbours; "" if there is none.

    That is the address of the default route, and else one on a network without such a route. A
    phone prefers its Wi-Fi or hotspot, since its default route may be mobile data.
    """
    if features.HAS_MOBILE_DATA:
        return _first_own_host() or source_address(WORLD[0])
    return source_address(WORLD[0]) or _first_own_host()


def _first_own_host() -> str:
    return next((network.host for network in own_networks()), "")


def global_ipv6() -> str:
    """Return the own IPv6 address on the internet, one that lasts if there is one; or ""."""
    host = source_address(WORLD[1], is_stable=True)
    address = ip_address(host or "::")
    return host if address.is_global and address in _GLOBAL_IPV6 else ""


def own_networks() -> list[Network]:
    """Return the own addresses on private networks that support broadcast.

    That of the default route is first, and those of containers and virtual machines are last.
    """
    try:
        addresses = ipv4_addresses()
    except OSError as error:  # an interface disappeared during the call
        log.warning("lan-interfaces", reason=str(error))
        return []
    addresses.sort(key=lambda address: address.interface.startswith(VIRTUAL))
    default = source_address(WORLD[0])
    return sorted(find_networks(addresses), key=lambda network: network.host != default)


def find_networks(addresses: Iterable[InterfaceAddress]) -> list[Network]:
    """Return the private networks with broadcasts among some addresses, without loopback."""
    networks = []
    for address in addresses:
        if not address.can_broadcast:
            continue
        interface = IPv4Interface(f"{address.host}/{address.netmask}")
        subnet = interface.network
        # A network of /31 or /32 has no broadcast address.
        if interface.is_private and not interface.is_loopback and subnet.prefixlen <= 30:
            networks.append(Network(address.host, str(subnet.broadcast_address), subnet.prefixlen))
    return networks
