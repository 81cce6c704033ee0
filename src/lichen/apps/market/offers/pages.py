"""The pages of offers: Nearby, Add and one offer, with their watches."""

import asyncio
import time
from collections.abc import Iterable, Mapping, Sequence
from functools import partial
from urllib.parse import urlencode

import msgspec

from lichen.appkit.member_names import private_faces
from lichen.apps.market import amounts
from lichen.apps.market.app import LOANS_PATH, offer_path, parse_key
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
from lichen.feed.canonical import JsonValue
from lichen.feed.message import MsgId
from lichen.feed.refs import is_blob_id
from lichen.sdk import BLOCKS, ApiError, network_of, prepare_picture
from lichen.sdk.web import Answer, Moved, Page, Shown, Visit, Watch, digest_of, everyday, segment_of

PAGE_ROWS = 24
"""Offers per page: full rows of two or three."""


async def show_nearby(visit: Visit) -> Answer:
    """Show reminders, matches, and a page of a list."""
    if not (visit.has_public_network or visit.query):
        return Moved(await lending.default_path(visit))
    peer = visit.peer
    wanted = _filter(visit)
    now_ms = visit.now * 1000
    await queries.folded(peer)
    found = await asyncio.to_thread(_listed, visit)
    due = await asyncio.to_thread(queries.due_offers, peer, now_ms)
    after = parse_key(visit.query.get("after", ""))
    is_front = wanted == queries.Filter() and after is None
    matches = await asyncio.to_thread(queries.find_matches, peer, now_ms) if is_front else []
    shown = [*found, *due, *(each.found for each in matches)]
    narrowed = {name: text for name in ("words", "area", "kind") if (text := getattr(wanted, name))}
    data = {
        "wanted": wanted,
        "narrowed": urlencode(narrowed),
        "query": urlencode({"list": wanted.list, **narrowed}),
        "after": after,
        "offers": found[:PAGE_ROWS],
        "has_more": len(found) > PAGE_ROWS,
        "due": due,
        "matches": matches,
        "circle_names": await asyncio.to_thread(_circle_names, visit, shown),
        "kind_labels": KIND_LABELS,
        "told": await asyncio.to_thread(_describe, visit, shown),
        "version": _version(visit, found),
        "faces": await peer.faces(each.author for each in shown),
    }
    return Shown("market/offers/nearby.html", data, template_only=await _in_circles(visit, shown))


async def show_one(visit: Visit) -> Answer:
    """Show an offer and its matches."""
    peer = visit.peer
    now_ms = visit.now * 1000
    offer = await queries.open_offer(peer, _key(visit))
    if offer.group and not visit.is_twin:
        return await lending.show_offer(visit, offer.id)
    matches = [
        each.found for each in await asyncio.to_thread(queries.find_matches, peer, now_ms, offer)
    ]
    cause = queries.cause_of(network_of(peer, peer.id), offer)
    shown = [offer, *matches]
    named = cause.named if cause else ()
    data = {
        "offer": offer,
        "status": offer.status(now_ms),
        "is_own": offer.author == peer.id,
        "is_blocked": peer.relation(offer.author) == BLOCKS,
        "cause": cause,
        "matches": matches,
        "told": await asyncio.to_thread(_describe, visit, shown),
        "version": _version(visit, [offer]),
        "faces": await peer.faces([*(each.author for each in shown), *named]),
    }
    return Shown("market/offers/one.html", data, template_only=await _in_circles(visit, shown))


async def show_form(visit: Visit) -> Answer:
    """Show the form, prefilled from the offer being edited or with the last area used."""
    peer = visit.peer
    now_ms = visit.now * 1000
    if "offer" in visit.path:
        old = await actions.open_own(peer, _key(visit))
        typed = _prefill(old, visit.words.language, now_ms)
        if old.circle:
            return circle_form.show(visit, await open_scope(peer, old.circle), typed)
        return _form(visit, typed)
    side = visit.query.get("side", "")
    if not visit.has_public_network:
        return Moved(await lending.default_path(visit, f"/add?{urlencode({'side': side})}"))
    await queries.folded(peer)
    last = await asyncio.to_thread(queries.list_offers, peer, queries.Filter("own"), now_ms, 1)
    area = last[0].area if last and not last[0].group else ""
    return _form(visit, {"side": side, "area": area, "days": str(actions.DAYS)})


async def save(visit: Visit) -> Answer:
    """Publish the form; on an error, show it again with its input and picture."""
    peer = visit.peer
    typed = dict(visit.form)
    if typed.get("no-image") or not is_blob_id(typed.get("image")):
        typed["image"] = ""
    try:
        if (upload := visit.uploads.get("picture")) is not None:
            picture = await prepare_picture(upload.data)
            typed["image"] = await peer.blobs.add(picture, is_shared=False)
        fields = {name: typed.get(name, "") for name in FORM_FIELDS}
        request = msgspec.convert({**fields, "language": visit.words.language}, AddOffer)
        return _redirect(visit, await actions.add(peer, request, visit.now * 1000))
    except ApiError as error:
        return _form(visit, typed, error)


