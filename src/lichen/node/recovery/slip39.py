"""Splitting the seed of a key into SLIP-39 shares, and finding it again among doubtful ones.

A set is one group without a passphrase, so any program for SLIP-39 can combine its shares.
"""

from collections.abc import Collection
from itertools import combinations

from shamir_mnemonic import MnemonicError, Share, combine_mnemonics, generate_mnemonics

from lichen.feed.identity import Identity, generate_identity

_EXPONENT = 0
"""The least key stretching, which only protects passphrases. A share could demand minutes of it."""


def split(identity: Identity, threshold: int, count: int) -> list[str]:
    """Return the shares of a new set."""
    group = threshold, count
    return generate_mnemonics(1, [group], identity.seed, iteration_exponent=_EXPONENT)[0]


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
    for subset in combinations(shares, threshold):
        if identity := _identity(subset, feed):
            rest = set(shares).difference(subset)
            return identity, {each for each in rest if not _identity([*subset[1:], each], feed)}
    return None


def _identity(shares: Collection[str], feed: str) -> Identity | None:
    try:
        identity = generate_identity(combine_mnemonics(shares))
    except MnemonicError:
        return None
    return identity if identity.id == feed else None
