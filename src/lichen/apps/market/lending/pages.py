"""The section of a circle's page, its list of offers, one offer, and “Lent and borrowed”."""

import asyncio
import re
from collections.abc import Mapping, Sequence

from lichen.apps.market.accounts import pages as accounts
from lichen.apps.market.app import LOANS_PATH, circle_offers_path, offer_path, parse_key
from lichen.apps.market.bills.cards import waiting_cards
from lichen.apps.market.deals import actions
from lichen.apps.market.deals import queries as deals
from lichen.apps.market.deals.api import AcceptOffer, Case
from lichen.apps.market.drafts import keeping_draft
from lichen.apps.market.lending import form, queries
from lichen.apps.market.lending.queries import Item
from lichen.apps.market.offers import queries as offers
from lichen.apps.market.offers.content import LINE_CHARACTERS_MAX
from lichen.apps.market.offers.scopes import Scope, all_scopes, open_scope, read_scopes, scope_of
from lichen.apps.market.offers.view import CircleOffersView
from lichen.apps.market.offers.wording import describe_offer
from lichen.sdk import BLOCKS, ApiError, Circle, FeedId, JsonValue, Peer, network_of
from lichen.sdk.web import (
    Answer,
    Moved,
    Page,
    Shown,
    Visit,
    Watch,
    digest_of,
    everyday,
    faces_in,
    message_at,
    query_number,
    segment_of,
)

SECTION_ROWS = 3
"""The offers on the page of a circle."""
PAGE_ROWS = 50
PAST_ROWS = 10
"""The finished deals under “Lent and borrowed”."""
CARDS_MAX = 100
"""The newest cards of a chat that are kept up to date."""
_BACK = re.compile(r"/((market|circles)/[\w/-]+)?(#[\w-]+)?", re.ASCII)
"""The pages to which a button may return."""


async def show_circle_part(visit: Visit, circle: Circle | None) -> Shown | None:
    """Show a private circle's requests, loans and newest offers, and then its accounts."""
    peer = visit.peer
    books = await accounts.show_circle_part(visit, circle)
    if circle is None or circle.group is None or visit.is_twin:
        return books
    await deals.folded(peer)
    scopes = await asyncio.to_thread(all_scopes, peer)
    scope = next((each for each in scopes if each.circle.id == circle.id), None)
    if scope is None:
        return books
    cases, items, count = await asyncio.to_thread(_section, peer, scope, visit.now)
    bills = await asyncio.to_thread(waiting_cards, peer, circle.id) if books else []
    data = {
        "top": "market/lending/waiting.html",
        "circle": scope.label,
        "cases": cases,
        "listed": items,
        "count": count,
        "books": books,
        "bills": bills,
        "version": digest_of([cases, items, count, bills]),
    }
    named = [*faces_in([books]), *(each.author for each in bills)] if books else []
    return await _render(
        visit, "circle", data, [*_people(peer, cases, items), *named], scope.circle
    )


def _section(peer: Peer, scope: Scope, now: float) -> tuple[list[Case], list[Item], int]:
    cases = queries.loans_in(peer, scope, now)
    cases = [each for each in cases if each.is_turn or each.section not in {"asked", "past"}]
    shown = {each.deal.terms.offer for each in cases}
    found = offers.circle_offers(peer, scope, now * 1000)
    newest = [each for each in found if each.id not in shown][:SECTION_ROWS]
    return cases, queries.items_of(peer, newest, now, scope), len(found)


async def default_path(visit: Visit, suffix: str = "") -> str:
    """Return the page of a circle that stands for a public one while the network is off."""
    await visit.peer.circles.folded()
    scopes = await asyncio.to_thread(read_scopes, visit.peer)
    return circle_offers_path(scopes[0].circle.id) + suffix if scopes else LOANS_PATH


