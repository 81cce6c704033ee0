"""Web Push messages: encrypted for one browser (RFC 8291), and signed by the sender (RFC 8292).

A browser subscribes at its maker's *push service*, which delivers notifications but cannot read
them. The subscription is tied to the sender's public key. That key is derived from a secret
``seed``, so it need not be stored. ``node/interface/push.py`` has the seeds, and does the sending.

The library ``webpush`` encrypts and signs. It is slow to import, so import this module in a thread.
"""

from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import (
    Encoding,
    NoEncryption,
    PrivateFormat,
    PublicFormat,
)
from webpush import WebPush  # type: ignore[import-untyped]
from webpush.types import WebPushSubscription  # type: ignore[import-untyped]
from webpush.vapid import VAPID  # type: ignore[import-untyped]

LIFETIME_S = 3 * 86_400
"""How long the push service holds a message for a phone that is off."""
TOKEN_S = 12 * 3600
"""How long the sender's token is valid. RFC 8292 allows a day."""
PADDED_BYTES = 1024
"""Messages are padded to a multiple of this, so that their size says little."""


def public_key(seed: bytes) -> str:
    """Return the sender's key, in the form with which a browser subscribes."""
    return str(VAPID.get_application_server_key(_private_key(seed).public_key()))


def encode_push(
    json: bytes, address: str, seed: bytes, contact: str
) -> tuple[str, bytes, dict[str, str]]:
    """Return the URL, body and headers of the request that pushes ``json`` to a browser.

    ``address`` is the browser's subscription as JSON, with its URL and keys. ``contact`` is the
    sender's e-mail address for the push service. Raises ValueError for an invalid subscription.
    """
    key = _private_key(seed)
    subscription = WebPushSubscription.model_validate_json(address)
    sender = WebPush(
        key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption()),
        key.public_key().public_bytes(Encoding.PEM, PublicFormat.SubjectPublicKeyInfo),
        subscriber=contact,
        ttl=LIFETIME_S,
        expiration=TOKEN_S,
    )
    # Trailing spaces do not change the meaning of JSON.
    message = sender.get(json + b" " * (-len(json) % PADDED_BYTES), subscription)
    headers = {name: str(value) for name, value in message.headers.items()}
    # With less urgency, a phone that lies still gets it only when it is next used.
    headers |= {"Content-Type": "application/octet-stream", "Urgency": "high"}
    return str(subscription.endpoint), message.encrypted, headers


def _private_key(seed: bytes) -> ec.EllipticCurvePrivateKey:
    curve = ec.SECP256R1()
    # A private key must be at least 1, and less than the curve's order.
    return ec.derive_private_key(1 + int.from_bytes(seed) % (curve.group_order - 1), curve)
