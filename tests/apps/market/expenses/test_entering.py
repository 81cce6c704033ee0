"""Entering, editing, disputing and paying back bills, between real peers."""

from collections.abc import Iterator
from decimal import Decimal
from typing import Any

import pytest
from circle_scenes import found_circle, refused, until
from expense_scenes import balances, friends, written

from lichen.apps.circles import api as circles
from lichen.apps.market.accounts.api import ExactAmount, ListAccounts
from lichen.apps.market.expenses.api import (
    CreateBill,
    DisputeBill,
    EditBill,
    GetBill,
    GetSettlement,
    ListBills,
    PayBack,
    RemoveBill,
)
from lichen.apps.market.expenses.content import BILL, NUMBER_LIMIT, tag_of
from lichen.sdk.testing import RunningPeer

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


Friends = list[RunningPeer]


@pytest.fixture(scope="module")
def street() -> Iterator[Friends]:
    with friends(3) as running:
        yield running


@pytest.fixture
def trip(street: Friends) -> str:
    return found_circle(*street, is_private=True)


def enter(peer: RunningPeer, circle: str, amount: str, **more: Any) -> Any:
    return peer.call(CreateBill(circle, amount, more.pop("note", "Dinner"), **more)).key


def publish_bill(peer: RunningPeer, circle: str, payer: RunningPeer, **fields: Any) -> Any:
    """Publish a bill as a modified program would, past all checks."""
    content = {
        "type": BILL,
        "circle": circle,
        "payer": tag_of(payer.id),
        "id": "raw",
        "version": 1,
        "unit": "EUR",
        "total": "10.00",
        "date": "2027-01-01",
        "recps": [peer.call(circles.GetCircle(circle)).group],
    }
    return peer.publish(content | fields).key


def leave(peer: RunningPeer, circle: str, *others: RunningPeer) -> None:
    peer.call(circles.Leave(circle))
    until(lambda: all(peer.id not in o.call(circles.GetCircle(circle)).members for o in others))


def test_a_bill_counts_at_once_and_the_plan_ends_at_zero(street: Friends, trip: str) -> None:
    ana, bea, cy = street
    before = written(bea), written(cy)
    enter(ana, trip, "86 EUR")
    assert (written(bea), written(cy)) == before
    assert sorted(balances(cy, trip).values())[2] in (Decimal("57.33"), Decimal("57.34"))
    enter(bea, trip, "30", weights={ana.id: 1, cy.id: 2})
    enter(cy, trip, "¥3,800 JPY", payer=bea.id, amounts={ana.id: "3,000", cy.id: "800"})
    assert balances(ana, trip, "JPY") == {ana.id: -3000, bea.id: 3800, cy.id: -800}
    assert not [account for account in ana.call(ListAccounts()) if account.circle == trip]

    by_id = {peer.id: peer for peer in street}
    for plan in ana.call(GetSettlement(trip)).currencies:
        for payment in plan.payments:
            amount = ExactAmount(str(payment.amount), plan.unit)
            paid = by_id[payment.payer].call(PayBack(trip, payee=payment.payee, amount=amount))
            assert paid.id == payment.id
    for peer in street:
        assert [plan.balances for plan in peer.call(GetSettlement(trip)).currencies] == [{}, {}]


def test_a_second_tap_enters_nothing_and_an_equal_bill_asks(street: Friends, trip: str) -> None:
    ana, bea, _cy = street
    first = ana.call(CreateBill(trip, "9 EUR", "Tea", id="tap"))
    before = written(ana)
    assert ana.call(CreateBill(trip, "9 EUR", "Tea", id="tap")).is_repeated
    assert written(ana) == before
    with refused("Another bill was entered with this id"):
        ana.call(CreateBill(trip, "19 EUR", "Tea", id="tap"))
    with refused("same payer, amount and date"):
        enter(bea, trip, "9", payer=ana.id)
    assert bea.call(CreateBill(trip, "9", payer=ana.id, dry_run=True)).duplicate_of == first.key
    enter(bea, trip, "9", payer=ana.id, allow_duplicate=True)
    assert balances(bea, trip)[ana.id] == 12


