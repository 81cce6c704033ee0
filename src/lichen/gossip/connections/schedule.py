"""Whom to dial and when: the address book with exponential back-off.

One connection per peer is enough, so an address is dialled only while its peer is not connected.
A failed address waits twice as long each time, with jitter, so that peers that lost each other do
not call in step. A connection that did not last counts as a failure. An address that is dialled
because its peer is nearby is kept for as long as it is.

What a person asked for is dialled at once, whatever else is under way. A dial that failed because
this machine has no network makes no wait longer; once the network is back everybody is dialled.
"""

from collections.abc import Callable

import msgspec

from lichen.feed.message import FeedId
from lichen.gossip.events import FROM_ADDRESS, Address
from lichen.gossip.limits import (
    ADDRESSES_MAX,
    ASKED_DIALS_MAX,
    BACKOFF_S_MAX,
    BACKOFF_S_MIN,
    DIAL_S_MAX,
    DIALS_MAX,
    NEXT_ADDRESS_S,
    NO_WAY_RETRY_S,
    STEADY_S,
)
from lichen.gossip.ports import Random

NO_ANSWER = "no-answer"
"""The last error of a dial that nothing was heard of."""

NO_WAY = "no-way-there"
"""The last error of a dial for which this machine had no network."""

_UNHEARD = frozenset({NO_WAY, NO_ANSWER, "unknown-host"})
"""Reasons that say nothing of a peer while this machine has no network: nobody has answered."""

_DOUBLINGS_MAX = 16


class AddressStatus(msgspec.Struct, frozen=True):
    """One known address. ``next_at`` is on the clock that ``Node.handle`` is given."""

    address: str
    peer: FeedId
    source: str
    """How the peer was met: ``address`` (a person typed it), ``lan``, ``room`` or ``invite``."""
    autoconnect: bool
    failures: int
    next_at: float | None
    """When it is dialled next; None while it is being dialled, is not needed or not wanted."""
    is_dialling: bool
    last_error: str | None
    """The reason why the last dial or the last connection failed; None once connected."""


class Lost(msgspec.Struct, frozen=True):
    """A connection that has ended: with whom, where to, why, and how long it lasted."""

    peer: FeedId
    address: str
    reason: str
    lasted_s: float


class Entry:
    """One address: how it went, and when it is tried next."""

    __slots__ = (
        "address",
        "autoconnect",
        "failures",
        "is_asked",
        "is_dialling",
        "is_nearby",
        "last_error",
        "next_at",
        "peer",
        "source",
    )

    def __init__(self, address: Address, next_at: float) -> None:
        self.address = address.address
        self.peer = address.peer
        self.autoconnect = address.autoconnect
        self.source = address.source
        self.failures = 0
        self.last_error: str | None = None
        self.next_at = next_at
        """When to dial; while dialling, when to give up."""
        self.is_asked = False
        """A person waits for this peer."""
        self.is_dialling = False
        self.is_nearby = False
        """On the local network or in a room just now, and to be dialled unasked."""

    def status(self, *, may_dial: bool) -> AddressStatus:
        """Describe the address for people."""
        is_due = may_dial and not self.is_dialling
        return AddressStatus(
            address=self.address,
            peer=self.peer,
            source=self.source,
            autoconnect=self.autoconnect,
            failures=self.failures,
            next_at=self.next_at if is_due else None,
            is_dialling=self.is_dialling,
            last_error=self.last_error,
        )


