"""gossip.ping: two peers send each other the time, which also keeps the connection alive.

As in pull-ping (npm), the receiver of a ping replies, waits an interval and sends the next.
"""

from lichen.feed.message import FeedId
from lichen.gossip.calls.part import CallPart, Method
from lichen.gossip.connections.session import Listener, Session
from lichen.gossip.events import ClockSet, ConnectionId
from lichen.gossip.exchange.ping import PingAction, PingCall
from lichen.gossip.limits import CLOCK_MS_MAX, CLOCK_READINGS_MAX, PING_S
from lichen.gossip.payloads import first_option, parse_json
from lichen.gossip.state import CoreState
from lichen.wire.events import (
    BodyType,
    CallEnded,
    CallKind,
    CallReceived,
    ItemsReceived,
    SendItems,
)

_GOSSIP_PING = ("gossip", "ping")
_ARGS = b'[{"timeout":%d}]' % (PING_S * 1000)


class Pings(CallPart):
    """Exchanges pings with every peer, and remembers the time that each has told."""

    __slots__ = ("_listener", "readings")

    def __init__(self, state: CoreState) -> None:
        super().__init__(state)
        self.readings: dict[FeedId, float] = {}
        """The Unix time in each peer's last ping, in the order of their arrival."""
        self._listener = Listener(items=self._receive, end=self._ended)
        serve = Method(CallKind.DUPLEX, self._serve)
        self.methods = {_GOSSIP_PING: serve, ("conn", "ping"): serve}
        self.timers = {"ping": self._send_pings}
        self.events = {ClockSet: self._set_clock}

    def _set_clock(self, event: ClockSet, now: float) -> None:
        """Tell every peer the new time, which also asks for theirs."""
        self._state.clock_ms = event.clock_ms
        for connection in self._state.sessions:
            self._send_pings(connection, now)

    def connected(self, session: Session, now: float) -> None:
        """Start pinging a peer that we dialled."""
        if session.is_client and not session.is_in_process:
            call = session.open_call(
                self._state.out, _GOSSIP_PING, _ARGS, CallKind.DUPLEX, self._listener
            )
            ping = session.pings[call] = PingCall(call, PING_S * 1000)
            ping.serve()
            self._send(session, ping, now)

    def _serve(self, session: Session, event: CallReceived, _now: float) -> None:
        """Accept a ping call; a second one replaces the first."""
        for call in [call for call in session.pings if call < 0]:
            del session.pings[call]
            session.end_call(self._state.out, call)
        timeout_ms = first_option(event.args).get("timeout")
        session.pings[event.call] = PingCall(event.call, timeout_ms)
        session.calls[event.call] = self._listener

    def _receive(self, session: Session, event: ItemsReceived, now: float) -> None:
        for item in event.items[-1:]:
            self._record(session.peer, parse_json(item))
        ping = session.pings[event.call]
        action = ping.receive(now)
        if action is PingAction.IGNORE:
            return
        wait_s = ping.interval_s
        if action is PingAction.VOLLEY:
            self._send(session, ping, now)
        else:
            wait_s *= 1.2  # it is the peer's turn, and it may miss it
        self._state.timers.set("ping", now + wait_s, session.connection)

    def _record(self, peer: FeedId, time_ms: object) -> None:
        if isinstance(time_ms, bool) or not isinstance(time_ms, int | float):
            return
        if 0 < time_ms < CLOCK_MS_MAX:
            self.readings.pop(peer, None)
            self.readings[peer] = time_ms / 1000
        if len(self.readings) > CLOCK_READINGS_MAX:
            del self.readings[next(iter(self.readings))]

    def _ended(self, session: Session, event: CallEnded, _now: float) -> None:
        del session.pings[event.call]

    def _send_pings(self, connection: ConnectionId, now: float) -> None:
        session = self._state.sessions[connection]
        interval_s = PING_S
        for ping in session.pings.values():
            ping.serve()
            self._send(session, ping, now)
            interval_s = min(interval_s, ping.interval_s)
        if session.pings:
            self._state.timers.set("ping", now + interval_s, connection)

    def _send(self, session: Session, ping: PingCall, now: float) -> None:
        """Send the time, in milliseconds."""
        body = b"%d" % int(self._state.clock_ms + self._state.with_stalls(now) * 1000)
        session.send(self._state.out, SendItems(ping.call, BodyType.JSON, (body,)))
