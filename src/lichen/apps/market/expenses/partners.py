"""Whose feeds must keep syncing so that an open balance in a circle's expenses can be settled.

A private circle lives in an encrypted *group*. The people in a group replicate each other, also
after one of them has become a *leaver* by leaving its circle. Whoever leaves the group too stops
fetching the members' feeds and can no longer write there, but still has the key to read a repayment
that a member enters. So ``market/replication.py`` asks replication for the feeds named here.
"""

from lichen.apps.market.expenses.view import has_expenses
from lichen.sdk import FeedId, Peer


def feeds_to_settle(peer: Peer) -> set[FeedId]:
    """Return the feeds that the owner, this peer's user, must sync with. Blocking.

    For a member, these are the leavers whose balance is not zero. For such a leaver, they are the
    members and the other such leavers. A leaver who is even needs nobody.
    """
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
