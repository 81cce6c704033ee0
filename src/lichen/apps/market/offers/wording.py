"""The texts about offers that pages and commands share."""

import datetime as dt

from lichen.apps.market.amounts import format_amount
from lichen.apps.market.offers.content import Offer, OfferTerms
from lichen.words import N_, Words, moment_at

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
_SIDE_LABELS = {"have": N_("On offer"), "need": N_("Needed")}
_STATUS_LABELS = {"promised": N_("Promised"), "expired": N_("Expired"), "closed": N_("Closed")}


def describe_offer(offer: Offer, words: Words, now_ms: float) -> dict[str, str]:
    """Return the display texts of an offer. Absent ones are empty, as is the status open."""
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
        if offer.price:
            price = N_("{price} for {whole}", price=facts["price"], whole=whole)
            facts["price"] = words.translate(price)
    return facts


def day_of(epoch_ms: float) -> dt.date:
    """Return the local date of a time."""
    return moment_at(epoch_ms / 1000).date()


def _format_quantity(terms: OfferTerms, words: Words) -> str:
    if terms.quantity is None:
        return ""
    counted = words.isolate(terms.counted) if terms.counted and terms.quantity.unit == "one" else ""
    return f"{format_amount(terms.quantity, words)} {counted}".rstrip()


def _format_day(epoch_ms: int, words: Words) -> str:
    return words.ago(epoch_ms / 1000, 0)  # a future time is formatted as a full date
