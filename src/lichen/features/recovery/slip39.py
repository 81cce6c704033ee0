"""Splitting the seed of a key into SLIP-39 shares, and finding it again among doubtful ones.

A set is one group without a passphrase, so any program for SLIP-39 can combine its shares.
"""

from collections.abc import Collection
from functools import cache
from itertools import combinations

from shamir_mnemonic import (  # type: ignore[import-untyped]
    MnemonicError,
    Share,
    decode_mnemonics,
    generate_mnemonics,
    recover_ems,
)

from lichen.feed.identity import Identity, generate_identity

_EXPONENT = 0
"""The least key stretching, which only protects passphrases. A share could demand minutes of it."""


def split(identity: Identity, threshold: int, count: int) -> list[str]:
    """Return the shares of a new set."""
    group = threshold, count
    return [*generate_mnemonics(1, [group], identity.seed, iteration_exponent=_EXPONENT)[0]]


def set_of(share: str) -> tuple[int, int] | None:
    """Return the threshold and the number of a share's set; None unless ``split`` can make it."""
    try:
        read = Share.from_mnemonic(share)
    except MnemonicError:
        return None
    is_ours = (read.iteration_exponent, read.group_count, len(read.value)) == (_EXPONENT, 1, 32)
    threshold = read.member_threshold
    return (threshold, read.identifier) if is_ours and threshold > 1 else None


def combine(shares: Collection[str], threshold: int, feed: str) -> tuple[Identity, set[str]] | None:
    """Try every subset of one set; return the key of ``feed`` and the shares that do not fit it."""
    # Decrypting is the slow step, and all subsets that fit together give the same ciphertext.
    decrypt = cache(lambda encrypted: generate_identity(encrypted.decrypt(b"")))

    def key_of(subset: Collection[str]) -> Identity | None:
        try:
            identity = decrypt(recover_ems(decode_mnemonics(subset)))
        except MnemonicError:
            return None
        return identity if identity.id == feed else None

    for subset in combinations(shares, threshold):
        if identity := key_of(subset):
            rest = set(shares).difference(subset)
            return identity, {each for each in rest if not key_of([*subset[1:], each])}
    return None
