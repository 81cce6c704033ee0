"""The address book and its dial schedule, with backoff for addresses that bring nothing new.

A failed dial and a connection without a new message each count as a miss. Every miss lengthens the
backoff, with jitter so that peers do not redial in step. A new message, waking from sleep and a new
network reset it. ``neighbours`` chooses which of the due addresses to dial. The address of a nearby
peer stays only while the peer is nearby.

An address that the user asks for is dialled at once. A dial that fails because this machine has no
network does not lengthen the backoff; when the network returns, all addresses are dialled.
"""

from collections.abc import Callable, Collection, Iterable
from math import inf
from typing import Literal

import msgspec

from lichen.feed.message import FeedId
from lichen.gossip import limits
from lichen.gossip.events import FROM_ADDRESS, FROM_LAN, FROM_SITE, Address
from lichen.gossip.ports import Random

NO_ANSWER = "no-answer"
"""The error of a dial that got no response."""

NO_WAY = "no-way-there"
"""The error of a dial made while this machine had no network."""
MAYBE_DENIED = "maybe-denied"
"""The reason of a failed dial that macOS may have denied, until the user allows it."""

_UNHEARD = frozenset({NO_WAY, NO_ANSWER, "unknown-host"})
"""Errors that say nothing about a peer while this machine is offline."""

CHANCES_MAX = 8
"""Connections without news after which a peer that once brought some counts as any other.

Short links often end between two messages: with one message in five minutes, a third of the links
that last ten minutes do. Eight in a row are no accident.
"""

_DOUBLINGS_MAX = 16
_JITTER = 0.25


Trial = Literal["new", "turn"] | None
"""Why a peer gets a temporary slot: it is the day's new neighbour, or it is its turn."""


class AddressStatus(msgspec.Struct, frozen=True):
    """The status of an address. ``next_at`` is on the clock passed to ``Node.handle``."""

    address: str
    peer: FeedId
    source: str
    """Where the address came from: one of the ``FROM_`` constants of ``gossip.events``."""
    autoconnect: bool
    failures: int
    next_at: float | None
    """The time of the next dial; None if it is being dialled, not needed or not wanted."""
    is_dialling: bool
    last_error: str | None
    """The reason why the last dial or the last connection failed; None once connected."""


class Entry(msgspec.Struct, eq=False):
    """An address with its dial history and the time of the next attempt."""

    address: str
    peer: FeedId
    autoconnect: bool
    source: str
    next_at: float
    """When to dial; while dialling, when to give up."""
    overdue_at: float
    """While dialling, when to try another address as well."""
    tiebreak: float
    """A random tie-breaker, so that not all peers choose the same neighbours."""
    failures: int = 0
    """Failed dials and lost connections since a steady one; saved and shown to the user."""
    misses: int = 0
    """Consecutive attempts that brought nothing new; they determine the backoff."""
    unanswered: int = 0
    """Consecutive failed dials; they determine the order, even after a backoff reset."""
    has_answered: bool = False
    was_turned_away: bool = False
    """The peer last answered too late for a slot, and so could not show what it has."""
    brought: int = 0
    """New messages received on the last connection with the peer."""
    chances: int = 0
    """Further connections without news for which the peer still counts as one that brings news."""
    last_error: str | None = None
    trial: Trial = None
    is_owed: bool = False
    """The peer is due for a turn: it has just come nearby, or a link with news broke."""
    is_offered: bool = False
    is_pinned: bool = False
    """The user asked for this address in this run."""
    is_asked: bool = False
    """The user is waiting for this peer."""
    is_dialling: bool = False
    is_nearby: bool = False
    """Currently on the local network or in a room, and dialled automatically."""

    def begin(self, now: float) -> None:
        """Mark the address as being dialled."""
        self.is_dialling = True
        self.overdue_at = now + limits.NEXT_ADDRESS_S
        self.next_at = now + limits.DIAL_S_MAX

    @property
    def has_left(self) -> bool:
        """Whether the address was only nearby, and is kept just until its dial ends."""
        return self.source == FROM_LAN and not (self.is_nearby or self.autoconnect or self.is_asked)

    def end_wait(self, now: float) -> None:
        """Make the address due, unless it is being dialled."""
        if not self.is_dialling:
            self.next_at = min(self.next_at, now)

    def status(self, *, may_dial: bool) -> AddressStatus:
        """Return the status of the address."""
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


Choose = Callable[[list[Entry], float], Iterable[Entry]]


class Lost(msgspec.Struct, frozen=True):
    """A connection that has ended, with its reason and outcome."""

    peer: FeedId
    address: str
    reason: str
    lasted_s: float
    brought: int = 0
    is_missed: bool = False
    """The peer is redialled soon even if it brought nothing."""
    is_turned_away: bool = False
    """The connection was closed on arrival, because the slot had gone to another peer."""


