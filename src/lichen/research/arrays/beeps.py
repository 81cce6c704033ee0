"""Leader election by beeps: a maximal independent set from one-bit signals, without ids.

Feedback: A. Scott, P. Jeavons, L. Xu, "Feedback from nature", PODC 2013. Every peer starts active,
with p = 1/2. A round has two exchanges: (1) each peer beeps with probability p, and listens even
while beeping; (2) a peer that beeped and heard nothing joins and announces it, and active
neighbours that hear the announcement leave. Active peers halve p after hearing a beep and double
it, up to 1/2, after silence. Sweep: the same with a fixed schedule of p for all, 1/2, 1/2 1/4, 1/2
1/4 1/8 ... (Y. Afek and others, Science 331:183, 2011).
"""

from enum import StrEnum

import msgspec
import numpy as np

from lichen.research.graphs.graph import Graph
from lichen.research.rng import ArrayRng, Flags, Floats, Ints

ROUNDS_MAX = 10_000
"""A hundred times what any graph that fits in memory needs."""
P_MAX = 0.5


class Schedule(StrEnum):
    """Where the probability to beep comes from."""

    FEEDBACK = "feedback"
    SWEEP = "sweep"


class Election(msgspec.Struct, frozen=True):
    """The leaders and the cost of their election."""

    is_member: tuple[bool, ...]
    joined_at: tuple[int, ...]
    """The round in which each peer joined; 0 for those who did not."""
    rounds: int
    beeps: int
    announcements: int
    copies: int
    """One-bit signals that went over links: beeps and announcements, once for each neighbour."""

    @property
    def members(self) -> Flags:
        """Return the leaders."""
        return np.array(self.is_member)


def elect(
    graph: Graph,
    schedule: Schedule,
    rng: ArrayRng,
    *,
    loss: float = 0.0,
    announcements: int = 1,
) -> Election:
    """Run until no peer is active. A new leader announces itself ``announcements`` times."""
    channel = _Channel(graph, loss, rng)
    is_active = np.ones(graph.peers, dtype=bool)
    joined_at = np.zeros(graph.peers, dtype=np.int64)
    probability: Floats = np.full(graph.peers, P_MAX)
    rounds = 0
    beeps = 0
    announced = 0
    copies = 0
    while is_active.any() and rounds < ROUNDS_MAX:
        rounds += 1
        if schedule is Schedule.SWEEP:
            probability = np.full(graph.peers, _sweep_probability(rounds))
        is_beeping = is_active & np.asarray(rng.fractions(graph.peers) < probability)
        beeps += int(is_beeping.sum())
        hears = channel.hear(is_beeping)
        joins = is_beeping & ~hears
        joined_at[joins] = rounds
        is_active &= ~joins
        announced += announcements * int(joins.sum())
        signals = is_beeping + announcements * joins.astype(np.int64)
        copies += int((signals * graph.degrees).sum())
        for _time in range(announcements):
            is_active &= ~channel.hear(joins)
        probability = np.where(hears, probability / 2, np.minimum(P_MAX, probability * 2))
    members = tuple((joined_at > 0).tolist())
    return Election(members, tuple(joined_at.tolist()), rounds, beeps, announced, copies)


def conflicts(graph: Graph, is_member: Flags) -> int:
    """Return how many links join two leaders."""
    return int((is_member[graph.first] & is_member[graph.second]).sum())


def uncovered(graph: Graph, is_member: Flags) -> int:
    """Return how many peers neither lead nor have a neighbour who does."""
    has_leader = is_member.copy()
    has_leader[graph.first[is_member[graph.second]]] = True
    has_leader[graph.second[is_member[graph.first]]] = True
    return int((~has_leader).sum())


def heal(
    graph: Graph, joined_at: Ints, rng: ArrayRng, *, loss: float, epochs_max: int
) -> tuple[int, Flags]:
    """Resolve conflicts between adjacent leaders; return the epochs needed and the leaders.

    Leaders beep once per epoch, and the later of two steps down. Ties are broken by the time of the
    beep within the epoch.
    """
    is_member = joined_at > 0
    for epoch in range(epochs_max + 1):
        is_clash = is_member[graph.first] & is_member[graph.second]
        if not is_clash.any():
            return epoch, is_member
        when = joined_at + rng.fractions(graph.peers)
        first = graph.first[is_clash]
        second = graph.second[is_clash]
        later = np.where(when[first] > when[second], first, second)
        is_member[later[~rng.flags(loss, len(later))]] = False
    return epochs_max + 1, is_member


class _Channel:
    """Computes which peers hear a neighbour's beep. Each beep may be lost on each link."""

    __slots__ = ("_graph", "_listeners", "_loss", "_matrix", "_rng")

    def __init__(self, graph: Graph, loss: float, rng: ArrayRng) -> None:
        self._graph = graph
        self._loss = loss
        self._rng = rng
        self._matrix = graph.matrix()
        self._listeners = graph.senders

    def hear(self, is_beeping: Flags) -> Flags:
        if not self._loss:
            return np.asarray(self._matrix @ is_beeping.astype(np.float64) > 0)
        arrives = is_beeping[self._graph.ends]
        arrives[arrives] = ~self._rng.flags(self._loss, int(arrives.sum()))
        heard = np.zeros(self._graph.peers, dtype=bool)
        heard[self._listeners[arrives]] = True
        return heard


def _sweep_probability(number: int) -> float:
    """Return p of a round, from 1: the first phase has one round, the next two, and so on."""
    phase = 1
    while number > phase:
        number -= phase
        phase += 1
    return float(2.0**-number)
