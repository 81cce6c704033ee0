"""Decoding of text from files and pipes.

UTF-8 is expected. A byte order mark is dropped, UTF-16 is recognized with and without one, and line
ends become line feeds. Other encodings cannot be told apart reliably, so they are decoded only when
named. Otherwise ``TextError`` says what the bytes look like.
"""

import codecs
import re
from typing import Final

UTF_8: Final = "utf-8"
_MARKS = (
    (codecs.BOM_UTF8, UTF_8),
    (codecs.BOM_UTF32_LE, "utf-32-le"),  # begins with the mark of UTF-16
    (codecs.BOM_UTF32_BE, "utf-32-be"),
    (codecs.BOM_UTF16_LE, "utf-16-le"),
    (codecs.BOM_UTF16_BE, "utf-16-be"),
)
MARK: Final = "\ufeff"
"""The byte order mark once it is decoded."""
SAMPLE_BYTES: Final = 4096
"""Bytes at the start that are searched for the zeros of UTF-16."""
_WESTERN = "windows-1252"
"""Windows' encoding for Western European text, a superset of Latin-1."""

_find_high_runs = re.compile(rb"[\x80-\xff]+").findall
# Real text has none of these; UTF-16 decoded as UTF-8 is full of them.
_search_control = re.compile("[\x00-\x06\x0e-\x19]").search


class TextError(ValueError):
    """The bytes are not text, or not in the expected encoding.

    ``line`` is the first bad line, 0 if unknown. ``looks_like`` names a likely encoding, if any.
    """

    def __init__(self, line: int = 0, looks_like: str = "") -> None:
        super().__init__("the text is not in its encoding")
        self.line = line
        self.looks_like = looks_like


def decode_text(data: bytes, encoding: str | None = None) -> str:
    """Return the text of a file or a pipe. Raises ``TextError``.

    A byte order mark overrides ``encoding``. An unknown encoding raises ``LookupError``.
    """
    proved = find_encoding(data[:SAMPLE_BYTES])
    if proved == UTF_8 and encoding is not None and not data.startswith(codecs.BOM_UTF8):
        proved = encoding
    try:
        text = data.decode(proved)
    except UnicodeDecodeError as error:
        if proved != UTF_8 or b"\0" in data:
            raise TextError from None
        line = data.count(b"\n", 0, error.start) + 1
        raise TextError(line, likely_encoding(data)) from None
    if _search_control(text) is not None:
        raise TextError
    return text.removeprefix(MARK).replace("\r\n", "\n").replace("\r", "\n")


def find_encoding(beginning: bytes) -> str:
    """Return the encoding that the first bytes prove, by default UTF-8.

    Without a mark, UTF-16 is recognized by its zeros: every second byte of ASCII text.
    """
    for mark, encoding in _MARKS:
        if beginning.startswith(mark):
            return encoding
    half = len(beginning) // 2
    even = beginning[::2].count(0)
    odd = beginning[1::2].count(0)
    if odd * 2 > half and not even:
        return "utf-16-le"
    if even * 2 > half and not odd:
        return "utf-16-be"
    return UTF_8


def likely_encoding(data: bytes) -> str:
    """Return the encoding that bytes look like; empty if unclear.

    In Western text, non-ASCII letters occur singly. In other scripts they form runs, which fit many
    encodings.
    """
    runs = _find_high_runs(data)
    if sum(map(len, runs)) > 2 * len(runs):
        return ""
    try:
        data.decode(_WESTERN)
    except UnicodeError:
        return ""
    return _WESTERN
