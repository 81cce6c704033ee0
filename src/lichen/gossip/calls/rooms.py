"""The client of Rooms 1 and 2: enters a room, tracks its attendants and dials friends in it.

Follows the Rooms 2 specification and ssb-room-client. Each version 2 call is tried first, with
version 1 as the fallback. Features do not identify the version, since go-ssb-room never lists
``room2``. Only joined rooms are called.
"""

from collections.abc import Iterable
from contextlib import suppress

import msgspec

from lichen.feed.message import FeedId
from lichen.feed.refs import is_feed_id
from lichen.feed.rooms import tunnel_address
from lichen.gossip.calls.part import CallName, CallPart
from lichen.gossip.calls.whoami import Whoami
from lichen.gossip.connections.attendance import Metadata, Presence, Room
from lichen.gossip.connections.schedule import Schedule
from lichen.gossip.connections.session import Listener, Session
from lichen.gossip.effects import Notify
from lichen.gossip.events import FROM_ROOM, Address, ConnectionId, RoomsChanged, TunnelRefused
from lichen.gossip.limits import (
    ATTENDANCE_REPORT_S,
    ATTENDANTS_MAX,
    METADATA_BYTES_MAX,
    NOTICE_BYTES_PER_CALL,
    REFUSED_TUNNELS_MAX,
    ROOM_HANGUP_S,
    ROOM_QUIET_S_MAX,
)
from lichen.gossip.state import CoreState
from lichen.wire.events import AnswerReceived, CallEnded, CallKind, ItemsReceived

METADATA = ("room", "metadata")
IS_ROOM = ("tunnel", "isRoom")
_ATTENDANTS = ("room", "attendants")
_ENDPOINTS = ("tunnel", "endpoints")
_VERSION_1 = ("tunnel", "room1")


class _Change(msgspec.Struct, frozen=True):
    """One item of ``room.attendants``; those of ``tunnel.endpoints`` are lists."""

    type: str
    id: FeedId = FeedId("")
    ids: list[FeedId] | None = None
    is_used_up: bool = msgspec.field(default=False, name="usedUp")
    """The introducer opens no more tunnels today. Rooms do not send this field."""


_decode_notice = msgspec.json.Decoder(_Change | list[FeedId] | None).decode
_decode_metadata = msgspec.json.Decoder(Metadata | bool).decode


