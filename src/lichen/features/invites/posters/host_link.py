"""The link by which a poster leads to a host, whose website serves people with only a phone.

A poster is a reusable link for asking to join a circle. A host offers its link in a message to the
circle: the origin of its site, followed by a path with a secret.
"""

from lichen.feed.circles import Circle
from lichen.feed.message import FeedId
from lichen.node.runtime.feature import used_features
from lichen.node.runtime.service import Service


def link_to_host(service: Service, circle: Circle, host: FeedId) -> str:
    """Return the link that a host has offered to a circle. ``host`` must be in ``circle.hosts``.

    If the host is this peer's owner, the link gets the site's present address. The circle learns a
    new address only once the host may publish, which after a restore takes a while. The link's
    secret works at every address.
    """
    offer = circle.hosts[host]
    if host == service.keyring.id:
        for feature in used_features(service):
            if feature.hosted_site and (origin := feature.hosted_site(service).origin):
                return origin + offer.link.removeprefix(offer.origin)
    return offer.link
