"""Repairs Lichen's web links after messengers, mail programs, scanners and typing.

A link is a known beginning and a secret of a known length. So the beginning is matched loosely, and
the secret is the first characters of its alphabet that follow. Only the text decides, never whether
a page or a secret exists. Any other path is left as it is.
"""

import re
import unicodedata
from collections.abc import Iterable
from itertools import product
from typing import Final
from urllib.parse import parse_qsl, unquote, urlencode

READ_CHARACTERS_MAX: Final = 2_000
"""How much of a link is read. Tracking parameters add a few hundred characters."""
ONES_MAX: Final = 4
"""How many 1s of a typed secret are read both as l and as i. Each doubles the readings."""

_drop_invisible = re.compile(
    r"[\u00ad\u034f\u061c\u180e\u200b-\u200f\u202a-\u202e\u2060-\u2069\ufe00-\ufe0f\ufeff]"
).sub
_drop_blanks = re.compile(r"[\s\x00-\x1f]").sub
_cut_additions = re.compile(r"[?&#].*").sub
_match_shared = re.compile(
    r"/+(questions|circles)/+([\w-]{10,43})[\W_]*", re.IGNORECASE | re.ASCII
).fullmatch
_match_alias = re.compile(r"/*(?:alias/+)?([a-z0-9-]*[a-z0-9])[\W_]*", re.ASCII).fullmatch
_ID_CHARACTERS = 43
_MISREAD = str.maketrans("08", "ob")


class LinkShape:
    """One kind of link: ``PATH/SECRET``, ``PATH?PARAMETER=SECRET``, or a path without a secret.

    A secret is in URL-safe base64, or else has only digits and small letters.
    """

    __slots__ = ("_characters", "_is_base64", "_match", "parameter", "path")

    def __init__(
        self, path: str, characters: int = 0, *, parameter: str = "", is_base64: bool = False
    ) -> None:
        self.path = path
        self.parameter = parameter
        self._characters = characters
        self._is_base64 = is_base64
        start = path.replace("/", "/+").replace("-", r"\W?")
        if parameter:
            start += rf"[^\w?&]*[?&](?:.*?[?&;])??{parameter}="
        elif characters:
            start += "/"
        self._match = re.compile(rf"{start}([^?&#]*)", re.IGNORECASE).match

    def find_secret(self, link: str) -> str | None:
        """Return the secret in a plain path and query; None if they are not of this shape."""
        if (match := self._match(link)) is None:
            return None
        text = match[1] if self._is_base64 else match[1].lower()
        secret = "".join(re.findall(r"[\w-]" if self._is_base64 else r"[^\W_]", text))
        return None if self._characters and not secret else secret[: self._characters]


def drop_invisible(text: str) -> str:
    """Return a text without soft hyphens, and marks of direction or of no width."""
    return _drop_invisible("", text)


def plain_link(text: str) -> str:
    """Return a part of a link without escapes, white space and invisible or full-width signs."""
    decoded = unicodedata.normalize("NFKC", unquote(unquote(text[:READ_CHARACTERS_MAX])))
    return _drop_blanks("", drop_invisible(decoded))


def plain_path(path: str) -> str:
    """Return a path as ``plain_link`` does, without a query or fragment that has become its end."""
    return _cut_additions("", plain_link(path))


def plain_host(authority: str) -> str:
    """Return ``HOST[:PORT]`` in small letters, without a final dot and the port of HTTPS."""
    return authority.lower().removesuffix(":443").replace(".:", ":").removesuffix(".")


def repair_link(path: str, query: str, shapes: Iterable[LinkShape]) -> tuple[str, str]:
    """Return the path and query of a link as it was made. Other parameters stay."""
    link = plain_link(f"{path}?{query}")
    for shape in shapes:
        if (secret := shape.find_secret(link)) is None:
            continue
        if not shape.parameter:
            return f"{shape.path}/{secret}".removesuffix("/"), query
        fields = dict(parse_qsl(query, keep_blank_values=True))
        return shape.path, urlencode(fields | {shape.parameter: secret})
    return path, query


def repair_shared(path: str) -> str:
    """Return the path of a question or circle as it was made. A page below it is left as it is."""
    match = _match_shared(plain_path(path))
    return f"/{match[1].lower()}/{match[2]}" if match and len(match[2]) == _ID_CHARACTERS else path


def is_shared_in_part(path: str) -> bool:
    """Return whether a path is that of a question or circle, and ends within the id."""
    match = _match_shared(plain_path(path))
    return match is not None and len(match[2]) < _ID_CHARACTERS


def find_alias(path: str) -> str:
    """Return the name in ``/NAME`` or ``/alias/NAME``; "" for any other path."""
    match = _match_alias(plain_path(path).lower())
    return match[1] if match else ""


def base32_readings(typed: str) -> list[str]:
    """Return what a secret may be that was typed from paper. Base32 has no 0, 1 or 8."""
    first, *rest = typed.translate(_MISREAD).split("1", ONES_MAX)
    choices = ((f"l{part}", f"i{part}") for part in rest)
    return ["".join((first, *parts)).replace("1", "l") for parts in product(*choices)]
