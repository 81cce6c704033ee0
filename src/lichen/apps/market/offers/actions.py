"""The owner's actions on offers. Everything is checked before anything is signed."""

import datetime as dt
import re
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial

from lichen.apps.market import amounts
from lichen.apps.market.amounts import Unreadable
from lichen.apps.market.offers import content
from lichen.apps.market.offers.api import AddOffer, OfferChange, RenewOffer, WithdrawOffer
from lichen.apps.market.offers.content import Content, Offer, OfferTerms
from lichen.apps.market.offers.queries import open_newest
from lichen.apps.market.offers.scopes import open_scope
from lichen.apps.market.offers.wording import GONE, HIDDEN, announcement, day_of
from lichen.feed.statements import addressed
from lichen.sdk import ApiError, Peer, file_info, parse_day
from lichen.text.lines import clean_line
from lichen.words import N_, Phrase, seconds_at, words_for

DAYS = 30
"""How long an offer is listed by default."""
DAYS_MAX = 365
"""A forgotten offer leaves the lists within a year."""
LOCK = "market.write"


async def add(peer: Peer, request: AddOffer, now_ms: float) -> OfferChange:
    """Publish an offer or need, and close the one that it replaces. Raises ApiError."""
    async with peer.lock(LOCK):
        replaces = request.replaces.strip()
        old = await open_own(peer, replaces) if replaces else None
        if old and old.promises:
            raise ApiError("invalid", N_("This is promised, so it cannot be changed."))
        named = old.circle if old and request.circle is None else request.circle
        scope = None if named is None else await open_scope(peer, named)
        circle = scope.circle if scope else None
        is_private = circle is not None
        terms = _terms(peer, request, now_ms, is_private=is_private)
        expires_ms = _expiry(terms, request.days.strip(), now_ms, is_private=is_private)
        offer = content.encode_offer(terms, expires_ms)
        if old and scope and scope.has(old):
            if scope.hidden_version(old):
                raise ApiError("refused", HIDDEN)
            offer["first"] = old.first or old.id
        if circle:
            offer = addressed({**offer, "circle": circle.id}, circle.readers)
        contents = [offer, _encode_closed(old)] if old else [offer]
        if request.dry_run:
            return OfferChange(None, contents)
        key = (await peer.publish(contents))[0].key
    if terms.picture:
        peer.blobs.share(terms.picture[0])
    if circle and "first" not in offer:
        # The post needs the offer's id, so it cannot be part of the same transaction. If it fails,
        # an error would make the author offer the thing twice.
        text = words_for(request.language).translate(announcement(terms))
        post = addressed({"type": "post", "text": text, "card": key}, circle.readers)
        with suppress(ApiError):
            await peer.publish([post])
            contents.append(post)
    return OfferChange(key, contents)


async def renew(peer: Peer, request: RenewOffer) -> OfferChange:
    """List an offer for some days from now, even if it is closed or expired. Raises ApiError."""
    async with peer.lock(LOCK):
        old = await open_own(peer, request.id)
        if old.circle:
            await open_scope(peer, old.circle)
        expires_ms = _expiry(old, request.days, time.time() * 1000, is_private=bool(old.group))
        expires_ms = max(expires_ms, 0 if request.days else old.expires_ms)
        contents = [old.addressed(content.encode_state(old.id, "open", expires_ms, old.left))]
        if not request.dry_run:
            await peer.publish(contents)
    return OfferChange(old.id, contents)


async def withdraw(peer: Peer, request: WithdrawOffer) -> OfferChange:
    """Close an offer of the owner; its promises remain. Raises ApiError."""
    async with peer.lock(LOCK):
        old = await open_own(peer, request.id)
        contents = [_encode_closed(old)] if old.state == "open" else []
        if contents and not request.dry_run:
            await peer.publish(contents)
    return OfferChange(old.id, contents)


async def open_own(peer: Peer, key: object) -> Offer:
    """Return the newest version of an offer of the owner. Raises ApiError."""
    offer = await open_newest(peer, key)
    if offer.author != peer.id:
        raise ApiError("invalid", N_("Only its author can change an offer or need."))
    if offer.is_deleted:
        raise ApiError("refused", GONE)
    return offer


