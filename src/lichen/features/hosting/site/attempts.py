"""Counts what strangers try, by their address."""

from collections import Counter
from ipaddress import IPv6Address, ip_address

from lichen.features.hosting import limits


class Attempts:
    """The attempts of the present period. The caller supplies the time."""

    def __init__(self) -> None:
        self._counts: Counter[bytes] = Counter()
        self._until_s = 0.0

    def allows(self, address: str, now_s: float) -> bool:
        """Return whether an address may try again."""
        if now_s >= self._until_s or len(self._counts) >= limits.ADDRESSES_MAX:
            self._counts.clear()
            self._until_s = now_s + limits.ATTEMPTS_S
        return self._counts[_network_of(address)] < limits.ATTEMPTS_MAX

    def count(self, address: str) -> None:
        """Note an attempt."""
        self._counts[_network_of(address)] += 1


def _network_of(address: str) -> bytes:
    """Return an IPv4 address, or the part of an IPv6 address that a household cannot choose."""
    try:
        found = ip_address(address)
    except ValueError:
        return b""
    if isinstance(found, IPv6Address) and found.ipv4_mapped:
        found = found.ipv4_mapped
    return found.packed[:8]
