"""Rumour mongering and plain rounds of gossip, where everybody can contact everybody.

A peer spreads a rumour until it seems to be known everywhere: A. Demers and others, "Epidemic
algorithms for replicated database maintenance", PODC 1987. The paper leaves details open; these
choices reproduce its figures. A push is useful if its target did not know *when the cycle began*,
so two pushes to one target are both useful. A useful push resets the counter, and after ``counter``
useless ones in a row a peer loses interest. With pull, every peer asks another in each cycle. The
asked peer's counter is reset if any asker needed the answer, and incremented otherwise.

Many runs are computed at once, as ``runs`` rows of ``peers``.
"""

from collections.abc import Callable
from enum import StrEnum

import msgspec
import numpy as np

from lichen.research.distinct import distinct
from lichen.research.rng import ArrayRng, Flags, Ints

_SIDE_BY_SIDE = 500
"""Runs in one array: half a million peers fit the caches better than all of them."""


class Rumour(msgspec.Struct, frozen=True):
    """Means over runs."""

    residue: float
    """Share of peers that never heard."""
    traffic: float
    """Messages per peer."""
    cycles_last: float
    """Cycle of the last delivery."""


class _Crowd:
    """A batch of runs, with one cell for each peer of each run."""

    __slots__ = ("active", "counter", "cycle", "heard_last", "knows", "peers", "rng", "sends")

    def __init__(self, runs: int, peers: int, rng: ArrayRng) -> None:
        self.peers = peers
        self.rng = rng
        self.knows = np.zeros(runs * peers, dtype=bool)
        self.knows[::peers] = True
        self.active = np.flatnonzero(self.knows)
        self.counter = np.zeros(runs * peers, dtype=np.int64)
        self.heard_last = np.zeros(runs, dtype=np.int64)
        self.sends = 0
        self.cycle = 0

    def partners(self, cells: Ints) -> Ints:
        """Return somebody else of the same run for each cell."""
        peer_numbers = cells % self.peers
        return np.asarray(cells - peer_numbers + self.rng.others(self.peers, peer_numbers))

    def hear(self, cells: Ints) -> Ints:
        """Let peers learn the rumour and return those to whom it was new."""
        new = distinct(cells[~self.knows[cells]])
        self.knows[new] = True
        self.heard_last[new // self.peers] = self.cycle
        return new


def push_feedback(peers: int, counter: int, runs: int, rng: ArrayRng) -> Rumour:
    """Push; lose interest after ``counter`` useless pushes in a row."""

    def cycle(crowd: _Crowd) -> None:
        targets = crowd.partners(crowd.active)
        crowd.sends += len(targets)
        was_useful = ~crowd.knows[targets]
        counts = np.where(was_useful, 0, crowd.counter[crowd.active] + 1)
        crowd.counter[crowd.active] = counts
        crowd.active = np.concatenate([crowd.active[counts < counter], crowd.hear(targets)])

    return _mean(cycle, peers, runs, rng)


def push_blind(peers: int, k: int, runs: int, rng: ArrayRng) -> Rumour:
    """Push; after each push lose interest with probability ``1 / k``, whatever became of it."""

    def cycle(crowd: _Crowd) -> None:
        targets = crowd.partners(crowd.active)
        crowd.sends += len(targets)
        keeps = ~crowd.rng.flags(1 / k, len(targets))
        crowd.active = np.concatenate([crowd.active[keeps], crowd.hear(targets)])

    return _mean(cycle, peers, runs, rng)


def pull_feedback(peers: int, counter: int, runs: int, rng: ArrayRng) -> Rumour:
    """Pull; lose interest after ``counter`` cycles in a row in which no asker needed the answer."""

    def cycle(crowd: _Crowd) -> None:
        is_active = np.zeros(len(crowd.knows), dtype=bool)
        is_active[crowd.active] = True
        asking = _runs_alive(crowd, is_active)
        partners = crowd.partners(asking)
        answered = is_active[partners]
        asking, partners = asking[answered], partners[answered]
        crowd.sends += len(asking)
        was_needed = np.zeros(len(crowd.knows), dtype=bool)
        was_needed[partners[~crowd.knows[asking]]] = True
        was_asked = np.zeros(len(crowd.knows), dtype=bool)
        was_asked[partners] = True
        useless = crowd.counter[crowd.active] + was_asked[crowd.active]
        counts = np.where(was_needed[crowd.active], 0, useless)
        crowd.counter[crowd.active] = counts
        crowd.active = np.concatenate([crowd.active[counts < counter], crowd.hear(asking)])

    return _mean(cycle, peers, runs, rng)


def _runs_alive(crowd: _Crowd, is_active: Flags) -> Ints:
    """Return the cells of the runs in which anybody still spreads the rumour."""
    alive = np.flatnonzero(is_active.reshape(-1, crowd.peers).any(axis=1))
    return (alive[:, None] * crowd.peers + np.arange(crowd.peers)).ravel()


def _mean(cycle: Callable[[_Crowd], None], peers: int, runs: int, rng: ArrayRng) -> Rumour:
    missed = 0
    sends = 0
    last = 0
    for start in range(0, runs, _SIDE_BY_SIDE):
        count = min(_SIDE_BY_SIDE, runs - start)
        crowd = _Crowd(count, peers, rng)
        while len(crowd.active):
            crowd.cycle += 1
            cycle(crowd)
        missed += int((~crowd.knows).sum())
        sends += crowd.sends
        last += int(crowd.heard_last.sum())
    return Rumour(missed / (runs * peers), sends / (runs * peers), last / runs)


class Way(StrEnum):
    """The direction of an exchange."""

    PUSH = "push"
    PULL = "pull"
    BOTH = "push-pull"


def rounds_to_all(way: Way, peers: int, rng: ArrayRng) -> int:
    """Return the rounds until everybody knows, with one random contact per peer and round.

    Push: A. Frieze and G. Grimmett (1985), B. Pittel (1987): log2 n + ln n + O(1). Both: R. Karp
    and others, FOCS 2000: log3 n + O(log log n). Peers decide on what they knew as the round began.
    """
    knows = np.zeros(peers, dtype=bool)
    knows[0] = True
    rounds = 0
    while not knows.all():
        rounds += 1
        informed = []
        if way is not Way.PULL:
            informed.append(rng.others(peers, np.flatnonzero(knows)))
        if way is not Way.PUSH:
            asking = np.flatnonzero(~knows)
            informed.append(asking[knows[rng.others(peers, asking)]])
        for listeners in informed:
            knows[listeners] = True
    return rounds
