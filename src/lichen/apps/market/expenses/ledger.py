"""All bills of a circle, with the balances and the plan that follow from them.

A ledger never changes. ``with_messages`` returns a new one and counts again only the bills that
those messages name, so one more bill costs little in a circle that has thousands.

Each currency is counted by itself. Amounts are integers in thousandths. Nothing here reads.
"""

from collections import Counter
from collections.abc import Iterable, Iterator
from decimal import Decimal
from functools import cached_property
from itertools import count

from lichen.apps.market import payment_plan
from lichen.apps.market.amounts import encode_value
from lichen.apps.market.expenses.bills import Bill, count_bill
from lichen.apps.market.expenses.content import BillKind, BillName, Message, derived_id, tag_of
from lichen.apps.market.expenses.roster import Roster
from lichen.feed.message import FeedId

Plan = dict[tuple[FeedId, FeedId], int]
"""What each debtor pays each creditor."""


class Ledger:
    """The bills that one roster's messages make. Several threads may read it."""

    def __init__(self, roster: Roster) -> None:
        self.roster = roster
        self.messages: dict[BillName, tuple[Message, ...]] = {}
        self.bills: dict[BillName, Bill] = {}
        """Deleted bills stay, since their names are taken."""
        self._balances: dict[str, Counter[FeedId]] = {}
        self._waiting: Counter[FeedId] = Counter()
        """How many shares wait for each person's program."""
        self._leavers_debts: Counter[tuple[str, FeedId, FeedId]] = Counter()
        """By currency, leaver and partner: what the leaver owes through their common bills."""
        self._by_date: dict[tuple[str, BillName], Bill] = {}
        """The bills that are not deleted. They stay sorted, so that sorting in one more is fast."""
        self._plans: dict[str, Plan] = {}

    def with_messages(self, messages: Iterable[Message]) -> Ledger:
        """Return this ledger after some more messages, in any order. None may be in it already."""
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
        ledger._leavers_debts = self._leavers_debts.copy()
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
        balances = self._balances.setdefault(bill.terms.unit, Counter())
        for person, share in bill.counted.items():
            balances[person] -= sign * share
        balances[bill.payer] += sign * bill.change_for(bill.payer)
        if waiting := bill.shares.keys() - bill.counted.keys() - bill.disputed - {bill.payer}:
            for person in {bill.payer, *waiting} - self.roster.updated:
                self._waiting[person] += sign

        unit = bill.terms.unit
        present = self.roster.present
        for leaver in bill.counted.keys() - present:
            self._leavers_debts[unit, leaver, bill.payer] += sign * bill.counted[leaver]
        if bill.payer not in present:
            for person, share in bill.counted.items():
                self._leavers_debts[unit, bill.payer, person] -= sign * share

    @cached_property
    def newest_first(self) -> list[Bill]:
        """The bills that are not deleted, by date, in the same order on every peer."""
        return [*reversed(self._by_date.values())]

    @cached_property
    def latest_first(self) -> list[Bill]:
        """Like ``newest_first``, for lists: within a day, in the order of their authors' clocks."""
        bills = self.newest_first
        return sorted(bills, key=lambda b: (b.terms.date, b.first.claimed_ms), reverse=True)

    @cached_property
    def units(self) -> list[str]:
        """The currencies of the bills, that of the newest first."""
        return [*dict.fromkeys(bill.terms.unit for bill in self.newest_first)]

    @property
    def awaited(self) -> list[FeedId]:
        """The people for whose update of Lichen a share waits."""
        return sorted(+self._waiting)

    def balances(self, unit: str) -> dict[FeedId, int]:
        """Return what each person who is not even gets back, or below zero owes."""
        balances = self._balances.get(unit, Counter())
        return {person: balances[person] for person in sorted(balances) if balances[person]}

    def plan(self, unit: str) -> Plan:
        """Return the payments that make everybody even in a currency."""
        if unit not in self._plans:
            self._plans[unit] = self._settle(unit)
        return self._plans[unit]

    @cached_property
    def _turns(self) -> dict[str, list[payment_plan.Turn]]:
        """The turns of each currency's plan."""
        turns: dict[str, list[payment_plan.Turn]] = {unit: [] for unit in self.units}
        for bill in self.newest_first:
            if bill.terms.kind == "bill":
                turns[bill.terms.unit].append(payment_plan.Turn(bill.payer, bill.counted))
        return turns

    def _settle(self, unit: str) -> Plan:
        return payment_plan.settle_up(
            self.balances(unit),
            self._turns.get(unit, ()),
            present=self.roster.present,
            owed=lambda leaver, partner: self._leavers_debts[unit, leaver, partner],
        )

    def next_payment_name(
        self, payer: FeedId, payee: FeedId, kind: BillKind, unit: str, value: Decimal
    ) -> BillName:
        """Return the name of a new repayment or waiver.

        It derives from the payment and the number of equal ones before it. So if both people enter
        the payment while they are apart, it counts once, whatever other payments either knows.
        """
        tag = tag_of(payer)
        parts = tag, tag_of(payee), kind, unit, encode_value(value)
        names = (BillName(tag, derived_id(*parts, earlier)) for earlier in count())
        return next(name for name in names if name not in self.bills)

    def paid_by(self, payer: FeedId) -> Iterator[Bill]:
        """Yield the bills of a payer under any of their keys, including deleted ones."""
        return (bill for bill in self.bills.values() if bill.payer == payer)
