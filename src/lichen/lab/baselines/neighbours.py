"""Baselines for neighbour selection. The deployed core replicates, but is given no addresses."""

from collections.abc import Callable, Iterable
from math import inf
from typing import Final

from msgspec.structs import replace

from lichen.gossip import events
from lichen.gossip.effects import Close, Dial, Effect
from lichen.gossip.events import Address, ConnectionId, Event
from lichen.gossip.exchange.replication import FOLLOW
from lichen.gossip.node import Node
from lichen.lab.world.peers import LabPeer

POLL_S: Final = 2.0
"""The interval between scans of the address book, as in ssb-conn."""
DIAL_S_MAX: Final = 10.0
"""The dial timeout of ssb-conn."""
LINK_S_MAX: Final = 1_800.0
"""ssb-conn closes a link of this age."""
FRIENDS_MAX: Final = 3
"""ssb-conn dials newly found friends until it has this many."""
RANDOM_LINKS: Final = 8
"""The links that ``RandomNeighbours`` dials: as many as the deployed core does."""


class _Entry:
    """One address and its state."""

    __slots__ = (
        "changed_at", "connection", "dial", "failures", "has_answered", "is_ours", "is_used",
    )  # fmt: skip

    def __init__(self, address: Address, server: LabPeer | None) -> None:
        self.dial = Dial(address.address, address.peer)
        self.connection: ConnectionId | None = None
        self.changed_at = -inf
        self.failures = 0
        self.has_answered = server is not None and not server.is_silent
        self.is_used = False
        """Being dialled, or connected."""
        self.is_ours = False
        """In use, and dialled by us."""

    def has_waited(self, step_s: float, wait_s_max: float, now: float) -> bool:
        return now > self.changed_at + min(step_s * (1 << min(self.failures, 20)), wait_s_max)

    def release(self, now: float) -> None:
        self.failures += self.connection is None
        self.is_used = self.is_ours = False
        self.connection = None
        self.changed_at = now


class _Dialler(Node):
    """A core with its own address book. Subclasses choose whom to dial."""

    __slots__ = ("_entries", "_links", "_peer", "_poll_at")

    def __init__(self, peer: LabPeer) -> None:
        super().__init__(peer.id, peer.log, peer.rng, peer.world.feed_format.parse, peer.blobs)
        super().handle(events.LinksChanged(dials_all=True), 0.0)  # or it would close our links
        self._peer = peer
        self._entries: dict[str, _Entry] = {}
        self._links: dict[ConnectionId, _Entry] = {}
        self._poll_at = -inf

    def handle(self, event: Event, now: float) -> list[Effect]:
        """Remove the addresses from an event, pass it on, and dial when a scan is due."""
        if isinstance(event, events.Started | events.AddressesOffered):
            for address in event.addresses:
                server = self._peer.world.by_address.get(address.address)
                self._entries.setdefault(address.address, _Entry(address, server))
            event = replace(event, addresses=())
        self._note(event, now)
        out = super().handle(event, now)
        for effect in out:
            if type(effect) is Close:
                self._note(events.Disconnected(effect.connection, effect.reason), now)
        world = self._peer.world
        if world.now >= self._poll_at:
            self._poll_at = world.now + POLL_S
            world.at(self._poll_at, world.dispatch, self._peer, events.Woke())
            self._poll(out, now)
        return out

    def _note(self, event: Event, now: float) -> None:
        if type(event) is events.Connected and event.address in self._entries:
            entry = self._links[event.connection] = self._entries[event.address]
            entry.connection = event.connection
            entry.changed_at = now
            entry.failures = 0
            entry.is_used = entry.has_answered = True
            entry.is_ours = event.is_client
        elif type(event) is events.Disconnected and event.connection in self._links:
            entry = self._links.pop(event.connection)
            if entry.connection == event.connection:  # of two links, the older may remain
                others = [link for link, link_entry in self._links.items() if link_entry is entry]
                if others:
                    entry.connection, entry.is_ours = others[0], not entry.is_ours
                else:
                    entry.release(now)
        elif type(event) is events.DialFailed and self._entries[event.address].connection is None:
            self._entries[event.address].release(now)

    def _poll(self, out: list[Effect], now: float) -> None:
        for entry in self._entries.values():
            if entry.is_used and entry.connection is None and now > entry.changed_at + DIAL_S_MAX:
                entry.release(now)
        for entry in self._choose(now):
            entry.is_used = entry.is_ours = True
            entry.changed_at = now
            out.append(entry.dial)

    def _choose(self, now: float) -> Iterable[_Entry]:
        raise NotImplementedError