class Attendance(CallPart):
    """Tracks who is present at rooms or at introducers, and dials friends through them."""

    __slots__ = ("_rooms", "_schedule", "_whoami")
    _source = FROM_ROOM
    """The source of the addresses, and the name of the timer that probes the connection."""

    def __init__(
        self, state: CoreState, schedule: Schedule, whoami: Whoami, rooms: dict[FeedId, Room]
    ) -> None:
        super().__init__(state)
        self._schedule = schedule
        self._whoami = whoami
        self._rooms = rooms

    def _keep_alive(self, connection: ConnectionId, now: float) -> None:
        """Probe a quiet connection."""
        session = self._state.sessions[connection]
        if now - session.received_at >= ROOM_QUIET_S_MAX / 2:
            self._whoami.test(session, now)
        self._state.timers.set(self._source, now + ROOM_QUIET_S_MAX, connection)

    def _report_presence(self, peer: FeedId, presence: Presence) -> None:
        self._state.out.append(Notify("room", peer=peer, detail=presence.value))

    def _settle(self, peer: FeedId, presence: Presence, now: float) -> None:
        room = self._rooms[peer]
        if room.presence is not presence:
            room.presence = presence
            self._report_presence(peer, presence)
            self._schedule.hurry_through(peer, now)
            self._state.timers.set("dial", now)

    def _read_list(self, session: Session, event: ItemsReceived, now: float) -> _Change | None:
        """Apply the items of a list, and return the last change among them."""
        last = None
        for item in event.items:
            calls = 1 + len(item) // NOTICE_BYTES_PER_CALL
            if not session.count_call(self._state.with_stalls(now), calls):
                self._state.close(session, "room-flood")
                break
            try:
                notice = _decode_notice(item)
            except ValueError, RecursionError:
                continue
            match notice:
                case _Change("joined", peer):
                    self._add(session.peer, peer, now)
                case _Change("left", peer):
                    self._remove(session.peer, peer, now)
                case _Change("state", _, ids) | (list() as ids):
                    self._replace(session.peer, (ids or [])[:ATTENDANTS_MAX], now)
            last = notice if isinstance(notice, _Change) else last
        return last

    def _replace(self, room: FeedId, peers: Iterable[FeedId], now: float) -> None:
        listed = dict.fromkeys(peers)
        for peer in [known for known in self._rooms[room].attendants if known not in listed]:
            self._remove(room, peer, now)
        for peer in listed:
            self._add(room, peer, now)

    def _add(self, room: FeedId, peer: FeedId, now: float) -> None:
        attendants = self._rooms[room].attendants
        if peer in attendants or len(attendants) >= ATTENDANTS_MAX:
            return
        if is_feed_id(peer) and peer not in (room, self._state.own):
            attendants[peer] = None
            self._consider(room, peer, now)

    def _remove(self, room: FeedId, peer: FeedId, now: float) -> None:
        self._rooms[room].attendants.pop(peer, None)
        self._consider(room, peer, now)

    def _consider(self, room_id: FeedId, peer: FeedId, now: float) -> None:
        """Dial a peer while it is in a room and is followed, a fellow or requested."""
        room = self._rooms[room_id]
        address = tunnel_address(room_id, peer)
        if peer in room.attendants and self._is_welcome(peer):
            room.dialled[peer] = None
            if self._schedule.appeared(Address(address, peer, False, self._source), now):
                self._state.timers.set("dial", now)
        elif peer in room.dialled:
            del room.dialled[peer]
            self._schedule.left(address)

    def follows_changed(self, now: float) -> None:
        """Start or stop dialling attendants after the follows or fellows have changed."""
        state = self._state
        replication = self._state.replication
        for room_id, room in self._rooms.items():
            for peer in {
                **replication.graph.edges(state.own),
                **replication.fellows,
                **room.dialled,
            }:
                self._consider(room_id, peer, now)

    def _is_welcome(self, peer: FeedId) -> bool:
        replication = self._state.replication
        is_known = replication.is_followed(peer) or replication.is_fellow(peer)
        return is_known or self._schedule.is_requested(peer)

    def may_tunnel(self, room_id: FeedId, peer: FeedId) -> bool:
        """Return whether a peer may connect through a room."""
        room = self._rooms.get(room_id)
        return room is not None and (room.has_alias or self._is_welcome(peer))


