"""A seeded random generator that gives the same numbers on every machine and Python version.

Each generator has a name made of the seed and its owner, so extra draws by one peer do not affect
the others. It uses only random bits, sums and products. It avoids ``random.shuffle`` and
``choices``, whose draws have changed between versions, and the maths library, whose last digits
differ between machines. Distributions come from tables.
"""

from collections.abc import MutableSequence, Sequence
from hashlib import blake2b
from random import Random

_STEPS = 64


def _read(numbers: str) -> tuple[int, ...]:
    return tuple(map(int, numbers.split()))


# Quantiles in thousandths at 0, 1/64 .. 1 of a lognormal distribution (median 1, sigma 0.5).
_LOGNORMAL = _read(
    "236 341 394 433 464 492 517 541 563 583 604 623 642 660 678 696 714 "
    "731 749 766 783 800 818 835 853 870 888 906 924 943 962 981 1000 1020 "
    "1040 1061 1082 1104 1126 1149 1173 1197 1223 1249 1277 1306 1336 1368 1401 1437 1474 "
    "1515 1558 1605 1657 1714 1777 1850 1933 2032 2153 2312 2538 2936 4233"
)
# The same for an exponential distribution with mean 1, without the top 1/1024.
_EXPONENTIAL = _read(
    "0 16 32 48 65 81 98 116 134 152 170 189 208 227 247 267 288 "
    "309 330 352 375 398 421 445 470 495 521 548 575 604 633 662 693 725 "
    "758 792 827 863 901 940 981 1023 1068 1114 1163 1214 1269 1326 1386 1451 1520 "
    "1594 1674 1761 1856 1962 2079 2213 2367 2549 2773 3060 3466 4159 6931"
)


class Rng:
    """A random generator, seeded by its name."""

    __slots__ = ("_bits", "random")

    def __init__(self, *name: object) -> None:
        digest = blake2b(" ".join(map(str, name)).encode(), digest_size=16).digest()
        source = Random(int.from_bytes(digest, "big"))  # noqa: S311 (must be reproducible)
        self._bits = source.getrandbits
        self.random = source.random
        """Return a number in [0, 1). Python guarantees this sequence across versions."""

    def below(self, end: int) -> int:
        """Return an integer from 0 to ``end - 1``."""
        return (self._bits(64) * end) >> 64

    def between(self, first: int, last: int) -> int:
        """Return an integer, both ends included."""
        return first + self.below(last - first + 1)

    def within(self, low: float, high: float) -> float:
        """Return a number from ``low`` up to ``high``."""
        return low + (high - low) * self.random()

    def happens(self, probability: float) -> bool:
        """Return True with the given probability."""
        return self.random() < probability

    def pick[Item](self, items: Sequence[Item]) -> Item:
        """Return one of the items."""
        return items[self.below(len(items))]

    def shuffle[Item](self, items: MutableSequence[Item]) -> None:
        """Shuffle items in place."""
        for last in range(len(items) - 1, 0, -1):
            other = self.below(last + 1)
            items[last], items[other] = items[other], items[last]

    def sample[Item](self, items: Sequence[Item], count: int) -> list[Item]:
        """Return ``count`` of the items, without replacement."""
        rest = list(items)
        for index in range(count):
            other = index + self.below(len(rest) - index)
            rest[index], rest[other] = rest[other], rest[index]
        return rest[:count]

    def octets(self, count: int) -> bytes:
        """Return ``count`` random bytes."""
        return self._bits(8 * count).to_bytes(count, "big") if count else b""

    def exponential(self, mean: float) -> float:
        """Return an exponentially distributed number."""
        return mean * self._curve(_EXPONENTIAL)

    def lognormal(self, median: float) -> float:
        """Return a lognormally distributed number, with sigma 0.5."""
        return median * self._curve(_LOGNORMAL)

    def _curve(self, quantiles: Sequence[int]) -> float:
        drawn = self._bits(38)
        low = quantiles[drawn >> 32]
        high = quantiles[(drawn >> 32) + 1]
        return ((low << 32) + (high - low) * (drawn & 0xFFFFFFFF)) / (1000 << 32)


assert len(_LOGNORMAL) == len(_EXPONENTIAL) == _STEPS + 1, "one more edge than steps"
