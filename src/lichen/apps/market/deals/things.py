"""The effect of deals on an offered thing: how much is promised, who owns it and who has it.

These are pure functions, of an offer or need and the deals about it that the caller can read.
``deal.owner`` is the offer's author. An offer with a quantity is a *stock*, of which several deals
can each take a part.

Most deals are private. So when an agreement uses an offer up, its author publishes a *mark*,
``deal.promise``, which appears in ``offer.promises`` until they release it. ``actions.py`` uses
``left_of`` and ``stale_marks`` to keep the marks right. A modified program that promises a thing
twice must publish two marks or omit one, and ``warning_of`` notices both.

The history is computed by the market's ``rules.py``, which implements Value Flows, a vocabulary for
economic events. It has only handovers that both parties have confirmed.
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
"""The quantity of an offer or deal that names none."""
MODE_ACTIONS = {"give": "transfer", "lend": "transferCustody", "help": "deliverService"}
"""The action of Value Flows for each mode of a deal."""


class Move(Struct, frozen=True, rename="camel"):
    """An event in the history of a thing. ``what`` is offered, give, lend, help or returned."""

    what: str
    giver: str
    taker: str
    quantity: Amount | None
    at_ms: float
    """The time that the author of the message claims."""
    deal: str | None
    """The id of its deal; null for ``offered``."""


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
    """Return how much of an offer a deal takes, where an offer without a quantity has 1.

    Help that is offered without a quantity is never used up, so its deals take 0.
    """
    if offer.quantity:
        return (deal.terms.quantity or ONE).value
    is_offer_of_help = (offer.side, offer.way) == ("have", "help")
    return Decimal(0 if is_offer_of_help else 1)


def left_of(offer: Offer, deals: Sequence[Deal]) -> Decimal:
    """Return how much of an offer these deals leave; below zero if they take too much."""
    taken = sum(share_of(deal, offer) for deal in deals if _ties_up(deal, offer))
    return (offer.quantity or ONE).value - taken


def left_to_publish(offer: Offer, deals: Sequence[Deal]) -> Amount | None:
    """Return the remainder of a stock that its author should publish, or None for none.

    None is for an offer without a quantity, and for a stock of which all is left. It is also for
    one that is used up with no remainder published before, since the mark shows that.
    """
    left = max(left_of(offer, deals), Decimal(0))
    if offer.quantity is None or left == offer.quantity.value or not (left or offer.left):
        return None
    return Amount(left, offer.quantity.unit)


def stale_marks(offer: Offer, deals: Sequence[Deal]) -> list[str]:
    """Return the marks of these deals that the offer still has, but should not.

    A mark is outdated once its deal does not tie the offer up, and all are once something is left.
    """
    is_free = left_of(offer, deals) > 0
    marks = (deal.promise for deal in deals if is_free or not _ties_up(deal, offer))
    return [mark for mark in marks if mark in offer.promises]


def warning_of(deal: Deal, offer: Offer, *, is_forked: bool = False) -> str:
    """Return why the parties to a deal should be careful, or an empty string.

    unfit       the deal does not match the offer
    forked      ``is_forked``: the author's feed has two versions, each perhaps with a promise
    taken       the deal is only asked for, and the offer is marked for another
    twice       the deal uses the offer up, which is marked for another too
    unmarked    the deal uses the offer up, which has no mark
    """
    if not fits(deal, offer):
        return "unfit"
    if is_forked and deal.state != "cancelled":
        return "forked"
    has_other_marks = any(mark != deal.promise for mark in offer.promises)
    if deal.state == "asked":
        return "taken" if has_other_marks else ""
    is_marked = deal.promise in offer.promises
    # A part of a stock needs no mark, and another deal may rightly have one for the last part.
    if not _ties_up(deal, offer) or not (is_marked or left_of(offer, [deal]) <= 0):
        return ""
    # The deal is completed, since a cancelled one ties nothing up. It gets no warning for a missing
    # mark, and "twice" only if the offer has both its mark and another.
    if deal.is_over:
        return "twice" if has_other_marks and is_marked else ""
    if has_other_marks:
        return "twice"
    return "" if is_marked else "unmarked"


def events_of(deal: Deal) -> list[Event]:
    """Return the events of a deal's handover and return; none unless both confirm the handover.

    The events name no resource yet, which ``books_of`` adds.
    """
    terms = deal.terms
    handover = deal.step("handover")
    if not (handover and deal.step("receipt")) or deal.state not in {"lent", "returning", "done"}:
        return []
    action = MODE_ACTIONS[terms.mode]
    quantity = terms.quantity or ONE
    events = [Event(handover.key, action, terms.giver, terms.taker, quantity)]
    if returned := deal.step("returned"):
        after = (handover.key,)
        events.append(Event(returned.key, action, terms.taker, terms.giver, quantity, after=after))
    return events


def books_of(offer: Offer, deals: Sequence[Deal]) -> Books:
    """Return the Value Flows books of an offer: its resources, and its counted and refused events.

    Help and needs have events, but no resource.
    """
    deals = [deal for deal in deals if fits(deal, offer)]
    if offer.side == "need" or offer.way == "help":
        return reduce(event for deal in deals for event in events_of(deal))
    whole = offer.quantity or ONE
    sequences = {str(step.key): step.sequence for deal in deals for step in deal.steps}
    moves = [(event, deal) for deal in deals for event in events_of(deal)]
    # ``raise`` creates the resource, which has the id of the offer.
    events = [Event(offer.id, "raise", offer.author, offer.author, whole, offer.id)]
    # The offer's author signs every ``handover`` and ``returned``, so their feed orders them.
    for event, deal in sorted(moves, key=lambda move: sequences[move[0].id]):
        share = Amount(share_of(deal, offer), whole.unit)
        # A part can change hands only as a resource of its own, which gets the id of its deal.
        part_id = offer.id if share == whole else deal.id
        is_outgoing = event.provider == offer.author
        source, target = (offer.id, part_id) if is_outgoing else (part_id, offer.id)
        with_resources = replace(event, quantity=share, resource=source, to_resource=target)
        # ``reduce`` applies an event after those in its ``after``, and otherwise in the order of
        # the ids. Naming the previous event keeps the order of the feed.
        events.append(replace(with_resources, after=(events[-1].id,)))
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
    if not books.resources:  # the events of help and needs have no order but their claimed times
        moves.sort(key=lambda move: move.at_ms)
    parts = books.resources.values()
    holdings = [
        Holding(part.accountable, part.custodian, Amount(part.onhand, part.unit))
        for part in parts
        if part.onhand > 0
    ]
    is_overdrawn = bool(books.refused) or any(part.onhand < 0 for part in parts)
    return Thing(moves, holdings, is_overdrawn)


def _ties_up(deal: Deal, offer: Offer) -> bool:
    """Return whether a deal takes its share of an offer: it is agreed, and not undone.

    A cancellation undoes it, and so does the return of a thing that is offered for lending.
    """
    if deal.state == "disputed":
        # If the offer's author has cancelled, the other party's claim alone must not tie it up.
        return not any((step.act, step.author) == ("cancel", deal.owner) for step in deal.steps)
    is_back = deal.state == "done" and offer.comes_back
    return deal.state not in {"asked", "cancelled"} and not is_back
