"""Detection of look-alike names, by Unicode's confusables (UTS #39).

Somebody can imitate a name with letters of another alphabet, such as a Cyrillic "a". So names are
compared by keys, of which a name has up to two:

    skeleton   without case, accents, spaces and the commonest look-alikes (``rules.py``)
    shape      the skeleton after each character is replaced by its *prototype*, the one
               character or text that stands for all that resemble it

"Shapes" means both. ``view.py`` stores them in an index, and pages warn of names that share one.

The table of prototypes comes from the package confusable-homoglyphs. It is loaded on first use, and
names in ASCII, with or without accents, do not need it.
"""

import unicodedata
from functools import cache, lru_cache

import msgspec

from lichen.people.rules import NAME_CHARACTERS_MAX, name_skeleton
from lichen.text.lines import clean_line

NAMES_KEPT_MAX = 1_024
"""Names whose shapes are cached: enough for a few pages."""
WORDS_MAX = 3
"""By how many first words a name is also found: a title, a first name and a surname."""
_BLANKS = "\u115f\u1160\u2800\u3164\uffa0"
"""Letters and symbols that are invisible. A shape leaves them out."""
_LEFT_TO_RIGHT = "\u200e"
"""The table has this mark around right-to-left letters."""


class _Homoglyph(msgspec.Struct, gc=False):
    """An entry of the table: a text that resembles the one under which it is listed."""

    text: str = msgspec.field(name="c")


def name_shape(name: str) -> str:
    """Return the skeleton of a name after replacing each character with its prototype."""
    line = clean_line(name, NAME_CHARACTERS_MAX)
    decomposed = unicodedata.normalize("NFD", line)
    if not all(character.isascii() or unicodedata.combining(character) for character in decomposed):
        # Before case folding: a Greek capital nu resembles N, and a small one v.
        line = unicodedata.normalize("NFKD", decomposed.translate(_prototypes()))
        # Again, for the characters that NFKD has produced.
        line = line.translate(_prototypes())
    return name_skeleton(line)


@lru_cache(NAMES_KEPT_MAX)
def shapes_of(name: str | None) -> frozenset[str]:
    """Return the comparison keys of a name; two names look alike if they share one."""
    if not name:
        return frozenset()
    return frozenset({name_skeleton(name), "" if name.isascii() else name_shape(name)} - {""})


def keys_of(name: str) -> dict[str, bool]:
    """Return the shapes of a name and of its first words: True for the whole, False for a word."""
    words = clean_line(name, NAME_CHARACTERS_MAX).split()[:WORDS_MAX]
    of_words = {shape: False for word in words for shape in shapes_of(word)}
    return of_words | dict.fromkeys(shapes_of(name), True)


@cache
def _prototypes() -> dict[int, str]:
    """Map each non-ASCII character to the prototype of those that resemble it."""
    from importlib.resources import files  # noqa: PLC0415 (no start needs it)

    data = files("confusable_homoglyphs").joinpath("confusables.json").read_bytes()
    homoglyphs = msgspec.json.decode(data, type=dict[str, list[_Homoglyph]])

    def rank(text: str) -> tuple[int, int, str]:
        # Pairs are listed both ways, so a prototype is known by having the most homoglyphs.
        bare = text.strip(_LEFT_TO_RIGHT)
        return -len(homoglyphs[text]), -len(bare), bare

    table = {}
    for text, others in homoglyphs.items():
        character = text.strip(_LEFT_TO_RIGHT)
        if len(character) == 1 and not character.isascii():
            prototype = min(text, others[0].text, key=rank).strip(_LEFT_TO_RIGHT)
            # No entry is needed for a prototype itself, or where NFKD gives the same.
            if prototype not in {character, unicodedata.normalize("NFKD", character)}:
                table[ord(character)] = prototype
    return table | dict.fromkeys(map(ord, _BLANKS), "")
