"""Proofs that somebody may take the requests of a poster whose link does not name them.

The minutes of a private circle hold a token, from which a key is derived. The link has the public
key, its *tag*. A helper signs its own id with the key, and the room passes that on to newcomers. So
neither the room nor a holder of the link can pose as a helper.
"""

from functools import lru_cache
from hashlib import sha256

from lichen.feed.identity import Identity, generate_identity
from lichen.feed.message import FeedId
from lichen.feed.refs import is_feed_id
from lichen.feed.rooms import encode_signature, is_signed, parse_signature


def tag_of(token: str) -> str:
    """Return the public key that a link carries for a token; empty if the token is empty."""
    return _key(token).id if token else ""


def prove_helper(token: str, helper: FeedId) -> str:
    """Return the proof that a helper knows a token."""
    return encode_signature(_key(token).sign(_claim(helper)))


def is_helper(tag: str, helper: FeedId, proof: object) -> bool:
    """Return whether a proof was made for this helper, with the token behind a tag."""
    signature = parse_signature(proof)
    if signature is None or not is_feed_id(tag):
        return False
    return _is_valid(tag, helper, encode_signature(signature))


@lru_cache(maxsize=1024)  # waiting newcomers ask the room again and again
def _is_valid(tag: FeedId, helper: FeedId, proof: str) -> bool:
    return is_signed(_claim(helper), tag, proof)


def _key(token: str) -> Identity:
    return generate_identity(sha256(f"lichen doors {token}".encode()).digest())


def _claim(helper: FeedId) -> bytes:
    return f"=circle-door:{helper}".encode()
