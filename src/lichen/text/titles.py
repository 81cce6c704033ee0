
from collections.abc import Iterator
from functools import lru_cache

from lichen.text.lines import clean_line
from lichen.text.reading import blocks_of

TITLE_CHARACTERS_MAX = 80
"""The length of a title: one line of a page."""
TITLES_KEPT = 500
"""Titles that are cached, since the same threads appear on many pages."""
TITLE_SOURCE_CHARACTERS = 2_000
"""Characters of a text that are looked through for its title."""


@lru_cache(maxsize=TITLES_KEPT)
def first_words(text: str) -> str:
    """Return the first line with a letter or digit, without markup and shortened, as a title."""
    for line in _lines_of(text[:TITLE_SOURCE_CHARACTERS]):
        words = clean_line(line, 8 * TITLE_CHARACTERS_MAX)
        if any(sign.isalnum() for sign in words):
            if len(words) <= TITLE_CHARACTERS_MAX:
                return words
            cut = words[:TITLE_CHARACTERS_MAX]
            return f"{cut.rpartition(' ')[0] or cut}…"
    return ""


def _lines_of(text: str) -> Iterator[str]:
    for block in blocks_of(text):
        yield from block.splitlines()
