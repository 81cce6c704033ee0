"""The core of a peer: a state machine that takes events and returns effects.

``Node.handle(event, now)`` is the only entry point. It uses no clock, socket or randomness of its
own. All timers share one deadline, which ``WakeAt`` reports. Due timers run at any event, so a lost
``Woke`` is harmless.

``now`` stands still while the shell reads no socket, so that no timeout blames a peer for that
time. ``Stalled`` tells the core how much was left out.

The same code runs on sockets and in the lab's simulations.
"""

from collections.abc import Callable, Collection, Iterable, Mapping
from itertools import filterfalse
from math import inf

from lichen.feed.message import BlobId, FeedId
from lichen.feed.rooms import tunnel_address
from lichen.gossip import events
from lichen.gossip.calls.receipts import Exchange
from lichen.gossip.calls.table import Calls
from lichen.gossip.connections.attendance import Presence, Room, RoomStatus
from lichen.gossip.connections.guard import Guard
from lichen.gossip.connections.ingest_results import IngestResults
from lichen.gossip.connections.lifecycle import Lifecycle
from lichen.gossip.connections.neighbours import Neighbours
from lichen.gossip.connections.pauses import Pauses
from lichen.gossip.effects import Effect, WakeAt
from lichen.gossip.events import ConnectionId, Event
from lichen.gossip.exchange.hosting import Hosting, Interests
from lichen.gossip.exchange.own_feed import OwnFeed
from lichen.gossip.exchange.replication import Changes, FollowGraph
from lichen.gossip.exchange.slots import EbtSession
from lichen.gossip.limits import (
    DRAIN_S_MAX,
    GRAPH_DEBOUNCE_S,
    HISTORY_KEPT_FRIEND_MAX,
    HISTORY_KEPT_STRANGER_MAX,
    OTHER_CALLS_MAX,
    RESTORED_BLOCK_S,
    STALL_S,
)
from lichen.gossip.ports import Blobs, Log, Random
from lichen.gossip.state import CoreState, Parse
from lichen.gossip.status import Choices, NodeStatus

_ANSWER_TIMERS = frozenset({"drain", "ebt", "introduction", "receipt-answer"})
"""The timers that give up on a peer after a fixed time. A pause in reading defers them.

Probes and the idle timeout are not among them, since they count from ``Session.heard_at``.
"""


