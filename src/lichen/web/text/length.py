
import re

LINES_MAX = 15
"""The most lines shown in full. A collapsed text shows 12, so expanding always adds a few."""
LINE_CHARACTERS = {"wide": 70, "narrow": 34}
"""Latin letters in a line of a post, in a wide window and on a phone."""
PICTURE_LINES = 8
"""The lines that each picture after the first counts as. A single one never collapses a text."""

_TAG = re.compile(r"<(?:/t[dh]>\n|[^>]*>)")
_BROAD = re.compile("[\u2e80-\ud7a3\uff01-\uff60\U0001f300-\U0001faff]+")


def folded_at(markup: str) -> str:
    """Return the widest layout in which a text is collapsed: ``wide``, ``narrow`` or "".

    Lines are estimated here, so that a page needs no script and does not shift after loading.
    """
    text = _TAG.sub("", markup)
    lines = [
        len(line) if line.isascii() else 2 * len(line) - len(_BROAD.sub("", line))
        for line in text.split("\n")
        if line
    ]
    others = PICTURE_LINES * max(0, markup.count("<img ") - 1) + markup.count("<p>") // 3
    for page, characters in LINE_CHARACTERS.items():
        if others + sum(-(-length // characters) for length in lines) > LINES_MAX:
            return page
    return ""
