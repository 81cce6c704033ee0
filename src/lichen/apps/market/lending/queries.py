"""The offers and deals of private circles, as the pages of lending and the chat show them.

*The owner* is the person whose key this peer holds. A ``Scope`` is a private circle of theirs,
which lists an offer while its author is a member and it is not deleted, edited or hidden. A
``Case`` is a deal as they see it, and has a ``stage`` only within a circle. A *loan* here is any
such deal, a gift too. A *card* is the post that shows an offer in the circle's chat.

Call these functions in a thread. ``now`` is in seconds.
"""

import time
from collections.abc import Iterable
from itertools import islice

from lichen.apps.market.deals import queries as deals
from lichen.apps.market.deals.api import Case
from lichen.apps.market.offers import queries as offers
from lichen.apps.market.offers.content import Offer
from lichen.apps.market.offers.scopes import Scope, read_scopes, scope_of
from lichen.apps.market.offers.wording import describe_item
from lichen.feed.boxes.hidden import Hidden
from lichen.sdk import Circle, MsgId, Peer, Words
from lichen.text.lines import clean_line

HEADING_CHARACTERS_MAX = 50


class Item(Hidden, frozen=True):
    """The offer of a circle, from the owner's point of view. ``Hidden`` keeps it out of logs."""

    offer: Offer
    status: str
    """Whether the owner can ask for it, which they can if it is ``open``.

    Otherwise it is their ``own``, already ``asked`` for by them, ``promised`` in a deal, ``hidden``
    by the steward, or ``gone``: closed, expired or unlisted.
    """
    has_expired: bool = False
    """The offer is listed but its time is up, so it is called expired rather than unavailable."""

    @property
    def is_withheld(self) -> bool:
        """Return whether the offer's card shows neither title nor picture."""
        return self.status == "hidden" or self.offer.is_deleted

    def heading(self, words: Words) -> str:
        """Return the title of its card."""
        if self.is_withheld:
            return words.gettext("Offer or need")
        return clean_line(self.offer.title, HEADING_CHARACTERS_MAX)

    def line(self, words: Words) -> str:
        """Return the offer's terms, or why it cannot be asked for."""
        return describe_item(self.offer, "expired" if self.has_expired else self.status, words)


def items_of(
    peer: Peer, circle_offers: Iterable[Offer], now: float, within: Scope | None = None
) -> list[Item]:
    """Return offers of circles with their status, in the same order.

    By default any circle of the owner may list an offer. With ``within``, only that one counts,
    which matters where a circle and a member's continuation of it have different members.
    """
    scopes = [within] if within else read_scopes(peer)
    requests = (deal for deal in deals.my_deals(peer) if deal.state == "asked")
    # A deal's first step is its request.
    asked_offer_ids = {deal.terms.offer for deal in requests if deal.steps[0].author == peer.id}
    items = []
    for offer in circle_offers:
        status = offer.status(now * 1000)
        is_listed = any(scope.lists(offer) for scope in scopes)
        has_expired = is_listed and status == "expired"
        if (scope := scope_of(scopes, offer)) and scope.hidden_version(offer):
            status = "hidden"
        elif status in {"closed", "expired"} or not is_listed:
            status = "gone"
        elif status == "open" and offer.author == peer.id:
            status = "own"
        elif status == "open" and offer.id in asked_offer_ids:
            status = "asked"
        items.append(Item(offer, status, has_expired))
    return items


def read_card(peer: Peer, key: MsgId) -> Item | None:
    """Return the newest version of an offer for its card; None if it is public or not stored."""
    offer = offers.read_newest(peer, [key]).get(key) if offers.is_encrypted(peer, key) else None
    return items_of(peer, [offer], time.time())[0] if offer else None


def my_loans(peer: Peer, now: float) -> list[Case]:
    """Return the owner's deals in circles. Open requests come last, the earliest of them first.

    A deal that has ended before the owner took any step is left out. So is a request that lapsed
    when its offer was edited, once the owner has a deal about the newest version.
    """
    cases = [
        case
        for case in deals.my_cases(peer, now)
        if case.stage
        and (case.section != "past" or any(step.author == peer.id for step in case.deal.steps))
    ]
    offer_ids = {case.deal.terms.offer for case in cases}
    requests = (case for case in cases if case.section == "asked")
    others = (
        case
        for case in cases
        if case.section != "asked"
        and not (case.stage == "gone" and case.offer and case.offer.latest in offer_ids)
    )
    return [*others, *sorted(requests, key=lambda case: case.deal.steps[0].at_ms)]


def circles_of(peer: Peer, circle_offers: Iterable[Offer]) -> dict[MsgId, Circle]:
    """Return the circle for the id of each offer, even if the owner is no longer in it.

    An offer is left out if its circle is unknown here, or if it names a circle to whose group it
    was not encrypted.
    """
    scopes = read_scopes(peer)
    circles = {}
    for offer in circle_offers:
        scope = scope_of(scopes, offer)
        circle = scope.circle if scope else peer.circles.get(offer.circle or "")
        if circle and circle.group == offer.group:
            circles[offer.id] = circle
    return circles


def loans_in(peer: Peer, scope: Scope, now: float) -> list[Case]:
    """Return the owner's deals about the offers of one circle."""
    return [case for case in my_loans(peer, now) if case.offer and scope.has(case.offer)]


def own_items(peer: Peer, now: float) -> list[Item]:
    """Return the owner's offers in circles that are neither closed nor promised."""
    scopes = read_scopes(peer)
    own_offers = (offer for offer in offers.own_offers(peer) if scope_of(scopes, offer))
    available = (offer for offer in own_offers if offer.state == "open" and not offer.promises)
    return items_of(peer, islice(available, offers.AUTHOR_OFFERS_MAX), now)
