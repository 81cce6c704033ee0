"""The seeded random generator of the corpus."""

import hashlib
from base64 import b64encode
from bisect import bisect
from collections.abc import Sequence
from random import Random

from lichen.lab.world.rng import Rng


class CorpusRng(Rng):
    """A random generator whose choices are built only on ``Random.random``."""

    __slots__ = ("_counter", "_seed")

    def __init__(self, seed: int) -> None:
        super().__init__(seed)
        self.random = Random(seed).random  # noqa: S311 (must be reproducible)
        self._seed = f"lichen corpus {seed}"
        self._counter = 0

    def below(self, end: int) -> int:
        """Return an integer from 0 to ``end - 1``."""
        return int(self.random() * end)

    def small(self, end: int) -> int:
        """Return an integer below ``end``, strongly biased towards small ones."""
        drawn = self.random()
        return int(drawn * drawn * drawn * end)

    def recent[Item](self, items: Sequence[Item]) -> Item:
        """Return one of the items, strongly biased towards the last ones."""
        return items[len(items) - 1 - self.small(len(items))]

    def weighted(self, sums: Sequence[float]) -> int:
        """Return an index by weight, given the running sums of the weights."""
        return min(bisect(sums, self.random() * sums[-1]), len(sums) - 1)

    def octets(self, count: int) -> bytes:
        """Return ``count`` random bytes."""
        self._counter += 1
        return hashlib.shake_256(f"{self._seed} {self._counter}".encode()).digest(count)

    def key_seed(self, number: int) -> bytes:
        """Return the seed of an author's key pair."""
        return hashlib.sha256(f"{self._seed} author {number}".encode()).digest()

    def hexadecimal(self) -> str:
        """Return a random git object id."""
        return self.octets(20).hex()

    def base64(self, count: int) -> str:
        """Return ``count`` random bytes in base64."""
        return b64encode(self.octets(count)).decode("ascii")
