"""Flooding: on first receipt, a peer sends a message to every neighbour but its sender.

This is how peers with eager links treat a new message. Time is counted in hops. Links may lose
messages and peers may be down. Both are drawn in advance, so that numpy and numba give the same
result.

``settled`` models the steady state of EBT. Every peer asks one neighbour for a feed and gets only
notes from the others. A neighbour whose note beats the source's message becomes the source, so the
sources converge to the shortest-delay tree from the author. A message then crosses each tree link
once. Every other link carries a note, unless the other side's note came first.

The standard measures are the redundancy RMR = sends / (reached - 1) - 1 and the last delivery hop
LDH (J. Leitão, J. Pereira, L. Rodrigues, SRDS 2007).
"""

from typing import Any

import msgspec
import numpy as np
from scipy import sparse
from scipy.sparse import csgraph

from lichen.research.distinct import distinct
from lichen.research.extras import Engine, best_engine, compiled
from lichen.research.graphs.graph import Graph
from lichen.research.rng import ArrayRng, Flags, Floats, Ints

UNREACHED = -1
_ALL: Flags = np.empty(0, dtype=bool)
"""Means "no link loses anything", without an array for a million peers."""


class Flood(msgspec.Struct, frozen=True):
    """The result of one broadcast."""

    reached_at: tuple[int, ...]
    """How many peers heard it first at hop 0, 1, 2 ..."""
    sends: int
    """Messages that went over links, repeats included."""

    @property
    def reached(self) -> int:
        """The number of peers that got the message, including the author."""
        return sum(self.reached_at)

    @property
    def hops_last(self) -> int:
        """The hop of the last delivery."""
        return len(self.reached_at) - 1

    @property
    def redundancy(self) -> float:
        """The redundant copies per delivery."""
        return self.sends / max(self.reached - 1, 1) - 1

    def hops_at(self, share: float) -> int:
        """Return the hop at which this share of the deliveries has been made."""
        informed = np.cumsum(self.reached_at) - 1
        return int(np.searchsorted(informed, share * informed[-1]))


def flood(
    graph: Graph,
    source: int,
    *,
    loss: float = 0.0,
    is_gone: Flags | None = None,
    rng: ArrayRng | None = None,
    engine: Engine | None = None,
) -> Flood:
    """Broadcast one message. ``rng`` is required if links lose messages."""
    is_open: Flags = _ALL if is_gone is None else np.asarray(~is_gone[graph.ends])
    is_heard = is_open
    if loss > 0:
        assert rng is not None, "losing messages needs a random generator"
        is_kept = ~rng.flags(loss, len(graph.ends))
        is_heard = is_kept if is_gone is None else is_kept & is_open
    is_fast = (engine or best_engine()) is Engine.NUMBA
    spread = compiled(_spread_loop) if is_fast else _spread
    hops = spread(graph.starts, graph.ends, is_heard, source)
    is_reached = hops != UNREACHED
    reached_at = np.bincount(hops[is_reached])
    if is_gone is None:
        sent = graph.degrees[is_reached].sum()
    else:
        before = np.concatenate([[0], np.cumsum(is_open)])
        sent = (before[graph.starts[1:]] - before[graph.starts[:-1]])[is_reached].sum()
    return Flood(tuple(reached_at.tolist()), int(sent - (is_reached.sum() - 1)))


def _spread(starts: Ints, ends: Ints, is_heard: Flags, source: int) -> Ints:
    """Return the hop at which each peer is reached, frontier by frontier."""
    hops = np.full(len(starts) - 1, UNREACHED, dtype=np.int64)
    hops[source] = 0
    frontier = np.array([source])
    hop = 0
    while len(frontier):
        hop += 1
        slots = _slots(starts, frontier)
        informed = ends[slots[is_heard[slots]] if len(is_heard) else slots]
        informed = informed[hops[informed] == UNREACHED]
        hops[informed] = hop
        is_wide = len(informed) > len(hops) // 64
        frontier = np.flatnonzero(hops == hop) if is_wide else distinct(informed)
    return hops


