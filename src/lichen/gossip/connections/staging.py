"""Staged peers: those recently announced on the local network, or heard there by their beeps.

Being staged grants nothing: a peer is shown to the user, and ``nearby`` decides whether it is
dialled. Since anybody can announce anything, only private network addresses are accepted (no host
names, loopback or public addresses), a few per peer, and signed announcements take precedence.
"""

from collections.abc import Callable
from functools import lru_cache
from ipaddress import IPv4Address, IPv6Address, ip_address

import msgspec

from lichen.feed.addresses import (
    AddressError,
    NetAddress,
    encode_address,
    parse_addresses,
    parse_net_address,
)
from lichen.feed.message import FeedId
from lichen.gossip.limits import STAGED_ADDRESSES_MAX, STAGED_PEERS_MAX, STAGED_S_MAX


class StagedPeer(msgspec.Struct, frozen=True):
    """A nearby peer at one address. ``seen_at`` is on the clock of ``Node.handle``."""

    peer: FeedId
    address: str
    is_verified: bool
    """The peer signed the address; otherwise anybody may have announced it."""
    seen_at: float
    proved_until: float | None = None
    """Until when the peer's answer to a beep holds; None if it has only been announced."""

    @property
    def expires_at(self) -> float:
        """When the peer counts as gone from this address."""
        announced_until = self.seen_at + STAGED_S_MAX
        if self.proved_until is None:
            return announced_until
        return max(announced_until, self.proved_until)


class Staging:
    """The peers nearby, each with the addresses at which it was seen."""

    __slots__ = ("_peers",)

    def __init__(self) -> None:
        self._peers: dict[FeedId, dict[str, StagedPeer]] = {}

    def __contains__(self, peer: FeedId) -> bool:
        return peer in self._peers

    def is_full(self) -> bool:
        """Return whether the list of nearby peers is full."""
        return len(self._peers) >= STAGED_PEERS_MAX

    def find(self, claim: Callable[[FeedId], bool]) -> FeedId | None:
        """Return the earliest staged peer that satisfies a predicate."""
        return next(filter(claim, self._peers), None)

    def see(self, sighting: StagedPeer) -> bool:
        """Record an announcement or an answer to a beep; return whether the address is kept."""
        sightings = self._peers.setdefault(sighting.peer, {})
        if (earlier := sightings.get(sighting.address)) is not None:
            # Anybody can announce this address, which must not undo what the peer has proved.
            sighting = msgspec.structs.replace(
                sighting,
                is_verified=sighting.is_verified or earlier.is_verified,
                proved_until=sighting.proved_until or earlier.proved_until,
            )
        elif len(sightings) >= STAGED_ADDRESSES_MAX and not sighting.is_verified:
            return False
        sightings[sighting.address] = sighting
        return True

    def is_proved(self, peer: FeedId, now: float, address: str | None = None) -> bool:
        """Return whether a peer's answer to a beep still holds, at one address or at any."""
        return any(
            sighting.proved_until is not None and now < sighting.proved_until
            for sighting in self._peers.get(peer, {}).values()
            if address in (None, sighting.address)
        )

    def is_verified(self, peer: FeedId, address: str) -> bool:
        """Return whether a peer has signed this address since it came nearby."""
        sighting = self._peers.get(peer, {}).get(address)
        return sighting is not None and sighting.is_verified

    def drop_worst(self, peer: FeedId) -> list[str]:
        """Drop and return a peer's addresses beyond the limit."""
        sightings = self._peers.get(peer, {})
        dropped = []
        while len(sightings) > STAGED_ADDRESSES_MAX:
            worst = min(sightings.values(), key=_worth)
            del sightings[worst.address]
            dropped.append(worst.address)
        return dropped

    def drop(self, peer: FeedId) -> list[str]:
        """Drop a peer; return its addresses."""
        return list(self._peers.pop(peer, ()))

    def take_gone(self, now: float) -> tuple[list[FeedId], list[str]]:
        """Drop expired sightings; return the peers and the addresses that are gone."""
        peers = []
        addresses = []
        for peer, sightings in list(self._peers.items()):
            for sighting in list(sightings.values()):
                if sighting.expires_at <= now:
                    del sightings[sighting.address]
                    addresses.append(sighting.address)
            if not sightings:
                del self._peers[peer]
                peers.append(peer)
        return peers, addresses

    def next_at(self) -> float | None:
        """Return the time of the next expiry, or None."""
        sightings = (sighting for by_peer in self._peers.values() for sighting in by_peer.values())
        return min((sighting.expires_at for sighting in sightings), default=None)

    def addresses(self, peer: FeedId) -> list[str]:
        """Return where a peer was seen."""
        return list(self._peers.get(peer, ()))

    def peers(self) -> list[StagedPeer]:
        """Return everybody nearby, each at the best of its addresses."""
        return [max(sightings.values(), key=_worth) for sightings in self._peers.values()]


def _worth(sighting: StagedPeer) -> tuple[bool, float]:
    return sighting.is_verified, sighting.seen_at


@lru_cache(maxsize=STAGED_PEERS_MAX * STAGED_ADDRESSES_MAX)
def local_addresses(text: str, peer: FeedId) -> tuple[str, ...]:
    """Return the acceptable addresses of an announcement, which is repeated every few seconds."""
    try:
        addresses = [local_address(encode_address(part), peer) for part in parse_addresses(text)]
    except AddressError:
        return ()
    return tuple(filter(None, addresses))


def local_address(text: str, peer: FeedId) -> str | None:
    """Normalise an announced address; return None unless it is local and the peer's."""
    try:
        address = parse_net_address(text)
        host = ip_address(address.host)
    except AddressError, ValueError:
        return None
    if address.key != peer or address.transport != "net" or not address.port:
        return None
    if not _is_local(host):
        return None
    return encode_address(NetAddress(str(host), address.port, peer))


def is_local_host(text: str) -> bool:
    """Return whether a text is an IP address of another machine on a private network."""
    try:
        return _is_local(ip_address(text))
    except ValueError:
        return False


def _is_local(host: IPv4Address | IPv6Address) -> bool:
    if host.is_loopback or host.is_multicast or host.is_unspecified or host.is_reserved:
        return False
    if isinstance(host, IPv6Address) and host.ipv4_mapped:  # reserved only in older Pythons
        return False
    # An IPv6 address with a zone names an interface of this machine, which a stranger cannot know.
    return host.is_private and "%" not in str(host)
