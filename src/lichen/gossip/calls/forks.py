"""lichen.forkProof: tells the author of a forked feed, who would otherwise be cut off unawares.

The argument is a list of the texts of the two conflicting messages. The author's store verifies and
compares them like any others, so the caller need not be trusted. One proof is taken per connection.
"""

import orjson

from lichen.feed.message import RawMessage
from lichen.gossip.calls.part import CallPart, Method
from lichen.gossip.connections.session import Listener, Session
from lichen.gossip.events import ConnectionId, ForkRecalled
from lichen.gossip.limits import PROOF_BYTES_MAX
from lichen.gossip.payloads import first_argument
from lichen.gossip.state import CoreState
from lichen.wire.events import CallKind, CallReceived

FORK_PROOF = ("lichen", "forkProof")
_IGNORED = Listener(expects_error=True)


class ForkProofs(CallPart):
    """Sends peers the proof that their feed is forked, and takes such proofs of the own feed."""

    __slots__ = ("_proofs",)

    def __init__(self, state: CoreState) -> None:
        super().__init__(state)
        self._proofs: dict[ConnectionId, list[RawMessage]] = {}
        """The proof received on each connection; empty if it is unusable or the store has it."""
        self.methods = {FORK_PROOF: Method(CallKind.ASYNC, self._serve)}
        self.events = {ForkRecalled: self._on_recalled}

    def disconnected(self, session: Session, _now: float) -> None:
        """Forget a connection."""
        self._proofs.pop(session.connection, None)

    def _on_recalled(self, event: ForkRecalled, _now: float) -> None:
        if (session := self._state.sessions.get(event.connection)) is not None:
            self.send(session, event.first, event.second)

    def send(self, session: Session, first: bytes, second: bytes) -> None:
        """Send a peer two of its messages, unless it must not learn that we keep its feed."""
        if self._state.replication.is_shared(session.peer, session.peer):
            args = orjson.dumps([[text.decode(errors="replace") for text in (first, second)]])
            session.open_call(self._state.out, FORK_PROOF, args, CallKind.ASYNC, _IGNORED)

    def _serve(self, session: Session, event: CallReceived, _now: float) -> None:
        session.answer(self._state.out, event.call, b"true")
        if session.connection not in self._proofs and len(event.args) <= PROOF_BYTES_MAX:
            self._proofs[session.connection] = self._parse(event.args)
            self.compare()

    def _parse(self, args: bytes) -> list[RawMessage]:
        state = self._state
        texts = first_argument(args)
        if not isinstance(texts, list):
            return []
        parsed = [state.parse(text.encode()) for text in texts[:2] if isinstance(text, str)]
        return [raw for raw in parsed if isinstance(raw, RawMessage) and raw.author == state.own]

    def compare(self) -> None:
        """Pass each proof to the store once the own feed, which may be returning, reaches it."""
        state = self._state
        for connection, proof in self._proofs.items():
            if proof and proof[0].sequence <= state.log.received(state.own):
                session = state.sessions[connection]
                session.ingest(state.out, proof, session.peer, verifies_all=True)
                proof.clear()
