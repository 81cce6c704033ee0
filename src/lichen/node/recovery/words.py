"""Recovery words: the seed of a key as 24 English BIP-39 words, as in ssb-keys-mnemonic."""

from mnemonic import Mnemonic

from lichen.feed.identity import Identity, generate_identity
from lichen.store.local import Local

CHECKED = "words-checked"
"""The setting with the id whose words the owner has checked."""
_ENGLISH = Mnemonic("english")


def words_of(identity: Identity) -> list[str]:
    """Return the 24 words of an identity."""
    return _ENGLISH.to_mnemonic(identity.seed).split()


def read_words(typed: str) -> Identity:
    """Return the identity of typed words. Raises ApiError."""
    return generate_identity(bytes(_ENGLISH.to_entropy(typed.split())))


def is_checked(local: Local, own: str) -> bool:
    """Return whether the owner has shown to have the words of this identity."""
    return local.setting(CHECKED) == own
