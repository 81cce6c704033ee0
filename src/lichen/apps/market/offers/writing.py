"""Adding, replacing, renewing and withdrawing offers. All is checked before anything is signed.

The details are texts as people type them, by the names in ``DETAILS``.
"""

import datetime as dt
import re
from collections.abc import Callable, Mapping, Sequence
from functools import partial

import msgspec

from lichen.apps.market import amounts
from lichen.apps.market.offers.content import (
    DAY_MS,
    KINDS,
    LINE_CHARACTERS_MAX,
    SIDES,
    TEXT_CHARACTERS_MAX,
    WAYS,
    Content,
    Offer,
    Terms,
    encode_offer,
    encode_state,
)
from lichen.apps.market.offers.reading import open_offer
from lichen.apps.market.offers.wording import day_of
from lichen.feed.message import BlobId, MsgId
from lichen.feed.refs import is_blob_id
from lichen.node.attachments.files import file_info
from lichen.node.errors import ApiError
from lichen.node.peer import Peer
from lichen.node.times import parse_day
from lichen.text.lines import clean_line
from lichen.words import N_, Phrase

DETAILS = (
    "side", "title", "way", "kind", "text", "area", "image", "quantity", "price", "from", "days",
    "replaces",
)  # fmt: skip
DAYS = 30
"""So long an offer is listed unless its author says otherwise."""
DAYS_MAX = 365
"""A forgotten offer leaves the lists within a year."""
LOCK = "market.write"

Details = Mapping[str, str]


class Written(msgspec.Struct, frozen=True):
    """What was published for an offer, or would be in a dry run, where a new one has no id."""

    id: MsgId | None
    contents: list[Content]


async def add(
    peer: Peer, details: Details, language: str, now_ms: float, *, is_dry_run: bool = False
) -> Written:
    """Publish an offer or need, and close the one that it replaces. Raises ApiError."""
    typed = {name: details.get(name, "").strip() for name in DETAILS}
    terms = _terms(peer, typed, language, now_ms)
    contents = [encode_offer(terms, _expiry(terms, typed["days"], now_ms))]
    async with peer.lock(LOCK):
        if typed["replaces"]:
            old = await open_own(peer, typed["replaces"])
            if old.promises:
                raise ApiError("invalid", N_("This is promised, so it cannot be changed."))
            contents.append(closing(old))
        if is_dry_run:
            return Written(None, contents)
        published = await peer.publish(contents)
    if terms.image:
        peer.blobs.share(terms.image)
    return Written(published[0].key, contents)


async def renew(
    peer: Peer, key: object, days: str, now_ms: float, *, is_dry_run: bool = False
) -> Written:
    """List an own offer for some days from now, also if it is over. Raises ApiError."""
    async with peer.lock(LOCK):
        old = await open_own(peer, key)
        expires_ms = max(_expiry(old, days, now_ms), 0 if days else old.expires_ms)
        contents = [encode_state(old.id, "open", expires_ms, old.left)]
        if not is_dry_run:
            await peer.publish(contents)
    return Written(old.id, contents)


async def withdraw(peer: Peer, key: object, *, is_dry_run: bool = False) -> Written:
    """Take an own offer off the lists. Its promises stand. Raises ApiError."""
    async with peer.lock(LOCK):
        old = await open_own(peer, key)
        contents = [closing(old)] if old.state == "open" else []
        if contents and not is_dry_run:
            await peer.publish(contents)
    return Written(old.id, contents)


async def open_own(peer: Peer, key: object) -> Offer:
    """Return an offer of the owner. Raises ApiError."""
    offer = await open_offer(peer, key)
    if offer.author != peer.id:
        raise ApiError("invalid", N_("Only its author can change an offer or need."))
    return offer


def closing(offer: Offer) -> Content:
    """Return the content that closes an offer."""
    return encode_state(offer.id, "closed", offer.expires_ms, offer.left)


