"""Knocks: the end of a beep, in which a newcomer shows a permit to members who do not know them.

The slots of a beep (``beeps.py``) work only between computers that know each other. A member who
was off during an admission learns the newcomer's id from a *knock*: a permit (``feed.permits``),
encrypted with a one-time key for up to ``READERS`` computers. A reader needs only their own secret
key, so neither a former member nor somebody who knows every id can open or recognise a knock.

Every beep has a knock. Without a permit it is a one-time key and random bytes, which look the same.
A knock may be a recording, so nothing that others can see may follow from it.
"""

from collections.abc import Callable, Sequence
from contextlib import suppress
from hashlib import blake2s
from struct import Struct
from typing import Final

from nacl.exceptions import CryptoError
from nacl.secret import SecretBox

from lichen.feed.boxes.curves import KEY_BYTES, curve_keys, curve_public, share_secret
from lichen.feed.identity import generate_identity
from lichen.feed.message import FeedId
from lichen.feed.permits import Permit
from lichen.feed.refs import feed_id_from_bytes, feed_key_bytes, msg_id_from_bytes, msg_key_bytes

READERS: Final = 16
_SEED_BYTES: Final = 16
_PERMIT: Final = Struct("32s32s32s32s64s")
_BOX_START: Final = KEY_BYTES + READERS * _SEED_BYTES
KNOCK_BYTES: Final = _BOX_START + SecretBox.MACBYTES + _PERMIT.size
_NONCE: Final = bytes(SecretBox.NONCE_SIZE)
"""A box's key is used once, so its nonce need not vary."""


def encode_knock(
    permit: Permit | None,
    readers: Sequence[FeedId],
    network_key: bytes,
    random_bytes: Callable[[int], bytes],
) -> bytes:
    """Return a knock for at most ``READERS`` computers, or one for nobody if ``permit`` is None."""
    one_time = generate_identity(random_bytes(KEY_BYTES))
    if permit is None:
        return one_time.public + random_bytes(KNOCK_BYTES - KEY_BYTES)
    one_time_secret = curve_keys(one_time).secret
    seed = random_bytes(_SEED_BYTES)
    masked_seeds = [
        _masked(seed, secret, network_key)
        for public in filter(None, map(curve_public, readers))
        if (secret := share_secret(one_time_secret, public))
    ]
    masked_seeds += [random_bytes(_SEED_BYTES) for _ in range(READERS - len(masked_seeds))]
    plaintext = _PERMIT.pack(
        msg_key_bytes(permit.circle),
        msg_key_bytes(permit.after),
        feed_key_bytes(permit.signer),
        feed_key_bytes(permit.holder),
        permit.signature,
    )
    box = _box(seed).encrypt(plaintext, _NONCE).ciphertext
    return one_time.public + b"".join(sorted(masked_seeds)) + box


def open_knock(
    knock: bytes, shared_secret: Callable[[FeedId], bytes | None], network_key: bytes
) -> Permit | None:
    """Return the unverified permit in a knock; None if the knock is for others, or damaged.

    ``shared_secret`` returns the reader's Curve25519 secret with a feed, or None for a bad key.
    """
    if len(knock) != KNOCK_BYTES:
        return None
    secret = shared_secret(feed_id_from_bytes(knock[:KEY_BYTES]))
    if secret is None:
        return None
    for start in range(KEY_BYTES, _BOX_START, _SEED_BYTES):
        seed = _masked(knock[start : start + _SEED_BYTES], secret, network_key)
        with suppress(CryptoError):
            plaintext = _box(seed).decrypt(knock[_BOX_START:], _NONCE)
            circle, after, signer, holder, signature = _PERMIT.unpack(plaintext)
            return Permit(
                circle=msg_id_from_bytes(circle),
                after=msg_id_from_bytes(after),
                signer=feed_id_from_bytes(signer),
                holder=feed_id_from_bytes(holder),
                signature=signature,
            )
    return None


def _masked(seed: bytes, shared_secret: bytes, network_key: bytes) -> bytes:
    """Hide the seed of a box's key for one reader, or reveal a hidden one."""
    mask = blake2s(network_key, key=shared_secret, person=b"knock-v1").digest()[:_SEED_BYTES]
    return (int.from_bytes(seed) ^ int.from_bytes(mask)).to_bytes(_SEED_BYTES)


def _box(seed: bytes) -> SecretBox:
    return SecretBox(blake2s(seed).digest())
