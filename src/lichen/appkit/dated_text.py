"""Dates for a reader, in a text that was made before the reader's language was known."""

import datetime as dt
import re

from lichen.words import Words

_DAY = r"\d{4}-\d\d-\d\d"
_DATE = rf"({_DAY})(?: (\d\d:\d\d)(?:(?:-| - ({_DAY}) )(\d\d:\d\d))?)?"
_CUT_DATE = r"\d{4}-[\d :-]*(?=…$)"


def with_readable_dates(text: str, words: Words) -> str:
    """Write each date like ``2031-05-17 10:00-12:00`` as "Sat 17 May, 10:00 - 12:00"."""

    def readable(found: re.Match[str]) -> str:
        day, clock, last_day, last_clock = found.groups()
        try:
            start = dt.datetime.fromisoformat(f"{day} {clock or '00:00'}")
            end = dt.datetime.fromisoformat(f"{last_day or day} {last_clock or '00:00'}")
        except ValueError:
            return found[0]
        if clock is None:
            return words.date(start.date(), start.date())
        return words.span(start, end if last_clock else None, start.date())

    return re.sub(_DATE, readable, re.sub(_CUT_DATE, "", text))
