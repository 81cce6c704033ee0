"""Which connections Lichen has made by itself with the other computers of a circle.

The publishing guard (``exchange.own_feed``) relies on peers that the owner has chosen, because the
owner knows who has seen their newest message. A circle's sites and the local network lead to
whichever of its computers happen to be on. Such a connection is *unasked*.
"""

from collections.abc import Container

from lichen.feed.message import FeedId
from lichen.gossip.connections.schedule import Schedule
from lichen.gossip.connections.session import Session
from lichen.gossip.connections.sites import Sites
from lichen.gossip.connections.staging import is_local_host, local_address
from lichen.gossip.events import AT_OWN_SITE


def is_unasked(
    session: Session, sites: Sites, schedule: Schedule, circle_computers: Container[FeedId]
) -> bool:
    """Return whether only a site or the local network has led to a peer of a circle."""
    peer = session.peer
    other_entries = [entry for entry in schedule.of(peer) if not sites.is_site(peer, entry.address)]
    if any(entry.is_pinned for entry in other_entries):
        return False
    is_circle_computer = peer in circle_computers
    if session.address == AT_OWN_SITE or sites.is_site(peer, session.address):
        # A friend who is announced nearby would have been dialled without the site too.
        return is_circle_computer or not any(entry.is_nearby for entry in other_entries)
    if not is_circle_computer:
        return False
    if session.is_client:
        is_local = local_address(session.address, peer) is not None
        return is_local and not schedule.is_saved(session.address)
    # A caller does not say whether a beep has led it here. Its address is ``host:port``.
    return is_local_host(session.address.rpartition(":")[0])
