"""The dispatch table for calls, and the only module that knows all protocol parts.

New calls are looked up by name, and data on open calls by number in ``Session.calls``. Unknown
methods and calls of the wrong kind are refused with the error texts of JavaScript peers. A peer
that calls too fast is disconnected.
"""

from collections.abc import Callable, Mapping

import orjson

from lichen.gossip.calls.addresses import AddressCalls
from lichen.gossip.calls.blob_downloads import BlobDownloads
from lichen.gossip.calls.blobs import BlobCalls
from lichen.gossip.calls.comparisons import Comparisons
from lichen.gossip.calls.ebt import EbtCalls
from lichen.gossip.calls.forks import ForkProofs
from lichen.gossip.calls.history import HISTORY, HistoryCalls
from lichen.gossip.calls.introducer import Introduced, Introducing
from lichen.gossip.calls.introductions import Introductions
from lichen.gossip.calls.member_receipts import MemberReceipts
from lichen.gossip.calls.newest import NewestOwn
from lichen.gossip.calls.part import CallName, CallPart, Method
from lichen.gossip.calls.ping import Pings
from lichen.gossip.calls.receipts import Receipts
from lichen.gossip.calls.relay import RelayedCalls
from lichen.gossip.calls.rooms import RoomCalls
from lichen.gossip.calls.uptimes import UptimeCalls
from lichen.gossip.calls.whoami import Whoami
from lichen.gossip.calls.witnesses import Witnesses
from lichen.gossip.connections.schedule import Schedule
from lichen.gossip.connections.session import Listener, Session
from lichen.gossip.events import ConnectionId
from lichen.gossip.state import CoreState
from lichen.wire.events import (
    AnswerReceived,
    CallEnded,
    CallKind,
    CallReceived,
    FrameArriving,
    ItemsReceived,
    MuxrpcEvent,
)
from lichen.wire.packets import missing_method

_NOBODY = Listener()


class Calls:
    """Dispatches muxrpc events to the protocol parts."""

    __slots__ = (
        "_ebt",
        "_state",
        "_table",
        "addresses",
        "blobs",
        "comparisons",
        "downloads",
        "events",
        "forks",
        "history",
        "introduced",
        "introducer",
        "introductions",
        "member_receipts",
        "methods",
        "newest",
        "pings",
        "receipts",
        "rooms",
        "timers",
        "uptimes",
        "whoami",
        "witnesses",
    )

    def __init__(self, state: CoreState, schedule: Schedule) -> None:
        self._state = state
        self.history = HistoryCalls(state)
        self._ebt = EbtCalls(state, self.history)
        self.comparisons = Comparisons(state)
        self.receipts = Receipts(state)
        self.member_receipts = MemberReceipts(state)
        self.newest = NewestOwn(state)
        self.witnesses = Witnesses(state)
        self.forks = ForkProofs(state)
        self.introductions = Introductions(state)
        self.pings = Pings(state)
        self.blobs = BlobCalls(state)
        self.downloads = BlobDownloads(state)
        self.whoami = Whoami(state, schedule)
        self.rooms = RoomCalls(state, schedule, self.whoami)
        self.addresses = AddressCalls(state, schedule)
        self.introduced = Introduced(state, schedule, self.whoami)
        self.introducer = Introducing(state)
        self.uptimes = UptimeCalls(state)
        self._table: tuple[CallPart, ...] = (
            self.comparisons,  # first: it reads the notes of a closing connection
            self.witnesses,  # and so does this
            self.uptimes,  # before the notes, after which a peer may close a question
            self._ebt,
            self.history,
            self.receipts,
            self.member_receipts,
            self.newest,
            self.introductions,
            self.pings,
            self.blobs,
            self.downloads,
            self.whoami,
            self.rooms,
            self.introduced,
            self.introducer,
            RelayedCalls(state, self.introducer),
            self.addresses,
            self.forks,
        )
        self.methods: dict[CallName, Method] = {
            ("manifest",): Method(CallKind.ASYNC, self._answer_manifest, is_sync=True)
        }
        self.timers: dict[str, Callable[[ConnectionId, float], None]] = {}
        self.events: dict[type, Callable[..., None]] = {}
        for part in self._table:
            self.methods |= part.methods
            self.timers |= part.timers
            self.events |= part.events

    def connected(self, session: Session, now: float) -> None:
        """Make the initial calls on a new connection."""
        for part in self._table:
            part.connected(session, now)

    def review_rooms(self, now: float) -> None:
        """Make the initial calls that were left out while a peer was only a room."""
        for session in self._ebt.review_rooms(now):
            self.newest.connected(session, now)

    def disconnected(self, session: Session, now: float) -> None:
        """Drop the state of a closed connection."""
        for part in self._table:
            part.disconnected(session, now)
        for kind in self.timers:
            self._state.timers.cancel(kind, session.connection)

    def receive(self, session: Session, event: MuxrpcEvent, now: float) -> None:
        """Dispatch one muxrpc event of a session."""
        session.received_at, session.received_s = now, self._state.unix_s(now)
        if type(event) is ItemsReceived:  # the most frequent event
            session.calls.get(event.call, _NOBODY).items(session, event, now)
        elif isinstance(event, CallReceived):
            self._serve(session, event, now)
        elif isinstance(event, CallEnded):
            listener = session.calls.pop(event.call, _NOBODY)
            if event.error is not None and not listener.expects_error:
                session.last_error = event.error[:200]
            listener.end(session, event, now)
        elif isinstance(event, FrameArriving):
            self._ebt.on_frame_arriving(session, event, now)
            self.downloads.on_frame_arriving(session, event, now)
        else:
            assert isinstance(event, AnswerReceived), "there are no other events"
            session.calls.pop(event.call, _NOBODY).answer(session, event, now)

    def _serve(self, session: Session, event: CallReceived, now: float) -> None:
        method = self.methods.get(event.name)
        count = session.count_history_call if event.name == HISTORY else session.count_call
        if not count(self._state.with_stalls(now)):
            self._state.close(session, "call-flood")
        elif method is None:
            session.end_call(self._state.out, event.call, missing_method(event.name))
        elif event.kind is not method.kind:
            refusal = f"no {event.kind.value}:{','.join(event.name)}"
            session.end_call(self._state.out, event.call, refusal)
        else:
            method.serve(session, event, now)

    def _answer_manifest(self, session: Session, event: CallReceived, _now: float) -> None:
        session.answer(self._state.out, event.call, encode_manifest(self.methods))


def encode_manifest(methods: Mapping[CallName, Method]) -> bytes:
    """Return the tree of method names with their kinds."""
    tree: dict[str, object] = {}
    for name, method in methods.items():
        branch = tree
        for part in name[:-1]:
            inner = branch.setdefault(part, {})
            assert isinstance(inner, dict), "no method is also the parent of others"
            branch = inner
        branch[name[-1]] = "sync" if method.is_sync else method.kind.value
    return orjson.dumps(tree)
