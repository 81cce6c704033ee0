"""Normalises typed text, and lists the names of months, weekdays and cities in all languages."""

import unicodedata
from collections.abc import Iterator, Mapping
from functools import cache
from typing import TYPE_CHECKING

from lichen.text.lines import clean_line
from lichen.words import LANGUAGES, PSEUDO

if TYPE_CHECKING:
    from babel import Locale

CHARACTERS_MAX = 100
"""No date, time or zone is longer."""
_SIGNS = str.maketrans("\u2212\u2010\u2013\u2014\u060c\u2019", "----,'")


def shown(text: str) -> str:
    """Return a typed text for quoting in an error."""
    return clean_line(text, CHARACTERS_MAX)


def plain(text: str) -> str:
    """Return a text in lower case, without accents and with ASCII digits, dashes and spaces."""
    signs = unicodedata.normalize("NFKD", shown(text)).casefold().translate(_SIGNS)
    return "".join(
        str(unicodedata.decimal(sign, sign)) for sign in signs if not unicodedata.combining(sign)
    ).strip("\"' ")


@cache
def months() -> Mapping[str, int]:
    """Return the months by their plain names and abbreviations; January is 1."""
    return {"sept": 9} | _numbers("months")


@cache
def weekdays() -> Mapping[str, int]:
    """Return the weekdays by their plain names and abbreviations; Monday is 0."""
    return _numbers("days")


def cities() -> Iterator[tuple[str, str]]:
    """Yield translated names of cities, each with its time zone."""
    for locale in _locales():
        for zone, names in locale.time_zones.items():
            if "city" in names:
                yield names["city"], zone


def _numbers(kind: str) -> dict[str, int]:
    return {
        plain(name).rstrip(".").removesuffix("-feira"): number
        for locale in _locales()
        for width in ("wide", "abbreviated")
        for number, name in getattr(locale, kind)["format"][width].items()
    }


def _locales() -> "list[Locale]":
    from babel import Locale  # noqa: PLC0415 (slow to import)

    return [Locale.parse(language) for language in LANGUAGES if language != PSEUDO]
