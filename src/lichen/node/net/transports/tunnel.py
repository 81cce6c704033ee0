"""``tunnel:ROOM:PEER``: a duplex call of a room that carries the bytes of another connection.

Two peers that cannot dial each other connect through a *room* (a server for that purpose) or an
*introducer* (a common friend). The link to that third peer is the *carrier*. The two run their own
handshake and encryption inside the call, as a ``Link`` whose asyncio transport is a ``Tunnel``.
This module has these ends; ``net/tunnels.py`` has the middle.

muxrpc, the protocol of calls, has no flow control for single calls, so a tunnel is full when the
room's socket is. A paused tunnel buffers incoming data, and pauses the room's socket only beyond a
limit, since that holds up all its other tunnels.

The connection to an introducer also carries replication, so its tunnels have flow control of their
own, from end to end.
"""

import asyncio
from collections.abc import Callable
from typing import TYPE_CHECKING, NamedTuple

from lichen.feed.addresses import encode_address
from lichen.feed.message import FeedId
from lichen.feed.rooms import room_of
from lichen.gossip.calls.introducer import AWAY, REASONS, UNKNOWN
from lichen.node.net.links import Link
from lichen.node.net.transports.route import Endpoint
from lichen.node.net.transports.transport import AnyAddress, Transport
from lichen.node.runtime import limits
from lichen.wire.events import BodyType, CallEnded, ItemsReceived, MuxrpcEvent

if TYPE_CHECKING:
    from lichen.node.net.relays import RelayedCall, Relays

# The failure reasons if the room is not connected, and if it cannot reach the peer.
ROOM_AWAY = "room-away"
NOT_IN_ROOM = "not-in-room"
WINDOW_BYTES = 256 << 10  # in transit through an introducer: 3 MB/s at a round trip of 80 ms
CREDIT_BYTES = 32 << 10  # the receiver confirms what it has read in steps of this size


class Tunnel(asyncio.Transport):
    """The asyncio transport of a link that runs through a room."""

    def __init__(self, call: "RelayedCall", link: Link) -> None:
        super().__init__({"room": call.carrier.peer})  # for ``Relays.admits``
        self._call = call
        self._link = link
        self._undelivered = bytearray()
        """The received bytes that wait while reading is paused."""
        self._unsent_bytes = 0
        """The bytes written since the room's socket became full."""
        self._is_paused = False
        self._is_closed = False
        self._has_received = False
        call.on_event = self._on_event
        call.drained = self._drained
        link.connection_made(self)

    def write(self, data: bytes | bytearray | memoryview) -> None:
        """Send bytes as items of the call."""
        if self._is_closed:
            return
        self._call.send_bytes(BodyType.BINARY, data)
        if self._call.carrier.is_full:
            self._unsent_bytes += len(data)
            self._link.pause_writing()

    def _drained(self) -> None:
        self._unsent_bytes = 0
        if self._link.is_full:
            self._link.resume_writing()

    def get_write_buffer_size(self) -> int:
        """Return this tunnel's share of the bytes queued for the room's socket."""
        return self._unsent_bytes

    def set_write_buffer_limits(self, high: int | None = None, low: int | None = None) -> None:
        """Do nothing: the limits of the room's socket apply."""

    def _on_event(self, event: MuxrpcEvent | None) -> None:
        """Deliver received bytes, or end the link. None means that the carrier is lost."""
        if isinstance(event, ItemsReceived):
            self._has_received = True
            self._undelivered += b"".join(event.items)
            self._deliver()
            return
        # The call has ended. What is buffered is delivered first, even during a pause.
        self._is_paused = False
        self._deliver()
        if reason := self._failure(event):
            self._link.abort(reason)
        elif self._link.peer is not None and self._link.is_open and not self._is_refusal(event):
            self._link.abort("closed-by-peer")
        else:
            # Let the stack name the step of the handshake at which the other end has hung up.
            self._link.eof_received()
        self.close()

    def _failure(self, event: MuxrpcEvent | None) -> str:
        """Return why the call has ended, or "" if the other end has closed it."""
        if event is None:
            return ROOM_AWAY
        # A call that ends before any byte has come back was not passed on by the room.
        return NOT_IN_ROOM if self._link.is_client and not self._has_received else ""

    def _is_refusal(self, event: MuxrpcEvent | None) -> bool:
        """Return whether the peer whom we dial has itself hung up during the handshake.

        If it has only lost its connection to the room, the room ends the call with an error.
        """
        is_orderly = isinstance(event, CallEnded) and event.error is None
        return is_orderly and self._link.is_client and not self._link.has_shaken_hands

    def _deliver(self) -> None:
        """Pass the buffered bytes on unless paused. Pause the carrier while too many remain."""
        if self._undelivered and not self._is_paused:
            data, self._undelivered = bytes(self._undelivered), bytearray()
            self._link.data_received(data)
        self._call.hold_back(is_held=len(self._undelivered) > limits.TUNNEL_HELD_BYTES_MAX)

    def pause_reading(self) -> None:
        """Buffer incoming data."""
        self._is_paused = True

    def resume_reading(self) -> None:
        """Deliver the buffered data."""
        self._is_paused = False
        asyncio.get_running_loop().call_soon(self._deliver)

    def close(self) -> None:
        """End the call after sending what was written."""
        if not self._is_closed:
            self._is_closed = True
            self._undelivered.clear()
            self._call.drop()
            asyncio.get_running_loop().call_soon(self._link.connection_lost, None)

    abort = close


