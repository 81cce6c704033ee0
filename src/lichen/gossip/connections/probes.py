"""Finds links that fell silent without a reset, and finds their peers again afterwards.

TCP reports nothing for many minutes when a route is lost or the other machine loses power. Probing
every link all the time would cost more than replication does, so one link stands for the others:

1. A link that stays quiet after something was sent on it is probed.
2. Every ``PROBE_S``, the dialled link that has been quiet for the longest time is probed.
3. If a probe stays unanswered, all links are probed, because they often share the cause.
4. The lost peers are redialled one at a time, regardless of backoff and slots. When one of them is
   back, so is the route, and the others are dialled at once.

These probes allow for a slow line. Those after sleep or in a new network do not, since the old
links are most likely dead. A link whose answer is overdue is not relied on, and closed soon after.
"""

from collections.abc import Callable, Iterable, Sequence
from typing import NamedTuple

from lichen.feed.message import FeedId
from lichen.gossip import limits
from lichen.gossip.calls.whoami import Whoami
from lichen.gossip.connections.neighbours import Neighbours
from lichen.gossip.connections.session import Session
from lichen.gossip.effects import Dial, Effect, ReadBlob, Send, SendMessages
from lichen.gossip.events import ConnectionId
from lichen.gossip.state import CoreState
from lichen.wire.events import SendItems

_MESSAGE_BYTES = 1_000
"""The size assumed for a message, which the core does not see."""


class _Lost(NamedTuple):
    address: str
    patience_s: float


