"""Pure rules for the short form of a deal within a circle: ask, agree, finish.

Neighbours sign no receipts. A thing counts as lent once the deal is agreed, and the giver's word
ends it. The messages are those of any deal, so its ``state`` keeps its meaning.
"""

from lichen.apps.market.deals.rules import Deal
from lichen.apps.market.offers.content import Offer
from lichen.feed.message import FeedId

FINISH = "finish"
"""The act that publishes all of a party's remaining steps."""
REQUESTS = frozenset({"asked", "taken"})
RUNNING = frozenset({"agreed", "reported"})


def stage_of(deal: Deal, offer: Offer | None, *, is_listed: bool) -> str:
    """Return ``Case.stage``. ``is_listed``: both are members, and the offer is not hidden."""
    if deal.state == "asked":
        if offer is None or offer.state == "closed" or not is_listed:
            return "gone"
        return "taken" if {*offer.promises} - {deal.promise} else "asked"
    if deal.state == "cancelled" or (deal.state == "disputed" and not deal.step("handover")):
        return "cancelled"
    if deal.state == "done" or not closing_acts(deal, deal.terms.giver):
        return "done"
    return "agreed" if closing_acts(deal, deal.terms.taker) else "reported"


def closing_acts(deal: Deal, feed: FeedId) -> list[str]:
    """Return the steps that a party has yet to take to say that a deal is finished."""
    acts = ["handover", "returned"] if feed == deal.terms.giver else ["receipt", "return"]
    needed = acts if deal.terms.mode == "lend" else acts[:1]
    return [act for act in needed if not deal.step(act)]


def is_unfinished(deal: Deal) -> bool:
    """Return whether a deal is agreed, and neither party has finished or cancelled it."""
    return stage_of(deal, None, is_listed=False) == "agreed"


def is_turn(deal: Deal, stage: str, feed: FeedId) -> bool:
    """Return whether the other party waits for this person."""
    return feed == {"asked": deal.owner, "reported": deal.terms.giver}.get(stage)


def section_of(deal: Deal, stage: str, party: FeedId) -> str:
    """Return the list that a party finds a deal in."""
    if stage in REQUESTS:
        return "asked"
    if stage not in RUNNING or not closing_acts(deal, party):
        return "past"
    if deal.terms.mode != "lend" or deal.owner == deal.terms.taker:  # a need may be for anything
        return "promises"
    return "lent" if party == deal.terms.giver else "borrowed"