class RandomNeighbours(_Dialler):
    """Holds eight links to random addresses, with exponential backoff up to 10 minutes."""

    __slots__ = ()

    def _choose(self, now: float) -> Iterable[_Entry]:
        entries = self._entries.values()
        free = RANDOM_LINKS - sum(entry.is_ours for entry in self._links.values())
        if free <= 0:
            return ()
        free -= sum(entry.is_used and entry.connection is None for entry in entries)
        due = [
            entry for entry in entries if not entry.is_used and entry.has_waited(1.0, 600.0, now)
        ]
        return self._peer.rng.sample(due, max(0, min(free, len(due))))


class SsbConn(_Dialler):
    """The schedule of ssb-conn 3.2.1 (``conn-scheduler.js``), for addresses of pubs.

    Every address may be dialled unasked. The original begins by trying each once; this model
    knows the outcome from the start. Callers use no quota, links beyond a quota stay until they are
    old, and downloads do not delay dials.
    """

    __slots__ = ()

    def handle(self, event: Event, now: float) -> list[Effect]:
        """Also close every link after a sleep or in another network."""
        if type(event) not in (events.Resumed, events.NetworkChanged):
            return super().handle(event, now)
        out: list[Effect] = []
        for connection in list(self._links):
            out.append(Close(connection, "reset"))
            out += super().handle(events.Disconnected(connection, "reset"), now)
        return out

    def _poll(self, out: list[Effect], now: float) -> None:
        links = self._links.items()
        out += [Close(link, "old") for link, entry in links if now > entry.changed_at + LINK_S_MAX]
        super()._poll(out, now)

    def _choose(self, now: float) -> Iterable[_Entry]:
        entries = list(self._entries.values())
        follows = self.graph.edges(self._peer.id)
        friends = [entry for entry in entries if follows.get(entry.dial.peer) == FOLLOW]
        free = max(0, FRIENDS_MAX - sum(entry.is_used for entry in friends))
        yield from [entry for entry in friends if entry.changed_at == -inf][:free]
        if not self._links:
            yield from self._fill(entries, 1, (1.0, 6.0), 0.0, now)
        good = [entry for entry in entries if entry.has_answered]
        yield from self._fill(good, 2, (10.0, 600.0), 5.0, now)
        failed = [entry for entry in entries if not entry.has_answered]
        yield from self._fill(failed, 3, (60.0, 10_800.0), 300.0, now)

    def _fill(
        self,
        group: list[_Entry],
        quota: int,
        waits_s: tuple[float, float],
        pause_s: float,
        now: float,
    ) -> list[_Entry]:
        """Return the entries of a group to dial; none for ``pause_s`` after one has failed."""
        idle = [entry for entry in group if not entry.is_used]
        free = quota - len([entry for entry in group if entry.is_ours])
        if free <= 0 or not idle or now < max([entry.changed_at for entry in idle]) + pause_s:
            return []
        due = [entry for entry in idle if entry.has_waited(*waits_s, now)]
        if self._peer.rng.happens(0.3):
            self._peer.rng.shuffle(due)
        else:
            due.sort(key=lambda entry: entry.changed_at)
        return due[:free]


DIALLERS: Final[dict[str, Callable[[LabPeer], Node]]] = {
    "random": RandomNeighbours,
    "ssb-conn": SsbConn,
}
