"""The outage: its model of walks, and that messages travel only if peers find each other."""

from itertools import combinations, pairwise

import pytest

from lichen.gossip.connections.nearby import Nearby
from lichen.lab.failures import beeping_town, town, walks
from lichen.lab.failures.beeping_town import BeepingTown
from lichen.lab.failures.outage import SCENARIO
from lichen.lab.failures.town import Town
from lichen.lab.world.rng import Rng
from lichen.node.runtime.limits import LAN_ANNOUNCE_S
from lichen.wire import beeps

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


ONE_ROOM_KM2 = 0.01
"""At this density, five people are always within reach of each other."""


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
    assert town.ANNOUNCE_S == LAN_ANNOUNCE_S
    members = result.figure("members reached in 8 hours")
    assert members == result.all_figures[0]
    assert (members.ours, members.rivals["without beeps"]) == (100, 0)
    assert members.assumed == (), "the control is a run of its own"


@pytest.fixture
def short_outage(monkeypatch: pytest.MonkeyPatch) -> None:
    """Shorten the outage to an hour, because people who live side by side beep all the time."""
    monkeypatch.setattr(town, "OUTAGE_S", 3600)
    for module in (town, beeping_town):
        monkeypatch.setattr(module, "HOURS", (0.0, 0.5))


@pytest.mark.vital
@pytest.mark.usefixtures("short_outage")
def test_beeps_reach_the_circle_and_nobody_else(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(beeping_town, "CIRCLE_SIZE", 3)
    hall = BeepingTown(1, 5, ONE_ROOM_KM2).run_outage()
    assert hall.reach_of_members() == [0, 100], "also in the last circle, which has only two"
    assert 0 < hall.reach()[-1] == hall.followers_in_circle() < 100
    assert hall.reach("flooding")[-1] == hall.followers_in_circle()


@pytest.mark.usefixtures("short_outage")
@pytest.mark.parametrize("broken_part", ["packet", "proof", "core"])
def test_nothing_travels_if_beeps_are_broken(
    broken_part: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    if broken_part == "packet":
        monkeypatch.setattr(beeps, "parse_beep", lambda _data: None)
    elif broken_part == "proof":
        monkeypatch.setattr(beeps, "compare_digest", lambda _expected, _received: False)
    else:
        monkeypatch.setattr(Nearby, "on_fellow_heard", lambda *_: None)
    hall = BeepingTown(1, 5, ONE_ROOM_KM2).run_outage()
    assert hall.reach_of_members()[-1] == hall.reach()[-1] == 0
    assert hall.reach_of_members("flooding")[-1] == 100


def test_nothing_travels_unless_nearby_peers_are_dialled(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Nearby, "_add", lambda *_: False)
    hamlet = Town(1, SCENARIO.small_size, 1).run_outage()
    assert hamlet.reach()[-1] == hamlet.spread()[0] == 0
    assert hamlet.reach("flooding")[-1] > 90


def test_people_walk_their_share_of_the_time() -> None:
    legs = walks.draw_walk(Rng("walk"), 1000.0, 10**7)
    walked_s = sum(leg.end - before.end for before, leg in pairwise(legs) if leg.velocity)
    assert walked_s / legs[-1].end == pytest.approx(walks.WALKING_SHARE, abs=0.04)


def test_meetings_are_the_times_within_reach() -> None:
    people = [walks.draw_walk(Rng("walk", number), 150.0, 5000.0) for number in range(8)]
    meetings = walks.meetings(people, 30.0, 5000.0)
    assert len(meetings) > 30
    for now in range(1, 5000, 7):
        legs = [next(leg for leg in walk if leg.end > now) for walk in people]
        places = [leg.origin + leg.velocity * now for leg in legs]
        near = {(a, b) for a, b in combinations(range(8), 2) if abs(places[a] - places[b]) < 30}
        assert near == {
            (meeting.first, meeting.second)
            for meeting in meetings
            if meeting.start <= now < meeting.end
        }
