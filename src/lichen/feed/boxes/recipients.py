"""Who can open an envelope: a group, another feed, oneself. Each is a key and a scheme.

Rules: private-group-spec (key-schemes, direct-messages) and ssb-private-group-keys. The key
of a direct message is what both feeds can compute from their own secret and the other's id.

The specification sorts the two parts of that computation by their bytes. JavaScript peers sort them
as texts, after decoding them as UTF-8 with replacements: about one pair of feeds in seven comes out
the other way round, and gets another key. Therefore there can be two keys for a pair. The first is
the JavaScript peers' and the one to write with; both are to be tried when reading.

To oneself one writes like to another feed. JavaScript peers have a random key for that, in a file:
what they wrote to themselves is lost with it, but what is written with the shared key they read.
"""

import hmac
from hashlib import sha256

from lichen.feed.boxes.curves import CurveKeys, curve_public, share_secret
from lichen.feed.boxes.encodings import encode_direct_key, encode_feed, encode_slp
from lichen.feed.boxes.hidden import Hidden
from lichen.feed.message import FeedId

GROUP_SCHEME = "envelope-large-symmetric-group"
DIRECT_SCHEME = "envelope-id-based-dm-converted-ed25519"

_DIRECT_SALT = sha256(b"envelope-dm-v1-extract-salt").digest()
_DIRECT_CONTEXT = b"envelope-ssb-dm-v1/key"


class Recipient(Hidden, frozen=True):
    """A key that opens slots of envelopes, and the scheme that says whose sort of key it is."""

    key: bytes
    scheme: str


def direct_recipients(own: CurveKeys, other: FeedId) -> tuple[Recipient, ...]:
    """Return the keys between oneself and a feed, also the own one; none if its id is no key.

    Write with the first, try all when reading, and keep them: they take as long as opening a box.
    """
    public = curve_public(other)
    if public is None:
        return ()
    ours = encode_direct_key(own.public) + encode_feed(own.feed)
    theirs = encode_direct_key(public) + encode_feed(other)
    shared = share_secret(own.secret, public)
    if shared is None:
        return ()
    # HKDF, with the parts in JavaScript's order, and by bytes if that is another.
    secret = hmac.digest(_DIRECT_SALT, shared, "sha256")
    orders = (tuple(sorted((ours, theirs), key=_as_javascript_text)), tuple(sorted((ours, theirs))))
    infos = (encode_slp(_DIRECT_CONTEXT, *order) + b"\x01" for order in dict.fromkeys(orders))
    return tuple(Recipient(hmac.digest(secret, info, "sha256"), DIRECT_SCHEME) for info in infos)


def _as_javascript_text(part: bytes) -> bytes:
    """Return what JavaScript compares when it sorts buffers: UTF-16 units of the decoded text."""
    return part.decode("utf-8", "replace").encode("utf-16-be")
