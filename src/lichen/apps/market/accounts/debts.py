"""What the owner could pay back, and to whom. Call these functions in a thread.

An account has one balance for each person, and anybody can be paid. But people pay back whoever
paid for them, so the suggestions follow the entries between each two.
"""

from collections import Counter
from decimal import Decimal
from typing import Any

from lichen.apps.market.accounts.rules import ZERO, Account
from lichen.apps.market.amounts import amount_of
from lichen.sdk import FeedId, Peer, as_list
from lichen.words import N_

NOTE = N_("Paid back")

# The shares of the owner's own bills are no repayments. The index needs its own condition.
_ENTERED = """
SELECT payer, sum(amount) FROM market_entries
WHERE book = ?1 AND author = ?2 AND state < 2 AND state = 0 AND payee = ?2
AND NOT EXISTS (SELECT 1 FROM market_shares WHERE entry = key) GROUP BY payer
"""
_CONFIRMED = """
SELECT payer, payee, sum(amount) FROM market_entries WHERE book = ?1 AND state = 3
AND (payer IN (SELECT value FROM json_each(?2)) OR payee IN (SELECT value FROM json_each(?2)))
GROUP BY payer, payee
"""


def unpaid(peer: Peer, account: Account) -> Decimal:
    """Return the owner's debt, less the repayments that wait for a confirmation."""
    debt = -account.balances.get(peer.id, ZERO)
    if debt > 0:
        debt -= amount_of(sum(_entered(peer, account).values()), account.unit).value
    return max(debt, ZERO)


def debts_of(peer: Peer, account: Account) -> dict[FeedId, Decimal]:
    """Return what the owner owes to whom, the likeliest first. None exceeds the whole debt."""
    most = unpaid(peer, account)
    if not most:
        return {}
    owed: Counter[FeedId] = Counter()
    owed.subtract(_entered(peer, account))
    own = account.keys_of(peer.id)
    rows: list[Any] = peer.private.views.read(_CONFIRMED, (account.book, as_list(own)))
    for payer, payee, total in rows:
        other, change = (payee, total) if payer in own else (payer, -total)
        owed[account.carried.get(other, other)] += change
    others = [feed for feed in account.traders if feed != peer.id]
    debts = {feed: amount_of(owed[feed], account.unit).value for feed in others if owed[feed] > 0}
    # Whoever paid for the owner may have been paid by somebody else, and have left.
    debts = debts or {feed: account.balances[feed] for feed in others if account.balances[feed] > 0}
    order = sorted(debts, key=lambda feed: (account.balances[feed] <= 0, -debts[feed]))
    return {feed: min(debts[feed], most) for feed in order}


def _entered(peer: Peer, account: Account) -> dict[FeedId, int]:
    rows: list[Any] = peer.private.views.read(_ENTERED, (account.book, peer.id))
    return dict(rows)
