"""Who is known to the viewer. What anybody else sends unasked is listed under Requests.

Apps get the result for the owner from ``Peer.known``.
"""

from collections.abc import Iterable

from lichen.feed.message import FeedId
from lichen.people.network import SocialNetwork


def known_people(network: SocialNetwork, fellows: Iterable[FeedId] = ()) -> frozenset[FeedId]:
    """Return the viewer, those whom the viewer follows, and the fellows who are not blocked.

    ``fellows`` are the members of the circles and groups that the viewer has chosen to join.
    """
    return network.mine.union(fellows) - network.blocks
