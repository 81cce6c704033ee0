"""Where a newcomer looks for the steward while a request by open invitation waits.

An open invitation is a steward's broadcast on a Wi-Fi, with which others ask to join a private
circle. ``posters/applications.py`` repeats the request, an ``Application``, until the steward has
decided. Meanwhile either computer may get another address, or move to another network. A *beep* is
a broadcast that only the computers of one's private circles recognise; a *hidden* peer sends none.
"""

import time

from lichen.feed.addresses import parse_net_address
from lichen.feed.posters import NEARBY_REQUEST_MS
from lichen.node.invites.pending_circles import Application
from lichen.node.runtime.service import Service

ANNOUNCED_MAX = 3
"""How many addresses from invitations with the steward's id are tried in one round."""


def steward_addresses(service: Service, application: Application) -> list[str]:
    """Return the addresses to try, the most likely first; none while the steward cannot be near.

    A steward who has admitted the owner answers beeps. Before that, and if either of the two is
    hidden, there are only the last address and those of the steward's open invitations. Anybody
    can fake an invitation, but only the steward passes the handshake.
    """
    # For an open invitation, ``room`` is the steward's own address, as it last answered.
    last_known = application.room
    lan = service.local_network
    if lan and (answering := lan.beeps.address_of(last_known.peer)):
        return [answering]
    announced = [
        heard.address
        for heard in service.invitation_board.heard().values()
        if heard.invitation.steward == last_known.peer
    ]
    # An invitation confirms the address that has worked, so those of possible fakes are not tried.
    if last_known.address in announced:
        return [last_known.address]
    addresses = announced[:ANNOUNCED_MAX]
    # By now, or on another network, the last address may lead to somebody else. So it is dialled
    # only while the request counts, and not for the months in which an answer is awaited.
    is_recent = (time.time() - application.circle.accepted_s) * 1000 < NEARBY_REQUEST_MS
    if is_recent and _is_on_own_network(service, last_known.address):
        addresses.append(last_known.address)
    return addresses


def _is_on_own_network(service: Service, address: str) -> bool:
    """Return whether an address lies in one of the networks that this computer is on now."""
    host = parse_net_address(address).host
    networks = service.local_network.networks() if service.local_network else []
    return any(network.contains(host) for network in networks)
