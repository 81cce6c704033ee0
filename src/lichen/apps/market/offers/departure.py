"""Takes the owner's offers out of a private circle from which they move away.

This is the market's hook ``on_moving_away``, which runs just before the owner leaves. It runs again
after an ApiError or a restart, so it signs only what is left to do. An offer's *card* is the post
that shows it in the circle's chat, and names its first version.
"""

import asyncio

from lichen.appkit.own_posts import require_own_feed_indexed, standing_posts
from lichen.apps.market.offers import actions, queries
from lichen.apps.market.offers.api import WithdrawOffer
from lichen.apps.market.offers.content import Offer
from lichen.apps.market.offers.scopes import read_scopes, scope_of
from lichen.apps.market.offers.view import CircleOffersView
from lichen.sdk import Circle, Peer, delete_private


async def remove_offers(peer: Peer, circle: Circle) -> None:
    """Close the owner's offers and needs in a circle, and delete their cards. Raises ApiError.

    A closed offer still shows its texts, which may say where a door key is. Deleting its card hides
    them.
    """
    # While the view lacks own messages, an offer could be overlooked or be closed twice.
    await require_own_feed_indexed(peer, CircleOffersView.name)
    offers = await asyncio.to_thread(_offers_in, peer, circle)
    if not offers:
        return
    for offer in offers:
        if offer.state == "open":
            await actions.withdraw(peer, WithdrawOffer(offer.id))
    first_version_ids = {offer.first or offer.id for offer in offers}
    for post in await asyncio.to_thread(standing_posts, peer, circle.readers):
        if str(post.content.get("card")) in first_version_ids:
            await delete_private(peer, post.stored.key)


def _offers_in(peer: Peer, circle: Circle) -> list[Offer]:
    """Return the owner's offers in a circle's group, except those of their other circles.

    Several circles can share a group, and the owner may stay in the others.
    """
    other_scopes = [scope for scope in read_scopes(peer) if circle.id not in scope.ids]
    in_group = (offer for offer in queries.own_offers(peer) if offer.group == circle.readers)
    return [offer for offer in in_group if scope_of(other_scopes, offer) is None]
