"""What the owner should pay back and get back. Call these functions in a thread.

They read the totals of an account, and ``payments.py`` decides who pays whom.
"""

from collections import Counter
from collections.abc import Mapping
from decimal import Decimal
from typing import Any, NamedTuple

from lichen.apps.market.accounts.payments import Books, fallback_plan, plan_of
from lichen.apps.market.accounts.queries import own_hindered
from lichen.apps.market.accounts.rules import Account, added_up
from lichen.apps.market.amounts import SCALE, amount_of
from lichen.apps.market.payment_plan import Pair, Turn
from lichen.sdk import FeedId, Peer
from lichen.words import N_

NOTE = N_("Paid back")

# Older versions mark no repayments, so any entry that raises its author's balance may be one,
# unless it is the share of a bill. The index needs its own condition.
_ENTERED = """
SELECT author, payer, sum(amount) FROM market_entries INDEXED BY market_entries_open
WHERE book = ? AND state < 2 AND state = 0 AND payee = author
AND NOT EXISTS (SELECT 1 FROM market_shares WHERE entry = key) GROUP BY author, payer
"""
_WAITING = """
SELECT ifnull(sum(amount), 0) FROM market_entries
WHERE book = ? AND author = ? AND state < 2 AND state = 0 AND is_repayment
"""
_PAIRS = """
SELECT payer, payee, total, dealt_ms FROM market_pairs WHERE book = ?
ORDER BY dealt_ms DESC, payee, payer
"""


class OwnPayments(NamedTuple):
    """The owner's part in settling an account, without the repayments that are entered already."""

    to_pay: dict[FeedId, Decimal]
    """By recipient, the likeliest first. It can exceed the owner's debt if somebody has left."""
    to_get: dict[FeedId, Decimal]


def own_payments(peer: Peer, account: Account) -> OwnPayments:
    """Return whom the owner should pay, and who should pay the owner."""
    payments = OwnPayments({}, {})
    # The plan names a person by their newest key, which may not hold their balance yet.
    if peer.id not in account.traders or peer.id in account.carried:
        return payments
    own_key = account.replaced.get(peer.id, peer.id)
    for (debtor, creditor), thousandths in plan_of(_books_of(peer, account)).items():
        amount = amount_of(thousandths, account.unit).value
        if debtor == own_key:
            payments.to_pay[FeedId(creditor)] = amount
        elif creditor == own_key:
            payments.to_get[FeedId(debtor)] = amount
    return payments


def may_have_been_proposed(peer: Peer, account: Account, creditor: FeedId) -> bool:
    """Return whether the owner would be told to pay somebody, if the direct plan were unusable.

    The owner may have read that proposal and paid, before another repayment changed the plan.
    """
    return (peer.id, creditor) in fallback_plan(_books_of(peer, account))


def repayable(account: Account, to_pay: Mapping[FeedId, Decimal]) -> dict[FeedId, Decimal]:
    """Return those of the owner's payments that the owner can enter."""
    # A new key is suggested in place of the old one even before it has agreed to the account.
    can_confirm = set(filter(account.can_ask, account.traders))
    return {feed: amount for feed, amount in to_pay.items() if feed in can_confirm}


def repaying(peer: Peer, account: Account) -> Decimal:
    """Return the total of the owner's repayments that wait, and can be confirmed."""
    rows: list[Any] = peer.private.views.read(_WAITING, (account.book, peer.id))
    hindered = (each for each in own_hindered(peer, account) if each.state == "claimed")
    stuck = sum(each.amount for each in hindered if each.is_repayment)
    return amount_of(rows[0][0], account.unit).value - stuck


def _books_of(peer: Peer, account: Account) -> Books:
    def pair_of(first: FeedId, second: FeedId) -> Pair:
        return account.replaced.get(first, first), account.replaced.get(second, second)

    received: Counter[Pair] = Counter()
    turns = []
    pairs: list[Any] = peer.private.views.read(_PAIRS, (account.book,))
    for payer, payee, total, dealt_ms in pairs:
        debtor, creditor = pair_of(payer, payee)
        received[debtor, creditor] += total
        if dealt_ms is not None:
            turns.append(Turn(payer=creditor, sharers=(debtor,)))

    waiting: Counter[Pair] = Counter()
    entered: list[Any] = peer.private.views.read(_ENTERED, (account.book,))
    for author, recipient, total in entered:
        # Nobody can confirm the entry of a key whose balance has been taken over.
        if author not in account.carried:
            waiting[pair_of(author, recipient)] += total

    balances = added_up(account.balances, account.replaced)
    heirs = account.to_carry.values()
    present = {feed for feed in account.people if account.has(feed) or feed in heirs}
    return Books(
        balances={person: int(balance * SCALE) for person, balance in balances.items()},
        received=received,
        waiting=waiting,
        turns=turns,
        # Without the minutes nobody is known to take part, nor to have left.
        present=set(balances) if account.lacks_minutes else present,
    )
