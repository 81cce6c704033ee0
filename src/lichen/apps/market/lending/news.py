"""News about a circle's offers and loans that no step of a deal causes, for the page Activity.

The market's ``news.py`` calls these functions in a thread. It asks ``lapse_of`` first, and reports
a deal's latest step only if that returns None.

A ``Case`` is a deal as the owner of this peer sees it. Its ``stage`` is ``gone`` if it is
unanswered and its offer is closed or unlisted, and ``RUNNING`` from the agreement until the giver
finishes it. A ``Scope`` is a private circle of the owner, whose steward can hide offers with an
entry in its *minutes*.

An item's id includes its time, so the same thing happening again is unread again. ``name="{name}"``
keeps the placeholder in a sentence, and Activity fills in the item's author.
"""

from collections.abc import Iterator

from lichen.apps.market.deals import stages
from lichen.apps.market.deals.api import Case
from lichen.apps.market.members import left_ms
from lichen.apps.market.offers.content import Offer
from lichen.apps.market.offers.queries import closed_ms, read_offers
from lichen.apps.market.offers.scopes import Scope
from lichen.apps.market.paths import offer_path
from lichen.feed.circles import hidden_by
from lichen.sdk import ActivityItem, Circle, MsgId, Peer
from lichen.words import N_, Phrase

_CHANGED = N_("{name} has changed it. Ask again if it still suits you", name="{name}")
_WITHDRAWN = N_("{name} has withdrawn it", name="{name}")
_UNLISTED = N_("Your request to {name} has ended, as this is no longer listed", name="{name}")
_REPLACED = N_("{name} has a new identity, so it is up to you to mark this as done", name="{name}")
_LEFT = N_("{name} is no longer in the circle, and this is not finished", name="{name}")
_HIDDEN = N_("{name} hid your offer", name="{name}")


def lapse_of(peer: Peer, case: Case, scope: Scope | None) -> ActivityItem | None:
    """Return why a request of the owner has lapsed, or that a loan has lost its other party.

    None if neither has happened, or if there is no ``scope``: the offer is public, or the owner is
    not in its circle.
    """
    deal = case.deal
    offer = case.offer
    cause = _lapse_cause(peer, case, offer, scope) if offer and scope else None
    request = peer.log.get(deal.id) if cause else None
    if not (offer and cause and request):
        return None
    sentence, at_ms = cause
    return ActivityItem(
        id=f"lapsed {deal.id} {at_ms}",
        message=deal.id,
        author=deal.other(peer.id),
        sentence=sentence,
        text=case.title,
        path=offer_path(offer.id),
        # The offer may have ended first, but the news cannot be older than the request.
        at_ms=max(at_ms, request.received_ms),
        is_private=True,
    )


def hidden_offers(peer: Peer, scope: Scope) -> Iterator[ActivityItem]:
    """Yield an item for each offer of the owner that somebody else has hidden."""
    circle = scope.circle
    for offer_id, offer in read_offers(peer, circle.hidden).items():
        steward = circle.hidden[offer_id]
        is_hidden_by_other = offer.author == peer.id and steward != peer.id
        if is_hidden_by_other and scope.has(offer) and not offer.is_deleted:
            at_ms = _hidden_ms(circle, offer_id)
            yield ActivityItem(
                id=f"hidden {offer_id} {at_ms}",
                message=offer_id,
                author=steward,
                sentence=_HIDDEN,
                text=offer.title,
                path=offer_path(offer_id),
                at_ms=at_ms,
                is_private=True,
            )


def _lapse_cause(peer: Peer, case: Case, offer: Offer, scope: Scope) -> tuple[Phrase, float] | None:
    """Return the sentence for ``lapse_of`` and when it became true here, or None."""
    community = scope.community
    other = case.deal.other(peer.id)
    # The steward has admitted a new key for the other party, and that key cannot take a step. An
    # owner who has done their part has the deal under ``past``, and is not told.
    if case.stage in stages.RUNNING and case.section != "past" and other in community.replaced:
        return _REPLACED, left_ms(community, other)
    if case.stage == "agreed" and not community.is_here(other):
        return _LEFT, left_ms(community, other)
    # ``taken``: it is promised to somebody else. That is reported as the news of the deal, and the
    # closing of the offer after its handover must not be called a withdrawal.
    was_given_away = case.warning == "taken" and not offer.comes_back
    if case.stage != "gone" or offer.author == peer.id or was_given_away:
        return None
    if offer.state == "closed":
        is_changed = offer.latest and not offer.is_deleted
        return _CHANGED if is_changed else _WITHDRAWN, closed_ms(peer, offer)
    # An open offer is unlisted because the steward hides it, or else because its author is gone.
    if hidden_id := scope.hidden_version(offer):
        return _UNLISTED, _hidden_ms(scope.circle, hidden_id)
    return _UNLISTED, left_ms(community, other)


def _hidden_ms(circle: Circle, key: MsgId) -> float:
    """Return when the last entry of the minutes that hides a message arrived.

    If no entry of this circle hides the message, return when the circle's first entry arrived.
    """
    entries = (entry for entry in reversed(circle.minutes) if hidden_by(entry).get(key))
    return next(entries, circle.minutes[0]).statement.received_ms
