"""One-shot sync: replicates with all reachable peers, and reports who has the own feed.

The *core* dials and replicates as usual; ``SyncRun`` polls it for the method ``lichen.sync``. An
``Exchange`` is the core's account of one connection. The *goal* is that enough peers (*replicas*),
and all that the request names, confirm the owner's newest message.

The protocol has no end, so a sync counts as finished after three steps:

1. Nothing is in progress, and nothing has changed since the last poll.
2. Every peer has then answered one more request, for a *receipt*: how much it has of the own feed.
   The answer proves that the peer has read everything sent before, however slow the link is.
3. A quiet period has followed, and the apps have nothing more to do.

Any new activity leads back to the first step.

While the *guard* is up, as after a restore, the peer waits for its own feed to come back from
others, and neither publishes nor sends own messages. The *listening clock* stands still while the
event loop is stalled, so that no peer is blamed for time in which this one did not read.
"""

import asyncio
from collections.abc import AsyncGenerator
from contextlib import suppress
from functools import partial
from typing import Literal

from lichen.api.requests.health import Pause, PublishingState
from lichen.features.offline.api import PeerReport, PeerState, Sync, SyncReport
from lichen.features.recovery.shares import answer_drills
from lichen.feed.message import FeedId
from lichen.feed.refs import is_feed_id
from lichen.gossip import events
from lichen.gossip.calls.receipts import Exchange
from lichen.gossip.limits import GUARD_PEERS_MIN, GUARD_QUIET_S
from lichen.gossip.status import NodeStatus
from lichen.node.errors import ApiError
from lichen.node.net.connect import parse_peer_address, refuse_blocked
from lichen.node.net.listening import listening_time
from lichen.node.runtime import limits
from lichen.node.runtime.automatic import automatic
from lichen.node.runtime.service import Service
from lichen.node.signing.status import publishing_of
from lichen.store.errors import OwnFeedForked
from lichen.words import N_

POLL_S = 0.1
"""How often the core is polled."""
QUIET_S = 1.0
"""The quiet period, for follow-up work: feeds of new contacts, dials to the people in a room."""
STRAGGLERS_S_MAX = 5.0
"""How long more peers may take to store the own feed, once enough have it."""


