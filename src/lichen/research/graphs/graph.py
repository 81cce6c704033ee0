"""A graph of peers as arrays: each link once, and the neighbours of each peer in one row.

Links go both ways, no peer is linked with itself, no two are linked twice. The rows are the usual
compressed form: the neighbours of peer ``i`` are ``ends[starts[i]:starts[i + 1]]``.
"""

from functools import cached_property

import numpy as np
from scipy import sparse

from lichen.research.distinct import distinct
from lichen.research.experiments.experiment import ParameterError
from lichen.research.rng import Flags, Ints


class GraphError(ParameterError):
    """A graph was requested that cannot exist, such as one with a degree above its size."""


class Graph:
    """Peers ``0 .. peers - 1`` and the links between them."""

    def __init__(self, peers: int, first: Ints, second: Ints) -> None:
        if peers < 1:
            raise GraphError("a graph needs at least one peer")
        ahead = first != second
        low = np.minimum(first, second)[ahead]
        high = np.maximum(first, second)[ahead]
        links = distinct(low.astype(np.int64) * peers + high)
        self.peers = peers
        self.first = links // peers
        self.second = links % peers

    @property
    def links(self) -> int:
        """The number of links."""
        return len(self.first)

    @property
    def starts(self) -> Ints:
        """The start of each peer's row, and the end of the last."""
        return self._rows[0]

    @property
    def ends(self) -> Ints:
        """The neighbours, row after row."""
        return self._rows[1]

    @property
    def degrees(self) -> Ints:
        """The number of neighbours of each peer."""
        return np.diff(self.starts)

    @property
    def senders(self) -> Ints:
        """The peer whose row holds each entry of ``ends``."""
        return np.repeat(np.arange(self.peers), self.degrees)

    def matrix(self) -> sparse.csr_array:
        """Return the adjacency as a sparse matrix of ones."""
        return sparse.csr_array(
            (np.ones(len(self.ends)), self.ends, self.starts), shape=(self.peers, self.peers)
        )

    def without(self, is_gone: Flags) -> Graph:
        """Return the graph without the links of the peers that are gone; the numbers stay."""
        keep = ~(is_gone[self.first] | is_gone[self.second])
        return Graph(self.peers, self.first[keep], self.second[keep])

    def neighbours(self) -> list[list[int]]:
        """Return the neighbours of each peer as lists."""
        return [row.tolist() for row in np.split(self.ends, self.starts[1:-1])]

    @cached_property
    def _rows(self) -> tuple[Ints, Ints]:
        sources = np.concatenate([self.first, self.second])
        targets = np.concatenate([self.second, self.first])
        ones = np.ones(len(sources), dtype=np.int8)
        rows = sparse.coo_array((ones, (sources, targets)), shape=(self.peers, self.peers)).tocsr()
        rows.sort_indices()
        return rows.indptr.astype(np.int64), rows.indices.astype(np.int64)
