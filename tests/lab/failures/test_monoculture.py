"""The row on monoculture at a small size, with and without the defences."""

from math import isnan

import pytest

from lichen.gossip import limits
from lichen.gossip.calls.rooms import RoomCalls
from lichen.gossip.connections.neighbours import Neighbours
from lichen.gossip.connections.session import Session
from lichen.lab.acceptance.community import reach, settle
from lichen.lab.failures.eclipse import Eclipse
from lichen.lab.failures.monoculture import SCENARIO, lose_room, stop_kind, surround

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


SIZE = SCENARIO.small_size


def test_the_bounds_hold_and_the_baselines_miss_them() -> None:
    result = SCENARIO.measure(1, SIZE)
    assert result.missed == []
    assert all(len(figure.name) <= 60 for figure in result.figures)
    _, baseline = result.chart.series.values()
    assert set(baseline) == {0.0}
    survivors = result.figure("50 % stop, kinds mixed: survivors connected")
    everybody = result.figure("50 % stop, kinds mixed: of all people, connected")
    assert (survivors.ours, everybody.ours) == (100, 50)
    assert isnan(survivors.rivals["one kind"])
    assert (everybody.rivals, everybody.assumed) == ({"one kind": 0}, ("one kind",))
    assert result.chart.series["Lichen"][:4] == (75, 75, 50, 50)
    assert result.figure("the same if nobody can be dialled directly").ours > 50


def test_a_share_of_no_survivors_is_no_number() -> None:
    world = settle(1, SIZE, None)
    crash = stop_kind(world, 100, is_clustered=False)
    assert all(map(isnan, (crash.survivors_connected, crash.survivors_delivered, reach(world))))
    assert crash.all_connected == 0


def test_deliveries_that_never_worked_count_among_all() -> None:
    loss = lose_room(1, SIZE, 1, count=2, hidden=1.0)
    assert 0 < loss.of_working < loss.of_all < 100


def test_with_one_link_that_is_never_replaced_the_survivors_fall_apart(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(Neighbours, "dialled_max", 1)
    monkeypatch.setattr(limits, "CHOSEN_LINKS_MIN", 1)
    world = settle(1, SIZE, None)
    monkeypatch.setattr(Neighbours, "choose", lambda *_: iter(()))
    assert stop_kind(world, 50, is_clustered=False).survivors_connected < 95


def test_with_one_slot_for_friends_the_attacker_takes_it(monkeypatch: pytest.MonkeyPatch) -> None:
    world = settle(1, SIZE, None)
    monkeypatch.setattr(Neighbours, "_friends_min", 1)
    assert surround(world, Eclipse(world), None).surrounded == 100


def test_a_second_room_that_friends_share_replaces_the_first() -> None:
    assert lose_room(1, SIZE, 2, count=2, hidden=1.0) == (0, 0)


def test_a_room_costs_deliveries_if_no_other_is_entered(monkeypatch: pytest.MonkeyPatch) -> None:
    enter = RoomCalls.connected

    def enter_first(calls: RoomCalls, session: Session, now: float) -> None:
        if session.peer == next(iter(calls._rooms)):
            enter(calls, session, now)

    monkeypatch.setattr(RoomCalls, "connected", enter_first)
    assert lose_room(1, SIZE, 2, count=2, hidden=1.0).of_working > 1
