"""Finds out whether the host of a circle still runs, before somebody takes the circle over.

A host runs the peers of a circle's members who have only a phone. A take-over costs them their
identities, and is meant for a host that is lost for good. So the owner is warned if it still
answers. That is only a warning, and silence proves nothing.
"""

import asyncio
from contextlib import suppress
from http import HTTPStatus

from lichen.features.hosting import limits
from lichen.features.invites.site_calls import GREETING
from lichen.feed import sites
from lichen.feed.circles import Circle
from lichen.node.errors import ApiError
from lichen.node.neighbours.sites import SiteRoute
from lichen.node.net.http import HttpClient
from lichen.node.net.listening import peer_timeout
from lichen.node.runtime.service import Service


async def host_answers(service: Service, circle: Circle) -> bool:
    """Return whether a host of a circle other than the owner is connected, or its site answers."""
    street = sites.street_of(circle)
    other_hosts = street.hosts - {service.keyring.id}
    if any(map(service.shell.core.is_reached, other_hosts)):
        return True
    origins = [origin for host, origin in street.sites.items() if host in other_hosts]
    return any(await asyncio.gather(*(_is_running(service, origin) for origin in origins)))


async def _is_running(service: Service, origin: str) -> bool:
    """Return whether Lichen answers at a host's web address within ``OLD_HOST_S_MAX``.

    The body has to be Lichen's ``GREETING``, since a proxy answers with an error page while the
    host behind it is off.
    """
    # The address comes from another member, so it is dialled with the restrictions for a circle's
    # sites.
    client = HttpClient(
        SiteRoute(service.context), allows_loopback=service.settings.allows_loopback
    )
    with suppress(ApiError, TimeoutError):
        async with peer_timeout(limits.OLD_HOST_S_MAX):
            response = await client.send("GET", origin + sites.PATH, b"", {})
        # A site of 0.4.0 or earlier has no greeting, and shows its page to sign in at this path.
        is_older = response.status == HTTPStatus.UNAUTHORIZED and b'"/sign-in"' in response.body
        return response.body == GREETING or is_older
    return False
