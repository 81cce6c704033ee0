"""What the owner should pay back and get back in an account. Call these functions in a thread.

An account has one balance for each person, so a debt is not owed to anybody in particular. This
module reads the account's totals from the tables of ``view.py``, and lets ``payments.py`` make a
*plan* of who pays whom. Pages and methods show the part that concerns the *owner*, whose key this
peer holds.

An entry's *payer* is whoever got something. So a debtor who pays back is the entry's author and
*payee*. The tables have amounts in thousandths, and the ``state`` 0 for an unanswered entry.

A circle's steward can replace a member's key. The plan treats all keys of a person as their newest
one, whereas the old balance is *carried* over only once that key agrees to the account.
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
"""The default note of a repayment."""

# The unanswered entries that may be repayments. Older versions mark no repayments, so any entry
# that raises its author's balance may be one, unless it is the share of a bill.
# ``state < 2`` is redundant, but SQLite uses the partial index of open entries only with it.
_POSSIBLE_REPAYMENTS = """
SELECT author, payer, sum(amount) FROM market_entries INDEXED BY market_entries_open
WHERE book = ? AND state < 2 AND state = 0 AND payee = author
AND NOT EXISTS (SELECT 1 FROM market_shares WHERE entry = key) GROUP BY author, payer
"""
_OWN_WAITING_REPAYMENTS = """
SELECT ifnull(sum(amount), 0) FROM market_entries
WHERE book = ? AND author = ? AND state < 2 AND state = 0 AND is_repayment
"""
# The totals of confirmed entries. ``dealt_ms`` is the time of the pair's newest entry that is no
# repayment, or NULL. The order is that of the plan's turns, and is the same on every peer.
_PAIRS = """
SELECT payer, payee, total, dealt_ms FROM market_pairs WHERE book = ?
ORDER BY dealt_ms DESC, payee, payer
"""


class OwnPayments(NamedTuple):
    """The owner's part in settling an account, without the repayments that are entered already."""

    to_pay: dict[FeedId, Decimal]
    """By recipient, the likeliest first.

    Somebody who has left settles first with those they dealt with, so the owner may have to pass
    money on. The sum can then exceed the owner's debt.
    """
    to_get: dict[FeedId, Decimal]


def own_payments(peer: Peer, account: Account) -> OwnPayments:
    """Return whom the owner should pay, and who should pay the owner."""
    payments = OwnPayments({}, {})
    # An owner who neither takes part nor has a balance has nothing to settle. Nor has a key whose
    # balance a newer key has taken over.
    if peer.id not in account.traders or peer.id in account.carried:
        return payments
    # The plan names a person by their newest key, which may not hold their balance yet.
    own_key = account.replaced.get(peer.id, peer.id)
    for (debtor, creditor), thousandths in plan_of(_books_of(peer, account)).items():
        amount = amount_of(thousandths, account.unit).value
        if debtor == own_key:
            payments.to_pay[FeedId(creditor)] = amount
        elif creditor == own_key:
            payments.to_get[FeedId(debtor)] = amount
    return payments


def may_have_been_proposed(peer: Peer, account: Account, creditor: FeedId) -> bool:
    """Return whether the fallback plan tells the owner to pay ``creditor``.

    ``payments.py`` proposes that plan while its direct plan is unusable. The owner may have read
    the proposal and paid, before somebody else's repayment made the direct plan usable.
    """
    return (peer.id, creditor) in fallback_plan(_books_of(peer, account))


def repayable(account: Account, to_pay: Mapping[FeedId, Decimal]) -> dict[FeedId, Decimal]:
    """Return the payments of ``to_pay`` whose recipient could confirm an entry now."""
    # A new key is suggested in place of the old one even before it has agreed to the account.
    can_confirm = set(filter(account.can_ask, account.traders))
    return {feed: amount for feed, amount in to_pay.items() if feed in can_confirm}


def repaying(peer: Peer, account: Account) -> Decimal:
    """Return the total of the owner's unanswered repayments.

    Those that a change of members or keys keeps from being confirmed are left out.
    """
    rows: list[Any] = peer.private.views.read(_OWN_WAITING_REPAYMENTS, (account.book, peer.id))
    hindered = (entry for entry in own_hindered(peer, account) if entry.state == "claimed")
    stuck = sum(entry.amount for entry in hindered if entry.is_repayment)
    return amount_of(rows[0][0], account.unit).value - stuck


def _books_of(peer: Peer, account: Account) -> Books:
    """Return what the plan depends on, without reading any confirmed entry."""

    def pair_of(first: FeedId, second: FeedId) -> Pair:
        return account.replaced.get(first, first), account.replaced.get(second, second)

    received: Counter[Pair] = Counter()
    turns = []
    pairs: list[Any] = peer.private.views.read(_PAIRS, (account.book,))
    for payer, payee, total, dealt_ms in pairs:
        debtor, creditor = pair_of(payer, payee)
        received[debtor, creditor] += total
        # A pair with nothing but repayments gets no turn. The payer of a turn is whoever paid for
        # the other, and so the payee of the entries.
        if dealt_ms is not None:
            turns.append(Turn(payer=creditor, sharers=(debtor,)))

    waiting: Counter[Pair] = Counter()
    entered: list[Any] = peer.private.views.read(_POSSIBLE_REPAYMENTS, (account.book,))
    for author, recipient, total in entered:
        # Nobody can confirm the entry of a key whose balance has been taken over.
        if author not in account.carried:
            waiting[pair_of(author, recipient)] += total

    balances = added_up(account.balances, account.replaced)
    # A new key that has yet to take its old balance over must not count as having left.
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