class IntroducedTunnel(Tunnel):
    """A tunnel through an introducer, with at most ``WINDOW_BYTES`` in transit in each direction.

    Binary items are data, and use up the sender's *credit*. Each byte of a text item gives credit
    back: the other end has read another ``CREDIT_BYTES``. The introducer ends a tunnel that exceeds
    the window.
    """

    def __init__(self, call: "RelayedCall", link: Link) -> None:
        self._unsent = bytearray()
        self._credit_bytes = WINDOW_BYTES
        self._unconfirmed_bytes = 0
        """The received bytes for which no credit has been given back yet."""
        super().__init__(call, link)  # last, since it starts the handshake, which may write

    def write(self, data: bytes | bytearray | memoryview) -> None:
        """Send bytes as far as there is credit, unless the introducer's socket is full."""
        self._unsent += data
        if not self._call.carrier.is_full:
            self._send()
        if self._unsent:
            self._link.pause_writing()

    def _send(self) -> None:
        data = self._unsent[: self._credit_bytes]
        del self._unsent[: len(data)]
        self._credit_bytes -= len(data)
        if not self._is_closed:
            self._call.send_bytes(BodyType.BINARY, data)

    def _drained(self) -> None:
        self._send()
        if self._link.is_full and not self._unsent:
            self._link.resume_writing()

    def get_write_buffer_size(self) -> int:
        """Return how many bytes wait for credit or for the socket."""
        return len(self._unsent)

    def _on_event(self, event: MuxrpcEvent | None) -> None:
        if not isinstance(event, ItemsReceived):
            super()._on_event(event)
        elif event.body_type is BodyType.BINARY:
            self._unconfirmed_bytes += sum(map(len, event.items))
            super()._on_event(event)
        else:
            credit = self._credit_bytes + CREDIT_BYTES * sum(map(len, event.items))
            self._credit_bytes = min(credit, WINDOW_BYTES)  # whatever the other end claims
            if not self._call.carrier.is_full:
                self._drained()

    def _failure(self, event: MuxrpcEvent | None) -> str:
        if isinstance(event, CallEnded) and event.error in REASONS:
            return event.error
        if event is None:
            return AWAY
        return UNKNOWN if super()._failure(event) else ""  # the introducer's "not in the room"

    def _is_refusal(self, event: MuxrpcEvent | None) -> bool:
        # An introducer passes on only friends, and guests whose link the peer knows. So a hang-up
        # does not mean that the caller has to be followed, or that the link is used up.
        return False

    def _deliver(self) -> None:
        super()._deliver()
        # Credit is given only when the link has taken everything, so a pause stops the sender.
        if not self._undelivered and not self._is_closed:
            steps, self._unconfirmed_bytes = divmod(self._unconfirmed_bytes, CREDIT_BYTES)
            self._call.send_bytes(BodyType.TEXT, b"+" * steps)

    def close(self) -> None:
        """End the call after sending what there is credit for."""
        self._send()
        super().close()


class _TunnelEndpoint(NamedTuple):
    """The ``Endpoint`` of a peer behind a room or an introducer."""

    relays: "Relays"
    room: FeedId
    peer: FeedId
    invite: FeedId | None

    async def connect[AnyProtocol: asyncio.BaseProtocol](
        self, begin: Callable[[], AnyProtocol | None]
    ) -> AnyProtocol | None:
        call = self.relays.open_tunnel(self.room, self.peer, self.invite)
        link = begin()
        if isinstance(link, Link):
            self.relays.attach(call, link)
        else:
            call.drop()  # another endpoint has answered first
        return link


def tunnel_transport(relays: "Relays", invite: FeedId | None = None) -> Transport:
    """Return the transport through rooms and introducers.

    A guest, who is using a friend link, gives the link's key as ``invite``. An introducer passes on
    only guests who name it.
    """

    async def look_up(address: AnyAddress) -> list[Endpoint]:
        room = room_of(encode_address(address))
        return [_TunnelEndpoint(relays, room, address.key, invite)] if room and address.key else []

    return Transport(lambda address: room_of(encode_address(address)) is not None, look_up)
