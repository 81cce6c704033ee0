"""The method that lists the sites of a circle, for the page and for ``lichen host sites``.

A *site* is a web address that a member offers, at which the other members' computers connect. A
*contact* says when this computer last reached one, and why it has failed since. ``contacts.py``
saves those now and then; here they are brought up to date from the *core*, which makes the
connections.

The peer of a *hosted member* runs on the computer of their host, and dials no site itself. So such
a member sees the host's contacts.
"""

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
    """Return the sites of a circle, one for each member who offers one. Raises ApiError."""
    peer = service.peer_for("")  # the peer of no particular app
    circle = await peer.circles.find(request.circle)
    # A continuation is the new circle with which a deputy carries on this one. A member dials its
    # sites even before following the deputy there. If a member has an offer in both circles, that
    # in the continuation wins.
    continuation = await asyncio.to_thread(peer.circles.continuation, circle)
    offers = {
        feed: (named_by, origin)
        for named_by in filter(None, (circle, continuation))
        for feed, origin in named_by.sites().items()
    }
    shell = service.shell.host or service.shell
    contacts = _contacts(shell)
    rows = []
    for feed, (named_by, origin) in offers.items():
        contact = contacts.get(site_address(origin, feed), Contact())
        state = _state(named_by, feed, origin, shell.keyring.id)
        rows.append(api.SiteRow(feed, origin, state, contact.at_s, contact.failure))
    return rows


def _contacts(shell: Shell) -> dict[str, Contact]:
    """Return the saved contacts by address, updated with the core's dials and connections."""
    contacts = saved_contacts(shell.store.local)
    status = shell.core.snapshot()
    connected = {link.peer for link in status.peers}
    for dial in status.addresses:
        # The core does not dial a connected peer, so the error of its last dial may be outdated.
        if dial.last_error and dial.peer not in connected:
            reached_at_s = contacts.get(dial.address, Contact()).at_s
            contacts[dial.address] = Contact(reached_at_s, dial.last_error)
    return contacts | {link.address: Contact(time.time()) for link in status.peers}


def _state(circle: Circle, owner: FeedId, origin: str, computer: FeedId) -> str:
    """Return whether the peer ``computer`` dials the site of ``owner``, or why it does not.

    A "local" site has a private IP address, and serves only phones on its Wi-Fi. An "unused" one is
    not among the few sites of a circle that members dial.
    """
    if local_host(origin):
        return "local"
    if owner == computer:
        return "own"
    return "dialled" if owner in dialled_sites(circle) else "unused"


METHODS = own_methods(list_sites)
