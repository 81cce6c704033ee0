"""Peer announcements on the local network, sent by UDP broadcast.

Two payloads are in use, each on its own port. The old one (ssb-local; port 8008) is a plain address
and proves nothing. The new one (ssb-lan; port 26830) is a JSON object with the address, boxed with
the network key, plus its owner's signature over the indented object. The nonce is fixed, the first
24 bytes of the network key: the box excludes other networks but keeps no secret.

Datagrams are untrusted: anything that is not a peer's address parses as None.
"""

from collections.abc import Sequence

import msgspec
from nacl.bindings import crypto_secretbox_easy, crypto_secretbox_open_easy
from nacl.exceptions import CryptoError

from lichen.feed.addresses import AddressError, NetAddress, parse_addresses
from lichen.feed.canonical import JsonError, encode_compact, encode_indented, parse_json
from lichen.feed.identity import Identity, verify_signature
from lichen.feed.message import FeedId
from lichen.feed.refs import feed_key_bytes
from lichen.wire.limits import ANNOUNCEMENT_BYTES_MAX

PLAIN_PORT = 8008
"""The UDP port of the old payload."""
SIGNED_PORT = 26830
"""The UDP port of the new payload."""

_NONCE_BYTES = 24
_MAC_BYTES = 16
_SIGNATURE_BYTES = 64


class Announcement(msgspec.Struct, frozen=True):
    """The announced addresses of one peer."""

    peer: FeedId
    addresses: tuple[NetAddress, ...]
    is_verified: bool
    """Whether the peer itself signed it, perhaps long ago. Otherwise anybody may have sent it."""


def encode_plain(address: str) -> bytes:
    """Return the old payload for an address text."""
    return address.encode()


def encode_signed(address: str, identity: Identity, network_key: bytes) -> bytes:
    """Return the new payload for an address text."""
    text = encode_compact({"address": address}).encode()
    boxed: bytes = crypto_secretbox_easy(text, network_key[:_NONCE_BYTES], network_key)
    return boxed + identity.sign(_signed_text(address))


def parse_plain(data: bytes) -> Announcement | None:
    """Parse an old payload; None if it is invalid."""
    if len(data) > ANNOUNCEMENT_BYTES_MAX:
        return None
    try:
        text = data.decode()
    except UnicodeDecodeError:
        return None
    parsed = _read(text)
    return None if parsed is None else Announcement(*parsed, is_verified=False)


def parse_signed(data: bytes, network_key: bytes) -> Announcement | None:
    """Parse a new payload; None if it is invalid or from another network.

    A wrong signature is not refused: it shows in ``is_verified``, as in the other peers.
    """
    if not _MAC_BYTES + _SIGNATURE_BYTES < len(data) <= ANNOUNCEMENT_BYTES_MAX:
        return None
    boxed = data[:-_SIGNATURE_BYTES]
    signature = data[-_SIGNATURE_BYTES:]
    try:
        text = crypto_secretbox_open_easy(boxed, network_key[:_NONCE_BYTES], network_key)
        value = parse_json(text)
    except CryptoError, JsonError:
        return None
    address = value.get("address") if isinstance(value, dict) else None
    if not isinstance(address, str):
        return None
    parsed = _read(address)
    if parsed is None:
        return None
    peer, addresses = parsed
    public = feed_key_bytes(peer)
    is_verified = verify_signature(public, signature, _signed_text(address))
    return Announcement(peer, addresses, is_verified)


def _signed_text(address: str) -> bytes:
    return encode_indented({"address": address}).encode()


def _read(text: str) -> tuple[FeedId, tuple[NetAddress, ...]] | None:
    """Return the peer of the first address over TCP, and all such addresses of that peer."""
    try:
        parts: Sequence[object] = parse_addresses(text)
    except AddressError:
        return None
    reachable = [
        NetAddress(part.host, part.port, part.key)
        for part in parts
        if isinstance(part, NetAddress) and part.transport == "net"
    ]
    if not reachable:
        return None
    peer = reachable[0].key
    return peer, tuple(address for address in reachable if address.key == peer)
