"""The people with whom the owner has an open deal, and so keeps syncing."""

from lichen.apps.market.deals import queries
from lichen.feed.message import FeedId
from lichen.sdk import Peer

LAST_STEP_MS = 14 * 86_400_000
"""How long a deal still counts after the owner's last step, which the other party has to get."""


def partners_of(peer: Peer, now_ms: float) -> set[FeedId]:
    """Return the other party of each open deal in which the owner took a step. Blocking.

    A request that the owner has not answered does not count, since anybody can send one.
    """
    found = set()
    for deal in queries.my_deals(peer):
        own_ms = [step.at_ms for step in deal.steps if step.author == peer.id]
        if not (own_ms and deal.is_party(peer.id)):
            continue
        has_begun = deal.step("agree") is not None
        if not deal.is_over or (has_begun and now_ms < max(own_ms) + LAST_STEP_MS):
            found.add(deal.other(peer.id))
    return found
