"""The writing direction of a text. Links and mentions do not decide it."""

import re
import unicodedata

_LINK_OR_LETTER = re.compile(
    r"\[[^\[\]]*\]\([^\s()]*\)|(?:https?://|www\.|mailto:|ssb:|[@%&#])[!-~]+|([^\W\d_])",
    re.IGNORECASE,
)


def direction_of(text: str) -> str:
    """Return HTML's ``dir``: ``rtl`` if the first letter outside links is RTL, else ``auto``."""
    letter = next((match[1] for match in _LINK_OR_LETTER.finditer(text) if match[1]), " ")
    return "rtl" if unicodedata.bidirectional(letter) in {"R", "AL"} else "auto"
