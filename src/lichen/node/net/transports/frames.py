"""A WebSocket (RFC 6455) as a byte stream: a protocol to the socket, a transport to a link.

    socket  <->  ClientFrames or ServerFrames  <->  Link (handshake, encryption, calls)

``websocket.py`` uses both ends. A host's *site*, its web server, also uses the server end, to
accept the computers of its circles as peers. The library ``wsproto`` does the framing.

Message boundaries are ignored, so no message is buffered, whatever length it claims. A text message
ends the connection. Compression is never negotiated, since the bytes are encrypted.
"""

import asyncio
from collections.abc import Mapping
from http import HTTPStatus
from typing import cast

from wsproto import ConnectionType, WSConnection, events
from wsproto.connection import ConnectionState
from wsproto.frame_protocol import CloseReason
from wsproto.utilities import ProtocolError

from lichen.feed.sites import CLOSE_CODES, SiteRefusal
from lichen.node.net.links import Link
from lichen.system.tcp import release_buffer

READ_BYTES = 16 * 1024  # parsed at a time, so that tiny frames cannot block the loop
MESSAGE_BYTES_MAX = 32 * 1024  # per message: other programs buffer and limit messages

_REFUSALS = {code: refusal for refusal, code in CLOSE_CODES.items()}
"""Why a site does not accept a caller, by the close code with which it says so."""
_ONLY_WEB_SOCKETS = (
    b"HTTP/1.1 426 Upgrade Required\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
    b"Connection: close\r\nContent-Type: text/plain\r\n\r\n"
    b"This is the WebSocket port of a Secure Scuttlebutt peer. It has no pages.\n"
)
"""The server's answer to a request that it cannot read, such as a browser's for a page."""


class _Frames(asyncio.BufferedProtocol, asyncio.Transport):
    """What both ends share. Apart from ``attach``, the public methods are asyncio's."""

    def __init__(self, side: ConnectionType) -> None:
        super().__init__()
        self._websocket = WSConnection(side)
        self._buffer = memoryview(bytearray(READ_BYTES))
        self._socket: asyncio.Transport
        self._protocol = asyncio.Protocol()
        """The link above; until ``attach``, a placeholder that ignores everything."""
        self._is_full = False
        """Whether the socket's send queue is full."""
        self._upgrade_decided = asyncio.Event()
        """Set when the server has agreed to the upgrade, or the connection has ended."""

    def attach(self, protocol: asyncio.BaseProtocol) -> None:
        """Put a protocol on top, which gets this object as its transport."""
        self._protocol = cast("asyncio.Protocol", protocol)
        protocol.connection_made(self)

    @property
    def _is_open(self) -> bool:
        return self._websocket.state is ConnectionState.OPEN and not self.is_closing()

    def get_buffer(self, sizehint: int) -> memoryview:
        return self._buffer

    def buffer_updated(self, nbytes: int) -> None:
        if self.is_closing():
            return
        data = bytearray()
        try:
            self._websocket.receive_data(bytes(self._buffer[:nbytes]))
            continues = all(self._handle(event, data) for event in self._websocket.events())
        except ProtocolError, ValueError:  # ValueError: a header in no known encoding
            continues = False
            if not self._websocket.client:
                self._socket.write(_ONLY_WEB_SOCKETS)
        if data:  # also before an end: these bytes came first
            self._protocol.data_received(bytes(data))
        if not continues:
            self.eof_received()
            self.close()

    def _handle(self, event: events.Event, data: bytearray) -> bool:
        """Answer an event or add its bytes to ``data``; return whether the connection continues."""
        match event:
            case events.BytesMessage():
                data += event.data
            case events.Request():
                self._send(events.AcceptConnection())
            case events.AcceptConnection():
                self._upgrade_decided.set()
            case events.Ping():
                if self._is_open and not self._is_full:  # else the answers would pile up
                    self._send(event.response())
            case _:  # text, a close or a rejection ends the connection
                return isinstance(event, events.Pong)
        return True

    def _send(self, event: events.Event) -> None:
        self._socket.write(self._websocket.send(event))

    def eof_received(self) -> None:
        if not self.is_closing():
            self._protocol.eof_received()

    def connection_lost(self, exc: Exception | None) -> None:
        self._upgrade_decided.set()
        release_buffer(self._socket)
        self._protocol.connection_lost(exc)

    def pause_writing(self) -> None:
        self._is_full = True
        self._protocol.pause_writing()

    def resume_writing(self) -> None:
        self._is_full = False
        self._protocol.resume_writing()

    def write(self, data: bytes | bytearray | memoryview[int]) -> None:
        if self._is_open:
            starts = range(0, len(data), MESSAGE_BYTES_MAX)
            pieces = (bytes(data[start : start + MESSAGE_BYTES_MAX]) for start in starts)
            self._socket.write(
                b"".join(map(self._websocket.send, map(events.BytesMessage, pieces)))
            )

    def close(self) -> None:
        if self.is_closing():
            return
        if self._websocket.state in {ConnectionState.OPEN, ConnectionState.REMOTE_CLOSING}:
            self._send(events.CloseConnection(CloseReason.NORMAL_CLOSURE))
        self._socket.close()
        self._upgrade_decided.set()

    def abort(self) -> None:
        self._socket.abort()

    def is_closing(self) -> bool:
        return self._socket.is_closing()

    def pause_reading(self) -> None:
        self._socket.pause_reading()

    def resume_reading(self) -> None:
        self._socket.resume_reading()

    def get_extra_info(self, name: str, default: object = None) -> object:
        return self._socket.get_extra_info(name, default)

    def get_write_buffer_size(self) -> int:
        return self._socket.get_write_buffer_size()

    def set_write_buffer_limits(self, high: int | None = None, low: int | None = None) -> None:
        self._socket.set_write_buffer_limits(high, low)