async def renew(visit: Visit) -> Answer:
    """Renew an offer of the owner."""
    return _redirect(visit, await actions.renew(visit.peer, RenewOffer(_key(visit))))


async def offer_again(visit: Visit) -> Answer:
    """Repeat an offer of a key that the owner has replaced. A second tap changes nothing."""
    peer = visit.peer
    now_ms = visit.now * 1000
    language = visit.words.language
    async with peer.lock("market.again"):
        old = await queries.open_offer(peer, _key(visit))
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
    return _redirect(visit, await actions.withdraw(visit.peer, WithdrawOffer(_key(visit))))


async def watch_due(visit: Visit) -> JsonValue:
    """Count the owner's offers that need renewing, by the current time: pages stay open long."""
    return len(await asyncio.to_thread(queries.due_offers, visit.peer, time.time() * 1000))


async def watch_list(visit: Visit) -> JsonValue:
    """Return the version of a page of a list."""
    return {"version": _version(visit, await asyncio.to_thread(_listed, visit))}


async def watch_one(visit: Visit) -> JsonValue:
    """Return the version of the offer ``of``."""
    return {"version": _version(visit, await _watched_offers(visit))}


async def watch_lines(visit: Visit) -> JsonValue:
    """Return way, price and status of the offers ``of``, for their cards on other pages."""
    found = await asyncio.to_thread(_describe, visit, await _watched_offers(visit))
    return {
        segment_of(key): {
            "text": " · ".join(filter(None, (facts["way"], facts["price"], facts["status"]))),
            "mayChange": True,
        }
        for key, facts in found.items()
    }


async def _watched_offers(visit: Visit) -> list[Offer]:
    keys = set(filter(None, map(parse_key, visit.query.get("of", "").split(",")[:PAGE_ROWS])))
    return list((await asyncio.to_thread(queries.read_offers, visit.peer, keys)).values())


def _filter(visit: Visit) -> queries.Filter:
    names = queries.Filter.__struct_fields__
    typed = queries.Filter(
        *(visit.query.get(name, "").strip()[:LINE_CHARACTERS_MAX] for name in names)
    )
    return msgspec.structs.replace(
        typed,
        list=typed.list if typed.list in queries.LISTS else "all",
        kind=typed.kind if typed.kind in KINDS else "",
    )


def _listed(visit: Visit) -> list[Offer]:
    after = parse_key(visit.query.get("after", ""))
    return queries.list_offers(visit.peer, _filter(visit), visit.now * 1000, PAGE_ROWS + 1, after)


def _version(visit: Visit, offers: Sequence[Offer]) -> str:
    pictures = [visit.peer.blobs.size(each.picture[0]) for each in offers if each.picture]
    return digest_of([offers, [each.status(visit.now * 1000) for each in offers], pictures])


async def _in_circles(visit: Visit, offers: Iterable[Offer]) -> dict[str, object]:
    """Return the faces for the offers of private circles."""
    authors = {each.id: each.author for each in offers if each.group}
    return {"private_faces": await private_faces(visit.peer, authors)}


def _circle_names(visit: Visit, offers: Iterable[Offer]) -> dict[MsgId, str]:
    circles = map(visit.peer.circles.get, {each.circle for each in offers if each.circle})
    return {each.id: each.name for each in circles if each}


def _describe(visit: Visit, offers: Iterable[Offer]) -> dict[MsgId, dict[str, str]]:
    return {each.id: describe_offer(each, visit.words, visit.now * 1000) for each in offers}


def _form(visit: Visit, typed: Mapping[str, str], error: ApiError | None = None) -> Answer:
    data = {
        "typed": {name: typed.get(name, "") for name in FORM_FIELDS},
        "kind_labels": KIND_LABELS,
        "way_labels": WAY_LABELS,
        "days_max": actions.DAYS_MAX,
        "fault": error,
    }
    private = {
        "scopes": partial(read_scopes, visit.peer),  # blocks, and templates run in a thread
        "draft_of": partial(draft_of, visit),
    }
    return Shown("market/offers/form.html", data, 400 if error else 200, template_only=private)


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


def _key(visit: Visit) -> str:
    return parse_key(visit.path["offer"]) or ""


def _redirect(visit: Visit, written: OfferChange) -> Answer:
    assert written.id, "a page makes no dry run"
    return Moved("/market" if visit.form.get("back") else offer_path(written.id))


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
