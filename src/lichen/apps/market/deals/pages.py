"""The pages of deals: the request form, one deal, “My deals”, and the history of a thing.

A deal begins as a request to the author of an offer or need. A ``Case`` is a deal as the owner of
this peer sees it. One within a private circle has a ``stage``, and ``lending/pages.py`` has shorter
pages for it. ``actions.py`` checks and publishes what the forms send.

A *watch* is a query that an open page runs again as messages arrive. The page reloads its content
when the watch's ``version`` differs from its own, so both must hash the same data. ``everyday``
opens a route to paired devices, and ``keeping_draft`` saves a form's input until it is accepted.
"""

import asyncio
from collections.abc import Container, Iterable, Mapping
from functools import partial
from typing import Any

from msgspec.structs import replace

from lichen.apps.market.accounts import queries as accounts
from lichen.apps.market.accounts.wording import ADVICE
from lichen.apps.market.amounts import Amount, format_amount, typed
from lichen.apps.market.deals import actions, content, queries, things, wording
from lichen.apps.market.deals.api import AcceptOffer, Case
from lichen.apps.market.drafts import draft_of, keeping_draft
from lichen.apps.market.mutes import ignored_requesters
from lichen.apps.market.offers.content import Offer
from lichen.apps.market.offers.queries import open_offer
from lichen.apps.market.paths import LOANS_PATH, deal_path, parse_key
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
"""Past deals per page of “My deals”. Open ones are all on its first page."""
CANDIDATES_MAX = 300
"""The most followed people who are offered as witnesses: twice a large follow list."""


async def show_request(visit: Visit) -> Answer:
    """Show the form that asks for a deal, or the request that was already sent."""
    await queries.folded(visit.peer)
    offer = await open_offer(visit.peer, _message_id(visit))
    if earlier := await asyncio.to_thread(actions.open_request, visit.peer, offer):
        return Moved(deal_path(earlier.id))
    actions.check_open(visit.peer, offer, visit.now)
    defaults = {
        name: typed(amount, visit.words.language, is_price=name == "price")
        for name, amount in zip(("quantity", "price"), offer.rest, strict=True)
        if amount
    }
    draft = draft_of(visit, "request", offer.id)
    return await _request_form(visit, offer, draft.fields or defaults)


async def send_request(visit: Visit) -> Answer:
    """Ask for a deal; on an error, show the form again with its input."""
    offer = await open_offer(visit.peer, _message_id(visit))
    form = visit.form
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
    """Show a deal and mark it as read. After an ``error``, its forms keep their input."""
    data = await _deal_data(visit)
    queries.mark_read(visit.peer, data["case"].deal)
    data |= {"version": digest_of(data), "fault": error, "text": visit.form.get("text", "")}
    data["due"] = visit.form.get("due", "")
    people = data["case"].deal.terms.people
    # A stranger's request must not make this peer fetch or show their picture.
    unknown = {*people} - visit.peer.known() if data["case"].is_request else ()
    return await _render(visit, "deal", data, people, unpictured=unknown)


async def take_step(visit: Visit) -> Answer:
    """Take the step of the button that was pressed, or pay."""
    peer = visit.peer
    form = visit.form
    deal = await queries.open_deal(peer, _message_id(visit))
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
    cases = await _listed_cases(visit)
    start = query_number(visit, "from") or 0
    # With the public network off and no deal outside a circle, “Lent and borrowed” is shown.
    if not visit.has_public_network and all(case.stage for case in cases):
        return Moved(LOANS_PATH)
    sections = {name: [case for case in cases if case.section == name] for name in queries.LISTS}
    end = start + PAGE_DEALS
    next_start = end if len(sections["past"]) > end else None
    past = {"past": sections["past"][start:end]}
    lists = past if start else {**sections, **past}
    listed = (case for section in lists.values() for case in section)
    people = (feed for case in listed for feed in case.deal.terms.people)
    data = {"lists": lists, "more": next_start, "version": digest_of(cases)}
    return await _render(visit, "mine", data, people)


async def show_thing(visit: Visit) -> Answer:
    """Show who has what is offered, how it got there, and the owner's open deals about it."""
    own_cases = await _listed_cases(visit)
    offer = await open_offer(visit.peer, _message_id(visit))
    deals = await asyncio.to_thread(queries.agreed_deals, visit.peer, offer.id, offer.author)
    cases = [case for case in own_cases if case.deal.terms.offer == offer.id and not case.is_over]
    thing = await asyncio.to_thread(things.thing_of, offer, deals)
    all_deals = (*deals, *(case.deal for case in cases))
    people = [feed for deal in all_deals for feed in deal.terms.people]
    # The page uses ``watch_mine``, so its version covers all of the owner's deals.
    data = {"offer": offer, "thing": thing, "cases": cases, "version": digest_of(own_cases)}
    return await _render(visit, "thing", data, [offer.author, *people])


