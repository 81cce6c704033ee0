"""File names that are not UTF-8. Python gives each such byte as a lone surrogate."""

import os
import sys
from pathlib import Path
from urllib.parse import quote, unquote


def is_text(path: Path | str) -> bool:
    """Return whether a name can be encoded as UTF-8."""
    return not any("\ud800" <= char <= "\udfff" for char in str(path))


def sqlite_uri(path: Path | str) -> str:
    """Return the URI by which SQLite opens a file, whatever bytes its name has."""
    return f"file:{quote(os.fsencode(path), safe='')}"


def path_of_uri(uri: str) -> str:
    """Return the path in a ``file://`` address."""
    text = uri.removeprefix("file://")
    if sys.platform == "win32":
        from urllib.request import url2pathname  # noqa: PLC0415 (slow)

        return url2pathname(text)
    return unquote(text, errors="surrogateescape")