class Schedule:
    """The address book of one node."""

    __slots__ = ("_by_peer", "_entries", "_rng", "is_online")

    def __init__(self, rng: Random) -> None:
        self._rng = rng
        self.is_online = True
        self._entries: dict[str, Entry] = {}
        self._by_peer: dict[FeedId, dict[str, Entry]] = {}

    def add(self, address: Address, now: float) -> Entry | None:
        """Take in an address, to be tried at once; None if there are too many."""
        entry = self._find_or_insert(address, now)
        if entry is None:
            return None
        entry.autoconnect = entry.autoconnect or address.autoconnect
        entry.failures = address.failures
        if not entry.is_dialling:
            entry.next_at = now
        return entry

    def ask(self, address: Address, now: float) -> Entry | None:
        """Take in an address that a person waits for; a dial that is under way begins anew."""
        entry = self.add(address, now)
        if entry is not None:
            entry.is_asked = True
            entry.is_dialling = False
            entry.next_at = now
        return entry

    def _find_or_insert(self, address: Address, now: float) -> Entry | None:
        entry = self._entries.get(address.address)
        if entry is not None and entry.peer == address.peer:
            return entry
        if entry is not None:
            self._remove(entry)
        elif len(self._entries) >= ADDRESSES_MAX:
            return None
        entry = Entry(address, now)
        self._entries[address.address] = entry
        self._by_peer.setdefault(address.peer, {})[address.address] = entry
        return entry

    def appeared(self, address: Address, now: float) -> bool:
        """Have an address dialled while its peer is nearby; tell whether it has just come."""
        entry = self._find_or_insert(address, now)
        if entry is None or entry.is_nearby:
            return False
        entry.is_nearby = True
        if not entry.is_dialling:
            entry.next_at = min(entry.next_at, now)
        return True

    def left(self, address: str) -> None:
        """Dial an address no longer for being nearby."""
        entry = self._entries.get(address)
        if entry is None or not entry.is_nearby:
            return
        entry.is_nearby = False
        if not entry.autoconnect and not entry.is_dialling:
            self._remove(entry)

    def forget(self, address: str) -> None:
        """Drop an address; it need not be known."""
        entry = self._entries.get(address)
        if entry is not None:
            self._remove(entry)

    def is_known(self, peer: FeedId) -> bool:
        """Tell whether there is an address of a peer."""
        return peer in self._by_peer

    def is_saved(self, address: str) -> bool:
        """Tell whether a person asked for an address to be dialled whenever it can be."""
        entry = self._entries.get(address)
        return entry is not None and entry.autoconnect

    def is_requested(self, peer: FeedId) -> bool:
        """Tell whether a person asked for a peer, at any address."""
        return any(entry.autoconnect for entry in self._by_peer.get(peer, {}).values())

    def source(self, address: str) -> str:
        """Return how the peer of an address was met."""
        entry = self._entries.get(address)
        return FROM_ADDRESS if entry is None else entry.source

    def status(self, may_dial: Callable[[FeedId], bool]) -> tuple[AddressStatus, ...]:
        """Describe every address for people."""
        return tuple(
            entry.status(may_dial=may_dial(entry.peer)) for entry in self._entries.values()
        )

    def _remove(self, entry: Entry) -> None:
        del self._entries[entry.address]
        entries = self._by_peer[entry.peer]
        del entries[entry.address]
        if not entries:
            del self._by_peer[entry.peer]

    def take_due(self, now: float, may_dial: Callable[[FeedId], bool]) -> list[Entry]:
        """Return the addresses to dial now; they count as being dialled."""
        self._give_up_dials(now)
        begun: dict[FeedId, float] = {}
        """When the last dial to each peer began."""
        room = {True: ASKED_DIALS_MAX, False: DIALS_MAX}
        due = []
        for entry in self._entries.values():
            if entry.is_dialling:
                begun[entry.peer] = max(begun.get(entry.peer, 0.0), entry.next_at - DIAL_S_MAX)
                room[entry.is_asked] -= 1
            elif entry.next_at <= now:
                due.append(entry)
        taken = []
        for entry in sorted(due, key=_urgency):
            is_held = entry.peer in begun and now < begun[entry.peer] + NEXT_ADDRESS_S
            if room[entry.is_asked] <= 0 or (is_held and not entry.is_asked):
                continue
            if may_dial(entry.peer):
                room[entry.is_asked] -= 1
                begun[entry.peer] = now
                _begin(entry, now)
                taken.append(entry)
        return taken

    def hurry(self, now: float, peer: FeedId | None = None) -> list[Entry]:
        """Make every address due, or those of one peer; return whose dial has to begin anew."""
        entries = self._entries if peer is None else self._by_peer.get(peer, {})
        again = []
        for entry in entries.values():
            entry.next_at = now
            if entry.is_dialling:
                _begin(entry, now)
                again.append(entry)
        return again

    def hurry_through(self, room: FeedId, now: float) -> None:
        """Make the addresses that lead through a room due."""
        for entry in self._entries.values():
            if not entry.is_dialling and f"tunnel:{room}:" in entry.address:
                entry.next_at = now

    def _give_up_dials(self, now: float) -> None:
        for entry in list(self._entries.values()):
            if entry.is_dialling and entry.next_at <= now:
                self.failed(entry.address, NO_ANSWER, now)

    def failed(self, address: str, reason: str, now: float) -> Entry | None:
        """Note that a dial came to nothing; return the address, if it is known and this is news."""
        entry = self._entries.get(address)
        if entry is None:
            return None
        is_no_way = reason == NO_WAY or (not self.is_online and reason in _UNHEARD)
        is_news = not is_no_way or entry.last_error != reason
        entry.is_dialling = entry.is_asked = False
        entry.last_error = reason
        if is_no_way:
            self._try_later(entry, NO_WAY_RETRY_S, now)
        else:
            self._back_off(entry, now)
        return entry if is_news else None

    def _back_off(self, entry: Entry, now: float) -> None:
        entry.failures += 1
        doublings = min(entry.failures - 1, _DOUBLINGS_MAX)
        self._try_later(entry, min(BACKOFF_S_MIN * 2**doublings, BACKOFF_S_MAX), now)

    def _try_later(self, entry: Entry, wait_s: float, now: float) -> None:
        if entry.autoconnect or entry.is_nearby:
            entry.next_at = now + wait_s * (0.5 + self._rng.random())
        else:
            self._remove(entry)

    def connected(self, peer: FeedId, address: str) -> Entry | None:
        """Note that a dial has reached its peer; return the address, if it is known."""
        self.reached(peer)
        entry = self._entries.get(address)
        if entry is not None:
            entry.is_dialling = False
            entry.last_error = None
        return entry

    def reached(self, peer: FeedId) -> None:
        """Note that nobody waits for a peer any longer, and that all dials to it are over."""
        for entry in self._by_peer.get(peer, {}).values():
            entry.is_asked = entry.is_dialling = False

    def disconnected(self, lost: Lost, now: float) -> None:
        """Have a lost peer dialled again: soon after a steady connection, later after a short."""
        for entry in list(self._by_peer.get(lost.peer, {}).values()):
            if entry.is_dialling or entry.is_asked:
                continue
            if lost.lasted_s >= STEADY_S:
                entry.failures = 0
            if entry.address == lost.address:
                entry.last_error = lost.reason
            self._back_off(entry, now)

    def next_at(self, may_dial: Callable[[FeedId], bool]) -> float | None:
        """Return when there is something to do, None for never."""
        times = [
            entry.next_at
            for entry in self._entries.values()
            if entry.is_dialling or may_dial(entry.peer)
        ]
        return min(times, default=None)


def _begin(entry: Entry, now: float) -> None:
    entry.is_dialling = True
    entry.next_at = now + DIAL_S_MAX


def _urgency(entry: Entry) -> tuple[bool, float, int, str]:
    return not entry.is_asked, entry.next_at, entry.failures, entry.address
