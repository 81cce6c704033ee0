"""whoami, which also serves as the liveness probe of a connection.

The ping is unsuitable as a probe: it is not certain whose turn it is, and a connection may have no
ping at all. Most peers refuse whoami, but a refusal is an answer too.
"""

import orjson

from lichen.gossip.calls.part import CallPart, Method
from lichen.gossip.connections.schedule import Schedule
from lichen.gossip.connections.session import Listener, Session
from lichen.gossip.effects import Reached
from lichen.gossip.limits import PATIENCE_S, TEST_S_MAX
from lichen.gossip.state import CoreState
from lichen.wire.events import CallKind, CallReceived

_WHOAMI = ("whoami",)


class Whoami(CallPart):
    """Answers whoami, and probes peers with it."""

    __slots__ = ("_listener", "_schedule")

    def __init__(self, state: CoreState, schedule: Schedule) -> None:
        super().__init__(state)
        self._schedule = schedule
        self._listener = Listener(answer=self._pass, end=self._pass, expects_error=True)
        self.methods = {_WHOAMI: Method(CallKind.ASYNC, self._serve, is_sync=True)}

    def _serve(self, session: Session, event: CallReceived, _now: float) -> None:
        session.answer(self._state.out, event.call, orjson.dumps({"id": self._state.own}))

    def test(self, session: Session, now: float, patience_s: float = 0.0) -> None:
        """Probe a peer. An outstanding probe stays, but its deadline may come closer."""
        if session.test_call and patience_s >= session.patience_s:
            return
        if not session.test_call:
            session.test_call = session.open_call(
                self._state.out, _WHOAMI, b"[]", CallKind.ASYNC, self._listener
            )
            session.is_probe_queued = self._is_reading_for(session)
        session.tested_at = now
        session.patience_s = patience_s
        self._state.timers.set("test", now + patience_s + TEST_S_MAX, session.connection)

    def _is_reading_for(self, session: Session) -> bool:
        """Return whether the shell reads messages or a blob for a peer, which later calls await."""
        blob_peer = self._state.blobs.peers.get(session.connection)
        is_reading_blob = blob_peer is not None and blob_peer.in_flight is not None
        return session.in_flight is not None or is_reading_blob

    def _pass(self, session: Session, _event: object, now: float) -> None:
        if now < session.tested_at + PATIENCE_S:
            session.grace_s = 0.0
        session.test_call = 0
        session.is_silent = False
        self._state.timers.cancel("test", session.connection)
        self._schedule.answered(session.peer)
        self._state.out.append(Reached(session.peer))
