"""Envelope encryption (``.box2``): for groups and feeds, up to 16 recipients a message.

Rules: envelope-spec and private-group-spec; vectors from envelope-js. A read key is derived from a
random message key, and a header key and a body key from the read key. The layout:

header box (32 bytes: where the body starts) | a slot of 32 bytes for each recipient | body box

A slot is the message key, masked with a key derived from the recipient's. Every derivation includes
the author and the previous message, so a copied box opens nowhere else. A group's key takes the
first slot, and is tried only there.
"""

import hmac
from collections.abc import Iterable, Sequence
from functools import cache

from nacl.bindings import crypto_secretbox_easy, crypto_secretbox_open_easy
from nacl.exceptions import CryptoError

from lichen.feed.boxes.hidden import BoxError, Hidden, check_size
from lichen.feed.boxes.recipients import (
    GROUP_SCHEME,
    Recipient,
    encode_feed,
    encode_message,
    encode_slp,
)
from lichen.feed.message import FeedId, MsgId

SLOTS_MAX = 16
"""Slots of an envelope, by the specification of private groups."""
KEY_BYTES = 32
_TAG_BYTES = 16
_HEADER_BYTES = 32
_NONCE = bytes(24)
_TWO_ZEROS = bytes(2)

_READ_KEY = encode_slp(b"read_key")
_HEADER_KEY = encode_slp(b"header_key")
_BODY_KEY = encode_slp(b"body_key")


class Unboxed2(Hidden, frozen=True):
    """An opened envelope: its plaintext, its read key, and the recipient that opened it."""

    plain: bytes
    read_key: bytes
    recipient: Recipient


def box2(
    plain: bytes,
    author: FeedId,
    previous: MsgId | None,
    recipients: Sequence[Recipient],
    *,
    message_key: bytes,
) -> bytes:
    """Box a text so that it opens only in the message of ``author`` after ``previous``.

    ``message_key`` is 32 random bytes, new for each envelope.
    """
    if not plain:
        raise BoxError("an envelope cannot be empty")
    if not 0 < len(recipients) <= SLOTS_MAX:
        raise BoxError(f"an envelope is for 1 to {SLOTS_MAX} recipients, oneself included")
    if any(recipient.scheme == GROUP_SCHEME for recipient in recipients[1:]):
        raise BoxError("an envelope is for one group at most, which comes first")
    check_size("a message key", message_key, KEY_BYTES)
    if not any(message_key):
        raise BoxError("a message key is random, not zeros")
    context = _context(author, previous)
    read_key = _derive(message_key, context, _READ_KEY)
    slots = [_mask(message_key, _slot_key(recipient, context)) for recipient in recipients]
    body_at = _HEADER_BYTES + KEY_BYTES * len(slots)
    header = body_at.to_bytes(2, "little") + bytes(14)
    header_box = crypto_secretbox_easy(header, _NONCE, _derive(read_key, context, _HEADER_KEY))
    body_box = crypto_secretbox_easy(plain, _NONCE, _derive(read_key, context, _BODY_KEY))
    return b"".join([header_box, *slots, body_box])


def unbox2(
    data: bytes, author: FeedId, previous: MsgId | None, keys: Iterable[Recipient]
) -> Unboxed2 | None:
    """Open an envelope with the first key that fits; None if none does, or it is damaged.

    JavaScript peers try the keys of all groups, then their own key if they are the author, then the
    keys shared with the author, then those of PO boxes.
    """
    context = _context(author, previous)
    # The slots are followed by a body box of at least one byte.
    slots = (len(data) - _HEADER_BYTES - _TAG_BYTES - 1) // KEY_BYTES
    for recipient in keys:
        slot_key = _slot_key(recipient, context)
        for slot in range(min(slots, 1 if recipient.scheme == GROUP_SCHEME else SLOTS_MAX)):
            at = _HEADER_BYTES + KEY_BYTES * slot
            message_key = _mask(data[at : at + KEY_BYTES], slot_key)
            read_key = _derive(message_key, context, _READ_KEY)
            header = _open_header(data, context, read_key)
            if header is not None:
                plain = _open_body(data, context, read_key, header)
                return None if plain is None else Unboxed2(plain, read_key, recipient)
    return None


def cloak(message: MsgId, read_key: bytes) -> bytes:
    """Return a message's cloaked id, which only its readers can compute. It names a group."""
    info = encode_slp(b"cloaked_msg_id", encode_message(message))
    return hmac.digest(read_key, info + b"\x01", "sha256")


def _context(author: FeedId, previous: MsgId | None) -> bytes:
    """Return the prefix of all key derivations for one position in one feed."""
    return encode_slp(b"envelope", encode_feed(author), encode_message(previous))


def _derive(key: bytes, context: bytes, labels: bytes) -> bytes:
    """Derive a key of 32 bytes from another (the second half of HKDF, for one block)."""
    return hmac.digest(key, context + labels + b"\x01", "sha256")


def _slot_key(recipient: Recipient, context: bytes) -> bytes:
    return _derive(recipient.key, context, _slot_labels(recipient.scheme))


@cache
def _slot_labels(scheme: str) -> bytes:
    return encode_slp(b"slot_key", scheme.encode())


def _mask(key: bytes, mask: bytes) -> bytes:
    number = int.from_bytes(key, "little") ^ int.from_bytes(mask, "little")
    return number.to_bytes(KEY_BYTES, "little")


def _open_header(data: bytes, context: bytes, read_key: bytes) -> bytes | None:
    if len(data) < _HEADER_BYTES:
        return None
    key = _derive(read_key, context, _HEADER_KEY)
    # Nearly all tried keys are wrong. The key stream alone shows that in half the time: with a
    # wrong key, the body usually starts past the end of the data.
    stream = crypto_secretbox_easy(_TWO_ZEROS, _NONCE, key)[_TAG_BYTES:]
    body_at = (data[_TAG_BYTES] ^ stream[0]) | (data[_TAG_BYTES + 1] ^ stream[1]) << 8
    return _open(data[:_HEADER_BYTES], key) if body_at < len(data) else None


def _open_body(data: bytes, context: bytes, read_key: bytes, header: bytes) -> bytes | None:
    body_at = int.from_bytes(header[:2], "little")
    return _open(data[body_at:], _derive(read_key, context, _BODY_KEY))


def _open(box: bytes, key: bytes) -> bytes | None:
    if len(box) < _TAG_BYTES:
        return None
    try:
        return crypto_secretbox_open_easy(box, _NONCE, key)
    except CryptoError:
        return None
