"""Takes the owner's offers out of a circle from which they move away."""

import asyncio

from lichen.appkit.own_posts import require_own_feed_indexed, standing_posts
from lichen.apps.market.offers import actions, queries
from lichen.apps.market.offers.api import WithdrawOffer
from lichen.apps.market.offers.content import Offer
from lichen.apps.market.offers.scopes import read_scopes, scope_of
from lichen.apps.market.offers.view import CircleOffersView
from lichen.sdk import Circle, Peer, delete_private


async def remove_offers(peer: Peer, circle: Circle) -> None:
    """Close the offers and needs, and delete their cards. Raises ApiError.

    A closed offer still shows its texts, which may say where a key is. One without a card does not.
    """
    await require_own_feed_indexed(peer, CircleOffersView.name)
    offers = await asyncio.to_thread(_offers_in, peer, circle)
    if not offers:
        return
    for offer in offers:
        if offer.state == "open":
            await actions.withdraw(peer, WithdrawOffer(offer.id))
    cards = {offer.first or offer.id for offer in offers}
    for post in await asyncio.to_thread(standing_posts, peer, circle.readers):
        if str(post.content.get("card")) in cards:
            await delete_private(peer, post.stored.key)


def _offers_in(peer: Peer, circle: Circle) -> list[Offer]:
    """Return the owner's offers in a circle's group, except those of their other circles."""
    others = [each for each in read_scopes(peer) if circle.id not in each.ids]
    in_group = (each for each in queries.own_offers(peer) if each.group == circle.readers)
    return [each for each in in_group if scope_of(others, each) is None]
