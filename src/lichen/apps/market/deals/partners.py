"""The people with whom the owner has an open deal, and so keeps syncing.

``market/replication.py`` has their feeds replicated. Otherwise a loan would stop syncing when, for
example, the borrower is removed from the circle that both were in.
"""

from lichen.apps.market.deals import queries
from lichen.feed.message import FeedId
from lichen.sdk import Peer

LAST_STEP_MS = 14 * 86_400_000
"""How long an agreed deal that is over still counts, from the owner's last step.

The other party has yet to get that step.
"""


def partners_of(peer: Peer, now_ms: float) -> set[FeedId]:
    """Return the other party of each open or recent deal in which the owner took a step.

    A request that the owner has not answered does not count, since anybody can send one. Nor does a
    deal that the owner only witnesses. Blocking.
    """
    partners = set()
    for deal in queries.my_deals(peer):
        own_step_times_ms = [step.at_ms for step in deal.steps if step.author == peer.id]
        if not (own_step_times_ms and deal.is_party(peer.id)):
            continue
        was_agreed = deal.step("agree") is not None
        if not deal.is_over or (was_agreed and now_ms < max(own_step_times_ms) + LAST_STEP_MS):
            partners.add(deal.other(peer.id))
    return partners
