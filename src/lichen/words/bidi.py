"""Keeps ids, paths, flags and names in order within a sentence that runs from right to left.

The bidirectional algorithm (Unicode annex 9) would show ``--home`` as ``home--``, and move the
``@`` of an id to its end. Such parts, and all placeholders, are put between isolate characters.
"""

import re

_PLACEHOLDER = r"\{\w+\}|%\(\w+\)[sd]"
_WORD = rf"(?:[.:]*(?:{_PLACEHOLDER}|[\w@%&#/~=+*…-]))+"
_PART = re.compile(rf"<[^<>]*>|&\w+;|\{{\{{.*?\}}\}}|(lichen(?: {_WORD})+|{_WORD})", re.ASCII)
_PLAIN = re.compile(r"\W+|\w(?:[^{(]*\w)?", re.ASCII)
"""What is shown in order anyway. It gets no invisible characters, because people copy commands."""


def isolate(text: str) -> str:
    """Wrap a text in isolates, so that its first letter decides its direction."""
    return f"\N{FIRST STRONG ISOLATE}{text}\N{POP DIRECTIONAL ISOLATE}"


def isolate_parts(template: str) -> str:
    """Return a translation, not yet filled in, with its parts isolated. Tags stay as they are."""
    return _PART.sub(_isolate_part, template)


def _isolate_part(found: re.Match[str]) -> str:
    return found[0] if found[1] is None or _PLAIN.fullmatch(found[1]) else isolate(found[1])
