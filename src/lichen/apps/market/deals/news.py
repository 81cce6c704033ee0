"""The latest news of a deal for the page Activity: a request, its answer, or its end.

The market's ``news.py`` lists at most one item for each ``Case``, which is a deal as the owner of
this peer sees it. ``deal.owner``, however, is the author of the offer or need. A deal within a
circle has a ``stage``, such as ``reported`` when the taker has finished; other deals go by their
``state``.

Nothing is stored: the news is the other party's step that led to the present stage or state, so it
goes once the deal moves on. ``name="{name}"`` keeps the placeholder in a sentence, and Activity
fills in the item's author.
"""

from lichen.apps.market.deals import stages
from lichen.apps.market.deals.api import Case
from lichen.apps.market.deals.rules import Step
from lichen.apps.market.offers.content import Offer
from lichen.apps.market.offers.queries import promised_ms
from lichen.apps.market.paths import deal_path, offer_path
from lichen.sdk import ActivityItem, FeedId, Peer
from lichen.words import N_, Phrase

NAMES_WITNESS = N_("{name} names you as the witness of a deal", name="{name}")
_ACTS_LEADING_TO = {
    "asked": {"accept"},
    "taken": {"accept"},
    "agreed": {"agree"},
    "cancelled": {"cancel"},
    "claimed": {"handover", "receipt"},
    "disputed": {"cancel"},
    "returning": {"return"},
    "reported": {"receipt", "return"},
    "done": {"handover", "returned"},
}
"""The kinds of steps that lead to each stage or state. One that is not listed has no news."""
_SENTENCES = {
    "agree": N_("{name} said yes", name="{name}"),
    "cancel": N_("{name} has cancelled", name="{name}"),
    "handover": N_("{name} has handed it over", name="{name}"),
    "receipt": N_("{name} has received it", name="{name}"),
    "return": N_("{name} has given it back", name="{name}"),
    "returned": N_("{name} has it back", name="{name}"),
}


def news_of(peer: Peer, case: Case) -> ActivityItem | None:
    """Return the latest news of a deal for the owner, or None if there is none. Blocking."""
    deal = case.deal
    offer = case.offer
    # Anybody can send a request that names no stored offer, or does not match it (``unfit``).
    if offer is None or case.warning == "unfit":
        return None
    if not deal.is_party(peer.id):
        return _witness_news(peer, case)
    # The owner has asked for a circle's offer, which is promised to somebody else. No step of this
    # deal says so, only the mark on the offer.
    if case.stage and case.warning == "taken" and deal.owner != peer.id:
        message_id = deal.id
        sentence = N_("{name} has promised it to somebody else", name="{name}")
        if offer.side == "need":
            sentence = N_("{name} has found help", name="{name}")
        at_ms = promised_ms(peer, offer)
    elif (step := _step_to_report(case, peer.id)) and (stored := peer.log.get(step.key)):
        message_id = step.key
        sentence = _sentence(case, offer, step.act)
        at_ms = stored.received_ms
    else:
        return None
    return ActivityItem(
        id=message_id,
        message=message_id,
        author=deal.other(peer.id),
        sentence=sentence,
        text=case.title,
        path=offer_path(offer.id) if case.stage else deal_path(deal.id),
        at_ms=at_ms,
        is_private=not deal.is_public,
    )


def _witness_news(peer: Peer, case: Case) -> ActivityItem | None:
    """Return the news that the owner is named as a witness, until they act or it is cancelled."""
    deal = case.deal
    stored = peer.log.get(deal.id)
    has_answered = any(step.author == peer.id for step in deal.steps)
    if stored is None or has_answered or deal.state == "cancelled":
        return None
    return ActivityItem(
        id=deal.id,
        message=deal.id,
        author=stored.author,
        sentence=NAMES_WITNESS,
        text=case.title,
        path=deal_path(deal.id),
        at_ms=stored.received_ms,
        is_private=not deal.is_public,
    )


def _step_to_report(case: Case, own_id: FeedId) -> Step | None:
    """Return the other party's step that led to the deal's stage or state, if it is news."""
    steps = case.deal.steps
    stage = case.stage or case.deal.state
    # Only an open request concerns an owner who has taken no step. One that was withdrawn
    # before they answered does not.
    if stage not in stages.REQUESTS and all(step.author != own_id for step in steps):
        return None
    acts = _ACTS_LEADING_TO.get(stage, set())
    # Outside circles a handover completes a deal only if both confirm it, so it surprises nobody.
    # The lender ends a loan alone.
    if stage == "done" and not case.stage:
        acts = {"returned"}
    causes = (step for step in reversed(steps) if step.act in acts and step.author != own_id)
    return next(causes, None)


def _sentence(case: Case, offer: Offer, act: str) -> Phrase:
    if act == "accept" and offer.side == "need":
        return N_("{name} can help", name="{name}")
    if act == "accept" and offer.comes_back:
        return N_("{name} asks to borrow something", name="{name}")
    if act == "accept":
        return N_("{name} would like what you offer", name="{name}")
    if act == "cancel" and not case.deal.step("agree"):
        return N_("{name} said no", name="{name}")
    if act not in {"agree", "cancel"} and offer.side == "need":
        return N_("{name} says that it is done", name="{name}")
    return _SENTENCES[act]
