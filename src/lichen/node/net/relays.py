"""The calls that the core relays to the shell: tunnels, and requests to and from rooms."""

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
    """Return the value of an answer, None if it is unreadable. Raises ``RefusalError``."""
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
    """Wait for a call's first event. Raises TimeoutError after ``ANSWER_S_MAX`` without a pause."""
    while True:
        began_at = listening_time()
        try:
            async with peer_timeout(limits.ANSWER_S_MAX):
                return await received.get()
        except TimeoutError:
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
        self.tunnelled: Link | None = None
        """The link that runs through this call, if it is a tunnel that ends here."""
        self._shell = shell
        self._connection = connection
        self._is_held = False
        self._siblings = shell.relays.calls.setdefault(connection, {})
        self._siblings[number] = self

    def send(self, command: Command) -> None:
        """Send on the call."""
        self._shell.send_now(self._connection, command)

    def send_bytes(self, body_type: BodyType, data: bytes | bytearray | memoryview) -> None:
        """Send bytes as items of the call."""
        size = limits.TUNNEL_FRAME_BYTES
        if items := [bytes(data[at : at + size]) for at in range(0, len(data), size)]:
            self.send(SendItems(self.number, body_type, items))

    def hold_back(self, *, is_held: bool) -> None:
        """Pause reading from the carrier, or resume unless another call has paused it."""
        was_held, self._is_held = self._is_held, is_held
        if is_held:
            self.carrier.pause_reading()
        elif was_held and not any(each._is_held for each in self._siblings.values()):
            self.carrier.resume_reading()
        if is_held != was_held:
            is_any_held = any(call._is_held for call in self._siblings.values())
            self._shell.report_held(self.carrier, is_held=is_any_held)
            self._shell.relays.report_reading(self._connection)

    def drop(self) -> None:
        """End the call and ignore its further events."""
        self.hold_back(is_held=False)
        if self._siblings.get(self.number) is self:
            del self._siblings[self.number]
            self._shell.deliver(events.CallDropped(self._connection, self.number))


class Relays:
    """The relayed calls of one shell."""

    def __init__(self, shell: "Shell") -> None:
        self.calls: dict[ConnectionId, dict[int, RelayedCall]] = {}
        self.solve: Callable[[FeedId, bytes], str | None] = lambda _room, _args: None
        """Answers a room's ``httpAuth.requestSolution``; None refuses."""
        self.join: Callable[[RelayedCall, RelayedCall], None] = lambda _near, _far: None
        """Forwards bytes between two calls, when this peer is an introducer."""
        self.on_introducers: Callable[[], None] = lambda: None
        self._shell = shell
        self._opened: list[RelayedCall] = []

    async def ask(self, peer: FeedId, name: tuple[str, ...], *args: JsonValue) -> JsonValue:
        """Call a connected peer. Raises ``RefusalError``, ``ConnectionError``, ``TimeoutError``."""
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
        """Ask a room or an introducer for a tunnel. Raises ``ConnectionError`` if it is away."""
        core = self._shell.core
        options: dict[str, JsonValue] = {"portal": room, "target": peer}
        if room in core.introducers():
            options |= {"invite": invite} if invite else {}
        elif core.is_absent(room, peer):
            raise ConnectionError(NOT_IN_ROOM)
        elif not core.is_room(room):
            # A connected peer is still asked: it may be a room that was dialled but not joined.
            is_person = core.graph.value(self._shell.keyring.id, room) is not None
            if invite or (is_person and not core.is_reached(room)):
                raise ConnectionError(AWAY)
        return self.open(room, TUNNEL_CONNECT, CallKind.DUPLEX, options)

    def attach(self, call: RelayedCall, link: Link) -> None:
        """Let a link run through the call of a tunnel."""
        is_introduced = call.carrier.peer in self._shell.core.introducers()
        call.tunnelled = link
        (IntroducedTunnel if is_introduced else Tunnel)(call, link)

    def report_reading(self, connection: ConnectionId) -> None:
        """Tell the links in a connection's tunnels, and the core, whether that one is paused."""
        for call in list(self.calls.get(connection, {}).values()):
            if call.tunnelled is not None:
                call.tunnelled.set_held(is_held=call.carrier.is_paused)
                self._shell.report_held(call.tunnelled, is_held=call.carrier.is_paused)

    def open(
        self, peer: FeedId, name: tuple[str, ...], kind: CallKind, *args: JsonValue
    ) -> RelayedCall:
        """Open a call to a peer. Raises ``ConnectionError`` if it is not connected."""
        # This runs in a task, never within an effect, so the core has answered on return.
        self._shell.deliver(events.CallRequested(peer, name, orjson.dumps(args), kind))
        if not self._opened:
            raise ConnectionError(ROOM_AWAY)
        return self._opened.pop()

    def admits(self, link: Link, peer: FeedId) -> bool:
        """Return whether a peer may connect on a link; only tunnels are refused here."""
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
            self._opened.append(RelayedCall(self._shell, effect.connection, effect.call))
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
