"""The pages for lending and giving within private circles.

They are the market's section of a circle's page, the list of its offers, one offer, and “Lent and
borrowed”, which covers all circles. Each step of a loan takes one tap: ask, agree, finish. The
offers and deals themselves are those of ``offers/`` and ``deals/``.

*The owner* is the person whose key this peer holds. A ``Scope`` is a private circle of theirs, an
``Item`` an offer with its status for them, and a ``Case`` a deal as they see it. A case's
``section`` is its list, such as ``asked`` or ``past``, and ``is_turn`` says that it waits for them.

A *watch* is a query that an open page runs again as messages arrive. The page reloads its content
when the watch's ``version`` differs from its own. A *twin* is a page's data as JSON. ``everyday``
opens a route to paired devices, and ``needs_circles`` shows a progress bar instead of a page while
circles are being indexed.
"""

import asyncio
import re
from collections.abc import Mapping, Sequence

from lichen.apps.market.accounts import pages as accounts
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
from lichen.apps.market.paths import LOANS_PATH, circle_offers_path, offer_path, parse_key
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
"""How many offers the page of a circle shows."""
PAGE_ROWS = 50
PAST_ROWS = 10
"""How many finished deals “Lent and borrowed” shows."""
CARDS_MAX = 100
"""How many of the newest cards of offers in an open chat are kept up to date."""
_BACK_PATH = re.compile(r"/((market|circles)/[\w/-]+)?(#[\w-]+)?", re.ASCII)
"""The paths that a form's field ``back`` may name: Home, and the pages of market and circles."""


async def show_circle_part(visit: Visit, circle: Circle | None) -> Shown | None:
    """Show a private circle's requests, loans and newest offers, and then its accounts.

    Without a private circle of which the owner is a member, and in a twin, there is only the
    section of accounts. That may be None, for nothing to show.
    """
    peer = visit.peer
    accounts_part = await accounts.show_circle_part(visit, circle)
    if circle is None or circle.group is None or visit.is_twin:
        return accounts_part
    await deals.folded(peer)
    scopes = await asyncio.to_thread(all_scopes, peer)
    scope = next((candidate for candidate in scopes if candidate.circle.id == circle.id), None)
    if scope is None:
        return accounts_part
    cases, items, count = await asyncio.to_thread(_read_section, peer, scope, visit.now)
    bills = await asyncio.to_thread(waiting_cards, peer, circle.id) if accounts_part else []
    data = {
        # The circle's page includes this template at its top, for what waits for the owner.
        "top": "market/lending/waiting.html",
        "circle": scope.label,
        "cases": cases,
        "listed": items,
        "count": count,
        "books": accounts_part,
        "bills": bills,
        "version": digest_of([cases, items, count, bills]),
    }
    account_people = (
        [*faces_in([accounts_part]), *(bill.author for bill in bills)] if accounts_part else []
    )
    return await _render(
        visit, "circle", data, [*_people_in(peer, cases, items), *account_people], scope.circle
    )


def _read_section(peer: Peer, scope: Scope, now: float) -> tuple[list[Case], list[Item], int]:
    """Return the deals and offers for a circle's page, and the number of all listed offers.

    The deals are running, or wait for the owner. Their offers get no second row.
    """
    cases = queries.loans_in(peer, scope, now)
    cases = [case for case in cases if case.is_turn or case.section not in {"asked", "past"}]
    offer_ids_of_cases = {case.deal.terms.offer for case in cases}
    listed = offers.circle_offers(peer, scope, now * 1000)
    newest = [offer for offer in listed if offer.id not in offer_ids_of_cases][:SECTION_ROWS]
    return cases, queries.items_of(peer, newest, now, scope), len(listed)


async def default_path(visit: Visit, suffix: str = "") -> str:
    """Return where a public page of the market leads while the public network is off.

    That is the list of the owner's oldest private circle, plus ``suffix``; or “Lent and borrowed”
    if they have none.
    """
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
    matching = await asyncio.to_thread(lambda: [offer for offer in listed if wanted.admits(offer)])
    start = query_number(visit, "from") or 0
    end = start + PAGE_ROWS
    items = await asyncio.to_thread(queries.items_of, peer, matching[start:end], visit.now, scope)
    data = {
        "circle": scope.label,
        "circles": [home.label for home in await asyncio.to_thread(read_scopes, peer)],
        "listed": items,
        "sought": wanted.words,
        "is_front": not (start or wanted.words),
        "more": end if len(matching) > end else None,
        "version": version,
    }
    return await _render(visit, "all", data, _people_in(peer, [], items), scope.circle)


async def show_offer(visit: Visit, key: str, error: ApiError | None = None) -> Answer:
    """Show the newest version of a circle's offer, with the owner's deals about any version.

    ``error`` says why asking for it was refused. An offer that the steward or the owner hides is
    folded away until the query has ``show``.
    """
    peer = visit.peer
    version = await _version(peer)
    offer = await offers.open_newest(peer, key)
    scope = scope_of(await asyncio.to_thread(read_scopes, peer), offer)
    items = await asyncio.to_thread(queries.items_of, peer, [offer], visit.now)
    loans = await asyncio.to_thread(queries.my_loans, peer, visit.now)
    own_cases = [case for case in loans if case.offer and case.offer.newest == offer.id]
    open_cases = [case for case in own_cases if case.is_turn or case.section != "past"]
    cases = open_cases or own_cases[:1]  # if all are over, show how one of them has ended
    hidden_key = scope.hidden_version(offer) if scope else None
    hider = scope.hidden[hidden_key] if scope and hidden_key else None
    cause = offers.cause_of(network_of(peer, peer.id), offer)  # the owner's own block or mute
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
    people = [
        *_people_in(peer, cases, items),
        *filter(None, [hider]),
        *(cause.named if cause else ()),
    ]
    circles = await asyncio.to_thread(queries.circles_of, peer, [offer])
    return await _render(visit, "one", data, people, circles.get(offer.id))


