"""The connection lifecycle: dialling, opening, timeouts, closing and redialling.

There is one connection per peer. If two peers dial each other at the same time, both keep the
connection dialled by the greater id. Otherwise the newer one replaces the older, which may have
died unnoticed. A connection is closed, and the reason counted, when its peer is blocked, stays
silent for too long or stops reading. A peer that is connected through an introducer is still
dialled at its other addresses, and a direct connection replaces the tunnel.

The connection between a hosted member and the host takes no slot, and is neither probed nor
replaced. Peers that run in one process have no other connection with each other.

A peer that the user dismissed is not dialled until the user asks for it.

After sleep or a network change, TCP reports nothing for many minutes. So every connection is
probed, those that do not answer are closed, and all unconnected peers are dialled at once.
``probes`` finds the connections that die at other times.
"""

from lichen.feed.message import FeedId
from lichen.gossip.calls.table import Calls
from lichen.gossip.connections.confidants import Confidants
from lichen.gossip.connections.nearby import Nearby
from lichen.gossip.connections.neighbours import NOT_NEEDED, Neighbours
from lichen.gossip.connections.probes import Probes
from lichen.gossip.connections.schedule import NO_ANSWER, AddressStatus, Entry
from lichen.gossip.connections.session import Session
from lichen.gossip.connections.unasked import is_unasked
from lichen.gossip.effects import Close, Dial, ForgetAddress, Notify, SaveAddress
from lichen.gossip.events import (
    AT_OWN_SITE,
    CALLED_US,
    FROM_FRIEND,
    FROM_IMPORT,
    FROM_LAN,
    FROM_SITE,
    Address,
    AddressAdded,
    AddressForgotten,
    Connected,
    ConnectionId,
    DialFailed,
    Disconnected,
    NetworkChanged,
    PeerDismissed,
    Resumed,
    SitesChanged,
)
from lichen.gossip.limits import (
    CONNECTIONS_MAX,
    DRAIN_S_MAX,
    IDLE_S_MAX,
    PARTING_S,
    SILENT_AFTER_SLEEP_S,
    SILENT_S,
    SIMULTANEOUS_S,
    TEST_S_MAX,
)
from lichen.gossip.state import CoreState
from lichen.gossip.status import Choices, explain

SAME_HOST = "same-host"
"""The close reason of another connection with a peer that runs in this process."""


