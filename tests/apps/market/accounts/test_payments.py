"""What each peer proposes to pay back, read from its tables. Together, the payments settle up."""

from collections import Counter
from decimal import Decimal
from random import Random
from types import SimpleNamespace
from typing import Any

import apsw
import pytest

from lichen.apps.market.accounts import actions, api, content, debts, queries, service
from lichen.apps.market.accounts.view import AccountsView
from lichen.feed.refs import feed_id_from_bytes, msg_id_from_bytes
from lichen.store.views import FoldRow

PEOPLE = sorted(feed_id_from_bytes(bytes([number]) * 32) for number in range(7))
ANA, BEA, CY, DAN = PEOPLE[:4]
CENT = Decimal("0.01")


class Ledger:
    """An account in euros whose people are in sync."""

    def __init__(self, people: list[Any]) -> None:
        self.people = people
        self.db = apsw.Connection(":memory:")
        self.db.execute(AccountsView.schema)
        self.count = 0
        self.id = self.publish(people[0], content.encode_account("EUR", Decimal(10_000)))
        for person in people:
            self.publish(person, content.encode_limit(self.id, "EUR", Decimal(10_000)))

    def publish(self, author: Any, message: Any) -> Any:
        self.count = number = self.count + 1
        key = msg_id_from_bytes(number.to_bytes(32))
        message = {"recps": self.people, **message}
        row = FoldRow(number, key, author, number, number, 0, message, message["type"])
        AccountsView().fold(self.db, [row])
        return key

    def confirm(self, person: Any, entry: Any) -> None:
        self.publish(person, content.encode_answer(self.id, "EUR", entry, confirms=True))

    def lend(self, creditor: Any, debtors: list[Any], amount: Decimal | int) -> None:
        for debtor in debtors:
            entry = content.encode_entry(self.id, "EUR", debtor, creditor, Decimal(amount))
            self.confirm(debtor, self.publish(creditor, entry))

    def repay(self, debtor: Any, creditor: Any, amount: Decimal | int) -> Any:
        """Enter a repayment, which then waits."""
        value = Decimal(amount)
        entry = content.encode_entry(self.id, "EUR", creditor, debtor, value, repayment=True)
        return self.publish(debtor, entry)

    def leave(self, person: Any) -> None:
        self.publish(person, content.encode_limit(self.id, "EUR", None))

    def seen_by(self, person: Any) -> tuple[Any, Any]:
        """Return somebody's peer, and the account as it reads it."""
        views = SimpleNamespace(read=lambda sql, values: self.db.execute(sql, values).fetchall())
        peer: Any = SimpleNamespace(id=person, private=SimpleNamespace(views=views))
        return peer, queries.read_account(peer, self.id)

    def balances(self) -> dict[Any, Decimal]:
        return dict(self.seen_by(ANA)[1].balances)

    def proposed(self) -> dict[tuple[Any, Any], Decimal]:
        """Return what each peer tells its owner to pay, which the recipient must expect."""
        to_pay = {}
        to_get = {}
        for person in self.people:
            payments = debts.own_payments(*self.seen_by(person))
            to_pay |= {(person, other): amount for other, amount in payments.to_pay.items()}
            to_get |= {(other, person): amount for other, amount in payments.to_get.items()}
        assert to_pay == to_get
        return to_pay


def two_bills() -> Ledger:
    ledger = Ledger(PEOPLE[:4])
    ledger.lend(ANA, [BEA, CY, DAN], 25)
    ledger.lend(BEA, [ANA, CY, DAN], 15)
    return ledger


def test_two_debtors_do_not_both_pay_the_same_claim() -> None:
    assert two_bills().proposed() == {(DAN, BEA): 20, (DAN, ANA): 20, (CY, ANA): 40}


def test_people_pay_whoever_paid_for_them_if_that_overpays_nobody() -> None:
    ledger = Ledger(PEOPLE[:4])
    ledger.lend(ANA, [CY, DAN], 25)
    ledger.lend(BEA, [CY, DAN], 15)
    assert ledger.proposed() == {(CY, ANA): 25, (CY, BEA): 15, (DAN, ANA): 25, (DAN, BEA): 15}


def test_only_those_who_dealt_with_a_leaver_pay_them() -> None:
    ledger = Ledger(PEOPLE[:3])
    ledger.lend(ANA, [BEA], 10)
    ledger.lend(BEA, [CY], 10)
    assert ledger.proposed() == {(CY, ANA): 10}
    ledger.leave(ANA)
    assert ledger.proposed() == {(BEA, ANA): 10, (CY, BEA): 10}
    ledger.repay(CY, BEA, 10)
    assert ledger.proposed() == {(BEA, ANA): 10}


