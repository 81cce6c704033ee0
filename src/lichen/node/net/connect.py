"""Checks an address that the user gave, and connects to it.

Commands, pages and invites share these functions, so that they refuse the same things in the same
words. The core (``gossip.Node``) decides when to dial and to try again. ``reach`` only hands it the
address, and waits for the first outcome.
"""

import asyncio

from lichen.feed.addresses import AddressError, NetAddress, parse_addresses
from lichen.feed.canonical import JsonValue
from lichen.feed.invites import Flaw, PeerAddress, parse_invite
from lichen.feed.message import FeedId
from lichen.feed.pasted import clean_pasted, feed_in
from lichen.feed.refs import is_feed_id
from lichen.feed.rooms import room_of
from lichen.gossip import events
from lichen.node.errors import ApiError
from lichen.node.net.endpoints import find_parts
from lichen.node.net.failures import explain_failure, next_step
from lichen.node.net.listening import peer_timeout
from lichen.node.runtime import limits
from lichen.node.runtime.context import Context
from lichen.words import N_


async def reach(context: Context, address: events.Address) -> None:
    """Save an address and connect to it at the user's request. Raises ApiError.

    If the dial fails, the address stays saved, and the core tries it again later.
    """
    require_running(context)
    check_peer(context, address.peer)
    try:
        find_parts(address.address, address.peer, context.shell.transports)
    except ValueError as error:  # an address that cannot be dialled is not saved
        raise ApiError("usage", _no_connection(address.address, error)) from error
    waiting = asyncio.ensure_future(context.shell.connected(address.peer))
    context.shell.deliver(events.AddressAdded(address))
    try:
        async with peer_timeout(limits.DIAL_S_MAX + limits.HANDSHAKE_S_MAX):
            await waiting
    except (ConnectionError, TimeoutError) as error:
        # The address of a tunnel through a room consists of ids, so the error names just the peer.
        is_tunnel = room_of(address.address) is not None
        message = _no_connection(address.peer if is_tunnel else address.address, error)
        hint = next_step(str(error), address.address) if is_tunnel else ""
        hint = hint or N_("The address is saved and tried again, at growing intervals.")
        raise ApiError("unreachable", message, hint) from error


def require_running(context: Context) -> None:
    """Raise ApiError if the peer does not listen, as when one command has opened its folder."""
    if not context.is_listening:
        hint = N_("Start one: lichen start")
        if context.root_home.server_kind == "pub":
            hint = N_("Next: {command}", command=context.root_home.start_command)
        raise ApiError("unreachable", N_("A running peer is needed to connect."), hint)


def refuse_blocked(context: Context, peer: FeedId) -> None:
    """Raise ApiError if the owner's block refuses a peer's connections."""
    if context.shell.core.is_shut_out(peer):
        hint = N_("Unblock it first: lichen unblock {peer}", peer=peer)
        raise ApiError("refused", N_("You block this peer."), hint)


def check_peer(context: Context, peer: FeedId) -> None:
    """Raise ApiError if a peer is the owner, is blocked, or would be one connection too many."""
    if peer == context.keyring.id:
        raise ApiError("usage", N_("That is your own address."))
    refuse_blocked(context, peer)
    if not context.shell.core.may_connect(peer):
        raise ApiError(
            "limit",
            N_("There are too many open connections."),
            N_("Close one first: lichen disconnect PEER"),
        )


def _no_connection(address: str, error: Exception) -> str:
    reason = explain_failure(str(error))
    return N_("No connection to {address}: {reason}.", address=address, reason=reason)


def parse_peer_address(text: JsonValue) -> tuple[str, FeedId]:
    """Return a pasted address in its clean form, and the id of its peer. Raises ApiError.

    An address can list several alternatives. The first one with a host and a port names the peer.
    """
    cleaned = clean_pasted(text) if isinstance(text, str) else ""
    refuse_invite(cleaned)
    if room_of(cleaned) is not None:  # a tunnel, "tunnel:ROOM:PEER~shs:KEY"
        return cleaned, FeedId(str(feed_in(cleaned)))
    try:
        parts = [part for part in parse_addresses(cleaned) if isinstance(part, NetAddress)]
    except AddressError:
        parts = []
    if parts:
        return cleaned, parts[0].key
    if is_feed_id(cleaned):
        raise id_is_no_address(cleaned)
    raise ApiError(
        "usage",
        N_("{address} is not a valid peer address.", address=repr(text)),
        N_(
            "Expected format: net:192.168.1.7:8008~shs:BASE64KEY= or "
            "192.168.1.7:8008:@BASE64KEY=.ed25519"
        ),
    )


def refuse_invite(text: str) -> None:
    """Raise ApiError if a text is an invite, which a plain connection would ignore."""
    # ``Flaw`` is a text that is no valid invite, and ``PeerAddress`` a plain address.
    if not isinstance(parse_invite(text), Flaw | PeerAddress):
        message = N_("This is an invite or a link, not an address or an id.")
        raise ApiError("usage", message, N_("Use it with: lichen join"))


def id_is_no_address(feed: FeedId) -> ApiError:
    """Return the error for a feed id that was given where an address is needed."""
    return ApiError(
        "usage",
        N_("This is the id of a peer, not an address."),
        N_("Ask where the peer can be reached, or follow it: lichen follow {id}", id=feed),
    )
