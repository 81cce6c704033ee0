"""Commands that a user can paste: for a POSIX shell, or on Windows for PowerShell.

A word with spaces is quoted so that ``cmd`` reads it too.
"""

import os
import re
import shlex
import sys
from collections.abc import Iterable
from pathlib import Path

IS_POWERSHELL = sys.platform == "win32"
WORD = "TEXT"
"""The delimiter of a here-document. It is extended if the text contains it."""
_APOSTROPHES = "'\u2018\u2019\u201a\u201b"
"""PowerShell takes all of them for quotes."""


def quote(word: str) -> str:
    """Quote a word if the shell would change it."""
    if not IS_POWERSHELL:
        return shlex.quote(word)
    if re.fullmatch(r"(?!-\w.*[.:])[\w:\\/.=+-]+", word):
        return word
    if re.fullmatch(r'[^"\u201c-\u201e$`\n]*(?<!\\)', word):
        return f'"{word}"'
    return _verbatim(word)


def join(words: Iterable[str]) -> str:
    """Return a command line."""
    return " ".join(map(quote, words))


def path_of(word: str) -> str:
    """Return the path that an argument means.

    The shells of Windows leave ``~`` to the program, and turn a backslash before a closing quote
    into a quote, which no file name contains.
    """
    return os.path.expanduser(word.removesuffix('"')) if IS_POWERSHELL else word  # noqa: PTH111 (never raises)


def browser_address(file: Path) -> str:
    """Return what opens a file in the browser. Windows may misread the accents of a file URL."""
    return str(file) if IS_POWERSHELL else file.as_uri()


def quote_escaped(word: str) -> str:
    """Quote a word with printable ASCII only."""
    escaped = "".join(map(_escape, word))
    return f'"{escaped}"' if IS_POWERSHELL else f"$'{escaped}'"


def with_input(line: str, text: str, *, is_printable: bool) -> str:
    """Return a command line that gets a text as its standard input."""
    if IS_POWERSHELL:  # version 5 would pipe ASCII
        quoted = _verbatim(text) if is_printable else quote_escaped(text)
        return f"$OutputEncoding = [Text.UTF8Encoding]::new(); {quoted} | {line}"
    if not is_printable:
        return f"printf %s {quote_escaped(text)} | {line}"
    delimiter = WORD
    while delimiter in text.split("\n"):
        delimiter += "_"
    return f"{line} <<'{delimiter}'\n{text}\n{delimiter}"


def _verbatim(text: str) -> str:
    return "'" + re.sub(f"[{_APOSTROPHES}]", r"\g<0>\g<0>", text) + "'"


def _escape(char: str) -> str:
    if char.isascii() and char.isprintable() and char not in ('"$`' if IS_POWERSHELL else "\\'"):
        return char
    if IS_POWERSHELL:
        units = char.encode("utf-16-be", "surrogatepass").hex(" ", 2).split()
        return "".join(f"$([char]0x{unit})" for unit in units)
    is_undecoded_byte = "\udc80" <= char <= "\udcff"
    return f"\\x{ord(char) & 0xFF:02x}" if is_undecoded_byte else f"\\U{ord(char):08x}"
