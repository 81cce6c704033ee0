"""The title of a text that has none: its first line."""

from collections.abc import Iterator
from functools import lru_cache

from lichen.text.lines import clean_line
from lichen.text.reading import blocks_of

TITLE_CHARACTERS_MAX = 80
"""Characters of a text that stand for it as a title: one line of a page."""
TITLES_KEPT = 500
"""Titles that are kept: the same threads stand on page after page."""
TITLE_SOURCE_CHARACTERS = 2_000
"""Characters of a text that are looked through for its title."""


@lru_cache(maxsize=TITLES_KEPT)
def first_words(text: str) -> str:
    """Return the first line of a Markdown text that says anything, without its marks, shortened."""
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
