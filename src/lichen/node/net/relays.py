"""The calls that the core relays to the shell: tunnels, and requests to and from rooms.

The *core* (``gossip.Node``) numbers all calls on a connection, and handles those of replication. It
does no I/O, so it *relays* some calls to the *shell* around it, and passes their events on as
effects. Such a call is a ``RelayedCall``, and the link that it runs on is its *carrier*.

A *tunnel* is a duplex call whose bytes are a whole connection between two peers that cannot dial
each other. In the middle is a *room* (a server for that purpose) or an *introducer* (a common
friend). This peer can be at either end of a tunnel (``transports/tunnel.py``), or be the
introducer.

Other code uses ``Relays.ask`` and ``Relays.open`` to make calls of its own to a connected peer.
"""

import asyncio
from collections.abc import Callable
from typing import TYPE_CHECKING

import orjson

from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.feed.rooms import tunnel_address
from lichen.gossip import effects, events
from lichen.gossip.calls.introducer import AWAY, TUNNEL_CONNECT
from lichen.gossip.events import ConnectionId
from lichen.node.net.links import Link
from lichen.node.net.listening import listening_time, peer_timeout
from lichen.node.net.transports.tunnel import NOT_IN_ROOM, ROOM_AWAY, IntroducedTunnel, Tunnel
from lichen.node.runtime import limits
from lichen.wire.events import (
    Answer,
    AnswerReceived,
    BodyType,
    CallEnded,
    CallKind,
    CallReceived,
    Command,
    EndCall,
    MuxrpcEvent,
    SendItems,
)

if TYPE_CHECKING:
    from lichen.node.runtime.shell import Shell


class RefusalError(Exception):
    """A remote peer answered with an error; the message is the peer's text."""


def value_of(answer: MuxrpcEvent) -> JsonValue:
    """Return the value of an answer. Raises ``RefusalError`` for any other event.

    A body that is not JSON is returned as text, or as None if it claims to be JSON.
    """
    if not isinstance(answer, AnswerReceived):
        raise RefusalError(answer.error if isinstance(answer, CallEnded) else "")
    try:
        value: JsonValue = orjson.loads(answer.body)
    except orjson.JSONDecodeError:
        return None if answer.body_type is BodyType.JSON else answer.body.decode("utf-8", "replace")
    return value


async def _next_answer(
    received: asyncio.Queue[MuxrpcEvent | None], carrier: Link
) -> MuxrpcEvent | None:
    """Wait for a call's first event; None means that the carrier is lost.

    Raises TimeoutError once the carrier has been read for ``ANSWER_S_MAX`` without a pause.
    """
    while True:
        began_at = listening_time()
        try:
            async with peer_timeout(limits.ANSWER_S_MAX):
                return await received.get()
        except TimeoutError:
            # Give up unless we paused the carrier meanwhile: the answer may then be waiting unread.
            if carrier.read_since <= began_at:
                raise


