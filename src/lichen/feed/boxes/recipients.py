"""Envelope recipients (a group, another feed or oneself), and the encodings behind their keys.

Rules: private-group-spec (key-schemes, direct-messages) and ssb-private-group-keys. Both feeds
derive the key of a direct message from their own secret and the other's id.

The specification sorts the two inputs of that derivation as bytes. JavaScript peers sort them as
strings, decoded as UTF-8 with replacements, so about one pair of feeds in seven gets another key. A
pair can therefore have two keys. Write with the first, which is the JavaScript one, and try both
when reading.

Messages to oneself are derived in the same way. JavaScript peers use a random key in a file
instead, and lose those messages with it; but they can read messages under the derived key.
"""

import hmac
from hashlib import sha256

from lichen.feed.boxes.curves import CurveKeys, curve_public, share_secret
from lichen.feed.boxes.hidden import Hidden
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import feed_key_bytes, msg_key_bytes

GROUP_SCHEME = "envelope-large-symmetric-group"
DIRECT_SCHEME = "envelope-id-based-dm-converted-ed25519"

_DIRECT_SALT = sha256(b"envelope-dm-v1-extract-salt").digest()
_DIRECT_CONTEXT = b"envelope-ssb-dm-v1/key"


class Recipient(Hidden, frozen=True):
    """A key that opens envelope slots, and its scheme."""

    key: bytes
    scheme: str


def direct_recipients(own: CurveKeys, other: FeedId) -> tuple[Recipient, ...]:
    """Return the keys shared with a feed, which may be one's own; none if its id is unusable.

    Write with the first and try all when reading. Cache them: they cost as much as opening a box.
    """
    public = curve_public(other)
    if public is None:
        return ()
    own_input = encode_direct_key(own.public) + encode_feed(own.feed)
    other_input = encode_direct_key(public) + encode_feed(other)
    shared = share_secret(own.secret, public)
    if shared is None:
        return ()
    # HKDF, with the parts in JavaScript's order, and in byte order if that differs.
    secret = hmac.digest(_DIRECT_SALT, shared, "sha256")
    orders = (
        tuple(sorted((own_input, other_input), key=_as_javascript_text)),
        tuple(sorted((own_input, other_input))),
    )
    infos = (encode_slp(_DIRECT_CONTEXT, *order) + b"\x01" for order in dict.fromkeys(orders))
    return tuple(Recipient(hmac.digest(secret, info, "sha256"), DIRECT_SCHEME) for info in infos)


def _as_javascript_text(part: bytes) -> bytes:
    """Return what JavaScript compares when it sorts buffers: UTF-16 units of the decoded text."""
    return part.decode("utf-8", "replace").encode("utf-16-be")


# Binary Field Encodings (ssb-bfe) put a type and a format before the 32 bytes of an id. Shallow
# length-prefixed encoding (envelope-spec) puts the length before each member of a list.


def encode_slp(*parts: bytes) -> bytes:
    """Write a list of bytes, each after its length."""
    return b"".join([len(part).to_bytes(2, "little") + part for part in parts])


def encode_feed(feed: FeedId) -> bytes:
    """Write the id of a classic feed."""
    return b"\x00\x00" + feed_key_bytes(feed)


def encode_message(key: MsgId | None) -> bytes:
    """Write the id of a classic message; zeros for None."""
    return b"\x01\x00" + (bytes(32) if key is None else msg_key_bytes(key))


def encode_direct_key(public: bytes) -> bytes:
    """Write the Curve25519 key of a feed."""
    return b"\x03\x00" + public