def _encode_closed(offer: Offer) -> Content:
    return offer.addressed(content.encode_state(offer.id, "closed", offer.expires_ms, offer.left))


def one_of(text: str, choices: Sequence[str], default: str) -> str:
    """Return the choice that a text names, or the default if it is empty. Raises ApiError."""
    if text and text.lower() not in choices:
        raise ApiError("usage", N_("Choose one of: {choices}", choices=", ".join(choices)))
    return text.lower() or default


def _terms(peer: Peer, request: AddOffer, now_ms: float, *, is_private: bool) -> OfferTerms:
    title, area = (
        _within(
            clean_line(text.strip(), content.LINE_CHARACTERS_MAX + 1), content.LINE_CHARACTERS_MAX
        )
        for text in (request.title, request.area)
    )
    if not content.is_title(title):
        raise ApiError("usage", N_("Say in one line what you have or need."))
    way = one_of(request.way.strip(), content.WAYS, "give")
    language = request.language
    quantity_text = str(request.quantity).strip()
    price_text = str(request.price).strip()
    quantity = _amount(quantity_text, language, amounts.parse_amount)
    price = _amount(price_text, language, partial(amounts.parse_price, quantity=quantity))
    if price and price.unit == "one":
        raise ApiError("usage", N_("A price needs a unit, such as 20 EUR or 2 h."))
    image = request.image.strip()
    first_day = request.first_day.strip()
    return OfferTerms(
        side=one_of(request.side.strip(), content.SIDES, "have"),
        title=title,
        way="sell" if price and way == "give" else way,
        kind=one_of(request.kind.strip(), content.KINDS, ""),
        text=_within(request.text.strip().replace("\r\n", "\n"), content.TEXT_CHARACTERS_MAX),
        area=area,
        image=_picture(peer, image, is_private=is_private) if image else None,
        quantity=quantity,
        price=price,
        from_ms=_start(first_day, now_ms) if first_day else None,
        counted=clean_line(amounts.thing_in(quantity_text, language), content.LINE_CHARACTERS_MAX),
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
    hint = found.reason if isinstance(found, Unreadable) else amounts.question_of(found, language)
    raise ApiError("usage", N_("Check the amount “{text}”.", text=clean_line(text, 30)), hint)


def _picture(peer: Peer, link: str, *, is_private: bool) -> str:
    """Return the link of a stored picture that is fit for an offer's readers. Raises ApiError."""
    picture = content.parse_picture(link)
    is_fit = content.is_picture_link(link, is_private=is_private)
    if picture and is_private and not is_fit:
        raise ApiError("usage", N_("A picture for a circle must be encrypted."))
    facts = file_info(peer.blobs, *picture) if picture and is_fit else None
    if facts is None or not facts.type.startswith("image/"):
        raise ApiError(
            "usage", N_("This file is not a readable picture."), N_("Use a JPEG, PNG, WebP or GIF.")
        )
    return link


def _start(text: str, now_ms: float) -> int:
    today = day_of(now_ms)
    try:
        day = parse_day(text, today)
    except ApiError as error:
        cause = Phrase("{message} {hint}", {"message": error.message, "hint": error.hint})
        raise ApiError("usage", N_("Check the first day."), cause) from error
    if not 0 <= (day - today).days <= DAYS_MAX:
        raise ApiError(
            "usage", N_("Give a first day within the next year, such as {day}.", day=str(today))
        )
    return int(seconds_at(dt.datetime.combine(day, dt.time.min)) * 1000)


def _expiry(terms: OfferTerms, days: str, now_ms: float, *, is_private: bool) -> int:
    if days and not (re.fullmatch(r"\d{1,3}", days) and 1 <= int(days) <= DAYS_MAX):
        raise ApiError("usage", N_("Give a number of days from 1 to {most}.", most=DAYS_MAX))
    usual = DAYS_MAX if is_private and terms.comes_back else DAYS
    return max(int(now_ms), terms.from_ms or 0) + int(days or usual) * content.DAY_MS
