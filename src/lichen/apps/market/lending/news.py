"""News for Activity that no step of a deal causes. Call these functions in a thread."""

from collections.abc import Iterator

from lichen.apps.market.app import offer_path
from lichen.apps.market.deals import stages
from lichen.apps.market.deals.api import Case
from lichen.apps.market.members import left_ms
from lichen.apps.market.offers.content import Offer
from lichen.apps.market.offers.queries import closed_ms, read_offers
from lichen.apps.market.offers.scopes import Scope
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
    """Return why a request of the owner has lapsed, or that a loan has lost its other party."""
    deal = case.deal
    offer = case.offer
    found = _cause(peer, case, offer, scope) if offer and scope else None
    asked = peer.log.get(deal.id) if found else None
    if not (offer and found and asked):
        return None
    sentence, at_ms = found
    return ActivityItem(
        id=f"lapsed {deal.id} {at_ms}",
        message=deal.id,
        author=deal.other(peer.id),
        sentence=sentence,
        text=case.title,
        path=offer_path(offer.id),
        at_ms=max(at_ms, asked.received_ms),
        is_private=True,
    )


def hidden_offers(peer: Peer, scope: Scope) -> Iterator[ActivityItem]:
    """Yield an item for each offer of the owner that somebody else has hidden."""
    circle = scope.circle
    for key, offer in read_offers(peer, circle.hidden).items():
        steward = circle.hidden[key]
        if offer.author == peer.id != steward and scope.has(offer) and not offer.is_deleted:
            at_ms = _hidden_ms(circle, key)
            yield ActivityItem(
                id=f"hidden {key} {at_ms}",
                message=key,
                author=steward,
                sentence=_HIDDEN,
                text=offer.title,
                path=offer_path(key),
                at_ms=at_ms,
                is_private=True,
            )


def _cause(peer: Peer, case: Case, offer: Offer, scope: Scope) -> tuple[Phrase, float] | None:
    community = scope.community
    other = case.deal.other(peer.id)
    if case.stage in stages.RUNNING and case.section != "past" and other in community.replaced:
        return _REPLACED, left_ms(community, other)
    if case.stage == "agreed" and not community.is_here(other):
        return _LEFT, left_ms(community, other)
    was_given_away = case.warning == "taken" and not offer.comes_back
    if case.stage != "gone" or offer.author == peer.id or was_given_away:
        return None
    if offer.state == "closed":
        is_changed = offer.latest and not offer.is_deleted
        return _CHANGED if is_changed else _WITHDRAWN, closed_ms(peer, offer)
    key = scope.hidden_version(offer)
    return _UNLISTED, _hidden_ms(scope.circle, key) if key else left_ms(community, other)


def _hidden_ms(circle: Circle, key: MsgId) -> float:
    entries = (each for each in reversed(circle.minutes) if hidden_by(each).get(key))
    return next(entries, circle.minutes[0]).statement.received_ms
