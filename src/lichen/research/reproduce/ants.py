"""Ants: how a rate follows the returns, alone and through a narrow link."""

from collections.abc import Iterator

import numpy as np

from lichen.research.arrays.ants import expected_rates, rates
from lichen.research.arrays.bottleneck import (
    ROUND_TRIP_S,
    STEP_S,
    Carried,
    CongestionControl,
    Rule,
    carry,
)
from lichen.research.arrays.reconcile import fairness
from lichen.research.reproduce.table import Effort, Figure, Table, at_least, at_most, within_share
from lichen.research.rng import Floats
from lichen.words import N_

RETURNS = (0.5, 0.1, 0.5)
RUNS = 4000
"""A mean of 200 runs varies by more than the tolerance of the lowest plateau."""
FLOOR = 0.01
LINKS: dict[float, tuple[float, float, float]] = {
    0.02: (113, 117, 105),
    0.05: (44, 44, 46),
    0.1: (18, 22, 22),
}
"""q to the slots until 90 % of each of the three changes is made, as computed before."""
PLATEAUS = (0.500, 0.102, 0.497)
LOW_PLATEAUS = {0.02: 0.1007, 0.05: 0.1027, 0.1: 0.1061}
"""q to the exact mean at the fewest returns, from ``expected_rates``.

The formula c lambda / q gives 0.1, because it ignores the floor.
"""


