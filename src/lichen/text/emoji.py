"""Emoji by name: ``:seedling:``. The names are Unicode's in English, and GitHub's short ones."""

import re
from functools import cache

from lichen.text.names import among_words
from lichen.text.pieces import split_text
from lichen.text.references import TEXT_CHARACTERS_MAX

_NAME = re.compile(r":([\w+-]+):")
_NAMES = re.compile(r"(?<![A-Za-z0-9:/=\\])(?::[\w+-]+:)+(?![A-Za-z0-9:])")
"""A run of names that is not part of a time, a path or ``a::b::c``."""
_NO_SELECTORS = str.maketrans("", "", "\ufe0e\ufe0f")


def with_emoji(text: str) -> str:
    """Return a text with emoji for their names, except in code, in links and after a backslash."""
    if len(text) <= TEXT_CHARACTERS_MAX:
        return _in_piece(text)
    return "".join(map(_in_piece, split_text(text)))


def _in_piece(text: str) -> str:
    rows = list(_NAMES.finditer(text)) if len(text) <= TEXT_CHARACTERS_MAX else []
    if not rows:
        return text
    plain = among_words(text, [row.start() for row in rows])
    starts = {row.start() for number, row in enumerate(rows) if number in plain}
    return _NAMES.sub(lambda row: _replaced(row[0]) if row.start() in starts else row[0], text)


def emoji_beginning(typed: str) -> dict[str, str]:
    """Return emoji and their names, best first, where a word of the name starts with ``typed``."""
    wanted = typed.lower()
    table = _table()
    names = [name for name in table if wanted in name and f"_{wanted}" in f"_{name}"]
    names.sort(key=lambda name: ("skin_tone" in name, not name.startswith(wanted), len(name)))
    found: dict[str, str] = {}
    for name in names:
        found.setdefault(table[name], name)
    return found


def qualified(sign: str) -> str:
    """Return an emoji with the variation selectors that Unicode recommends; other text as it is."""
    return sign if sign.isascii() else _spellings().get(sign.translate(_NO_SELECTORS), sign)


@cache
def _spellings() -> dict[str, str]:
    return {sign.translate(_NO_SELECTORS): sign for sign in _table().values()}


def _replaced(names: str) -> str:
    return _NAME.sub(lambda name: _table().get(name[1].lower(), name[0]), names)


@cache
def _table() -> dict[str, str]:
    from emoji import EMOJI_DATA, STATUS  # noqa: PLC0415 (large, and most texts need none)

    known = [each for each in EMOJI_DATA.items() if each[1]["status"] == STATUS["fully_qualified"]]
    names = {data["en"]: sign for sign, data in known}
    names |= {name: sign for sign, data in known for name in data.get("alias", ())}
    return {name.strip(":").lower(): sign for name, sign in names.items()}
