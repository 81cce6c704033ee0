"""The method that lists the sites of a circle."""

import asyncio
import time

from lichen.api.call import own_methods
from lichen.features.sites import api
from lichen.features.sites.contacts import Contact, saved_contacts
from lichen.feed.circles import Circle
from lichen.feed.hosts import local_host
from lichen.feed.message import FeedId
from lichen.feed.sites import dialled_sites, site_address
from lichen.node.runtime.service import Service
from lichen.node.runtime.shell import Shell


async def list_sites(service: Service, request: api.ListSites) -> list[api.SiteRow]:
    """Return the sites of a circle. For a hosted member, this computer is the host's."""
    peer = service.peer_for("")
    circle = await peer.circles.find(request.circle)
    later = await asyncio.to_thread(peer.circles.continuation, circle)
    # A member dials the sites of a deputy's continuation even before following the deputy.
    circles = filter(None, (circle, later))
    offers = {feed: (each, origin) for each in circles for feed, origin in each.sites().items()}
    shell = service.shell.host or service.shell
    contacts = _contacts(shell)
    rows = []
    for feed, (named_by, origin) in offers.items():
        contact = contacts.get(site_address(origin, feed), Contact())
        state = _state(named_by, feed, origin, shell.keyring.id)
        rows.append(api.SiteRow(feed, origin, state, contact.at_s, contact.failure))
    return rows


def _contacts(shell: Shell) -> dict[str, Contact]:
    """Return the saved contacts, with what the core knows of its dials and connections."""
    found = saved_contacts(shell.store.local)
    status = shell.core.snapshot()
    connected = {each.peer for each in status.peers}
    for each in status.addresses:
        if each.last_error and each.peer not in connected:
            found[each.address] = Contact(found.get(each.address, Contact()).at_s, each.last_error)
    return found | {each.address: Contact(time.time()) for each in status.peers}


def _state(circle: Circle, owner: FeedId, origin: str, computer: FeedId) -> str:
    if local_host(origin):
        return "local"
    if owner == computer:
        return "own"
    return "dialled" if owner in dialled_sites(circle) else "unused"


METHODS = own_methods(list_sites)
