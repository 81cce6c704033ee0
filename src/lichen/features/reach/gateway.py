"""The default gateway, from the routing table. Finding it sends no packets.

The gateway is the router that ``mapping.py`` asks to forward a port. ``source_address`` returns the
own address from which the system would send to a host, and ``WORLD[0]`` is an IPv4 address that
stands for the internet.
"""

import asyncio
import subprocess
from contextlib import suppress

from lichen.node.net.own_addresses import WORLD, source_address
from lichen.system.local_network import MaybeDeniedError, seems_denied
from lichen.system.routes import read_gateways


async def find_gateway(*, is_ipv6: bool) -> str:
    """Return the preferred default gateway, or "" if there is none or the table is unreadable.

    An IPv4 gateway counts only if traffic to the internet leaves from the same address as traffic
    to it. Otherwise a VPN is in use, and the router's outer address would reveal what that hides.

    Raises MaybeDeniedError if none counts and macOS seems to deny access to the local network, so
    that the owner is told of that permission instead of a missing router.
    """
    hosts: list[str] = []
    with suppress(OSError, subprocess.SubprocessError):
        hosts = await asyncio.to_thread(read_gateways, is_ipv6)
    internet_source = source_address(WORLD[0])
    gateway = next(
        (host for host in hosts if is_ipv6 or source_address(host) == internet_source), ""
    )
    if not gateway and any(map(seems_denied, hosts)):
        raise MaybeDeniedError
    return gateway
