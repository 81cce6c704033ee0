"""Finds out whether the host of a circle still runs, before somebody takes the circle over."""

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
    """Return whether another host of a circle is connected, or its site answers."""
    street = sites.street_of(circle)
    hosts = street.hosts - {service.keyring.id}
    if any(map(service.shell.core.is_reached, hosts)):
        return True
    origins = [origin for host, origin in street.sites.items() if host in hosts]
    return any(await asyncio.gather(*(_is_running(service, origin) for origin in origins)))


async def _is_running(service: Service, origin: str) -> bool:
    """Return whether Lichen answers at a site. A proxy's error page does not count."""
    client = HttpClient(
        SiteRoute(service.context), allows_loopback=service.settings.allows_loopback
    )
    with suppress(ApiError, TimeoutError):
        async with peer_timeout(limits.OLD_HOST_S_MAX):
            response = await client.send("GET", origin + sites.PATH, b"", {})
        # Up to 0.4.0, a site shows its page to sign in.
        is_older = response.status == HTTPStatus.UNAUTHORIZED and b'"/sign-in"' in response.body
        return response.body == GREETING or is_older
    return False
