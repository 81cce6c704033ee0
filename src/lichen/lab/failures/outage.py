"""Base stations: a town has no infrastructure for 14 hours, and messages travel on foot.

It is measured twice, with the same walks and posts. Under the default settings (``beeping_town``),
only the members of a private circle find each other; the control is the same town without beeps.
If everybody chooses to be visible (``town``), friends and their friends carry posts too.
"""

from collections.abc import Sequence
from math import nan
from typing import Final

from lichen.lab.acceptance.harness import Figure
from lichen.lab.failures.beeping_town import CIRCLE_SIZE, BeepingTown
from lichen.lab.failures.scenario import Chart, Defaults, Result, Scenario
from lichen.lab.failures.town import HOURS, PEOPLE, Town

EARLY_HOURS: Final = 2
"""An age at which posts are still on their way."""
OVERHEAD: Final = "peers exchange handshakes and notes when they meet; ideal flooding needs neither"
WITHOUT_BEEPS: Final = "without beeps"
CIRCLE_FLOODING: Final = "flooding within circles"


def _measure_defaults(seed: int, size: int) -> Defaults:
    """Run the outage with circles that beep, in a dense and a sparse town, and without beeps."""
    dense = BeepingTown(seed, size, 1).run_outage()
    silent = BeepingTown(seed, size, 1, beeps=False).run_outage()
    sparse = BeepingTown(seed, size, 4).run_outage()
    members = dense.reach_of_members()
    flooded_members = dense.reach_of_members("flooding")
    silent_members = silent.reach_of_members()
    followers = dense.reach()

    def members_reached(hours: int) -> Figure:
        age = HOURS.index(hours)
        rivals = {WITHOUT_BEEPS: silent_members[age], CIRCLE_FLOODING: flooded_members[age]}
        return Figure(f"members reached in {hours} hours", "%", members[age], rivals=rivals)

    def followers_reached(hours: int) -> Figure:
        age = HOURS.index(hours)
        rivals = {WITHOUT_BEEPS: silent.reach()[age], CIRCLE_FLOODING: dense.reach("flooding")[age]}
        name = f"public posts: followers reached in {hours} hours"
        return Figure(name, "%", followers[age], rivals=rivals)

    figures = [
        members_reached(8),
        members_reached(EARLY_HOURS),
        Figure(
            "members reached, relative to flooding within circles",
            "",
            members[-1] / flooded_members[-1] if flooded_members[-1] else nan,
            at_least=0.9,
        ),
        Figure(
            "on 4 km²: members reached in 8 hours",
            "%",
            sparse.reach_of_members()[-1],
            rivals={CIRCLE_FLOODING: sparse.reach_of_members("flooding")[-1]},
        ),
        followers_reached(8),
        followers_reached(EARLY_HOURS),
        Figure("followers who are in the author's circle", "%", dense.followers_in_circle()),
    ]
    series: dict[str, Sequence[float]] = {
        "members, 1 km²": members,
        f"members, 1 km², {CIRCLE_FLOODING}": flooded_members,
        "members, 4 km²": sparse.reach_of_members(),
        "followers of a public post, 1 km²": followers,
        f"members, 1 km², {WITHOUT_BEEPS}": silent_members,
    }
    chart = Chart("hours after writing", "people that have the message (%)", HOURS, series)
    conditions = f"Default settings: private circles of {min(size, CIRCLE_SIZE)} that beep"
    return Defaults(conditions, figures, chart)


def _reach(name: str, ours: float, flooding: float, at_least: float | None = None) -> Figure:
    rivals = {"nothing": 0.0, "flooding": flooding}
    return Figure(name, "%", ours, at_least=at_least, rivals=rivals, assumed=("nothing",))


def measure(seed: int, size: int) -> Result:
    """Run the outage under the defaults, and with everybody visible: dense, sparse, with radio."""
    dense = Town(seed, size, 1).run_outage()
    sparse = Town(seed, size, 4).run_outage()
    radio = Town(seed, size, 4)
    radio.add_stations()
    series: dict[str, Sequence[float]] = {
        "1 km²": dense.reach(),
        "1 km², flooding": dense.reach("flooding"),
        "4 km²": sparse.reach(),
        "4 km² with radio": radio.run_outage().reach(),
        "4 km², flooding": sparse.reach("flooding"),
        "nothing": [0.0] * len(HOURS),
    }
    ours, flooding, wide, on_air, wide_flooding, _ = (curve[-1] for curve in series.values())
    flooded = dense.flooded_bytes()
    spread, flooding_spread = dense.spread()
    early = HOURS.index(EARLY_HOURS)
    figures = [
        _reach("followers that have a post in 8 hours", ours, flooding, at_least=90.0),
        _reach("the same in 2 hours", dense.reach()[early], dense.reach("flooding")[early]),
        Figure("share of flooding's reach", "", ours / flooding, at_least=0.9),
        _reach("of all people, have a post at the end", spread, flooding_spread),
        Figure(
            "share of flooding's bytes, with notes and handshakes",
            "",
            dense.byte_count / flooded,
            at_most=0.35,
            reason=OVERHEAD,
        ),
        Figure("share of flooding's message bytes", "", dense.post_bytes / flooded),
        Figure(
            "bytes for each person, with notes and handshakes",
            "kB",
            dense.byte_count / size / 1000,
            rivals={"flooding": flooded / size / 1000},
        ),
        _reach("on 4 km²: followers in 8 hours", wide, wide_flooding),
        _reach("on 4 km² with radio stations", on_air, wide_flooding),
    ]
    chart = Chart(
        "hours after writing",
        "followers that have the post (%)",
        HOURS,
        series,
        assumed=("nothing",),
    )
    defaults = _measure_defaults(seed, size)
    return Result(figures, chart, "Everybody visible, which is not the default", defaults)


SCENARIO: Final = Scenario(
    "Base stations",
    measure,
    PEOPLE,
    5,
    # Lichen saves bytes by skipping people who do not keep a feed, and five people keep all feeds.
    full_size_only=("share of flooding's bytes, with notes and handshakes",),
    terms={
        "nothing": "no network",
        "share of flooding's reach": "followers reached, relative to flooding",
        "of all people, have a post at the end": "all people who have a post at the end",
        "share of flooding's bytes": "bytes relative to flooding",
        "with notes and handshakes": "with protocol overhead",
        "share of flooding's message bytes": "bytes relative to flooding, messages only",
        "followers in 8 hours": "followers reached in 8 hours",
    },
)
