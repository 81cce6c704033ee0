"""A pseudo-locale that reveals untranslated and truncated texts.

Letters get accents, texts grow by about a third, and brackets mark both ends. Text without accents
has bypassed gettext; a missing bracket means truncation. ``{placeholders}``, ``%(placeholders)s``,
HTML tags, entities and web addresses are left unchanged.
"""

import re
from functools import lru_cache

_LETTERS = str.maketrans(
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz",
    "ȦƁƇḒḖƑƓĦĪĴĶĿḾȠǾƤɊŘŞŦŬṼẆẊẎẐȧƀƈḓḗƒɠħīĵķŀḿƞǿƥɋřşŧŭṽẇẋẏẑ",
)
_KEPT = re.compile(
    r"(\{[^{}]*\}|%(?:\([^()]*\))?[-+#0-9.]*[a-zA-Z]|%%|</?[a-zA-Z][^<>]*>|&#?\w+;|\w+://\S+)"
)
_VOWELS = re.compile("[aeiou]")
GROWTH = 0.35
"""How much longer than English a text becomes; German and Finnish are about that."""
TEXTS_KEPT_MAX = 4096


@lru_cache(TEXTS_KEPT_MAX)
def pseudolocalize(text: str) -> str:
    """Return an English text with accents, longer, in brackets; an empty one stays empty."""
    if not text.strip():
        return text
    pieces = _KEPT.split(text)
    wanted = round(GROWTH * sum(len(piece) for piece in pieces[::2]))
    for index in range(0, len(pieces), 2):
        grown, wanted = _grow(pieces[index], wanted)
        pieces[index] = grown.translate(_LETTERS)
    return f"[{''.join(pieces)}{'~' * wanted}]"


def _grow(piece: str, wanted: int) -> tuple[str, int]:
    """Double up to ``wanted`` vowels; return the longer text and how many are still wanted."""
    grown, count = _VOWELS.subn(lambda vowel: vowel.group() * 2, piece, count=wanted or -1)
    return (grown, wanted - count) if wanted else (piece, 0)