async def watch_waiting(visit: Visit) -> int:
    """Count the deals that need the owner's attention, for the number in the menu."""
    return sum(case.is_waiting for case in await _listed_cases(visit, has_done=False))


async def watch_mine(visit: Visit) -> JsonValue:
    """Return the version of the owner's deals."""
    return {"version": digest_of(await _listed_cases(visit))}


async def watch_deal(visit: Visit) -> JsonValue:
    """Return the version of the deal ``of``; an empty one if the deal cannot be read."""
    try:
        return {"version": digest_of(await _deal_data(visit))}
    except ApiError:
        return {"version": ""}


def path_of_message(peer: Peer, opened: Opened) -> str | None:
    """Return the path of the deal that a private message belongs to, or None if there is none."""
    act = content.TYPES.get(str(opened.content.get("type")))
    deal_id = opened.stored.key if act == "accept" else opened.content.get("deal")
    deal = queries.read_deal(peer, deal_id) if act else None
    return deal_path(deal.id) if deal else None


def _message_id(visit: Visit) -> MsgId | None:
    """Return the id in a page's path or in a watch's query ``of``; None if it is malformed."""
    return parse_key(visit.path.get("message") or visit.query.get("of", ""))


async def _listed_cases(visit: Visit, *, has_done: bool = True) -> list[Case]:
    """Return the owner's deals, without strangers' requests, which Activity lists instead.

    Unless ``has_done``, completed deals are left out too.
    """
    await queries.folded(visit.peer)
    cases = await asyncio.to_thread(queries.my_cases, visit.peer, visit.now, has_done=has_done)
    return [case for case in cases if not case.is_request]


async def _deal_data(visit: Visit) -> dict[str, Any]:
    """Return the data of a deal's page, of which its version is the hash. Raises ApiError."""
    peer = visit.peer
    case = await queries.open_case(peer, _message_id(visit), visit.now)
    deal = case.deal
    await accounts.folded(peer)
    payments = await asyncio.to_thread(actions.payments_of, peer, deal)
    possible = await asyncio.to_thread(actions.accounts_for, peer, deal)
    hidden = await asyncio.to_thread(ignored_requesters, peer)
    return {
        # Showing the page marks the deal as read, which must not change its version.
        "case": replace(case, is_new=False),
        "payments": [(payment, Amount(payment.amount, payment.unit)) for payment in payments],
        "is_payable": not actions.viable_payments(payments),
        # The other party's entry of the price, if it waits for the owner to confirm it.
        "claim": actions.claim_of(deal, payments, peer.id),
        "accounts": [(account.id, account.name) for account, _price in possible],
        "rounded": {
            account.id: price for account, price in possible if not actions.is_exact(deal, price)
        },
        # The notes of these people, who are blocked or are hidden strangers, are not shown.
        "hidden": [feed for feed in deal.terms.people if feed in hidden],
    }


async def _request_form(
    visit: Visit, offer: Offer, form: Mapping[str, str], error: ApiError | None = None
) -> Answer:
    """Show the request form, which offers followed people as witnesses, sorted by name."""
    network = await asyncio.to_thread(network_of, visit.peer, visit.peer.id)
    candidates = sorted(network.follows - network.hidden - {offer.author})[:CANDIDATES_MAX]
    faces = await visit.peer.faces(candidates)
    candidates.sort(key=lambda feed: (not faces[feed].name, (faces[feed].name or "").casefold()))
    data = {
        "offer": offer,
        "form": form,
        "known": candidates,
        "chosen": chosen_in(form),
        "fault": error,
    }
    return await _render(visit, "request", data, [offer.author, *candidates])


async def _render(
    visit: Visit,
    name: str,
    data: Mapping[str, object],
    people: Iterable[FeedId],
    unpictured: Container[FeedId] = (),
) -> Answer:
    """Show the template ``name`` with the names and pictures of ``people``.

    The pictures of ``unpictured`` are left out. ``data["fault"]`` is the error of a refused form.
    """
    common_data = {
        "faces": await visit.peer.faces(people, unpictured=unpictured, is_private=True),
        "telling": wording,
        "advice": ADVICE,
        "amount_in": Amount,
        "amount": partial(format_amount, words=visit.words),
        "text_max": content.TEXT_CHARACTERS_MAX,
    }
    status = 400 if data.get("fault") else 200
    draft = {"draft_of": partial(draft_of, visit)}
    return Shown(f"market/deals/{name}.html", {**data, **common_data}, status, template_only=draft)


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
