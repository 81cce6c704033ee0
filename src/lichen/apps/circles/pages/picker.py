"""What the forms for dates share: the settings of the calendar, and the page of the preview."""

import re
from collections.abc import Mapping, Sequence

from lichen.apps.circles import preview
from lichen.apps.circles.content import OPTIONS_MAX, Poll
from lichen.apps.circles.dates import moment_in, with_day_first, zone_of
from lichen.apps.circles.pages.frame import shown
from lichen.sdk.web import Shown, Visit


def calendar_of(visit: Visit, zone: str, offered: Sequence[str] = ()) -> dict[str, object]:
    """Return the settings for ``picker.js``. A poll has ``offered`` already. Monday is day 0."""
    from babel import Locale  # noqa: PLC0415 (slow to import)

    return {
        "now": f"{moment_in(visit.now * 1000, zone_of(zone)):%Y-%m-%d %H:%M}",
        "locale": visit.words.locale.replace("_", "-"),
        "firstWeekday": Locale.parse(visit.words.locale).first_week_day,
        "most": OPTIONS_MAX,
        "offered": offered,
    }


def regional(lines: list[str], locale: str) -> list[str]:
    """Read dates such as 3/4 in the order of a region. Only a preview makes that safe.

    They stay as they are, and are refused, for English without a region or where the year is first.
    """
    from babel.dates import get_date_format  # noqa: PLC0415 (slow to import)

    first = re.findall("[yMd]", get_date_format("short", locale).pattern)[0]
    if locale == "en" or first == "y":
        return lines
    return [with_day_first(each, is_month_first=first == "M") for each in lines]


async def shown_preview(
    visit: Visit, poll: Poll, exact: Mapping[str, str], data: Mapping[str, object]
) -> Shown:
    """Return the preview of a poll. Its form has what was typed, and the ``exact`` fields."""
    typed = {name: text for name, text in visit.form.items() if name not in ("act", "once")}
    shared = {
        "lines": preview.lines_of(poll, visit.words),
        "deadline": preview.deadline_line(poll, visit.words),
        "fields": {**typed, **exact, "seen": preview.fingerprint(poll)},
    }
    return await shown(visit, "preview", {**shared, **data})
