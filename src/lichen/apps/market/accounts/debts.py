"""What the owner could pay back, and to whom. Call these functions in a thread.

An account has one balance for each person, and anybody can be paid. Only those who are owed
something are suggested, so that no money has to be passed on. Among them, whoever paid for the
owner comes first.
"""

from collections import Counter
from collections.abc import Mapping
from decimal import Decimal
from typing import Any

from lichen.apps.market.accounts.queries import own_hindered
from lichen.apps.market.accounts.rules import ZERO, Account, added_up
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
_WAITING = """
SELECT ifnull(sum(amount), 0) FROM market_entries
WHERE book = ? AND author = ? AND state < 2 AND state = 0 AND is_repayment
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


def repaying(peer: Peer, account: Account) -> Decimal:
    """Return the total of the owner's repayments that wait, and can be confirmed."""
    rows: list[Any] = peer.private.views.read(_WAITING, (account.book, peer.id))
    hindered = (each for each in own_hindered(peer, account) if each.state == "claimed")
    stuck = sum(each.amount for each in hindered if each.is_repayment)
    return amount_of(rows[0][0], account.unit).value - stuck


def repayable(peer: Peer, account: Account) -> dict[FeedId, Decimal]:
    """Return the debts whose repayment the owner can enter."""
    # A new key is suggested in place of the old one even before it has agreed to the account.
    can_confirm = set(filter(account.can_ask, account.traders))
    return {feed: part for feed, part in debts_of(peer, account).items() if feed in can_confirm}


def debts_of(peer: Peer, account: Account) -> dict[FeedId, Decimal]:
    """Return how the owner's unpaid debt is best divided, the likeliest person first."""
    debt = unpaid(peer, account)
    if not debt:
        return {}
    paid: Counter[FeedId] = Counter(_entered(peer, account))
    between: Counter[FeedId] = Counter()
    own = account.keys_of(peer.id)
    rows: list[Any] = peer.private.views.read(_CONFIRMED, (account.book, as_list(own)))
    for payer, payee, total in rows:
        other, change = (payee, total) if payer in own else (payer, -total)
        between[other] += change

    def by_person(thousandths: Counter[FeedId]) -> dict[FeedId, Decimal]:
        values = {f: amount_of(each, account.unit).value for f, each in thousandths.items()}
        return added_up(values, account.replaced)

    between.subtract(paid)
    entered = by_person(paid)
    balances = added_up(account.balances, account.replaced)
    claims = {f: each - entered.get(f, ZERO) for f, each in balances.items() if f != peer.id}
    return divide_debt(debt, claims, by_person(between))


def divide_debt(
    debt: Decimal, claims: Mapping[FeedId, Decimal], between: Mapping[FeedId, Decimal]
) -> dict[FeedId, Decimal]:
    """Divide a debt so that nobody gets more than their claim, which is their balance.

    Each first gets what the entries ``between`` them and the debtor add up to.
    """
    owed = [feed for feed in claims if claims[feed] > 0]
    owed.sort(key=lambda feed: (-max(between.get(feed, ZERO), ZERO), -claims[feed]))
    parts = dict.fromkeys(owed, ZERO)
    for most in (between, claims):
        for feed in owed:
            room = min(most.get(feed, ZERO), claims[feed]) - parts[feed]
            more = max(min(room, debt), ZERO)
            parts[feed] += more
            debt -= more
    return {feed: part for feed, part in parts.items() if part}


def _entered(peer: Peer, account: Account) -> dict[FeedId, int]:
    rows: list[Any] = peer.private.views.read(_ENTERED, (account.book, peer.id))
    return dict(rows)
