"""One-shot sync: replicates with all reachable peers, and reports who has the own feed.

The core dials and replicates as usual; this module observes it. The protocol has no end, so a sync
counts as finished when nothing is in progress, every peer has then answered one more request, and a
quiet period has followed. The answer proves that the peer has read everything sent before, however
slow the link is.
"""

import asyncio
from collections.abc import AsyncGenerator
from contextlib import suppress
from functools import partial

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
        self._began = self._quiet_since = listening_time()
        self._sequence = service.store.log.received(service.keyring.id)
        self._others_before = self._count_others()
        self._named = dict(map(self._parse_peer, goal.peers))
        self._before = {each.connection: each for each in service.shell.core.exchanges()}
        self._seen: dict[FeedId, dict[events.ConnectionId, Exchange]] = {}
        self._open: list[Exchange] = []
        self._reasons: dict[FeedId, str] = {}
        self._failed: set[str] = set()
        self._dialled: set[FeedId] = set()
        self._behind = 0
        self._broken_off: set[FeedId] = set()
        """Peers that left in the middle of the exchange."""
        self._activity: object = None
        self._app_answers: list[object] = []
        self._has_asked = self._is_guard_due = False
        self._unanswered: set[events.ConnectionId] = set()

    def _parse_peer(self, text: str) -> tuple[FeedId, str]:
        address, peer = ("", text) if is_feed_id(text) else parse_peer_address(text)
        if peer == self._service.keyring.id:
            raise ApiError("usage", N_("That is your own address."))
        refuse_blocked(self._service.context, peer)
        return peer, address

    def _count_others(self) -> int:
        log = self._service.store.log
        return log.count() - log.received(self._service.keyring.id)

    async def run(self) -> AsyncGenerator[SyncReport]:
        """Yield a report whenever the progress changes, and a final one."""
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
        """Read the circles and call every ``on_sync``; return whether anything has changed.

        What the apps publish becomes part of the goal.
        """
        service = self._service
        before, self._app_answers = self._app_answers, []
        own_count = partial(service.store.log.received, service.keyring.id)
        count_before = own_count()
        is_settled = False
        with suppress(TimeoutError), automatic():
            async with asyncio.timeout_at(self._ends_at):
                is_settled = await service.circle_feeds.settle()
                is_settled &= not service.context.catch_up.check()  # duties wait for that
                self._app_answers.append(service.circle_feeds.needs)
                for part in [*service.parts.values()]:
                    self._app_answers.append(await part.on_sync())
                for app in service.apps:
                    if app.on_sync is not None:
                        self._app_answers.append(await app.on_sync(service.peer_for(app.name)))
                await answer_drills(service.context, service.peer_for(""))
        has_published = own_count() > count_before and not service.shell.is_guarded
        if has_published:
            self._sequence = own_count()
        wants_more = has_published or not is_settled or self._app_answers != before
        if wants_more:
            self._activity = None
            self._has_asked = False
        return wants_more

    def _dial(self) -> None:
        """Test the open connections, and dial all addresses without waiting for their back-off."""
        shell = self._service.shell
        status = shell.core.snapshot()
        if status.peers or any((each.next_at or 0) > listening_time() for each in status.addresses):
            shell.deliver(events.Resumed())
        known = shell.core.snapshot().addresses
        asked = [events.Address(address, peer) for peer, address in self._named.items() if address]
        asked += [
            events.Address(each.address, each.peer, each.autoconnect, each.source)
            for each in known
            if self._named.get(each.peer) == ""
        ]
        under_way = {each.address for each in known if each.is_dialling}
        for address in asked:
            if address.address not in under_way:
                shell.deliver(events.AddressAdded(address))

    def _poll(self) -> None:
        shell = self._service.shell
        status = shell.core.snapshot()
        self._broken_off |= {
            each.peer for each in self._awaited() if each.keeps_feeds and each.is_busy
        }
        if status.is_guarded:  # the own feed is coming back
            self._sequence = self._service.store.log.received(self._service.keyring.id)
        self._is_guard_due = len(shell.core.own_feed.counted_holders) >= GUARD_PEERS_MIN
        self._open = shell.core.exchanges()
        self._behind = status.messages_behind
        for each in self._open:
            self._seen.setdefault(each.peer, {})[each.connection] = each
            self._broken_off.discard(each.peer)
        self._poll_dials(status)
        awaited = self._awaited()
        moved = [(each.connection, each.has_begun, each.received, each.sent) for each in awaited]
        activity = (moved, status.feeds_wanted, self._service.store.blobs.count)
        is_busy = self._service.store.log.unaudited_count() or any(each.is_busy for each in awaited)
        if is_busy or activity != self._activity:
            self._activity = activity
            self._has_asked = False
        elif not self._has_asked:
            self._has_asked = True
            shell.deliver(events.ReceiptsWanted(is_urgent=True))
            self._unanswered = {each.connection for each in awaited}
        else:
            self._unanswered &= {each.connection for each in awaited if each.is_asked}
        if not self._has_asked or self._unanswered or not all(each.has_begun for each in awaited):
            self._quiet_since = listening_time()

    def _poll_dials(self, status: NodeStatus) -> None:
        """Record the pending dials. An address that has failed once is not waited for."""
        self._dialled = set()
        for each in status.addresses:
            if not each.is_dialling and each.next_at is None:
                continue
            if each.last_error is not None and (each.next_at or 0) > listening_time():
                self._failed.add(each.address)
                self._reasons[each.peer] = each.last_error
            elif each.address not in self._failed:
                self._dialled.add(each.peer)
                self._reasons.setdefault(each.peer, "no-answer")
        for nearby in status.staged:
            if nearby.peer in self._named and nearby.peer not in self._reasons:
                self._reasons[nearby.peer] = "no-answer"
                self._dialled.add(nearby.peer)
                address = events.Address(nearby.address, nearby.peer, autoconnect=False)
                self._service.shell.deliver(events.AddressAdded(address))

    def _awaited(self) -> list[Exchange]:
        """Return the exchanges to wait for: only those with named peers, once the goal is met."""
        if self._named and self._is_met():
            return [each for each in self._open if each.peer in self._named]
        return self._open

    def _is_over(self) -> bool:
        quiet_s = listening_time() - self._quiet_since
        # The guard lifts only while a peer runs, so a brief one must wait for it.
        quiet_s_min = QUIET_S + GUARD_QUIET_S if self._is_guard_due else QUIET_S
        if quiet_s < quiet_s_min or self._broken_off:
            return False
        is_met = self._is_met()
        if is_met and self._named:
            return True
        is_storing = self._service.shell.sendable(self._service.keyring.id) > 0 and any(
            self._state(each.peer) == "behind" for each in self._open
        )
        if self._dialled or (is_storing and (not is_met or quiet_s < STRAGGLERS_S_MAX)):
            return False
        has_waited_for_lan = listening_time() - self._began > limits.LAN_ANNOUNCE_S + QUIET_S
        return has_waited_for_lan or not self._service.lan.is_open

    def _state(self, peer: FeedId) -> PeerState:
        seen = self._seen.get(peer, {}).values()
        if not any(each.keeps_feeds for each in seen):
            is_there = any(each.peer == peer and each.has_begun for each in self._open)
            return "no-feeds" if is_there else "unreachable"
        if any(each.is_other_branch for each in seen):
            return "other-branch"
        if any(each.confirmed >= self._sequence for each in seen):
            return "has-all"
        return "behind" if any(each.wants_own for each in seen) else "not-replicating"

    def _holders(self) -> set[FeedId]:
        return {peer for peer in self._seen if self._state(peer) == "has-all"}

    def _is_met(self) -> bool:
        holders = self._holders()
        return len(holders) >= self._goal.replicas and holders.issuperset(self._named)

    def _report(self, *, is_done: bool = False, is_timed_out: bool = False) -> SyncReport:
        peers = [self._peer(peer) for peer in {**self._named, **self._seen, **self._reasons}]
        is_reached = any(each.state not in {"unreachable", "no-feeds"} for each in peers)
        is_moving = not self._has_asked or any(
            each.keeps_feeds and each.connection in self._unanswered for each in self._open
        )
        is_caught_up = is_reached and not (self._broken_off or is_moving)
        pause = self._service.store.pause
        holders = self._holders()
        is_complete = is_caught_up and self._is_met() and not isinstance(pause, OwnFeedForked)
        return SyncReport(
            outcome="done" if is_complete else "partly-done" if is_reached else "unreachable",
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

    def _peer(self, peer: FeedId) -> PeerReport:
        seen = self._seen.get(peer, {})
        state = self._state(peer)
        before = [self._before[each] for each in seen if each in self._before]
        reason = self._reasons.get(peer, "no-answer" if seen else "no-address")
        return PeerReport(
            id=peer,
            state=state,
            sequence=self._service.shell.copies.held_by(peer),
            received=sum(each.received for each in seen.values())
            - sum(each.received for each in before),
            sent=sum(each.sent for each in seen.values()) - sum(each.sent for each in before),
            reason=reason if state == "unreachable" else None,
        )
