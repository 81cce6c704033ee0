"""Where a text calls somebody by a name: ``@Anna`` among its words.

Nothing in code, in a link or in an id is such a place, nor is an e-mail address, a path or a word
with a backslash before its ``@``. How far a name reaches is known only to whoever knows the names:
each place says all that it could be.
"""

import re
import unicodedata
from collections.abc import Iterator, Sequence
from itertools import islice

import msgspec

from lichen.text.reading import parse_text
from lichen.text.references import TEXT_CHARACTERS_MAX

PLACES_MAX = 200
"""Places looked at in one text: a message has room for some 60 mentions."""
NAME_CHARACTERS_MAX = 120
"""Characters of a name."""
NAMES_AT_PLACE_MAX = 24
"""Names that can begin at one place: each word and each sign can be the last."""

_KEY = r"[A-Za-z0-9+/]{43}="
_AT = re.compile(rf"(?<![/\\@&=])@(?!{_KEY}\.ed25519)")
_BRACKETS = re.compile(r"\[[^\[\]]*\]")
_MARKS_FROM = 0xF0000
"""Private characters: one after each sign tells in what was read where it stands in the text."""
_MARK = re.compile("[@:]([\U000f0000-\U000ffffd])")
_MENTION = re.compile(rf"\[(@(?:[^\[\]\n]|\[[^\[\]\n]*\])+)\]\(@{_KEY}\.ed25519\)")
_JOINERS = "\u200c\u200d"
_HIRAGANA = re.compile("[\u3041-\u309f]")
_GLUE = ".-_/@"
"""Signs that make one word of what stands on both sides of them."""


class Place(msgspec.Struct, frozen=True):
    """A place where somebody is called: from the ``@`` at ``start``, ending at one of ``ends``.

    The longest name comes first.
    """

    start: int
    ends: tuple[int, ...]


def places_in(text: str) -> list[Place]:
    """Return where a text may call somebody by name, in order."""
    if "@" not in text or len(text) > TEXT_CHARACTERS_MAX:
        return []
    found = (
        Place(at, ends)
        for at in _candidates(text)
        if (ends := tuple(islice(_ends(text, at + 1), NAMES_AT_PLACE_MAX))[::-1])
    )
    places = list(islice(found, PLACES_MAX))
    if not places:
        return []
    plain = among_words(text, [place.start for place in places])
    return [place for number, place in enumerate(places) if number in plain]


def link_names(text: str, links: Sequence[tuple[int, int, str]]) -> str:
    """Return a text in which stretches from an ``@`` on are links to ids, as other clients write.

    ``links``: where each begins and ends, in order, and its id.
    """
    pieces, done = [], 0
    for start, end, ref in links:
        pieces += [text[done:start], f"[{text[start:end]}]({ref})"]
        done = end
    return "".join([*pieces, text[done:]])


def unlink_names(text: str) -> str:
    """Return a text as it was typed: where it links a person by name, the name alone."""
    return _MENTION.sub(r"\1", text)


def _candidates(text: str) -> Iterator[int]:
    # What stands in brackets may be the name of an address given elsewhere in the text.
    brackets = [found.span() for found in _BRACKETS.finditer(text)] if "]:" in text else []
    for found in _AT.finditer(text):
        at = found.start()
        is_in_word = at > 0 and _is_letter(text[at - 1]) and not _is_wide(text[at - 1])
        if not is_in_word and not any(start < at < end for start, end in brackets):
            yield at


def among_words(text: str, starts: Sequence[int]) -> set[int]:
    """Return the numbers of those places that are plain words to whoever reads the Markdown."""
    pieces, done = [], 0
    for number, start in enumerate(starts):
        pieces += [text[done : start + 1], chr(_MARKS_FROM + number)]
        done = start + 1
    found = set()
    for block in parse_text("".join([*pieces, text[done:]])):
        depth = 0
        for token in block.children or ():
            depth += token.nesting if token.type in {"link_open", "link_close"} else 0
            if token.type == "text" and depth == 0:
                found |= {ord(mark) - _MARKS_FROM for mark in _MARK.findall(token.content)}
    return found


def _ends(text: str, start: int) -> Iterator[int]:
    """Yield where a name that begins at ``start`` can end, the shortest first."""
    first = text[start : start + 1]
    if not (_is_letter(first) or unicodedata.category(first or " ") == "So"):
        return
    line = text[start : start + NAME_CHARACTERS_MAX].partition("\n")[0].rstrip()
    depth = 0
    for end in range(start + 1, start + len(line) + 1):
        last = text[end - 1]
        depth += (last == "[") - (last == "]")
        if depth < 0:
            return  # no label of a link reaches over a bracket that is closed twice
        if depth == 0 and not last.isspace() and last != "\\" and _can_end(text, end):
            yield end


def _can_end(text: str, end: int) -> bool:
    """Tell whether a name can end before this character."""
    last, following = text[end - 1], text[end : end + 1]
    if _is_letter(following):
        # Japanese puts its endings right behind a name; they are in hiragana.
        is_ending = _HIRAGANA.match(following) is not None and _HIRAGANA.match(last) is None
        return not _is_letter(last) or (is_ending and _is_wide(last))
    return not (following and following in _GLUE and _is_letter(text[end + 1 : end + 2]))


def _is_letter(char: str) -> bool:
    """Tell whether a character is part of a word: a letter, a digit, a mark on one, a joiner."""
    return bool(char) and (
        char.isalnum() or char in _JOINERS or unicodedata.category(char)[0] == "M"
    )


def _is_wide(char: str) -> bool:
    """Tell whether a character is of Chinese, Japanese or Korean, where a name needs no space."""
    return unicodedata.east_asian_width(char) in {"W", "F"}
