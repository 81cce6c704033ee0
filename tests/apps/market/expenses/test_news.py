"""What Activity, notifications and warnings say about expenses, between real peers."""

import time
from collections.abc import Iterator
from typing import Any
from unittest.mock import patch

import pytest
from circle_scenes import found_circle, refused, until
from expense_scenes import balances, friends

from lichen.apps.activity import news as notifications
from lichen.apps.activity.api import Item, ListActivity
from lichen.apps.circles import api as circles
from lichen.apps.market import news as market_news
from lichen.apps.market.expenses import books
from lichen.apps.market.expenses.api import CreateBill, DisputeBill, EditBill, PayBack, RemoveBill
from lichen.apps.market.expenses.content import BILL, tag_of
from lichen.apps.market.expenses.partners import feeds_to_settle
from lichen.apps.market.paths import expense_path, expenses_path
from lichen.apps.market.ties import ties_with
from lichen.feed.circles import READS_BILLS, READS_KEYS
from lichen.sdk import Peer
from lichen.sdk.testing import RunningPeer
from lichen.words import words_for

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


Friends = list[RunningPeer]


@pytest.fixture(scope="module")
def street() -> Iterator[Friends]:
    with friends(3) as running:
        yield running


@pytest.fixture
def trip(street: Friends) -> str:
    return found_circle(*street, is_private=True)


class Reader:
    """Somebody who looks at their Activity now and then."""

    def __init__(self, peer: RunningPeer) -> None:
        self.peer = peer
        self.seen: set[tuple[str, str]] = set()
        self.new_items()

    def new_items(self) -> list[Item]:
        items = self.peer.call(ListActivity(limit=200)).items[::-1]
        new = [item for item in items if (item.key, item.detail) not in self.seen]
        self.seen |= {(item.key, item.detail) for item in new}
        return [item for item in new if "/expenses" in item.link]

    def news(self) -> list[str]:
        return [item.detail for item in self.new_items()]


def market_of(peer: RunningPeer) -> Peer:
    return peer._service.peer_for("market")


def enter(peer: RunningPeer, circle: str, amount: str, **more: Any) -> Any:
    return peer.call(CreateBill(circle, amount, "Dinner", **more)).key


def publish_bill(peer: RunningPeer, circle: str, bill_id: str, sharer: RunningPeer) -> None:
    """Publish a bill without a post and past all checks."""
    name = {"type": BILL, "circle": circle, "payer": tag_of(peer.id), "id": bill_id, "version": 1}
    terms = {"unit": "EUR", "total": "10.00", "date": "2027-01-01"}
    group = peer.call(circles.GetCircle(circle)).group
    peer.publish({**name, **terms, "shares": {tag_of(sharer.id): 1}, "recps": [group]})


def test_each_change_to_a_bill_is_told_to_those_it_concerns(street: Friends, trip: str) -> None:
    ana, bea, cy = street
    payer, sharer, other = map(Reader, street)
    bill = enter(ana, trip, "43 EUR", people=[ana.id, bea.id])
    (item,) = sharer.new_items()
    assert item.detail == "{name} added a bill: your share is 21.50 EUR"
    assert (item.author, item.text, item.link) == (ana.id, "Dinner · Mill Lane", expense_path(bill))
    assert "21.50" in bea.get("/activity").text

    ana.call(EditBill(bill, note="Supper"))
    ana.call(EditBill(bill, "50"))
    assert sharer.news() == ["{name} changed a bill: your share is now 25.00 EUR"]
    bea.call(DisputeBill(bill, "I had soup"))
    (item,) = payer.new_items()
    assert item.detail == "{name} objected to a bill: your balance goes down by 25.00 EUR"
    assert item.text == "Supper: I had soup · Mill Lane"
    bea.call(DisputeBill(bill, take_back=True))
    assert payer.news() == ["{name} took back an objection: your balance goes up by 25.00 EUR"]
    assert (sharer.news(), other.news()) == ([], [])

    ana.call(EditBill(bill, people=[cy.id]))
    ana.call(RemoveBill(bill))
    assert sharer.news() == ["{name} took you off a bill: your balance goes up by 25.00 EUR"]
    assert other.news()[-1] == "{name} deleted a bill: your balance goes up by 50.00 EUR"
    assert payer.news() == []


def test_repayments_and_forgiving(street: Friends, trip: str) -> None:
    ana, bea, _cy = street
    creditor = Reader(ana)
    debtor = Reader(bea)
    enter(bea, trip, "60 EUR", payer=ana.id, people=[bea.id])
    bea.call(PayBack(trip, payee=ana.id, amount="10"))
    ana.call(PayBack(trip, payer=bea.id, amount="20"))
    ana.call(PayBack(trip, payer=bea.id, forgive=True))
    assert creditor.news() == [
        "{name} entered a bill as paid by you: your balance goes up by 60.00 EUR",
        "{name} paid you back 10.00 EUR",
    ]
    assert debtor.news() == [
        "{name} says that you paid them back 20.00 EUR",
        "{name} forgave you a debt of 30.00 EUR",
    ]