def _slots(starts: Ints, rows: Ints) -> Ints:
    """Return the indexes of all entries of some rows."""
    counts = starts[rows + 1] - starts[rows]
    offsets = np.cumsum(counts) - counts
    slots: Ints = np.repeat(starts[rows] - offsets, counts) + np.arange(int(counts.sum()))
    return slots


def _spread_loop(starts: Any, ends: Any, is_heard: Any, source: int) -> Any:
    """Return the hop at which each peer is reached, like ``_spread``, in loops for numba."""
    peers = len(starts) - 1
    hops = np.full(peers, UNREACHED, dtype=np.int64)
    # One byte a peer is looked up at random for every link: it fits the cache, hops do not.
    has_heard = np.zeros(peers, dtype=np.uint8)
    queue = np.empty(peers, dtype=np.int32)
    hops[source] = 0
    has_heard[source] = 1
    queue[0] = source
    head = 0
    tail = 1
    hop = 0
    while head < tail:
        hop += 1
        frontier_end = tail
        # A wide frontier is scanned in row order, which is faster in memory.
        is_wide = frontier_end - head > peers // 16
        for index in range(0 if is_wide else head, peers if is_wide else frontier_end):
            peer = index if is_wide else queue[index]
            if hops[peer] != hop - 1:
                continue
            for slot in range(starts[peer], starts[peer + 1]):
                end = ends[slot]
                if has_heard[end] == 0 and (len(is_heard) == 0 or is_heard[slot]):
                    has_heard[end] = 1
                    hops[end] = hop
                    queue[tail] = end
                    tail += 1
        head = frontier_end
    return hops


class Settled(msgspec.Struct, frozen=True):
    """The result of one message of a feed in steady state."""

    hops: Ints
    """For each peer how many links the message crosses, -1 where it never comes."""
    at_s: Floats
    """For each peer, when the message is in its log; infinite if it never comes."""
    sends: int
    notes: int

    @property
    def reached(self) -> int:
        """The number of peers that got the message, including the author."""
        return int((self.hops >= 0).sum())

    @property
    def redundancy(self) -> float:
        """The redundant copies per delivery."""
        return self.sends / max(self.reached - 1, 1) - 1


def settled(graph: Graph, delays_s: Floats, author: int, ingest_s: float) -> Settled:
    """Spread one message. ``delays_s`` is for each slot of ``graph.ends`` the delay to that end."""
    senders = graph.senders
    shape = (graph.peers, graph.peers)
    costs = sparse.csr_array((delays_s + ingest_s, graph.ends, graph.starts), shape=shape)
    at_s, before = csgraph.dijkstra(costs, indices=author, return_predecessors=True)
    hops = _hops(at_s, before, author)
    is_tree = before[graph.ends] == senders
    is_back = before[senders] == graph.ends
    is_other = ~(is_tree | is_back) & np.isfinite(at_s[senders])
    # A note back is spared if the other's own note has come before the message was written.
    reverse = _reverse(graph, delays_s)
    has_heard = at_s[graph.ends] + reverse <= at_s[senders]
    return Settled(hops, at_s, int(is_tree.sum()), int((is_other & ~has_heard).sum()))


def _reverse(graph: Graph, delays_s: Floats) -> Floats:
    """Return for each slot the delay of the same link the other way."""
    shape = (graph.peers, graph.peers)
    back = sparse.csr_array((delays_s, graph.ends, graph.starts), shape=shape).T.tocsr()
    back.sort_indices()
    return np.asarray(back.data, dtype=np.float64)


def _hops(at_s: Floats, before: Ints, author: int) -> Ints:
    """Return each peer's depth in the tree."""
    hops = np.full(len(at_s), -1, dtype=np.int64)
    hops[author] = 0
    depth = 0
    frontier = np.array([author])
    children = np.argsort(before, kind="stable")
    firsts = np.searchsorted(before[children], np.arange(len(at_s) + 1))
    while len(frontier):
        depth += 1
        frontier = children[_slots(firsts, frontier)]
        hops[frontier] = depth
    return hops
