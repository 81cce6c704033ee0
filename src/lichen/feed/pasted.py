"""Extraction of an id or an address from pasted text.

Pasted text may have quotes, brackets, punctuation or line breaks. The id may be an ``ssb:`` URI,
part of a link, or shortened as Lichen prints it. Invites and room links are parsed by ``invites``.
"""

import re
from typing import Final

from lichen.feed.addresses import (
    AddressError,
    NetAddress,
    parse_addresses,
)
from lichen.feed.links import drop_invisible
from lichen.feed.refs import RefError, extract_ref, is_link
from lichen.feed.uris import AddressUri, from_uri, parse_uri

PASTED_CHARACTERS_MAX: Final = 16_384
"""A longer text cannot be an id or an address, and is left as it is."""
ELLIPSIS: Final = "…"

_QUOTES = "\"'`\u2018\u2019\u201a\u201b\u201c\u201d\u201e\u201f\u00ab\u00bb\u2039\u203a"
_INVISIBLE = "\ufeff\u200b\u200e\u200f\u2060"
_WRAPPING = f"{_QUOTES}{_INVISIBLE}<>[]{{}}, \t\r\n"
_SENTENCE_ENDS = ".:;!?)*…،؛؟۔।。、，．：；！？）」』】》〉"  # noqa: RUF001 (of other scripts)
_match_named = re.compile(r"(?:.*\s)?\(([@%&][A-Za-z0-9+/]+)…\)").fullmatch
_match_beginning = re.compile(r"[@%&][A-Za-z0-9+/]+=?(?:…[A-Za-z0-9+/]*=?(?:\.\w+)?)?").fullmatch


def clean_pasted(text: str) -> str:
    """Return the id, id prefix, address or code in a pasted text.

    Any other text, such as a name, is only stripped of white space.
    """
    plain = text.strip()
    if len(plain) > PASTED_CHARACTERS_MAX:
        return plain
    words = drop_invisible(plain).split()
    for candidate in map(strip_punctuation, (plain, "".join(words), *words)):
        if candidate.startswith("ssb:"):
            return _inside_uri(candidate)
        if is_link(candidate) or _is_address(candidate):
            return candidate
    if (shortened_id := _match_named(plain)) is not None:
        return shortened_id[1]
    inside = extract_ref(plain)
    if inside is not None and is_link(inside):
        return inside
    beginning = plain.strip(_WRAPPING).replace("...", ELLIPSIS).removesuffix(ELLIPSIS)
    return beginning if _match_beginning(beginning) is not None else plain


def strip_punctuation(text: str) -> str:
    """Return a word without the quotes, brackets and punctuation around it."""
    return text.lstrip(f"({_WRAPPING}").rstrip(f"{_SENTENCE_ENDS}{_WRAPPING}")


def feed_in(text: str) -> str | None:
    """Return the peer that a cleaned address names, or None."""
    try:
        return next((part.key for part in parse_addresses(text) if part.key is not None), None)
    except AddressError:
        return None


def _inside_uri(text: str) -> str:
    """Return the id or the address that a URI holds; the URI itself if it holds something else."""
    try:
        uri = parse_uri(text)
        return uri.address if isinstance(uri, AddressUri) else from_uri(text)
    except RefError:
        return text


def _is_address(text: str) -> bool:
    """Return whether a text is certainly an address; most names parse as one, too."""
    try:
        parts = parse_addresses(text)
    except AddressError:
        return False
    return any(isinstance(part, NetAddress) or "~" in part.text for part in parts)