class Schedule:
    """The address book of one node."""

    __slots__ = (
        "_by_peer",
        "_dials",
        "_entries",
        "_is_close",
        "_refill_at",
        "_rng",
        "_scout_at",
        "_search_ends_at",
        "allows_loopback",
        "is_online",
    )

    def __init__(self, rng: Random, is_close: Callable[[FeedId], bool] = lambda _: False) -> None:
        """``is_close`` selects the peers whose backoff is capped like a friend's."""
        self._rng = rng
        self._is_close = is_close
        self.is_online = True
        self.allows_loopback = False
        self._entries: dict[str, Entry] = {}
        self._by_peer: dict[FeedId, dict[str, Entry]] = {}
        self._dials: dict[str, int] = {}
        """Dials in progress in each lane, counted by ``take_due``."""
        self._scout_at = self._refill_at = self._search_ends_at = -inf

    def make_entry(self, address: Address, now: float) -> Entry:
        """Return a new entry that is due, without inserting it."""
        tiebreak = self._rng.random()
        return Entry(
            address.address, address.peer, address.autoconnect, address.source, now, now, tiebreak
        )

    def add(self, address: Address, now: float) -> Entry | None:
        """Add an address to be dialled at once; return None if there are too many."""
        entry = self._find_or_insert(address, now)
        if entry is None:
            return None
        entry.autoconnect = entry.autoconnect or address.autoconnect
        entry.failures = entry.misses = entry.unanswered = address.failures
        if not entry.is_dialling:
            entry.next_at = now
        return entry

    def ask(self, address: Address, now: float) -> Entry | None:
        """Add an address that the user is waiting for. A dial in progress is restarted."""
        entry = self.add(address, now)
        if entry is not None:
            entry.is_asked = entry.is_pinned = True
            entry.is_dialling = False
            entry.next_at = now
        return entry

    def _find_or_insert(self, address: Address, now: float) -> Entry | None:
        entry = self._entries.get(address.address)
        if entry is not None and entry.peer == address.peer and not entry.is_offered:
            return entry
        if entry is not None:
            self.remove(entry)
        elif len(self._entries) >= limits.ADDRESSES_MAX:
            return None
        entry = self.make_entry(address, now)
        self.insert(entry)
        return entry

    def insert(self, entry: Entry) -> None:
        """Insert an entry, unless its address is already present."""
        if self._entries.setdefault(entry.address, entry) is entry:
            self._by_peer.setdefault(entry.peer, {})[entry.address] = entry

    def appeared(self, address: Address, now: float) -> bool:
        """Dial an address while its peer is nearby; return whether it has just appeared."""
        entry = self._find_or_insert(address, now)
        if entry is None or entry.is_nearby:
            return False
        entry.is_nearby = entry.is_owed = True
        entry.end_wait(now)
        return True

    def left(self, address: str) -> None:
        """Stop treating an address as nearby."""
        entry = self._entries.get(address)
        if entry is None or not entry.is_nearby:
            return
        entry.is_nearby = False
        if not entry.autoconnect and not entry.is_dialling:
            self.remove(entry)

    def forget(self, address: str) -> None:
        """Remove an address if it is known."""
        if (entry := self._entries.get(address)) is not None:
            self.remove(entry)

    def entries(self) -> Collection[Entry]:
        """Return all addresses."""
        return self._entries.values()

    def of(self, peer: FeedId) -> Collection[Entry]:
        """Return the addresses of a peer."""
        return self._by_peer.get(peer, {}).values()

    def is_known(self, peer: FeedId) -> bool:
        """Return whether there is an address of a peer."""
        return peer in self._by_peer

    def is_saved(self, address: str) -> bool:
        """Return whether the user saved an address for automatic dialling."""
        entry = self._entries.get(address)
        return entry is not None and entry.autoconnect

    def is_requested(self, peer: FeedId) -> bool:
        """Return whether the user saved any address of a peer."""
        return any(entry.autoconnect for entry in self.of(peer))

    def source(self, address: str) -> str:
        """Return where an address came from."""
        entry = self._entries.get(address)
        return FROM_ADDRESS if entry is None else entry.source

    def status(self, may_dial: Callable[[FeedId], bool]) -> tuple[AddressStatus, ...]:
        """Return the status of every address except the offered ones."""
        own = (entry for entry in self.entries() if not entry.is_offered)
        return tuple(entry.status(may_dial=may_dial(entry.peer)) for entry in own)

    def remove(self, entry: Entry) -> None:
        """Remove an entry if it is present."""
        if self._entries.get(entry.address) is not entry:
            return
        entry.is_dialling = False
        del self._entries[entry.address]
        entries = self._by_peer[entry.peer]
        del entries[entry.address]
        if not entries:
            del self._by_peer[entry.peer]

    def take_due(
        self, now: float, may_dial: Callable[[FeedId], bool], choose: Choose = lambda due, _: due
    ) -> list[Entry]:
        """Return the addresses to dial now, and mark them as being dialled."""
        self._dials = dict.fromkeys(("asked", "known", "scout"), 0)
        for entry in [entry for entry in self.entries() if entry.is_dialling]:
            if entry.next_at <= now:
                self.failed(entry.address, NO_ANSWER, now)
            else:
                self._dials[self._lane(entry)] += 1
        due = [entry for entry in self.entries() if entry.next_at <= now and may_dial(entry.peer)]
        taken = [entry for entry in due if entry.is_asked and self._take(entry, now)]
        awaited = self.awaited(now)
        best: dict[FeedId, Entry] = {}
        for entry in sorted(due, key=_urgency):
            if not entry.is_asked and entry.peer not in awaited:
                best.setdefault(entry.peer, entry)
        return taken + [
            entry for entry in choose(list(best.values()), now) if self._take(entry, now)
        ]

    def take_direct(self, peer: FeedId, now: float) -> list[Entry]:
        """Return a peer's due addresses that are no tunnels, and mark them as being dialled."""
        due = [entry for entry in self.of(peer) if entry.next_at <= now and not entry.is_dialling]
        taken = [entry for entry in due if "tunnel:" not in entry.address]
        for entry in taken:
            entry.begin(now)
        return taken

    def awaited(self, now: float) -> dict[FeedId, None]:
        """Return the peers that were dialled a moment ago, and may well answer."""
        dials = (entry for entry in self.entries() if entry.is_dialling)
        return {entry.peer: None for entry in dials if now < entry.overdue_at}

    def _lane(self, entry: Entry) -> str:
        if entry.is_asked:
            return "asked"
        is_scout = entry.is_offered and not entry.chances and not self._is_close(entry.peer)
        return "scout" if is_scout else "known"

    def with_free_dial(self, entries: Iterable[Entry], now: float) -> list[Entry]:
        """Return those addresses that may be dialled now. Only valid during ``take_due``."""
        dials_max = limits.SEARCH_DIALS_MAX if self.is_searching(now) else limits.DIALS_MAX
        is_free = {
            "asked": self._dials["asked"] < limits.ASKED_DIALS_MAX,
            "known": self._dials["known"] < dials_max,
            "scout": self._dials["scout"] < dials_max and now >= self._scout_at,
        }
        idle = [entry for entry in entries if not entry.is_dialling]
        return (
            idle
            if all(is_free.values())
            else [entry for entry in idle if is_free[self._lane(entry)]]
        )

    def delays_others(self, address: str, now: float) -> bool:
        """Return whether other dials may be waiting for the one to an address."""
        entry = self._entries.get(address)
        is_crowded = max(self._dials.values(), default=0) >= limits.DIALS_MAX
        return is_crowded or entry is None or now < entry.overdue_at

    def _take(self, entry: Entry, now: float) -> bool:
        if not self.with_free_dial((entry,), now):
            return False
        lane = self._lane(entry)
        self._dials[lane] += 1
        if lane == "scout":
            saved_up = now - limits.SCOUTS_BURST_MAX * limits.SCOUT_S
            self._scout_at = max(self._scout_at, saved_up) + limits.SCOUT_S
        entry.begin(now)
        return True

    def search(self, now: float) -> None:
        """Allow more dials for a while, and make the addresses due.

        Those of strangers that were repeatedly dialled in vain keep their backoff.
        """
        self._search_ends_at = now + limits.SEARCH_S
        if now >= self._refill_at:
            self._scout_at = -inf
            self._refill_at = now + limits.BACKOFF_S_MAX
        self._scout_at = min(self._scout_at, now - limits.DIALS_MAX * limits.SCOUT_S)
        for entry in self.entries():
            is_fruitless = self._lane(entry) == "scout" and entry.misses > 1
            if not is_fruitless:
                entry.end_wait(now)

    def is_searching(self, now: float) -> bool:
        """Return whether a search is under way."""
        return now < self._search_ends_at

    def hurry(self, now: float, peer: FeedId | None = None) -> list[Entry]:
        """Reset the backoff of all peers, or of one; return the dials to restart."""
        if peer is None:
            self.search(now)
        again = []
        for entry in self.entries() if peer is None else self.of(peer):
            if entry.has_left:
                continue
            entry.next_at = now
            entry.misses = 0
            if entry.is_dialling:
                entry.begin(now)
                again.append(entry)
        return again

    def shorten_waits(self, now: float) -> None:
        """Make peers due that have a long backoff but have become friends."""
        for entry in self.entries():
            if entry.next_at > now + limits.FRIEND_WAIT_S_MAX and self._is_close(entry.peer):
                entry.next_at = now

    def hurry_through(self, room: FeedId, now: float) -> None:
        """Make the addresses that lead through a room due."""
        for entry in self._entries.values():
            if not entry.is_dialling and f"tunnel:{room}:" in entry.address:
                entry.next_at = now

    def failed(self, address: str, reason: str, now: float) -> Entry | None:
        """Record a failed dial; return its entry, unless it is unknown or nothing has changed."""
        entry = self._entries.get(address)
        if entry is None:
            return None
        is_no_way = reason in {NO_WAY, MAYBE_DENIED} or (not self.is_online and reason in _UNHEARD)
        is_news = not is_no_way or entry.last_error != reason
        entry.is_dialling = entry.is_asked = entry.has_answered = False
        entry.last_error = reason
        entry.trial = None
        if is_no_way:
            self._try_later(entry, limits.NO_WAY_RETRY_S, now)
        else:
            entry.failures += 1
            entry.misses += 1
            entry.unanswered += 1
            self._try_later(entry, self._wait_s(entry), now)
        return entry if is_news else None

    def _wait_s(self, entry: Entry) -> float:
        growth = 2.0 ** min(max(entry.misses - 1, 0), _DOUBLINGS_MAX)
        if entry.misses and self._lane(entry) == "scout":
            return min(limits.SCOUT_WAIT_S_MIN * growth**2, limits.BACKOFF_S_MAX)
        longest_s = limits.FRIEND_WAIT_S_MAX if self._is_close(entry.peer) else limits.BACKOFF_S_MAX
        return min(limits.BACKOFF_S_MIN * growth, longest_s)

    def _try_later(self, entry: Entry, wait_s: float, now: float) -> None:
        if entry.autoconnect or entry.is_nearby or entry.is_offered:
            entry.next_at = now + wait_s * (1 - _JITTER * self._rng.random())
        else:
            self.remove(entry)

    def connected(self, peer: FeedId, address: str) -> Entry | None:
        """Record a successful dial; return its entry if there is one."""
        self.reached(peer)
        entry = self._entries.get(address)
        if entry is not None:
            entry.is_dialling = False
            entry.has_answered = True
            entry.last_error = None
            entry.unanswered = 0
        return entry

    def reached(self, peer: FeedId) -> None:
        """Record that a peer was reached, which ends all dials to it."""
        for entry in self.of(peer):
            entry.is_asked = entry.is_dialling = False

    def answered(self, peer: FeedId) -> None:
        """Record that a connected peer has answered a probe, which meets a request for it."""
        for entry in self.of(peer):
            entry.is_asked = False

    def disconnected(self, lost: Lost, now: float) -> None:
        """Schedule a redial: soon if the connection was useful, otherwise with backoff."""
        was_good = lost.brought or lost.is_missed or lost.lasted_s >= limits.LASTING_S
        for entry in list(self.of(lost.peer)):
            if entry.is_dialling or entry.is_asked:
                continue
            if entry.address == lost.address:
                entry.last_error = lost.reason
            entry.failures = 1 if lost.lasted_s >= limits.STEADY_S else entry.failures + 1
            entry.misses = 0 if was_good else entry.misses + 1
            entry.was_turned_away = lost.is_turned_away
            entry.brought = lost.brought
            entry.chances = CHANCES_MAX if lost.brought else max(entry.chances - 1, 0)
            # The wait counts from the dial, so a long-lived quiet link is redialled at once.
            self._try_later(
                entry, max(self._wait_s(entry) - lost.lasted_s, limits.BACKOFF_S_MIN), now
            )

    def next_at(self, may_dial: Callable[[FeedId], bool], now: float = -inf) -> float | None:
        """Return when the next wait ends after ``now``, None for never."""
        dials = [entry for entry in self.entries() if entry.is_dialling]
        times = [entry.next_at for entry in dials]
        if any(entry.next_at <= now and may_dial(entry.peer) for entry in self.entries()):
            times += self._scout_at, *(entry.overdue_at for entry in dials)
        first = min((at for at in times if at > now), default=inf)
        for entry in self.entries():
            if now < entry.next_at < first and may_dial(entry.peer):
                first = entry.next_at
        return None if first == inf else first


def _urgency(entry: Entry) -> tuple[int, bool, bool, bool, float, str]:
    is_far = entry.source != FROM_LAN
    is_indirect = "tunnel:" in entry.address or entry.source == FROM_SITE
    return entry.unanswered, is_far, is_indirect, entry.is_offered, entry.next_at, entry.address
