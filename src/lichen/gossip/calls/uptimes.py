"""lichen.uptime: a host tells the people in its members' circles when it was absent.

The caller speaks only of itself, and is heeded only if somebody in the owner's circles has named it
as their host. That message may still be on its way, so a connection's latest call waits for it.
"""

from collections.abc import Iterable
from typing import Annotated

import msgspec

from lichen.feed.message import FeedId
from lichen.gossip.calls.part import CallPart, Method
from lichen.gossip.connections.session import Listener, Session
from lichen.gossip.effects import SaveUptime
from lichen.gossip.events import ConnectionId, UptimeChanged
from lichen.gossip.exchange.uptime import ABSENCES_MAX, Uptime
from lichen.gossip.limits import CLOCK_MS_MAX
from lichen.gossip.payloads import first_option
from lichen.gossip.state import CoreState
from lichen.wire.events import CallKind, CallReceived

UPTIME = ("lichen", "uptime")
ARGS_BYTES_MAX = 1024
"""A longer argument is ignored; the longest list takes a third of it."""
PAUSE_S = 5.0
"""The interval between the uptimes of one connection that are saved, since each costs a write."""

_TIMER = "uptime"
_LISTENER = Listener(expects_error=True)  # other programs do not know the call
_TimeMs = Annotated[int, msgspec.Meta(ge=0, lt=int(CLOCK_MS_MAX))]


class _Argument(msgspec.Struct):
    until: _TimeMs
    absences: Annotated[list[tuple[_TimeMs, _TimeMs]], msgspec.Meta(max_length=ABSENCES_MAX)]


class UptimeCalls(CallPart):
    """Tells the own uptime if this peer is a host, and saves those of other hosts."""

    __slots__ = ("_hosts", "_own", "_paused_until", "_told", "_waiting")

    def __init__(self, state: CoreState) -> None:
        super().__init__(state)
        self._own: Uptime | None = None
        self._told: set[ConnectionId] = set()
        self._hosts: frozenset[FeedId] = frozenset()
        self._waiting: dict[ConnectionId, Uptime] = {}
        self._paused_until: dict[ConnectionId, float] = {}
        self.methods = {UPTIME: Method(CallKind.ASYNC, self._serve)}
        self.timers = {_TIMER: self._save_waiting}
        self.events = {UptimeChanged: self._on_own_changed}

    def connected(self, session: Session, _now: float) -> None:
        """Tell the own uptime to a fellow of the host, or to a contact of a member."""
        state = self._state
        own = self._own
        if own is None or session.is_in_process or session.connection in self._told:
            return
        if state.replication.is_fellow(session.peer) or session.peer in state.hosting.contacts:
            self._told.add(session.connection)
            session.open_call(state.out, UPTIME, _encode_uptime(own), CallKind.ASYNC, _LISTENER)

    def disconnected(self, session: Session, _now: float) -> None:
        """Forget a connection; the host calls again on the next one."""
        self._told.discard(session.connection)
        self._waiting.pop(session.connection, None)
        self._paused_until.pop(session.connection, None)

    def set_hosts(self, hosts: Iterable[FeedId], now: float) -> None:
        """Name the hosts of the people in the owner's circles."""
        self._hosts = frozenset(hosts)
        for connection in list(self._waiting):
            self._save_waiting(connection, now)

    def tell_all(self, now: float) -> None:
        """Tell the connected peers that should know the own uptime, and do not yet."""
        for session in self._state.sessions.values():
            self.connected(session, now)

    def _on_own_changed(self, event: UptimeChanged, now: float) -> None:
        self._own = event.uptime
        self._told.clear()
        self.tell_all(now)

    def _serve(self, session: Session, event: CallReceived, now: float) -> None:
        session.answer(self._state.out, event.call, b"true")
        if len(event.args) <= ARGS_BYTES_MAX and (uptime := _parse_uptime(event.args)):
            self._waiting[session.connection] = uptime
            self._save_waiting(session.connection, now)

    def _save_waiting(self, connection: ConnectionId, now: float) -> None:
        state = self._state
        peer = state.sessions[connection].peer
        if connection not in self._waiting or peer not in self._hosts:
            return
        if now < self._paused_until.get(connection, now):
            state.timers.set(_TIMER, self._paused_until[connection], connection)
            return
        self._paused_until[connection] = now + PAUSE_S
        state.out.append(SaveUptime(peer, self._waiting.pop(connection)))


def _encode_uptime(uptime: Uptime) -> bytes:
    absences = [(int(1000 * left), int(1000 * back)) for left, back in uptime.absences]
    return msgspec.json.encode([_Argument(int(1000 * uptime.until_s), absences)])


def _parse_uptime(args: bytes) -> Uptime | None:
    try:
        argument = msgspec.convert(first_option(args), _Argument)
    except msgspec.ValidationError:
        return None
    absences = tuple((left / 1000, back / 1000) for left, back in argument.absences)
    return Uptime(argument.until / 1000, absences)
