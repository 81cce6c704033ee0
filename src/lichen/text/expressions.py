"""The expressions of reactions: an emoji or a word."""

import re

from lichen.text.emoji import qualified
from lichen.text.lines import clean_line

EXPRESSION_CHARACTERS_MAX = 32
"""The maximum length of a vote's expression; real ones are a word or an emoji."""

_PICTOGRAPH = "[\u2190-\u2bff\U0001f000-\U0001faff]\ufe0f?"
_is_emoji = re.compile(
    f"{_PICTOGRAPH}(?:\u200d?{_PICTOGRAPH}){{0,9}}|\U0001f3f4[\U000e0030-\U000e007a]{{3,7}}\U000e007f"
).fullmatch
_PLAIN_LIKES = frozenset({"like", "yup", "dig", "dug", "upvote"})


def clean_expression(text: str) -> str:
    """Return a vote's expression as one short line.

    Emoji are not cleaned, because Python considers regional flags and newer emoji unprintable.
    """
    return text if _is_emoji(text) else clean_line(text, EXPRESSION_CHARACTERS_MAX)


def plain_expression(expression: str) -> str:
    """Return a vote's expression in one spelling; empty for the words that mean a plain like."""
    cleaned = clean_expression(expression)
    return "" if cleaned.casefold() in _PLAIN_LIKES else qualified(cleaned)