class RelayedCall:
    """One open call on the link ``carrier``."""

    def __init__(self, shell: "Shell", connection: ConnectionId, number: int) -> None:
        self.number = number
        self.carrier = shell.link_of(connection)
        self.on_event: Callable[[MuxrpcEvent | None], None] = lambda _event: None
        """Receives the call's events, and None when the carrier is lost."""
        self.drained: Callable[[], None] = lambda: None
        """Called when the carrier's send queue has drained."""
        self.tunnelled: Link | None = None
        """The link that runs through this call, if it is a tunnel that ends here."""
        self._shell = shell
        self._connection = connection
        self._pauses_carrier = False
        self._siblings = shell.relays.calls.setdefault(connection, {})
        """All relayed calls on the same carrier, including this one, by number."""
        self._siblings[number] = self

    def send(self, command: Command) -> None:
        """Send on the call."""
        self._shell.send_now(self._connection, command)

    def send_bytes(self, body_type: BodyType, data: bytes | bytearray | memoryview) -> None:
        """Send bytes as items of the call, in pieces, since a room passes on only whole items."""
        size = limits.TUNNEL_FRAME_BYTES
        if items := [bytes(data[at : at + size]) for at in range(0, len(data), size)]:
            self.send(SendItems(self.number, body_type, items))

    def hold_back(self, *, is_held: bool) -> None:
        """Pause reading from the carrier, or resume unless another call has paused it.

        A single call cannot be paused. The core is told, so that it blames no peer for the silence.
        """
        was_held = self._pauses_carrier
        self._pauses_carrier = is_held
        if is_held:
            self.carrier.pause_reading()
        elif was_held and not any(call._pauses_carrier for call in self._siblings.values()):
            self.carrier.resume_reading()
        if is_held != was_held:
            is_any_held = any(call._pauses_carrier for call in self._siblings.values())
            self._shell.report_held(self.carrier, is_held=is_any_held)
            self._shell.relays.report_reading(self._connection)

    def drop(self) -> None:
        """End the call and ignore its further events."""
        self.hold_back(is_held=False)
        if self._siblings.get(self.number) is self:  # not dropped before
            del self._siblings[self.number]
            self._shell.deliver(events.CallDropped(self._connection, self.number))


