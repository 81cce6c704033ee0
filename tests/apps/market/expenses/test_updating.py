"""When a peer that has joined with an earlier release tells a circle that it can show expenses."""

from collections.abc import Iterator
from typing import Any
from unittest.mock import patch

import pytest
from circle_scenes import found_circle, until
from expense_scenes import balances, before_the_update, friends, written

from lichen.apps.circles import api as circles
from lichen.apps.market.app import APP
from lichen.apps.market.expenses import reads
from lichen.apps.market.expenses.api import CreateBill, GetSettlement, PayBack
from lichen.features.recovery.unheard import read_unheard
from lichen.node.runtime.apps import due_duties
from lichen.sdk.testing import RunningPeer

pytestmark = pytest.mark.slow


Friends = list[RunningPeer]


@pytest.fixture(scope="module")
def street() -> Iterator[Friends]:
    with friends(3) as running:
        yield running


@pytest.fixture
def trip(street: Friends) -> str:
    with before_the_update():
        return found_circle(*street, is_private=True)


def types_after(peer: RunningPeer, sequence: int) -> list[object]:
    """Return the type of each private message after a sequence, or its ``reads`` if it has that."""
    own = peer._service.peer_for("")
    stored = [own.log.at(peer.id, number) for number in range(sequence + 1, written(peer) + 1)]
    opened: list[Any] = [own.private.get(message.key) for message in stored if message]
    return [message.content.get("reads", message.content["type"]) for message in opened]


def chat(peer: RunningPeer, circle: str) -> None:
    group = peer.call(circles.GetCircle(circle)).group
    peer.publish({"type": "post", "text": "Hello", "recps": [group]})


def sync(peer: RunningPeer) -> object:
    """Do what ``lichen sync`` does for the market."""
    assert APP.on_sync is not None
    return peer._network.step(lambda: APP.on_sync(peer._service.peer_for("market")))


def duties(peer: RunningPeer) -> list[str]:
    return [str(duty.sentence) for duty in peer._network.step(lambda: due_duties(peer._service))]


def test_reads_3_precedes_only_the_first_message_after_an_update(
    street: Friends, trip: str
) -> None:
    _ana, bea, _cy = street
    before = written(bea)
    sync(bea)
    assert (written(bea), duties(bea)) == (before, [])
    chat(bea, trip)
    chat(bea, trip)
    assert types_after(bea, before) == [3, "post", "post"]


def test_founding_and_joining_say_it_once_and_a_public_circle_never(street: Friends) -> None:
    ana, bea, _cy = street
    before = {peer: written(peer) for peer in (ana, bea)}
    trip = found_circle(ana, bea, is_private=True)
    for peer, sequence in before.items():
        chat(peer, trip)
        assert types_after(peer, sequence).count(3) == 1
    public = found_circle(ana, bea)
    assert public not in [circle.id for circle in bea._service.peer_for("").circles.due_reads()]


def test_a_bill_makes_only_those_whom_it_names_sign(street: Friends, trip: str) -> None:
    ana, bea, cy = street
    before = {peer: written(peer) for peer in street}
    with bea.offline():
        bill = ana.call(CreateBill(trip, "30 EUR", people=[bea.id]))
        assert (bill.change, bill.waiting_change) == (0, 30)
        assert cy.call(GetSettlement(trip)).awaited == [bea.id]
    until(lambda: balances(cy, trip) == {ana.id: 30, bea.id: -30})
    for peer in street:
        sync(peer)
    assert types_after(ana, before[ana]) == [3, "market/bill", "post"]
    assert types_after(bea, before[bea]) == [3]
    assert written(cy) == before[cy]

    ana.call(CreateBill(trip, "5 EUR", payer=cy.id, people=[ana.id]))
    until(lambda: balances(ana, trip).get(cy.id) == 5)


def test_the_first_bill_and_its_dry_run_count_the_authors_side(street: Friends, trip: str) -> None:
    ana, bea, _cy = street
    chat(bea, trip)
    before = written(ana)
    tried = ana.call(CreateBill(trip, "30 EUR", people=[bea.id], dry_run=True))
    assert written(ana) == before
    for bill in (tried, ana.call(CreateBill(trip, "30 EUR", people=[bea.id]))):
        assert (bill.change, [share.state for share in bill.shares]) == (30, ["counted"])


def test_a_leaver_tells_the_circle_too(street: Friends, trip: str) -> None:
    ana, bea, cy = street
    with before_the_update():
        ana.call(CreateBill(trip, "30 EUR", people=[cy.id]))
        cy.call(circles.Leave(trip))
        assert balances(bea, trip) == {}
    chat(ana, trip)
    ana.call(CreateBill(trip, "1 EUR", people=[ana.id]))
    until(lambda: balances(bea, trip) == {ana.id: 30, cy.id: -30})
    cy.call(PayBack(trip, payee=ana.id))
    assert balances(bea, trip) == {}


def test_a_circle_and_its_deputys_continuation_are_told_once(street: Friends, trip: str) -> None:
    ana, bea, cy = street
    with before_the_update():
        ana.call(circles.NameDeputy(trip, bea.id))
        later = bea.call(circles.Continue(trip)).id
        until(lambda: bea.call(circles.GetCircle(later)).member_count == 3)
        until(lambda: cy._service.peer_for("").circles.get(later).has_joined(cy.id))
    before = written(cy)
    chat(cy, later)
    chat(cy, trip)
    assert types_after(cy, before) == [3, "post", "post"]


def test_a_sync_tells_the_circle_without_background_work(street: Friends, trip: str) -> None:
    ana, bea, _cy = street
    with patch.object(reads, "_version", return_value=None):
        ana.call(CreateBill(trip, "30 EUR", people=[bea.id]))
        assert balances(ana, trip) == {}
        assert sync(bea) == sync(bea)
        assert balances(ana, trip) == {ana.id: 30, bea.id: -30}


def test_a_chat_message_is_no_reason_to_look_for_bills(street: Friends, trip: str) -> None:
    ana, bea, _cy = street
    ana.call(CreateBill(trip, "30 EUR"))
    until(lambda: len(balances(bea, trip)) == 3)
    market = bea._service.peer_for("market")
    version = reads._version(market)
    chat(ana, trip)
    assert balances(bea, trip)
    assert reads._version(market) == version


def test_after_a_restore_it_is_a_duty_that_waits_for_the_owner() -> None:
    with friends(2) as (ana, bea):

        def has_duties() -> bool:
            return bea._network.step(lambda: read_unheard(bea._service)).has_duties

        with before_the_update():
            trip = found_circle(ana, bea, is_private=True)
        assert has_duties(), "a bill that is missing here could have named her"
        bea._service.shell.automatic.hold()
        before = written(bea)
        ana.call(CreateBill(trip, "30 EUR"))
        assert duties(bea) == ["Tell a circle that you can see its expenses"]
        assert written(bea) == before

        bea.publish({"type": "post", "text": "I am back"})
        until(lambda: balances(ana, trip) == {ana.id: 15, bea.id: -15})
        assert (duties(bea), has_duties()) == ([], False)
