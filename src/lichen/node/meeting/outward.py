"""Connections to web servers of the wide world: for invites, aliases and sign-in.

What a person pastes, or a server answers, may name any host. So a name that leads to this machine
or into a private network is refused, each address is checked and then dialled itself, and nothing
but HTTPS is spoken. Only tests allow this machine, and say so.
"""

import asyncio
import socket
import ssl
from ipaddress import ip_address

from lichen.node import limits
from lichen.node.errors import ApiError
from lichen.words import N_

Streams = tuple[asyncio.StreamReader, asyncio.StreamWriter]


async def open_stream(
    host: str, port: int, *, context: ssl.SSLContext | None = None, allows_local: bool = False
) -> Streams:
    """Connect to a server with TLS; ``context`` is that of the system if it is None.

    Raises ApiError for a private address, OSError and TimeoutError if nobody answers.
    """
    loop = asyncio.get_running_loop()
    async with asyncio.timeout(limits.DIAL_S_MAX):
        found = await loop.getaddrinfo(host, port, type=socket.SOCK_STREAM)
        addresses = list(dict.fromkeys(str(sockaddr[0]) for *_, sockaddr in found))
        if not allows_local and not all(ip_address(each).is_global for each in addresses):
            raise ApiError(
                "refused",
                N_("{host} is an address of this computer or of a private network.", host=host),
                N_("Invites and aliases must lead to a public server."),
            )
        fault: OSError = OSError(f"no address of {host}")
        for address in addresses[: limits.PLACES_MAX]:
            try:
                return await asyncio.open_connection(
                    address,
                    port,
                    ssl=context or ssl.create_default_context(),
                    server_hostname=host,
                )
            except OSError as error:
                fault = error
        raise fault
