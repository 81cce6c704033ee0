"""The authors of a corpus, with their keys, feed states and follows."""

from typing import Final

from lichen.feed.identity import Identity, generate_identity
from lichen.feed.message import FeedId, FeedState
from lichen.lab.corpus.rng import CorpusRng, Weighted

LAG_MS_MAX: Final = 2 * 24 * 3600 * 1000
"""The longest delay of an author's messages to the first author: two days."""

Graph = dict[FeedId, dict[FeedId, bool | None]]
"""Source to target to True (follows), False (blocks) or None (neither any more)."""


class Author:
    """One person of a corpus."""

    __slots__ = ("clock_ms", "id", "identity", "lag_ms", "name", "state")

    def __init__(self, identity: Identity, name: str, lag_ms: int) -> None:
        self.identity = identity
        self.id = identity.id
        self.name = name
        self.lag_ms = lag_ms
        self.clock_ms = 0.0
        self.state: FeedState | None = None


class People:
    """The authors and their follow graph.

    Each author but the first joins through an earlier one, and the two follow each other
    permanently, so the graph is connected. Early authors write most.
    """

    __slots__ = ("_rng", "_ties", "authors", "graph", "weights")

    def __init__(self, rng: CorpusRng, count: int, names: list[str]) -> None:
        self._rng = rng
        self.authors = [
            Author(
                generate_identity(rng.key_seed(number)),
                names[number],
                rng.small(LAG_MS_MAX) if number else 0,
            )
            for number in range(count)
        ]
        self.graph: Graph = {}
        self._ties: set[frozenset[FeedId]] = set()
        self.weights = Weighted([1 / (rank + 3) for rank in range(count)])

    def introductions(self) -> list[tuple[Author, Author]]:
        """Return the initial follows, in order."""
        pairs = []
        for number in range(1, len(self.authors)):
            new, known = self.authors[number], self.authors[self._rng.small(number)]
            self._ties.add(frozenset((new.id, known.id)))
            pairs += [(new, known), (known, new)]
        return pairs

    def writer(self) -> Author:
        """Return the author of the next message."""
        return self.authors[self._rng.weighted(self.weights)]

    def somebody(self) -> Author:
        """Return a random author, biased towards the active ones."""
        return self.authors[self._rng.small(len(self.authors))]

    def change_of_mind(self, author: Author, target: Author) -> bool | None:
        """Return an author's new edge to a target: mostly a follow, else a block or neither."""
        if frozenset((author.id, target.id)) in self._ties:
            return True
        if target.id in self.graph.get(author.id, {}):
            return None if self._rng.happens(0.6) else self._rng.happens(0.7)
        return self._rng.happens(0.93)

    def set_edge(self, author: Author, target: Author, edge: bool | None) -> None:
        """Record an edge of the follow graph."""
        self.graph.setdefault(author.id, {})[target.id] = edge
