"""Rooms: tunnel addresses, and what a member signs to register an alias or to sign in.

Rules: ssb-tunnel, and the Rooms 2 and SSB HTTP Authentication specifications. Signatures are
written as ``BASE64.sig.ed25519``. They are also read without the suffix and in URL-safe base64, as
go-ssb-room writes them.
"""

import re
from binascii import a2b_base64, b2a_base64
from typing import TypeGuard

from lichen.feed.identity import verify_signature
from lichen.feed.message import FeedId
from lichen.feed.refs import is_feed_id

_SUFFIX = ".sig.ed25519"
_FROM_URL_SAFE = str.maketrans("-_ ", "+/+")
_match_alias = re.compile(r"[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?").fullmatch
_match_challenge = re.compile(r"[A-Za-z0-9+/_-]{43,128}={0,2}").fullmatch
_match_signature = re.compile(r"[A-Za-z0-9+/]{86}={0,2}").fullmatch


def is_alias(text: object) -> TypeGuard[str]:
    """Return whether a text can be an alias: one label of a domain name, in lower case."""
    return isinstance(text, str) and _match_alias(text) is not None


def is_challenge(text: object) -> TypeGuard[str]:
    """Return whether a text is base64 of at least 256 bits."""
    return isinstance(text, str) and _match_challenge(text) is not None


def alias_claim(room: FeedId, member: FeedId, alias: str) -> bytes:
    """Return what a member signs to register an alias."""
    return f"=room-alias-registration:{room}:{member}:{alias}".encode()


def sign_in_claim(room: FeedId, member: FeedId, room_challenge: str, own_challenge: str) -> bytes:
    """Return what a member signs to sign in; ``own_challenge`` is the member's."""
    return f"=http-auth-sign-in:{room}:{member}:{room_challenge}:{own_challenge}".encode()


def encode_signature(signature: bytes) -> str:
    """Write a signature."""
    return b2a_base64(signature, newline=False).decode("ascii") + _SUFFIX


def parse_signature(text: object) -> bytes | None:
    """Read a signature; None if it is invalid."""
    if not isinstance(text, str):
        return None
    bare = text.removesuffix(_SUFFIX).translate(_FROM_URL_SAFE)
    return a2b_base64(bare[:86] + "==") if _match_signature(bare) else None


def is_signed(claim: bytes, member: FeedId, signature_text: object) -> bool:
    """Return whether a member has signed a claim."""
    signature = parse_signature(signature_text)
    return signature is not None and verify_signature(a2b_base64(member[1:45]), signature, claim)


def tunnel_address(room: FeedId, peer: FeedId) -> str:
    """Return the address of a peer in a room: ``tunnel:@ROOM:@PEER~shs:KEY``."""
    return f"tunnel:{room}:{peer}~shs:{peer[1:45]}"


def room_of(address: str) -> FeedId | None:
    """Return the room that an address leads through; None for any other address."""
    match address.partition("~")[0].split(":"):
        case ["tunnel", room, peer] if is_feed_id(room) and is_feed_id(peer):
            return room if address == tunnel_address(room, peer) else None
    return None