class Lifecycle:
    """Opens, watches and closes the connections of one node."""

    __slots__ = (
        "_by_peer",
        "_calls",
        "_dismissed",
        "_is_open",
        "_neighbours",
        "_schedule",
        "_state",
        "confidants",
        "connections_max",
        "nearby",
        "probes",
    )

    def __init__(self, state: CoreState, calls: Calls, neighbours: Neighbours) -> None:
        self._state = state
        self._calls = calls
        self._neighbours = neighbours
        self._schedule = neighbours.schedule
        self._by_peer: dict[FeedId, Session] = {}
        self._dismissed: dict[FeedId, None] = {}
        self._is_open = False
        self.connections_max = CONNECTIONS_MAX
        self.confidants = Confidants(state, self._schedule)
        self.probes = Probes(state, calls.whoami, neighbours, self._may_dial)
        self.nearby = Nearby(state, neighbours, self._by_peer)

    def start(self, addresses: tuple[Address, ...], now: float) -> None:
        """Start dialling and accepting."""
        self._is_open = self.nearby.is_open = True
        for address in addresses:
            if address.peer != self._state.own and address.autoconnect:
                self._schedule.add(address, now)
        for peer in dict.fromkeys(saved.peer for saved in addresses if saved.source == FROM_FRIEND):
            self._calls.addresses.review(peer, None, now)  # a follow may have ended meanwhile
        self.dial(now)

    def session_with(self, peer: FeedId) -> Session | None:
        """Return the connection with a peer."""
        return self._by_peer.get(peer)

    def may_connect(self, peer: FeedId) -> bool:
        """Return whether to accept an incoming peer: it is not blocked, and a slot is free."""
        state = self._state
        if not self._is_open or state.replication.is_shut_out(peer) or peer == state.own:
            return False
        if peer in self._by_peer or not self._is_full():
            return True
        return self._giving_way_to(peer) is not None

    def _outside(self) -> list[Session]:
        return [session for session in self._state.sessions.values() if not session.is_in_process]

    def _is_full(self) -> bool:
        most = self.connections_max
        return len(self._state.sessions) >= most and len(self._outside()) >= most

    def _giving_way_to(self, peer: FeedId) -> Session | None:
        """Return whom to evict for a peer: one of lower standing, or any caller for a first friend.

        Being replicated is not enough to stay, since one followed account can follow any number.
        """
        sessions = self._outside()
        is_friend = self._neighbours.is_friend
        for standing in range(self._standing(peer)):
            lower = [session for session in sessions if self._standing(session.peer) == standing]
            if lower:
                return min(lower, key=lambda session: session.is_client)
        if is_friend(peer) and not any(is_friend(session.peer) for session in sessions):
            return next((session for session in sessions if not session.is_client), None)
        return None

    def _standing(self, peer: FeedId) -> int:
        """Return 2 for friends, rooms and requested peers, 1 for replicated ones, 0 for others."""
        if self._neighbours.is_friend(peer) or self._neighbours.is_required(peer):
            return 2
        return int(not self._state.is_stranger(peer))

    # Open and close

    def on_connected(self, event: Connected, now: float) -> None:
        """Accept or refuse a new connection."""
        state = self._state
        session = Session.of(event, now)
        if session.is_in_process:
            self._open_in_process(session, now)
            return
        if event.is_client:
            self._reached(event, now)
        session.source = self._schedule.source(event.address) if event.is_client else CALLED_US
        session.is_unasked = self._is_unasked(session)
        reason = self._find_objection(event, now) or self._find_place(session, now)
        if reason is not None:
            state.out.append(Close(event.connection, reason))
            state.count_close(reason)
            return
        if self._is_full() and event.peer not in self._by_peer:
            stranger = self._giving_way_to(event.peer)
            assert stranger is not None, "there is no objection only if somebody gives way"
            self.close(stranger, "gave-way", now)
        old = self._by_peer.get(event.peer)
        if old is not None:
            self.close(old, "replaced", now)
            session.saved_clock = old.saved_clock
        state.sessions[event.connection] = session
        self._by_peer[event.peer] = session
        state.out.append(Notify("connected", peer=event.peer, detail=event.address))
        self.confidants.judge(event.peer)
        self._calls.connected(session, now)
        self.probes.connected(session, now)
        state.timers.set("idle", now + IDLE_S_MAX, event.connection)

    def _is_unasked(self, session: Session) -> bool:
        computers = self._state.own_feed.circle_computers
        return is_unasked(session, self._neighbours.sites, self._schedule, computers)

    def on_sites_changed(self, event: SitesChanged, now: float) -> None:
        """Dial the sites of the owner's circles, and tell the guard whom to wait for."""
        state = self._state
        self._neighbours.sites.on_changed(event, now)
        state.own_feed.set_circles(event.hosts, event.computers, now)
        # After a restore, a computer may connect before its circle has been read.
        for session in state.sessions.values():
            if not session.is_unasked and self._is_unasked(session):
                session.is_unasked = True
                state.own_feed.doubt(session.peer)
        state.sync_guard()

    def review_partings(self, now: float) -> None:
        """Schedule the end of the nearby connections that only a former circle has led to."""
        for session in self._state.sessions.values():
            if self._has_parted(session):
                self._state.timers.set_if_unset("parting", now + PARTING_S, session.connection)

    def check_parting(self, connection: ConnectionId, now: float) -> None:
        """Disconnect a former fellow, who would otherwise see for how long this peer stays."""
        session = self._state.sessions[connection]
        if self._has_parted(session):
            self.close(session, NOT_NEEDED, now)

    def _has_parted(self, session: Session) -> bool:
        peer = session.peer
        if not session.is_unasked or peer in self._state.replication.fellows:
            return False
        # A site decides by itself whom it lets stay.
        if session.address == AT_OWN_SITE or self._neighbours.sites.is_site(peer, session.address):
            return False
        return peer not in self._state.ebt.confidants

    def _has_outdated_answer(self, peer: FeedId, now: float) -> bool:
        """Return whether a peer is listed as nearby for a beep of a circle that is not shared now.

        Its connection need not be unasked: a request to join dials the steward.
        """
        state = self._state
        is_fellow = peer in state.replication.fellows or peer in state.own_feed.circle_computers
        return not is_fellow and self.nearby.staging.is_proved(peer, now)

    def _open_in_process(self, session: Session, now: float) -> None:
        if (old := self._by_peer.get(session.peer)) is not None:
            self.close(old, SAME_HOST, now)
        self._state.sessions[session.connection] = self._by_peer[session.peer] = session
        if not session.is_to_member:
            self._state.out.append(Notify("connected", peer=session.peer, detail=session.address))
        self.confidants.judge(session.peer)
        self._calls.connected(session, now)

    def _find_place(self, session: Session, now: float) -> str | None:
        """Refuse a dialled peer for which no slot is left, before any notes are sent."""
        self._neighbours.arrived(session, now)
        if not session.is_client or session.peer in self._by_peer:
            return None
        if self._neighbours.surplus(now, session) is not session:
            return None
        self._neighbours.lost(session, NOT_NEEDED, now)
        return NOT_NEEDED

    def _find_objection(self, event: Connected, now: float) -> str | None:
        state = self._state
        if not self._is_open:
            return "not-started"
        if event.peer == state.own:
            return "own-identity"
        if event.peer in state.hosting.running:
            return SAME_HOST
        if state.replication.is_shut_out(event.peer):
            return "blocked"
        if event.is_client and event.peer in self._dismissed:
            return "dismissed"
        old = self._by_peer.get(event.peer)
        if old is None:
            return None if self.may_connect(event.peer) else "too-many-connections"
        if old.is_silent or old.is_client == event.is_client or now - old.since > SIMULTANEOUS_S:
            return None
        keeps_old = old.is_client == (state.own > event.peer)
        if state.is_introduced(old.address) != state.is_introduced(event.address):
            keeps_old = state.is_introduced(event.address)
        return "duplicate-connection" if keeps_old else None

    def on_disconnected(self, event: Disconnected, now: float) -> None:
        """Forget a connection that has ended."""
        session = self._state.sessions.get(event.connection)
        if session is not None:  # else we closed it, and it is already forgotten
            self._forget(session, event.reason, now)

    def close(self, session: Session, reason: str, now: float) -> None:
        """Close a connection and forget it."""
        if session.connection in self._state.sessions:
            self._state.out.append(Close(session.connection, reason))
            self._forget(session, reason, now)

    def _forget(self, session: Session, reason: str, now: float) -> None:
        state = self._state
        del state.sessions[session.connection]
        del self._by_peer[session.peer]
        # Also if the other side has closed. A new dial would get in as a stranger's, and stay.
        if self._has_parted(session) or self._has_outdated_answer(session.peer, now):
            self.nearby.unstage(session.peer)
        if reason != "replaced" and not session.is_in_process:
            self._neighbours.lost(session, reason, now)  # first: it reads the notes
        self._calls.disconnected(session, now)
        self.confidants.forget(session.peer)
        if state.own_feed.is_guarded:
            state.own_feed.left(session.peer, now)
            state.sync_guard()
        state.count_close(reason)
        for kind in ("drain", "idle", "parting", "silent", "test"):
            state.timers.cancel(kind, session.connection)
        state.ebt.dirty.pop(session.connection, None)
        if not session.is_to_member:
            state.out.append(Notify("disconnected", peer=session.peer, detail=reason))

    # Dialling

    def on_address_added(self, event: AddressAdded, now: float) -> None:
        """Dial an address now, and again later if it has ``autoconnect``."""
        address = event.address
        if address.peer == self._state.own:
            return
        self._dismissed.pop(address.peer, None)
        announced_addresses = self.nearby.staging.addresses(address.peer)
        if address.address in announced_addresses:
            address = Address(address.address, address.peer, address.autoconnect, FROM_LAN)
        entry = self._schedule.ask(address, now)
        if entry is not None and entry.source in (FROM_IMPORT, FROM_FRIEND, FROM_SITE):
            entry.source = address.source
        self._save(entry, failures=0)
        # Some announced addresses may be unreachable from here.
        for announced in announced_addresses:
            self._schedule.appeared(Address(announced, address.peer, False, FROM_LAN), now)
        session = self._by_peer.get(address.peer)
        if session is not None and not session.is_in_process:
            session.is_pinned = True
            self._calls.whoami.test(session, now)
            self._state.timers.set("confidants", now)
            if session.is_unasked and not self._is_unasked(session):
                session.is_unasked = False
                self._state.own_feed.note_way(session.peer, is_unasked=False)
                self._state.sync_guard()
        self.dial(now)

    def on_address_forgotten(self, event: AddressForgotten, now: float) -> None:
        """Stop dialling an address and delete it."""
        self._schedule.forget(event.address)
        self._neighbours.offers.forget(event.address)
        self._state.out.append(ForgetAddress(event.address))
        self._state.timers.set("confidants", now)
        self.arm_dial(now)

    def on_peer_dismissed(self, event: PeerDismissed, now: float) -> None:
        """Disconnect a peer and do not dial it until the user asks for it."""
        session = self._by_peer.get(event.peer)
        if session is None and not self._schedule.is_known(event.peer):
            return
        if event.peer in self._state.hosting.running:
            return
        self._dismissed[event.peer] = None
        if session is not None:
            self.close(session, "dismissed", now)
        self.arm_dial(now)

    def on_dial_failed(self, event: DialFailed, now: float) -> None:
        """Schedule a retry with backoff."""
        frees_others = self._schedule.delays_others(event.address, now)
        entry = self._schedule.failed(event.address, event.reason, now)
        if entry is not None and not entry.is_offered:
            self._save(entry, failures=entry.failures)
            self._state.out.append(
                Notify("dial-failed", peer=entry.peer, detail=f"{event.address}: {event.reason}")
            )
        if frees_others or self._state.timers.earliest <= now:
            self.dial(now)
        else:
            self._await_next_dial(now)

    def _reached(self, event: Connected, now: float) -> None:
        entry = self._schedule.connected(event.peer, event.address)
        if entry is not None and entry.failures:
            self._save(entry, failures=0)  # the schedule resets them once the connection lasts
        self.arm_dial(now)

    def _save(self, entry: Entry | None, *, failures: int) -> None:
        if entry is not None and entry.autoconnect:
            self._state.out.append(
                SaveAddress(entry.address, entry.peer, entry.autoconnect, failures, entry.source)
            )

    def dial(self, now: float) -> None:
        """Close surplus links, and dial the addresses that are due and needed."""
        neighbours = self._neighbours
        while (surplus := neighbours.surplus(now)) is not None:
            self.close(surplus, NOT_NEEDED, now)
        for entry in self._schedule.take_due(now, self._may_dial, neighbours.choose):
            self._state.out.append(Dial(entry.address, entry.peer))
            if entry.is_offered and neighbours.offers.unlisted:
                neighbours.review_soon(now)
        for peer in self._introduced():
            direct = self._schedule.take_direct(peer, now)
            self._state.out += [Dial(entry.address, peer) for entry in direct]
        self._await_next_dial(now)

    def _introduced(self) -> list[FeedId]:
        state = self._state
        sessions = state.sessions.values() if state.introducers else ()
        return [session.peer for session in sessions if state.is_introduced(session.address)]

    def _await_next_dial(self, now: float) -> None:
        introduced = self._introduced()
        at = self._schedule.next_at(lambda peer: peer in introduced or self._may_dial(peer), now)
        self._state.timers.set_or_cancel("dial", at)

    def arm_dial(self, now: float) -> None:
        """Schedule ``dial`` for the end of this event."""
        self._state.timers.set("dial", now)

    def _hurry(self, now: float, peer: FeedId | None = None) -> None:
        """Dial all unconnected peers, or one, right now. Dials in progress are restarted."""
        for entry in self._schedule.hurry(now, peer):
            self._state.out.append(Dial(entry.address, entry.peer))
        self.dial(now)

    def _may_dial(self, peer: FeedId) -> bool:
        session = self._by_peer.get(peer)
        if (session is not None and not session.is_silent) or peer in self._dismissed:
            return False
        state = self._state
        return not (state.replication.is_shut_out(peer) or peer in state.hosting.running)

    def addresses(self) -> tuple[AddressStatus, ...]:
        """Return the status of the known addresses."""
        needs = self._neighbours.needs()
        return self._schedule.status(lambda peer: self._may_dial(peer) and needs(peer))

    def choices(self, now: float) -> Choices:
        """Explain links and candidates."""
        return explain(self._state, self._neighbours, self._dismissed, now)

    # Probes

    def on_resumed(self, _event: Resumed, now: float) -> None:
        """Probe every connection, and dial all other peers."""
        self.probes.probe_urgently(now, SILENT_AFTER_SLEEP_S)
        self._hurry(now)

    def on_network_changed(self, event: NetworkChanged, now: float) -> None:
        """Probe every connection, and dial all other peers if there is a network."""
        self._schedule.is_online = event.is_online
        self.probes.probe_urgently(now, SILENT_S)
        if event.is_online:
            self._hurry(now)

    def check_probe(self, connection: ConnectionId, now: float) -> None:
        """Close a connection that did not answer its probe, and redial the peer."""
        session = self._state.sessions[connection]
        ends_at = session.awaited_since(now) + TEST_S_MAX
        if now < ends_at:
            self._state.timers.set("test", ends_at, connection)
        else:
            self.close(session, NO_ANSWER, now)
            self._hurry(now, session.peer)

    # Timeouts

    def check_drain(self, connection: ConnectionId, now: float) -> None:
        """Close a connection whose peer does not read."""
        session = self._state.sessions[connection]
        if session.stuck_since is None:
            return
        # Use the timer's own expression: with different rounding it could fire forever.
        ends_at = session.stuck_since + DRAIN_S_MAX
        if now >= ends_at:
            self.close(session, "peer-does-not-read", now)
        else:
            self._state.timers.set("drain", ends_at, connection)

    def check_idle(self, connection: ConnectionId, now: float) -> None:
        """Close a connection that has been idle for too long."""
        session = self._state.sessions[connection]
        ends_at = session.heard_at(now) + IDLE_S_MAX
        if now >= ends_at:
            self.close(session, "idle", now)
        else:
            self._state.timers.set("idle", ends_at, connection)
