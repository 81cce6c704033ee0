"""All bills of a circle, with the balances and the plan that follow from them.

``books.py`` feeds a ledger with the stored messages, and ``bills.py`` counts each bill. The
*roster* says whose messages count, and who is still ``present``; the others are *leavers*. A
*balance* is what a person gets back, or below zero owes. The *plan* is the payments that bring all
balances to zero. Repayments and *waivers* (forgiven debts) are bills too. A share *waits*, and is
in no balance, until the Lichen of both its person and the payer can show expenses.

A ledger's bills never change, so threads can share it and its results can be cached.
``with_messages`` returns a new one and counts again only the bills that those messages name, so one
more bill costs little in a circle that has thousands. Another roster needs a new ledger.

Each currency (``unit``) is counted by itself. Amounts are integers in thousandths. All members must
get the same balances and plan, so neither depends on a clock or on the order of arrival. Nothing
here reads.
"""

from collections import Counter
from collections.abc import Iterable, Iterator
from decimal import Decimal
from functools import cached_property
from itertools import count

from lichen.apps.market import payment_plan
from lichen.apps.market.amounts import encode_value
from lichen.apps.market.expenses.bills import Bill, count_bill
from lichen.apps.market.expenses.content import (
    NUMBER_LIMIT,
    BillKind,
    BillName,
    Message,
    derived_id,
    tag_of,
)
from lichen.apps.market.expenses.roster import Roster
from lichen.feed.message import FeedId

Plan = dict[tuple[FeedId, FeedId], int]
"""The amount of each payment, by its debtor and creditor."""


