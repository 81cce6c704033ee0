"""Counts what strangers try, by their address."""

from collections import Counter

from lichen.features.hosting import limits
from lichen.web.connections import parse_visitor


class Attempts:
    """The attempts of the present period. The caller supplies the time."""

    def __init__(self, most: int | None = None) -> None:
        """``most`` is the limit for one address, by default that of forms."""
        self._most = most
        self._counts: Counter[str] = Counter()
        self._until_s = 0.0

    def allows(self, address: str, now_s: float) -> bool:
        """Return whether an address may try again."""
        if now_s >= self._until_s or len(self._counts) >= limits.ADDRESSES_MAX:
            self._counts.clear()
            self._until_s = now_s + limits.ATTEMPTS_S
        return self._counts[parse_visitor(address)[1]] < (self._most or limits.ATTEMPTS_MAX)

    def count(self, address: str) -> None:
        """Note an attempt."""
        self._counts[parse_visitor(address)[1]] += 1
