"""whoami: who we are, and the question that shows whether a connection is alive.

The open ping is no such question. Whose turn it is to send there is not certain, and a peer that
was not the one to be dialled may not have one. Most peers refuse whoami, and that is an answer.
"""

import orjson

from lichen.gossip.calls.part import CallPart, Method
from lichen.gossip.connections.session import Listener, Session
from lichen.gossip.effects import Reached
from lichen.gossip.limits import TEST_S_MAX
from lichen.gossip.parts import Parts
from lichen.wire.events import CallKind, CallReceived

_WHOAMI = ("whoami",)


class Whoami(CallPart):
    """Says who we are, and asks peers the same."""

    __slots__ = ("_listener",)

    def __init__(self, parts: Parts) -> None:
        super().__init__(parts)
        self._listener = Listener(answer=self._pass, end=self._pass, expects_error=True)
        self.methods = {_WHOAMI: Method(CallKind.ASYNC, self._serve, is_sync=True)}

    def _serve(self, session: Session, event: CallReceived, _now: float) -> None:
        session.answer(self._parts.out, event.call, orjson.dumps({"id": self._parts.own}))

    def test(self, session: Session, now: float) -> None:
        """Ask a peer for a sign of life, unless that is under way."""
        if session.test_call:
            return
        session.test_call = session.open_call(
            self._parts.out, _WHOAMI, b"[]", CallKind.ASYNC, self._listener
        )
        session.tested_at = now
        self._parts.timers.set("test", now + TEST_S_MAX, session.connection)

    def _pass(self, session: Session, _event: object, _now: float) -> None:
        session.test_call, session.is_silent = 0, False
        self._parts.timers.cancel("test", session.connection)
        self._parts.out.append(Reached(session.peer))
