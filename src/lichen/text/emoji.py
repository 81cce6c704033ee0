"""Emoji in composers: replaces and suggests names such as ``:seedling:``."""

from functools import cache

from lichen.text.emoji_names import NAMES, emoji_by_name, replace_names
from lichen.text.names import among_words
from lichen.text.pieces import split_text
from lichen.text.references import TEXT_CHARACTERS_MAX

_NO_SELECTORS = str.maketrans("", "", "\ufe0e\ufe0f")


def with_emoji(text: str) -> str:
    """Return a text with emoji for their names, except in code, in links and after a backslash."""
    if len(text) <= TEXT_CHARACTERS_MAX:
        return _in_piece(text)
    return "".join(map(_in_piece, split_text(text)))


def _in_piece(text: str) -> str:
    rows = list(NAMES.finditer(text)) if len(text) <= TEXT_CHARACTERS_MAX else []
    if not rows:
        return text
    plain = among_words(text, [row.start() for row in rows])
    starts = {row.start() for number, row in enumerate(rows) if number in plain}
    return NAMES.sub(lambda row: replace_names(row[0]) if row.start() in starts else row[0], text)


def emoji_beginning(typed: str) -> dict[str, str]:
    """Return emoji and their names, best first, where a word of the name starts with ``typed``."""
    wanted = typed.lower()
    table = emoji_by_name()
    names = [name for name in table if wanted in name and f"_{wanted}" in f"_{name}"]
    names.sort(key=lambda name: ("skin_tone" in name, not name.startswith(wanted), len(name)))
    name_by_emoji: dict[str, str] = {}
    for name in names:
        name_by_emoji.setdefault(table[name], name)
    return name_by_emoji


def qualified(sign: str) -> str:
    """Return an emoji with the variation selectors that Unicode recommends; other text as it is."""
    return sign if sign.isascii() else _spellings().get(sign.translate(_NO_SELECTORS), sign)


@cache
def _spellings() -> dict[str, str]:
    return {sign.translate(_NO_SELECTORS): sign for sign in emoji_by_name().values()}
