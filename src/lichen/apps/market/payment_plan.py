"""Who pays whom, so that everybody in a circle is even.

A *plan* is a set of payments that brings every balance to zero. Each member's peer computes it by
itself, for a circle's expenses and for accounts, so the same input must give the same plan. People
pay at different times, so a plan must hold while they do: making one proposed payment, or a part of
one, changes no other.

Pairs of people take turns, and in each turn the debtor pays as much as both balances allow. The
order of the turns comes from the bills alone, the newest first, so no payment can change it, and
people mostly pay whoever paid for them.

A *leaver*, somebody who has left the circle, may never pay. So leavers settle first, and only with
the people they dealt with: nobody else inherits the risk, unless one leaver owes another.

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


def settle_up(
    balances: Mapping[FeedId, int],
    turns: Sequence[Turn],
    *,
    present: Collection[FeedId],
    owed: Callable[[FeedId, FeedId], int],
) -> dict[Pair, int]:
    """Return the payments that bring all balances to zero, in the order of their turns.

    `balances` says what each person gets back, or below zero owes, and must add up to zero.
    `turns` lists the bills, the newest first. `present` holds who has not left.
    `owed(debtor, creditor)` is what one person owes the other through all their bills and
    repayments, or below zero gets back. It is asked only about a leaver and a present person.
    """
    unsettled = Counter(balances)
    plan: Counter[Pair] = Counter()

    def pay(debtor: FeedId, creditor: FeedId, amount: int) -> None:
        # Each pair is tried in both directions, and the wrong one has no amount above zero.
        if amount > 0:
            plan[debtor, creditor] += amount
            unsettled[debtor] += amount
            unsettled[creditor] -= amount

    def pay_most(first: FeedId, second: FeedId) -> None:
        """If one of the two owes and the other is owed, bring at least one balance to zero."""
        pay(first, second, min(-unsettled[first], unsettled[second]))
        pay(second, first, min(-unsettled[second], unsettled[first]))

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
    return dict(plan)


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
