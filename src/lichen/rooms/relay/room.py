"""A running room: admits peers, dispatches their calls and closes connections."""

import asyncio
from collections.abc import Awaitable, Coroutine, Mapping
from itertools import islice
from time import monotonic
from typing import cast

import orjson

from lichen.feed.helper_proofs import is_helper
from lichen.feed.message import FeedId
from lichen.gossip.exchange.ping import PingAction
from lichen.node.errors import ApiError
from lichen.node.logs import log
from lichen.node.net.links import Handshakes, Link
from lichen.node.net.listening import listening_time
from lichen.node.net.tunnels import Tunnels
from lichen.node.runtime.keyring import Keyring
from lichen.rooms import limits
from lichen.rooms.database import ServerDatabase
from lichen.rooms.lending.forwarder import Forwarder
from lichen.rooms.relay.attendants import Attendants
from lichen.rooms.relay.calls import METHODS, now_ms
from lichen.rooms.relay.challenges import Challenges
from lichen.rooms.relay.visitor import Visitor
from lichen.rooms.server import Server
from lichen.wire.events import (
    Answer,
    AnswerReceived,
    BodyType,
    CallEnded,
    CallKind,
    CallReceived,
    EndCall,
    ItemsReceived,
    MuxrpcEvent,
)
from lichen.wire.packets import missing_method
from lichen.words import N_

GONE = "the other end of the tunnel has left the room"


