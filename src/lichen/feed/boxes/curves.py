"""Curve25519 keys, converted from signing keys so that two feeds can derive a shared secret.

The conversion is libsodium's, as in ssb-keys and chloride. A stranger's key may be off the curve or
of low order; such keys give None, never an exception.
"""

from nacl.bindings import (
    crypto_scalarmult,
    crypto_scalarmult_base,
    crypto_sign_ed25519_pk_to_curve25519,
    crypto_sign_ed25519_sk_to_curve25519,
)
from nacl.exceptions import RuntimeError as SodiumError

from lichen.feed.boxes.hidden import Hidden, check_size
from lichen.feed.identity import Identity
from lichen.feed.message import FeedId
from lichen.feed.refs import feed_key_bytes

KEY_BYTES = 32


class CurveKeys(Hidden, frozen=True):
    """The Curve25519 key pair of a feed, which opens the boxes addressed to it."""

    feed: FeedId
    public: bytes
    secret: bytes


def curve_keys(identity: Identity) -> CurveKeys:
    """Convert an identity's keys. This costs as much as opening a box, so cache the result."""
    secret = crypto_sign_ed25519_sk_to_curve25519(identity.secret)
    return CurveKeys(identity.id, crypto_scalarmult_base(secret), secret)


def curve_public(feed: FeedId) -> bytes | None:
    """Return the Curve25519 key of a feed; None if its id is not a usable key."""
    try:
        return bytes(crypto_sign_ed25519_pk_to_curve25519(feed_key_bytes(feed)))
    except SodiumError:
        return None


def share_secret(secret: bytes, public: bytes) -> bytes | None:
    """Return the shared secret of two key pairs; None for a weak key."""
    check_size("a secret key", secret, KEY_BYTES)
    check_size("a public key", public, KEY_BYTES)
    try:
        return crypto_scalarmult(secret, public)
    except SodiumError:
        return None
