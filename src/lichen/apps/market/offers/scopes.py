"""Which offers belong to which private circle. Call the synchronous functions in a thread.

An offer names its circle and is encrypted to that circle's group. It stays listed when the circle
is continued in the same group, for as long as its author is here, as ``Community`` defines that.

An ordinary member's continuation *takes over* the offers of its original for whoever has joined it,
so that lists of all circles have each offer once. The original may go on, however. Its own pages
therefore list its offers by its own members, who can still ask each other for them.
"""

import asyncio
from collections.abc import Iterable, Mapping

from lichen.apps.market.offers.content import Offer
from lichen.feed.boxes.hidden import Hidden
from lichen.sdk import ApiError, Circle, Community, FeedId, MsgId, Peer
from lichen.words import N_


class Scope(Hidden, frozen=True):
    """A private circle of which the owner is a member."""

    circle: Circle
    """The circle in which the owner writes."""
    community: Community
    ids: frozenset[MsgId]
    """``community.ids``, which every offer of a list is looked up in."""
    hidden: Mapping[MsgId, FeedId]
    """What its steward hides, and the steward of a continuation that has taken it over."""
    is_taken_over: bool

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
        return next((key for key in keys if key in self.hidden), None)


def read_scopes(peer: Peer) -> list[Scope]:
    """Return the owner's private circles, oldest first, except those that are taken over."""
    return [scope for scope in all_scopes(peer) if not scope.is_taken_over]


def all_scopes(peer: Peer) -> list[Scope]:
    """Return the owner's private circles, oldest first, and then those that are taken over."""
    homes = [(c, peer.circles.community(c)) for c in peer.circles.homes() if c.group]
    continuations: dict[MsgId, list[Circle]] = {}
    for circle, community in homes:
        for key in community.ids - {circle.id}:
            continuations.setdefault(key, []).append(circle)
    scopes = []
    for circle, community in homes:
        later = continuations.get(circle.id, [])
        hidden = {key: by for c in (*later, circle) for key, by in c.hidden.items()}
        scopes.append(Scope(circle, community, community.ids, hidden, is_taken_over=bool(later)))
    return sorted(scopes, key=lambda scope: scope.is_taken_over)


def scope_of(scopes: Iterable[Scope], offer: Offer | None) -> Scope | None:
    """Return the circle of an offer; None if it is public, or the owner is no member."""
    return next((each for each in scopes if offer and each.has(offer)), None)


async def open_scope(peer: Peer, text: str) -> Scope:
    """Return the circle with an id or a name. Raises ApiError."""
    circle = await peer.circles.find(text)
    if circle.group is None:
        raise ApiError("refused", N_("Only a private circle has offers of its own."))
    scopes = await asyncio.to_thread(all_scopes, peer)
    # A circle's own community comes before a continuation that has taken it over.
    scopes.sort(key=lambda scope: all(circle.id != c.id for c in scope.community.line))
    for scope in scopes:
        if circle.id in scope.ids:
            return scope
    raise ApiError("refused", N_("Only members can lend and borrow in this circle."))
