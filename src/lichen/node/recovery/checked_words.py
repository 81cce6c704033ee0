"""Whether the owner has checked the recovery words, which ``Peer.status`` tells apps."""

from lichen.store.local import Local

CHECKED = "words-checked"
"""The setting with the id whose words the owner has checked."""


def is_checked(local: Local, own: str) -> bool:
    """Return whether the owner has shown to have the words of this identity."""
    return local.setting(CHECKED) == own