class Node:
    """One peer's core."""

    __slots__ = (
        "_armed_at",
        "_calls",
        "_guard",
        "_handlers",
        "_lacking",
        "_lifecycle",
        "_neighbours",
        "_pauses",
        "_state",
        "_timer_handlers",
    )

    def __init__(
        self, own: FeedId, log: Log, rng: Random, parse: Parse, blobs: Blobs | None = None
    ) -> None:
        """Without ``blobs`` the node stores none and offers no blob methods."""
        self._state = CoreState(own, log, parse, blobs)
        self._neighbours = neighbours = Neighbours(self._state, rng)
        self._calls = Calls(self._state, neighbours.schedule)
        self._lifecycle = lifecycle = Lifecycle(self._state, self._calls, neighbours)
        self._guard = Guard(self._state, self._calls.newest)
        self._pauses = Pauses(self._state, self._calls.history)
        self._armed_at: float | None = None
        self._lacking: dict[FeedId, int] | None = None
        """The messages that each feed lacks, if they were counted since the last event."""
        results = IngestResults(self._state, lifecycle, self._guard, self._calls)
        self._handlers: dict[type, Callable[..., None]] = {
            events.Started: self._on_started,
            events.Connected: lifecycle.on_connected,
            events.Disconnected: lifecycle.on_disconnected,
            events.FromPeer: self._on_from_peer,
            events.Drained: self._on_drained,
            events.MessagesSent: self._on_messages_sent,
            events.Ingested: results.on_ingested,
            events.IngestFailed: results.on_ingest_failed,
            events.Audited: results.on_audited,
            events.AuditFailed: results.on_audit_failed,
            events.DialFailed: lifecycle.on_dial_failed,
            events.AddressAdded: lifecycle.on_address_added,
            events.AddressForgotten: lifecycle.on_address_forgotten,
            events.PeerDismissed: lifecycle.on_peer_dismissed,
            events.PeerTrusted: results.on_peer_trusted,
            events.PeerSeen: lifecycle.nearby.on_peer_seen,
            events.FellowHeard: lifecycle.nearby.on_fellow_heard,
            events.LocalNetworkLeft: lifecycle.nearby.on_network_left,
            events.HopsChanged: self._on_hops_changed,
            events.MembersChanged: self._on_members_changed,
            events.FellowsChanged: self._on_fellows_changed,
            events.SitesChanged: lifecycle.on_sites_changed,
            events.NewcomersChanged: self._on_newcomers_changed,
            events.PartnersChanged: self._on_partners_changed,
            events.FeedsRemoved: self._on_feeds_removed,
            events.HostingChanged: self._on_hosting_changed,
            events.InterestsChanged: self._on_interests_changed,
            events.DisclosureChanged: self._on_disclosure_changed,
            events.FeedsSought: self._on_feeds_sought,
            events.FeedWithheld: self._on_feed_withheld,
            events.GuardLifted: self._guard.on_lifted,
            events.Resumed: lifecycle.on_resumed,
            events.Stalled: self._on_stalled,
            events.ReadingHeld: self._on_reading_held,
            events.NetworkChanged: lifecycle.on_network_changed,
            events.AddressesOffered: neighbours.on_offered,
            events.ClockRecalled: neighbours.on_clock_recalled,
            events.LinksChanged: neighbours.on_links_changed,
            events.Woke: self._on_woke,
            **self._calls.events,
        }
        self._timer_handlers: dict[str, Callable[[ConnectionId, float], None]] = {
            "graph": lambda _, now: self._update_replication(now),
            "confidants": lambda _, now: self._review_confidants(now),
            "rooms": lambda _, now: self._calls.review_rooms(now),
            "quotas": lambda _, now: self._pauses.review(now),
            "stalls": lambda _, now: self._check_stalls(now),
            "dial": lambda _, now: lifecycle.dial(now),
            "compare": lambda _, now: lifecycle.dial(now),
            "review": lambda _, now: neighbours.review(now),
            "nearby": lifecycle.nearby.check,
            "guard": lambda _, now: self._guard.open(now),
            "blocked": self._close_if_blocked,
            "drain": lifecycle.check_drain,
            "idle": lifecycle.check_idle,
            "parting": lifecycle.check_parting,
            "test": lifecycle.check_probe,
            **lifecycle.probes.timers,
            **self._calls.timers,
        }

    def handle(self, event: Event, now: float) -> list[Effect]:
        """Handle an event; return the effects to perform, in order."""
        state = self._state
        out: list[Effect] = []
        state.out = out
        self._lacking = None
        self._handlers[type(event)](event, now)
        timers = state.timers
        if timers.earliest <= now:
            self._fire_timers(now)
        if state.closing or state.blobs.must_choose or state.blobs.unsaved:
            self._finish_event(now)
        ebt = state.ebt
        if ebt.dirty:
            self._flush(now)
        if ebt.sources.behind:
            timers.set_if_unset("stalls", now + STALL_S)
        if timers.is_changed or self._armed_at is None:
            next_at = timers.next_at()
            if next_at is not None and next_at != self._armed_at:
                out.append(WakeAt(next_at))
            self._armed_at = next_at
        return out

    def _fire_timers(self, now: float) -> None:
        for _ in range(2):  # a timer may make a dial due
            for kind, connection in self._state.timers.take_due(now):
                self._fire_timer(kind, ConnectionId(connection), now)

    def _fire_timer(self, kind: str, connection: ConnectionId, now: float) -> None:
        if connection:
            session = self._state.sessions.get(connection)
            if session is None:
                return
            if kind in _ANSWER_TIMERS and now < session.excused_until(now):
                self._state.timers.set(kind, session.excused_until(now), connection)
                return
        self._timer_handlers[kind](connection, now)

    def _finish_event(self, now: float) -> None:
        """Close the connections marked for it, start downloads and save pushes."""
        state = self._state
        while state.closing:
            connection, reason = state.closing.popitem()
            if connection in state.sessions:
                self._lifecycle.close(state.sessions[connection], reason, now)
        if state.blobs.must_choose:
            self._calls.downloads.start(now)
        if state.blobs.unsaved:
            self._calls.blobs.save_pushes()

    def _flush(self, now: float) -> None:
        """Flush the dirty sessions, and arm their drain timers."""
        state = self._state
        blobs = self._calls.blobs
        dirty = state.ebt.dirty
        sessions = state.sessions
        for connection in list(dirty):
            del dirty[connection]
            session = sessions.get(connection)
            if session is not None:
                before = len(state.out)
                session.flush(state.out, state.ebt, now)
                blobs.flush(session, now)
                if len(state.out) > before:
                    self._lifecycle.probes.sent(session, state.out[before:], now)
                if session.stuck_since is not None:
                    at = session.stuck_since + DRAIN_S_MAX
                    state.timers.set_if_unset("drain", at, connection)

    def may_connect(self, peer: FeedId) -> bool:
        """Return whether to accept an incoming peer: it is not blocked, and a slot is free."""
        return self._lifecycle.may_connect(peer)

    def may_tunnel(self, room: FeedId, peer: FeedId) -> bool:
        """Return whether to accept a peer through a room: it is known, or comes by an alias."""
        calls = self._calls
        return calls.rooms.may_tunnel(room, peer) or calls.introduced.may_tunnel(room, peer)

    def is_room(self, peer: FeedId) -> bool:
        """Return whether a peer is a joined room."""
        return peer in self._state.rooms

    def is_absent(self, room: FeedId, peer: FeedId) -> bool:
        """Return whether a room does not list a peer, and would hang up if asked for a tunnel."""
        return room in self._state.rooms and self._state.rooms[room].is_absent(peer)

    def introducers(self) -> Collection[FeedId]:
        """Return the connected friends who serve us tunnels."""
        return self._state.introducers.keys()

    def introduced_addresses(self) -> tuple[str, ...]:
        """Return the tunnel addresses at which introducers let friends reach this peer now."""
        own = self._state.own
        rooms = self._state.introducers.items()
        return tuple(
            tunnel_address(peer, own) for peer, room in rooms if room.presence is Presence.PRESENT
        )

    def room(self, room: FeedId) -> RoomStatus:
        """Return a room's status. It is not in ``snapshot``, because its list may be long."""
        return (self._state.rooms.get(room) or Room()).status()

    def limit_connections(self, connections_max: int) -> None:
        """Set the connection limit of a pub, which also dials all its saved addresses."""
        self._neighbours.is_server = True
        self._lifecycle.connections_max = connections_max

    def withhold_drafts(self, is_draft: Callable[[BlobId], bool]) -> None:
        """Set the test for blobs of unpublished messages, which no peer of the same host gets."""
        self._state.blobs.disclosure.is_draft = is_draft

    def refuse_blobs(self, is_refused: Callable[[BlobId], bool]) -> None:
        """Set the test for blobs that are not fetched, whichever peer wants or pushes them."""
        self._state.blobs.is_refused = is_refused

    @property
    def hosting(self) -> Hosting:
        """The peers of the same host, which must not be modified."""
        return self._state.hosting

    def interests(self) -> Interests:
        """Return what the host of this peer is to fetch for it."""
        return self._state.replication.interests(self._pauses.feeds)

    def is_reached(self, peer: FeedId) -> bool:
        """Return whether a peer is connected and not being probed. ``Reached`` ends a probe."""
        if peer in self._state.hosting.running:
            return True
        session = self._lifecycle.session_with(peer)
        return session is not None and not session.test_call

    def calls_max(self, peer: FeedId) -> int:
        """Return how many calls a peer may have open at once on its connection."""
        is_friend = self._state.replication.is_wanted(peer)
        streams_max = HISTORY_KEPT_FRIEND_MAX if is_friend else HISTORY_KEPT_STRANGER_MAX
        return streams_max + OTHER_CALLS_MAX

    def blobs_moved_at(self, blobs: Iterable[BlobId]) -> float:
        """Return when the transfer of any of these blobs last made progress, or ``-inf``."""
        return max(map(self._state.blobs.progress_at, blobs), default=-inf)

    def is_member(self, feed: FeedId) -> bool:
        """Return whether a feed is replicated as a member of a private group."""
        return self._state.replication.is_member(feed)

    def is_fellow(self, feed: FeedId) -> bool:
        """Return whether somebody is in an own circle, or a partner. Safe from any thread."""
        return feed in self._state.replication.fellows

    def blocks_publicly(self, source: FeedId, target: FeedId) -> bool:
        """Return whether one feed is known to block another in public. Safe from any thread."""
        return self._state.replication.blocks_publicly(source, target)

    def is_shut_out(self, peer: FeedId) -> bool:
        """Return whether the owner's block refuses a peer's connections. Safe from any thread."""
        return self._state.replication.is_shut_out(peer)

    def is_stopped_by_block(self, feed: FeedId) -> bool:
        """Return whether the owner's block keeps a feed from being fetched. Thread-safe."""
        return self._state.replication.is_stopped_by_block(feed)

    def removed_feeds(self) -> frozenset[FeedId]:
        """Return the feeds of the last ``FeedsRemoved``."""
        return self._state.replication.removed

    def last_despite_block(self, feed: FeedId, peer: FeedId) -> int:
        """Return the last sequence that a peer gets of a feed whose author blocks it, or 0."""
        return self._state.replication.last_despite_block(feed, peer)

    def is_paused(self, feed: FeedId) -> bool:
        """Return whether a quota or limit stops a feed. Safe from any thread."""
        return feed in self._pauses.feeds

    def unheard(
        self, feeds: Iterable[FeedId], since_s: float, now_s: float, stale: Collection[FeedId] = ()
    ) -> list[FeedId]:
        """Return the feeds that were not compared with a carrier since a Unix time.

        For the ``stale`` ones, this peer's host is no carrier.
        """
        return self._calls.comparisons.unheard(feeds, since_s, now_s, stale)

    def shown_by(self, peer: FeedId, feed: FeedId, since_s: float, now_s: float) -> int | None:
        """Return how much of a feed one peer had at or after a Unix time; None if it is unknown."""
        return self._calls.comparisons.shown_by(peer, feed, since_s, now_s)

    def witnesses(self, feed: FeedId, now_s: float) -> set[FeedId]:
        """Return the other computers that have some of the own or a member's feed, and no more."""
        return self._calls.witnesses.of(feed, now_s)

    def clock_readings(self) -> dict[FeedId, float]:
        """Return the Unix time that each peer last told, also if it has disconnected since."""
        return dict(self._calls.pings.readings)

    @property
    def is_guarded(self) -> bool:
        """Whether publishing has to wait."""
        return self._state.own_feed.is_guarded

    @property
    def own_feed(self) -> OwnFeed:
        """The state of the publishing guard, which must not be modified."""
        return self._state.own_feed

    @property
    def graph(self) -> FollowGraph:
        """The follows and blocks in the log."""
        return self._state.replication.graph

    def wanted(self) -> list[FeedId]:
        """Return the feeds that are replicated for the owner, nearest first."""
        state = self._state
        feeds = list(state.replication.wanted)
        return list(filterfalse(state.is_only_carried, feeds)) if state.hosting.carried else feeds

    def exchanges(self) -> list[Exchange]:
        """Return the progress of replication with each connected peer."""
        return self._calls.receipts.exchanges()

    def ebt_sessions(self) -> list[EbtSession]:
        """Return the EBT sessions, which must not be modified."""
        return list(self._state.ebt.sessions.values())

    def blob_wants(self) -> dict[BlobId, int]:
        """Return the wanted and pushed blobs, with negative hops as they are announced."""
        blobs = self._state.blobs
        wants = {blob: -want.hops for blob, want in blobs.wants.items()}
        return wants | dict.fromkeys(blobs.pushes, -1)

    def introductions(self) -> Mapping[FeedId, Mapping[str, str]]:
        """Return the ``name`` and ``image`` of introduced strangers. Safe from any thread."""
        return self._calls.introductions.known

    def hops(self) -> Mapping[FeedId, float]:
        """Return the distance of each known feed; negative if it is blocked or unfollowed."""
        return self._state.replication.hops

    def choices(self, now: float) -> Choices:
        """Explain links and candidates. It is not in ``snapshot``, because it counts feeds."""
        return self._lifecycle.choices(now)

    def lacking(self) -> Mapping[FeedId, int]:
        """Return how many more messages of each wanted feed a connected peer claims."""
        sources = self._state.ebt.sources
        if self._lacking is None:  # thousands in a first sync, and a page asks several times
            counts = ((feed, sources.lacking(feed)) for feed in sources.behind)
            self._lacking = {feed: count for feed, count in counts if count}
        return self._lacking

    def claimed_length(self, feed: FeedId) -> int:
        """Return the greatest length that a connected peer claims for a wanted feed."""
        return self._state.ebt.sources.claimed_length(feed)

    def snapshot(self) -> NodeStatus:
        """Return the status of the node."""
        state = self._state
        sources = self._state.ebt.sources
        lacking = self.lacking().values()
        return NodeStatus(
            peers=tuple(
                session.status() for session in state.sessions.values() if not session.is_to_member
            ),
            staged=self._lifecycle.nearby.staged(),
            addresses=self._lifecycle.addresses(),
            hops_max=state.replication.hops_max,
            feeds_wanted=len(state.replication.wanted),
            feeds_behind=len(lacking),
            messages_behind=sum(lacking),
            feeds_forked=len(sources.frozen.keys() - self._pauses.feeds),
            is_guarded=state.own_feed.is_guarded,
            asked_peers=tuple(state.own_feed.asked),
            close_reasons=dict(state.close_reasons),
            distrusted=tuple(state.distrusted),
            blobs_wanted=len(state.blobs.wants),
            blobs_fetching=len(state.blobs.downloads),
            blob_faults=state.blobs.lie_count,
        )

    # Start, settings, time

    def _on_started(self, event: events.Started, now: float) -> None:
        state = self._state
        state.clock_ms = event.clock_ms
        state.replication.set_hops_max(event.hops_max)
        for contact in event.contacts:
            state.replication.add(contact)
        state.replication.set_members(event.members)
        state.replication.update()
        for feed in event.forked:
            state.ebt.freeze(feed)
        state.blobs.pushes = {blob: dict.fromkeys(peers) for blob, peers in event.pushes}
        state.blobs.limit = event.blob_limit
        state.distrusted = dict.fromkeys(event.distrusted)
        state.own_feed.start(event.is_guarded, event.asked_peers, now)
        if event.is_guarded:
            state.own_feed.unasked = dict.fromkeys(event.unasked)
            state.own_feed.recall(event.own_claims, state.log.received(state.own), now)
        state.sync_guard()
        self._lifecycle.start(event.addresses, now)

    def _on_hops_changed(self, event: events.HopsChanged, now: float) -> None:
        self._state.replication.set_hops_max(event.hops_max)
        self._update_replication(now)

    def _on_members_changed(self, event: events.MembersChanged, now: float) -> None:
        self._state.replication.set_members(event.feeds)
        self._update_replication(now)

    def _on_fellows_changed(self, event: events.FellowsChanged, now: float) -> None:
        state = self._state
        before = [*state.replication.minute_takers()]
        self._lifecycle.confidants.serving_hosts = event.serving_hosts
        state.replication.set_circles(event.fellows, event.needed, event.minutes, event.hosts)
        self._update_replication(now)
        self._announce([*before, *state.replication.minute_takers()])
        state.ebt.note_omitted(event.fellows, now)
        self._calls.uptimes.set_hosts(event.hosts.values(), now)
        self._calls.uptimes.tell_all(now)

    def _announce(self, feeds: Iterable[FeedId]) -> None:
        """Offer feeds again, because a peer may get more of them than before."""
        state = self._state
        for feed in dict.fromkeys(feeds):
            if feed != state.own and (last := state.log.audited(feed)):
                state.announce(feed, last)

    def _on_newcomers_changed(self, event: events.NewcomersChanged, now: float) -> None:
        self._lifecycle.confidants.newcomers = event.feeds
        self._review_confidants(now)

    def _on_partners_changed(self, event: events.PartnersChanged, now: float) -> None:
        self._state.replication.set_partners(event.holder, event.feeds)
        self._state.ebt.note_omitted(event.feeds, now)
        self._lifecycle.review_partings(now)
        self._calls.rooms.follows_changed(now)
        self._state.report_interests()

    def _on_feeds_removed(self, event: events.FeedsRemoved, now: float) -> None:
        self._state.replication.set_removed(event.feeds)
        for feed in event.feeds.difference(self._pauses.feeds):
            # The proof of a fork is deleted with the feed. If it stays, the store reports it again.
            self._state.ebt.sources.frozen.pop(feed, None)
        self._update_replication(now)

    def _on_hosting_changed(self, event: events.HostingChanged, now: float) -> None:
        state = self._state
        if state.hosting.running - event.running:
            self._lifecycle.arm_dial(now)
        state.hosting.host = None if event.host == state.own else event.host
        state.hosting.running = event.running
        state.own_feed.set_same_host(event.peers)
        state.sync_guard()

    def _on_interests_changed(self, event: events.InterestsChanged, now: float) -> None:
        state = self._state
        state.replication.set_hosted(event.members)
        quotas = dict.fromkeys(state.hosting.carried, inf)
        self._on_feeds_sought(events.FeedsSought("hosted members", quotas, inf, (), True), now)
        state.timers.set_if_unset("graph", now + GRAPH_DEBOUNCE_S)  # for changed contacts
        state.ebt.note_omitted(state.hosting.contacts, now)
        state.blobs.repeat_relayed()
        self._calls.member_receipts.expect(now)
        self._calls.uptimes.tell_all(now)

    def _on_disclosure_changed(self, event: events.DisclosureChanged, now: float) -> None:
        if event.tells_all is not None:
            self._lifecycle.confidants.includes_all = event.tells_all
        if event.offers_all is not None:
            self._state.blobs.disclosure.offers_all = event.offers_all
        self._review_confidants(now)

    def _on_feeds_sought(self, event: events.FeedsSought, now: float) -> None:
        state = self._state
        state.quotas.grant(event, sum(session.pending_bytes for session in state.sessions.values()))
        if state.replication.set_extra(state.quotas.feeds()):
            self._update_replication(now)
        else:
            self._pauses.review(now)

    def _on_feed_withheld(self, event: events.FeedWithheld, now: float) -> None:
        self._state.replication.withhold(event.feed, event.peer, event.is_withheld)
        self._update_replication(now)

    def _on_woke(self, _event: events.Woke, _now: float) -> None:
        self._armed_at = None

    def _on_stalled(self, event: events.Stalled, _now: float) -> None:
        self._state.stalled_s = event.total_s

    def _update_replication(self, now: float) -> None:
        state = self._state
        state.timers.cancel("graph")
        changes = state.replication.update()
        judged = self._judge_peers()  # first: no step below may name a hidden feed
        self._pauses.review(now)
        for feed in changes.removed:
            state.ebt.unfollow(feed)
        for author, peer in changes.refused:
            self._refuse(author, peer, now)
        for feed in changes.added:
            state.ebt.follow(feed, now)
        for author, peer in changes.allowed:
            state.ebt.allow(author, peer, now)
            if author == state.own:
                self._lifecycle.dial(now)
        self._act_on(judged, now)
        takers = state.replication.minute_takers()
        self._announce(author for author, _ in changes.allowed if author in takers)
        self._calls.rooms.follows_changed(now)
        self._calls.introduced.follows_changed(now)
        self._neighbours.review_soon(now)
        state.report_interests()
        if changes.added or changes.removed:
            self._calls.history.update(changes, now)
        self._calls.review_rooms(now)

    def _review_confidants(self, now: float) -> None:
        self._act_on(self._judge_peers(), now)

    def _judge_peers(self) -> dict[FeedId, Changes]:
        judge = self._lifecycle.confidants.judge
        return {session.peer: judge(session.peer) for session in self._state.sessions.values()}

    def _act_on(self, judged: Mapping[FeedId, Changes], now: float) -> None:
        """Apply changes in what is withheld from each connected peer."""
        state = self._state
        self._lifecycle.review_partings(now)
        for peer, changes in judged.items():
            session = self._lifecycle.session_with(peer)
            if session is None:
                continue
            for feed, _ in changes.refused:
                self._refuse(feed, peer, now)
            for feed, _ in changes.allowed:
                state.ebt.allow(feed, peer, now)
                self._calls.history.allow(session, feed, now)
            state.blobs.review(session.connection, is_helped=state.fetches_for(peer))

    def _refuse(self, author: FeedId, peer: FeedId, now: float) -> None:
        """Apply a block: stop serving a feed to a peer, or disconnect it if the block is ours."""
        state = self._state
        if author == state.own:
            self._lifecycle.nearby.unstage(peer)
        session = self._lifecycle.session_with(peer)
        if session is None:
            return
        if session.is_in_process and (session.is_client or author == state.own):
            return
        if author != state.own:
            state.ebt.refuse(author, peer, now)
            self._calls.history.leave(session, author)
        elif state.may_be_fellow(peer):
            state.timers.set_if_unset("blocked", now + RESTORED_BLOCK_S, session.connection)
        else:
            self._lifecycle.close(session, "blocked", now)

    def _close_if_blocked(self, connection: ConnectionId, now: float) -> None:
        session = self._state.sessions[connection]
        if self._state.replication.is_shut_out(session.peer):
            self._lifecycle.close(session, "blocked", now)

    def _check_stalls(self, now: float) -> None:
        busy = {
            session.connection
            for session in self._state.sessions.values()
            if session.pending or now < session.read_since(now) + STALL_S
        }
        self._state.ebt.sources.check_stalls(now, busy)
        self._guard.check_liars()

    # Traffic of peers

    def _on_from_peer(self, event: events.FromPeer, now: float) -> None:
        session = self._state.sessions.get(event.connection)
        if session is not None:
            self._calls.receive(session, event.event, now)
            if self._state.own_feed.is_guarded:
                self._state.sync_guard()

    def _on_reading_held(self, event: events.ReadingHeld, now: float) -> None:
        session = self._state.sessions.get(event.connection)
        if session is not None:
            session.set_held(now, is_held=event.is_held)

    def _on_drained(self, event: events.Drained, now: float) -> None:
        session = self._state.sessions.get(event.connection)
        if session is not None:
            session.awaits_drain = False
            session.tested_at = now
            session.report_drained(event.queued_bytes, now)
            self._state.mark_dirty(session)

    def _on_messages_sent(self, event: events.MessagesSent, now: float) -> None:
        state = self._state
        session = state.sessions.get(event.connection)
        if session is not None:
            session.confirm(state.out, event, state.ebt, now)
            if event.feed == state.own:
                self._calls.receipts.expect(event.connection, now)
            elif event.feed in state.hosting.members:
                self._calls.member_receipts.connected(session, now)
            state.mark_dirty(session)