async def show_loans(visit: Visit, error: ApiError | None = None) -> Answer:
    """Show the owner's requests, loans and offers in all circles."""
    peer = visit.peer
    version = await _version(peer)
    cases = await asyncio.to_thread(queries.my_loans, peer, visit.now)
    items = await asyncio.to_thread(queries.own_items, peer, visit.now)
    scopes = await asyncio.to_thread(read_scopes, peer)
    lists = {name: [case for case in cases if case.section == name] for name in deals.LISTS}
    lists["past"] = lists["past"][:PAST_ROWS]
    # The offers of the owner's replaced keys, which can be listed again.
    earlier = await asyncio.to_thread(offers.earlier_offers, peer, visit.now * 1000)
    row_offers = [*(case.offer for case in cases if case.offer), *(item.offer for item in items)]
    circle_by_offer = await asyncio.to_thread(queries.circles_of, peer, [*row_offers, *earlier])
    circles = {circle.id: circle for circle in circle_by_offer.values()}
    has_several_circles = len({*circles, *(scope.circle.id for scope in scopes)}) > 1
    people = _people_in(peer, cases, items)
    data = {
        "lists": lists,
        "earlier": [Item(offer, offer.status(visit.now * 1000)) for offer in earlier],
        "has_earlier_keys": any(scope.community.own_earlier for scope in scopes),
        "listed": items,
        "circles": [scope.label for scope in scopes],
        "circle_names": {
            offer_id: circle.name
            for offer_id, circle in circle_by_offer.items()
            if has_several_circles
        },
        "circle_ids": {offer_id: circle.id for offer_id, circle in circle_by_offer.items()},
        # Each row shows a person with the name and picture that they have in its circle.
        "circle_faces": {
            circle_id: await peer.faces(people, circle=circle)
            for circle_id, circle in circles.items()
        },
        "has_deals": await asyncio.to_thread(deals.has_deals_outside_circles, peer, visit.now),
        "version": version,
        "fault": error,
    }
    return await _render(visit, "loans", data, people, circle=None)


async def ask(visit: Visit) -> Answer:
    """Ask for a circle's offer as it stands. A public one only leads to its page."""
    peer = visit.peer
    offer = await offers.open_offer(peer, message_at(visit, "offer"))
    if offer.group is None:
        return Moved(offer_path(offer.id))
    try:
        await actions.accept(peer, AcceptOffer(offer.id), visit.now)
    except ApiError as error:
        # A second tap is refused because the request exists, which is no error to show. But if the
        # offer has been edited since, that request is for an outdated version.
        if offer.latest or not await asyncio.to_thread(actions.open_request, peer, offer):
            return await show_offer(visit, offer.id, error)
    return _redirect_back(visit, offer_path(offer.id))


async def take_step(visit: Visit) -> Answer:
    """Take the step of the button that was pressed."""
    deal_id = message_at(visit, "deal")
    try:
        await actions.take_step(visit.peer, deal_id, visit.form.get("act", ""), "", visit.now)
    except ApiError as error:
        return await show_loans(visit, error)
    return _redirect_back(visit, LOANS_PATH)


async def watch_version(visit: Visit) -> JsonValue:
    """Return a version that changes with any private offer or deal, and with any circle."""
    return {"version": await _version(visit.peer)}


async def watch_cards(visit: Visit) -> JsonValue:
    """Return the status of the offers ``of``, for their cards in a chat.

    A card shows the newest version of its offer. ``mayChange`` keeps it subscribed to this watch.
    """
    peer = visit.peer
    await deals.folded(peer)
    await peer.circles.folded()
    offer_ids = set(filter(None, map(parse_key, visit.query.get("of", "").split(",")[-CARDS_MAX:])))
    newest = await asyncio.to_thread(offers.read_newest, peer, offer_ids)
    items = await asyncio.to_thread(queries.items_of, peer, newest.values(), visit.now)
    return {
        segment_of(offer_id): {
            "title": item.heading(visit.words),
            "text": item.line(visit.words),
            "state": item.status,
            "mayChange": True,
        }
        for offer_id, item in zip(newest, items, strict=True)
    }


async def _version(peer: Peer) -> str:
    """Wait for the views to catch up, and return the version for ``watch_version``."""
    await deals.folded(peer)
    await peer.circles.folded()
    changes = [*map(peer.private.views.changes, (deals.PRIVATE, CircleOffersView.name))]
    return digest_of([changes, peer.circles.version()])


def _redirect_back(visit: Visit, default: str) -> Moved:
    back = visit.form.get("back", "")
    return Moved(back if _BACK_PATH.fullmatch(back) else default)


def _people_in(peer: Peer, cases: Sequence[Case], items: Sequence[Item]) -> list[FeedId]:
    """Return whose names the rows need: the other party of each deal, and each offer's author."""
    return [*(case.deal.other(peer.id) for case in cases), *(item.offer.author for item in items)]


async def _render(
    visit: Visit, name: str, data: Mapping[str, object], people: list[FeedId], circle: Circle | None
) -> Shown:
    """Show the template ``name``, with the names and pictures that ``people`` have in ``circle``.

    ``data["fault"]`` is the error of a refused form.
    """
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
