"""The pages of deals: the request form, one deal, Mine, and the history of a thing."""

import asyncio
from collections.abc import Container, Iterable, Mapping
from functools import partial
from typing import Any

from msgspec.structs import replace

from lichen.apps.market.accounts import queries as accounts
from lichen.apps.market.accounts.wording import ADVICE
from lichen.apps.market.amounts import Amount, format_amount, typed
from lichen.apps.market.app import LOANS_PATH, deal_path, parse_key
from lichen.apps.market.deals import actions, content, queries, things, wording
from lichen.apps.market.deals.api import AcceptOffer, Case
from lichen.apps.market.drafts import draft_of, keeping_draft
from lichen.apps.market.mutes import unheard
from lichen.apps.market.offers.content import Offer
from lichen.apps.market.offers.queries import open_offer
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId, MsgId
from lichen.sdk import ApiError, Opened, Peer, network_of
from lichen.sdk.web import (
    Answer,
    Moved,
    Page,
    Shown,
    Visit,
    Watch,
    chosen_in,
    digest_of,
    everyday,
    query_number,
)

PAGE_DEALS = 30
"""Past deals per page of Mine; open ones are all shown."""
CANDIDATES_MAX = 300
"""The most followed people who are offered as witnesses: twice a large follow list."""


async def show_request(visit: Visit) -> Answer:
    """Show the form that asks for a deal, or the request that was already sent."""
    await queries.folded(visit.peer)
    offer = await open_offer(visit.peer, _key(visit))
    if earlier := await asyncio.to_thread(actions.open_request, visit.peer, offer):
        return Moved(deal_path(earlier.id))
    actions.check_open(visit.peer, offer, visit.now)
    form = {
        name: typed(each, visit.words.language, is_price=name == "price")
        for name, each in zip(("quantity", "price"), offer.rest, strict=True)
        if each
    }
    return await _request_form(visit, offer, draft_of(visit, "request", offer.id).fields or form)


async def send_request(visit: Visit) -> Answer:
    """Ask for a deal; on an error, show the form again with its input."""
    offer, form = await open_offer(visit.peer, _key(visit)), visit.form
    request = AcceptOffer(
        offer=offer.id,
        quantity=form.get("quantity", ""),
        price=form.get("price"),
        due=form.get("due", ""),
        text=form.get("text", ""),
        witnesses=chosen_in(form),
        public=bool(form.get("public")),
        language=visit.words.language,
    )
    try:
        return Moved(deal_path(await actions.accept(visit.peer, request, visit.now)))
    except ApiError as error:
        return await _request_form(visit, offer, form, error)


async def show_deal(visit: Visit, error: ApiError | None = None) -> Answer:
    """Show a deal, and what the owner can do."""
    data = await _deal_data(visit)
    queries.mark_read(visit.peer, data["case"].deal)
    data |= {"version": digest_of(data), "fault": error, "text": visit.form.get("text", "")}
    data["due"] = visit.form.get("due", "")
    people = data["case"].deal.terms.people
    unknown = {*people} - visit.peer.known() if data["case"].is_request else ()
    return await _render(visit, "deal", data, people, unknown)


async def take_step(visit: Visit) -> Answer:
    """Take the step of the button that was pressed, or pay."""
    peer, form, deal = visit.peer, visit.form, await queries.open_deal(visit.peer, _key(visit))
    act = form.get("act", "")
    text = form.get("text", "")
    try:
        if "account" in form:
            # If the price is rounded, the button has said so.
            await actions.pay(peer, deal.id, form["account"], may_round=True)
        else:
            await actions.take_step(peer, deal.id, act, text, visit.now, form.get("due", ""))
    except ApiError as error:
        return await show_deal(visit, error)
    return Moved(deal_path(deal.id))


async def show_mine(visit: Visit) -> Answer:
    """Show requests, promises, loans and a page of earlier deals."""
    cases, start = await _cases(visit), query_number(visit, "from") or 0
    if not visit.has_public_network and all(case.stage for case in cases):
        return Moved(LOANS_PATH)
    lists = {name: [case for case in cases if case.section == name] for name in queries.LISTS}
    end = start + PAGE_DEALS
    more = end if len(lists["past"]) > end else None
    lists = {**({} if start else lists), "past": lists["past"][start:end]}
    people = (feed for some in lists.values() for case in some for feed in case.deal.terms.people)
    data = {"lists": lists, "more": more, "version": digest_of(cases)}
    return await _render(visit, "mine", data, people)


