"""The rate limit for what needs no session at a host's site, whether or not a visitor has one.

The site counts the forms of public pages, wrong links and the calls of computers, so that nobody
can guess secrets or make many requests to join. A visitor is an IPv4 address, or an IPv6 network of
/64, since one visitor can use all of that.
"""

from collections import Counter

from lichen.features.hosting import limits
from lichen.web.connections import parse_visitor


class Attempts:
    """The attempts of each visitor in the present period of ``ATTEMPTS_S``.

    All visitors share that period, and all counts are dropped at its end. Call ``allows`` before
    ``count``, since only ``allows`` begins a new period.
    """

    def __init__(self, limit: int | None = None) -> None:
        """Take the ``limit`` for one visitor in a period; None means ``ATTEMPTS_MAX``."""
        self._limit = limit
        self._counts: Counter[str] = Counter()
        self._until_s = 0.0

    def allows(self, address: str, now_s: float) -> bool:
        """Return whether an IP address may try again. ``now_s`` is on the caller's steady clock."""
        # A full table also begins a new period, so that many addresses cannot use up the memory.
        if now_s >= self._until_s or len(self._counts) >= limits.ADDRESSES_MAX:
            self._counts.clear()
            self._until_s = now_s + limits.ATTEMPTS_S
        _, network = parse_visitor(address)
        return self._counts[network] < (self._limit or limits.ATTEMPTS_MAX)

    def count(self, address: str) -> None:
        """Note an attempt from an IP address."""
        _, network = parse_visitor(address)
        self._counts[network] += 1
