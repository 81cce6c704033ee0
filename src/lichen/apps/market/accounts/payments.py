"""Who should pay whom in an account, as pure functions of its balances.

An account has one balance for each person, and anybody can be paid. A *plan* is a set of payments
that brings all balances to zero. Every peer computes the payments of all debtors, and ``debts.py``
shows those of its owner. So people who are in sync never overpay a creditor between them.

The *direct* plan divides each debt by itself, first among those who paid for the debtor. It is used
unless its payments together overpay somebody, or send a *leaver* (somebody who no longer takes
part) more than the debtor owes that leaver. Then ``payment_plan.settle_up`` makes the *fallback*
plan, in which leavers settle first, and the others take turns in pairs. A repayment can make the
direct plan usable, and so change what others are told to pay. Payments that all come from the
earlier plan still end at zero.

A repayment is *waiting* from when the debtor enters it until the creditor answers. It counts as
made meanwhile, or it would be proposed again. Amounts are thousandths of the account's unit.
"""

from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from typing import NamedTuple

from lichen.apps.market.payment_plan import Pair, Turn, settle_up
from lichen.feed.message import FeedId

Plan = dict[Pair, int]
"""The amount that the first person of each pair should pay to the second."""


class Books(NamedTuple):
    """What the plan of an account depends on. A person is named by their newest key."""

    balances: Mapping[FeedId, int]
    """From confirmed entries. A debt is below zero."""
    received: Counter[Pair]
    """The total that the first person got from the second in confirmed entries."""
    waiting: Counter[Pair]
    """What the first person says they gave the second, who has not answered yet."""
    turns: Sequence[Turn]
    """The pairs who have dealt with each other, the most recent first, for the fallback plan."""
    present: Collection[FeedId]
    """Who takes part. Everybody else is a *leaver*."""

    def owed(self, debtor: FeedId, creditor: FeedId) -> int:
        """Return what confirmed entries leave ``debtor`` owing ``creditor``; it may be negative."""
        return self.received[debtor, creditor] - self.received[creditor, debtor]


def plan_of(books: Books) -> Plan:
    """Return the payments that are still to be entered, each debtor's likeliest first."""
    balances, counted = _after_waiting(books)
    direct = _direct_plan(books)
    if _settles(direct, balances) and not _passes_debts_to_leavers(direct, books):
        return direct
    return _plan_by_turns(books, balances, counted)


def fallback_plan(books: Books) -> Plan:
    """Return the plan of ``settle_up``, even where the direct plan is the one to propose."""
    return _plan_by_turns(books, *_after_waiting(books))


def divide_debt(
    debt: int, claims: Mapping[FeedId, int], between: Mapping[FeedId, int]
) -> dict[FeedId, int]:
    """Divide one debt among creditors, and return the part of each who gets one.

    ``claims`` has the most that each may get, which is their balance. ``between`` has what the
    debtor owes each through the entries between the two. A first round pays that, the largest
    first, and a second spreads the rest of the debt up to the claims.
    """
    creditors = [person for person in claims if claims[person] > 0]
    creditors.sort(key=lambda person: (-max(between.get(person, 0), 0), -claims[person]))
    parts = dict.fromkeys(creditors, 0)
    for ceilings in (between, claims):
        for creditor in creditors:
            room = min(ceilings.get(creditor, 0), claims[creditor]) - parts[creditor]
            extra = max(min(room, debt), 0)
            parts[creditor] += extra
            debt -= extra
    return {creditor: part for creditor, part in parts.items() if part}


def _direct_plan(books: Books) -> Plan:
    """Divide each debt as if it were the only one. Two debtors may then pay the same claim."""
    entered: Counter[FeedId] = Counter()
    for (debtor, _creditor), amount in books.waiting.items():
        entered[debtor] += amount
    creditors = [person for person, balance in books.balances.items() if balance > 0]
    plan: Plan = {}
    for debtor, balance in books.balances.items():
        debt = -balance - entered[debtor]
        if debt <= 0:
            continue
        claims = {}
        between = {}
        for creditor in creditors:
            paid = books.waiting[debtor, creditor]
            claims[creditor] = books.balances[creditor] - paid
            between[creditor] = books.owed(debtor, creditor) - paid
        for creditor, part in divide_debt(debt, claims, between).items():
            plan[debtor, creditor] = part
    return plan


def _settles(plan: Plan, balances: Mapping[FeedId, int]) -> bool:
    """Return whether a plan pays every debt, and gives nobody more than their balance."""
    pays, gets = _totals(plan)
    return all(
        pays[person] >= -balance and gets[person] <= max(balance, 0)
        for person, balance in balances.items()
    )


def _passes_debts_to_leavers(plan: Plan, books: Books) -> bool:
    """Return whether anybody pays a leaver money that a third person owes that leaver.

    A leaver is meant to settle first with those they dealt with.
    """
    return any(
        amount > books.owed(debtor, creditor) - books.waiting[debtor, creditor]
        for (debtor, creditor), amount in plan.items()
        if creditor not in books.present
    )


def _after_waiting(books: Books) -> tuple[Counter[FeedId], Counter[Pair]]:
    """Return the balances after the waiting repayments, and how much of each repayment counts.

    A waiting entry is one person's word. It counts only up to what its author has to pay and the
    other person has to get, so that a mistyped one tells nobody to pay what they do not owe.
    """
    balances = Counter(books.balances)
    counted: Counter[Pair] = Counter()
    if not books.waiting:
        return balances, counted
    # The bounds come from a plan without the waiting repayments, and not from the balances, because
    # somebody may have to pass a leaver's money on.
    pays, gets = _totals(_plan_by_turns(books, balances, counted))
    # Sorted, so that every peer cuts the same repayments.
    for (debtor, creditor), amount in sorted(books.waiting.items()):
        paid = counted[debtor, creditor] = min(amount, pays[debtor])
        received = min(paid, gets[creditor])
        pays[debtor] -= paid
        gets[creditor] -= received
        balances[debtor] += paid
        balances[creditor] -= received
    return balances, counted


def _plan_by_turns(books: Books, balances: Mapping[FeedId, int], repaid: Counter[Pair]) -> Plan:
    """Return the fallback plan. ``balances`` and ``repaid`` are from ``_after_waiting``."""

    def owed(debtor: FeedId, creditor: FeedId) -> int:
        return books.owed(debtor, creditor) - repaid[debtor, creditor] + repaid[creditor, debtor]

    return settle_up(balances, books.turns, present=books.present, owed=owed)


def _totals(plan: Plan) -> tuple[Counter[FeedId], Counter[FeedId]]:
    """Return how much each person pays in a plan, and how much each gets."""
    pays: Counter[FeedId] = Counter()
    gets: Counter[FeedId] = Counter()
    for (debtor, creditor), amount in plan.items():
        pays[debtor] += amount
        gets[creditor] += amount
    return pays, gets