class SyncRun:
    """One sync of a peer that is online."""

    def __init__(self, service: Service, goal: Sync) -> None:
        """Record the initial state. Raises ApiError for an invalid peer in the goal."""
        self._service = service
        self._goal = goal
        self._loop = asyncio.get_running_loop()
        self._ends_at = self._loop.time() + goal.timeout
        """The user's time limit, in real time. Waits for peers use the listening clock."""
        self._began = listening_time()
        self._quiet_since = self._began
        self._sequence = service.store.log.received(service.keyring.id)
        """The own message that peers are to confirm."""
        self._others_before = self._count_others()
        self._named = dict(map(self._parse_peer, goal.peers))
        """The peers that the request names, each with the address given, or "" for none."""
        self._exchanges_before = {
            exchange.connection: exchange for exchange in service.shell.core.exchanges()
        }
        """The connections that were open already. Their earlier messages are not reported."""
        self._seen: dict[FeedId, dict[events.ConnectionId, Exchange]] = {}
        """The last state of each connection during this sync, closed ones included."""
        self._exchanges: list[Exchange] = []
        """The connections that were open at the last poll."""
        self._reasons: dict[FeedId, str] = {}
        """For each peer that was dialled, the reason to report if it is not reached."""
        self._failed_addresses: set[str] = set()
        self._dialling: set[FeedId] = set()
        """The peers with a dial that is still waited for."""
        self._behind = 0
        self._broken_off: set[FeedId] = set()
        """Peers that left in the middle of the exchange. The sync waits for them to return."""
        self._activity: object = None
        """The counters at the last poll. A difference shows that something has happened."""
        self._app_answers: list[object] = []
        self._has_asked_receipts = False
        """Receipts have been requested since the last activity."""
        self._is_guard_due = False
        """Enough peers have the own feed for the guard to lift after its own quiet period."""
        self._unanswered: set[events.ConnectionId] = set()
        """The connections that have not answered the request for a receipt."""

    def _parse_peer(self, text: str) -> tuple[FeedId, str]:
        """Return the id and the address in a text; the address is "" if the text is just an id."""
        address, peer = ("", text) if is_feed_id(text) else parse_peer_address(text)
        if peer == self._service.keyring.id:
            raise ApiError("usage", N_("That is your own address."))
        refuse_blocked(self._service.context, peer)
        return peer, address

    def _count_others(self) -> int:
        """Return how many messages of other authors are stored."""
        log = self._service.store.log
        return log.count() - log.received(self._service.keyring.id)

    async def run(self) -> AsyncGenerator[SyncReport]:
        """Yield a report whenever the progress changes, and a final one."""
        # The core otherwise dials only as many peers as it needs.
        self._service.shell.deliver(events.LinksChanged(dials_all=True))
        try:
            self._dial()
            await self._apps_want_more()
            previous = None
            while True:
                self._poll()
                is_over = self._is_over() and not await self._apps_want_more()
                if is_over or self._loop.time() >= self._ends_at:
                    yield self._report(is_done=True, is_timed_out=not is_over)
                    return
                if (report := self._report()) != previous:
                    previous = report
                    yield report
                await asyncio.sleep(POLL_S)
        finally:
            self._service.shell.deliver(events.LinksChanged(dials_all=False))

    async def _apps_want_more(self) -> bool:
        """Let circles, features and apps take their due steps; return whether the sync must go on.

        An ``on_sync`` returns a value that changes while it makes progress, so the answers are
        compared with those of the last call. What the apps publish becomes part of the goal.
        """
        service = self._service
        earlier_answers, self._app_answers = self._app_answers, []
        own_count = partial(service.store.log.received, service.keyring.id)
        count_before = own_count()
        is_settled = False
        # ``automatic``: what is published here is the peer's own work, not that of the caller.
        with suppress(TimeoutError), automatic():
            async with asyncio.timeout_at(self._ends_at):
                is_settled = await service.circle_feeds.settle()
                # Duties, such as closing a poll, wait while the peer catches up on a backlog.
                is_settled &= not service.context.catch_up.check()
                self._app_answers.append(service.circle_feeds.needs)
                for part in [*service.parts.values()]:
                    self._app_answers.append(await part.on_sync())
                for app in service.apps:
                    if app.on_sync is not None:
                        self._app_answers.append(await app.on_sync(service.peer_for(app.name)))
                # A drill tests that this peer still has its share of a friend's key. Somebody who
                # never leaves a peer running would otherwise seem to have lost it.
                await answer_drills(service.context, service.peer_for(""))
        # Under the guard, the own feed grows because it comes back, not by publishing.
        has_published = own_count() > count_before and not service.shell.is_guarded
        if has_published:
            self._sequence = own_count()
        wants_more = has_published or not is_settled or self._app_answers != earlier_answers
        if wants_more:
            self._activity = None
            self._has_asked_receipts = False
        return wants_more

    def _dial(self) -> None:
        """Test the open connections, and dial all addresses without waiting for their back-off."""
        shell = self._service.shell
        status = shell.core.snapshot()
        is_backing_off = any((entry.next_at or 0) > listening_time() for entry in status.addresses)
        # The event for the end of sleep does both. It also restarts dials that are under way.
        if status.peers or is_backing_off:
            shell.deliver(events.Resumed())
        known = shell.core.snapshot().addresses
        to_dial = [
            events.Address(address, peer) for peer, address in self._named.items() if address
        ]
        # A peer that is named by its id is dialled at its known addresses.
        to_dial += [
            events.Address(entry.address, entry.peer, entry.autoconnect, entry.source)
            for entry in known
            if self._named.get(entry.peer) == ""
        ]
        under_way = {entry.address for entry in known if entry.is_dialling}
        for address in to_dial:
            if address.address not in under_way:
                shell.deliver(events.AddressAdded(address))

    def _poll(self) -> None:
        """Read the core's state, and move through the steps that end a sync."""
        shell = self._service.shell
        status = shell.core.snapshot()
        # Whoever was busy at the last poll counts as broken off, unless found below to be still
        # connected.
        self._broken_off |= {
            exchange.peer
            for exchange in self._awaited()
            if exchange.keeps_feeds and exchange.is_busy
        }
        if status.is_guarded:  # the own feed is coming back
            self._sequence = self._service.store.log.received(self._service.keyring.id)
        self._is_guard_due = len(shell.core.own_feed.counted_holders) >= GUARD_PEERS_MIN
        self._exchanges = shell.core.exchanges()
        self._behind = status.messages_behind
        for exchange in self._exchanges:
            self._seen.setdefault(exchange.peer, {})[exchange.connection] = exchange
            self._broken_off.discard(exchange.peer)
        self._poll_dials(status)
        awaited = self._awaited()
        counters = [
            (exchange.connection, exchange.has_begun, exchange.received, exchange.sent)
            for exchange in awaited
        ]
        activity = (counters, status.feeds_wanted, self._service.store.blobs.count)
        # Messages are passed on only once the audit has verified their signatures.
        is_auditing = self._service.store.log.unaudited_count() > 0
        is_busy = is_auditing or any(exchange.is_busy for exchange in awaited)
        if is_busy or activity != self._activity:
            self._activity = activity
            self._has_asked_receipts = False
        elif not self._has_asked_receipts:
            self._has_asked_receipts = True
            shell.deliver(events.ReceiptsWanted(is_urgent=True))
            self._unanswered = {exchange.connection for exchange in awaited}
        else:
            self._unanswered &= {exchange.connection for exchange in awaited if exchange.is_asked}
        have_all_begun = all(exchange.has_begun for exchange in awaited)
        if not self._has_asked_receipts or self._unanswered or not have_all_begun:
            self._quiet_since = listening_time()

    def _poll_dials(self, status: NodeStatus) -> None:
        """Record the pending dials. An address that has failed once is not waited for."""
        self._dialling = set()
        for entry in status.addresses:
            # The core does not intend to dial this address.
            if not entry.is_dialling and entry.next_at is None:
                continue
            if entry.last_error is not None and (entry.next_at or 0) > listening_time():
                self._failed_addresses.add(entry.address)
                self._reasons[entry.peer] = entry.last_error
            elif entry.address not in self._failed_addresses:
                self._dialling.add(entry.peer)
                self._reasons.setdefault(entry.peer, "no-answer")
        # ``staged`` are peers that were seen on the local network and are not connected. Dial the
        # named ones once.
        for nearby in status.staged:
            if nearby.peer in self._named and nearby.peer not in self._reasons:
                self._reasons[nearby.peer] = "no-answer"
                self._dialling.add(nearby.peer)
                address = events.Address(nearby.address, nearby.peer, autoconnect=False)
                self._service.shell.deliver(events.AddressAdded(address))

    def _awaited(self) -> list[Exchange]:
        """Return the exchanges to wait for: only those with named peers, once the goal is met."""
        if self._named and self._is_goal_met():
            return [exchange for exchange in self._exchanges if exchange.peer in self._named]
        return self._exchanges

    def _is_over(self) -> bool:
        """Return whether waiting longer would bring nothing, whether or not the goal is met."""
        quiet_s = listening_time() - self._quiet_since
        # The guard lifts only while a peer runs, so one that runs just for this sync must wait.
        quiet_s_min = QUIET_S + GUARD_QUIET_S if self._is_guard_due else QUIET_S
        if quiet_s < quiet_s_min or self._broken_off:
            return False
        is_met = self._is_goal_met()
        if is_met and self._named:
            return True
        has_own_to_send = self._service.shell.sendable(self._service.keyring.id) > 0
        is_storing = has_own_to_send and any(
            self._state_of(exchange.peer) == "behind" for exchange in self._exchanges
        )
        awaits_storing = is_storing and (not is_met or quiet_s < STRAGGLERS_S_MAX)
        if self._dialling or awaits_storing:
            return False
        # Peers on the local network become known only with their next announcement.
        has_waited_for_lan = listening_time() - self._began > limits.LAN_ANNOUNCE_S + QUIET_S
        return has_waited_for_lan or not self._service.lan.is_open

    def _state_of(self, peer: FeedId) -> PeerState:
        """Return how a peer stands towards the own feed, by all its connections in this sync."""
        seen = self._seen.get(peer, {}).values()
        if not any(exchange.keeps_feeds for exchange in seen):
            is_connected = any(
                exchange.peer == peer and exchange.has_begun for exchange in self._exchanges
            )
            return "no-feeds" if is_connected else "unreachable"
        if any(exchange.is_other_branch for exchange in seen):
            return "other-branch"
        if any(exchange.confirmed >= self._sequence for exchange in seen):
            return "has-all"
        return "behind" if any(exchange.wants_own for exchange in seen) else "not-replicating"

    def _holders(self) -> set[FeedId]:
        """Return the peers that have confirmed the newest own message during this sync."""
        return {peer for peer in self._seen if self._state_of(peer) == "has-all"}

    def _is_goal_met(self) -> bool:
        holders = self._holders()
        return len(holders) >= self._goal.replicas and holders.issuperset(self._named)

    def _report(self, *, is_done: bool = False, is_timed_out: bool = False) -> SyncReport:
        peers = [self._peer_report(peer) for peer in {**self._named, **self._seen, **self._reasons}]
        is_reached = any(report.state not in {"unreachable", "no-feeds"} for report in peers)
        is_moving = not self._has_asked_receipts or any(
            exchange.keeps_feeds and exchange.connection in self._unanswered
            for exchange in self._exchanges
        )
        is_caught_up = is_reached and not (self._broken_off or is_moving)
        pause = self._service.store.pause
        holders = self._holders()
        is_complete = is_caught_up and self._is_goal_met() and not isinstance(pause, OwnFeedForked)
        outcome: Literal["done", "partly-done", "unreachable"]
        if is_complete:
            outcome = "done"
        elif is_reached:
            outcome = "partly-done"
        else:
            outcome = "unreachable"
        return SyncReport(
            outcome=outcome,
            sequence=self._sequence,
            replicas=len(holders),
            replicas_wanted=self._goal.replicas,
            lacking=[peer for peer in self._named if peer not in holders],
            received=max(0, self._count_others() - self._others_before),
            behind=self._behind,
            is_caught_up=is_caught_up,
            is_timed_out=is_timed_out,
            is_guarded=self._service.shell.is_guarded,
            publishing=PublishingState.of(publishing_of(self._service.context))
            if is_done
            else None,
            peers=peers,
            done=is_done,
            paused=Pause.of(pause),
            limited_feeds=self._service.feed_limit.feeds(),
        )

    def _peer_report(self, peer: FeedId) -> PeerReport:
        seen = self._seen.get(peer, {})
        state = self._state_of(peer)
        before = [
            self._exchanges_before[connection]
            for connection in seen
            if connection in self._exchanges_before
        ]
        received = sum(exchange.received for exchange in seen.values())
        received_before = sum(exchange.received for exchange in before)
        sent = sum(exchange.sent for exchange in seen.values())
        sent_before = sum(exchange.sent for exchange in before)
        reason = self._reasons.get(peer, "no-answer" if seen else "no-address")
        return PeerReport(
            id=peer,
            state=state,
            sequence=self._service.shell.copies.held_by(peer),
            received=received - received_before,
            sent=sent - sent_before,
            reason=reason if state == "unreachable" else None,
        )
