"""Leader election by beeps with unsynchronised clocks.

The rule is that of ``arrays/beeps.py`` with feedback. A round is a slot of two round trips on each
peer's own clock. A peer beeps at its start, listens for the first half and decides in the middle.
Clocks have random offsets and rates. A beep that arrives after the middle counts for the next slot;
an announcement takes effect whenever it arrives.
"""

import heapq
from collections.abc import Iterator
from enum import IntEnum

import msgspec
import numpy as np

from lichen.research.arrays.beeps import P_MAX
from lichen.research.graphs.graph import Graph
from lichen.research.rng import ArrayRng, Flags

# One-way latency as a share of a slot: at most a quarter, since a slot holds two round trips.
LATENCY_MIN = 0.05
LATENCY_MAX = 0.25
SLOTS_MAX = 1000
"""Twenty times what any net of the tables needs."""
_DRAWN_AT_ONCE = 4096


class Drifted(msgspec.Struct, frozen=True):
    """The leaders and the cost of their election."""

    is_member: Flags
    slots: int
    """The most slots that any peer needed, on its own clock."""
    beeps: int


class _Kind(IntEnum):
    SLOT = 0
    DECIDE = 1
    BEEP = 2
    ANNOUNCEMENT = 3


def elect_adrift(
    graph: Graph, drift: float, rng: ArrayRng, *, is_late_kept: bool = True
) -> Drifted:
    """Run until nobody is active; ``drift`` is the share by which a clock may be wrong."""
    crowd = _Crowd(graph, drift, rng, is_late_kept=is_late_kept)
    while crowd.queue:
        now, _number, kind, peer = heapq.heappop(crowd.queue)
        crowd.act(now, _Kind(kind), peer)
    return Drifted(np.array(crowd.is_member), max(crowd.slots), crowd.beeps)


class _Crowd:
    """The state of all peers, and the event queue."""

    def __init__(self, graph: Graph, drift: float, rng: ArrayRng, *, is_late_kept: bool) -> None:
        peers = graph.peers
        self.ends = graph.neighbours()
        wide = LATENCY_MAX - LATENCY_MIN
        self.latencies = (LATENCY_MIN + wide * rng.fractions(peers)).tolist()
        self.lengths = (1 + drift * (2 * rng.fractions(peers) - 1)).tolist()
        self.is_active = [True] * peers
        self.is_member = [False] * peers
        self.hears = [False] * peers
        self.has_beeped = [False] * peers
        self.probability = [P_MAX] * peers
        self.slots = [0] * peers
        self.is_late_kept = is_late_kept
        self.draws = _draws(rng)
        self.number = 0
        self.beeps = 0
        self.queue: list[tuple[float, int, int, int]] = []
        for peer, begin in enumerate(rng.fractions(peers).tolist()):
            self.at(begin, _Kind.SLOT, peer)

    def at(self, when: float, kind: _Kind, peer: int) -> None:
        self.number += 1
        heapq.heappush(self.queue, (when, self.number, kind, peer))

    def broadcast(self, now: float, kind: _Kind, peer: int) -> None:
        """Send to all neighbours. Latency is drawn per peer, not per signal."""
        for end in self.ends[peer]:
            self.at(now + (self.latencies[peer] + self.latencies[end]) / 2, kind, end)

    def act(self, now: float, kind: _Kind, peer: int) -> None:
        if not self.is_active[peer]:
            return
        if kind is _Kind.BEEP:
            self.hears[peer] = True
        elif kind is _Kind.ANNOUNCEMENT:
            self.is_active[peer] = False
        elif kind is _Kind.SLOT:
            self.begin(now, peer)
        else:
            self.decide(now, peer)

    def begin(self, now: float, peer: int) -> None:
        if not self.is_late_kept:
            self.hears[peer] = False
        self.slots[peer] += 1
        self.has_beeped[peer] = next(self.draws) < self.probability[peer]
        if self.has_beeped[peer]:
            self.beeps += 1
            self.broadcast(now, _Kind.BEEP, peer)
        self.at(now + self.lengths[peer] / 2, _Kind.DECIDE, peer)

    def decide(self, now: float, peer: int) -> None:
        heard = self.hears[peer]
        self.hears[peer] = False
        if self.has_beeped[peer] and not heard:
            self.is_active[peer] = False
            self.is_member[peer] = True
            self.broadcast(now, _Kind.ANNOUNCEMENT, peer)
            return
        before = self.probability[peer]
        self.probability[peer] = before / 2 if heard else min(P_MAX, before * 2)
        if self.slots[peer] < SLOTS_MAX:
            self.at(now + self.lengths[peer] / 2, _Kind.SLOT, peer)


def _draws(rng: ArrayRng) -> Iterator[float]:
    while True:
        yield from rng.fractions(_DRAWN_AT_ONCE).tolist()
