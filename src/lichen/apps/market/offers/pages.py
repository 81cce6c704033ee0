"""The pages of offers and needs: the list Nearby, the form, and one offer, with their watches.

They are made for public offers. The offer of a private circle, which has a ``circle`` and a
``group``, is listed here too, but ``lending/`` shows its page and form. While the owner has the
public network turned off, Nearby and the empty form lead there as well.

A *watch* is a query that an open page runs again as messages arrive. The page reloads its content
when the watch's ``version`` differs from its own. A *twin* is a page's data as JSON, for scripts;
``template_only`` is kept out of it. ``everyday`` opens a route to paired devices, and
``keeping_draft`` saves a form's input until it is accepted.
"""

import asyncio
import time
from collections.abc import Iterable, Mapping, Sequence
from functools import partial
from urllib.parse import urlencode

import msgspec

from lichen.appkit.member_names import private_faces
from lichen.apps.market import amounts
from lichen.apps.market.drafts import draft_of, keeping_draft, save_draft
from lichen.apps.market.lending import form as circle_form
from lichen.apps.market.lending import pages as lending
from lichen.apps.market.offers import actions, queries
from lichen.apps.market.offers.api import (
    FORM_FIELDS,
    AddOffer,
    OfferChange,
    RenewOffer,
    WithdrawOffer,
)
from lichen.apps.market.offers.content import DAY_MS, KINDS, LINE_CHARACTERS_MAX, Offer
from lichen.apps.market.offers.scopes import open_scope, read_scopes
from lichen.apps.market.offers.wording import KIND_LABELS, WAY_LABELS, day_of, describe_offer
from lichen.apps.market.paths import LOANS_PATH, offer_path, parse_key
from lichen.feed.canonical import JsonValue
from lichen.feed.message import MsgId
from lichen.feed.refs import is_blob_id
from lichen.sdk import BLOCKS, ApiError, network_of, prepare_picture
from lichen.sdk.web import Answer, Moved, Page, Shown, Visit, Watch, digest_of, everyday, segment_of

PAGE_ROWS = 24
"""Offers per page: full rows of two or three."""


async def show_nearby(visit: Visit) -> Answer:
    """Show a page of a list, below reminders of the owner's expiring offers.

    The first page of the unfiltered list also has the matches for the owner's offers and needs.
    """
    # A link with a query, such as that to the owner's own offers, works without the network too.
    if not (visit.has_public_network or visit.query):
        return Moved(await lending.default_path(visit))
    peer = visit.peer
    wanted = _filter_of(visit)
    now_ms = visit.now * 1000
    await queries.folded(peer)
    offers = await asyncio.to_thread(_page_of_offers, visit)
    expiring = await asyncio.to_thread(queries.due_offers, peer, now_ms)
    after = parse_key(visit.query.get("after", ""))
    is_front = wanted == queries.Filter() and after is None
    matches = await asyncio.to_thread(queries.find_matches, peer, now_ms) if is_front else []
    all_offers = [*offers, *expiring, *(match.found for match in matches)]
    search = {name: text for name in ("words", "area", "kind") if (text := getattr(wanted, name))}
    data = {
        "wanted": wanted,
        "narrowed": urlencode(search),
        "query": urlencode({"list": wanted.list, **search}),
        "after": after,
        "offers": offers[:PAGE_ROWS],
        "has_more": len(offers) > PAGE_ROWS,
        "due": expiring,
        "matches": matches,
        "circle_names": await asyncio.to_thread(_circle_names, visit, all_offers),
        "kind_labels": KIND_LABELS,
        "told": await asyncio.to_thread(_describe, visit, all_offers),
        "version": _version(visit, offers),
        "faces": await peer.faces(offer.author for offer in all_offers),
    }
    circle_faces = await _circle_faces(visit, all_offers)
    return Shown("market/offers/nearby.html", data, template_only=circle_faces)


async def show_one(visit: Visit) -> Answer:
    """Show an offer and its matches."""
    peer = visit.peer
    now_ms = visit.now * 1000
    offer = await queries.open_offer(peer, _offer_id(visit))
    if offer.group and not visit.is_twin:
        return await lending.show_offer(visit, offer.id)
    pairs = await asyncio.to_thread(queries.find_matches, peer, now_ms, offer)
    matches = [pair.found for pair in pairs]
    # Why the offer is hidden from lists, such as a mute or block; None if it is not.
    cause = queries.cause_of(network_of(peer, peer.id), offer)
    all_offers = [offer, *matches]
    authors = [listed.author for listed in all_offers]
    named_in_cause = cause.named if cause else ()
    data = {
        "offer": offer,
        "status": offer.status(now_ms),
        "is_own": offer.author == peer.id,
        "is_blocked": peer.relation(offer.author) == BLOCKS,
        "cause": cause,
        "matches": matches,
        "told": await asyncio.to_thread(_describe, visit, all_offers),
        "version": _version(visit, [offer]),
        "faces": await peer.faces([*authors, *named_in_cause]),
    }
    circle_faces = await _circle_faces(visit, all_offers)
    return Shown("market/offers/one.html", data, template_only=circle_faces)


