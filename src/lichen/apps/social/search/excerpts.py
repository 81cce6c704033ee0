"""Excerpts: the part of a text that shows why it matched, with the matches marked.

Markdown syntax is removed and ids are shortened. The result is one line of untrusted text, which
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

_BETWEEN = " · "
_ELLIPSIS = "…"


@lru_cache(maxsize=TEXTS_KEPT)
def plain_text(markdown: str, *, is_chat: bool = False) -> str:
    """Return a Markdown text as one line of plain text.

    Paragraphs are separated by a dot, so that a heading does not run into the first sentence.
    """
    if is_chat:
        blocks = (join_lines(each) for each in chat_text(markdown).split("\n\n"))
    else:
        blocks = (clean_line(each, TEXT_CHARACTERS_MAX) for each in blocks_of(markdown))
    return _BETWEEN.join(filter(None, blocks))


def excerpt_of(markdown: str, terms: Sequence[Term], *, is_chat: bool = False) -> Excerpt:
    """Return the part of a text around the first match, or else its beginning."""
    text = plain_text(markdown, is_chat=is_chat)
    first = _start(text, _place_of(text, terms)) if len(text) > EXCERPT_CHARACTERS else 0
    last = _end(text, first + EXCERPT_CHARACTERS)
    before, after = (_ELLIPSIS if cut else "" for cut in (first > 0, last < len(text)))
    # One extra character on each side shows whether a word starts or ends there.
    begin = max(0, first - 1)
    places = [
        (begin + one, begin + other) for one, other in find_terms(text[begin : last + 1], terms)
    ]
    shift = len(before) - first
    return Excerpt(
        before + text[first:last].rstrip() + after,
        tuple(
            (one + shift, other + shift)
            for one, other in places[:MARKS_MAX]
            if one >= first and other <= last
        ),
    )


def _place_of(text: str, terms: Sequence[Term]) -> int:
    """Return the position of the first match, trying the original text before the folded one."""
    found = [match.start() for one in terms if (match := _plain_pattern(one).search(text))]
    if found:
        return min(found)
    places = find_terms(text, terms)
    return places[0][0] if places else 0


def find_terms(text: str, terms: Sequence[Term]) -> list[tuple[int, int]]:
    """Return the spans of the terms in a text, in order and without overlaps."""
    if not terms:
        return []
    spelled_terms = [spelling for term in terms for spelling in term.spellings()]
    found = [
        (places[match.start()], _place_after(places, match.end(), len(text)))
        for folded, places in spellings_with_positions(text)
        for one in spelled_terms
        for match in _pattern(one).finditer(folded)
        if is_dense(one.text) or not folded[max(0, match.start() - 1) : match.start()].isalnum()
    ]
    kept: list[tuple[int, int]] = []
    for begin, end in sorted(found, key=lambda span: (span[0], -span[1])):
        if not kept or begin >= kept[-1][1]:
            kept.append((begin, end))
    return kept


@lru_cache(maxsize=200)
def _plain_pattern(term: Term) -> re.Pattern[str]:
    """Return the pattern that matches a term in an unfolded text."""
    begin = "" if is_dense(term.text) else r"(?<![^\W_])"
    return re.compile(begin + _pattern(term).pattern, re.IGNORECASE)


@lru_cache(maxsize=200)
def _pattern(term: Term) -> re.Pattern[str]:
    """Return the pattern that matches a term in a folded text, much as the tokenizer does."""
    # The spellings of a text have Korean and Japanese syllables taken apart.
    parts = [unicodedata.normalize("NFD", part) for part in re.split(r"[\W_]+", term.text) if part]
    core = (r"[\W_]*" if is_dense(term.text) else r"[\W_]+").join(map(re.escape, parts))
    # The caller checks for the start of a word, which would be slow in the expression.
    is_open = term.is_beginning or is_dense(term.text)
    return re.compile((core if is_open else core + r"(?![^\W_])") if core else "(?!)")


def _place_after(places: Sequence[int], end: int, length: int) -> int:
    """Return the end of a match in the original text, including accents that were folded away."""
    return max(places[end - 1] + 1, places[end] if end < len(places) else length)


def _start(text: str, place: int) -> int:
    """Return a start shortly before a position, at a word boundary if possible."""
    if place <= BEFORE_CHARACTERS:
        return 0
    first = place - BEFORE_CHARACTERS
    space = text.find(" ", first, place)
    return first if space < 0 else space + 1


def _end(text: str, last: int) -> int:
    if last >= len(text):
        return len(text)
    space = text.rfind(" ", last - BEFORE_CHARACTERS, last)
    return last if space < 0 else space
