"""Normalises typed text, and lists the names of months, weekdays and cities in all languages.

The parsers of dates and zones compare the ``plain`` form of a text with these names. They come from
Babel, for all of Lichen's languages at once, so a date is understood whatever the user's language
is.
"""

import unicodedata
from collections.abc import Iterator, Mapping
from functools import cache
from typing import TYPE_CHECKING

from lichen.text.lines import clean_line
from lichen.words import LANGUAGES, PSEUDO

if TYPE_CHECKING:
    from babel import Locale

CHARACTERS_MAX = 100
"""No date, time or zone is longer, so a typed text is cut off here."""
_SIGNS = str.maketrans("\u2212\u2010\u2013\u2014\u060c\u2019", "----,'")
"""Maps the minus sign, typographic dashes, the Arabic comma and the curly apostrophe to ASCII."""


def shown(text: str) -> str:
    """Return a typed text as one short line without control characters, to quote in an error."""
    return clean_line(text, CHARACTERS_MAX)


def plain(text: str) -> str:
    """Return a text in lower case, without accents and with ASCII digits, dashes and spaces.

    Quotation marks and spaces around it are dropped.
    """
    # NFKD splits each accent from its letter, so that it can be left out.
    signs = unicodedata.normalize("NFKD", shown(text)).casefold().translate(_SIGNS)
    return "".join(
        str(unicodedata.decimal(sign, sign)) for sign in signs if not unicodedata.combining(sign)
    ).strip("\"' ")


@cache
def months() -> Mapping[str, int]:
    """Return the months by their plain names and abbreviations; January is 1."""
    return {"sept": 9} | _numbers_by_name("months")


@cache
def weekdays() -> Mapping[str, int]:
    """Return the weekdays by their plain names and abbreviations; Monday is 0."""
    return _numbers_by_name("days")


def cities() -> Iterator[tuple[str, str]]:
    """Yield translated names of cities, each with its time zone."""
    for locale in _locales():
        for zone, names in locale.time_zones.items():
            if "city" in names:
                yield names["city"], zone


def _numbers_by_name(kind: str) -> dict[str, int]:
    """Return the numbers of Babel's "months" or "days" by their plain names.

    The Portuguese ending "-feira" is dropped, as the parser of dates drops it.
    """
    return {
        plain(name).rstrip(".").removesuffix("-feira"): number
        for locale in _locales()
        for width in ("wide", "abbreviated")
        for number, name in getattr(locale, kind)["format"][width].items()
    }


def _locales() -> "list[Locale]":
    """Return the locales of Lichen's languages, without the pseudo-language for tests."""
    from babel import Locale  # noqa: PLC0415 (slow to import)

    return [Locale.parse(language) for language in LANGUAGES if language != PSEUDO]
