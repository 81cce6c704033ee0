"""A connection: secret handshake, box stream and muxrpc in one stack, without a socket.

The socket's owner passes bytes to ``receive_data``, handles the returned events, sends commands
with ``perform``, and writes ``data_to_send`` to the socket. One write may hold many frames, which
are packed into full boxes.

    connection = Connection(identity=..., network_key=..., ephemeral_seed=..., remote=None)
    events = connection.receive_data(received)      # RemoteProtocolError: handle .events, close
    connection.perform(SendItems(...))
    socket.write(connection.data_to_send())

A server gets ``Identified`` before it has answered the client, and must ``accept`` or ``refuse``.
To close cleanly, call ``say_goodbye`` and send the remaining data. Close the socket at once, or
when ``close_reason`` shows that the remote peer has said goodbye too.
"""

from typing import Self

from lichen.feed.identity import Identity
from lichen.feed.message import FeedId
from lichen.wire.boxstream import Boxer, Unboxer
from lichen.wire.errors import LocalProtocolError, RemoteProtocolError
from lichen.wire.events import Command, FrameArriving, GoodbyeReceived, Identified, Ready, WireEvent
from lichen.wire.handshake import ClientHandshake, HandshakeState, ServerHandshake
from lichen.wire.limits import CALLS_LOCAL_MAX, CALLS_STRANGER_MAX
from lichen.wire.muxrpc import Session

NORMAL_END = "goodbye"
REFUSED = "refused"
GIVEN_UP = "given-up"


