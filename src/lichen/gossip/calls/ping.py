"""gossip.ping: two peers send each other the time, which also keeps the connection alive.

As in pull-ping (npm), the receiver of a ping replies, waits an interval and sends the next.
"""

from lichen.gossip.calls.part import CallPart, Method, first_option
from lichen.gossip.connections.session import Listener, Session
from lichen.gossip.events import ClockSet, ConnectionId
from lichen.gossip.exchange.ping import PingBall, Stroke
from lichen.gossip.limits import PING_S
from lichen.gossip.parts import Parts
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
    """Exchanges pings with every peer."""

    __slots__ = ("_listener",)

    def __init__(self, parts: Parts) -> None:
        super().__init__(parts)
        self._listener = Listener(items=self._receive, end=self._ended)
        serve = Method(CallKind.DUPLEX, self._serve)
        self.methods = {_GOSSIP_PING: serve, ("conn", "ping"): serve}
        self.timers = {"ping": self._serve_balls}
        self.events = {ClockSet: self._set_clock}

    def _set_clock(self, event: ClockSet, _now: float) -> None:
        self._parts.clock_ms = event.clock_ms

    def connected(self, session: Session, now: float) -> None:
        """Start pinging a peer that we dialled."""
        if session.is_client:
            call = session.open_call(
                self._parts.out, _GOSSIP_PING, _ARGS, CallKind.DUPLEX, self._listener
            )
            ball = session.pings[call] = PingBall(call, PING_S * 1000)
            self._serve_ball(session, ball, now)

    def _serve(self, session: Session, event: CallReceived, _now: float) -> None:
        """Accept a ping call; a second one replaces the first."""
        for call in [call for call in session.pings if call < 0]:
            del session.pings[call]
            session.end_call(self._parts.out, call)
        timeout_ms = first_option(event.args).get("timeout")
        session.pings[event.call] = PingBall(event.call, timeout_ms)
        session.calls[event.call] = self._listener

    def _receive(self, session: Session, event: ItemsReceived, now: float) -> None:
        ball = session.pings[event.call]
        stroke = ball.receive(now)
        if stroke is Stroke.IGNORE:
            return
        wait_s = ball.interval_s
        if stroke is Stroke.VOLLEY:
            self._send(session, ball, now)
        else:
            wait_s *= 1.2  # it is the peer's turn, and it may miss it
        self._parts.timers.set("ping", now + wait_s, session.connection)

    def _ended(self, session: Session, event: CallEnded, _now: float) -> None:
        del session.pings[event.call]

    def _serve_balls(self, connection: ConnectionId, now: float) -> None:
        """Send the next ping on each call."""
        session = self._parts.sessions[connection]
        interval_s = PING_S
        for ball in session.pings.values():
            self._serve_ball(session, ball, now)
            interval_s = min(interval_s, ball.interval_s)
        if session.pings:
            self._parts.timers.set("ping", now + interval_s, connection)

    def _serve_ball(self, session: Session, ball: PingBall, now: float) -> None:
        ball.serve()
        self._send(session, ball, now)

    def _send(self, session: Session, ball: PingBall, now: float) -> None:
        """Send the time, in milliseconds."""
        body = b"%d" % int(self._parts.clock_ms + now * 1000)
        session.send(self._parts.out, SendItems(ball.call, BodyType.JSON, (body,)))
