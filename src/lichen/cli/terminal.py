"""Sanitize, shorten and measure untrusted text for a terminal.

A message may contain escape sequences that repaint the screen, or direction marks that change how a
text reads. ECMA-48 control sequences and C0/C1 controls are removed, as are Unicode's bidirectional
controls, tag characters, invisible separators and lone surrogates. Joiners that scripts and emoji
need are kept. In JSON and in documents, where nothing may be lost, the same characters are escaped
instead.
"""

import json
import re

KEY_FRAGMENT_CHARS = 6
ELLIPSIS = "…"

# CSI; then strings (OSC, DCS, SOS, PM, APC) up to their end; then any other escape.
_ESCAPE_SEQUENCE = re.compile(
    r"(?:\x1b\[|\x9b)[0-?]*[ -/]*[@-~]?"
    r"|(?:\x1b[\]PX^_]|[\x9d\x90\x98\x9e\x9f])[^\x07\x1b\x9c]*(?:\x07|\x1b\\|\x9c)?"
    r"|\x1b[ -/]*[0-~]?"
)
_LINE_BREAK = re.compile("\r\n|[\r\n\v\f\x1c\x1d\x1e\x85\u2028\u2029]")
_INVISIBLE = re.compile(
    "[\x00-\x08\x0e-\x1f\x7f-\x9f\u00ad\u061c\u115f\u1160\u180e\u200b\u200e\u200f\u202a-\u202e"
    "\u2060-\u206f\u3164\ufeff\uffa0\ufff9-\ufffb\U000e0000-\U000e007f]"
)
_CONTROL = re.compile(f"{_INVISIBLE.pattern}|[\v\f\u2028\u2029]|\r(?!\n)")
_SURROGATE = re.compile("[\ud800-\udfff]")
_SPACES = re.compile(r"\s+")


def safe_block(text: str) -> str:
    """Make untrusted text safe to print, preserving its line breaks."""
    text = _ESCAPE_SEQUENCE.sub("", text)
    text = _LINE_BREAK.sub("\n", text).replace("\t", "    ")
    return _SURROGATE.sub("\ufffd", _INVISIBLE.sub("", text))


def safe_line(text: str, cells_max: int = 0) -> str:
    """Make untrusted text safe to print on one line, of at most ``cells_max`` columns if set."""
    line = _SPACES.sub(" ", safe_block(text)).strip()
    return cut(line, cells_max) if cells_max else line


def escape_controls(text: str) -> str:
    """Replace control characters with JSON escapes. A JSON text keeps its value."""
    return _CONTROL.sub(lambda match: json.dumps(match[0])[1:-1], text)


def cut(line: str, cells_max: int) -> str:
    """Truncate a line to ``cells_max`` columns, ending with an ellipsis if it was longer."""
    from lichen.text.lines import cell_width  # noqa: PLC0415 (not for --help)

    used = 0
    cut_at = 0
    for index, char in enumerate(line):
        if used <= cells_max - 1:
            cut_at = index
        used += cell_width(char)
        if used > cells_max:
            return line[:cut_at].rstrip() + ELLIPSIS
    return line


def text_width(text: str) -> int:
    """Return how many columns a line takes."""
    if text.isascii():
        return len(text)
    from lichen.text.lines import cell_width  # noqa: PLC0415 (not for --help)

    return sum(map(cell_width, text))


def short_id(ref: str) -> str:
    """Abbreviate an id to its sigil and the start of its key."""
    clean = safe_line(ref)
    if len(clean) <= KEY_FRAGMENT_CHARS + 2:
        return clean
    return clean[: KEY_FRAGMENT_CHARS + 1] + ELLIPSIS


def short_name(ref: str, name: str | None) -> str:
    """Return a name followed by the short id, since names are not unique."""
    clean = safe_line(name, 40) if name else ""
    return f"{clean} ({short_id(ref)})" if clean else short_id(ref)