class Connection:
    """One connection to a peer, from its first byte to its goodbye.

    ``close_reason`` is None while it is open, then a slug for what ended it. Nothing is sent after
    an error or a refusal.
    """

    __slots__ = (
        "_boxer",
        "_early_data",
        "_handshake",
        "_is_ready_reported",
        "_outgoing",
        "_reports_arriving",
        "_session",
        "_unboxer",
        "close_reason",
        "peer",
    )

    def __init__(
        self,
        *,
        identity: Identity,
        network_key: bytes,
        ephemeral_seed: bytes,
        remote: FeedId | None,
        calls_max: int = CALLS_STRANGER_MAX,
    ) -> None:
        """Start a handshake: as client of ``remote``, or as server if that is None."""
        self._prepare(calls_max)
        self._handshake: ClientHandshake | ServerHandshake | None = (
            ServerHandshake(identity, network_key, ephemeral_seed)
            if remote is None
            else ClientHandshake(identity, network_key, ephemeral_seed, remote)
        )
        self._outgoing += self._handshake.data_to_send()

    @classmethod
    def plain(cls, *, calls_max: int = CALLS_LOCAL_MAX) -> Self:
        """Make a connection without handshake and boxes, for sockets that the system guards.

        It is ready at once; the first ``receive_data``, even with no bytes, returns ``Ready``.
        """
        connection = cls.__new__(cls)
        connection._prepare(calls_max)
        connection._handshake = None
        return connection

    def _prepare(self, calls_max: int) -> None:
        self._session = Session(calls_max)
        self._boxer: Boxer | None = None
        self._unboxer: Unboxer | None = None
        self._outgoing = bytearray()
        self._early_data = b""
        self._is_ready_reported = False
        self._reports_arriving = False
        self.peer: FeedId | None = None
        self.close_reason: str | None = None

    @property
    def is_ready(self) -> bool:
        """Whether the handshake is complete and the connection still open."""
        return self._handshake is None and self.close_reason is None

    @property
    def queued_bytes(self) -> int:
        """Bytes that ``data_to_send`` would give, before boxing: for back-pressure."""
        return len(self._outgoing) + self._session.queued_bytes

    @property
    def unread_bytes(self) -> int:
        """Buffered bytes of an incomplete frame."""
        return self._session.unread_bytes

    @property
    def calls_max(self) -> int:
        """How many calls the remote peer may have open at once."""
        return self._session.calls_max

    @calls_max.setter
    def calls_max(self, calls_max: int) -> None:
        self._session.calls_max = calls_max

    def hold_ends(self) -> None:
        """Leave the remote peer's normal end of a stream unanswered until we end it ourselves."""
        self._session.holds_ends = True

    def report_arriving(self) -> None:
        """Report parts of frames from now on, so that a slow peer is not taken for a silent one."""
        self._reports_arriving = True

    def receive_data(self, data: bytes) -> list[WireEvent]:
        """Consume bytes from the socket and return their events.

        RemoteProtocolError ends the connection; its ``events`` came before the error and are valid.
        """
        if self.close_reason is not None:
            return []
        events: list[WireEvent] = []
        try:
            rest = data if self._handshake is None else self._shake_hands(data, events)
            if self._handshake is None:
                self._read_calls(rest, events)
        except RemoteProtocolError as error:
            self._give_up(error.reason)
            error.events = events
            raise
        return events

    def receive_eof(self) -> list[WireEvent]:
        """Handle the end of the socket's data; without a goodbye that is an error."""
        if self.close_reason is not None:
            return []
        if self._handshake is not None:
            error = self._handshake.receive_eof()
        elif self._session.has_received_goodbye:
            self.close_reason = NORMAL_END
            return []
        else:
            message = "the connection ended without a goodbye: cut off, or the peer crashed"
            error = RemoteProtocolError("unexpected-hangup", message)
        self._give_up(error.reason)
        raise error

    def accept(self) -> list[WireEvent]:
        """Let the identified client in; returns ``Ready``.

        Data that the client sent early is handled by the next ``receive_data``.
        """
        handshake = self._deciding_handshake()
        handshake.accept()
        self._early_data = self._begin_boxes(handshake)
        self._is_ready_reported = True
        return [Ready()]

    def refuse(self) -> None:
        """Turn the identified client away: nothing is answered, the socket is to be closed."""
        self._deciding_handshake()
        self._give_up(REFUSED)

    def perform(self, command: Command) -> None:
        """Pass a command to the session; it is dropped if the connection is closed."""
        if self.close_reason is not None:
            return
        if self._handshake is not None:
            raise LocalProtocolError("no calls before the handshake is complete")
        self._session.perform(command)

    def say_goodbye(self) -> None:
        """End our side of the connection; the remote peer's data is still read.

        During a handshake no goodbye can be sent, so the handshake is aborted.
        """
        if self._handshake is not None:
            self._give_up(GIVEN_UP)
            return
        self._session.say_goodbye()
        self._notice_end()

    def data_to_send(self) -> bytes:
        """Return and clear the bytes queued for the socket."""
        plain = self._session.data_to_send()
        if self._boxer is None:
            self._outgoing += plain
        elif not self._boxer.is_ended:
            self._outgoing += self._boxer.box(plain)
            if self._session.has_said_goodbye:
                self._outgoing += self._boxer.goodbye()
        data = bytes(self._outgoing)
        self._outgoing.clear()
        return data

    def _shake_hands(self, data: bytes, events: list[WireEvent]) -> bytes:
        """Feed the handshake; returns the first bytes of the box stream once it is complete."""
        handshake = self._handshake
        assert handshake is not None
        handshake.receive_data(data)
        self._outgoing += handshake.data_to_send()
        if isinstance(handshake, ServerHandshake):
            if handshake.state is HandshakeState.DECISION and self.peer is None:
                assert handshake.client is not None
                self.peer = handshake.client
                events.append(Identified(self.peer))
        elif handshake.state is HandshakeState.DONE:
            self.peer = handshake.server
            events.append(Identified(self.peer))
            return self._begin_boxes(handshake)
        return b""

    def _begin_boxes(self, handshake: ClientHandshake | ServerHandshake) -> bytes:
        self._outgoing += handshake.data_to_send()
        keys, rest = handshake.take_keys()
        self._boxer = Boxer(keys.send_key, keys.send_nonce)
        self._unboxer = Unboxer(keys.receive_key, keys.receive_nonce)
        self._handshake = None
        return rest

    def _read_calls(self, data: bytes, events: list[WireEvent]) -> None:
        if not self._is_ready_reported:
            self._is_ready_reported = True
            events.append(Ready())
        if self._early_data:
            data, self._early_data = self._early_data + data, b""
        unboxer = self._unboxer
        plain = data if unboxer is None else unboxer.receive_data(data)
        try:
            events += self._session.receive_data(plain)
        except RemoteProtocolError as error:
            events += error.events
            raise
        if unboxer is not None:
            if unboxer.error is not None:
                raise unboxer.error
            if unboxer.is_ended and not self._session.has_received_goodbye:
                if not self._session.is_between_frames:
                    raise RemoteProtocolError("frame-cut-short", "the goodbye came inside a frame")
                self._session.has_received_goodbye = True
                events.append(GoodbyeReceived())
        if self._reports_arriving and data and not events:
            is_between_boxes = unboxer is None or unboxer.is_between_boxes
            if not (is_between_boxes and self._session.is_between_frames):
                events.append(FrameArriving(self._session.arriving_call))
        self._notice_end()

    def _notice_end(self) -> None:
        session = self._session
        if session.has_said_goodbye and session.has_received_goodbye and self.is_ready:
            self.close_reason = NORMAL_END

    def _deciding_handshake(self) -> ServerHandshake:
        handshake = self._handshake
        if not isinstance(handshake, ServerHandshake) or self.peer is None:
            raise LocalProtocolError("nobody waits to be accepted or refused")
        return handshake

    def _give_up(self, reason: str) -> None:
        """Abort silently, dropping queued data and all keys."""
        self.close_reason = reason
        if self._handshake is not None:
            self._handshake.close()
        self._session.drop()
        self._boxer = None
        self._unboxer = None
        self._outgoing.clear()