class Probes:
    """Decides when to probe which link of one node."""

    __slots__ = ("_lost", "_lost_at", "_may_dial", "_neighbours", "_state", "_whoami", "timers")

    def __init__(
        self,
        state: CoreState,
        whoami: Whoami,
        neighbours: Neighbours,
        may_dial: Callable[[FeedId], bool],
    ) -> None:
        self._state = state
        self._whoami = whoami
        self._neighbours = neighbours
        self._may_dial = may_dial
        self._lost: dict[FeedId, _Lost] = {}
        """The peers whose links fell silent, in the order of their next dials."""
        self._lost_at = 0.0
        self.timers: dict[str, Callable[[ConnectionId, float], None]] = {
            "unanswered": lambda _, now: self._probe_unanswered(now),
            "quiet": lambda _, now: self._probe_quietest(now),
            "silent": self._check_silent,
            "lost": lambda _, now: self._redial_next(now),
            "mass-failure": lambda _, now: self._probe_all(now),
        }

    def connected(self, session: Session, now: float) -> None:
        """Watch a new link, and dial the other lost peers if this one was lost."""
        if session.is_client:
            self._state.timers.set_if_unset("quiet", now + limits.PROBE_S)
        if (lost := self._lost.pop(session.peer, None)) is not None:
            # It may be slow or ignore probes. Do not replace its link over and over.
            session.grace_s = min(4 * lost.patience_s, limits.IDLE_S_MAX)
            for peer in list(self._lost):
                self._redial(peer, now)

    def sent(self, session: Session, effects: Sequence[Effect], now: float) -> None:
        """Record notes, messages and parts of blobs that were sent on a link."""
        if session.is_in_process:
            return
        busy_s = sum(map(_size, effects)) / limits.SLOW_LINE_BYTES_PER_S
        session.sent_at = now
        session.busy_until = min(max(session.busy_until, now) + busy_s, now + limits.DRAIN_S_MAX)
        if _is_unanswered(session, now):
            self._state.timers.set_if_unset("unanswered", now + limits.REPLY_S)

    def probe_urgently(self, now: float, silent_s: float) -> None:
        """Probe every link after sleep or a change of network."""
        for session in self._state.sessions.values():
            self._probe(session, now, 0.0, silent_s)

    def _probe_unanswered(self, now: float) -> None:
        links = [link for link in self._neighbours.links() if _is_unanswered(link, now)]
        self._probe_one(links, now)
        if len(links) > 1:
            self._state.timers.set("unanswered", now + limits.REPLY_S)

    def _probe_quietest(self, now: float) -> None:
        dialled = list(filter(self._neighbours.takes_place, self._state.sessions.values()))
        self._probe_one((link for link in dialled if now - link.received_at > limits.REPLY_S), now)
        if dialled:
            self._state.timers.set("quiet", now + limits.PROBE_S)

    def _probe_one(self, links: Iterable[Session], now: float) -> None:
        idle = (link for link in links if not link.test_call)
        if (quietest := min(idle, key=lambda link: link.received_at, default=None)) is not None:
            self._probe(quietest, now, self._patience_s(quietest, now))

    def _probe_all(self, now: float) -> None:
        """Probe the links that were not heard just now. A pub leaves that to its many callers."""
        for session in self._state.sessions.values():
            is_ours = session.is_client or not self._neighbours.is_server
            if is_ours and not session.test_call and now - session.received_at > limits.PATIENCE_S:
                self._probe(session, now, self._patience_s(session, now))

    def _patience_s(self, session: Session, now: float) -> float:
        """Return a probe's timeout, with time for the data that is queued before it.

        The link to a room or an introducer also carries the data of its tunnels.
        """
        state = self._state
        has_tunnels = session.peer in state.rooms or session.peer in state.introducers
        ahead = state.sessions.values() if has_tunnels else (session,)
        busy_s = max(0.0, *(link.busy_until - now for link in ahead))
        return limits.PATIENCE_S + session.grace_s + busy_s

    def _probe(
        self, session: Session, now: float, patience_s: float, silent_s: float = limits.SILENT_S
    ) -> None:
        if session.is_in_process:
            return
        self._whoami.test(session, now, patience_s)
        session.silent_s = silent_s
        self._state.timers.set("silent", now + session.patience_s + silent_s, session.connection)

    def _check_silent(self, connection: ConnectionId, now: float) -> None:
        session = self._state.sessions[connection]
        if not session.test_call or self._neighbours.dials_all:  # a one-off sync waits
            return
        if now < (at := session.awaited_since(now) + session.silent_s):
            self._state.timers.set("silent", at, connection)
            return
        session.is_silent = True
        self._state.timers.set("dial", now)
        if session.patience_s and self._neighbours.counts(session):
            self._probe_all(now)
            if session.is_client:
                self._remember(session, now)

    # Lost peers

    def _remember(self, session: Session, now: float) -> None:
        self._lost[session.peer] = _Lost(session.address, session.patience_s)
        self._lost_at = now
        if len(self._lost) > limits.LINKS_MAX:
            del self._lost[next(iter(self._lost))]
        self._state.timers.set("lost", now + limits.REDIAL_S_MIN)

    def _redial_next(self, now: float) -> None:
        for peer in list(self._lost):
            if self._redial(peer, now):
                break
        wait_s = max(limits.REDIAL_S_MIN, (now - self._lost_at) * limits.REDIAL_SHARE)
        if wait_s > limits.FRIEND_WAIT_S_MAX:
            self._lost.clear()
        if self._lost:
            self._state.timers.set("lost", now + wait_s)

    def _redial(self, peer: FeedId, now: float) -> bool:
        """Dial a lost peer and put it last, or forget it; return whether it was dialled."""
        lost = self._lost.pop(peer)
        entries = self._neighbours.schedule.of(peer)
        matching = [entry for entry in entries if entry.address == lost.address]
        if not matching or not self._may_dial(peer):
            return False
        self._lost[peer] = lost
        matching[0].trial = "turn"
        matching[0].begin(now)
        self._state.out.append(Dial(lost.address, peer))
        return True


def _is_unanswered(session: Session, now: float) -> bool:
    """Return whether we sent well after the peer's last data, and have not probed it lately.

    Data that crossed the peer's own notes needs no reply.
    """
    is_recent = session.test_call or now < session.tested_at + limits.PROBE_S
    return session.sent_at > session.received_at + limits.REPLY_S and not is_recent


def _size(effect: Effect) -> int:
    if type(effect) is SendMessages:
        return (effect.last - effect.first + 1) * _MESSAGE_BYTES
    if type(effect) is ReadBlob:
        return effect.end - effect.start
    if type(effect) is Send and type(effect.command) is SendItems:
        return sum(map(len, effect.command.items))
    return 0
