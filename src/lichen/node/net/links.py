"""Links: each feeds the bytes of one socket to a ``wire.Connection`` and the events to an owner.

A ``Connection`` is the protocol *stack* without I/O: the secret handshake, the encryption, and
muxrpc's numbered calls. A *plain* one, on a Unix socket, has only the calls. A ``Link`` is the
asyncio protocol around it. Instead of a socket it may use a *tunnel*: a call on another link, its
*carrier*, which leads to a room or to a friend who relays.

The *owner* can change during a link's life: for example, a ``Dial`` owns an outgoing link until the
handshake is done, and then the peer's shell does. A link makes no decisions. It measures its send
queue, enforces the handshake timeout, and reports the first close reason that it was given. A
*reason* is a slug that ``failures.py`` describes.

Times are on the *listening clock* (``listening.py``), which stands still while the event loop
cannot read. So no peer is blamed for time in which we did not read.
"""

import asyncio
import socket
from contextlib import suppress
from typing import Protocol, cast

from lichen.feed.message import FeedId
from lichen.node.net.listening import Deadline, listening_time
from lichen.node.runtime import limits
from lichen.system.tcp import release_buffer, tcp_option
from lichen.wire.connection import Connection
from lichen.wire.errors import LocalProtocolError, RemoteProtocolError
from lichen.wire.events import (
    CallReceived,
    Command,
    GoodbyeReceived,
    Identified,
    MuxrpcEvent,
    Ready,
    WireEvent,
)


class LinkOwner(Protocol):
    """Receives the events of a link. A subclass can omit the methods that have a default."""

    def identified(self, link: Link, peer: FeedId) -> bool:
        """Return whether this peer may connect; called before a server's last handshake message.

        The owner may call ``allow_calls`` here. A plain link has no handshake, and does not ask.
        """
        return False

    def ready(self, link: Link) -> None:
        """Handle the end of the handshake."""
        return

    def received(self, link: Link, event: MuxrpcEvent) -> None:
        """Handle one event of the session."""
        return

    def drained(self, link: Link) -> None:
        """Handle a drained send queue, or the end of a batch of received events."""
        return

    def lost(self, link: Link, reason: str) -> None:
        """Handle the loss of the link. Called exactly once."""
        return


