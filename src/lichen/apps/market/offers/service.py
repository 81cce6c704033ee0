"""The API methods for offers and needs. Their requests in ``api.py`` describe them.

``method_table`` finds each method's name by the type of its request, so an action that takes a
request can be a method itself.
"""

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
    list_name = actions.one_of(request.list, queries.LISTS, "all")
    kind = actions.one_of(request.kind, KINDS, "")
    wanted = queries.Filter(list_name, kind, request.area, request.words)
    count = max(0, min(request.limit, api.PAGE_MAX))
    await queries.folded(peer)
    after = (await queries.open_offer(peer, request.after)).id if request.after else None
    scope = None if request.circle is None else await open_scope(peer, request.circle)
    arguments = (wanted, _now_ms(), count, after, scope)
    for offer in await asyncio.to_thread(queries.list_offers, peer, *arguments):
        yield _with_status(offer)


async def _get(peer: Peer, request: api.GetOffer) -> api.OfferWithMatches:
    offer = await queries.open_offer(peer, request.id)
    pairs = await asyncio.to_thread(queries.find_matches, peer, _now_ms(), offer)
    matches = [_with_status(pair.found) for pair in pairs]
    return api.OfferWithMatches(**asdict(_with_status(offer)), matches=matches)


async def _expiring(peer: Peer, _request: api.ListExpiring) -> AsyncIterator[api.ListedOffer]:
    await queries.folded(peer)
    for offer in await asyncio.to_thread(queries.due_offers, peer, _now_ms()):
        yield _with_status(offer)


async def _add(peer: Peer, request: api.AddOffer) -> api.OfferChange:
    # ``recps`` asks for encryption to certain readers. Ignoring it would publish a private text.
    if request.recps is not None:
        raise ApiError(
            "usage", N_("Offers and needs are public or for a circle; they cannot have recipients.")
        )
    request = replace(request, language=language_or_english(request.language))
    # ``finish`` lets the action run to its end even if the call is cancelled.
    return await finish(actions.add(peer, request, _now_ms()))


def _with_status(offer: Offer) -> api.ListedOffer:
    return api.ListedOffer(**asdict(offer), status_now=offer.status(_now_ms()))


def _now_ms() -> float:
    return time.time() * 1000


METHODS = method_table(_nearby, _get, _expiring, _add, actions.renew, actions.withdraw)
