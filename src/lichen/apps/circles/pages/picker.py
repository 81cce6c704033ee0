"""What the forms for dates share: the settings of the calendar, and the page of the preview."""

import re
from collections.abc import Mapping, Sequence

from lichen.apps.circles import preview
from lichen.apps.circles.content import OPTIONS_MAX, Poll
from lichen.apps.circles.dates import moment_in, spans_of, zone_of
from lichen.apps.circles.freehand.days import Order
from lichen.apps.circles.pages.frame import shown
from lichen.sdk import FeedId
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


def order_in(locale: str) -> Order:
    """Return how a region reads 3/4; unknown for plain English, and where the year is first."""
    from babel.dates import get_date_format  # noqa: PLC0415 (slow to import)

    first = re.findall("[yMd]", get_date_format("short", locale).pattern)[0]
    if locale == "en" or first == "y":
        return ""
    return "month" if first == "M" else "day"


async def shown_preview(
    visit: Visit,
    poll: Poll,
    exact: Mapping[str, str],
    data: Mapping[str, object],
    people: Sequence[FeedId] = (),
) -> Shown:
    """Return the preview of a poll. Its form has what was typed, and the ``exact`` fields."""
    typed = {name: text for name, text in visit.form.items() if name not in ("act", "once")}
    shared = {
        "lines": preview.lines_of(poll, visit.words),
        "zone": poll.zone if any(not each.is_day for each in spans_of(poll)) else "",
        "deadline": preview.deadline_line(poll, visit.words),
        "fields": {**typed, **exact, "seen": preview.fingerprint(poll)},
    }
    return await shown(visit, "preview", {**shared, **data, "people": people}, people)