def test_corrections_are_called_what_they_are(street: Friends, trip: str) -> None:
    ana, bea, cy = street
    bill = enter(cy, trip, "90 EUR", payer=ana.id)
    reader = Reader(bea)
    ana.call(RemoveBill(bill))
    ana.call(EditBill(bill))
    assert "brought back" in reader.news()[-1]
    bill = ana.call(EditBill(bill, payer=cy.id)).key
    assert reader.news() == ["{name} changed who paid a bill: your balance stays as it is"]
    waiver = cy.call(PayBack(trip, payer=bea.id, forgive=True)).key
    cy.call(RemoveBill(waiver))
    assert "deleted the forgiving" in reader.news()[-1]
    cy.call(EditBill(bill, "90 JPY"))
    assert "from 90.00 EUR to 90 JPY" in reader.news()[0]
    bea.call(DisputeBill(cy.call(PayBack(trip, payee=bea.id, amount="5 EUR")).key))
    assert reader.news() == ["{name} paid you back 5.00 EUR (disputed, so it does not count)"]


def test_the_author_of_a_lost_edit_is_told(street: Friends, trip: str) -> None:
    ana, bea, cy = street
    bill = enter(cy, trip, "860 EUR", payer=ana.id, people=[cy.id])
    loser = Reader(bea)
    with bea.offline():
        bea.call(EditBill(bill, "87"))
        ana.call(EditBill(bill, "90"))
    (item,) = loser.new_items()
    assert (item.author, "was overruled" in item.detail) == (ana.id, True)


def test_an_import_is_one_item(street: Friends, trip: str) -> None:
    ana, bea, cy = street
    reader = Reader(bea)
    for number in range(6):
        publish_bill(ana, trip, f"row{number}", cy if number == 2 else bea)
    (item,) = reader.new_items()
    assert item.detail == "{name} added 5 bills with you: your balance goes down by 50.00 EUR"
    assert item.link == expenses_path(trip)


@pytest.mark.vital
def test_a_bill_notifies_once_and_without_its_amount(street: Friends, trip: str) -> None:
    ana, bea, _cy = street
    Reader(bea)
    activity = bea._service.peer_for("activity")
    cursor = notifications.cursor_now(activity)
    enter(ana, trip, "7531 EUR", people=[bea.id])

    def notification() -> notifications.News | None:
        words = words_for("en")
        return bea._network.step(
            lambda: notifications.news_after(activity, words, cursor, time.time())
        )[0]

    news = until(notification)
    assert (news.count, news.title, news.body, news.items) == (1, "1 update", "", ())