def details_of(offer: Offer, language: str, now_ms: float) -> dict[str, str]:
    """Return the details with which an offer is replaced by one of what is left."""
    left_ms = offer.expires_ms - max(now_ms, offer.from_ms or 0)
    # What is lent comes back.
    quantity, price = (offer.quantity, offer.price) if offer.way == "lend" else offer.rest
    return {
        **{name: getattr(offer, name) for name in ("side", "title", "way", "kind", "text", "area")},
        "image": offer.image or "",
        "quantity": f"{amounts.typed(quantity, language)} {offer.counted}".strip()
        if quantity
        else "",
        "price": amounts.typed(price, language, is_price=True) if price else "",
        "from": str(day_of(offer.from_ms)) if offer.from_ms and offer.from_ms > now_ms else "",
        "days": str(max(1, round(left_ms / DAY_MS)) if left_ms > 0 else DAYS),
        "replaces": offer.id,
    }


def one_of(text: str, choices: Sequence[str], default: str) -> str:
    """Return the choice that a text names; the default for no text. Raises ApiError."""
    if text and text.lower() not in choices:
        raise ApiError("usage", N_("Choose one of: {choices}", choices=", ".join(choices)))
    return text.lower() or default


def _terms(peer: Peer, typed: Details, language: str, now_ms: float) -> Terms:
    title, area = (
        _within(clean_line(typed[name], LINE_CHARACTERS_MAX + 1), LINE_CHARACTERS_MAX)
        for name in ("title", "area")
    )
    if not title:
        raise ApiError("usage", N_("Say in one line what you have or need."))
    way = one_of(typed["way"], WAYS, "give")
    quantity = _amount(typed["quantity"], language, amounts.parse_amount)
    price = _amount(typed["price"], language, partial(amounts.parse_price, quantity=quantity))
    if price and price.unit == "one":
        raise ApiError("usage", N_("A price needs a unit, such as 20 EUR or 2 h."))
    return Terms(
        side=one_of(typed["side"], SIDES, "have"),
        title=title,
        way="sell" if price and way == "give" else way,
        kind=one_of(typed["kind"], KINDS, ""),
        text=_within(typed["text"].replace("\r\n", "\n"), TEXT_CHARACTERS_MAX),
        area=area,
        image=_picture(peer, typed["image"]) if typed["image"] else None,
        quantity=quantity,
        price=price,
        from_ms=_start(typed["from"], now_ms) if typed["from"] else None,
        counted=clean_line(amounts.thing_in(typed["quantity"], language), LINE_CHARACTERS_MAX),
    )


def _within(text: str, most: int) -> str:
    if len(text) > most:
        shown = clean_line(text, 30)
        raise ApiError(
            "invalid", N_("“{text}” has more than {most} characters.", text=shown, most=most)
        )
    return text


def _amount(
    text: str, language: str, parse: Callable[[str, str], amounts.Reading]
) -> amounts.Amount | None:
    found = parse(text, language) if text else None
    if found is None or isinstance(found, amounts.Amount):
        return found
    hint = (
        found.reason
        if isinstance(found, amounts.Unreadable)
        else amounts.question_of(found, language)
    )
    raise ApiError("usage", N_("Check the amount “{text}”.", text=clean_line(text, 30)), hint)


def _picture(peer: Peer, link: str) -> BlobId:
    facts = file_info(peer.blobs, link) if is_blob_id(link) else None
    if facts is None or not facts.type.startswith("image/"):
        raise ApiError(
            "usage", N_("This file is not a readable picture."), N_("Use a JPEG, PNG, WebP or GIF.")
        )
    return BlobId(link)


def _start(text: str, now_ms: float) -> int:
    today = day_of(int(now_ms))
    try:
        day = parse_day(text, today)
    except ApiError as fault:
        cause = Phrase("{message} {hint}", {"message": fault.message, "hint": fault.hint})
        raise ApiError("usage", N_("Check the first day."), cause) from fault
    if not 0 <= (day - today).days <= DAYS_MAX:
        raise ApiError(
            "usage", N_("Give a first day within the next year, such as {day}.", day=str(today))
        )
    return int(dt.datetime.combine(day, dt.time.min).timestamp() * 1000)


def _expiry(terms: Terms, days: str, now_ms: float) -> int:
    if days and not (re.fullmatch(r"\d{1,3}", days) and 1 <= int(days) <= DAYS_MAX):
        raise ApiError("usage", N_("Give a number of days from 1 to {most}.", most=DAYS_MAX))
    return max(int(now_ms), terms.from_ms or 0) + int(days or DAYS) * DAY_MS
