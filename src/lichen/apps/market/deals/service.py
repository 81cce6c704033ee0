"""The methods of the local API for deals. Each takes one object; see docs/market-deals.md."""

import asyncio
import time
from collections.abc import AsyncIterator

import msgspec

from lichen.apps.market.accounts import queries as accounts
from lichen.apps.market.deals import actions, queries, things
from lichen.apps.market.offers.queries import open_offer
from lichen.feed.canonical import JsonValue
from lichen.node.app import Call, answer, finish, source, to_json
from lichen.node.errors import ApiError
from lichen.words import LANGUAGES, N_


async def accept(call: Call) -> JsonValue:
    """Ask for a deal: ``{offer, quantity, price, due, text, witnesses, public, language}``."""
    options = {name: value for name, value in call.options().items() if value is not None}
    if str(options.get("language")) not in LANGUAGES:
        options["language"] = "en"
    try:
        request = msgspec.convert(options, actions.Request)
    except msgspec.ValidationError as error:
        raise ApiError("usage", str(error)) from error
    work = actions.accept(call.peer, options.get("offer"), request, time.time())
    return {"id": await finish(work)}


async def step(call: Call) -> JsonValue:
    """Take a step: ``{id, act, text, due}``."""
    key, act, text, due = (call.options().get(name) or "" for name in ("id", "act", "text", "due"))
    if not (isinstance(text, str) and isinstance(due, str)):
        name = "due" if isinstance(text, str) else "text"
        raise ApiError("usage", N_("{name} must be a text.", name=name))
    is_new = await finish(actions.take_step(call.peer, key, str(act), text, time.time(), due))
    deal = await queries.open_deal(call.peer, key)
    return {"id": deal.id, "state": deal.state, "already": not is_new}


async def pay(call: Call) -> JsonValue:
    """Enter or confirm the payment for a deal, and return its entry: ``{id, account, round}``."""
    key, account, may_round = map(call.options().get, ("id", "account", "round"))
    entry = await finish(actions.pay(call.peer, key, account, may_round=may_round is True))
    return to_json(await accounts.open_entry(call.peer, entry))


async def get(call: Call) -> JsonValue:
    """Return a deal as it stands, with its ``payments``, and mark it as read: ``{id}``."""
    case = await queries.open_case(call.peer, call.options().get("id"), time.time())
    queries.mark_read(call.peer, case.deal)
    await accounts.folded(call.peer)
    payments = await asyncio.to_thread(actions.payments_of, call.peer, case.deal)
    return to_json({**msgspec.to_builtins(case), "payments": payments})


async def mine(call: Call) -> AsyncIterator[JsonValue]:
    """Yield the owner's deals, with ``{all}`` also the earlier ones."""
    await queries.folded(call.peer)
    for case in await asyncio.to_thread(queries.my_cases, call.peer, time.time()):
        if call.options().get("all") or case.section != "past" or case.is_waiting:
            yield to_json(case)


async def thing(call: Call) -> JsonValue:
    """Return the history of what is offered: ``{offer}``."""
    await queries.folded(call.peer)
    offer = await open_offer(call.peer, call.options().get("offer"))
    deals = await asyncio.to_thread(queries.agreed_deals, call.peer, offer.id, offer.author)
    return to_json(await asyncio.to_thread(things.thing_of, offer, deals))


METHODS = {
    "market.accept": answer(accept),
    "market.step": answer(step),
    "market.pay": answer(pay),
    "market.deal": answer(get),
    "market.mine": source(mine),
    "market.thing": answer(thing),
}
