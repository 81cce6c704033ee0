"""Encodings of ids and lists for the derivation of envelope keys.

Binary Field Encodings (ssb-bfe) put a type and a format before the 32 bytes of an id; shallow
length-prefixed encoding (envelope-spec) puts the length before each member of a list.
"""

from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import feed_key_bytes, msg_key_bytes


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
