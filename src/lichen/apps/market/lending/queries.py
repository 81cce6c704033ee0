"""What the pages of lending show. Call these functions in a thread."""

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
    """The offer of a circle, from the owner's point of view."""

    offer: Offer
    status: str
    """``open``, ``own``, ``asked`` by the owner, ``promised``, ``hidden`` or ``gone``."""
    has_expired: bool = False
    """It is ``gone`` only because its time is up, which nobody has decided."""

    @property
    def is_withheld(self) -> bool:
        """Return whether its card shows neither title nor picture."""
        return self.status == "hidden" or self.offer.is_deleted

    def heading(self, words: Words) -> str:
        """Return the title of its card."""
        if self.is_withheld:
            return words.gettext("Offer or need")
        return clean_line(self.offer.title, HEADING_CHARACTERS_MAX)

    def line(self, words: Words) -> str:
        """Return its terms, or why it cannot be asked for."""
        return describe_item(self.offer, "expired" if self.has_expired else self.status, words)


def items_of(
    peer: Peer, found: Iterable[Offer], now: float, within: Scope | None = None
) -> list[Item]:
    """Return offers of circles with their status, which can differ ``within`` one circle."""
    scopes = [within] if within else read_scopes(peer)
    requests = (each for each in deals.my_deals(peer) if each.state == "asked")
    asked = {each.terms.offer for each in requests if each.steps[0].author == peer.id}
    items = []
    for offer in found:
        status = offer.status(now * 1000)
        is_listed = any(each.lists(offer) for each in scopes)
        has_expired = is_listed and status == "expired"
        if (scope := scope_of(scopes, offer)) and scope.hidden_version(offer):
            status = "hidden"
        elif status in {"closed", "expired"} or not is_listed:
            status = "gone"
        elif status == "open" and offer.author == peer.id:
            status = "own"
        elif status == "open" and offer.id in asked:
            status = "asked"
        items.append(Item(offer, status, has_expired))
    return items


def read_card(peer: Peer, key: MsgId) -> Item | None:
    """Return the offer of a circle for its card in the chat; None for a public one."""
    offer = offers.read_newest(peer, [key]).get(key) if offers.is_encrypted(peer, key) else None
    return items_of(peer, [offer], time.time())[0] if offer else None


def my_loans(peer: Peer, now: float) -> list[Case]:
    """Return the owner's deals in circles, with the open requests last and the earliest first.

    Requests that were withdrawn unanswered are left out, and so are those that were made again.
    """
    cases = [
        case
        for case in deals.my_cases(peer, now)
        if case.stage
        and (case.section != "past" or any(step.author == peer.id for step in case.deal.steps))
    ]
    asked = {case.deal.terms.offer for case in cases}
    requests = (case for case in cases if case.section == "asked")
    others = (
        case
        for case in cases
        if case.section != "asked"
        and not (case.stage == "gone" and case.offer and case.offer.latest in asked)
    )
    return [*others, *sorted(requests, key=lambda case: case.deal.steps[0].at_ms)]


def circles_of(peer: Peer, found: Iterable[Offer]) -> dict[MsgId, Circle]:
    """Return the circle of each offer, even if the owner is no longer in it."""
    scopes = read_scopes(peer)
    circles = {}
    for offer in found:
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
    own = (each for each in offers.own_offers(peer) if scope_of(scopes, each))
    free = (each for each in own if each.state == "open" and not each.promises)
    return items_of(peer, islice(free, offers.AUTHOR_OFFERS_MAX), now)
