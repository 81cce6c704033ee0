"""Translation catalogues, read directly from ``.po`` files.

A file is parsed when its language is first used, so there is no compile step. Only the subset of
gettext's format that ``make words`` writes is supported: one string a line, and the escapes in
``_ESCAPES``. Fuzzy and obsolete entries are ignored. Anything else raises ``CatalogueError``.
"""

import re
from collections.abc import Callable
from gettext import c2py
from pathlib import Path

_LINE = re.compile(r'(?:(msgctxt|msgid_plural|msgid|msgstr(?:\[\d\])?) )?"((?:[^"\\]|\\.)*)"')
_ESCAPE = re.compile(r"\\(.)")
_ESCAPES = {"n": "\n", "t": "\t", "r": "\r", '"': '"', "\\": "\\"}


class CatalogueError(ValueError):
    """A ``.po`` file that cannot be read."""


class Catalogue:
    """The texts of one language: by context and English text, a form for each plural.

    ``form_of`` returns the index of the form for a number. This is not a ``msgspec`` struct, so
    that the command line starts quickly.
    """

    __slots__ = ("form_of", "texts")

    def __init__(
        self, texts: dict[tuple[str, str], tuple[str, ...]], form_of: Callable[[int], int]
    ) -> None:
        self.texts = texts
        self.form_of = form_of

    def add(self, other: Catalogue) -> None:
        """Add the texts that this catalogue lacks. Safe while other threads read it."""
        self.texts = other.texts | self.texts


class _Entry:
    """One entry while its lines are read."""

    __slots__ = ("fields", "is_fuzzy", "last")

    def __init__(self) -> None:
        self.fields: dict[str, str] = {}
        self.last = ""
        self.is_fuzzy = False


def read_catalogue(path: Path) -> Catalogue:
    """Read a ``.po`` file."""
    return parse_catalogue(path.read_text("utf-8"))


def parse_catalogue(text: str) -> Catalogue:
    """Read the text of a ``.po`` file, or raise ``CatalogueError``."""
    texts: dict[tuple[str, str], tuple[str, ...]] = {}
    entry = _Entry()
    for number, line in enumerate(f"{text}\n\n".split("\n"), 1):
        if line.startswith("#"):
            entry.is_fuzzy |= line.startswith("#,") and "fuzzy" in line
        elif line:
            _add_line(entry, line, number)
        else:
            _add_entry(texts, entry)
            entry = _Entry()
    header = texts.pop(("", ""), ("",))[0]
    rule = re.search(r"plural=([^;\n]+)", header)
    return Catalogue(texts, c2py(rule.group(1) if rule else "n != 1"))


def _add_line(entry: _Entry, line: str, number: int) -> None:
    match = _LINE.fullmatch(line)
    if match is None:
        raise CatalogueError(f"line {number} of the catalogue is not understood")
    try:
        text = _ESCAPE.sub(lambda escape: _ESCAPES[escape.group(1)], match.group(2))
    except KeyError as error:
        raise CatalogueError(f"line {number} of the catalogue has an unknown escape") from error
    keyword = match.group(1)
    if keyword is None:
        entry.fields[entry.last] = entry.fields.get(entry.last, "") + text
    else:
        entry.last = keyword
        entry.fields[keyword] = text


def _add_entry(texts: dict[tuple[str, str], tuple[str, ...]], entry: _Entry) -> None:
    fields = entry.fields
    if entry.is_fuzzy or "msgid" not in fields:
        return
    forms = tuple(text for name, text in fields.items() if name.startswith("msgstr"))
    if forms and all(forms):
        texts[fields.get("msgctxt", ""), fields["msgid"]] = forms
