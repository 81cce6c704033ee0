"""Pure rules for the short form of a deal within a circle: ask, agree, finish.

Elsewhere both parties confirm each handover. Neighbours wait for no receipt: a thing counts as lent
once the deal is agreed, and the giver's word ends it. The messages are those of any deal, so its
``state`` keeps its meaning, and a *stage* says what the two parties are shown:

    asked       the offer's author (``deal.owner``) has not answered
    taken       unanswered, and the offer is promised to somebody else
    gone        unanswered, and the offer is missing, closed or unlisted
    agreed      neither party has finished
    reported    the taker has finished, and waits for the giver
    done        the giver has finished, or the deal's state is ``done``
    cancelled   a party has cancelled, and the giver reports no handover against that

``queries.py`` puts the stage into a ``Case``, and ``actions.py`` publishes the ``closing_acts``.
"""

from lichen.apps.market.deals.rules import Deal
from lichen.apps.market.offers.content import Offer
from lichen.feed.message import FeedId

FINISH = "finish"
"""The act that publishes all of a party's remaining steps."""
REQUESTS = frozenset({"asked", "taken"})
"""The stages of a request that is still open. A ``taken`` thing may come back."""
RUNNING = frozenset({"agreed", "reported"})


def stage_of(deal: Deal, offer: Offer | None, *, is_listed: bool) -> str:
    """Return the stage of a deal.

    ``offer`` is None if it is not stored here. ``is_listed`` says that both parties are members of
    a circle that lists the offer. Both matter only while the deal is unanswered.
    """
    if deal.state == "asked":
        if offer is None or offer.state == "closed" or not is_listed:
            return "gone"
        # ``offer.promises`` has a mark for each deal to which the offer is promised.
        return "taken" if {*offer.promises} - {deal.promise} else "asked"
    # A dispute without a handover is the taker's receipt against the giver's cancellation.
    if deal.state == "cancelled" or (deal.state == "disputed" and not deal.step("handover")):
        return "cancelled"
    if deal.state == "done" or not closing_acts(deal, deal.terms.giver):
        return "done"
    return "agreed" if closing_acts(deal, deal.terms.taker) else "reported"


def closing_acts(deal: Deal, feed: FeedId) -> list[str]:
    """Return the steps that a party has yet to take to finish a deal; empty once they have."""
    acts = ["handover", "returned"] if feed == deal.terms.giver else ["receipt", "return"]
    needed = acts if deal.terms.mode == "lend" else acts[:1]
    return [act for act in needed if not deal.step(act)]


def is_unfinished(deal: Deal) -> bool:
    """Return whether a deal has the stage ``agreed``, in which neither party has finished.

    That includes a loan that the lender has handed over and only the borrower has cancelled.
    """
    return stage_of(deal, None, is_listed=False) == "agreed"


def is_turn(deal: Deal, stage: str, feed: FeedId) -> bool:
    """Return whether the other party waits for ``feed``, to answer a request or a report."""
    return feed == {"asked": deal.owner, "reported": deal.terms.giver}.get(stage)


def section_of(deal: Deal, stage: str, party: FeedId) -> str:
    """Return the ``Case.section`` in which a party finds a deal.

    It is ``past`` for a taker who has finished, even while the giver has not.
    """
    if stage in REQUESTS:
        return "asked"
    if stage not in RUNNING or not closing_acts(deal, party):
        return "past"
    # If the taker wrote the offer, it is a need. A circle's form publishes a new need as a loan,
    # though it may be for anything.
    if deal.terms.mode != "lend" or deal.owner == deal.terms.taker:
        return "promises"
    return "lent" if party == deal.terms.giver else "borrowed"