def _measured(curve: Floats, slots: int) -> Iterator[tuple[int, float, float]]:
    """Yield the number, the 90 % response time and the plateau of each change."""
    level = 0.0
    for phase, target in enumerate(RETURNS):
        part = curve[phase * slots : (phase + 1) * slots]
        done = np.abs(part - level) >= 0.9 * abs(target - level)
        yield phase + 1, float(np.argmax(done) + 1), float(part[slots // 2 :].mean())
        level = target


def _open_loop(effort: Effort) -> dict[str, float]:
    measured: dict[str, float] = {}
    for cost in LINKS:
        rng = effort.rng("open loop", str(cost))
        slots = round(10 / cost)
        runs = effort.runs(RUNS, 50)
        mean_returns = np.repeat(RETURNS, slots)
        means = mean_returns[:, None] * np.ones((1, runs))
        curve = rates(rng.poisson(means), cost, cost, FLOOR, rng).mean(axis=1)
        for change, response, plateau in _measured(curve, slots):
            where = f"q = {cost:g}, change {change}"
            measured[f"90 % response, {where}"] = response
            measured[f"plateau, {where}"] = plateau
        for change, response, plateau in _measured(
            expected_rates(mean_returns, cost, FLOOR), slots
        ):
            where = f"q = {cost:g}, change {change}"
            measured[f"90 % response by law, {where}"] = response
            measured[f"plateau by law, {where}"] = plateau
    return measured


def _open_figures() -> Iterator[Figure]:
    for cost, slots in LINKS.items():
        for phase, target in enumerate(RETURNS):
            where = f"q = {cost:g}, change {phase + 1}"
            law = round(2.3 / cost, 1)
            label = f"90 % response, {where}"
            yield Figure(label, law, "R", slots[phase], within_share(0.2))
            yield Figure(f"90 % response by law, {where}", law, "R")
            label = f"plateau, {where}"
            before = PLATEAUS[phase] if cost == 0.05 else None
            plateau = LOW_PLATEAUS[cost] if target == min(RETURNS) else target
            yield Figure(label, plateau, "R", before, within_share(0.03))
            yield Figure(f"plateau by law, {where}", plateau, "R")


OPEN_LOOP = Table(
    name="ants/open-loop",
    title=N_("The rate of leaving follows the rate of coming home"),
    source="B. Prabhakar, K. Dektar, D. Gordon, PLoS Comput. Biol. 8:e1002670, 2012 (abstract "
    "read; the form of the rule is remembered)",
    parameters="lambda = 0.5, 0.1, 0.5 ants return per time slot; each adds q to the rate of "
    "leaving, and each who leaves subtracts q; minimum rate 0.01; the mean of 4000 runs",
    gate="90 % of a change within 2.3/q slots +- 20 %; settled rate within 3 % of lambda, or "
    "of the exact mean where the minimum rate raises it",
    figures=tuple(_open_figures()),
    measure=_open_loop,
    note=N_(
        "Chance moves a rate by about sqrt(q lambda); at q = 0.1 and lambda = 0.1 that is as much "
        "as the rate itself."
    ),
    terms={
        "90 % response": "time slots to adapt by 90 %",
        "plateau": "settled rate of leaving",
        "by law": "(exact mean)",
        "q = {}": "step per ant q = {}",
        "change 1": "at the start",
        "change 2": "after returns fall",
        "change 3": "after returns rise",
    },
)

CAPACITIES = (200.0, 50.0, 200.0)
CHANGE_S = 20
CLOSED_RUNS = 10
CLOSED: dict[tuple[Rule, int], tuple[float, float, float, float]] = {
    (Rule.WINDOW, 50): (0.994, 0.27, 35.6, 0.43),
    (Rule.COLONY, 50): (0.976, 0.00, 6.5, 1.53),
    (Rule.WINDOW, 10): (0.970, 0.52, 5.3, 0.43),
    (Rule.COLONY, 10): (0.975, 0.16, 6.4, 1.64),
}
"""Rule and buffer to utilisation, loss, mean queue, and seconds until 90 % of the link is used."""
CLOSED_NAMES = ("utilisation", "loss in %", "mean queue", "seconds to 90 % of the link")
RAW: dict[float, tuple[float, float]] = {1.25: (18, 20), 1.05: (3, 5)}
"""Gain of the raw rule to its loss in %."""
FLOWS = (2, 8, 32)
LAST = 5
"""Times 20 s: how long all flows go on together."""
_WINDOW_BEGINS = N_(
    "A window that starts at one packet and doubles cannot reach 90 % of the link before 0.5 s. "
    "How the earlier program started and measured is not known."
)
_COLONY_BEGINS = N_(
    "The mean of 1000 runs is 1.37 s with either buffer, and single runs differ by 0.4 s. The "
    "earlier value is a mean of only 10 runs; whether chance explains the whole difference is not "
    "known."
)
CLOSED_WHY = {
    "seconds to 90 % of the link, AIMD, buffer 50": _WINDOW_BEGINS,
    "seconds to 90 % of the link, AIMD, buffer 10": _WINDOW_BEGINS,
    "seconds to 90 % of the link, colony, buffer 50": _COLONY_BEGINS,
    "seconds to 90 % of the link, colony, buffer 10": _COLONY_BEGINS,
}


def _seconds_to_use(done: Carried, capacity: Floats, phase: int) -> float:
    """Return how long after a change the goodput of a round trip is 90 % of the capacity."""
    wide = round(ROUND_TRIP_S / STEP_S)
    slots = round(CHANGE_S / STEP_S)
    goodput = np.convolve(done.served.sum(axis=1), np.ones(wide) / ROUND_TRIP_S)[: len(capacity)]
    part = slice(phase * slots, (phase + 1) * slots)
    is_used = goodput[part] >= 0.9 * capacity[part]
    return float(np.argmax(is_used)) * STEP_S if is_used.any() else float("inf")


def _one_flow(
    effort: Effort, control: CongestionControl, buffer: int, runs: int
) -> tuple[list[float], list[float]]:
    """Return utilisation, loss, queue, and the seconds that each of the three changes takes."""
    capacity: Floats = np.repeat(np.array(CAPACITIES), round(CHANGE_S / STEP_S))
    rows = []
    changes = []
    for run in range(effort.runs(runs)):
        rng = effort.rng("closed loop", control.rule, str(control.gain), buffer, run)
        done = carry(control, capacity, buffer, np.zeros(1), rng)
        used = float(done.served.sum() / (capacity.sum() * STEP_S))
        rows.append((used, 100 * done.lost / done.sent, float(done.waiting.mean())))
        changes.append([_seconds_to_use(done, capacity, phase) for phase in range(3)])
    return np.mean(rows, axis=0).tolist(), np.mean(changes, axis=0).tolist()


def _closed_loop(effort: Effort) -> dict[str, float]:
    measured: dict[str, float] = {}
    for rule, buffer in CLOSED:
        values, changes = _one_flow(effort, CongestionControl(rule), buffer, CLOSED_RUNS)
        for name, value in zip(CLOSED_NAMES, (*values, changes[0]), strict=True):
            measured[f"{name}, {rule}, buffer {buffer}"] = value
        if (rule, buffer) == (Rule.COLONY, 50):
            measured |= {
                "round trips from cold to 90 %": changes[0] / ROUND_TRIP_S,
                "round trips down to 90 %": changes[1] / ROUND_TRIP_S,
                "round trips up to 90 %": changes[2] / ROUND_TRIP_S,
            }
    for name in ("mean queue", "loss in %"):
        ours, windows = (
            measured[f"{name}, {rule}, buffer 50"] for rule in (Rule.COLONY, Rule.WINDOW)
        )
        measured[f"{name}, colony against AIMD"] = ours / windows
    for gain in RAW:
        values, _changes = _one_flow(effort, CongestionControl(Rule.RAW, gain), 50, CLOSED_RUNS)
        measured[f"loss in %, raw rule, gain {gain:g}"] = values[1]
    return measured


def _closed_figures() -> Iterator[Figure]:
    for (rule, buffer), before in CLOSED.items():
        for name, value in zip(CLOSED_NAMES, before, strict=True):
            label = f"{name}, {rule}, buffer {buffer}"
            why = CLOSED_WHY.get(label, "")
            yield Figure(label, before=value, gate=within_share(0.1), why=why)
    yield Figure("round trips from cold to 90 %", gate=at_most(20))
    yield Figure("round trips down to 90 %", gate=at_most(10))
    yield Figure("round trips up to 90 %", gate=at_most(10))
    yield Figure("mean queue, colony against AIMD", gate=at_most(1 / 3))
    yield Figure("loss in %, colony against AIMD", gate=at_most(1))
    for gain, (low, high) in RAW.items():
        yield Figure(f"loss in %, raw rule, gain {gain:g}", before=(low + high) / 2)


CLOSED_LOOP = Table(
    name="ants/closed-loop",
    title=N_("Ants through a narrow link: the raw rule, a colony, and TCP's window"),
    source="the rule of ants/open-loop; windows: V. Jacobson, SIGCOMM 1988 (remembered); the "
    "colony and its gates are ours",
    parameters="one link of 200, 50, 200 packets a second for 20 s each, 100 ms round trip, "
    "buffer 50 or 10 packets, 10 runs; colony: q 10, g 2, pool 1.25, add 4, floor 5; raw: c = g "
    "q by departures; ours: steps of 10 ms",
    gate="within 10 % of what was computed before; 90 % of the link within 20 round trips from "
    "cold, 10 after a change; queue <= 1/3 and loss <= TCP's with a buffer of 50",
    figures=tuple(_closed_figures()),
    measure=_closed_loop,
    note=N_(
        "The raw rule is no congestion control, and Lichen ships none of these. For it 18 to 20 % "
        "and 3 to 5 % of loss came out before."
    ),
    terms={
        "utilisation": "share of the link used",
        "loss in %": "packets lost in %",
        "mean queue": "packets queued on average",
        "AIMD": "TCP",
        "buffer {}": "buffer of {} packets",
        "to 90 % of the link": "to fill 90 % of the link",
        "from cold to 90 %": "to fill 90 % of the link at the start",
        "down to 90 %": "to fill 90 % of the link after it narrows",
        "up to 90 %": "to fill 90 % of the link after it widens",
        "loss in %, colony against AIMD": "packets lost, colony relative to TCP",
        "against": "relative to",
    },
)


def _shared_link(effort: Effort, rule: Rule, flows: int) -> tuple[float, float, float]:
    """Start flows one after the other.

    Return Jain's index in the last 20 s and 100 s, and the loss in % in the last 100 s.
    """
    slots = round(CHANGE_S / STEP_S)
    begins: Floats = np.arange(flows, dtype=np.float64) * CHANGE_S
    capacity = np.full((flows + LAST) * slots, CAPACITIES[0])
    rng = effort.rng("fairness", flows)
    done = carry(CongestionControl(rule), capacity, 50, begins, rng)
    short, long = (done.served[-count * slots :].sum(axis=0) for count in (1, LAST))
    lost = done.dropped[-LAST * slots :].sum()
    return fairness(short), fairness(long), float(100 * lost / (lost + long.sum()))


def _fair(effort: Effort) -> dict[str, float]:
    measured: dict[str, float] = {}
    for flows in FLOWS:
        short, long, loss = _shared_link(effort, Rule.COLONY, flows)
        measured |= {f"Jain's index, {flows} flows": short}
        measured |= {f"Jain's index over 100 s, {flows} flows": long}
        measured |= {f"loss in %, colony, {flows} flows": loss}
        measured |= {f"loss in %, AIMD, {flows} flows": _shared_link(effort, Rule.WINDOW, flows)[2]}
    return measured


FAIRNESS_WHY = {
    32: N_(
        "Our colony is a poor model: with 32 flows it loses 38 to 39 % of its packets, and TCP "
        "about 8 %. Each colony keeps 4 extra packets in flight, which overfills the buffer. "
        "Measuring fairness for longer only hides that."
    ),
}
FAIRNESS = Table(
    name="ants/fairness",
    title=N_("Colonies that come one after the other share a narrow link"),
    source="the colony of ants/closed-loop; the gate is ours",
    parameters="a link of 200 packets a second, 100 ms round trip, buffer 50; flows begin 20 s "
    "apart; what each gets in the last 20 s of the 100 s after the last began; one run",
    gate="fairness (Jain's index) >= 0.98 for 2, 8 and 32 flows",
    figures=tuple(
        figure
        for flows in FLOWS
        for figure in (
            Figure(
                f"Jain's index, {flows} flows", gate=at_least(0.98), why=FAIRNESS_WHY.get(flows, "")
            ),
            Figure(f"Jain's index over 100 s, {flows} flows"),
            Figure(f"loss in %, colony, {flows} flows"),
            Figure(f"loss in %, AIMD, {flows} flows"),
        )
    ),
    measure=_fair,
    note=N_("Who came first keeps nothing: what a colony may add is the same for all."),
    terms={
        "Jain's index": "fairness over 20 s (1 is equal)",
        "Jain's index over 100 s": "fairness over 100 s",
        "loss in %": "packets lost in % over 100 s",
        "AIMD": "TCP",
    },
)

TABLES = (OPEN_LOOP, CLOSED_LOOP, FAIRNESS)