async def show_thing(visit: Visit) -> Answer:
    """Show who has what is offered, how it got there, and the owner's open deals about it."""
    mine, offer = await _cases(visit), await open_offer(visit.peer, _key(visit))
    deals = await asyncio.to_thread(queries.agreed_deals, visit.peer, offer.id, offer.author)
    cases = [case for case in mine if case.deal.terms.offer == offer.id and not case.is_over]
    thing = await asyncio.to_thread(things.thing_of, offer, deals)
    people = [feed for deal in (*deals, *(c.deal for c in cases)) for feed in deal.terms.people]
    data = {"offer": offer, "thing": thing, "cases": cases, "version": digest_of(mine)}
    return await _render(visit, "thing", data, [offer.author, *people])


async def watch_waiting(visit: Visit) -> int:
    """Count the deals that need the owner's attention."""
    return sum(case.is_waiting for case in await _cases(visit, has_done=False))


async def watch_mine(visit: Visit) -> JsonValue:
    """Return the version of the owner's deals."""
    return {"version": digest_of(await _cases(visit))}


async def watch_deal(visit: Visit) -> JsonValue:
    """Return the version of one deal."""
    try:
        return {"version": digest_of(await _deal_data(visit))}
    except ApiError:
        return {"version": ""}


def path_of_message(peer: Peer, opened: Opened) -> str | None:
    """Return the path of the deal that a private message belongs to."""
    act = content.TYPES.get(str(opened.content.get("type")))
    key = opened.stored.key if act == "accept" else opened.content.get("deal")
    deal = queries.read_deal(peer, key) if act else None
    return deal_path(deal.id) if deal else None


def _key(visit: Visit) -> MsgId | None:
    return parse_key(visit.path.get("message") or visit.query.get("of", ""))


async def _cases(visit: Visit, *, has_done: bool = True) -> list[Case]:
    await queries.folded(visit.peer)
    found = await asyncio.to_thread(queries.my_cases, visit.peer, visit.now, has_done=has_done)
    return [case for case in found if not case.is_request]


async def _deal_data(visit: Visit) -> dict[str, Any]:
    peer, case = visit.peer, await queries.open_case(visit.peer, _key(visit), visit.now)
    deal = case.deal
    await accounts.folded(peer)
    payments = await asyncio.to_thread(actions.payments_of, peer, deal)
    possible = await asyncio.to_thread(actions.accounts_for, peer, deal)
    hidden = await asyncio.to_thread(unheard, peer)
    return {
        "case": replace(case, is_new=False),
        "payments": [(each, Amount(each.amount, each.unit)) for each in payments],
        "is_payable": not actions.viable_payments(payments),
        "claim": actions.claim_of(deal, payments, peer.id),
        "accounts": [(account.id, account.name) for account, _price in possible],
        "rounded": {
            account.id: price for account, price in possible if not actions.is_exact(deal, price)
        },
        "hidden": [feed for feed in deal.terms.people if feed in hidden],
    }


async def _request_form(
    visit: Visit, offer: Offer, form: Mapping[str, str], error: ApiError | None = None
) -> Answer:
    network = await asyncio.to_thread(network_of, visit.peer, visit.peer.id)
    known = sorted(network.follows - network.hidden - {offer.author})[:CANDIDATES_MAX]
    faces = await visit.peer.faces(known)
    known.sort(key=lambda feed: (not faces[feed].name, (faces[feed].name or "").casefold()))
    data = {"offer": offer, "form": form, "known": known, "chosen": chosen_in(form), "fault": error}
    return await _render(visit, "request", data, [offer.author, *known])


async def _render(
    visit: Visit,
    name: str,
    data: Mapping[str, object],
    people: Iterable[FeedId],
    unpictured: Container[FeedId] = (),
) -> Answer:
    shared = {
        "faces": await visit.peer.faces(people, unpictured=unpictured, is_private=True),
        "telling": wording,
        "advice": ADVICE,
        "amount_in": Amount,
        "amount": partial(format_amount, words=visit.words),
        "text_max": content.TEXT_CHARACTERS_MAX,
    }
    status = 400 if data.get("fault") else 200
    draft = {"draft_of": partial(draft_of, visit)}
    return Shown(f"market/deals/{name}.html", {**data, **shared}, status, template_only=draft)


PAGES = everyday(
    Page("/market/mine", show_mine),
    Page("/market/deals/new/{message}", show_request),
    Page("/market/deals/new/{message}", keeping_draft(send_request), "POST"),
    Page("/market/deals/{message}", show_deal),
    Page("/market/deals/{message}", keeping_draft(take_step), "POST"),
    Page("/market/things/{message}", show_thing),
)
WATCHES = everyday(
    Watch("market.deals.waiting", watch_waiting),
    Watch("market.deals.mine", watch_mine),
    Watch("market.deals.one", watch_deal),
)
