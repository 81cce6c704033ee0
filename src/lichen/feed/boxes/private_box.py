"""Private-box encryption (``.box``): for up to seven feeds.

nonce (24 bytes) | one-time public key (32) | a slot of 49 bytes for each recipient | body box

A slot is a box that holds the number of slots and the body key. It opens with the secret shared by
the one-time key and the recipient's key. A box does not name its recipients, so every peer must try
every box; use ``unbox1_all`` for that. It spends its time in libsodium, which releases the GIL, so
threads can share the work.
"""

from collections.abc import Iterable, Sequence

from nacl.bindings import (
    crypto_scalarmult_base,
    crypto_secretbox_easy,
    crypto_secretbox_open_easy,
)
from nacl.exceptions import CryptoError

from lichen.feed.boxes.curves import KEY_BYTES, CurveKeys, curve_public, share_secret
from lichen.feed.boxes.hidden import BoxError, Hidden, check_size
from lichen.feed.message import FeedId

RECIPIENTS_MAX = 7
"""Recipients of a box, including its author; JavaScript peers write no more."""
SLOTS_TRIED = 8
"""Slots that a reader tries, as JavaScript peers do: one more than they write."""
NONCE_BYTES = 24
_TAG_BYTES = 16
_SLOT_BYTES = _TAG_BYTES + 1 + KEY_BYTES
_SLOTS_AT = NONCE_BYTES + KEY_BYTES
_ZEROS = bytes(1)


class Unboxed1(Hidden, frozen=True):
    """An opened box: its plaintext, and the key that opens only this box."""

    plain: bytes
    key: bytes


def box1(
    plain: bytes,
    recipients: Sequence[FeedId],
    *,
    nonce: bytes,
    one_time_secret: bytes,
    body_key: bytes,
) -> bytes:
    """Box a text for some feeds; the author can read it only as one of them.

    The last three arguments are random bytes, new for each box.
    """
    feeds = list(dict.fromkeys(recipients))
    if not 0 < len(feeds) <= RECIPIENTS_MAX:
        raise BoxError(f"a private message is for 1 to {RECIPIENTS_MAX} people, oneself included")
    check_size("a nonce", nonce, NONCE_BYTES)
    check_size("a one-time key", one_time_secret, KEY_BYTES)
    check_size("a body key", body_key, KEY_BYTES)
    slot = bytes([len(feeds)]) + body_key
    slots = [crypto_secretbox_easy(slot, nonce, _key_for(feed, one_time_secret)) for feed in feeds]
    one_time_public = crypto_scalarmult_base(one_time_secret)
    body = crypto_secretbox_easy(plain, nonce, body_key)
    return b"".join([nonce, one_time_public, *slots, body])


def unbox1(data: bytes, keys: CurveKeys) -> Unboxed1 | None:
    """Open a box; None if it is for others, or damaged."""
    if len(data) < _SLOTS_AT + _SLOT_BYTES + _TAG_BYTES:
        return None
    nonce = data[:NONCE_BYTES]
    shared = share_secret(keys.secret, data[NONCE_BYTES:_SLOTS_AT])
    if shared is None:
        return None
    # All slots share a nonce, so one byte of key stream reveals the first byte of each: the number
    # of slots. A slot is tried only if that number leaves space for a body.
    mask = crypto_secretbox_easy(_ZEROS, nonce, shared)[_TAG_BYTES]
    slots_max = _count_slots(data)
    for at in range(_SLOTS_AT, _SLOTS_AT + min(slots_max, SLOTS_TRIED) * _SLOT_BYTES, _SLOT_BYTES):
        if data[at + _TAG_BYTES] ^ mask <= slots_max:
            key = _open(data[at : at + _SLOT_BYTES], nonce, shared)
            if key is not None:
                plain = unbox1_with(data, key)
                return None if plain is None else Unboxed1(plain, key)
    return None


def unbox1_all(boxes: Iterable[bytes], keys: CurveKeys) -> list[Unboxed1 | None]:
    """Open many boxes, most of which are for others; give each thread of a pool a part."""
    return [unbox1(data, keys) for data in boxes]


def unbox1_with(data: bytes, key: bytes) -> bytes | None:
    """Open a box with the key that ``unbox1`` returned for it; None if the key is wrong."""
    if len(key) != 1 + KEY_BYTES or key[0] > _count_slots(data):
        return None
    return _open(data[_SLOTS_AT + key[0] * _SLOT_BYTES :], data[:NONCE_BYTES], key[1:])


def count_recipients(key: bytes) -> int | None:
    """Return for how many feeds a box is, given its key; None for the key of another kind."""
    return key[0] if len(key) == 1 + KEY_BYTES else None


def _count_slots(data: bytes) -> int:
    """Return how many slots there can be at most, with a body after them."""
    return (len(data) - _SLOTS_AT - _TAG_BYTES) // _SLOT_BYTES


def _key_for(feed: FeedId, one_time_secret: bytes) -> bytes:
    public = curve_public(feed)
    shared = None if public is None else share_secret(one_time_secret, public)
    if shared is None:
        raise BoxError(f"nobody can write to {feed} in private: its id is no usable key")
    return shared


def _open(box: bytes, nonce: bytes, key: bytes) -> bytes | None:
    try:
        return crypto_secretbox_open_easy(box, nonce, key)
    except CryptoError:
        return None
