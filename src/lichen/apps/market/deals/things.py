"""The effect of deals on an offered thing: how much is promised, who owns it and who has it.

These are pure functions. The history is computed by the rules of Value Flows from confirmed steps,
in the order of the offer author's feed.
"""

from collections.abc import Sequence
from decimal import Decimal

from msgspec import Struct
from msgspec.structs import replace

from lichen.apps.market.amounts import Amount
from lichen.apps.market.deals.rules import Deal
from lichen.apps.market.offers.content import Offer
from lichen.apps.market.rules import Books, Event, reduce

ONE = Amount(Decimal(1), "one")
MODE_ACTIONS = {"give": "transfer", "lend": "transferCustody", "help": "deliverService"}


class Move(Struct, frozen=True, rename="camel"):
    """An event in the history of a thing. ``what`` is offered, give, lend, help or returned."""

    what: str
    giver: str
    taker: str
    quantity: Amount | None
    at_ms: float
    deal: str | None


class Holding(Struct, frozen=True):
    """The owner and the current holder of a thing, or of part of a stock."""

    owner: str
    holder: str
    quantity: Amount


class Thing(Struct, frozen=True, rename="camel"):
    """The history of an offered thing, according to the readable deals."""

    moves: list[Move]
    holdings: list[Holding]
    is_overdrawn: bool
    """More was handed over than there was."""


def mode_of(offer: Offer) -> str:
    """Return the kind of deal that an offer leads to. A sale is a gift with a price."""
    return "give" if offer.way == "sell" else offer.way


def fits(deal: Deal, offer: Offer) -> bool:
    """Return whether a deal matches the author, side, mode, unit and privacy of an offer."""
    terms = deal.terms
    return (
        deal.owner == offer.author == (terms.giver if offer.side == "have" else terms.taker)
        and terms.mode == mode_of(offer)
        and not (deal.is_public and offer.group)
        and (not offer.quantity or (terms.quantity or ONE).unit == offer.quantity.unit)
    )


def share_of(deal: Deal, offer: Offer) -> Decimal:
    """Return how much of an offer a deal takes. Help without a quantity is never used up."""
    if offer.quantity:
        return (deal.terms.quantity or ONE).value
    return Decimal((offer.side, offer.way) != ("have", "help"))


def left_of(offer: Offer, deals: Sequence[Deal]) -> Decimal:
    """Return how much of an offer these deals leave."""
    taken = sum(share_of(deal, offer) for deal in deals if _holds(deal, offer))
    return (offer.quantity or ONE).value - taken


def left_to_publish(offer: Offer, deals: Sequence[Deal]) -> Amount | None:
    """Return the remainder to publish; None if all is left, or a mark shows that nothing is."""
    left = max(left_of(offer, deals), Decimal(0))
    if offer.quantity is None or left == offer.quantity.value or not (left or offer.left):
        return None
    return Amount(left, offer.quantity.unit)


def stale_marks(offer: Offer, deals: Sequence[Deal]) -> list[str]:
    """Return the public marks of these deals that are outdated."""
    is_free = left_of(offer, deals) > 0
    marks = (deal.promise for deal in deals if is_free or not _holds(deal, offer))
    return [mark for mark in marks if mark in offer.promises]


def warning_of(deal: Deal, offer: Offer, *, is_forked: bool = False) -> str:
    """Return a deal's warning: ``unfit``, ``forked``, ``taken``, ``twice``, ``unmarked`` or none.

    ``is_forked``: the feed of the offer's author is known to be forked.
    """
    if not fits(deal, offer):
        return "unfit"
    if is_forked and deal.state != "cancelled":
        return "forked"
    has_others = any(mark != deal.promise for mark in offer.promises)
    if deal.state == "asked":
        return "taken" if has_others else ""
    is_marked = deal.promise in offer.promises
    if not _holds(deal, offer) or not (is_marked or left_of(offer, [deal]) <= 0):
        return ""
    if deal.is_over:
        return "twice" if has_others and is_marked else ""
    if has_others:
        return "twice"
    return "" if is_marked else "unmarked"


def events_of(deal: Deal) -> list[Event]:
    """Return the confirmed handover and return of a deal, without resources."""
    terms = deal.terms
    handover = deal.step("handover")
    if not (handover and deal.step("receipt")) or deal.state not in {"lent", "returning", "done"}:
        return []
    action = MODE_ACTIONS[terms.mode]
    quantity = terms.quantity or ONE
    events = [Event(handover.key, action, terms.giver, terms.taker, quantity)]
    if back := deal.step("returned"):
        after = (handover.key,)
        events.append(Event(back.key, action, terms.taker, terms.giver, quantity, after=after))
    return events


def books_of(offer: Offer, deals: Sequence[Deal]) -> Books:
    """Return the Value Flows books of an offer. Help and needs have events, but no stock."""
    deals = [deal for deal in deals if fits(deal, offer)]
    if offer.side == "need" or offer.way == "help":
        return reduce(event for deal in deals for event in events_of(deal))
    whole = offer.quantity or ONE
    sequences = {str(step.key): step.sequence for deal in deals for step in deal.steps}
    moves = [(event, deal) for deal in deals for event in events_of(deal)]
    events = [Event(offer.id, "raise", offer.author, offer.author, whole, offer.id)]
    for event, deal in sorted(moves, key=lambda move: sequences[move[0].id]):
        share = Amount(share_of(deal, offer), whole.unit)
        part = offer.id if share == whole else deal.id
        source, target = (offer.id, part) if event.provider == offer.author else (part, offer.id)
        placed = replace(event, quantity=share, resource=source, to_resource=target)
        events.append(replace(placed, after=(events[-1].id,)))
    return reduce(events)


def thing_of(offer: Offer, deals: Sequence[Deal]) -> Thing:
    """Return the history of an offer as moves and holdings."""
    books = books_of(offer, deals)
    steps = {str(step.key): (step, deal) for deal in deals for step in deal.steps}
    moves = []
    for event in books.events:
        between = (event.provider, event.receiver, event.quantity)
        if event.id == offer.id:
            moves.append(Move("offered", *between, offer.created_ms, None))
        else:
            step, deal = steps[event.id]
            what = "returned" if step.act == "returned" else deal.terms.mode
            moves.append(Move(what, *between, step.at_ms, deal.id))
    if not books.resources:  # the events have no common order
        moves.sort(key=lambda move: move.at_ms)
    parts = books.resources.values()
    held = (part for part in parts if part.onhand > 0)
    holdings = [Holding(p.accountable, p.custodian, Amount(p.onhand, p.unit)) for p in held]
    return Thing(moves, holdings, bool(books.refused) or any(part.onhand < 0 for part in parts))


def _holds(deal: Deal, offer: Offer) -> bool:
    if deal.state == "disputed":  # the other party's claim alone must not tie up the offer
        return not any((step.act, step.author) == ("cancel", deal.owner) for step in deal.steps)
    is_back = deal.state == "done" and offer.comes_back
    return deal.state not in {"asked", "cancelled"} and not is_back
