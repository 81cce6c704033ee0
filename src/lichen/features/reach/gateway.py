"""The default gateway, from the routing table. Finding it sends no packets."""

import asyncio
import subprocess
from contextlib import suppress

from lichen.node.net.monitor import WORLD, source_address
from lichen.system.local_network import MaybeDeniedError, seems_denied
from lichen.system.routes import read_gateways


async def find_gateway(*, is_ipv6: bool) -> str:
    """Return the default gateway, or "" if there is none. Raises MaybeDeniedError.

    An IPv4 gateway counts only if traffic to the internet leaves from the same address as traffic
    to it. Otherwise a VPN is in use, and the outer address would reveal what that hides.
    """
    hosts: list[str] = []
    with suppress(OSError, subprocess.SubprocessError):
        hosts = await asyncio.to_thread(read_gateways, is_ipv6)
    own = source_address(WORLD[0])
    found = next((host for host in hosts if is_ipv6 or source_address(host) == own), "")
    if not found and any(map(seems_denied, hosts)):
        raise MaybeDeniedError
    return found
