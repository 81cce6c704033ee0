"""lichen.introduce: a peer serves tunnels to its mutual follows, on the ordinary connection.

The introducer makes the call, so peers that introduce nobody send nothing new. A friend accepts
by listing the keys of its friend links, and then gets lists like those of ``room.attendants``.
Other software refuses the call, and is neither listed nor called again on that connection.

Only public follows count, so nobody learns of a private one. Two friends are listed for each other
and connected only if each follows the other. Only the guest of a friend link, who names its key,
gets a tunnel without that. Nothing is offered or accepted in a tunnel.
"""

from collections.abc import Iterable
from contextlib import suppress
from math import inf

import msgspec

from lichen.feed.content import Contact
from lichen.feed.message import FeedId
from lichen.feed.refs import is_feed_id
from lichen.gossip.calls.part import CallPart, Method
from lichen.gossip.calls.rooms import Attendance
from lichen.gossip.calls.whoami import Whoami
from lichen.gossip.connections.attendance import Presence, Room
from lichen.gossip.connections.schedule import Schedule
from lichen.gossip.connections.session import Listener, Session
from lichen.gossip.effects import JoinCalls, Relay, ReportIntroducers
from lichen.gossip.events import FROM_INTRODUCER, IntroducingChanged, InvitesChanged
from lichen.gossip.exchange.replication import BLOCK, FOLLOW
from lichen.gossip.limits import ROOM_QUIET_S_MAX
from lichen.gossip.payloads import first_option
from lichen.gossip.state import CoreState
from lichen.wire.events import BodyType, CallEnded, CallKind, CallReceived, ItemsReceived, SendItems

INTRODUCE = ("lichen", "introduce")
TUNNEL_CONNECT = ("tunnel", "connect")
AWAY = "introducer-away"
UNKNOWN = "not-introduced"
USED_UP = "introducer-used-up"
BUSY = "introducer-busy"
REASONS = (UNKNOWN, USED_UP, BUSY)
"""The errors of tunnels. ``UNKNOWN`` does not reveal whether the target is present."""

TUNNELS_MAX = 64
"""Open tunnels: enough for eleven friends who all follow each other."""
FRIEND_TUNNELS_MAX = 16
"""Tunnels from and to one friend, which share its connection."""
PAIR_TUNNELS_MAX = 3
"""Open tunnels between two friends: both may dial at once, and a friend link needs another."""
TUNNEL_S = 1.0
"""The interval between a friend's tunnels after a burst.

Their targets would disconnect us for too many calls.
"""
TUNNELS_BURST = 32
"""Tunnels that a friend may ask for at once."""
INVITES_BYTES_MAX = 64 << 10
"""The size of a friend's list of keys: enough for twice as many friend links as it can have."""

_decode_keys = msgspec.json.Decoder(frozenset[FeedId]).decode


class _Offer(msgspec.Struct):
    """Our call to one friend."""

    session: Session
    call: int
    invites: frozenset[FeedId] | None = None
    """The keys of the friend's friend links; None unless the friend has accepted the offer."""
    listed: bytes = b""
    spent_until: float = -inf
    """When the friend may again ask for ``TUNNELS_BURST`` tunnels at once."""


class _Tunnel(msgspec.Struct, frozen=True):
    origin: Session
    call: int
    target: Session
    target_call: int
    invite: FeedId | None


def _is_direct_friend(state: CoreState, session: Session) -> bool:
    return "tunnel:" not in session.address and state.replication.is_publicly_followed(session.peer)