class Room(Server):
    """Owns the links of all visitors (``LinkOwner``). A key has one connection, the newest."""

    def __init__(self, db: ServerDatabase, keyring: Keyring, *, lends_names: bool = False) -> None:
        super().__init__(db)
        self.visitors: dict[FeedId, Visitor] = {}
        self.attendants = Attendants()
        self.tunnels = Tunnels[Visitor](limits.QUEUE_BYTES_MAX, limits.TRICKLE_BYTES_MAX)
        self.challenges = Challenges(keyring.id)
        self.forwarder = Forwarder(db, is_lending=lends_names)
        self._keyring = keyring
        self._handshakes = Handshakes()
        self._handshakes.strangers_max = limits.HANDSHAKES_MAX
        self._unchecked_bytes = 0
        self.loops.start("room-changes", N_("Network"), self.attendants.send_changes_forever)
        self.loops.start("room-lists", N_("Network"), self.attendants.send_lists_forever)

    def welcome(self) -> Visitor:
        """Return the protocol object for a new socket."""
        visitor = Visitor(self, self._keyring.open_connection(None), self.count_bytes, self._redeem)
        self._handshakes.begin(visitor)
        return visitor

    def _redeem(self, link: Link, secret: bytes) -> bool:
        if not self.forwarder.redeem(secret, link.transport):
            return False
        self._handshakes.complete(link)
        link.abort("forwarded")  # the forwarder's copy of the socket stays open
        return True

    async def aclose(self) -> None:
        """Close all connections."""
        self._handshakes.abort("stopping")
        for visitor in self.visitors.values():
            visitor.close("stopping")
        await super().aclose()

    def figures(self) -> dict[str, int]:
        """Return the current metrics by name."""
        return {
            "connections": len(self.visitors),
            "attendants": len(self.attendants.present),
            "tunnels": self.tunnels.count,
            "tunnel_bytes_total": self.tunnels.passed_bytes,
            "slow_tunnels_total": self.tunnels.slow_count,
            "buffered_bytes": sum(visitor.buffered_bytes for visitor in self.visitors.values()),
            **(self.forwarder.figures() if self.forwarder.is_lending else {}),
        }

    def close_reasons(self) -> Mapping[str, int]:
        """Return how often connections ended for each reason."""
        return self._handshakes.close_reasons

    def helpers(self, tag: str) -> dict[FeedId, str]:
        """Return the connected members who take the requests of a poster, with their proofs."""
        proven = (
            (visitor.id, visitor.helper_proofs[tag])
            for visitor in self.visitors.values()
            if visitor.is_member and is_helper(tag, visitor.id, visitor.helper_proofs.get(tag))
        )
        return dict(islice(proven, limits.HELPERS_LISTED_MAX))

    async def admit(self, key: FeedId, feed: FeedId) -> None:
        """Add a member by an invite, and update their connection if it is open."""
        await self.db.write(self.db.invites.claim, key, feed)
        self.review(feed)

    async def apply_database(self) -> None:
        """Review every connection."""
        self.forwarder.review()
        for number, feed in enumerate(list(self.visitors), 1):
            self.review(feed)
            if number % limits.LISTENERS_AT_ONCE == 0:
                await asyncio.sleep(0)

    def review(self, feed: FeedId) -> None:
        """Apply the current policy and membership to a connection."""
        visitor = self.visitors.get(feed)
        if visitor is None:
            return
        if not self.db.members.may_connect(feed):
            self._dismiss(visitor, "blocked")
            return
        policy = self.db.settings.policy
        visitor.allow_calls(policy.tunnels + limits.OTHER_CALLS_MAX)
        visitor.limit_rate(policy.kilobytes * 1000)
        if visitor.is_member != policy.is_member(self.db.members.role(feed)):
            visitor.is_member = not visitor.is_member
            self.attendants.membership_changed(visitor)
            for end in [end for end in visitor.ends.values() if end.call > 0]:
                self.tunnels.close(end, GONE)

    def tick(self, now: float) -> None:
        """Check stalled tunnels, pings and silent peers."""
        self.tunnels.check_stalls(limits.STALL_S_MAX, limits.STALL_ALONE_S_MAX)
        self._check_buffers()
        listened_until = listening_time()
        for visitor in self.visitors.values():
            if visitor.ball and visitor.serves_at is not None and now >= visitor.serves_at:
                visitor.serves_at = None
                visitor.ball.serve()
                visitor.send_json(visitor.ball.call, [b"%d" % now_ms()])
            silent_s = listened_until - max(visitor.heard_at, visitor.read_since)
            if silent_s > limits.SILENT_S and not visitor.test_call:
                visitor.test_call = visitor.call("whoami", CallKind.ASYNC)  # any reply will do
                visitor.heard_at = listened_until - limits.SILENT_S
            elif silent_s > limits.SILENT_S_MAX:
                visitor.abort("idle")

    def count_bytes(self, count: int) -> None:
        """Count received bytes, and check the total of the buffers when enough have arrived."""
        self._unchecked_bytes += count
        if self._unchecked_bytes > limits.BUFFER_CHECK_BYTES:
            self._check_buffers()

    def _check_buffers(self) -> None:
        self._unchecked_bytes = 0
        held = {
            visitor: size for visitor in self.visitors.values() if (size := visitor.buffered_bytes)
        }
        total = sum(held.values())
        while total > limits.BUFFERED_BYTES_MAX:
            largest = max(held, key=held.__getitem__)
            total -= held.pop(largest)
            largest.abort("too-much-buffered")

    def identified(self, link: Link, peer: FeedId) -> bool:
        """Admit a peer if it may connect. In a full room, a member evicts a non-member."""
        members = self.db.members
        if peer == self.site.id or not members.may_connect(peer):
            return False
        if peer in self.visitors:
            self._dismiss(self.visitors[peer], "replaced")
        elif len(self.visitors) >= self.db.settings.policy.connections:
            strangers = (
                visitor for visitor in self.visitors.values() if not members.role(visitor.id)
            )
            if members.role(peer) is None or (stranger := next(strangers, None)) is None:
                link.abort("too-many-connections")
                return False
            self._dismiss(stranger, "gave-way")
        return True

    def ready(self, link: Link) -> None:
        """Register a visitor whose handshake is complete."""
        visitor = cast("Visitor", link)
        self._handshakes.complete(link)
        link.transport.set_write_buffer_limits(limits.QUEUE_BYTES_HIGH, limits.QUEUE_BYTES_LOW)
        self.visitors[visitor.id] = visitor
        self.review(visitor.id)

    def received(self, link: Link, event: MuxrpcEvent) -> None:
        """Forward the bytes of a tunnel, or handle a call."""
        visitor = cast("Visitor", link)
        end = visitor.ends.get(event.call)
        if isinstance(event, ItemsReceived) and end is not None:
            self.tunnels.pass_on(end, event)
            return
        visitor.frames.spend(1, visitor.received_at)
        if isinstance(event, CallReceived):
            self._serve(visitor, event)
        elif isinstance(event, ItemsReceived):
            _volley(visitor, event.call)
        elif event.call in visitor.questions:
            answer = event.body if isinstance(event, AnswerReceived) else b""
            visitor.questions.pop(event.call).set_result(answer)
        elif event.call == visitor.test_call:
            visitor.test_call = 0
        elif isinstance(event, CallEnded):
            if end is not None:
                self.tunnels.close(end, event.error)
            visitor.unended.discard(event.call)
            self.attendants.stream_ended(visitor, event.call)
            self.forwarder.stream_ended(visitor, event.call)

    def _serve(self, visitor: Visitor, event: CallReceived) -> None:
        method = METHODS.get(event.name)
        if method is None or method.kind is not event.kind:
            visitor.perform(EndCall(event.call, missing_method(event.name)))
        elif method.is_costly and not visitor.costly.take(visitor.received_at):
            visitor.perform(EndCall(event.call, "too many calls: try again in a minute"))
        else:
            try:
                result = method.serve(self, visitor, event)
            except ApiError as error:
                visitor.perform(EndCall(event.call, str(error.message)))
                return
            if isinstance(result, Coroutine):
                self.spawn(_answer_later(visitor, event.call, result))
            elif event.kind is CallKind.ASYNC:
                visitor.perform(Answer(event.call, BodyType.JSON, orjson.dumps(result)))

    def drained(self, link: Link) -> None:
        """Resume the senders that waited for a visitor."""
        self.tunnels.drained(cast("Visitor", link))

    def lost(self, link: Link, reason: str) -> None:
        """Forget a connection."""
        self._handshakes.fail(link, reason)
        if link.peer is not None and self.visitors.get(link.peer) is link:
            self._dismiss(self.visitors[link.peer], reason)

    def _dismiss(self, visitor: Visitor, reason: str) -> None:
        if visitor.buffered_bytes:  # these would no longer be counted
            visitor.abort(reason)
        visitor.close(reason)
        del self.visitors[visitor.id]
        self._handshakes.count(reason)
        self.attendants.forget(visitor)
        self.forwarder.forget(visitor)
        for end in list(visitor.ends.values()):
            self.tunnels.close(end, GONE)
        log.info("disconnected", peer=visitor.id[:9], reason=reason)


async def _answer_later(visitor: Visitor, call: int, result: Awaitable[object]) -> None:
    try:
        visitor.send(Answer(call, BodyType.JSON, orjson.dumps(await result)))
    except ApiError as error:
        visitor.send(EndCall(call, str(error.message)))


def _volley(visitor: Visitor, call: int) -> None:
    ball = visitor.ball
    now = monotonic()
    if ball is not None and ball.call == call and ball.receive(now) is PingAction.VOLLEY:
        visitor.send_json(call, [b"%d" % now_ms()])
        visitor.serves_at = now + ball.interval_s