class Link(asyncio.Protocol):
    """A connected socket and the protocol stack above it."""

    def __init__(self, owner: LinkOwner, connection: Connection, *, is_client: bool) -> None:
        self.owner = owner
        self.is_client = is_client
        """Whether this side has dialled."""
        self.peer: FeedId | None = None
        """The id of the other end, once the handshake has shown it. A dial sets it beforehand."""
        self.address = ""
        """The address that was dialled or that other code has set, or else "IP:PORT"."""
        self.has_shaken_hands = False
        """Whether the handshake has succeeded."""
        self.is_lost = False
        """Whether the socket is closed, and the owner has been told."""
        self.is_full = False
        """Whether the send queue has passed its upper limit, and has not drained since."""
        self.acknowledges_at_once = False
        """Whether TCP acknowledges received data without delay, for a local program on TCP.

        JavaScript writes a call in pieces, and holds the second until TCP acknowledges the first.
        Linux would do that after 40 ms.
        """
        self._connection = connection
        self._reason = ""
        """The first reason that was given for closing; empty until then."""
        self._last_remote_call = 0
        self._may_reuse_numbers = False
        """Whether the peer has opened a call out of order, perhaps with a used number."""
        self._transport: asyncio.Transport | None = None
        self._timer: Deadline | None = None
        """The timeout of the handshake, or later that of closing."""
        self._is_paused = False
        self._is_carrier_paused = False
        self._resumed_at = 0.0
        self._resuming: asyncio.Handle | None = None
        """The scheduled call of ``_resume``, which a new pause cancels."""

    @property
    def is_open(self) -> bool:
        """Return whether commands still reach the peer."""
        return not self.is_lost and not self._reason

    @property
    def is_paused(self) -> bool:
        """Return whether reading is paused, for this link or for the one that carries it."""
        return self._is_paused or self._is_carrier_paused

    @property
    def read_since(self) -> float:
        """Return since when the link was read without a pause, on the listening clock.

        A deadline for the peer counts from then. During a pause, it is the present.
        """
        return listening_time() if self.is_paused else self._resumed_at

    def set_held(self, *, is_held: bool) -> None:
        """Record whether the link that carries this one's tunnel is paused."""
        if self._is_carrier_paused and not is_held:
            self._resumed_at = listening_time()
        self._is_carrier_paused = is_held

    def allow_calls(self, calls_max: int) -> None:
        """Set how many calls the peer may have open at once."""
        self._connection.calls_max = calls_max

    def hold_ends(self) -> None:
        """Delay the answer to the peer's normal end of a stream until we end it too."""
        self._connection.hold_ends()

    def report_arriving(self) -> None:
        """Also report incomplete frames, so that the owner does not take a slow peer for silent."""
        self._connection.report_arriving()

    @property
    def transport(self) -> asyncio.Transport:
        """Return the socket's transport."""
        assert self._transport is not None, "the link is not connected yet"
        return self._transport

    @property
    def host(self) -> str:
        """Return the IP address of the other end; empty for a local socket."""
        name = self.transport.get_extra_info("peername")
        return str(name[0]) if isinstance(name, tuple) else ""

    @property
    def queued_bytes(self) -> int:
        """Return how many bytes wait to be sent."""
        if self._transport is None or self.is_lost:
            return 0
        return self._transport.get_write_buffer_size() + self._connection.queued_bytes

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Start the stack: the client speaks first."""
        self._transport = cast("asyncio.Transport", transport)
        if self._reason:  # closed before the socket was attached
            self._transport.abort()
            return
        self._transport.set_write_buffer_limits(limits.WRITE_BYTES_HIGH, limits.WRITE_BYTES_LOW)
        self._set_tcp_option("TCP_NODELAY", 1)  # asyncio omits it for accepted sockets on Windows
        # Keep little in the kernel's queue: new messages wait behind it, and it cannot be taken
        # back.
        self._set_tcp_option("TCP_NOTSENT_LOWAT", limits.UNSENT_BYTES_MAX)
        if not self.address:
            name = transport.get_extra_info("peername")
            self.address = f"{name[0]}:{name[1]}" if isinstance(name, tuple) else ""
        self._resumed_at = listening_time()
        self._timer = Deadline(self._resumed_at + limits.HANDSHAKE_S_MAX, self._check_handshake)
        self._handle(self._connection.receive_data(b""))
        self.flush()

    def data_received(self, data: bytes) -> None:
        """Pass bytes to the stack, and its events to the owner."""
        if not self.is_open:
            return
        try:
            events = self._connection.receive_data(bytes(data))  # Windows passes a bytearray
        except RemoteProtocolError as error:
            self._handle(error.events)  # the valid ones that preceded the error
            self.close(error.reason)
            return
        self._handle(events)
        self.flush()
        if self.acknowledges_at_once:
            self._set_tcp_option("TCP_QUICKACK", 1)  # the kernel resets this option
        if self.queued_bytes > limits.QUEUED_BYTES_MAX:
            # The peer keeps calling but does not read the answers.
            self.abort("never-reads")

    def eof_received(self) -> bool:
        """Record whether the peer said goodbye before it hung up; the socket then closes."""
        try:
            self._handle(self._connection.receive_eof())
        except RemoteProtocolError as error:
            self._reason = self._reason or error.reason
        self._reason = self._reason or "closed-by-peer"
        self._cut_off_later()
        return False

    def connection_lost(self, exc: Exception | None) -> None:
        """Notify the owner, once."""
        if self.is_lost:  # Windows may report a reset twice
            return
        if self._timer is not None:
            self._timer.cancel()
        self.is_lost = True
        release_buffer(self._transport)
        self.owner.lost(self, self._reason or ("connection-reset" if exc else "closed-by-peer"))

    def pause_writing(self) -> None:
        """Mark the send queue as full."""
        self.is_full = True

    def resume_writing(self) -> None:
        """Notify the owner that the send queue has drained."""
        self.is_full = False
        self.owner.drained(self)

    def perform(self, command: Command) -> None:
        """Queue one command on the session; ``flush`` sends it. A closed link drops it.

        A peer can reuse the number of an ended stream for another kind of call before we have
        answered the first. An invalid command is then the peer's error, and aborts the link.
        Otherwise it is our own bug, and raises ``LocalProtocolError``.
        """
        try:
            if self.is_open:
                self._connection.perform(command)
        except LocalProtocolError:
            if not self._may_reuse_numbers:
                raise
            self.abort("call-number-reused")

    def flush(self) -> None:
        """Send what the stack has ready."""
        if self._transport is not None and not self.is_lost:
            data = self._connection.data_to_send()
            if data:
                self._transport.write(data)

    def pause_reading(self) -> None:
        """Leave incoming data in the kernel's buffer, which stalls the sender."""
        self._is_paused = True
        if self._resuming is not None:
            self._resuming.cancel()
        if self.is_open:
            self.transport.pause_reading()

    def resume_reading(self) -> None:
        """Read again, from the next turn of the loop.

        On Windows a transport that is resumed twice in one turn reads twice into the same buffer.
        """
        if self._is_paused:
            self._is_paused = False
            self._resumed_at = listening_time()
            self._resuming = asyncio.get_running_loop().call_soon(self._resume)

    def _resume(self) -> None:
        if self.is_open:
            self.transport.resume_reading()

    def close(self, reason: str) -> None:
        """Say goodbye and close; cut off a peer that does not read the remaining bytes."""
        if not self.is_open:
            return
        if self._transport is None:  # ``connection_made`` will abort the socket
            self._reason = reason
            return
        self._connection.say_goodbye()
        self.flush()
        self._reason = reason
        self.transport.close()
        self._cut_off_later()

    def abort(self, reason: str) -> None:
        """Close without a goodbye."""
        if not self.is_lost:
            self._reason = self._reason or reason
            if self._transport is not None:
                self._transport.abort()

    def _set_tcp_option(self, name: str, value: int) -> None:
        with suppress(AttributeError, OSError):  # a tunnel, a Unix socket, a system without it
            sock = self.transport.get_extra_info("socket")
            sock.setsockopt(socket.IPPROTO_TCP, tcp_option(name), value)

    def _cut_off_later(self) -> None:
        """Abort after a short time, since the peer may never read the remaining bytes."""
        if self._timer is not None:
            self._timer.cancel()
        self._timer = Deadline.after(limits.CLOSE_S_MAX, self.transport.abort)

    def _check_handshake(self) -> None:
        """End a handshake that has timed out. After a pause in reading, its time begins again."""
        ends_at = self.read_since + limits.HANDSHAKE_S_MAX
        if listening_time() < ends_at:
            self._timer = Deadline(ends_at, self._check_handshake)
        else:
            self.close("handshake-timeout")

    def _handle(self, events: list[WireEvent]) -> None:
        for event in events:
            # The numbers of the peer's calls are negative, and count down.
            if type(event) is CallReceived:
                self._may_reuse_numbers |= event.call >= self._last_remote_call
                self._last_remote_call = event.call
        for event in events:
            if not self.is_open:  # the owner may have closed the link at an earlier event
                return
            if isinstance(event, Identified):
                self._identify(event.peer)
            elif isinstance(event, Ready):
                self.has_shaken_hands = True
                if self._timer is not None:
                    self._timer.cancel()
                self.owner.ready(self)
            elif isinstance(event, GoodbyeReceived):
                self.close("closed-by-peer")
            else:
                self.owner.received(self, event)

    def _identify(self, peer: FeedId) -> None:
        """Ask the owner about the peer. A server's handshake goes on only if the owner accepts."""
        self.peer = peer
        if self.owner.identified(self, peer):
            if not self.is_client:
                self._handle(list(self._connection.accept()))
        else:
            if not self.is_client:
                self._connection.refuse()
            self.abort("blocked")


