"""Expenses beside a release that knows none, and what its data signs after the update."""

from pathlib import Path
from typing import Any

import pytest
from releases import Release
from replay import Machine, until

from lichen.apps.circles import api as circles
from lichen.apps.market.expenses.api import CreateBill, GetSettlement
from street import Neighbour, Street

WITHOUT_EXPENSES = Release("f7ebb7a9")


def balances(peer: Neighbour, circle: str) -> dict[str, Any]:
    (euros,) = peer.call(GetSettlement(circle)).currencies
    return dict(euros.balances)


def join(street: Street, steward: Neighbour, circle: str, *newcomers: Neighbour) -> None:
    street.sync()
    for newcomer in newcomers:
        newcomer.client.call("groups.acceptCircle", {"circle": "Lane"})
    feeds = {newcomer.id for newcomer in newcomers}
    until(lambda: feeds <= {*steward.call(circles.GetCircle(circle)).members})
    street.sync()


@pytest.mark.parametrize("release", [WITHOUT_EXPENSES], ids=str)
def test_the_update_signs_nothing_until_the_owner_writes(
    release: Release, machine: Machine
) -> None:
    del machine.environment["RELEASED_NO_READS"]
    with machine.peer("anna") as peer:
        last = release.ids["clock"][peer.id]
        circle = next(listed for listed in peer.call("circles.list") if listed["group"])
        peer.call("lichen.sync", {})
        assert peer.published_after(last) == []
        for _ in range(2):
            peer.call("publish", {"type": "post", "text": "Hello", "recps": [circle["group"]]})
        reads, *posts = peer.published_after(last)
    assert (reads["type"], reads["circle"], reads["reads"]) == ("circle-member", circle["id"], 3)
    assert [post["type"] for post in posts] == ["post", "post"]


def test_the_release_is_steward_and_its_share_waits_until_it_updates(tmp_path: Path) -> None:
    with Machine(tmp_path) as machine:
        street = Street(machine)
        mal = street.add("mal", WITHOUT_EXPENSES)
        ana, bea, cy = map(street.add, ("ana", "bea", "cy"))
        lane = mal.call(circles.Create("Lane", private=True, people=[ana.id, cy.id])).id
        join(street, mal, lane, ana, cy)

        # The release takes ``reads: 3`` for at least 2: it changes the key, and admits after that.
        mal.call(circles.RemoveForGood(lane, [cy.id]))
        street.peers.remove(cy)
        minutes = circles.Minutes(lane)
        until(lambda: any("key" in mal.content(entry.message) for entry in mal.call(minutes)))
        mal.call(circles.Invite(lane, [bea.id]))
        join(street, mal, lane, bea)

        until(lambda: len(ana.call(circles.GetCircle(lane)).members) == 3)
        ana.call(CreateBill(lane, "90 EUR", "Dinner"))
        street.sync()
        until(lambda: bea.call(GetSettlement(lane)).currencies)
        assert balances(bea, lane) == {ana.id: 30, bea.id: -30}
        assert bea.call(GetSettlement(lane)).awaited == [mal.id]
        group = {"group": ana.call(circles.GetCircle(lane)).group}
        post = "New in Expenses: Dinner. Update Lichen to see it."
        until(lambda: post in str([*mal.client.source("groups.threads", group)]))
        assert mal.client.call("market.accounts.list", {}) == []

        before = mal.clock()[mal.id]
        street.update(mal)
        expected = {ana.id: 60, bea.id: -30, mal.id: -30}
        for peer in (ana, bea, mal):
            until(lambda peer=peer: balances(peer, lane) == expected)
        assert mal.clock()[mal.id] == before + 1


def test_a_change_of_key_does_not_wait_for_the_release_as_a_member(tmp_path: Path) -> None:
    with Machine(tmp_path) as machine:
        street = Street(machine)
        ana, cy = map(street.add, ("ana", "cy"))
        mal, ned = (street.add(name, WITHOUT_EXPENSES) for name in ("mal", "ned"))
        lane = ana.call(circles.Create("Lane", private=True, people=[mal.id, cy.id])).id
        join(street, ana, lane, mal, cy)
        ana.call(circles.RemoveForGood(lane, [cy.id]))
        street.peers.remove(cy)
        minutes = circles.Minutes(lane)
        until(lambda: any("key" in ana.content(entry.message) for entry in ana.call(minutes)))
        ana.call(circles.Invite(lane, [ned.id]))
        join(street, ana, lane, ned)

        ana.call(CreateBill(lane, "90 EUR", "Dinner"))
        assert ana.call(GetSettlement(lane)).awaited == sorted([mal.id, ned.id])
        group = {"group": ana.call(circles.GetCircle(lane)).group}
        for peer in (mal, ned):
            threads = peer.client.source
            until(lambda threads=threads: "Dinner" in str([*threads("groups.threads", group)]))