def test_items_are_cached_and_listed_for_30_days(
    street: Friends, trip: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    ana, bea, _cy = street
    bill = enter(ana, trip, "3 EUR")

    def is_listed_after(days: int) -> bool:
        now_ms = (time.time() + days * 86_400) * 1000
        items = bea._network.step(lambda: market_news.items(market_of(bea), now_ms))
        return bill in {item.message for item in items}

    assert is_listed_after(0)
    monkeypatch.setattr(books, "_read_messages", None)
    assert (is_listed_after(29), is_listed_after(31)) == (True, False)


def test_a_leaver_who_is_charged_and_comes_back(street: Friends, trip: str) -> None:
    ana, bea, cy = street
    bill = enter(ana, trip, "8 EUR", people=[cy.id])
    payer, other, leaver = map(Reader, street)
    ana.call(circles.Remove(trip, [cy.id]))
    bea.call(DisputeBill(bill, leaver=cy.id))
    objected = "{name} objected to a share for somebody who has left: your balance goes"
    assert payer.news() == [f"{objected} down by 8.00 EUR"]
    assert leaver.news() == [f"{objected} up by 8.00 EUR"]

    publish_bill(ana, trip, "late", cy)
    for reader in payer, other:
        (item,) = reader.new_items()
        assert (item.author, "has lowered their balance" in item.detail) == (cy.id, True)
    assert leaver.news() == ["{name} added a bill: your share is 10.00 EUR"]

    cy.call(circles.Join(trip))
    ana.call(circles.Admit(trip, [cy.id]))
    assert balances(ana, trip)[cy.id] == -18
    assert payer.news() == [
        "{name} is back, so an objection for them has ended: your balance goes up by 8.00 EUR"
    ]


def test_a_leaver_who_is_paid_too_much(street: Friends, trip: str) -> None:
    ana, bea, cy = street
    ana.call(circles.Remove(trip, [cy.id]))
    other = Reader(bea)
    with patch("lichen.apps.market.expenses.signing.harmed_leavers", return_value=[]):
        ana.call(PayBack(trip, payee=cy.id, amount="5 EUR"))
    assert other.news() == ["{name} has left, and a repayment to them is more than was due"]


@pytest.mark.vital
def test_an_update_makes_a_waiting_share_count(street: Friends) -> None:
    ana, bea, _cy = street
    with patch("lichen.feed.circles.READS", READS_KEYS):
        trip = found_circle(ana, bea, is_private=True)
    group = ana.call(circles.GetCircle(trip)).group
    update: Any = {"type": "circle-member", "circle": trip, "reads": READS_BILLS, "recps": [group]}
    ana.publish(update)
    payer = Reader(ana)
    with bea.offline():
        enter(ana, trip, "5 EUR", people=[bea.id])
        assert payer.news() == []
        bea.publish(update)
    assert until(payer.news) == [
        "{name} has updated Lichen, so waiting shares count: your balance goes up by 5.00 EUR"
    ]


def test_a_new_key_hears_of_its_balance(street: Friends, trip: str) -> None:
    ana, old, new = street
    enter(old, trip, "20 EUR", people=[ana.id])
    successor = Reader(new)
    ana.call(circles.Replace(trip, new.id, old.id))
    assert successor.news() == ["Your old identity's bills and balance in Expenses are now yours"]
    assert expenses_path(trip) not in {tie.path for tie in ties_with(market_of(old), old.id)}


def test_a_blocked_author_and_a_removal_for_good() -> None:
    with friends(3) as (ana, bea, cy):
        trip = found_circle(ana, bea, cy, is_private=True)
        reader = Reader(bea)
        enter(cy, trip, "30 EUR")
        bea.call("moderation.block", {"id": cy.id, "private": True})
        (item,) = reader.new_items()
        assert (item.author, item.text) == (cy.id, "Mill Lane")

        with refused("Cy: This person has an open balance in the expenses of “Mill Lane”"):
            ana.call(circles.RemoveForGood(trip, [cy.id]))
        with ana.offline():
            ana.call(circles.RemoveForGood(trip, [cy.id], anyway=True))
            enter(cy, trip, "3000 EUR")
            assert until(reader.news) == ["{name} added a bill: your share is 1000.00 EUR"]
        (sentence,) = until(reader.news)
        assert sentence.endswith("last changes are void: your balance goes up by 1000.00 EUR")
        assert feeds_to_settle(market_of(bea)) == set()


def test_leaving_with_a_debt_warns_and_keeps_syncing() -> None:
    with friends(3) as (ana, bea, cy):
        trip = found_circle(ana, bea, cy, is_private=True)
        group = ana.call(circles.GetCircle(trip)).group
        assert feeds_to_settle(market_of(cy)) == set()
        enter(ana, trip, "12.50 EUR", people=[cy.id])
        debt = "You owe 12.50 EUR in the expenses of “Mill Lane”."
        (tie,) = ties_with(market_of(cy), cy.id)
        assert (tie.path, tie.unsettled[0]) == (expenses_path(trip), debt)
        assert "takes that over" in tie.unsettled[1]
        assert ties_with(market_of(bea), bea.id) == []
        assert f'href="{expenses_path(trip)}">You are owed' in ana.get("/circles/moving-away").text

        cy.call(circles.Leave(trip))
        with refused(debt):
            cy.call("groups.leave", {"group": group})
        cy.call("groups.leave", {"group": group, "anyway": True})
        assert feeds_to_settle(market_of(cy)) == {ana.id, bea.id}
        assert feeds_to_settle(market_of(bea)) == {cy.id}

        leaver = Reader(cy)
        ana.call(PayBack(trip, payer=cy.id))
        assert leaver.news() == ["{name} says that you paid them back 12.50 EUR"]
        assert feeds_to_settle(market_of(cy)) == feeds_to_settle(market_of(bea)) == set()


def test_a_removal_for_good_names_a_void_repayment_to_both_people() -> None:
    with friends(3) as (ana, bea, cy):
        trip = found_circle(ana, bea, cy, is_private=True)
        enter(bea, trip, "30 EUR")
        with ana.offline():
            ana.call(circles.RemoveForGood(trip, [cy.id], anyway=True))
            cy.call(PayBack(trip, payee=bea.id))
            enter(cy, trip, "4 EUR", people=[bea.id])
            creditor = Reader(bea)
            removed = Reader(cy)
        repayment, rest = sorted(until(removed.news))
        assert repayment == (
            "You were removed for good, so 1 repayment that you entered is void: "
            "your balance goes down by 10.00 EUR. Ask the other person to enter it."
        )
        assert rest == (
            "You were removed for good, so your last changes are void: "
            "your balance goes down by 4.00 EUR"
        )
        assert min(until(creditor.news)) == (
            "{name} was removed for good, so 1 repayment that they entered is void: "
            "your balance goes up by 10.00 EUR. If it was paid, enter it again."
        )
