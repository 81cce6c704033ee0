"""``tunnel:ROOM:PEER``: a duplex call of a room that carries the bytes of another connection.

muxrpc has no flow control for single calls, so a tunnel is full when the room's socket is. A paused
tunnel buffers incoming data, and pauses the room's socket only beyond a limit.
"""

import asyncio
from collections.abc import Callable
from typing import TYPE_CHECKING, NamedTuple

from lichen.feed.addresses import encode_address
from lichen.feed.message import FeedId
from lichen.feed.rooms import room_of
from lichen.node import limits
from lichen.node.net.links import Link
from lichen.node.net.transports.route import AnyProtocol, Endpoint
from lichen.node.net.transports.transport import AnyAddress, Transport
from lichen.wire.events import BodyType, ItemsReceived, MuxrpcEvent, SendItems

if TYPE_CHECKING:
    from lichen.node.net.relays import RelayedCall, Relays

ROOM_AWAY = "room-away"
NOT_IN_ROOM = "not-in-room"


class Tunnel(asyncio.Transport):
    """The asyncio transport of a link that runs through a room."""

    def __init__(self, call: "RelayedCall", link: Link) -> None:
        super().__init__({"room": call.carrier.peer})
        self._call = call
        self._link = link
        self._held = bytearray()
        self._unsent_bytes = 0
        """The bytes written since the room's socket became full."""
        self._is_paused = self._is_closed = self._has_received = False
        call.on_event, call.drained = self._on_event, self._drained
        link.connection_made(self)

    def write(self, data: bytes | bytearray | memoryview) -> None:
        """Send bytes as items of the call."""
        if self._is_closed:
            return
        size = limits.TUNNEL_FRAME_BYTES
        items = [bytes(data[at : at + size]) for at in range(0, len(data), size)]
        self._call.send(SendItems(self._call.number, BodyType.BINARY, items))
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
        if isinstance(event, ItemsReceived):
            self._has_received = True
            self._held += b"".join(event.items)
            self._deliver()
            return
        self._is_paused = False
        self._deliver()
        if event is None:
            self._link.abort(ROOM_AWAY)
        elif self._link.is_client and not self._has_received:
            self._link.abort(NOT_IN_ROOM)
        elif self._link.peer is not None and self._link.is_open:
            self._link.abort("closed-by-peer")
        else:
            self._link.eof_received()
        self.close()

    def _deliver(self) -> None:
        if self._held and not self._is_paused:
            data, self._held = bytes(self._held), bytearray()
            self._link.data_received(data)
        self._call.hold_back(is_held=len(self._held) > limits.TUNNEL_HELD_BYTES_MAX)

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
            self._held.clear()
            self._call.drop()
            asyncio.get_running_loop().call_soon(self._link.connection_lost, None)

    abort = close


class _Attendant(NamedTuple):
    relays: "Relays"
    room: FeedId
    peer: FeedId

    async def connect(self, begin: Callable[[], AnyProtocol | None]) -> AnyProtocol | None:
        call = self.relays.open_tunnel(self.room, self.peer)
        link = begin()
        if isinstance(link, Link):
            Tunnel(call, link)
        else:
            call.drop()
        return link


def tunnel_transport(relays: "Relays") -> Transport:
    """Return the transport through the rooms of one peer."""

    async def look_up(address: AnyAddress) -> list[Endpoint]:
        room = room_of(encode_address(address))
        return [_Attendant(relays, room, address.key)] if room and address.key else []

    return Transport(lambda address: room_of(encode_address(address)) is not None, look_up)
