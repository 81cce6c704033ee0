"""Decodes a repository's paths and files, making invisible characters visible."""

import codecs
import re

_HIDDEN = "\x00-\x08\x0b-\x1f\x7f-\x9f\u2028-\u202e\u2066-\u2069"
_IN_TEXT = re.compile(f"[{_HIDDEN}]")
_IN_PATH = re.compile(f"[{_HIDDEN}\t\n\\\\\udc80-\udcff]")
_ESCAPE = re.compile(rb"\\x([0-9a-f]{2})")


def path_text(path: bytes) -> str:
    r"""Return a path as text. Controls, backslashes and invalid UTF-8 become ``\xNN``."""
    return _IN_PATH.sub(
        lambda found: "".join(f"\\x{b:02x}" for b in found[0].encode("utf-8", "surrogateescape")),
        path.decode("utf-8", "surrogateescape"),
    )


def path_bytes(text: str) -> bytes:
    """Return the bytes of a path from ``path_text``."""
    return _ESCAPE.sub(lambda found: bytes([int(found[1], 16)]), text.encode("utf-8", "replace"))


def text_of(data: bytes) -> str:
    """Decode UTF-8, or else Windows-1252. Control and bidirectional characters are escaped."""
    try:
        text = data.decode("utf-8-sig")
    except UnicodeDecodeError:
        text = data.decode("cp1252", "replace")
    return _IN_TEXT.sub(lambda found: f"<U+{ord(found[0]):04X}>", text.replace("\r\n", "\n"))


def file_text(data: bytes) -> str | None:
    """Decode a file, which may be UTF-16. Return None if it is binary."""
    if data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        data = data.decode("utf-16", "replace").encode()
    return None if b"\0" in data else text_of(data)