async def show_all(visit: Visit) -> Answer:
    """Show a page of a circle's offers and needs."""
    peer = visit.peer
    version = await _version(peer)
    scope = await open_scope(peer, message_at(visit, "circle"))
    wanted = offers.Filter(words=visit.query.get("words", "").strip()[:LINE_CHARACTERS_MAX])
    listed = await asyncio.to_thread(offers.circle_offers, peer, scope, visit.now * 1000)
    found = await asyncio.to_thread(lambda: [each for each in listed if wanted.admits(each)])
    start = query_number(visit, "from") or 0
    end = start + PAGE_ROWS
    items = await asyncio.to_thread(queries.items_of, peer, found[start:end], visit.now, scope)
    data = {
        "circle": scope.label,
        "circles": [each.label for each in await asyncio.to_thread(read_scopes, peer)],
        "listed": items,
        "sought": wanted.words,
        "is_front": not (start or wanted.words),
        "more": end if len(found) > end else None,
        "version": version,
    }
    return await _render(visit, "all", data, _people(peer, [], items), scope.circle)


async def show_offer(visit: Visit, key: str, error: ApiError | None = None) -> Answer:
    """Show the newest version of a circle's offer, with the owner's deals about any version."""
    peer = visit.peer
    version = await _version(peer)
    offer = await offers.open_newest(peer, key)
    scope = scope_of(await asyncio.to_thread(read_scopes, peer), offer)
    items = await asyncio.to_thread(queries.items_of, peer, [offer], visit.now)
    loans = await asyncio.to_thread(queries.my_loans, peer, visit.now)
    about = [each for each in loans if each.offer and each.offer.newest == offer.id]
    cases = [each for each in about if each.is_turn or each.section != "past"] or about[:1]
    hidden_key = scope.hidden_version(offer) if scope else None
    hider = scope.hidden[hidden_key] if scope and hidden_key else None
    cause = offers.cause_of(network_of(peer, peer.id), offer)
    data = {
        "circle": scope.label if scope else None,
        "item": items[0],
        "facts": describe_offer(offer, visit.words, visit.now * 1000),
        "cases": cases,
        "hider": hider,
        "hidden_key": hidden_key,
        "cause": cause,
        "is_folded": bool(hider or cause) and "show" not in visit.query,
        "is_blocked": peer.relation(offer.author) == BLOCKS,
        "is_steward": scope is not None and scope.circle.steward == peer.id,
        "version": version,
        "fault": error,
    }
    people = [*_people(peer, cases, items), *filter(None, [hider]), *(cause.named if cause else ())]
    circles = await asyncio.to_thread(queries.circles_of, peer, [offer])
    return await _render(visit, "one", data, people, circles.get(offer.id))


async def show_loans(visit: Visit, error: ApiError | None = None) -> Answer:
    """Show the owner's requests, loans and offers in all circles."""
    peer = visit.peer
    version = await _version(peer)
    cases = await asyncio.to_thread(queries.my_loans, peer, visit.now)
    items = await asyncio.to_thread(queries.own_items, peer, visit.now)
    scopes = await asyncio.to_thread(read_scopes, peer)
    lists = {name: [each for each in cases if each.section == name] for name in deals.LISTS}
    lists["past"] = lists["past"][:PAST_ROWS]
    earlier = await asyncio.to_thread(offers.earlier_offers, peer, visit.now * 1000)
    shown = [*(each.offer for each in cases if each.offer), *(each.offer for each in items)]
    circle_of = await asyncio.to_thread(queries.circles_of, peer, [*shown, *earlier])
    circles = {each.id: each for each in circle_of.values()}
    has_several = len({*circles, *(each.circle.id for each in scopes)}) > 1
    people = _people(peer, cases, items)
    data = {
        "lists": lists,
        "earlier": [Item(each, each.status(visit.now * 1000)) for each in earlier],
        "has_earlier_keys": any(scope.community.own_earlier for scope in scopes),
        "listed": items,
        "circles": [each.label for each in scopes],
        "circle_names": {key: each.name for key, each in circle_of.items() if has_several},
        "circle_ids": {key: each.id for key, each in circle_of.items()},
        "circle_faces": {key: await peer.faces(people, circle=e) for key, e in circles.items()},
        "has_deals": await asyncio.to_thread(deals.has_deals_outside_circles, peer, visit.now),
        "version": version,
        "fault": error,
    }
    return await _render(visit, "loans", data, people, None)


