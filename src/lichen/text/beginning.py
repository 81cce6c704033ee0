"""One-line excerpts and titles of Markdown texts."""

from lichen.text.lines import clean_line
from lichen.text.reading import blocks_of

WORDS_CHARACTERS_MAX = 100
"""The length of an excerpt."""
WORDS_SOURCE_CHARACTERS = 2_000
"""Characters of a text that are read for an excerpt or a title."""


def first_words(text: str) -> str:
    """Return the start of a Markdown text as one line without markup."""
    words = clean_line(" ".join(blocks_of(text[:WORDS_SOURCE_CHARACTERS])), WORDS_SOURCE_CHARACTERS)
    if len(words) <= WORDS_CHARACTERS_MAX:
        return words
    cut = words[:WORDS_CHARACTERS_MAX]
    return f"{cut.rpartition(' ')[0] or cut}…"
