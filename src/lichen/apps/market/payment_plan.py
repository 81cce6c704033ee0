"""Who pays whom, so that everybody in a circle is even.

A *plan* is a set of payments that brings every balance to zero. Each member's peer computes it by
itself, for a circle's expenses and for accounts, so the same input must give the same plan. People
pay at different times, so a plan must hold while they do: making one proposed payment, or a part of
one, changes no other.

Pairs of people take turns, and in each turn the debtor pays as much as both balances allow. The
order of the turns comes from the bills alone, the newest first, so no payment can change it, and
people mostly pay whoever paid for them.

A *leaver*, somebody who has left the circle, may never pay, so leavers settle first. In expenses
(``settle_balances``) their turns merely come first. Nobody pays or gets more than their balance, so
whoever is even has no payment. In accounts (``settle_up``) a leaver settles what they owe each
partner, who may have to pass that money on.

Amounts are integers, in any step that the caller chooses. The functions here read nothing.
"""

from collections import Counter
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from typing import NamedTuple

from lichen.feed.message import FeedId

Pair = tuple[FeedId, FeedId]
"""Who pays, and who receives."""


class Turn(NamedTuple):
    """The people who dealt with each other in one bill. A repayment has no turn."""

    payer: FeedId
    """Who paid the bill."""
    sharers: Collection[FeedId]
    """Who owes the payer through the bill, in an order that is the same on every peer."""


def settle_balances(
    balances: Mapping[FeedId, int], turns: Sequence[Turn], *, present: Collection[FeedId]
) -> dict[Pair, int]:
    """Return payments from those who owe to those who are owed, which bring all balances to zero.

    `balances` says what each person gets back, or below zero owes, and must add up to zero.
    `turns` lists the bills, the newest first. `present` holds who has not left.
    """
    leavers = {person for person in balances if person not in present}
    leavers_turns = [
        turn if turn.payer in leavers else Turn(turn.payer, _among(turn.sharers, leavers))
        for turn in (turns if leavers else ())
    ]
    return _take_turns(balances, [*leavers_turns, *turns])


def settle_up(
    balances: Mapping[FeedId, int],
    turns: Sequence[Turn],
    *,
    present: Collection[FeedId],
    owed: Callable[[FeedId, FeedId], int],
) -> dict[Pair, int]:
    """Return the payments that bring all balances to zero, first a leaver's debt to each partner.

    `owed(debtor, creditor)` is what one person owes the other through all their bills and
    repayments, or below zero gets back. It is asked only about a leaver and a present person. The
    other arguments are those of ``settle_balances``.
    """
    unsettled = Counter(balances)
    plan: Counter[Pair] = Counter()

    def pay(debtor: FeedId, creditor: FeedId, amount: int) -> None:
        # Each pair is tried in both directions, and the wrong one has no amount above zero.
        if amount > 0:
            plan[debtor, creditor] += amount
            unsettled[debtor] += amount
            unsettled[creditor] -= amount

    # A leaver pays or gets no more than the debt between the two, whatever the partner's balance
    # is. So a partner may get money here, and pass it on below.
    for leaver in sorted(balances):
        if leaver not in present:
            for partner in _partners(leaver, turns, present):
                if not unsettled[leaver]:
                    break
                debt = owed(leaver, partner)
                pay(leaver, partner, min(-unsettled[leaver], debt))
                pay(partner, leaver, min(unsettled[leaver], -debt))

    plan.update(_take_turns(unsettled, turns))
    return dict(plan)


def _take_turns(balances: Mapping[FeedId, int], turns: Sequence[Turn]) -> dict[Pair, int]:
    """Return the payments that bring all balances to zero, in the order of their turns."""
    unsettled = Counter(balances)
    plan: dict[Pair, int] = {}

    def pay_most(first: FeedId, second: FeedId) -> None:
        """If one of the two owes and the other is owed, bring at least one balance to zero."""
        debtor, creditor = (first, second) if unsettled[first] < 0 else (second, first)
        amount = min(-unsettled[debtor], unsettled[creditor])
        if amount > 0:
            plan[debtor, creditor] = amount
            unsettled[debtor] += amount
            unsettled[creditor] -= amount

    for payer, sharers in turns:
        for sharer in sharers:
            if not unsettled[payer]:
                break
            if unsettled[sharer]:
                pay_most(sharer, payer)

    # Of a debtor and a creditor who remain, neither is a sharer in the other's turns. They are
    # paired in the order of their ids. On a Counter, + keeps the balances above zero, and - those
    # below.
    creditors = sorted(+unsettled)
    for debtor in sorted(-unsettled):
        for creditor in creditors:
            pay_most(debtor, creditor)
    return plan


def _among(sharers: Collection[FeedId], leavers: Collection[FeedId]) -> list[FeedId]:
    """Return the sharers who have left, in the order of their ids."""
    return sorted(leaver for leaver in leavers if leaver in sharers)


def _partners(
    leaver: FeedId, turns: Sequence[Turn], present: Collection[FeedId]
) -> Iterator[FeedId]:
    """Yield each present person once: first those of the leaver's bills, in the order of turns."""
    remaining = set(present)
    for payer, sharers in turns:
        if payer == leaver:
            for sharer in sharers:
                if sharer in remaining:
                    remaining.remove(sharer)
                    yield sharer
        elif payer in remaining and leaver in sharers:
            remaining.remove(payer)
            yield payer
    # The others may have dealt with the leaver through a repayment alone.
    yield from sorted(remaining)
