"""Calls relayed to the shell: tunnels, and calls that need a signature.

The core numbers these calls and decides who may make them. Their data is passed on as ``Relay``
effects. Only a joined room or an introducer may open a tunnel to us, and only a room may request a
sign-in.

The ``origin`` of a tunnel only serves to refuse it early, and erlbutt's room sends none. Who calls
is proved by the handshake inside, and ``Node.may_connect`` and ``Node.may_tunnel`` decide after it.
"""

from lichen.feed.refs import is_feed_id
from lichen.feed.rooms import room_of
from lichen.gossip.calls.history import HISTORY
from lichen.gossip.calls.introducer import TUNNEL_CONNECT, Introducing
from lichen.gossip.calls.part import CallPart, Method
from lichen.gossip.connections.session import Listener, Session
from lichen.gossip.effects import CallOpened, Relay
from lichen.gossip.events import CallDropped, CallRequested
from lichen.gossip.limits import UNNAMED_HANDSHAKES_MAX
from lichen.gossip.payloads import first_option
from lichen.gossip.state import CoreState
from lichen.wire.events import CallKind, CallReceived, MuxrpcEvent

REQUEST_SOLUTION = ("httpAuth", "requestSolution")


class RelayedCalls(CallPart):
    """Opens and accepts calls for the shell."""

    __slots__ = ("_introducer", "_listener")

    def __init__(self, state: CoreState, introducer: Introducing) -> None:
        super().__init__(state)
        self._introducer = introducer
        self._listener = Listener(self._relay, self._relay, self._relay, expects_error=True)
        self.methods = {
            TUNNEL_CONNECT: Method(CallKind.DUPLEX, self._serve_tunnel),
            REQUEST_SOLUTION: Method(CallKind.ASYNC, self._serve_sign_in),
        }
        self.events = {CallRequested: self._on_requested, CallDropped: self._on_dropped}

    def _relay(self, session: Session, event: MuxrpcEvent, _now: float) -> None:
        self._state.out.append(Relay(session.connection, event))

    def _on_requested(self, event: CallRequested, now: float) -> None:
        out = self._state.out
        for session in self._state.sessions.values():
            if session.peer == event.peer:
                call = session.open_call(out, event.name, event.args, event.kind, self._listener)
                if event.name == HISTORY:  # ssb-replicate answers it by requesting every feed
                    session.is_asked_for_receipt = True
                out.append(CallOpened(session.connection, call))
                room = self._state.rooms.get(event.peer) if event.name == TUNNEL_CONNECT else None
                if room and first_option(event.args).get("target") not in room.attendants:
                    room.unlisted_at = now

    def _on_dropped(self, event: CallDropped, _now: float) -> None:
        session = self._state.sessions.get(event.connection)
        if session is not None and event.call in session.calls:
            session.end_call(self._state.out, event.call)

    def _serve_tunnel(self, session: Session, event: CallReceived, now: float) -> None:
        state = self._state
        options = first_option(event.args)
        if options.get("target") != state.own and self._introducer.serves(session.peer):
            self._introducer.open_tunnel(session, event, self._listener, now)
        elif options.get("target") == state.own and self._may_open(session, options.get("origin")):
            session.calls[event.call] = self._listener
            self._relay(session, event, now)
        else:
            session.end_call(state.out, event.call, f"could not connect to {state.own}")

    def _may_open(self, portal: Session, origin: object) -> bool:
        """Return whether a peer may open a tunnel to us for this caller."""
        state = self._state
        if origin is None and portal.peer in state.rooms:
            return self._handshake_count(portal) < UNNAMED_HANDSHAKES_MAX
        is_portal = portal.peer in state.rooms or portal.peer in state.introducers
        return is_portal and is_feed_id(origin) and not state.replication.is_shut_out(origin)

    def _handshake_count(self, room: Session) -> int:
        """Return how many tunnels that a room has opened carry no accepted peer."""
        opened = sum(
            call < 0 and listener is self._listener for call, listener in room.calls.items()
        )
        callers = (session for session in self._state.sessions.values() if not session.is_client)
        return opened - sum(room_of(caller.address) == room.peer for caller in callers)

    def _serve_sign_in(self, session: Session, event: CallReceived, now: float) -> None:
        if session.peer in self._state.rooms:
            self._relay(session, event, now)
        else:
            session.end_call(self._state.out, event.call, "no sign-in was started")
