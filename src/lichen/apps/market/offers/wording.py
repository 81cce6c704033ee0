"""The texts about offers and needs that pages and commands share.

An offer's ``side`` is ``have`` or ``need``, its ``way`` the kind of deal, and its ``kind`` a
category. ``N_`` marks a text that ``Words`` translates when it is shown.
"""

import datetime as dt
from collections.abc import Mapping

from lichen.apps.market.amounts import format_amount
from lichen.apps.market.offers.content import Offer, OfferTerms, parse_offer
from lichen.feed.canonical import JsonValue
from lichen.words import N_, Phrase, Words, moment_at

KIND_LABELS = {
    "food": N_("Food"),
    "tools": N_("Tools"),
    "household": N_("Household"),
    "clothes": N_("Clothes"),
    "transport": N_("Transport"),
    "garden": N_("Garden"),
    "care": N_("Care"),
    "learning": N_("Learning"),
}
WAY_LABELS = {"give": N_("Gift"), "lend": N_("Loan"), "sell": N_("Sale"), "help": N_("Help")}
GONE = N_("No longer available")
HIDDEN = N_("Hidden by the steward")
_ITEM_LABELS = {**WAY_LABELS, "lend": N_("To borrow"), "give": N_("To give away")}
"""The ways as the lists and cards of a circle name them."""
_SIDE_LABELS = {"have": N_("On offer"), "need": N_("Needed")}
_STATUS_LABELS = {"promised": N_("Promised"), "expired": N_("Expired"), "closed": N_("Closed")}


def describe_offer(offer: Offer, words: Words, now_ms: float) -> dict[str, str]:
    """Return the display texts of an offer. Absent ones are empty, as is the status ``open``."""
    facts = {
        "side": words.translate(_SIDE_LABELS[offer.side]),
        "way": words.translate(WAY_LABELS[offer.way]),
        "kind": words.translate(KIND_LABELS.get(offer.kind, "")),
        "quantity": _format_quantity(offer, words),
        "price": format_amount(offer.price, words) if offer.price else "",
        "start": _format_day(offer.from_ms, words) if offer.from_ms else "",
        "status": words.translate(_STATUS_LABELS.get(offer.status(now_ms), "")),
        "end": _format_day(offer.expires_ms, words),
    }
    if offer.left and offer.quantity and offer.state == "open":
        left = format_amount(offer.left, words)
        whole = facts["quantity"]
        facts["quantity"] = words.translate(N_("{left} left of {whole}", left=left, whole=whole))
        # The price is for the whole quantity, and must not be read as that of the remainder.
        if offer.price:
            price = N_("{price} for {whole}", price=facts["price"], whole=whole)
            facts["price"] = words.translate(price)
    return facts


def describe_item(offer: Offer, status: str, words: Words) -> str:
    """Return the terms of a circle's offer in a few words, or why it cannot be asked for.

    ``status`` is ``hidden`` (by the steward), ``expired``, ``promised`` or ``gone`` (closed or
    unlisted). Any other one gives the terms.
    """
    if status == "hidden":
        return words.translate(HIDDEN)
    if status == "expired":
        return words.translate(_STATUS_LABELS["expired"])
    is_need = offer.side == "need"
    if is_need and status == "promised":
        return words.gettext("Help was found")
    if is_need and status == "gone":
        return words.gettext("No longer needed")
    if status == "gone":
        return words.translate(GONE)
    if status == "promised":
        return words.gettext("On loan") if offer.comes_back else words.gettext("Promised")
    label = words.translate(_SIDE_LABELS["need"] if is_need else _ITEM_LABELS[offer.way])
    return f"{label} · {format_amount(offer.price, words)}" if offer.price else label


def announcement(terms: OfferTerms) -> Phrase:
    """Return the text of the post that shows an offer as a card in a circle's chat.

    Previews and older versions of Lichen show this text instead of the card.
    """
    if terms.side == "need":
        return N_("Needed: {title}", title=terms.title)
    if terms.way == "lend":
        return N_("To lend: {title}", title=terms.title)
    if terms.way == "give":
        return N_("To give away: {title}", title=terms.title)
    return N_("On offer: {title}", title=terms.title)


def caption(offer: Mapping[str, JsonValue], _post: Mapping[str, JsonValue]) -> str:
    """Return an offer's announcement, to translate for the reader; empty if it is invalid.

    The post itself is in its author's language. This is the market's ``Kind.caption``, which gets
    the contents of the offer and of the post.
    """
    terms = parse_offer(offer, is_private=True)
    return announcement(terms) if terms else ""


def day_of(epoch_ms: float) -> dt.date:
    """Return the local date of a time."""
    return moment_at(epoch_ms / 1000).date()


def _format_quantity(terms: OfferTerms, words: Words) -> str:
    if terms.quantity is None:
        return ""
    # A number of pieces has the unit "one", and ``counted`` names them, as in "6 eggs".
    counted = words.isolate(terms.counted) if terms.counted and terms.quantity.unit == "one" else ""
    return f"{format_amount(terms.quantity, words)} {counted}".rstrip()


def _format_day(epoch_ms: int, words: Words) -> str:
    # Seen from time 0 every date is in the future, which ``ago`` formats as a full date.
    return words.ago(epoch_ms / 1000, 0)
