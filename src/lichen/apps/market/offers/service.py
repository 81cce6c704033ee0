"""The methods of offers in the local API. Each takes one object; see docs/market.md."""

import asyncio
import time
from collections.abc import AsyncIterator

from lichen.apps.market.offers import actions
from lichen.apps.market.offers.content import KINDS, Offer
from lichen.apps.market.offers.queries import due_offers, folded, open_offer
from lichen.apps.market.offers.search import LISTS, Filter, find_matches, list_offers
from lichen.feed.canonical import JsonValue
from lichen.node.app import Call, answer, finish, source, to_json
from lichen.node.errors import ApiError
from lichen.words import LANGUAGES, N_

PAGE_MAX = 200
"""Offers of one call."""


async def nearby(call: Call) -> AsyncIterator[JsonValue]:
    """Yield a page of a list: ``{list, kind, area, words, limit, after}``."""
    peer, limit = call.peer, call.options().get("limit")
    wanted = Filter(
        actions.one_of(_text(call, "list"), LISTS, "all"),
        actions.one_of(_text(call, "kind"), KINDS, ""),
        _text(call, "area"),
        _text(call, "words"),
    )
    count = max(0, min(limit, PAGE_MAX)) if isinstance(limit, int) else PAGE_MAX
    await folded(peer)
    after = (await open_offer(peer, key)).id if (key := _text(call, "after")) else None
    for each in await asyncio.to_thread(list_offers, peer, wanted, _now_ms(), count, after):
        yield _told(each)


async def get(call: Call) -> JsonValue:
    """Return an offer with its ``matches``: ``{id}``."""
    offer = await open_offer(call.peer, call.options().get("id"))
    matches = await asyncio.to_thread(find_matches, call.peer, _now_ms(), offer)
    return {**_told(offer), "matches": [_told(each.found) for each in matches]}


async def expiring(call: Call) -> AsyncIterator[JsonValue]:
    """Yield the owner's offers that expire soon or have expired."""
    await folded(call.peer)
    for each in await asyncio.to_thread(due_offers, call.peer, _now_ms()):
        yield _told(each)


async def add(call: Call) -> JsonValue:
    """Publish an offer or need: ``{side, title, …, language, dryRun}``."""
    if call.options().get("recps") is not None:
        raise ApiError("usage", N_("Offers and needs are public; they cannot have recipients."))
    details = {name: _text(call, name) for name in actions.DETAILS}
    language = code if (code := _text(call, "language")) in LANGUAGES else "en"
    work = actions.add(call.peer, details, language, _now_ms(), is_dry_run=_is_dry_run(call))
    return to_json(await finish(work))


async def renew(call: Call) -> JsonValue:
    """List an own offer again or for longer: ``{id, days, dryRun}``."""
    key, days, is_dry_run = _text(call, "id"), _text(call, "days"), _is_dry_run(call)
    return to_json(await actions.renew(call.peer, key, days, _now_ms(), is_dry_run=is_dry_run))


async def withdraw(call: Call) -> JsonValue:
    """Close an own offer: ``{id, dryRun}``."""
    key = _text(call, "id")
    return to_json(await actions.withdraw(call.peer, key, is_dry_run=_is_dry_run(call)))


def _told(offer: Offer) -> dict[str, JsonValue]:
    told = to_json(offer)
    assert isinstance(told, dict), "a struct is an object"
    return {**told, "status": offer.status(_now_ms())}


def _text(call: Call, name: str) -> str:
    given = call.options().get(name)
    if isinstance(given, bool) or not isinstance(given, str | int | None):
        raise ApiError("usage", N_("{name} must be a text.", name=name))
    return "" if given is None else str(given)


def _is_dry_run(call: Call) -> bool:
    return bool(call.options().get("dryRun"))


def _now_ms() -> float:
    return time.time() * 1000


METHODS = {
    "market.nearby": source(nearby, reads="always"),
    "market.offer": answer(get, reads="always"),
    "market.expiring": source(expiring, reads="always"),
    "market.add": answer(add),
    "market.renew": answer(renew),
    "market.withdraw": answer(withdraw),
}
