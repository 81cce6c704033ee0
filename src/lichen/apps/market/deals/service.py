"""The API methods for deals. Their requests in ``api.py`` describe them.

``recps`` is how a caller asks for encryption to certain readers. A private deal has its own readers
and ignores it, but a call that would publish in public refuses it. ``finish`` lets an action run to
its end even if the call is cancelled.
"""

import asyncio
import time
from collections.abc import AsyncIterator

from msgspec.structs import asdict, replace

from lichen.apps.market.accounts import queries as accounts
from lichen.apps.market.accounts.api import Published
from lichen.apps.market.accounts.rules import Entry
from lichen.apps.market.checks import language_or_english
from lichen.apps.market.deals import actions, api, queries, things
from lichen.apps.market.offers.queries import open_offer
from lichen.sdk import ApiError, Peer, finish, method_table
from lichen.words import N_


async def _accept(peer: Peer, request: api.AcceptOffer) -> Published:
    if request.recps and request.public:
        raise _not_encrypted(request.METHOD)
    request = replace(request, language=language_or_english(request.language))
    return Published(await finish(actions.accept(peer, request, time.time())))


async def _step(peer: Peer, request: api.TakeStep) -> api.StepTaken:
    if request.recps:
        case = await queries.open_case(peer, request.id, time.time())
        # ``release`` and ``restock`` update the offer, which is public unless the deal has a stage
        # and so is within a circle.
        if case.deal.is_public or (request.act in queries.PUBLIC_ACTS and not case.stage):
            raise _not_encrypted(request.METHOD)
    work = actions.take_step(peer, request.id, request.act, request.text, time.time(), request.due)
    has_published = await finish(work)
    deal = await queries.open_deal(peer, request.id)
    return api.StepTaken(deal.id, deal.state, already=not has_published)


async def _pay(peer: Peer, request: api.PayForDeal) -> Entry:
    entry_id = await finish(actions.pay(peer, request.id, request.account, may_round=request.round))
    return await accounts.open_entry(peer, entry_id)


async def _get(peer: Peer, request: api.GetDeal) -> api.CaseWithPayments:
    case = await queries.open_case(peer, request.id, time.time())
    queries.mark_read(peer, case.deal)
    await accounts.folded(peer)
    payments = await asyncio.to_thread(actions.payments_of, peer, case.deal)
    return api.CaseWithPayments(**asdict(case), payments=payments)


async def _mine(peer: Peer, request: api.ListDeals) -> AsyncIterator[api.Case]:
    await queries.folded(peer)
    for case in await asyncio.to_thread(queries.my_cases, peer, time.time()):
        # A past deal still waits if, for example, its cancellation is unread.
        if request.all or case.section != "past" or case.is_waiting:
            yield case


async def _thing(peer: Peer, request: api.GetThing) -> things.Thing:
    await queries.folded(peer)
    offer = await open_offer(peer, request.offer)
    deals = await asyncio.to_thread(queries.agreed_deals, peer, offer.id, offer.author)
    return await asyncio.to_thread(things.thing_of, offer, deals)


def _not_encrypted(method: str) -> ApiError:
    return ApiError("usage", N_("{method} cannot encrypt, so it takes no recps.", method=method))


METHODS = method_table(_accept, _step, _pay, _get, _mine, _thing)
