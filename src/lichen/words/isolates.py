"""Right-to-left values, such as an Arabic name, in a left-to-right sentence.

The bidirectional algorithm (Unicode annex 9) joins such a name with the numbers, punctuation and
other such names that follow it, and shows them all from right to left. Isolates around the name
prevent that. They are characters and not markup, so they also work in titles and attributes.
"""

import re
from collections.abc import Mapping
from typing import Any

_BEGIN = "\N{FIRST STRONG ISOLATE}"
_END = "\N{POP DIRECTIONAL ISOLATE}"
_RIGHT_TO_LEFT = re.compile(
    "[\u0590-\u08ff\u200f\ufb1d-\ufdff\ufe70-\ufefc\U00010800-\U00010fff\U0001e800-\U0001efff]"
)
"""The blocks of the scripts that are written from right to left, and the mark of that direction."""
_ISOLATED = re.compile(f"{_BEGIN}[^{_BEGIN}{_END}]*{_END}|<bdi>[^<]*</bdi>")


def has_right_to_left(text: str) -> bool:
    """Return whether a text has right-to-left letters outside of isolates."""
    return not text.isascii() and bool(_RIGHT_TO_LEFT.search(_ISOLATED.sub("", text)))


def isolate_right_to_left[Value](value: Value) -> Value:
    """Wrap a text in isolates if it has right-to-left letters that are not isolated yet.

    Any other value is returned unchanged. Markup stays markup.
    """
    if isinstance(value, str) and has_right_to_left(value):
        return _BEGIN + value + _END  # type: ignore[return-value]
    return value


def isolate_values(values: Mapping[str, object]) -> dict[str, object]:
    """Return the values for a sentence, with the right-to-left ones isolated."""
    return {name: isolate_right_to_left(value) for name, value in values.items()}


class IsolatingTemplate(str):
    """A translated text that isolates the right-to-left values with which it is filled."""

    __slots__ = ()

    def format(self, *values: object, **named: object) -> str:
        """Fill in the fields, like ``str.format``."""
        filled = super().format(*values, **named)
        if filled.isascii():
            return filled
        return super().format(*map(isolate_right_to_left, values), **isolate_values(named))

    def format_map(self, named: Any) -> str:
        """Fill in the fields from a mapping, like ``str.format_map``."""
        return super().format_map(isolate_values(named))
