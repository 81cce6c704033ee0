"""The methods for offers and needs; ``api.py`` describes them."""

import asyncio
import time
from collections.abc import AsyncIterator

from msgspec.structs import asdict, replace

from lichen.apps.market.checks import language_or_english
from lichen.apps.market.offers import actions, api, queries
from lichen.apps.market.offers.content import KINDS, Offer
from lichen.apps.market.offers.scopes import open_scope
from lichen.sdk import ApiError, Peer, finish, method_table
from lichen.words import N_


async def _nearby(peer: Peer, request: api.ListOffers) -> AsyncIterator[api.ListedOffer]:
    side = actions.one_of(request.list, queries.LISTS, "all")
    kind = actions.one_of(request.kind, KINDS, "")
    wanted = queries.Filter(side, kind, request.area, request.words)
    count = max(0, min(request.limit, api.PAGE_MAX))
    await queries.folded(peer)
    after = (await queries.open_offer(peer, request.after)).id if request.after else None
    scope = None if request.circle is None else await open_scope(peer, request.circle)
    page = (wanted, _now_ms(), count, after, scope)
    for each in await asyncio.to_thread(queries.list_offers, peer, *page):
        yield _listed(each)


async def _get(peer: Peer, request: api.GetOffer) -> api.OfferWithMatches:
    offer = await queries.open_offer(peer, request.id)
    found = await asyncio.to_thread(queries.find_matches, peer, _now_ms(), offer)
    matches = [_listed(each.found) for each in found]
    return api.OfferWithMatches(**asdict(_listed(offer)), matches=matches)


async def _expiring(peer: Peer, _request: api.ListExpiring) -> AsyncIterator[api.ListedOffer]:
    await queries.folded(peer)
    for each in await asyncio.to_thread(queries.due_offers, peer, _now_ms()):
        yield _listed(each)


async def _add(peer: Peer, request: api.AddOffer) -> api.OfferChange:
    if request.recps is not None:
        raise ApiError(
            "usage", N_("Offers and needs are public or for a circle; they cannot have recipients.")
        )
    request = replace(request, language=language_or_english(request.language))
    return await finish(actions.add(peer, request, _now_ms()))


def _listed(offer: Offer) -> api.ListedOffer:
    return api.ListedOffer(**asdict(offer), status_now=offer.status(_now_ms()))


def _now_ms() -> float:
    return time.time() * 1000


METHODS = method_table(_nearby, _get, _expiring, _add, actions.renew, actions.withdraw)
