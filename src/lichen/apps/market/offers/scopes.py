"""Which offers belong to which private circle. Call the synchronous functions in a thread.

An offer names its circle and is encrypted to that circle's group. It stays listed when the circle
is continued in the same group, for as long as its author is here, as ``Community`` defines that.
"""

import asyncio
from collections.abc import Iterable

from lichen.apps.market.offers.content import Offer
from lichen.feed.boxes.hidden import Hidden
from lichen.sdk import ApiError, Circle, Community, MsgId, Peer
from lichen.words import N_


class Scope(Hidden, frozen=True):
    """A private circle of which the owner is a member."""

    circle: Circle
    """The circle in which the owner writes."""
    community: Community
    ids: frozenset[MsgId]
    """``community.ids``, which every offer of a list is looked up in."""

    @property
    def label(self) -> dict[str, str]:
        """Return the id and name of the circle, for a page."""
        return {"id": self.circle.id, "name": self.circle.name}

    def has(self, offer: Offer) -> bool:
        """Return whether an offer was made to this circle."""
        return offer.circle in self.ids and offer.group == self.circle.group

    def lists(self, offer: Offer) -> bool:
        """Return whether an offer is this circle's, is by a member, and is current and visible."""
        is_gone = offer.is_deleted or offer.latest or self.hidden_version(offer)
        return self.has(offer) and self.community.is_here(offer.author) and not is_gone

    def hidden_version(self, offer: Offer) -> MsgId | None:
        """Return the id by which the steward has hidden an offer. Its card names the first."""
        keys = (offer.id, offer.first, offer.latest)
        return next((key for key in keys if key in self.circle.hidden), None)


def read_scopes(peer: Peer) -> list[Scope]:
    """Return the owner's private circles, oldest first. A continued one is in its continuation."""
    scopes = []
    for circle in peer.circles.homes():
        if circle.group:
            community = peer.circles.community(circle)
            scopes.append(Scope(circle, community, community.ids))
    # A member's continuation is a home beside its original, but takes over that one's offers.
    taken_over = {key for scope in scopes for key in scope.ids if key != scope.circle.id}
    return [scope for scope in scopes if scope.circle.id not in taken_over]


def scope_of(scopes: Iterable[Scope], offer: Offer | None) -> Scope | None:
    """Return the circle of an offer; None if it is public, or the owner is no member."""
    return next((each for each in scopes if offer and each.has(offer)), None)


async def open_scope(peer: Peer, text: str) -> Scope:
    """Return the circle with an id or a name. Raises ApiError."""
    circle = await peer.circles.find(text)
    if circle.group is None:
        raise ApiError("refused", N_("Only a private circle has offers of its own."))
    for each in await asyncio.to_thread(read_scopes, peer):
        if circle.id in each.ids:
            return each
    raise ApiError("refused", N_("Only members can lend and borrow in this circle."))
