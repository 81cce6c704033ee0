"""The reader's region, which decides how dates and times are written.

Numbers follow the language alone, so that an amount is shown as it has to be typed.
"""

import re
from collections.abc import Mapping
from functools import lru_cache

from lichen.words.languages import DEFAULT, HEADER_CHARACTERS_MAX

ENGLISH_ELSEWHERE = "en_150"
"""For a region without English formats of its own: the day before the month, and 24 hours."""
_TAG = re.compile(
    r"\s*([a-z]{2,3})(?:[-_][a-z]{4})?[-_]([a-z]{2}|\d{3})\b", re.IGNORECASE | re.ASCII
)


def choose_region(accept_language_header: str, language: str) -> str:
    """Return the region of a browser's first language, or else its region for ``language``.

    The result is empty if the header names neither.
    """
    for index, part in enumerate(accept_language_header[:HEADER_CHARACTERS_MAX].split(",")):
        tag = _TAG.match(part)
        if tag and (index == 0 or tag[1].lower() == language):
            return tag[2].upper()
    return ""


def region_of_environment(environment: Mapping[str, str]) -> str:
    """Return the region of a terminal's locale for times, or an empty text."""
    name = environment.get("LC_ALL") or environment.get("LC_TIME") or environment.get("LANG", "")
    tag = _TAG.match(name)
    return tag[2].upper() if tag else ""


@lru_cache
def locale_in(language: str, region: str) -> str:
    """Return Babel's name for a language in a region, or for the nearest that it knows."""
    if not region:
        return language
    from babel.localedata import exists  # noqa: PLC0415 (slow to import)

    if exists(f"{language}_{region}"):
        return f"{language}_{region}"
    return ENGLISH_ELSEWHERE if language == DEFAULT else language
