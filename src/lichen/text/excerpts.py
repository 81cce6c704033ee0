"""One-line excerpts and titles of Markdown texts."""

from functools import lru_cache

from lichen.text.lines import clean_line
from lichen.text.markdown import blocks_of

WORDS_CHARACTERS_MAX = 100
"""The length of an excerpt."""
TITLE_CHARACTERS_MAX = 80
"""The length of a title: one line of a page."""
TITLE_SOURCE_CHARACTERS = 2_000
"""Characters of a text that are read for a title or an excerpt."""
TITLES_KEPT = 500
"""Titles that are cached, since the same threads appear on many pages."""


def first_words(text: str) -> str:
    """Return the start of a Markdown text as one line without markup."""
    plain = " ".join(blocks_of(text[:TITLE_SOURCE_CHARACTERS]))
    return shorten(clean_line(plain, TITLE_SOURCE_CHARACTERS))


@lru_cache(maxsize=TITLES_KEPT)
def first_line(text: str) -> str:
    """Return the first line with a letter or digit, without markup and shortened, as a title."""
    for block in blocks_of(text[:TITLE_SOURCE_CHARACTERS]):
        for line in block.splitlines():
            title = clean_line(line, 8 * TITLE_CHARACTERS_MAX)
            if any(character.isalnum() for character in title):
                return shorten(title, TITLE_CHARACTERS_MAX)
    return ""


def shorten(words: str, characters_max: int = WORDS_CHARACTERS_MAX) -> str:
    """Cut a long line after a word, and mark the cut."""
    if len(words) <= characters_max:
        return words
    cut = words[:characters_max]
    return f"{cut.rpartition(' ')[0] or cut}…"
