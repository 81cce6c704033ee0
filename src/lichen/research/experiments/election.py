"""Simple against complex leader election, and what each method costs.

Four methods find a maximal independent set (no adjacent leaders, every other peer next to one):

- beeps with feedback: one bit, no names, randomised (``arrays/beeps.py``);
- beeps by a fixed schedule: the same without feedback;
- random numbers: everybody draws 32 bits in each round, the least among neighbours leads (M. Luby,
  1986);
- names: deterministic and coordinated. Everybody knows its neighbours' names and waits for all
  with a greater one; each decision is sent until it is acknowledged.

Signals are counted once per link. Silently failed peers neither send nor receive, and a coordinated
protocol waits for them.
"""

import msgspec
import numpy as np

from lichen.research.arrays.beeps import Schedule, conflicts, elect, uncovered
from lichen.research.experiments.experiment import ResultRow, Values
from lichen.research.graphs.generators import random_graph, ring
from lichen.research.graphs.graph import Graph
from lichen.research.rng import ArrayRng, Flags, Floats, Ints

NAME_BITS = 256
NUMBER_BITS = 32
TRIES_MAX = 20
"""After so many copies without an answer a neighbour counts as dead."""
ROUNDS_MAX = 1_000


class _Outcome(msgspec.Struct, frozen=True):
    is_member: Flags
    rounds: int
    messages: int
    bits: int
    undecided: int


def run(seed: int, values: Values) -> list[ResultRow]:
    """Elect in four ways. Raises ``ParameterError``."""
    graph, is_dead = _world(seed, values)
    loss = float(values["loss"])
    living = graph.without(is_dead)
    rows: list[ResultRow] = []
    for schedule in Schedule:
        rng = ArrayRng(seed, "election", schedule)
        election = elect(living, schedule, rng, loss=loss)
        outcome = _Outcome(
            election.members & ~is_dead, election.rounds, election.copies, election.copies, 0
        )
        rows.append(_row(f"beeps, {schedule}", living, is_dead, outcome))
    outcome = _by_numbers(living, loss, ArrayRng(seed, "election", "numbers"))
    rows.append(_row("random numbers", living, is_dead, outcome))
    rng = ArrayRng(seed, "election", "names")
    in_order = values["names"] == "sorted"
    names = np.arange(graph.peers) if in_order else rng.order(graph.peers)
    outcome = _by_names(graph, names, is_dead, loss, rng)
    rows.append(_row("names, coordinated", living, is_dead, outcome))
    return rows


def _world(seed: int, values: Values) -> tuple[Graph, Flags]:
    rng = ArrayRng(seed, "election", "world")
    peers = int(values["peers"])
    degree = int(values["degree"])
    is_ring = values["net"] == "ring"
    graph = ring(peers) if is_ring else random_graph(peers, peers * degree // 2, rng)
    return graph, rng.flags(float(values["silent"]), peers)


def _row(method: str, living: Graph, is_dead: Flags, outcome: _Outcome) -> ResultRow:
    alive = int((~is_dead).sum())
    members = outcome.is_member & ~is_dead
    return {
        "way": method,
        "rounds": outcome.rounds,
        "messages_each": outcome.messages / alive,
        "bits_each": outcome.bits / alive,
        "leaders": int(members.sum()),
        "conflicts": conflicts(living, members),
        "without_leader": uncovered(living, members | is_dead),
        "undecided": outcome.undecided,
    }


def _by_numbers(living: Graph, loss: float, rng: ArrayRng) -> _Outcome:
    senders = living.senders
    listeners = living.ends
    is_active = np.ones(living.peers, dtype=bool)
    is_member = np.zeros(living.peers, dtype=bool)
    rounds = 0
    messages = 0
    bits = 0
    while is_active.any() and rounds < ROUNDS_MAX:
        rounds += 1
        numbers = np.floor(rng.fractions(living.peers) * 2**NUMBER_BITS)
        is_sent = is_active[senders] & is_active[listeners]
        heard = is_sent & ~rng.flags(loss, len(senders))
        least: Floats = np.full(living.peers, np.inf)
        np.minimum.at(least, listeners[heard], numbers[senders[heard]])
        joins = is_active & (numbers < least)
        is_member |= joins
        is_active &= ~joins
        announced = joins[senders] & is_active[listeners]
        messages += int(is_sent.sum() + announced.sum())
        bits += int(is_sent.sum()) * NUMBER_BITS + int(announced.sum())
        is_active[listeners[announced & ~rng.flags(loss, len(senders))]] = False
    return _Outcome(is_member, rounds, messages, bits, int(is_active.sum()))


def _by_names(graph: Graph, names: Ints, is_dead: Flags, loss: float, rng: ArrayRng) -> _Outcome:
    senders = graph.senders
    listeners = graph.ends
    is_greater = names[senders] > names[listeners]
    is_heard = np.zeros(len(senders), dtype=bool)
    is_answered = is_heard.copy()
    tries = np.zeros(len(senders), dtype=np.int64)
    is_decided = is_dead.copy()
    is_member = np.zeros(graph.peers, dtype=bool)
    messages = 2 * len(senders)
    bits = len(senders) * (NAME_BITS + 1)
    rounds = 1
    while True:
        waits = np.bincount(listeners[is_greater & ~is_heard], minlength=graph.peers) > 0
        is_covered = np.zeros(graph.peers, dtype=bool)
        is_covered[listeners[is_heard & is_member[senders]]] = True
        leads = ~is_decided & ~waits & ~is_covered
        is_member |= leads
        is_decided |= leads | is_covered
        is_sent = is_decided[senders] & ~is_dead[senders] & ~is_answered & (tries < TRIES_MAX)
        if is_decided.all() or not is_sent.any():
            break
        rounds += 1
        tries += is_sent
        arrives = is_sent & ~is_dead[listeners] & ~rng.flags(loss, len(senders))
        is_heard |= arrives
        is_answered |= arrives & ~rng.flags(loss, len(senders))
        messages += int(is_sent.sum() + arrives.sum())
        bits += int(is_sent.sum() + arrives.sum())
    return _Outcome(is_member, rounds, messages, bits, int((~is_decided).sum()))
