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
from lichen.gossip.calls.part import CallPart
from lichen.gossip.connections.session import Listener, Session
from lichen.gossip.effects import Notify
from lichen.gossip.events import ConnectionId, IntroductionWanted
from lichen.gossip.exchange.notes import decode_note
from lichen.gossip.parts import Parts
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


class _Asking(msgspec.Struct):
    """The state of the request to one stranger."""

    fields: dict[str, str] = {}
    call: int = 0
    first: int = 1
    count: int = 0
    size: int = 0


class Introductions(CallPart):
    """Fetches the profiles of strangers, on ``IntroductionWanted``."""

    __slots__ = ("_asking", "_listener", "known")

    def __init__(self, parts: Parts) -> None:
        super().__init__(parts)
        self.known: Mapping[FeedId, Mapping[str, str]] = {}
        """``name`` and ``image`` by stranger. Never mutated, so any thread may read it."""
        self._asking: dict[ConnectionId, _Asking] = {}
        self._listener = Listener(items=self._receive, end=self._ended, expects_error=True)
        self.timers = {"introduction": self._look}
        self.events = {IntroductionWanted: self._on_wanted}

    def _on_wanted(self, event: IntroductionWanted, now: float) -> None:
        parts = self._parts
        if not parts.is_stranger(event.peer) or (event.peer in self.known and not event.is_anew):
            return
        for connection, session in parts.sessions.items():
            if session.peer == event.peer and connection not in self._asking:
                self._asking[connection] = _Asking()
                parts.timers.set("introduction", now + WAIT_S, connection)

    def disconnected(self, session: Session, _now: float) -> None:
        """Retain the fields received so far."""
        asking = self._asking.pop(session.connection, None)
        if asking is not None and asking.size:
            self._remember(session.peer, asking.fields)

    def _look(self, connection: ConnectionId, now: float) -> None:
        parts = self._parts
        session = parts.sessions[connection]
        if self._asking[connection].call:
            self._finish(session)
        elif not parts.is_stranger(session.peer):
            del self._asking[connection]
        elif session.ebt and not session.ebt.has_heard and now < session.since + WAIT_S_MAX:
            parts.timers.set("introduction", now + WAIT_S, connection)
        else:
            self._ask(session, 1)
            parts.timers.set("introduction", now + ANSWER_S_MAX, connection)

    def _ask(self, session: Session, first: int) -> None:
        asking = self._asking[session.connection]
        asking.first, asking.count = first, 0
        session.is_asked_for_receipt = True  # ssb-replicate answers both calls by asking back
        options = {"id": session.peer, "seq": first, "limit": MESSAGES_MAX, "keys": False}
        args = msgspec.json.encode([options])
        asking.call = session.open_call(
            self._parts.out, ("createHistoryStream",), args, CallKind.SOURCE, self._listener
        )

    def _receive(self, session: Session, event: ItemsReceived, _now: float) -> None:
        asking = self._asking[session.connection]
        for item in event.items:
            asking.count += 1
            asking.size += len(item)
            if asking.count > MESSAGES_MAX or asking.size > BYTES_MAX:
                self._finish(session)
                return
            asking.fields |= _said_of_itself(session.peer, item)

    def _ended(self, session: Session, _event: CallEnded, _now: float) -> None:
        asking = self._asking[session.connection]
        if asking.first == 1 and asking.count == MESSAGES_MAX:
            note = session.ebt.declined.get(session.peer, -1) if session.ebt else -1
            self._ask(session, max(MESSAGES_MAX, decode_note(note).sequence - MESSAGES_MAX) + 1)
        else:
            self._finish(session)

    def _finish(self, session: Session) -> None:
        parts, asking = self._parts, self._asking.pop(session.connection)
        parts.timers.cancel("introduction", session.connection)
        if asking.call in session.calls:
            session.end_call(parts.out, asking.call)
        self._remember(session.peer, asking.fields)
        image = asking.fields.get("image")
        if is_blob_id(image) and parts.blobs.store is not None:
            parts.blobs.want(image)

    def _remember(self, peer: FeedId, fields: Mapping[str, str]) -> None:
        self.known = dict([*self.known.items(), (peer, fields)][-STRANGERS_MAX:])
        if fields:
            self._parts.out.append(Notify("introduced", peer=peer))


def _said_of_itself(peer: FeedId, item: bytes) -> dict[str, str]:
    """Return the name and picture that a message sets for its author; "" removes one."""
    try:
        message = _decode(item)
    except (msgspec.DecodeError, UnicodeDecodeError, RecursionError):
        return {}
    about = message.content
    if (message.author, about.type, _link(about.about)) != (peer, "about", peer):
        return {}
    said = {}
    if isinstance(about.name, str) and about.name.strip():
        said["name"] = about.name[:TEXT_CHARACTERS_MAX]
    if is_blob_id(image := _link(about.image)):
        said["image"] = image
    for field, value in (("name", about.name), ("image", about.image)):
        if isinstance(value, dict) and value.get("remove"):
            said[field] = ""
    return said


def _link(value: object) -> object:
    return value.get("link") if isinstance(value, dict) else value
