"""The methods ``invite.create`` and ``invite.accept``, for programs written for ssb-server.

They imitate its plug-in ssb-invite. A code contains this peer's address and a random seed, and
whoever dials with the key of that seed is followed, as by a pub. Codes are stored and listed with
the friend links. ssb-invite has no argument for a lifetime, but a code here expires after
``DAYS_MAX``, in case it is lost.
"""

import os
from base64 import b64encode

import msgspec

from lichen.api.call import OwnCall
from lichen.api.ssb_server.calls import arguments, parse_count
from lichen.api.ssb_server.server import addresses_in
from lichen.features.invites import join, rendezvous
from lichen.features.invites.friend_links import FriendLinks
from lichen.feed.addresses import NetAddress, encode_address, is_host, parse_net_address
from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError
from lichen.node.interface.app import Encoded, Item
from lichen.node.net.connect import require_running
from lichen.node.net.runs import encode_key_value
from lichen.node.runtime.service import Service
from lichen.node.tasks import finish
from lichen.text.lines import clean_line
from lichen.words import N_


async def create(call: OwnCall) -> JsonValue:
    """Return a code whose users are followed: ``uses``, or ``{uses, note, external, modern}``."""
    service = call.service
    uses, note, external, modern = arguments(call, "uses", "note", "external", "modern")
    count = parse_count("uses", uses, 1) or 1
    require_running(service.context)
    # A pub answers guests with its own invites, so a code from here would not work.
    if service.shell.guests is None or service.shell.guests.host is not FriendLinks.of(service):
        raise ApiError("refused", N_("A pub makes its invites with: lichen pub invite"))
    note = clean_line(note if isinstance(note, str) else "", rendezvous.NAME_CHARACTERS_MAX)
    rendezvous.check_link(service.context, rendezvous.DAYS_MAX, note)
    address = _own_address(service, external, "ws" if modern else "net")
    seed = os.urandom(32)
    # As in ssb-invite, a ``modern`` code is a multiserver address and the seed, and works once.
    prefix = (
        f"{encode_address(address)}:" if modern else f"{address.host}:{address.port}:{address.key}~"
    )
    code = prefix + b64encode(seed).decode()
    await FriendLinks.of(service).add(
        seed, code, note, days=rendezvous.DAYS_MAX, uses=1 if modern else count
    )
    return code


def _own_address(service: Service, external: JsonValue, transport: str) -> NetAddress:
    """Return the own address for a code, with ``external`` as its host if that is given.

    An address with this transport is preferred, then one that is not IPv6, then the most widely
    reachable. Raises ApiError.
    """
    scopes = ("public", "local", "device")
    addresses = [
        parse_net_address(text) for scope in scopes for text in addresses_in(service, scope)
    ]
    # Behind a proxy, an own host would reveal what the proxy hides.
    if not addresses or (service.route.proxy and not external):
        message = N_("There is no place to meet: you are in no room and have no public address.")
        raise ApiError("unreachable", message)
    best = min(addresses, key=lambda address: (address.transport != transport, ":" in address.host))
    if not external:
        return best
    if not isinstance(external, str) or not is_host(external):
        raise ApiError(
            "usage", N_("{address} is not a valid peer address.", address=repr(external))
        )
    return msgspec.structs.replace(best, host=external)


async def accept(call: OwnCall) -> Item:
    """Use an invite; return the ``contact`` and ``pub`` messages that were published for it."""
    (text,) = arguments(call, "invite")
    log = call.service.store.log
    own_id = call.peer.id
    length_before = log.received(own_id)
    # An invite works once, so this goes on even if the caller leaves.
    joined = await finish(join.join(call.service, join.read_invite(str(text or ""))))
    new = (log.at(own_id, sequence + 1) for sequence in range(length_before, log.received(own_id)))
    # Other messages may have been published meanwhile, so only those that name the peer count.
    about_peer = [
        encode_key_value(stored) for stored in new if stored and joined.peer.encode() in stored.data
    ]
    return Encoded(b"[%b]" % b",".join(about_peer))
