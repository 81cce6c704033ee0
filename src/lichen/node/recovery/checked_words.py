"""Whether the owner has shown that they have written down their recovery words.

The words are the secret key as 24 English words. ``Peer.status`` tells apps of the check.
"""

from lichen.store.local import Local

CHECKED = "words-checked"
"""The setting with the id whose words were checked. A new identity needs a new check."""


def is_checked(local: Local, own: str) -> bool:
    """Return whether the owner has shown to have the words of this identity."""
    return local.setting(CHECKED) == own