class Handshakes:
    """The links whose handshake is in progress, and the counts of failure reasons.

    A silent connection occupies a slot until the handshake times out. At the limit the oldest
    incoming one is aborted, so that a flood displaces its own connections and an honest peer gets
    in.
    """

    __slots__ = ("_links", "close_reasons", "strangers_max")

    def __init__(self) -> None:
        self._links: dict[Link, None] = {}
        """An ordered set, the oldest first."""
        self.close_reasons: dict[str, int] = {}
        self.strangers_max = limits.HANDSHAKES_MAX
        """How many incoming handshakes can be in progress at once."""

    def __len__(self) -> int:
        return len(self._links)

    def begin(self, link: Link) -> None:
        """Track a link. Outgoing ones do not count towards the limit: the core limits its dials."""
        incoming = [] if link.is_client else [other for other in self._links if not other.is_client]
        if len(incoming) >= self.strangers_max:
            oldest = incoming[0]
            self.fail(oldest, "too-many-handshakes")
            oldest.abort("too-many-handshakes")
        self._links[link] = None

    def complete(self, link: Link) -> None:
        """Stop tracking a link without counting a failure, as when it is ready for calls."""
        self._links.pop(link, None)

    def fail(self, link: Link, reason: str) -> None:
        """Stop tracking a failed link, and count the reason. An untracked link is ignored."""
        if link in self._links:
            del self._links[link]
            self.count(reason)

    def count(self, reason: str) -> None:
        """Count the reason of a failed handshake."""
        self.close_reasons[reason] = self.close_reasons.get(reason, 0) + 1

    def abort(self, reason: str) -> None:
        """Abort all handshakes."""
        for link in list(self._links):
            link.abort(reason)