@pytest.mark.parametrize(
    ("fields", "reason"),
    [
        ({"amount": "12"}, "with its currency"),
        ({"amount": "0 EUR"}, "cannot be zero"),
        ({"amount": "2 h"}, "is no currency"),
        ({"note": "x" * 101}, "100 characters"),
        ({"date": "2207-01-01"}, "Check the year"),
        ({"date": "soon"}, "Write the date like"),
        ({"id": "a b"}, "An id has"),
        ({"people": ["@" + "A" * 43 + "=.ed25519"]}, "is not in this circle"),
    ],
)
def test_bad_input_is_refused(street: Friends, trip: str, fields: Any, reason: str) -> None:
    with refused(reason):
        street[0].call(CreateBill(**{"circle": trip, "amount": "5 EUR", **fields}))


def test_amounts_must_add_up_also_after_an_edit(street: Friends, trip: str) -> None:
    ana, bea, cy = street
    with refused("add up to 80.00 EUR, not 86.00 EUR. 6.00 EUR is missing"):
        enter(ana, trip, "86 EUR", amounts={bea.id: "50", cy.id: "30"})
    bill = enter(ana, trip, "86 EUR", amounts={ana.id: "0", bea.id: "56", cy.id: "30"})
    with refused("give them anew"):
        ana.call(EditBill(bill, "90"))
    assert balances(cy, trip) == {ana.id: 86, bea.id: -56, cy.id: -30}


def test_once_the_payer_has_written_others_can_only_object(street: Friends, trip: str) -> None:
    ana, bea, cy = street
    bill = enter(ana, trip, "860 EUR", people=[ana.id, bea.id])
    for change in (EditBill(bill, "86"), RemoveBill(bill), EditBill(bill, payer=cy.id)):
        with refused("Only Ana, who paid, can change this"):
            bea.call(change)
    with refused("no share in this bill"):
        cy.call(DisputeBill(bill))
    assert bea.call(DisputeBill(bill, "It was 86")).is_disputed
    ana.call(EditBill(bill, "86"))
    assert balances(cy, trip) == {}
    bea.call(DisputeBill(bill, take_back=True))
    assert balances(cy, trip) == {ana.id: 43, bea.id: -43}
    with refused("changed meanwhile"):
        ana.call(EditBill(bill, "68", version=1))
    assert ana.call(EditBill(bill, "86", version=1)).is_repeated

    ana.call(RemoveBill(bill))
    assert (balances(cy, trip), cy.call(ListBills(trip))) == ({}, [])
    assert ana.call(EditBill(bill)).total == 86


def test_an_edit_that_lost_while_apart_is_in_the_history(street: Friends, trip: str) -> None:
    ana, bea, cy = street
    bill = enter(cy, trip, "860 EUR", payer=ana.id)
    with bea.offline():
        bea.call(EditBill(bill, "87"))
        ana.call(EditBill(bill, "90"))
    history = cy.call(GetBill(bill)).history
    assert {version.total: version.state for version in history} == {
        860: "earlier",
        87: "lost",
        90: "current",
    }


def test_another_payer_keeps_the_bill_and_its_objections(street: Friends, trip: str) -> None:
    ana, bea, cy = street
    bill = enter(ana, trip, "30 EUR")
    cy.call(DisputeBill(bill, "I walked"))
    changed = ana.call(EditBill(bill, payer=bea.id, version=1))
    assert ana.call(EditBill(bill, payer=bea.id, version=1)).is_repeated
    assert [listed.key for listed in cy.call(ListBills(trip))] == [bill]
    assert [version.payer for version in changed.history] == [ana.id, bea.id]
    assert [objection.note for objection in changed.objections] == ["I walked"]
    assert balances(cy, trip) == {ana.id: -10, bea.id: 10}

    cy.call(EditBill(bill, "60"))
    bea.call(RemoveBill(bill))
    with refused("Only Bea, who paid, can change this"):
        ana.call(EditBill(bill))
    bea.call(EditBill(bill))
    assert balances(cy, trip) == {ana.id: -20, bea.id: 20}


