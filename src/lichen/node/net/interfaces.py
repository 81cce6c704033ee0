"""This machine's addresses on private networks."""

import socket
from collections.abc import Iterable, Mapping, Sequence
from ipaddress import IPv4Interface
from typing import Protocol

import msgspec

from lichen.node.logs import log


class Network(msgspec.Struct, frozen=True):
    """An own address on a private network, and that network's broadcast address."""

    host: str
    broadcast: str


class _InterfaceAddress(Protocol):
    """An address of an interface, as psutil reports it."""

    family: int
    address: str
    netmask: str | None


def own_networks() -> list[Network]:
    """Return the own addresses on private networks that support broadcast."""
    import psutil  # noqa: PLC0415 (slow, and only for who announces)

    try:
        addresses, states = psutil.net_if_addrs(), psutil.net_if_stats()
    except (OSError, psutil.Error) as error:  # an interface disappeared during the call
        log.warning("lan-interfaces", reason=str(error))
        return []
    able = (
        name
        for name, state in states.items()
        # The flags are empty on platforms that do not report them.
        if state.isup and (not state.flags or "broadcast" in state.flags.split(","))
    )
    return find_networks(addresses, able)


def find_networks(
    addresses: Mapping[str, Sequence[_InterfaceAddress]], names: Iterable[str]
) -> list[Network]:
    """Return the private IPv4 networks of the named interfaces, without loopback."""
    found = []
    for name in names:
        for own in addresses.get(name, ()):
            if own.family != socket.AF_INET or not own.netmask:
                continue
            interface = IPv4Interface(f"{own.address}/{own.netmask}")
            if (
                not interface.is_private
                or interface.is_loopback
                or interface.network.prefixlen > 30
            ):
                continue
            found.append(Network(own.address, str(interface.network.broadcast_address)))
    return found
