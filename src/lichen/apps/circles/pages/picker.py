"""What the forms for dates share: the settings of the calendar, and the page of the preview."""

from collections.abc import Mapping, Sequence

from lichen.appkit.freehand.days import order_in
from lichen.apps.circles import preview
from lichen.apps.circles.content import OPTIONS_MAX, Poll
from lichen.apps.circles.dates import moment_in, spans_of, zone_of
from lichen.apps.circles.pages.frame import shown
from lichen.sdk import FeedId
from lichen.sdk.web import Shown, Visit

__all__ = ["calendar_of", "order_in", "shown_preview"]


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