class Introducing(CallPart):
    """The introducer's side: decides who is listed and connected. The shell moves the bytes."""

    __slots__ = ("_listener", "_offers", "_setting", "_tunnels")

    def __init__(self, state: CoreState) -> None:
        super().__init__(state)
        self._setting = IntroducingChanged(is_on=False)
        self._offers: dict[FeedId, _Offer] = {}
        self._tunnels: list[_Tunnel] = []
        self._listener = Listener(items=self._accepted, end=self._ended, expects_error=True)
        self.events = {IntroducingChanged: self._on_changed}

    def _on_changed(self, event: IntroducingChanged, _now: float) -> None:
        self._setting = event
        self._review()

    def connected(self, session: Session, _now: float) -> None:
        """Offer tunnels to a mutual follow."""
        self._offer(session)

    def disconnected(self, session: Session, _now: float) -> None:
        """Take a friend off the lists."""
        if self._offers.pop(session.peer, None) is not None:
            self._review()

    def contacts_changed(self, contacts: Iterable[Contact]) -> None:
        """Apply new follows, unfollows and blocks among us and the connected peers."""
        if self._setting.is_on:
            here = {self._state.own, *(session.peer for session in self._state.sessions.values())}
            if any(contact.source in here and contact.target in here for contact in contacts):
                self._review()

    def _is_eligible(self, session: Session) -> bool:
        state = self._state
        if not (self._setting.is_on and _is_direct_friend(state, session)):
            return False
        return state.replication.graph.value(session.peer, state.own) == FOLLOW

    def _offer(self, session: Session) -> None:
        if self._is_eligible(session) and session.peer not in self._offers:
            out = self._state.out
            call = session.open_call(out, INTRODUCE, b"[]", CallKind.DUPLEX, self._listener)
            self._offers[session.peer] = _Offer(session, call)

    def _accepted(self, session: Session, event: ItemsReceived, _now: float) -> None:
        offer = self._offers[session.peer]
        is_known = self.serves(session.peer)
        with suppress(ValueError, RecursionError):
            offer.invites = _decode_keys(event.items[-1][:INVITES_BYTES_MAX])
        if self.serves(session.peer) and not is_known:
            self._review()

    def _ended(self, session: Session, event: CallEnded, _now: float) -> None:
        if self.serves(session.peer):
            self._offers[session.peer].invites = None
            self._review()
        if event.error == UNKNOWN:  # it knows the call, and may accept a later one
            self._offers.pop(session.peer, None)

    def serves(self, peer: FeedId) -> bool:
        """Return whether a peer has accepted our offer."""
        return peer in self._offers and self._offers[peer].invites is not None

    def _may_meet(self, origin: FeedId, target: FeedId, invite: FeedId | None = None) -> bool:
        if origin == target or not (self.serves(origin) and self.serves(target)):
            return False
        value = self._state.replication.graph.value
        edges = value(origin, target), value(target, origin)
        is_guest = invite in (self._offers[target].invites or ()) and BLOCK not in edges
        return is_guest or edges == (FOLLOW, FOLLOW)

    def _refusal(self, origin: FeedId, target: FeedId, invite: FeedId | None) -> str | None:
        if self._setting.is_used_up:
            return USED_UP
        return None if self._may_meet(origin, target, invite) else UNKNOWN

    def _review(self) -> None:
        """Bring the offers, the tunnels and the lists in line with the follows and the setting."""
        out = self._state.out
        for peer, offer in list(self._offers.items()):
            if not self._is_eligible(offer.session):
                offer.session.end_call(out, self._offers.pop(peer).call)
        for session in self._state.sessions.values():
            self._offer(session)
        for tunnel in self._open_tunnels():
            error = self._refusal(tunnel.origin.peer, tunnel.target.peer, tunnel.invite)
            if error is not None:
                for session, call in (
                    (tunnel.origin, tunnel.call),
                    (tunnel.target, tunnel.target_call),
                ):
                    session.end_call(out, call, error)
                    out.append(Relay(session.connection, CallEnded(call, error)))
        for peer, offer in self._offers.items():
            ids = [other for other in self._offers if self._may_meet(peer, other)]
            notice = {"type": "state", "ids": ids, "usedUp": self._setting.is_used_up}
            if self.serves(peer) and (listed := msgspec.json.encode(notice)) != offer.listed:
                offer.listed = listed
                offer.session.send(out, SendItems(offer.call, BodyType.JSON, (listed,)))

    def _open_tunnels(self) -> list[_Tunnel]:
        """Return the tunnels, without those whose calls have ended or lost their connections."""
        sessions = self._state.sessions
        self._tunnels = [
            tunnel
            for tunnel in self._tunnels
            if (tunnel.call in tunnel.origin.calls and tunnel.origin.connection in sessions)
            or (tunnel.target_call in tunnel.target.calls and tunnel.target.connection in sessions)
        ]
        return self._tunnels

    def _is_busy(self, origin: FeedId, target: FeedId, now: float) -> bool:
        offer = self._offers[origin]
        if offer.spent_until >= now + TUNNELS_BURST * TUNNEL_S:
            return True
        offer.spent_until = max(offer.spent_until, now) + TUNNEL_S
        pairs = [{tunnel.origin.peer, tunnel.target.peer} for tunnel in self._open_tunnels()]
        most = max(sum(peer in pair for pair in pairs) for peer in (origin, target))
        is_repeated = pairs.count({origin, target}) >= PAIR_TUNNELS_MAX
        return is_repeated or most >= FRIEND_TUNNELS_MAX or len(pairs) >= TUNNELS_MAX

    def open_tunnel(
        self, origin: Session, event: CallReceived, listener: Listener, now: float
    ) -> None:
        """Call the target of a friend's ``tunnel.connect``, or refuse."""
        out = self._state.out
        options = first_option(event.args)
        peer = options.get("target")
        invite = options.get("invite")
        peer = peer if is_feed_id(peer) else origin.peer
        invite = invite if is_feed_id(invite) else None
        error = self._refusal(origin.peer, peer, invite)
        if error is not None or self._is_busy(origin.peer, peer, now):
            origin.end_call(out, event.call, error or BUSY)
            return
        target = self._offers[peer].session
        args = msgspec.json.encode(
            [{"portal": self._state.own, "target": peer, "origin": origin.peer}]
        )
        call = target.open_call(out, TUNNEL_CONNECT, args, CallKind.DUPLEX, listener)
        origin.calls[event.call] = listener
        self._tunnels.append(_Tunnel(origin, event.call, target, call, invite))
        out.append(JoinCalls(origin.connection, event, target.connection, call))


