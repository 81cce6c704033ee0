"""Splitting the seed of a key into SLIP-39 shares, and finding it again among doubtful ones.

SLIP-39 is a standard for Shamir's secret sharing, in which a share is a text of words. The shares
that are made together form a *set*, and any *threshold* of them give the seed. Lichen's set is one
SLIP-39 group without a passphrase, so any program for SLIP-39 can combine its shares.

Shares return from friends by mail or messenger, and may be wrong or forged. So a result counts only
if it is the key of the expected id.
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
"""The least key stretching, which would only protect a passphrase.

``set_of`` refuses any other, since a forged share could demand minutes of it.
"""


def split(identity: Identity, threshold: int, count: int) -> list[str]:
    """Return ``count`` shares of a new set, of which any ``threshold`` give the identity's seed."""
    group = threshold, count
    return [*generate_mnemonics(1, [group], identity.seed, iteration_exponent=_EXPONENT)[0]]


def set_of(share: str) -> tuple[int, int] | None:
    """Return the threshold and the random identifier of a share's set.

    None if the text is no share, or not one that Lichen would make: of a 32-byte seed, in one
    group, and with a threshold of at least 2.
    """
    try:
        parsed = Share.from_mnemonic(share)
    except MnemonicError:
        return None
    is_ours = (parsed.iteration_exponent, parsed.group_count, len(parsed.value)) == (
        _EXPONENT,
        1,
        32,
    )
    threshold = parsed.member_threshold
    return (threshold, parsed.identifier) if is_ours and threshold > 1 else None


def combine(shares: Collection[str], threshold: int, feed: str) -> tuple[Identity, set[str]] | None:
    """Return the key of the id ``feed``, and those of one set's shares that do not fit it.

    It tries every subset of ``threshold`` shares. None if no subset gives that key.
    """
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
            # Test each other share in the place of one that is known to fit.
            rest = set(shares).difference(subset)
            return identity, {share for share in rest if not key_of([*subset[1:], share])}
    return None