class ClientFrames(_Frames):
    """The client end. Await ``opened``, and then ``attach`` the link."""

    def __init__(self, authority: str, path: str, headers: Mapping[str, str] | None = None) -> None:
        """Prepare a request with ``authority`` as its header ``Host``, and extra ``headers``."""
        super().__init__(ConnectionType.CLIENT)
        self._authority = authority
        self._path = path
        self._rejection_status = 0
        """The status of an HTTP response that has rejected the upgrade; 0 if there was none."""
        self._headers = [(name.encode(), text.encode()) for name, text in (headers or {}).items()]

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Request the upgrade to a WebSocket."""
        self._socket = cast("asyncio.Transport", transport)
        try:
            self._send(events.Request(self._authority, self._path, extra_headers=self._headers))
        except UnicodeError:  # the host name is invalid in a header
            self.abort()

    def _handle(self, event: events.Event, data: bytearray) -> bool:
        if isinstance(event, events.RejectConnection):
            self._rejection_status = event.status_code
        refusal = _REFUSALS.get(event.code) if isinstance(event, events.CloseConnection) else None
        if refusal and isinstance(self._protocol, Link):
            # The link reports the first reason that it gets, so the user learns the site's.
            self._protocol.abort(refusal)
        return super()._handle(event, data)

    async def opened(self) -> None:
        """Wait until the server has agreed. Raises OSError if it does not."""
        await self._upgrade_decided.wait()
        if not self._is_open:
            # A reverse proxy answers with 502 or the like when the computer behind it is off.
            is_down = self._rejection_status >= HTTPStatus.INTERNAL_SERVER_ERROR
            raise OSError("website-down" if is_down else "no-websocket")


class ServerFrames(_Frames):
    """The server end."""

    def __init__(self, protocol: asyncio.BaseProtocol) -> None:
        super().__init__(ConnectionType.SERVER)
        self._protocol_to_attach = protocol

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Attach the link at once, so that the handshake limits also cover the HTTP upgrade."""
        self._socket = cast("asyncio.Transport", transport)
        self.attach(self._protocol_to_attach)

    def accept(self, key: bytes) -> None:
        """Answer a request that a web server has read; ``key`` is its ``Sec-WebSocket-Key``."""
        # wsproto must see a request. The web server has consumed the real one, so this stands in.
        headers = [
            (b"host", b"site"),
            (b"connection", b"upgrade"),
            (b"upgrade", b"websocket"),
            (b"sec-websocket-version", b"13"),
            (b"sec-websocket-key", key),
        ]
        self._websocket.initiate_upgrade_connection(headers, "/")
        for event in self._websocket.events():
            self._handle(event, bytearray())

    def keep_alive(self) -> None:
        """Send a frame that needs no answer, so that a proxy does not close an idle connection."""
        if self._is_open and not self._is_full:
            self._send(events.Pong())

    def refuse(self, refusal: SiteRefusal) -> None:
        """Tell the client why a site does not accept it. Nothing is sent after that."""
        if self._is_open:
            self._send(events.CloseConnection(CLOSE_CODES[refusal]))
