"""Sanitizing untrusted text for one line of a page, a title or a terminal."""

import re
import unicodedata

_JOINERS = "\u200c\u200d"
_NO_JOINERS = str.maketrans("", "", _JOINERS)
_VARIANTS = str.maketrans("\u2019", "'", "\ufe0e\ufe0f")
_CONTROLS = re.compile(
    "[\0-\x08\x0e-\x1b\x7f-\x9f\u200b\u202a-\u202e\u2060-\u2069\ufeff\ud800-\udfff]"
)


def clean_line(text: str, characters_max: int) -> str:
    """Return a text as one short line, without control characters or direction overrides.

    The two joiners stay, because Persian, Indic scripts and many emoji need them.
    """
    if len(text) <= characters_max and text.isprintable() and "  " not in text:
        return text.strip(" ")  # the common case; a joiner is not printable
    line = " ".join(text[: 8 * characters_max].split())
    if not line.translate(_NO_JOINERS).isprintable() or line.strip(_JOINERS) != line:
        line = "".join(sign for sign in line if sign.isprintable() or sign in _JOINERS)
        line = " ".join(line.split()).strip(_JOINERS)
    return line if len(line) <= characters_max else f"{line[: characters_max - 1].rstrip()}…"


def join_lines(text: str) -> str:
    """Return a whole text as one line, without control characters or direction overrides.

    Unlike ``clean_line``, it keeps the emoji that are newer than Python's tables.
    """
    return " ".join(_CONTROLS.sub("", text).split())


def match_key(text: str) -> str:
    """Return a key that is equal for texts that differ only in case or in their Unicode spelling.

    Keyboards differ in how they encode accents, apostrophes and emoji.
    """
    folded = unicodedata.normalize("NFD", text.translate(_VARIANTS)).casefold()
    return unicodedata.normalize("NFC", folded)


def split_commas(text: str) -> list[str]:
    """Return the parts of a typed list, also between Arabic and East Asian commas."""
    return re.split("[,\u060c\u3001\uff0c]", text)


def cell_width(char: str) -> int:
    """Return how many columns one character takes."""
    if unicodedata.combining(char) or unicodedata.category(char) in {"Mn", "Me", "Cf"}:
        return 0
    return 2 if unicodedata.east_asian_width(char) in {"W", "F"} else 1
