"""Introductions: the name and picture of a stranger to whom the user has connected.

The start of the stranger's feed, and the end of a long one, are requested with
``createHistoryStream``. Only its own profile is retained, in memory. No message is stored or
forwarded, and no signature is checked, because the handshake has authenticated the sender.

A stranger is asked once per run, however often it is dialled, unless the user asks again.
"""

from collections.abc import Mapping

import msgspec

from lichen.feed.message import FeedId
from lichen.feed.refs import is_blob_id
from lichen.gossip.calls.history import HISTORY
from lichen.gossip.calls.part import CallPart
from lichen.gossip.connections.session import Listener, Session
from lichen.gossip.effects import Notify
from lichen.gossip.events import ConnectionId, IntroductionWanted
from lichen.gossip.exchange.notes import decode_note
from lichen.gossip.state import CoreState
from lichen.wire.events import CallEnded, CallKind, ItemsReceived

MESSAGES_MAX = 1_000
"""Messages asked for at each end of a feed: about 700 kB."""
BYTES_MAX = 4 * 1024 * 1024
"""Bytes after which the stream is ended."""
ANSWER_S_MAX = 10.0
"""Time limit for all answers; what has arrived by then is used."""
WAIT_S = 0.25
"""Interval between checks of whether EBT has started."""
WAIT_S_MAX = 2.0
"""The longest wait for EBT. If asked earlier, ssb-replicate (npm) fetches every feed twice."""
STRANGERS_MAX = 500
"""Introductions in memory, of at most a few kB each; the oldest is forgotten."""
TEXT_CHARACTERS_MAX = 1_000
"""Characters retained of a name: more than is ever shown."""


class _About(msgspec.Struct):
    type: str
    about: object
    name: object = None
    image: object = None


class _Message(msgspec.Struct):
    author: str
    content: _About


_decode = msgspec.json.Decoder(_Message).decode


class _Request(msgspec.Struct):
    """The state of the request to one stranger."""

    fields: dict[str, str] = {}
    call: int = 0
    first: int = 1
    count: int = 0
    size: int = 0


class Introductions(CallPart):
    """Fetches the profiles of strangers, on ``IntroductionWanted``."""

    __slots__ = ("_listener", "_requests", "known")

    def __init__(self, state: CoreState) -> None:
        super().__init__(state)
        self.known: Mapping[FeedId, Mapping[str, str]] = {}
        """``name`` and ``image`` by stranger. Never mutated, so any thread may read it."""
        self._requests: dict[ConnectionId, _Request] = {}
        self._listener = Listener(items=self._receive, end=self._ended, expects_error=True)
        self.timers = {"introduction": self._check}
        self.events = {IntroductionWanted: self._on_wanted}

    def _may_ask(self, peer: FeedId) -> bool:
        return self._state.is_stranger(peer) and not self._state.replication.is_blocked(peer)

    def _on_wanted(self, event: IntroductionWanted, now: float) -> None:
        state = self._state
        if not self._may_ask(event.peer) or (event.peer in self.known and not event.is_anew):
            return
        for connection, session in state.sessions.items():
            if session.peer == event.peer and connection not in self._requests:
                self._requests[connection] = _Request()
                state.timers.set("introduction", now + WAIT_S, connection)

    def disconnected(self, session: Session, _now: float) -> None:
        """Retain the fields received so far."""
        request = self._requests.pop(session.connection, None)
        if request is not None and request.size:
            self._remember(session.peer, request.fields)

    def _check(self, connection: ConnectionId, now: float) -> None:
        state = self._state
        session = state.sessions[connection]
        if self._requests[connection].call:
            self._finish(session)
        elif not self._may_ask(session.peer):
            del self._requests[connection]
        elif session.ebt and not session.ebt.has_heard and now < session.since + WAIT_S_MAX:
            state.timers.set("introduction", now + WAIT_S, connection)
        else:
            self._ask(session, 1)
            state.timers.set("introduction", now + ANSWER_S_MAX, connection)

    def _ask(self, session: Session, first: int) -> None:
        request = self._requests[session.connection]
        request.first = first
        request.count = 0
        session.is_asked_for_receipt = True  # ssb-replicate answers both calls by asking back
        options = {"id": session.peer, "seq": first, "limit": MESSAGES_MAX, "keys": False}
        args = msgspec.json.encode([options])
        request.call = session.open_call(
            self._state.out, HISTORY, args, CallKind.SOURCE, self._listener
        )

    def _receive(self, session: Session, event: ItemsReceived, _now: float) -> None:
        request = self._requests[session.connection]
        for item in event.items:
            request.count += 1
            request.size += len(item)
            if request.count > MESSAGES_MAX or request.size > BYTES_MAX:
                self._finish(session)
                return
            request.fields |= _parse_profile(session.peer, item)

    def _ended(self, session: Session, _event: CallEnded, _now: float) -> None:
        request = self._requests[session.connection]
        if request.first == 1 and request.count == MESSAGES_MAX:
            note = session.ebt.declined.get(session.peer, -1) if session.ebt else -1
            self._ask(session, max(MESSAGES_MAX, decode_note(note).sequence - MESSAGES_MAX) + 1)
        else:
            self._finish(session)

    def _finish(self, session: Session) -> None:
        state = self._state
        request = self._requests.pop(session.connection)
        state.timers.cancel("introduction", session.connection)
        if request.call in session.calls:
            session.end_call(state.out, request.call)
        self._remember(session.peer, request.fields)
        image = request.fields.get("image")
        is_blocked = state.replication.is_blocked(session.peer)  # possibly since the request
        if is_blob_id(image) and state.blobs.store is not None and not is_blocked:
            state.blobs.want(image)

    def _remember(self, peer: FeedId, fields: Mapping[str, str]) -> None:
        self.known = dict([*self.known.items(), (peer, fields)][-STRANGERS_MAX:])
        if fields:
            self._state.out.append(Notify("introduced", peer=peer))


def _parse_profile(peer: FeedId, item: bytes) -> dict[str, str]:
    """Return the name and picture that a message sets for its author; "" removes one."""
    try:
        message = _decode(item)
    except msgspec.DecodeError, UnicodeDecodeError, RecursionError:
        return {}
    about = message.content
    if (message.author, about.type, _link(about.about)) != (peer, "about", peer):
        return {}
    profile = {}
    if isinstance(about.name, str) and about.name.strip():
        profile["name"] = about.name[:TEXT_CHARACTERS_MAX]
    if is_blob_id(image := _link(about.image)):
        profile["image"] = image
    for field, value in (("name", about.name), ("image", about.image)):
        if isinstance(value, dict) and value.get("remove"):
            profile[field] = ""
    return profile


def _link(value: object) -> object:
    return value.get("link") if isinstance(value, dict) else value
