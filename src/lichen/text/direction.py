"""The writing direction of a text. Links and mentions do not decide it."""

import re
import unicodedata

_LINK_OR_LETTER = re.compile(
    r"\[[^\[\]]*\]\([^\s()]*\)|(?:https?://|www\.|mailto:|ssb:|[@%&#])[!-~]+|([^\W\d_])",
    re.IGNORECASE,
)


def direction_of(text: str) -> str:
    """Return the value for HTML's ``dir``: ``rtl`` if the first own word is, else ``auto``."""
    letter = next((found[1] for found in _LINK_OR_LETTER.finditer(text) if found[1]), " ")
    return "rtl" if unicodedata.bidirectional(letter) in {"R", "AL"} else "auto"