async def show_form(visit: Visit) -> Answer:
    """Show the form, prefilled from the offer being edited or with the last area used."""
    peer = visit.peer
    now_ms = visit.now * 1000
    if "offer" in visit.path:
        old = await actions.open_own(peer, _offer_id(visit))
        typed = _prefill(old, visit.words.language, now_ms)
        if old.circle:
            return circle_form.show(visit, await open_scope(peer, old.circle), typed)
        return _render_form(visit, typed)
    side = visit.query.get("side", "")
    if not visit.has_public_network:
        return Moved(await lending.default_path(visit, f"/add?{urlencode({'side': side})}"))
    await queries.folded(peer)
    newest = await asyncio.to_thread(queries.list_offers, peer, queries.Filter("own"), now_ms, 1)
    # This form is public, so it must not be filled with an area that only a circle was told.
    area = newest[0].area if newest and not newest[0].group else ""
    return _render_form(visit, {"side": side, "area": area, "days": str(actions.DAYS)})


async def save(visit: Visit) -> Answer:
    """Publish the form; on an error, show it again with its input and picture."""
    peer = visit.peer
    typed = dict(visit.form)
    if typed.get("no-image") or not is_blob_id(typed.get("image")):
        typed["image"] = ""
    try:
        if (upload := visit.uploads.get("picture")) is not None:
            picture = await prepare_picture(upload.data)
            # ``actions.add`` shares the picture once the offer is published.
            typed["image"] = await peer.blobs.add(picture, is_shared=False)
        fields = {name: typed.get(name, "") for name in FORM_FIELDS}
        request = msgspec.convert({**fields, "language": visit.words.language}, AddOffer)
        return _redirect(visit, await actions.add(peer, request, visit.now * 1000))
    except ApiError as error:
        return _render_form(visit, typed, error)


async def renew(visit: Visit) -> Answer:
    """Renew an offer of the owner."""
    return _redirect(visit, await actions.renew(visit.peer, RenewOffer(_offer_id(visit))))


async def offer_again(visit: Visit) -> Answer:
    """Publish a copy of a circle's offer by one of the owner's replaced keys.

    The offers of a replaced key are unlisted, and the new key cannot renew them.
    """
    peer = visit.peer
    now_ms = visit.now * 1000
    language = visit.words.language
    # A second tap waits here, and then finds that ``earlier_offers`` omits what was made again.
    async with peer.lock("market.again"):
        old = await queries.open_offer(peer, _offer_id(visit))
        if old.circle and old in await asyncio.to_thread(queries.earlier_offers, peer, now_ms):
            typed = {**_prefill(old, language, now_ms), "replaces": "", "days": ""}
            fields = {**typed, "circle": old.circle, "language": language}
            try:
                await actions.add(peer, msgspec.convert(fields, AddOffer), now_ms)
            except ApiError as error:
                return circle_form.show(visit, await open_scope(peer, old.circle), typed, error)
    return Moved(LOANS_PATH)


async def withdraw(visit: Visit) -> Answer:
    """Close an offer of the owner."""
    return _redirect(visit, await actions.withdraw(visit.peer, WithdrawOffer(_offer_id(visit))))


async def watch_due(visit: Visit) -> JsonValue:
    """Count the owner's offers that need renewing, for the number in the menu.

    It goes by the current time and not by ``visit.now``, because pages stay open long.
    """
    return len(await asyncio.to_thread(queries.due_offers, visit.peer, time.time() * 1000))


async def watch_list(visit: Visit) -> JsonValue:
    """Return the version of a page of a list."""
    return {"version": _version(visit, await asyncio.to_thread(_page_of_offers, visit))}


async def watch_one(visit: Visit) -> JsonValue:
    """Return the version of the offer ``of``."""
    return {"version": _version(visit, await _watched_offers(visit))}


async def watch_lines(visit: Visit) -> JsonValue:
    """Return way, price and status of the offers ``of``, for their cards on other pages.

    ``mayChange`` keeps a card subscribed to this watch after its first result.
    """
    descriptions = await asyncio.to_thread(_describe, visit, await _watched_offers(visit))
    return {
        segment_of(offer_id): {
            "text": " · ".join(filter(None, (facts["way"], facts["price"], facts["status"]))),
            "mayChange": True,
        }
        for offer_id, facts in descriptions.items()
    }


async def _watched_offers(visit: Visit) -> list[Offer]:
    """Return the stored offers among the comma-separated ids in the query's ``of``."""
    offer_ids = set(filter(None, map(parse_key, visit.query.get("of", "").split(",")[:PAGE_ROWS])))
    return list((await asyncio.to_thread(queries.read_offers, visit.peer, offer_ids)).values())