class Introduced(Attendance):
    """The friend's side: accepts the offer of a followed peer, and attends it like a room."""

    __slots__ = ("_invites", "_listener")
    _source = FROM_INTRODUCER

    def __init__(self, state: CoreState, schedule: Schedule, whoami: Whoami) -> None:
        super().__init__(state, schedule, whoami, state.introducers)
        self._listener = Listener(items=self._listed, end=self._leave, expects_error=True)
        self.methods = {INTRODUCE: Method(CallKind.DUPLEX, self._serve)}
        self.timers = {"introducer": self._keep_alive}
        self.events = {InvitesChanged: self._on_invites_changed}
        self._invites: tuple[FeedId, ...] = ()

    def _on_invites_changed(self, event: InvitesChanged, _now: float) -> None:
        self._invites = event.keys
        for session in self._state.sessions.values():
            if session.peer in self._rooms:
                self._send_invites(session)

    def _send_invites(self, session: Session) -> None:
        call = self._rooms[session.peer].call
        keys = msgspec.json.encode(self._invites)
        session.send(self._state.out, SendItems(call, BodyType.JSON, (keys,)))

    def _serve(self, session: Session, event: CallReceived, now: float) -> None:
        state = self._state
        peer = session.peer
        if peer in state.rooms or peer in self._rooms or not _is_direct_friend(state, session):
            session.end_call(state.out, event.call, UNKNOWN)
            return
        self._rooms[peer] = Room(Presence.ENTERING, call=event.call)
        session.calls[event.call] = self._listener
        self._send_invites(session)
        state.timers.set("introducer", now + ROOM_QUIET_S_MAX, session.connection)

    def connected(self, session: Session, now: float) -> None:
        """Mark a connection that leads through an introducer, whoever has dialled."""
        if self._state.is_introduced(session.address):
            session.source = FROM_INTRODUCER
            self._state.timers.set("dial", now)  # its direct addresses

    def _listed(self, session: Session, event: ItemsReceived, now: float) -> None:
        if (last := self._read_list(session, event, now)) is not None:
            presence = Presence.USED_UP if last.is_used_up else Presence.PRESENT
            self._settle(session.peer, presence, now)

    def _report_presence(self, _peer: FeedId, _presence: Presence) -> None:
        self._state.out.append(ReportIntroducers())

    def follows_changed(self, now: float) -> None:
        """Leave the introducers that are no longer followed, and review whom to dial."""
        state = self._state
        for session in state.sessions.values():
            if session.peer in self._rooms and not _is_direct_friend(state, session):
                session.end_call(state.out, self._rooms[session.peer].call, UNKNOWN)
                self.disconnected(session, now)
        super().follows_changed(now)

    def _leave(self, session: Session, _event: CallEnded, now: float) -> None:
        self.disconnected(session, now)

    def disconnected(self, session: Session, now: float) -> None:
        """Forget an introducer and who is there."""
        if session.peer in self._rooms:
            self._state.timers.cancel("introducer", session.connection)
            self._replace(session.peer, (), now)
            self._settle(session.peer, Presence.AWAY, now)
            del self._rooms[session.peer]
