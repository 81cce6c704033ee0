"""The names of files: on disk, for display, and as the labels of links."""

import re
from collections.abc import Sequence

from lichen.text.lines import clean_line

NAME_CHARACTERS_MAX = 100
NAME_END_CHARACTERS = 20
"""How much of its end a shortened name keeps, so that the extension survives."""
_SPECIAL = re.compile(r"([\\\[\]`*<]|~(?=~)|(?<=~)~|(?<![^\W_])_|_(?![^\W_]))")
"""Characters that would end a label or be markup in it. An underscore inside a word is safe."""
_ENTITY = re.compile(r"&(?=#?\w+;)")
"""Escaped as ``&amp;``, because other clients do not accept a backslash before ``&``."""

_FORBIDDEN = re.compile(r'[\x00-\x1f<>:"/\\|?*]|[. ]$')
_DEVICE = re.compile(r"(?i)(?:con|conin\$|conout\$|prn|aux|nul|(?:com|lpt)[\d¹²³]) *(?:\.|$)")


def portable_name(name: str) -> str:
    """Return a name unchanged if it is allowed, and otherwise a similar one."""
    allowed = _FORBIDDEN.sub("_", name)
    return f"_{allowed}" if _DEVICE.match(allowed) else allowed


def shown_name(name: str) -> str:
    """Return a file name as one line, without the folders that some browsers send.

    A long one is shortened in the middle.
    """
    last = re.split(r"[/\\]", name)[-1]
    line = clean_line(last, len(last))
    if len(line) <= NAME_CHARACTERS_MAX:
        return line or "file"
    return f"{line[: NAME_CHARACTERS_MAX - NAME_END_CHARACTERS - 1]}…{line[-NAME_END_CHARACTERS:]}"


def label_of(text: str, characters_max: int = NAME_CHARACTERS_MAX) -> str:
    """Return a name or description as one line, escaped for Markdown."""
    return escape_label(clean_line(text, characters_max))


def escape_label(line: str) -> str:
    """Escape a line for the label of a Markdown link."""
    return _SPECIAL.sub(r"\\\1", _ENTITY.sub("&amp;", line))


def with_links(text: str, links: Sequence[str]) -> str:
    """Append links to a text, each as a paragraph."""
    return "\n\n".join(filter(None, [text.rstrip(), *links])) if links else text