async def ask(visit: Visit) -> Answer:
    """Ask for an offer as it stands. A second tap changes nothing."""
    peer = visit.peer
    offer = await offers.open_offer(peer, message_at(visit, "offer"))
    if offer.group is None:
        return Moved(offer_path(offer.id))
    try:
        await actions.accept(peer, AcceptOffer(offer.id), visit.now)
    except ApiError as error:
        if offer.latest or not await asyncio.to_thread(actions.open_request, peer, offer):
            return await show_offer(visit, offer.id, error)
    return _back(visit, offer_path(offer.id))


async def take_step(visit: Visit) -> Answer:
    """Take the step of the button that was pressed."""
    key = message_at(visit, "deal")
    try:
        await actions.take_step(visit.peer, key, visit.form.get("act", ""), "", visit.now)
    except ApiError as error:
        return await show_loans(visit, error)
    return _back(visit, LOANS_PATH)


async def watch_version(visit: Visit) -> JsonValue:
    """Return a version that changes with any private offer or deal, and with any circle."""
    return {"version": await _version(visit.peer)}


async def watch_cards(visit: Visit) -> JsonValue:
    """Return the status of the offers ``of``, for their cards in a chat."""
    peer = visit.peer
    await deals.folded(peer)
    await peer.circles.folded()
    keys = set(filter(None, map(parse_key, visit.query.get("of", "").split(",")[-CARDS_MAX:])))
    found = await asyncio.to_thread(offers.read_newest, peer, keys)
    items = await asyncio.to_thread(queries.items_of, peer, found.values(), visit.now)
    return {
        segment_of(key): {
            "title": each.heading(visit.words),
            "text": each.line(visit.words),
            "state": each.status,
            "mayChange": True,
        }
        for key, each in zip(found, items, strict=True)
    }


async def _version(peer: Peer) -> str:
    await deals.folded(peer)
    await peer.circles.folded()
    changes = [*map(peer.private.views.changes, (deals.PRIVATE, CircleOffersView.name))]
    return digest_of([changes, peer.circles.version()])


def _back(visit: Visit, default: str) -> Moved:
    back = visit.form.get("back", "")
    return Moved(back if _BACK.fullmatch(back) else default)


def _people(peer: Peer, cases: Sequence[Case], items: Sequence[Item]) -> list[FeedId]:
    return [*(each.deal.other(peer.id) for each in cases), *(each.offer.author for each in items)]


async def _render(
    visit: Visit, name: str, data: Mapping[str, object], people: list[FeedId], circle: Circle | None
) -> Shown:
    faces = await visit.peer.faces(people, circle=circle, is_private=True)
    status = 400 if data.get("fault") else 200
    return Shown(f"market/lending/{name}.html", {**data, "faces": faces}, status)


PAGES = everyday(
    Page("/market/compose", form.compose, "POST"),
    Page("/market/circles/{circle}", show_all, needs_circles="always"),
    Page("/market/circles/{circle}/add", form.show_new),
    Page("/market/circles/{circle}/add", keeping_draft(form.save), "POST"),
    Page("/market/offers/{offer}/ask", ask, "POST"),
    Page(LOANS_PATH, show_loans, needs_circles="always"),
    Page("/market/loans/{deal}", take_step, "POST"),
)
WATCHES = everyday(
    Watch("market.lending.version", watch_version, ignores_chat=True),
    Watch("market.lending.cards", watch_cards, ignores_chat=True),
)
