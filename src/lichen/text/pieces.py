"""Splitting a long Markdown text into pieces that are short enough to parse.

The parser takes no more than a message holds, which bounds the time that a hostile text costs.
"""

import re
from collections.abc import Iterator

from lichen.text.references import TEXT_CHARACTERS_MAX

PIECE_CHARACTERS_MIN = 2_000
"""After this length a piece ends at the next block, so that a long block still fits."""

_FENCE = re.compile(r" {0,3}(`{3,}(?!.*`)|~{3,})")
_DEFINITION = re.compile(
    r"(?m)^ {0,3}(\[[^\[\]\n]+\]):[ \t]*<?(?:https?:|mailto:|ssb:|[&%@#])\S+"
    r"""(?:[ \t]+(?:"[^"\n]*"|'[^'\n]*'))?[ \t]*$"""
)
_LABEL = re.compile(r"\[[^\[\]\n]+\]")


def split_text(text: str) -> Iterator[str]:
    """Yield pieces that give the text when joined; none ends within a line or fenced code."""
    piece = ""
    fence = ""
    is_between = False
    for line in text.splitlines(keepends=True):
        is_due = is_between and len(piece) >= PIECE_CHARACTERS_MIN and not line[0].isspace()
        if piece and not fence and (is_due or len(piece) + len(line) > TEXT_CHARACTERS_MAX):
            yield piece
            piece = ""
        piece += line
        is_between = line.isspace()
        if not fence:
            opening = _FENCE.match(line[:200])
            fence = opening[1] if opening else ""
        elif line.strip().startswith(fence) and not line.strip().strip(fence[0]):
            fence = ""
    if piece:
        yield piece


def readable_pieces(text: str) -> Iterator[str]:
    """Yield pieces that parse independently: each starts with its link definitions."""
    if len(text) <= TEXT_CHARACTERS_MAX:
        yield text
        return
    defined = {definition[1].casefold(): definition[0] for definition in _DEFINITION.finditer(text)}
    for piece in split_text(text):
        head = ""
        for label in dict.fromkeys(_LABEL.findall(piece.casefold())):
            line = defined.get(label, "")
            if line and len(head) + len(line) + len(piece) + 2 <= TEXT_CHARACTERS_MAX:
                head += f"{line}\n\n"
        yield head + piece
