"""With whom an open balance in expenses keeps syncing.

The people in a group replicate each other, also after one of them has left its circle. Whoever
leaves the group too stops fetching the members' feeds and can no longer write there, but still has
the key to read a repayment that a member enters.
"""

from lichen.apps.market.expenses.view import has_expenses
from lichen.sdk import FeedId, Peer


def feeds_to_settle(peer: Peer) -> set[FeedId]:
    """Return the leavers who are not even, and if the owner is one, the members too. Blocking."""
    if not has_expenses(peer):
        return set()
    from lichen.apps.market.expenses.books import own_books  # noqa: PLC0415 (only with a bill)

    feeds: set[FeedId] = set()
    for book in own_books(peer):
        circles = peer.circles.in_group(book.home.readers)
        # Whoever was removed for good gets no new key, and nothing that they write counts.
        excluded = {key for circle in circles for key in circle.removals.excluded}
        uneven = {person for unit in book.ledger.units for person in book.ledger.balances(unit)}
        leavers = uneven - book.roster.present - excluded
        if peer.id in leavers:
            feeds |= leavers | book.roster.present
        elif peer.id in book.roster.present:
            feeds |= leavers
    return feeds - {peer.id}