def test_two_changes_of_payer_while_apart_leave_one_bill(street: Friends, trip: str) -> None:
    ana, bea, cy = street
    bill = enter(bea, trip, "48 EUR", payer=ana.id)
    with cy.offline():
        bea.call(EditBill(bill, payer=bea.id))
        cy.call(EditBill(bill, payer=cy.id))
    assert sorted(balances(ana, trip).values()) == [-16, -16, 32]
    states = [version.state for version in ana.call(GetBill(bill)).history]
    assert sorted(states) == ["current", "earlier", "lost"]


def test_the_payers_edit_overrules_a_change_of_payer(street: Friends, trip: str) -> None:
    ana, bea, cy = street
    bill = enter(bea, trip, "15 EUR", payer=ana.id)
    with ana.offline():
        bea.call(EditBill(bill, payer=cy.id))
        cy.call(EditBill(bill, note="Lunch"))
        ana.call(EditBill(bill, "24"))
    assert balances(cy, trip) == {ana.id: 16, bea.id: -8, cy.id: -8}

    # What has lost does not come back when the payer names another.
    history = ana.call(EditBill(bill, payer=bea.id)).history
    assert balances(cy, trip) == {ana.id: -8, bea.id: 16, cy.id: -8}
    assert {version.payer for version in history if version.state == "lost"} == {cy.id}


def test_a_leavers_bill_gets_no_other_payer_unseen(street: Friends, trip: str) -> None:
    ana, bea, cy = street
    bill = enter(ana, trip, "10 EUR", payer=cy.id, people=[ana.id], id="raw")
    leave(cy, trip, ana, bea)
    with refused("Cy has left the circle"):
        ana.call(EditBill(bill, payer=bea.id))
    publish_bill(bea, trip, cy, version=2, paidBy=tag_of(bea.id), shares={tag_of(ana.id): 1})
    assert ana.call(GetBill(bill)).charged_leavers == [cy.id]


def test_nobody_can_use_up_the_payers_versions(street: Friends, trip: str) -> None:
    ana, bea, _cy = street
    bill = publish_bill(bea, trip, ana, version=NUMBER_LIMIT - 1, shares={tag_of(bea.id): 1})
    assert ana.call(EditBill(bill, "7")).total == 7


def test_a_payment_that_both_enter_while_apart_counts_once(street: Friends, trip: str) -> None:
    ana, bea, _cy = street
    enter(ana, trip, "100 EUR", people=[bea.id])
    with bea.offline():
        bea.call(PayBack(trip, payee=ana.id, amount="20"))
        bea.call(PayBack(trip, payee=ana.id, amount="30"))
        ana.call(PayBack(trip, payer=bea.id, amount="30"))
    assert balances(ana, trip) == {ana.id: 50, bea.id: -50}
    with refused("An equal payment is entered already"):
        ana.call(PayBack(trip, payer=bea.id, amount="30"))
    mistake = ana.call(PayBack(trip, payer=bea.id, amount="30", allow_duplicate=True))
    ana.call(RemoveBill(str(mistake.key)))
    ana.call(PayBack(trip, payer=bea.id, amount="30", allow_duplicate=True))
    with refused("Only the person who is owed"):
        bea.call(PayBack(trip, payee=ana.id, forgive=True))
    assert ana.call(PayBack(trip, payer=bea.id, forgive=True)).total == 20
    assert balances(bea, trip) == {}


def test_a_mistyped_payment_is_entered_anew_and_counts_once(street: Friends, trip: str) -> None:
    ana, bea, _cy = street
    enter(ana, trip, "204 EUR", people=[bea.id])
    with bea.offline():
        mistake = str(bea.call(PayBack(trip, payee=ana.id, amount="240")).key)
        with refused("The amount of a repayment cannot be changed"):
            bea.call(EditBill(mistake, "204"))
        bea.call(RemoveBill(mistake))
        bea.call(PayBack(trip, payee=ana.id))
        ana.call(PayBack(trip, payer=bea.id))
    assert balances(ana, trip) == {}


