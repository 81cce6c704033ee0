"""Coordinated against random broadcast, with lossy links and crashed peers.

- an acknowledged tree: agreed on before; every parent sends to each child until it answers;
- flooding: once over every link, no answers;
- push-pull: in each round everybody asks a random neighbour "have you got it?" in one bit, and
  the one that has it sends it.

The tree sends least but loses whole branches. The random methods cost copies or small queries, but
need no coordination.
"""

from collections.abc import Callable

import msgspec
import numpy as np
from scipy.sparse import csgraph

from lichen.research.experiments.experiment import ResultRow, Values
from lichen.research.graphs.generators import random_regular
from lichen.research.graphs.graph import Graph
from lichen.research.graphs.measures import random_peers
from lichen.research.rng import ArrayRng, Flags, Ints

MESSAGE_BITS = 660 * 8
"""The mean message of the network has 660 bytes."""
TRIES_MAX = 20
ROUNDS_MAX = 200


class _Broadcast(msgspec.Struct):
    """The state of one broadcast: crashed peers, arrival rounds and costs."""

    graph: Graph
    is_gone: Flags
    loss: float
    rng: ArrayRng
    heard_at: Ints
    messages: int = 0
    payloads: int = 0
    bits: int = 0

    @property
    def has(self) -> Flags:
        return np.asarray(self.heard_at >= 0)

    def arrives(self, listeners: Ints) -> Flags:
        """Return which of these copies get through."""
        is_lost = self.rng.flags(self.loss, len(listeners))
        return np.asarray(~is_lost & ~self.is_gone[listeners])

    def deliver(self, peers: Ints, now: int) -> None:
        """Deliver the message to peers. Those that have it retain their earlier round."""
        new = peers[self.heard_at[peers] < 0]
        self.heard_at[new] = now

    def pay(self, payloads: int, small: int) -> None:
        """Count messages with the content, and messages of one bit."""
        self.payloads += payloads
        self.messages += payloads + small
        self.bits += payloads * MESSAGE_BITS + small


def run(seed: int, values: Values) -> list[ResultRow]:
    """Broadcast in three ways. Raises ``ParameterError``."""
    rng = ArrayRng(seed, "broadcast")
    graph = random_regular(int(values["peers"]), int(values["degree"]), rng)
    is_gone = random_peers(graph, round(float(values["gone"]) * graph.peers), rng)
    is_gone[0] = False
    rows = []
    for method, spread in WAYS.items():
        stream = ArrayRng(seed, "broadcast", method)
        state = _Broadcast(graph, is_gone, float(values["loss"]), stream, np.full(graph.peers, -1))
        state.heard_at[0] = 0
        spread(state)
        rows.append(_row(method, state))
    return rows


def _row(method: str, state: _Broadcast) -> ResultRow:
    alive = int((~state.is_gone).sum())
    heard = np.sort(state.heard_at[state.has])
    return {
        "way": method,
        "reach": len(heard) / alive,
        "rounds_p50": int(heard[len(heard) // 2]),
        "rounds_p99": int(heard[int(0.99 * (len(heard) - 1))]),
        "rounds_all": int(heard[-1]),
        "messages_each": state.messages / alive,
        "copies_each": state.payloads / alive,
        "bits_each": state.bits / alive,
    }


def _tree(state: _Broadcast) -> None:
    order, before = csgraph.breadth_first_order(state.graph.matrix(), 0, directed=False)
    children = np.asarray(order[1:], dtype=np.int64)
    parents = np.asarray(before[children], dtype=np.int64)
    is_answered = np.zeros(len(children), dtype=bool)
    tries = np.zeros(len(children), dtype=np.int64)
    now = 0
    while True:
        is_sent = state.has[parents] & ~is_answered & (tries < TRIES_MAX)
        if not is_sent.any():
            return
        now += 1
        tries += is_sent
        arrives = np.flatnonzero(is_sent)
        arrives = arrives[state.arrives(children[arrives])]
        state.pay(int(is_sent.sum()), len(arrives))
        state.deliver(children[arrives], now)
        is_answered[arrives[state.arrives(parents[arrives])]] = True


def _flood(state: _Broadcast) -> None:
    senders = state.graph.senders
    now = 0
    while True:
        is_sent = state.heard_at[senders] == now
        if not is_sent.any():
            return
        now += 1
        listeners = state.graph.ends[is_sent]
        state.pay(len(listeners), 0)
        state.deliver(listeners[state.arrives(listeners)], now)


def _push_pull(state: _Broadcast) -> None:
    alive = np.flatnonzero(~state.is_gone)
    degrees = state.graph.degrees[alive]
    starts = state.graph.starts[alive]
    for now in range(1, ROUNDS_MAX + 1):
        if state.has[alive].all():
            return
        turn = (state.rng.fractions(len(alive)) * degrees).astype(np.int64)
        partners = state.graph.ends[starts + turn]
        is_asked = state.arrives(partners)
        is_answered = is_asked & state.arrives(alive)
        has = state.has
        gives = is_answered & has[alive] & ~has[partners]
        takes = is_answered & ~has[alive] & has[partners]
        state.pay(int(gives.sum() + takes.sum()), len(alive) + int(is_asked.sum()))
        hearing = np.concatenate([partners[gives], alive[takes]])
        state.deliver(hearing[state.arrives(hearing)], now)


WAYS: dict[str, Callable[[_Broadcast], None]] = {
    "acknowledged tree": _tree,
    "flooding": _flood,
    "push-pull": _push_pull,
}
