"""Where a newcomer looks for the steward while a request waits."""

from lichen.feed.addresses import parse_net_address
from lichen.feed.invites import PeerAddress
from lichen.node.runtime.service import Service

ANNOUNCED_MAX = 3
"""The addresses from invitations with the steward's id that are tried in one round."""


def steward_addresses(service: Service, last_known: PeerAddress) -> list[str]:
    """Return the addresses to try, the most likely first; none while the steward cannot be near.

    A steward who has got another address is found by their next invitation. Anybody can fake one,
    but only the steward passes the handshake.
    """
    announced = [
        heard.address
        for heard in service.invitation_board.heard().values()
        if heard.invitation.steward == last_known.peer
    ]
    if last_known.address in announced:
        return [last_known.address]
    addresses = announced[:ANNOUNCED_MAX]
    if _is_on_own_network(service, last_known.address):
        addresses.append(last_known.address)
    return addresses


def _is_on_own_network(service: Service, address: str) -> bool:
    host = parse_net_address(address).host
    networks = service.local_network.networks() if service.local_network else []
    return any(network.contains(host) for network in networks)