@pytest.mark.parametrize("pays_again", [False, True])
def test_an_undo_deletes_only_what_it_has_seen(
    street: Friends, trip: str, *, pays_again: bool
) -> None:
    ana, bea, cy = street
    enter(ana, trip, "78 EUR", people=[bea.id])
    with bea.offline():
        payment = str(bea.call(PayBack(trip, payee=ana.id)).key)
        bea.call(RemoveBill(payment))
        if pays_again:
            bea.call(PayBack(trip, payee=ana.id))
        ana.call(PayBack(trip, payer=bea.id))
    assert balances(cy, trip) == {}

    bea.call(RemoveBill(payment))
    assert balances(cy, trip) == {ana.id: 78, bea.id: -78}
    (proposed,) = ana.call(GetSettlement(trip)).currencies[0].payments
    ana.call(PayBack(trip, payer=bea.id, id=proposed.id))
    assert balances(cy, trip) == {}
    ana.call(RemoveBill(payment))
    assert balances(cy, trip) == {ana.id: 78, bea.id: -78}


def test_a_payment_takes_over_no_objection_to_a_deleted_one(street: Friends, trip: str) -> None:
    ana, bea, _cy = street
    enter(ana, trip, "12 EUR", people=[bea.id])
    mistake = str(bea.call(PayBack(trip, payee=ana.id)).key)
    ana.call(DisputeBill(mistake))
    bea.call(RemoveBill(mistake))
    bea.call(PayBack(trip, payee=ana.id))
    assert balances(ana, trip) == {}


def test_a_tap_on_a_payment_that_is_entered_already(street: Friends, trip: str) -> None:
    ana, bea, _cy = street
    enter(ana, trip, "10 EUR", people=[bea.id])
    (proposed,) = ana.call(GetSettlement(trip)).currencies[0].payments
    bea.call(PayBack(trip, payee=ana.id))
    assert ana.call(PayBack(trip, payer=bea.id, amount="10 EUR", id=proposed.id)).is_repeated
    with refused("No payment from Bea to Ana is due"):
        bea.call(PayBack(trip, payee=ana.id))


def test_a_leaver_keeps_their_balance_and_is_not_billed(street: Friends, trip: str) -> None:
    ana, bea, cy = street
    paid_by_cy = enter(cy, trip, "90 EUR")
    shared_by_cy = enter(ana, trip, "30 EUR")
    leave(cy, trip, ana, bea)
    assert balances(bea, trip) == {ana.id: -10, bea.id: -40, cy.id: 50}
    for raises_debt in (
        CreateBill(trip, "5 EUR", people=[cy.id]),
        CreateBill(trip, "-5 EUR", payer=cy.id),
        EditBill(shared_by_cy, "60"),
        PayBack(trip, payee=cy.id, amount="51"),
    ):
        with refused("Cy has left the circle"):
            ana.call(raises_debt)
    assert [
        share.person for share in ana.call(CreateBill(trip, "2", dry_run=True)).shares
    ] == sorted([ana.id, bea.id])

    # An objection for a leaver strikes their share, and never what they paid.
    with refused("only to your own share"):
        bea.call(DisputeBill(paid_by_cy, leaver=cy.id))
    bea.call(DisputeBill(shared_by_cy, leaver=cy.id))
    assert balances(ana, trip) == {ana.id: -20, bea.id: -40, cy.id: 60}
    with refused("Only Bea can take this objection back"):
        ana.call(DisputeBill(shared_by_cy, leaver=cy.id, take_back=True))
    assert bea.call(PayBack(trip, payee=cy.id)).charged_leavers == []
    assert balances(ana, trip) == {ana.id: -20, cy.id: 20}


