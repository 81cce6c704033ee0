"""The guest's side of ``invite.use``: the call, and the follow that answers it.

An invite contains an address and a *seed*, from which a key pair follows. Its user, the *guest*,
dials the invite's *host* (a friend, a pub, or whoever takes requests to join) with that key instead
of their own, and names their real feed in the call. The host knows the invite by the key. Such a
connection has a dialler of its own, takes no part in replication, and is closed after the answer.

Friend links, pub codes, posters in a room and open invitations all use this call. After a friend
link or a pub code, ``follow_back`` saves the host's address, so that the peer connects under its
own key.
"""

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
"""What the owner is told for a refusal after which a new invite is needed.

An unknown refusal is quoted instead.
"""


class _Guest(LinkOwner):
    """Makes the call once its connection is ready, and receives the events of that connection."""

    def __init__(self, options: dict[str, object]) -> None:
        self._args = orjson.dumps([options])
        self._call = 1
        """The number of the latest call. Events of other calls are ignored."""
        self.link: Link | None = None
        self.results: asyncio.Queue[MuxrpcEvent | str] = asyncio.Queue()
        """The events of that call, or as a text the reason why the connection failed or ended."""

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
    """Dial with the key of an invite, and return the answer to ``invite.use``. Raises ApiError.

    ``options`` are sent in the call, beside the owner's feed id. ``offline_hint`` is the advice in
    the error if the host cannot be reached.
    """
    guest = _Guest({"feed": context.keyring.id, **options})
    with _dialling(context, guest, host, seed):
        return await _answer_to(guest, offline_hint)


async def redeem_code(context: Context, code: PubInvite, offline_hint: str) -> bool:
    """Use a code; return whether it made us a member of a room and not of a pub. Raises ApiError.

    A pub stores its members' feeds and follows them; a room only relays connections. Most pubs
    answer with their follow. erlbutt, a server that can be either, answers ``true``, and as a room
    it follows nobody. So after that answer the host is asked what it is.
    """
    guest = _Guest({"feed": context.keyring.id})
    with _dialling(context, guest, code.pub, code.seed):
        return await _answer_to(guest, offline_hint) == b"true" and await guest.is_in_room()


@contextmanager
def _dialling(context: Context, guest: _Guest, host: PeerAddress, seed: bytes) -> Iterator[None]:
    """Dial a host with the key of a seed, and hang up at the end of the block."""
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
    """Wait for the answer to a guest's call, and return its JSON; empty if it has no body.

    Raises ApiError. With the slug ``refused``, its cause has the host's own text, or
    ``NOT_ACCEPTED``.
    """
    try:
        async with peer_timeout(limits.DIAL_S_MAX + limits.ANSWER_S_MAX):
            result = await guest.results.get()
    except TimeoutError as error:
        raise unreachable(error, offline_hint) from error
    # ``NOT_ACCEPTED`` means that the host hung up on seeing the key, which counts as a refusal.
    if isinstance(result, str) and result != NOT_ACCEPTED:
        raise unreachable(ConnectionError(result), offline_hint)
    refusal = result.error if isinstance(result, CallEnded) else result
    if refusal == REFUSALS["failed"]:
        raise ApiError("unreachable", N_("The other side cannot publish right now."), TRY_LATER)
    if refusal == REFUSALS["crowded"]:
        hint = N_("Ask your friend to refuse the others, or to make a new link.")
        raise ApiError("limit", N_("Too many people have used this link."), hint)
    # ssb-invite refuses a guest whom its host follows already. That is what the invite is for, so
    # it counts as success.
    if isinstance(refusal, str) and refusal != "already following":
        quotation = N_("The invite was refused: “{words}”.", words=quoted(refusal))
        message = _REFUSED.get(refusal, quotation)
        raise ApiError("refused", message, ASK_FOR_NEW) from ConnectionError(refusal)
    return result.body if isinstance(result, AnswerReceived) else b""


async def follow_back(context: Context, host: PeerAddress, *contents: JsonValue) -> bool:
    """Follow the peer that has just followed us, and save its address to stay connected.

    ``contents`` are published instead of the plain follow, if any are given. Nothing is published
    if the owner follows the peer already.

    Returns False if the follow has to wait, because the guard is up: after a restore, nothing is
    signed until other peers have confirmed that the own feed is complete. The address is saved even
    then, since this peer may be the one that has the own feed.
    """
    follow: JsonValue = {"type": "contact", "contact": host.peer, "following": True}
    try:
        # The lock keeps two invites from publishing the same follow.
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
