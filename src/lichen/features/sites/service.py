"""The method that lists the sites of a circle."""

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
    circle = await service.peer_for("").circles.find(request.circle)
    shell = service.shell.host or service.shell
    contacts = _contacts(shell)
    rows = []
    for feed, origin in circle.sites().items():
        contact = contacts.get(site_address(origin, feed), Contact())
        state = _state(circle, feed, origin, shell.keyring.id)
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