def test_a_member_enters_a_leavers_forgotten_bill(street: Friends, trip: str) -> None:
    ana, bea, cy = street
    leave(cy, trip, ana, bea)
    with refused("Ask a member to enter what you have paid"):
        enter(cy, trip, "24 EUR", people=[ana.id, cy.id])
    enter(ana, trip, "24 EUR", payer=cy.id, people=[ana.id, cy.id])
    assert balances(bea, trip) == {ana.id: -12, cy.id: 12}


def test_a_mistake_in_favour_of_a_leaver_can_be_undone(street: Friends, trip: str) -> None:
    ana, bea, cy = street
    paid_by_cy = enter(ana, trip, "3 EUR", payer=cy.id)
    enter(ana, trip, "30 EUR")
    leave(cy, trip, ana, bea)
    with refused("Cy has left the circle"):
        ana.call(RemoveBill(paid_by_cy))
    ana.call(RemoveBill(str(ana.call(PayBack(trip, payer=cy.id)).key)))
    assert balances(bea, trip)[cy.id] == -8


def test_only_the_creditor_says_how_much_is_forgiven(street: Friends, trip: str) -> None:
    ana, bea, _cy = street
    enter(ana, trip, "80 EUR", people=[bea.id])
    with refused("at most 80 EUR"):
        ana.call(PayBack(trip, payer=bea.id, amount="500", forgive=True))
    waiver = str(ana.call(PayBack(trip, payer=bea.id, amount="10", forgive=True)).key)
    with refused("Only the person who is owed"):
        bea.call(EditBill(waiver, "78"))
    ana.call(EditBill(waiver, "20"))
    assert balances(bea, trip)[bea.id] == -60


def test_a_disputed_payment_can_be_made_again(street: Friends, trip: str) -> None:
    ana, bea, _cy = street
    enter(ana, trip, "12 EUR", people=[bea.id])
    ana.call(DisputeBill(str(bea.call(PayBack(trip, payee=ana.id)).key)))
    enter(ana, trip, "300 JPY", people=[bea.id])
    with refused("300 JPY"):
        bea.call(PayBack(trip, payee=ana.id))
    bea.call(PayBack(trip, payee=ana.id, amount="12 EUR"))
    assert balances(ana, trip) == {}


def test_a_bill_for_a_leaver_is_pointed_out(street: Friends, trip: str) -> None:
    ana, bea, cy = street
    earlier = enter(ana, trip, "30 EUR")
    leave(cy, trip, ana, bea)
    late = publish_bill(bea, trip, bea, shares={tag_of(cy.id): 1})
    ana.call(EditBill(earlier, note="Lunch"))
    flagged = {bill.key: bill.charged_leavers for bill in ana.call(ListBills(trip))}
    assert flagged == {earlier: [], late: [cy.id]}
    assert ana.call(DisputeBill(late, leaver=cy.id)).charged_leavers == []


@pytest.mark.vital
def test_a_removal_for_good_drops_later_bills() -> None:
    with friends(3) as (ana, bea, cy):
        trip = found_circle(ana, bea, cy, is_private=True)
        enter(cy, trip, "30 EUR")
        with ana.offline():
            ana.call(circles.RemoveForGood(trip, [cy.id], anyway=True))
            enter(cy, trip, "3000 EUR")
            assert balances(bea, trip)[cy.id] == 2020
        until(lambda: balances(bea, trip) == {ana.id: -10, bea.id: -10, cy.id: 20})
        assert balances(ana, trip) == balances(bea, trip)


def test_a_new_key_takes_over_bills_and_debts(street: Friends, trip: str) -> None:
    ana, old, new = street
    bill = enter(old, trip, "20 EUR", people=[ana.id, old.id])
    ana.call(circles.Replace(trip, new.id, old.id))
    until(lambda: balances(new, trip) == {ana.id: -10, new.id: 10})
    new.call(EditBill(bill, "40"))
    ana.call(PayBack(trip, payee=new.id))
    assert balances(ana, trip) == {}
    assert {listed.total for listed in ana.call(ListBills(trip))} == {40, 20}
