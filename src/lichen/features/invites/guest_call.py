"""The guest's side of ``invite.use``: the call, and the follow that answers it."""

import asyncio
from collections.abc import Iterator
from contextlib import contextmanager, suppress

import orjson

from lichen.features.invites.friend_links import REFUSALS
from lichen.feed.canonical import JsonValue
from lichen.feed.invites import PeerAddress, PubInvite
from lichen.feed.message import FeedId
from lichen.gossip import events
from lichen.gossip.calls.rooms import METADATA
from lichen.node.errors import ApiError
from lichen.node.invites.errors import ASK_FOR_NEW, NOT_ACCEPTED, TRY_LATER, quoted, unreachable
from lichen.node.invites.guests import INVITE_USE
from lichen.node.net.dialer import Dialer
from lichen.node.net.links import Handshakes, Link, LinkOwner
from lichen.node.net.listening import peer_timeout
from lichen.node.net.relays import RefusalError, value_of
from lichen.node.net.transports.tunnel import tunnel_transport
from lichen.node.runtime import limits
from lichen.node.runtime.context import Context
from lichen.people.network import FOLLOWS
from lichen.wire.events import AnswerReceived, CallEnded, CallKind, MuxrpcEvent, OpenCall
from lichen.wire.packets import missing_method
from lichen.words import N_

_UNKNOWN = N_("This invite is used up, or the other side does not know it.")
_REFUSED = {
    REFUSALS["used"]: N_("Somebody has already used this invite."),
    REFUSALS["revoked"]: N_("This invite was revoked."),
    REFUSALS["expired"]: N_("This invite has expired."),
    REFUSALS["refused"]: N_("Your request was refused."),
    missing_method(INVITE_USE): _UNKNOWN,
    NOT_ACCEPTED: _UNKNOWN,
}


class _Guest(LinkOwner):
    """The owner of the guest's link. ``results`` receives the answer, or the failure reason."""

    def __init__(self, options: dict[str, object]) -> None:
        self._args = orjson.dumps([options])
        self._call = 1
        self.link: Link | None = None
        self.results: asyncio.Queue[MuxrpcEvent | str] = asyncio.Queue()

    def identified(self, link: Link, peer: FeedId) -> bool:
        return True

    def ready(self, link: Link) -> None:
        self.link = link
        link.perform(OpenCall(self._call, INVITE_USE, self._args, CallKind.ASYNC))

    def received(self, link: Link, event: MuxrpcEvent) -> None:
        if event.call == self._call:
            self.results.put_nowait(event)

    def lost(self, link: Link, reason: str) -> None:
        self.results.put_nowait(reason)

    def failed(self, _address: str, _peer: FeedId, reason: str) -> None:
        self.results.put_nowait(reason)

    async def is_in_room(self) -> bool:
        """Ask the host whether it is a room. Pubs refuse the question, or hang up."""
        if self.link is None or not self.link.is_open:
            return False
        self._call += 1
        self.link.perform(OpenCall(self._call, METADATA, b"[]", CallKind.ASYNC))
        self.link.flush()
        with suppress(TimeoutError, RefusalError):
            async with peer_timeout(limits.ANSWER_S_MAX):
                result = await self.results.get()
            return not isinstance(result, str) and isinstance(value_of(result), dict)
        return False


async def redeem(
    context: Context, host: PeerAddress, seed: bytes, offline_hint: str, **options: object
) -> bytes:
    """Dial with the key of an invite, and return the answer to ``invite.use``. Raises ApiError."""
    guest = _Guest({"feed": context.keyring.id, **options})
    with _dialling(context, guest, host, seed):
        return await _answer_to(guest, offline_hint)


async def redeem_code(context: Context, code: PubInvite, offline_hint: str) -> bool:
    """Use a code; return whether it made us a member of a room and not of a pub. Raises ApiError.

    Most pubs answer with their follow. erlbutt answers ``true``, and as a room it follows nobody.
    """
    guest = _Guest({"feed": context.keyring.id})
    with _dialling(context, guest, code.pub, code.seed):
        return await _answer_to(guest, offline_hint) == b"true" and await guest.is_in_room()


@contextmanager
def _dialling(context: Context, guest: _Guest, host: PeerAddress, seed: bytes) -> Iterator[None]:
    keyring = context.keyring.for_invite(seed)
    transports = [tunnel_transport(context.shell.relays, keyring.id), *context.shell.transports]
    dialer = Dialer(keyring, guest, Handshakes(), guest.failed, transports)
    dialer.begin(host.address, host.peer)
    try:
        yield
    finally:
        dialer.stop()
        if guest.link is not None:
            guest.link.close("stopping")


async def _answer_to(guest: _Guest, offline_hint: str) -> bytes:
    try:
        async with peer_timeout(limits.DIAL_S_MAX + limits.ANSWER_S_MAX):
            result = await guest.results.get()
    except TimeoutError as error:
        raise unreachable(error, offline_hint) from error
    if isinstance(result, str) and result != NOT_ACCEPTED:
        raise unreachable(ConnectionError(result), offline_hint)
    refusal = result.error if isinstance(result, CallEnded) else result
    if refusal == REFUSALS["failed"]:
        raise ApiError("unreachable", N_("The other side cannot publish right now."), TRY_LATER)
    if refusal == REFUSALS["crowded"]:
        hint = N_("Ask your friend to refuse the others, or to make a new link.")
        raise ApiError("limit", N_("Too many people have used this link."), hint)
    if isinstance(refusal, str) and refusal != "already following":
        other = N_("The invite was refused: “{words}”.", words=quoted(refusal))
        words = _REFUSED.get(refusal, other)
        raise ApiError("refused", words, ASK_FOR_NEW) from ConnectionError(refusal)
    return result.body if isinstance(result, AnswerReceived) else b""


async def follow_back(context: Context, host: PeerAddress, *contents: JsonValue) -> bool:
    """Follow the peer that has just followed us, and stay connected.

    Returns False if publishing must wait: this peer may be the one that restores our feed.
    """
    follow: JsonValue = {"type": "contact", "contact": host.peer, "following": True}
    try:
        async with context.lock("join"):
            if context.relation(host.peer) != FOLLOWS:
                if context.shell.is_guarded:
                    return False
                await context.publish(contents or [follow])
        return True
    finally:
        for part in host.address.split(";"):
            address = events.Address(part, host.peer, source=events.FROM_INVITE)
            context.shell.deliver(events.AddressAdded(address))