class RoomCalls(Attendance):
    """Attends the rooms of one node."""

    __slots__ = ("_steps",)

    def __init__(self, state: CoreState, schedule: Schedule, whoami: Whoami) -> None:
        super().__init__(state, schedule, whoami, state.rooms)
        self._steps: dict[CallName, Listener] = {
            METADATA: Listener(answer=self._described, end=self._ask_is_room, expects_error=True),
            IS_ROOM: Listener(answer=self._confirmed, end=self._denied, expects_error=True),
            _ATTENDANTS: Listener(items=self._listed, end=self._ask_endpoints, expects_error=True),
            _ENDPOINTS: Listener(items=self._listed, end=self._unlisted, expects_error=True),
        }
        self.events = {RoomsChanged: self._on_rooms_changed, TunnelRefused: self._on_refused}
        self.timers = {"room": self._keep_alive, "attendance": self._report}

    def _on_rooms_changed(self, event: RoomsChanged, now: float) -> None:
        state = self._state
        for session in state.sessions.values():
            if session.peer not in event.rooms:
                self.disconnected(session, now)
        joined = {peer: state.rooms.get(peer) or Room() for peer in event.rooms}
        state.rooms.clear()
        state.rooms |= joined
        for peer, room in state.rooms.items():
            room.has_alias = peer in event.with_alias
        for session in state.sessions.values():
            self.connected(session, now)
        state.timers.set("dial", now)
        state.timers.set("confidants", now)
        state.timers.set("rooms", now)

    def connected(self, session: Session, now: float) -> None:
        """Enter a room."""
        room = self._state.rooms.get(session.peer)
        if room is not None and room.presence is Presence.AWAY:
            room.presence = Presence.ENTERING
            self._ask(session, METADATA, CallKind.ASYNC)
            self._state.timers.set("room", now + ROOM_QUIET_S_MAX, session.connection)

    def disconnected(self, session: Session, now: float) -> None:
        """Forget who is in a room."""
        room = self._state.rooms.get(session.peer)
        if room is not None:
            session.calls.pop(room.call, None)
            self._state.timers.cancel("room", session.connection)
            self._replace(session.peer, (), now)
            room.presence = Presence.AWAY
            room.call = 0
            room.hangs_up |= now - room.unlisted_at < ROOM_HANGUP_S

    def _keep_alive(self, connection: ConnectionId, now: float) -> None:
        """Probe a quiet room, and request its list again if that stream has ended."""
        super()._keep_alive(connection, now)
        session = self._state.sessions[connection]
        if not self._state.rooms[session.peer].call:
            self._ask(session, METADATA, CallKind.ASYNC)

    def _ask(self, session: Session, name: CallName, kind: CallKind) -> None:
        call = session.open_call(self._state.out, name, b"[]", kind, self._steps[name])
        self._state.rooms[session.peer].call = call

    def _ask_is_room(self, session: Session, _event: object, _now: float) -> None:
        self._ask(session, IS_ROOM, CallKind.ASYNC)

    def _ask_endpoints(self, session: Session, _event: object, _now: float) -> None:
        self._ask(session, _ENDPOINTS, CallKind.SOURCE)

    def _described(self, session: Session, event: AnswerReceived, now: float) -> None:
        metadata = _parse_metadata(event.body)
        if metadata is None:
            self._ask_is_room(session, event, now)
        else:
            self._state.rooms[session.peer].metadata = metadata
            self._ask(session, _ATTENDANTS, CallKind.SOURCE)

    def _confirmed(self, session: Session, event: AnswerReceived, now: float) -> None:
        metadata = _parse_metadata(event.body)
        if metadata is None:
            self._denied(session, event, now)
        else:
            self._state.rooms[session.peer].metadata = Metadata(metadata.name, True, _VERSION_1)
            self._ask_endpoints(session, event, now)

    def _denied(self, session: Session, _event: object, now: float) -> None:
        self._state.rooms[session.peer].call = 0
        self._settle(session.peer, Presence.NO_ROOM, now)

    def _unlisted(self, session: Session, _event: CallEnded, now: float) -> None:
        """Continue without a list: a room may hide it from guests and still open their tunnels."""
        self._state.rooms[session.peer].call = 0
        self._replace(session.peer, (), now)
        self._settle(session.peer, Presence.PRESENT, now)

    def _listed(self, session: Session, event: ItemsReceived, now: float) -> None:
        self._read_list(session, event, now)
        self._state.timers.set_if_unset("attendance", now + ATTENDANCE_REPORT_S)
        self._settle(session.peer, Presence.PRESENT, now)

    def _on_refused(self, event: TunnelRefused, now: float) -> None:
        room = self._state.rooms.get(event.room)
        if room is not None:
            room.refused[event.peer] = None
            if len(room.refused) > REFUSED_TUNNELS_MAX:
                del room.refused[next(iter(room.refused))]
            self._state.timers.set_if_unset("attendance", now + ATTENDANCE_REPORT_S)

    def _report(self, _connection: ConnectionId, _now: float) -> None:
        self._state.out.append(Notify("room"))


def _parse_metadata(body: bytes) -> Metadata | None:
    """Parse a room's metadata; return None if the answer is not that of a room."""
    with suppress(ValueError, RecursionError):
        answer = _decode_metadata(body[:METADATA_BYTES_MAX])
        return Metadata() if answer is True else answer or None
    return None
