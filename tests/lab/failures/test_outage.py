"""The outage: its model of walks, and that messages travel only if nearby peers are dialled."""

from itertools import combinations, pairwise

import pytest

from lichen.gossip.connections.nearby import Nearby
from lichen.lab.failures import outage, walks
from lichen.lab.failures.outage import SCENARIO, Town
from lichen.lab.world.rng import Rng
from lichen.node.runtime.limits import LAN_ANNOUNCE_S


def test_a_hamlet_is_reached_but_saves_no_bytes() -> None:
    result = SCENARIO.measure(1, SCENARIO.small_size)
    ratio = result.figure("share of flooding's bytes, with notes and handshakes")
    total = result.figure("bytes for each person, with notes and handshakes")
    assert result.missed == [ratio.name]
    assert ratio.ours == pytest.approx(total.ours / total.rivals["flooding"])
    assert ratio.ours > 5 * result.figure("share of flooding's message bytes").ours
    spread = result.figure("of all people, have a post at the end")
    assert spread.ours == spread.rivals["flooding"] == 100, "all replicate all feeds"
    assert spread.assumed == result.chart.assumed == ("nothing",)
    series = result.chart.series
    for area in ("1 km²", "4 km²"):
        pairs = zip(series[area], series[f"{area}, flooding"], strict=True)
        assert all(ours <= flooding for ours, flooding in pairs)
    assert sum(series["4 km² with radio"]) > sum(series["4 km²"])
    assert outage.ANNOUNCE_S == LAN_ANNOUNCE_S


def test_nothing_travels_unless_nearby_peers_are_dialled(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Nearby, "_add", lambda *_: False)
    town = Town(1, SCENARIO.small_size, 1).run_outage()
    assert town.reach()[-1] == town.spread()[0] == 0
    assert town.reach("flooding")[-1] > 90


def test_people_walk_their_share_of_the_time() -> None:
    legs = walks.draw_walk(Rng("walk"), 1000.0, 10**7)
    walked_s = sum(leg.end - before.end for before, leg in pairwise(legs) if leg.velocity)
    assert walked_s / legs[-1].end == pytest.approx(walks.WALKING_SHARE, abs=0.04)


def test_meetings_are_the_times_within_reach() -> None:
    people = [walks.draw_walk(Rng("walk", number), 150.0, 5000.0) for number in range(8)]
    found = walks.meetings(people, 30.0, 5000.0)
    assert len(found) > 30
    for now in range(1, 5000, 7):
        legs = [next(leg for leg in each if leg.end > now) for each in people]
        places = [leg.origin + leg.velocity * now for leg in legs]
        near = {(a, b) for a, b in combinations(range(8), 2) if abs(places[a] - places[b]) < 30}
        assert near == {(each.first, each.second) for each in found if each.start <= now < each.end}
