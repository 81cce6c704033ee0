"""The methods of ssb-invite. Codes are stored and listed with the friend links."""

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
from lichen.node.values import finish
from lichen.text.lines import clean_line
from lichen.words import N_


async def create(call: OwnCall) -> JsonValue:
    """Return a code whose users are followed: ``uses``, or ``{uses, note, external, modern}``."""
    service = call.service
    uses, note, external, modern = arguments(call, "uses", "note", "external", "modern")
    count = parse_count("uses", uses, 1) or 1
    require_running(service.context)
    if service.shell.guests is None or service.shell.guests.host is not FriendLinks.of(service):
        raise ApiError("refused", N_("A pub makes its invites with: lichen pub invite"))
    note = clean_line(note if isinstance(note, str) else "", rendezvous.NAME_CHARACTERS_MAX)
    rendezvous.check_link(service.context, rendezvous.DAYS_MAX, note)
    place = _place(service, external, "ws" if modern else "net")
    seed = os.urandom(32)
    start = f"{encode_address(place)}:" if modern else f"{place.host}:{place.port}:{place.key}~"
    code = start + b64encode(seed).decode()
    await FriendLinks.of(service).add(seed, code, note, rendezvous.DAYS_MAX, 1 if modern else count)
    return code


def _place(service: Service, external: JsonValue, transport: str) -> NetAddress:
    """Return the most widely reachable own address, preferring this transport."""
    scopes = ("public", "local", "device")
    found = [parse_net_address(each) for scope in scopes for each in addresses_in(service, scope)]
    if not found or (service.route.proxy and not external):  # it would reveal what a proxy hides
        words = N_("There is no place to meet: you are in no room and have no public address.")
        raise ApiError("unreachable", words)
    place = min(found, key=lambda each: (each.transport != transport, ":" in each.host))
    if not external:
        return place
    if not isinstance(external, str) or not is_host(external):
        raise ApiError(
            "usage", N_("{address} is not a valid peer address.", address=repr(external))
        )
    return msgspec.structs.replace(place, host=external)


async def accept(call: OwnCall) -> Item:
    """Use an invite; return the ``contact`` and ``pub`` messages that were published for it."""
    (text,) = arguments(call, "invite")
    log = call.service.store.log
    own = call.peer.id
    before = log.received(own)
    # An invite works once, so this goes on even if the caller leaves.
    joined = await finish(join.join(call.service, join.read_invite(str(text or ""))))
    new = (log.at(own, sequence + 1) for sequence in range(before, log.received(own)))
    about = [encode_key_value(each) for each in new if each and joined.peer.encode() in each.data]
    return Encoded(b"[%b]" % b",".join(about))
