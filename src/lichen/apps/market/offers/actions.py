"""What the owner of this peer does with their offers and needs: add, edit, renew and withdraw.

The pages and the API methods call these actions. Everything is checked before anything is signed. A
dry run returns the contents that would be published.

An offer's terms never change, because deals refer to them. Editing therefore publishes a new offer
and closes the old one, and renewing or withdrawing publishes only a new state. ``promises`` are the
marks which say that a deal has used the offer up.

An offer is public, or encrypted to a private circle, which a ``Scope`` stands for. There a post
follows that shows the offer as a *card* in the chat. An edited version gets no post of its own. It
names the ``first`` version, whose card then shows it.
"""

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
"""The actions on deals hold the same lock, so an offer is not edited while it is being promised."""


async def add(peer: Peer, request: AddOffer, now_ms: float) -> OfferChange:
    """Publish an offer or need, and close the one that it replaces. Raises ApiError."""
    async with peer.lock(LOCK):
        replaces = request.replaces.strip()
        old = await open_own(peer, replaces) if replaces else None
        if old and old.promises:
            raise ApiError("invalid", N_("This is promised, so it cannot be changed."))
        # An edited offer stays in its circle unless the request names another.
        circle_id_or_name = old.circle if old and request.circle is None else request.circle
        scope = None if circle_id_or_name is None else await open_scope(peer, circle_id_or_name)
        circle = scope.circle if scope else None
        is_private = circle is not None
        terms = _parse_terms(peer, request, now_ms, is_private=is_private)
        expires_ms = _expiry_ms(terms, request.days.strip(), now_ms, is_private=is_private)
        offer = content.encode_offer(terms, expires_ms)
        if old and scope and scope.has(old):
            # An offer that the steward has hidden cannot be listed again by editing it.
            if scope.hidden_version(old):
                raise ApiError("refused", HIDDEN)
            offer["first"] = old.first or old.id
        if circle:
            offer = addressed({**offer, "circle": circle.id}, circle.readers)
        contents = [offer, _encode_closed(old)] if old else [offer]
        if request.dry_run:
            return OfferChange(None, contents)
        offer_id = (await peer.publish(contents))[0].key
    # An uploaded picture is announced to other peers only once its offer is published.
    if terms.picture:
        peer.blobs.share(terms.picture[0])
    if circle and "first" not in offer:
        # The post needs the offer's id, so it cannot be part of the same transaction. If it fails,
        # an error would make the author offer the thing twice.
        text = words_for(request.language).translate(announcement(terms))
        post = addressed({"type": "post", "text": text, "card": offer_id}, circle.readers)
        with suppress(ApiError):
            await peer.publish([post])
            contents.append(post)
    return OfferChange(offer_id, contents)


async def renew(peer: Peer, request: RenewOffer) -> OfferChange:
    """List an offer for some days from now, even if it is closed or expired. Raises ApiError."""
    async with peer.lock(LOCK):
        old = await open_own(peer, request.id)
        if old.circle:
            await open_scope(peer, old.circle)  # raises unless the owner is still a member
        now_ms = time.time() * 1000
        expires_ms = _expiry_ms(old, request.days, now_ms, is_private=bool(old.group))
        if not request.days:  # the default must not shorten an offer
            expires_ms = max(expires_ms, old.expires_ms)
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


async def open_own(peer: Peer, offer_id: object) -> Offer:
    """Return the newest version of an offer of the owner. Raises ApiError."""
    offer = await open_newest(peer, offer_id)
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


def _parse_terms(peer: Peer, request: AddOffer, now_ms: float, *, is_private: bool) -> OfferTerms:
    """Return the terms that a request's typed texts stand for. Raises ApiError."""
    title = _check_line(request.title)
    area = _check_line(request.area)
    if not content.is_title(title):
        raise ApiError("usage", N_("Say in one line what you have or need."))
    way = one_of(request.way.strip(), content.WAYS, "give")
    language = request.language
    quantity_text = str(request.quantity).strip()
    price_text = str(request.price).strip()
    quantity = _parse_amount(quantity_text, language, amounts.parse_amount)
    price = _parse_amount(price_text, language, partial(amounts.parse_price, quantity=quantity))
    # A bare number is parsed with the unit "one".
    if price and price.unit == "one":
        raise ApiError("usage", N_("A price needs a unit, such as 20 EUR or 2 h."))
    image = request.image.strip()
    first_day = request.first_day.strip()
    return OfferTerms(
        side=one_of(request.side.strip(), content.SIDES, "have"),
        title=title,
        way="sell" if price and way == "give" else way,
        kind=one_of(request.kind.strip(), content.KINDS, ""),
        text=_check_length(request.text.strip().replace("\r\n", "\n"), content.TEXT_CHARACTERS_MAX),
        area=area,
        image=_check_picture(peer, image, is_private=is_private) if image else None,
        quantity=quantity,
        price=price,
        from_ms=_parse_first_day_ms(first_day, now_ms) if first_day else None,
        counted=clean_line(amounts.thing_in(quantity_text, language), content.LINE_CHARACTERS_MAX),
    )


def _check_line(text: str) -> str:
    """Return a title or area as one line. Raises ApiError if it is too long."""
    most = content.LINE_CHARACTERS_MAX
    # ``clean_line`` shortens silently. With one character to spare, a long text stays too long.
    return _check_length(clean_line(text.strip(), most + 1), most)


def _check_length(text: str, most: int) -> str:
    if len(text) > most:
        excerpt = clean_line(text, 30)
        raise ApiError(
            "invalid", N_("“{text}” has more than {most} characters.", text=excerpt, most=most)
        )
    return text


def _parse_amount(
    text: str, language: str, parse: Callable[[str, str], amounts.Reading]
) -> amounts.Amount | None:
    """Parse a typed amount; None if it is empty.

    Raises ApiError if it is unreadable or ambiguous.
    """
    reading = parse(text, language) if text else None
    if reading is None or isinstance(reading, amounts.Amount):
        return reading
    hint = (
        reading.reason
        if isinstance(reading, Unreadable)
        else amounts.question_of(reading, language)
    )
    raise ApiError("usage", N_("Check the amount “{text}”.", text=clean_line(text, 30)), hint)


def _check_picture(peer: Peer, link: str, *, is_private: bool) -> str:
    """Return the link of a stored picture that is fit for an offer's readers. Raises ApiError.

    It must be encrypted for a circle (``is_private``), and unencrypted for a public offer.
    """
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


def _parse_first_day_ms(text: str, now_ms: float) -> int:
    """Return the local midnight at which a typed first day begins. Raises ApiError."""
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


def _expiry_ms(terms: OfferTerms, days: str, now_ms: float, *, is_private: bool) -> int:
    """Return when an offer expires: ``days`` from now, or from its first day if that is later.

    ``days`` is typed, and empty for the default, which is a year for a thing to lend in a circle.
    """
    if days and not (re.fullmatch(r"\d{1,3}", days) and 1 <= int(days) <= DAYS_MAX):
        raise ApiError("usage", N_("Give a number of days from 1 to {most}.", most=DAYS_MAX))
    default_days = DAYS_MAX if is_private and terms.comes_back else DAYS
    return max(int(now_ms), terms.from_ms or 0) + int(days or default_days) * content.DAY_MS