def _filter_of(visit: Visit) -> queries.Filter:
    """Return the filter that the query asks for, ignoring an unknown list or category."""
    names = queries.Filter.__struct_fields__
    typed = queries.Filter(
        *(visit.query.get(name, "").strip()[:LINE_CHARACTERS_MAX] for name in names)
    )
    return msgspec.structs.replace(
        typed,
        list=typed.list if typed.list in queries.LISTS else "all",
        kind=typed.kind if typed.kind in KINDS else "",
    )


def _page_of_offers(visit: Visit) -> list[Offer]:
    """Return a page of offers, and one more if there is a next page. Blocking."""
    after = parse_key(visit.query.get("after", ""))
    return queries.list_offers(
        visit.peer, _filter_of(visit), visit.now * 1000, PAGE_ROWS + 1, after
    )


def _version(visit: Visit, offers: Sequence[Offer]) -> str:
    """Return a hash that changes with the offers, when one expires, and when a picture arrives."""
    picture_sizes = [visit.peer.blobs.size(offer.picture[0]) for offer in offers if offer.picture]
    statuses = [offer.status(visit.now * 1000) for offer in offers]
    return digest_of([offers, statuses, picture_sizes])


async def _circle_faces(visit: Visit, offers: Iterable[Offer]) -> dict[str, object]:
    """Return, for each offer of a circle, the name and picture that its author has there."""
    authors = {offer.id: offer.author for offer in offers if offer.group}
    return {"private_faces": await private_faces(visit.peer, authors)}


def _circle_names(visit: Visit, offers: Iterable[Offer]) -> dict[MsgId, str]:
    circles = map(visit.peer.circles.get, {offer.circle for offer in offers if offer.circle})
    return {circle.id: circle.name for circle in circles if circle}


def _describe(visit: Visit, offers: Iterable[Offer]) -> dict[MsgId, dict[str, str]]:
    return {offer.id: describe_offer(offer, visit.words, visit.now * 1000) for offer in offers}


def _render_form(visit: Visit, typed: Mapping[str, str], error: ApiError | None = None) -> Answer:
    """Show the public form with the fields ``typed``, and why it was refused."""
    data = {
        "typed": {name: typed.get(name, "") for name in FORM_FIELDS},
        "kind_labels": KIND_LABELS,
        "way_labels": WAY_LABELS,
        "days_max": actions.DAYS_MAX,
        "fault": error,
    }
    template_only = {
        # ``read_scopes`` is blocking, so the template calls it: templates run in a thread.
        "scopes": partial(read_scopes, visit.peer),
        "draft_of": partial(draft_of, visit),
    }
    return Shown(
        "market/offers/form.html", data, 400 if error else 200, template_only=template_only
    )


def _prefill(offer: Offer, language: str, now_ms: float) -> dict[str, str]:
    """Return the form fields for replacing an offer with what is left of it."""
    left_ms = offer.expires_ms - max(now_ms, offer.from_ms or 0)
    # A lent thing comes back, so all of it remains on offer.
    quantity, price = (offer.quantity, offer.price) if offer.way == "lend" else offer.rest
    how_many = f"{amounts.typed(quantity, language)} {offer.counted}" if quantity else ""
    return {
        **{name: getattr(offer, name) for name in ("side", "title", "way", "kind", "text", "area")},
        "image": offer.image or "",
        "quantity": how_many.strip(),
        "price": amounts.typed(price, language, is_price=True) if price else "",
        "from": str(day_of(offer.from_ms)) if offer.from_ms and offer.from_ms > now_ms else "",
        "days": str(max(1, round(left_ms / DAY_MS)) if left_ms > 0 else actions.DAYS),
        "replaces": offer.id,
    }


def _offer_id(visit: Visit) -> str:
    return parse_key(visit.path["offer"]) or ""


def _redirect(visit: Visit, change: OfferChange) -> Answer:
    """Lead to the offer, or back to Nearby if the button was on a reminder there."""
    assert change.id, "a page makes no dry run"
    return Moved("/market" if visit.form.get("back") else offer_path(change.id))


PAGES = everyday(
    Page("/market", show_nearby),
    Page("/market/add", show_form),
    Page("/market/add", keeping_draft(save), "POST"),
    Page("/market/draft", save_draft, "POST"),
    Page("/market/offers/{offer}", show_one),
    Page("/market/offers/{offer}/edit", show_form),
    Page("/market/offers/{offer}/renew", renew, "POST"),
    Page("/market/offers/{offer}/again", offer_again, "POST"),
    Page("/market/offers/{offer}/withdraw", withdraw, "POST"),
)
WATCHES = everyday(
    Watch("market.offers.waiting", watch_due),
    Watch("market.offers.list", watch_list),
    Watch("market.offers.one", watch_one),
    Watch("market.offers.lines", watch_lines),
)
