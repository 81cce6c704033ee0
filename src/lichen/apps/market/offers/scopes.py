"""Which offers belong to which private circle. Call the synchronous functions in a thread.

An offer names its circle and is encrypted to that circle's group. But a circle can be *continued*
by a new one with another id, by its deputy or by an ordinary member. A ``Community`` is what
members see as one circle across such continuations, and a ``Scope`` is a community in which the
owner of this peer is a member. The lists, pages and actions of offers go by scopes.

An offer stays listed when its circle is continued in the same group, for as long as its author is
*here*: a member who has not left, been removed, or been replaced by a new key.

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
    """A private circle of which the owner is a member. ``Hidden`` keeps it out of logs."""

    circle: Circle
    """The circle in which the owner writes."""
    community: Community
    ids: frozenset[MsgId]
    """The circles whose offers belong here: this one, and related ones with the same group.

    It is ``community.ids``, computed once because every offer of a list is looked up in it.
    """
    hidden: Mapping[MsgId, FeedId]
    """The messages that are hidden here, each with the steward who hid it.

    They include what the steward of a continuation that has taken this circle over hides.
    """
    is_taken_over: bool
    """The owner has also joined a member's continuation, which lists this circle's offers."""

    @property
    def label(self) -> dict[str, str]:
        """Return the id and name of the circle, for a page."""
        return {"id": self.circle.id, "name": self.circle.name}

    def has(self, offer: Offer) -> bool:
        """Return whether an offer was made to one of ``ids``, whether it is still listed or not."""
        return offer.circle in self.ids and offer.group == self.circle.group

    def lists(self, offer: Offer) -> bool:
        """Return whether an offer is this circle's, by a member, and not deleted, edited or hidden.

        Whether it is closed or has expired is for the caller to check.
        """
        is_gone = offer.is_deleted or offer.latest or self.hidden_version(offer)
        return self.has(offer) and self.community.is_here(offer.author) and not is_gone

    def hidden_version(self, offer: Offer) -> MsgId | None:
        """Return the id by which the steward has hidden an offer; None if it is not hidden.

        An edited offer has several versions. The steward can hide its card in the chat, which names
        the first, or use its page, which shows the newest.
        """
        version_ids = (offer.id, offer.first, offer.latest)
        return next((version_id for version_id in version_ids if version_id in self.hidden), None)


def read_scopes(peer: Peer) -> list[Scope]:
    """Return the owner's private circles, oldest first, except those that are taken over."""
    return [scope for scope in all_scopes(peer) if not scope.is_taken_over]


def all_scopes(peer: Peer) -> list[Scope]:
    """Return the owner's private circles, oldest first, and then those that are taken over."""
    # A home is the circle in which the owner writes, of which each community has one.
    homes = [(home, peer.circles.community(home)) for home in peer.circles.homes() if home.group]
    continuations: dict[MsgId, list[Circle]] = {}
    for circle, community in homes:
        for circle_id in community.ids - {circle.id}:
            continuations.setdefault(circle_id, []).append(circle)
    scopes = []
    for circle, community in homes:
        later = continuations.get(circle.id, [])
        hidden = {
            key: steward for hiding in (*later, circle) for key, steward in hiding.hidden.items()
        }
        scopes.append(Scope(circle, community, community.ids, hidden, is_taken_over=bool(later)))
    return sorted(scopes, key=lambda scope: scope.is_taken_over)


def scope_of(scopes: Iterable[Scope], offer: Offer | None) -> Scope | None:
    """Return the first scope that has an offer; None if it is public, or the owner is no member."""
    return next((scope for scope in scopes if offer and scope.has(offer)), None)


async def open_scope(peer: Peer, text: str) -> Scope:
    """Return the scope of the circle whose id or name is ``text``.

    Raises ApiError if there is no such circle, it is public, or the owner is no member.
    """
    circle = await peer.circles.find(text)
    if circle.group is None:
        raise ApiError("refused", N_("Only a private circle has offers of its own."))
    scopes = await asyncio.to_thread(all_scopes, peer)
    # A circle's own community comes before a continuation that has taken it over. ``line`` has a
    # circle and its continuations by deputies, but not those by other members.
    scopes.sort(key=lambda scope: all(circle.id != part.id for part in scope.community.line))
    for scope in scopes:
        if circle.id in scope.ids:
            return scope
    raise ApiError("refused", N_("Only members can lend and borrow in this circle."))
