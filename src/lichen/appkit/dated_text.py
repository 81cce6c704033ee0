"""Makes the dates in a text readable, if it was written before the reader's language was known.

Such a text, like the label of a shift or an item of Activity, has its dates as
``spans.encode_span`` writes them. Their times are shown as they stand, without a change of zone.
"""

import datetime as dt
import re

from lichen.words import Words

_DAY = r"\d{4}-\d\d-\d\d"
_DATE = rf"({_DAY})(?: (\d\d:\d\d)(?:(?:-| - ({_DAY}) )(\d\d:\d\d))?)?"
"""A day, perhaps with a time and an end: "DAY 10:00-12:00" or "DAY 22:00 - DAY 06:00"."""
_CUT_DATE = r"\d{4}-[\d :-]*(?=…$)"
"""A date at the end of a shortened text. It may be incomplete, so it is dropped."""


def with_readable_dates(text: str, words: Words) -> str:
    """Write each date like ``2031-05-17 10:00-12:00`` as "Sat 17 May, 10:00 - 12:00"."""

    def readable(match: re.Match[str]) -> str:
        day, clock, last_day, last_clock = match.groups()
        try:
            start = dt.datetime.fromisoformat(f"{day} {clock or '00:00'}")
            end = dt.datetime.fromisoformat(f"{last_day or day} {last_clock or '00:00'}")
        except ValueError:  # no such day or time
            return match[0]
        # With the date itself as "today", ``words`` writes the short form without a year.
        if clock is None:
            return words.date(start.date(), start.date())
        return words.span(start, end if last_clock else None, start.date())

    return re.sub(_DATE, readable, re.sub(_CUT_DATE, "", text))