def test_a_mistyped_repayment_makes_nobody_a_debtor() -> None:
    ledger = Ledger(PEOPLE[:3])
    ledger.lend(ANA, [BEA, CY], 10)
    ledger.repay(BEA, ANA, 1000)
    assert ledger.proposed() == {(CY, ANA): 10}


def random_ledger(rng: Random) -> Ledger:
    """Return an account with bills, some earlier repayments of any size, and up to two leavers."""
    people = PEOPLE[: rng.randint(3, 7)]
    ledger = Ledger(people)
    for _ in range(rng.randint(1, 8)):
        creditor, *debtors = rng.sample(people, rng.randint(2, len(people)))
        ledger.lend(creditor, debtors, rng.choice([10, 15, rng.randint(1, 9999) * CENT]))
        if rng.random() < 0.2:
            ledger.confirm(creditor, ledger.repay(debtors[0], creditor, rng.randint(1, 30)))
    for leaver in rng.sample(people, rng.randint(0, 2)):
        ledger.leave(leaver)
    return ledger


@pytest.mark.parametrize("seed", range(60))
def test_paying_what_is_proposed_in_any_order_ends_at_zero(seed: int) -> None:
    rng = Random(seed)
    ledger = random_ledger(rng)
    before = ledger.balances()
    _peer, account = ledger.seen_by(ANA)
    has_leavers = not all(map(account.has, ledger.people))
    paid: Counter[Any] = Counter()
    got: Counter[Any] = Counter()
    waiting = []
    while proposed := ledger.proposed():
        # If everybody paid now, without hearing of each other, all would be even.
        outcome = {person: before[person] + paid[person] - got[person] for person in before}
        for (debtor, creditor), amount in proposed.items():
            outcome[debtor] += amount
            outcome[creditor] -= amount
        assert not any(outcome.values())

        (debtor, creditor), amount = rng.choice(sorted(proposed.items()))
        if rng.random() < 0.4:
            amount = rng.randint(1, int(amount / CENT)) * CENT
        waiting.append((creditor, ledger.repay(debtor, creditor, amount)))
        paid[debtor] += amount
        got[creditor] += amount
        while waiting and rng.random() < 0.5:
            ledger.confirm(*waiting.pop(rng.randrange(len(waiting))))
    for confirmation in waiting:
        ledger.confirm(*confirmation)
    assert not any(ledger.balances().values())
    # Money passes through somebody only on its way to or from a leaver.
    for person, balance in before.items():
        if not (has_leavers and account.has(person)):
            assert got[person] == max(balance, 0)


# In the last two stories, a repayment takes away somebody else's only proposal.
@pytest.mark.parametrize("seed", [*range(30), 435, 1334])
def test_proposals_that_were_read_at_the_start_can_be_entered_later(seed: int) -> None:
    rng = Random(seed)
    ledger = random_ledger(rng)
    paid_in_cash = sorted(ledger.proposed().items())
    rng.shuffle(paid_in_cash)
    waiting = []
    while paid_in_cash or waiting:
        is_entering = paid_in_cash and (not waiting or rng.random() < 0.5)
        if is_entering:
            (debtor, creditor), amount = paid_in_cash.pop()
        else:
            debtor, creditor, amount, entry = waiting.pop(rng.randrange(len(waiting)))
        peer, account = ledger.seen_by(debtor)
        actions._check_people(account, {debtor: amount, creditor: -amount})
        if is_entering:
            request = api.Repay(account.id, str(amount), person=creditor)
            has_to_pay = debts.own_payments(peer, account).to_pay
            assert has_to_pay or service._follows_earlier_plan(peer, account, request)
            waiting.append((debtor, creditor, amount, ledger.repay(debtor, creditor, amount)))
        else:
            ledger.confirm(creditor, entry)
    assert not any(ledger.balances().values())


def test_proposing_takes_no_more_steps_for_more_entries() -> None:
    ledger = two_bills()

    def count_steps() -> int:
        steps: list[None] = []
        ledger.db.set_progress_handler(lambda: bool(steps.append(None)), 1)
        ledger.proposed()
        ledger.db.set_progress_handler(None)
        return len(steps)

    few = count_steps()
    for _ in range(100):
        ledger.lend(ANA, [CY, DAN], 1)
    assert count_steps() < few * 1.1
