"""Excerpts: the part of a text that shows why it matched a search, with the matches marked.

The search index stores no text and so cannot say where a match is. ``find_terms`` finds it again,
with patterns that imitate the index. Filters for names and titles use it too.

A ``Term`` is a word or phrase of the query, and ``is_beginning`` makes its last word a prefix.
Terms are *folded*: they have no case and no accents. A text can have several folded *spellings*,
such as ``muller`` and ``mueller``, whose lengths differ from its own. A script is *dense* if it has
no word boundaries to go by, like Chinese or Thai, so a term in it matches anywhere. A *span* is the
start and the exclusive end of a match.

Markdown syntax is removed and ids are shortened. An excerpt is one line of untrusted text, which
the caller must escape.
"""

import re
import unicodedata
from collections.abc import Sequence
from functools import lru_cache

from lichen.apps.social.api import Excerpt
from lichen.apps.social.search.query import Term
from lichen.apps.social.search.words import is_dense
from lichen.text.chat import chat_text
from lichen.text.lines import clean_line, join_lines
from lichen.text.markdown import blocks_of
from lichen.text.references import TEXT_CHARACTERS_MAX
from lichen.text.search_keys import spellings_with_positions

EXCERPT_CHARACTERS = 240
"""The length of an excerpt: three lines on a page."""
BEFORE_CHARACTERS = 60
"""The characters shown before the first match."""
TEXTS_KEPT = 500
"""The size of the plain text cache: the next query usually finds the same messages."""
MARKS_MAX = 20
"""The most matches marked in one excerpt."""

_PARAGRAPH_SEPARATOR = " · "
_ELLIPSIS = "…"


@lru_cache(maxsize=TEXTS_KEPT)
def plain_text(markdown: str, *, is_chat: bool = False) -> str:
    """Return a Markdown text as one line of plain text.

    Paragraphs are separated by a dot, so that a heading does not run into the first sentence. With
    ``is_chat``, the text is read as a private chat shows it, which is closer to how it was typed.
    """
    if is_chat:
        blocks = (join_lines(paragraph) for paragraph in chat_text(markdown).split("\n\n"))
    else:
        blocks = (clean_line(block, TEXT_CHARACTERS_MAX) for block in blocks_of(markdown))
    return _PARAGRAPH_SEPARATOR.join(filter(None, blocks))


def excerpt_of(markdown: str, terms: Sequence[Term], *, is_chat: bool = False) -> Excerpt:
    """Return the part of a text around the first match, or else its beginning."""
    text = plain_text(markdown, is_chat=is_chat)
    start = 0
    if len(text) > EXCERPT_CHARACTERS:
        start = _excerpt_start(text, _first_match(text, terms))
    end = _excerpt_end(text, start + EXCERPT_CHARACTERS)
    prefix = _ELLIPSIS if start > 0 else ""
    suffix = _ELLIPSIS if end < len(text) else ""
    # One extra character on each side shows whether a word starts or ends there.
    offset = max(0, start - 1)
    spans = [
        (offset + span_start, offset + span_end)
        for span_start, span_end in find_terms(text[offset : end + 1], terms)
    ]
    # The spans are positions in ``text``, and the marks are positions in the excerpt.
    shift = len(prefix) - start
    return Excerpt(
        prefix + text[start:end].rstrip() + suffix,
        tuple(
            (span_start + shift, span_end + shift)
            for span_start, span_end in spans[:MARKS_MAX]
            if span_start >= start and span_end <= end
        ),
    )


def _first_match(text: str, terms: Sequence[Term]) -> int:
    """Return the position of the first match; 0 if there is none.

    To save folding a long text, the terms are first looked for in the text as it is. If that finds
    one, an earlier match with accents is missed.
    """
    starts = [match.start() for term in terms if (match := _unfolded_pattern(term).search(text))]
    if starts:
        return min(starts)
    spans = find_terms(text, terms)
    return spans[0][0] if spans else 0


def find_terms(text: str, terms: Sequence[Term]) -> list[tuple[int, int]]:
    """Return the spans of the terms in a text, in order and without overlaps.

    Of two that overlap, the earlier one stays, or the longer if both start together.
    """
    if not terms:
        return []
    spelled_terms = [spelling for term in terms for spelling in term.spellings()]
    spans = []
    # ``origins`` has the position in ``text`` of each character of ``folded``.
    for folded, origins in spellings_with_positions(text):
        for term in spelled_terms:
            for match in _folded_pattern(term).finditer(folded):
                start = match.start()
                previous_character = folded[max(0, start - 1) : start]
                if is_dense(term.text) or not previous_character.isalnum():
                    spans.append((origins[start], _original_end(origins, match.end(), len(text))))
    separate: list[tuple[int, int]] = []
    for start, end in sorted(spans, key=lambda span: (span[0], -span[1])):
        if not separate or start >= separate[-1][1]:
            separate.append((start, end))
    return separate


@lru_cache(maxsize=200)
def _unfolded_pattern(term: Term) -> re.Pattern[str]:
    """Return the pattern that matches a term in an unfolded text."""
    word_start = "" if is_dense(term.text) else r"(?<![^\W_])"
    return re.compile(word_start + _folded_pattern(term).pattern, re.IGNORECASE)


@lru_cache(maxsize=200)
def _folded_pattern(term: Term) -> re.Pattern[str]:
    """Return the pattern that matches a term in a folded text, much as the tokenizer does."""
    # The spellings of a text have Korean and Japanese syllables taken apart, so do the same here.
    parts = [unicodedata.normalize("NFD", part) for part in re.split(r"[\W_]+", term.text) if part]
    # A dense term has spaces between its characters, which the text lacks.
    separator = r"[\W_]*" if is_dense(term.text) else r"[\W_]+"
    phrase = separator.join(map(re.escape, parts))
    if not phrase:
        return re.compile("(?!)")  # matches nowhere
    # Only the end of a word is checked here. The caller checks the start, which would be slow in
    # the expression.
    may_end_within_word = term.is_beginning or is_dense(term.text)
    return re.compile(phrase if may_end_within_word else phrase + r"(?![^\W_])")


def _original_end(origins: Sequence[int], end: int, text_length: int) -> int:
    """Return the end of a match in the original text, including accents that were folded away.

    ``end`` is its end in the folded text. If that lies within one original character, as within the
    ``ss`` of ``ß``, the whole character is included.
    """
    return max(origins[end - 1] + 1, origins[end] if end < len(origins) else text_length)


def _excerpt_start(text: str, match_start: int) -> int:
    """Return where to start an excerpt: shortly before a match, after a space if possible."""
    if match_start <= BEFORE_CHARACTERS:
        return 0
    earliest = match_start - BEFORE_CHARACTERS
    space = text.find(" ", earliest, match_start)
    return earliest if space < 0 else space + 1


def _excerpt_end(text: str, latest: int) -> int:
    """Return where to end an excerpt: at a space shortly before ``latest``, or else there."""
    if latest >= len(text):
        return len(text)
    space = text.rfind(" ", latest - BEFORE_CHARACTERS, latest)
    return latest if space < 0 else space