class Ledger:
    """The bills that the messages of a roster's people make. Several threads may read it."""

    def __init__(self, roster: Roster) -> None:
        self.roster = roster
        self.messages: dict[BillName, tuple[Message, ...]] = {}
        """All messages, including those that make no bill yet, such as an early objection."""
        self.bills: dict[BillName, Bill] = {}
        """Deleted bills stay, since they can be brought back."""
        self._balances: dict[str, Counter[FeedId]] = {}
        self._waiting: Counter[FeedId] = Counter()
        """In how many bills a share waits for each person's update of Lichen."""
        self._by_date: dict[tuple[str, BillName], Bill] = {}
        """The bills that are not deleted. They stay sorted, so that sorting in one more is fast."""
        self._plans: dict[str, Plan] = {}
        """The plans that have been computed so far, by currency."""

    def with_messages(self, messages: Iterable[Message]) -> Ledger:
        """Return a ledger with some more messages, in any order. None of them may be in this one.

        The other bills keep the same tuples of messages, by which ``news.py`` tells that they are
        unchanged.
        """
        new_messages: dict[BillName, list[Message]] = {}
        for message in messages:
            new_messages.setdefault(message.name, []).append(message)
        if not new_messages:
            return self

        ledger = Ledger(self.roster)
        ledger.messages = dict(self.messages)
        ledger.bills = dict(self.bills)
        ledger._balances = {unit: sums.copy() for unit, sums in self._balances.items()}
        ledger._waiting = self._waiting.copy()
        ledger._by_date = dict(self._by_date)
        for name, added in new_messages.items():
            ledger.messages[name] = (*self.messages.get(name, ()), *added)
            if old := self.bills.get(name):
                ledger._add(old, sign=-1)
                ledger._by_date.pop((old.terms.date, name), None)
            if new := count_bill(ledger.messages[name], self.roster):
                ledger.bills[name] = new
                ledger._add(new, sign=1)
                if not new.is_deleted:
                    ledger._by_date[new.terms.date, name] = new
        ledger._by_date = dict(sorted(ledger._by_date.items()))
        return ledger

    def _add(self, bill: Bill, *, sign: int) -> None:
        """Add a bill to the running sums, or with a ``sign`` of -1 take it out again."""
        balances = self._balances.setdefault(bill.terms.unit, Counter())
        for person, share in bill.counted.items():
            balances[person] -= sign * share
        balances[bill.payer] += sign * bill.change_for(bill.payer)
        if waiting := bill.shares.keys() - bill.counted.keys() - bill.disputed - {bill.payer}:
            for person in {bill.payer, *waiting} - self.roster.updated:
                self._waiting[person] += sign

    @cached_property
    def newest_first(self) -> list[Bill]:
        """The bills that are not deleted, by date and name: the same order on every peer."""
        return [*reversed(self._by_date.values())]

    @cached_property
    def in_display_order(self) -> list[Bill]:
        """The bills that are not deleted, for display: by date, and within a day by time of entry.

        That time is from the authors' clocks, so the plan uses ``newest_first`` instead.
        """
        bills = self.newest_first
        return sorted(
            bills, key=lambda bill: (bill.terms.date, bill.first.claimed_ms), reverse=True
        )

    @cached_property
    def units(self) -> list[str]:
        """The currencies of the bills that are not deleted, that of the newest bill first."""
        return [*dict.fromkeys(bill.terms.unit for bill in self.newest_first)]

    @property
    def awaited(self) -> list[FeedId]:
        """The people who must update Lichen before all shares count."""
        return sorted(+self._waiting)  # the plus drops the counts that have gone back to zero

    def balances(self, unit: str) -> dict[FeedId, int]:
        """Return what each person gets back, or below zero owes. Balances of zero are left out."""
        balances = self._balances.get(unit, Counter())
        return {person: balances[person] for person in sorted(balances) if balances[person]}

    def plan(self, unit: str) -> Plan:
        """Return the payments that make everybody even in a currency."""
        if unit not in self._plans:
            self._plans[unit] = self._settle(unit)
        return self._plans[unit]

    @cached_property
    def _turns(self) -> dict[str, list[payment_plan.Turn]]:
        """By currency, who dealt with whom in each bill: the order in which the plan pairs people.

        Repayments and waivers have no turn, so that making one proposed payment changes no other.
        """
        turns: dict[str, list[payment_plan.Turn]] = {unit: [] for unit in self.units}
        for bill in self.newest_first:
            if bill.terms.kind == "bill":
                turns[bill.terms.unit].append(payment_plan.Turn(bill.payer, bill.counted))
        return turns

    def _settle(self, unit: str) -> Plan:
        turns = self._turns.get(unit, ())
        return payment_plan.settle_balances(self.balances(unit), turns, present=self.roster.present)

    def next_payment_name(
        self, payer: FeedId, payee: FeedId, kind: BillKind, unit: str, value: Decimal
    ) -> BillName:
        """Return the name of a new repayment or waiver.

        It derives from the payment and the number of equal ones before it. So if both people enter
        the payment while they are apart, it counts once, whatever other payments either knows.
        """
        tag = tag_of(payer)
        parts = tag, tag_of(payee), kind, unit, encode_value(value)
        names = (BillName(tag, derived_id(*parts, earlier_count)) for earlier_count in count())
        return next(name for name in names if self._is_free(name, payer, payee))

    def _is_free(self, name: BillName, payer: FeedId, payee: FeedId) -> bool:
        """Return whether a new payment between two people can take a name.

        The name of a deleted repayment is used again, since the other person may never have heard
        of it and then uses that name too. It stays taken if the new payment would not count.
        """
        bill = self.bills.get(name)
        if bill is None:
            return True
        has_same_people = bill.payer == payer and bill.terms.recipient == tag_of(payee)
        is_undone = bill.is_deleted and has_same_people and not bill.objections
        return is_undone and all(version.number + 1 < NUMBER_LIMIT for version in bill.versions)

    def paid_by(self, payer: FeedId) -> Iterator[Bill]:
        """Yield the bills of a payer under any of their keys, including deleted ones."""
        return (bill for bill in self.bills.values() if bill.payer == payer)
