"""lichen.addresses: mutual follows tell each other where they can be dialled.

The argument is the caller's whole list, which replaces its earlier one in the address book. It is
sent and used only while both follow each other publicly, so it reveals no private follow. The two
sides learn of a follow at different times, so the latest list of a connection waits until then.

Only public IP addresses, onions and tunnels of the caller itself are accepted. A host name could
resolve to an address in our own network.
"""

import re
from collections.abc import Iterator

import orjson

from lichen.feed.addresses import (
    AddressError,
    NetAddress,
    encode_address,
    is_ip,
    is_public,
    parse_addresses,
)
from lichen.feed.message import FeedId
from lichen.feed.rooms import room_of, tunnel_address
from lichen.gossip.calls.part import CallPart, Method
from lichen.gossip.connections.schedule import Schedule
from lichen.gossip.connections.session import Listener, Session
from lichen.gossip.effects import ForgetAddress, SaveAddress
from lichen.gossip.events import (
    FROM_ADDRESS,
    FROM_FRIEND,
    Address,
    ConnectionId,
    OwnAddressesChanged,
)
from lichen.gossip.exchange.replication import FOLLOW
from lichen.gossip.payloads import first_argument
from lichen.gossip.state import CoreState
from lichen.wire.events import CallKind, CallReceived

ADDRESSES = ("lichen", "addresses")
ADDRESSES_MAX = 8
"""Addresses of one friend: two for each way of being reached."""
ARGS_BYTES_MAX = 4096
"""A longer argument is ignored; eight tunnel addresses take a third of it."""
BURST_MAX = 5
"""Lists of one friend that are used at once: after a start, its addresses come one by one."""
CHANGE_S = 60.0
"""The interval between further lists of a friend, each of which costs writes and dials."""

_KEPT_SOURCES = (FROM_ADDRESS, FROM_FRIEND)
_LISTENER = Listener(expects_error=True)  # other programs do not know the call
_match_onion = re.compile(r"[a-z2-7]{56}\.onion").fullmatch


class AddressCalls(CallPart):
    """Tells the own addresses to mutual follows, and saves theirs."""

    __slots__ = ("_own", "_schedule", "_spent_until", "_waiting")

    def __init__(self, state: CoreState, schedule: Schedule) -> None:
        super().__init__(state)
        self._schedule = schedule
        self._own: tuple[str, ...] | None = None
        """The own addresses; None while this peer has never offered any."""
        self._waiting: dict[ConnectionId, bytes] = {}
        self._spent_until: dict[FeedId, float] = {}
        """When each friend may again send ``BURST_MAX`` lists at once. It outlasts connections."""
        self.methods = {ADDRESSES: Method(CallKind.ASYNC, self._serve)}
        self.timers = {"addresses": self._use_waiting}
        self.events = {OwnAddressesChanged: self._on_own_changed}

    def _is_mutual(self, peer: FeedId) -> bool:
        replication = self._state.replication
        follows_us = replication.graph.value(peer, replication.own) == FOLLOW
        return follows_us and replication.seems_followed(peer)

    def _on_own_changed(self, event: OwnAddressesChanged, now: float) -> None:
        if event.addresses != self._own:
            self._own = event.addresses
            for session in self._state.sessions.values():
                self.connected(session, now)

    def connected(self, session: Session, _now: float) -> None:
        """Tell a mutual follow the own addresses."""
        if self._own is not None and self._is_mutual(session.peer):
            args = orjson.dumps([self._own])
            session.open_call(self._state.out, ADDRESSES, args, CallKind.ASYNC, _LISTENER)

    def disconnected(self, session: Session, _now: float) -> None:
        """Drop a list that still waits; the friend tells it again on the next connection."""
        self._waiting.pop(session.connection, None)

    def review(self, peer: FeedId, session: Session | None, now: float) -> None:
        """Exchange addresses with a peer if the follow is mutual, or else forget what it told."""
        if not self._is_mutual(peer):
            self._replace(peer, [], now)
        elif session is not None:
            self.connected(session, now)
            self._use_waiting(session.connection, now)

    def _serve(self, session: Session, event: CallReceived, now: float) -> None:
        session.answer(self._state.out, event.call, b"true")
        if len(event.args) <= ARGS_BYTES_MAX and not session.is_in_process:
            self._waiting[session.connection] = event.args
            self._use_waiting(session.connection, now)

    def _use_waiting(self, connection: ConnectionId, now: float) -> None:
        peer = self._state.sessions[connection].peer
        if connection not in self._waiting or not self._is_mutual(peer):
            return
        spent_until = max(self._spent_until.get(peer, now), now)
        allowed_at = spent_until - (BURST_MAX - 1) * CHANGE_S
        if now < allowed_at:
            self._state.timers.set("addresses", allowed_at, connection)
            return
        texts = first_argument(self._waiting.pop(connection))
        if isinstance(texts, list):
            allows_loopback = self._schedule.allows_loopback
            usable = _usable(texts[:ADDRESSES_MAX], peer, allows_loopback=allows_loopback)
            if self._replace(peer, list(usable), now):
                self._spent_until[peer] = spent_until + CHANGE_S

    def _replace(self, peer: FeedId, addresses: list[str], now: float) -> bool:
        """Replace what a friend has told; return whether the address book has changed."""
        out = self._state.out
        schedule = self._schedule
        count = len(out)
        for old in list(schedule.of(peer)):
            if old.source == FROM_FRIEND and old.address not in addresses:
                schedule.remove(old)
                out.append(ForgetAddress(old.address))
        for address in addresses:
            # An address from the friend's link is taken over, so that it is replaced in its turn.
            if schedule.is_saved(address) and schedule.source(address) in _KEPT_SOURCES:
                continue
            if entry := schedule.add(Address(address, peer, source=FROM_FRIEND), now):
                entry.source = FROM_FRIEND
                out.append(SaveAddress(address, peer, True, 0, FROM_FRIEND))
        if len(out) > count:
            self._state.timers.set("dial", now)
        return len(out) > count


def _usable(texts: list[object], peer: FeedId, *, allows_loopback: bool) -> Iterator[str]:
    """Yield the addresses that may be dialled for a friend, in normal form."""
    for text in texts:
        if not isinstance(text, str):
            continue
        if (introducer := room_of(text)) is not None:
            if text == tunnel_address(introducer, peer):
                yield text
            continue
        try:
            address = parse_addresses(text)[0]
        except AddressError:
            continue
        if not isinstance(address, NetAddress) or address.key != peer or not address.port:
            continue
        host = address.host
        is_literal = is_ip(address.host) and "%" not in address.host
        if _match_onion(host):
            yield encode_address(NetAddress(host, address.port, peer, transport="onion"))
        elif is_literal and is_public(host, set(), allows_loopback=allows_loopback):
            yield encode_address(NetAddress(host, address.port, peer))