class Relays:
    """The relayed calls of one shell."""

    def __init__(self, shell: "Shell") -> None:
        self.calls: dict[ConnectionId, dict[int, RelayedCall]] = {}
        """The open relayed calls of each connection, by number."""
        self.solve: Callable[[FeedId, bytes], str | None] = lambda _room, _args: None
        """Answers ``httpAuth.requestSolution``, a room's challenge for signing in to its website.

        It gets the room's id and the call's arguments, and returns the solution, or None to refuse.
        """
        self.join: Callable[[RelayedCall, RelayedCall], None] = lambda _near, _far: None
        """Forwards bytes between two calls, when this peer is an introducer."""
        self.on_introducers: Callable[[], None] = lambda: None
        """Called when the addresses at which introducers can reach this peer may have changed."""
        self._shell = shell
        self._just_opened: list[RelayedCall] = []
        """Hands a new call from ``perform`` to ``open``, which takes it out at once."""

    async def ask(self, peer: FeedId, name: tuple[str, ...], *args: JsonValue) -> JsonValue:
        """Make one request to a connected peer, and return the value of its answer.

        Raises ``RefusalError``, ``TimeoutError``, or ``ConnectionError`` if the peer is not
        connected.
        """
        call = self.open(peer, name, CallKind.ASYNC, *args)
        received: asyncio.Queue[MuxrpcEvent | None] = asyncio.Queue()
        call.on_event = received.put_nowait
        try:
            answer = await _next_answer(received, call.carrier)
        finally:
            call.drop()
        if answer is None:
            raise ConnectionError(ROOM_AWAY)
        return value_of(answer)

    def open_tunnel(self, room: FeedId, peer: FeedId, invite: FeedId | None) -> RelayedCall:
        """Ask ``room``, which may also be an introducer, for a tunnel to ``peer``.

        ``invite`` is the key of the friend link that the caller is using, if any. An introducer
        passes on such a guest only if they name it. Raises ``ConnectionError`` with the reason if
        the request cannot be made.
        """
        core = self._shell.core
        options: dict[str, JsonValue] = {"portal": room, "target": peer}
        if room in core.introducers():
            if invite:
                options["invite"] = invite
        elif core.is_absent(room, peer):
            # The room would hang up if it were asked for somebody whom it does not list.
            raise ConnectionError(NOT_IN_ROOM)
        elif not core.is_room(room):
            # Neither a joined room nor an active introducer. With an invite, or if it is an
            # unconnected contact of the owner, it must be an introducer that is away. Any other
            # peer is still asked: it may be a room that was dialled but not joined.
            is_person = core.graph.value(self._shell.keyring.id, room) is not None
            if invite or (is_person and not core.is_reached(room)):
                raise ConnectionError(AWAY)
        return self.open(room, TUNNEL_CONNECT, CallKind.DUPLEX, options)

    def attach(self, call: RelayedCall, link: Link) -> None:
        """Let a link run through the call of a tunnel, which starts its handshake."""
        is_introduced = call.carrier.peer in self._shell.core.introducers()
        call.tunnelled = link
        tunnel_class = IntroducedTunnel if is_introduced else Tunnel
        tunnel_class(call, link)  # registers itself with both

    def report_reading(self, connection: ConnectionId) -> None:
        """Tell the links in a connection's tunnels, and the core, whether the carrier is paused."""
        for call in list(self.calls.get(connection, {}).values()):
            if call.tunnelled is not None:
                call.tunnelled.set_held(is_held=call.carrier.is_paused)
                self._shell.report_held(call.tunnelled, is_held=call.carrier.is_paused)

    def open(
        self, peer: FeedId, name: tuple[str, ...], kind: CallKind, *args: JsonValue
    ) -> RelayedCall:
        """Open a call to a peer. Raises ``ConnectionError`` if it is not connected."""
        # This runs in a task, never within an effect, so ``deliver`` performs the core's effects
        # before it returns. ``CallOpened`` is among them if the peer is connected.
        self._shell.deliver(events.CallRequested(peer, name, orjson.dumps(args), kind))
        if not self._just_opened:
            raise ConnectionError(ROOM_AWAY)
        return self._just_opened.pop()

    def admits(self, link: Link, peer: FeedId) -> bool:
        """Return whether a peer may connect on a link. Only incoming tunnels are refused here.

        Such a link also gets its address here, since the handshake has only now shown the peer.
        """
        room = link.transport.get_extra_info("room")
        if room is None or link.is_client:
            return True
        link.address = tunnel_address(room, peer)
        is_admitted = self._shell.core.may_tunnel(room, peer)
        if not is_admitted:
            self._shell.deliver(events.TunnelRefused(room, peer))
            link.abort("stranger")
        return is_admitted

    def perform(
        self, effect: effects.CallOpened | effects.Relay | effects.ReportIntroducers
    ) -> None:
        """Perform a relay effect of the core."""
        if isinstance(effect, effects.CallOpened):
            self._just_opened.append(RelayedCall(self._shell, effect.connection, effect.call))
        elif isinstance(effect, effects.ReportIntroducers):
            self.on_introducers()
        elif isinstance(effect, effects.JoinCalls):
            near = RelayedCall(self._shell, effect.connection, effect.event.call)
            self.join(near, RelayedCall(self._shell, effect.target, effect.call))
        elif isinstance(effect.event, CallReceived):
            self._serve(
                RelayedCall(self._shell, effect.connection, effect.event.call), effect.event
            )
        elif call := self.calls.get(effect.connection, {}).get(effect.event.call):
            call.on_event(effect.event)

    def _serve(self, call: RelayedCall, event: CallReceived) -> None:
        """Serve an incoming call: a tunnel to this peer, or a room's challenge for a sign-in."""
        shell = self._shell
        if event.name != TUNNEL_CONNECT:
            assert call.carrier.peer is not None, "calls come after the handshake"
            solution = self.solve(call.carrier.peer, event.args)
            refusal = EndCall(event.call, "no sign-in was started")
            call.send(Answer(event.call, BodyType.TEXT, solution.encode()) if solution else refusal)
            call.drop()
        elif shell.is_crowded:
            call.drop()
        else:
            link = Link(shell, shell.keyring.open_connection(None), is_client=False)
            shell.handshakes.begin(link)
            self.attach(call, link)

    def drained(self, connection: ConnectionId) -> None:
        """Notify the calls of a connection that its send queue has drained."""
        for call in list(self.calls.get(connection, {}).values()):
            call.drained()

    def lost(self, connection: ConnectionId) -> None:
        """Notify the calls of a connection that it is lost."""
        for call in list(self.calls.pop(connection, {}).values()):
            call.on_event(None)
