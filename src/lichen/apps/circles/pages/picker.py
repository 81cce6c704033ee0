"""What the forms for dates share: the settings of the calendar, and the page of the preview.

``ask`` and ``change`` use this. Typed dates are read with guesses, and "tomorrow" means another day
after midnight. So a preview shows what was understood, and its form sends back exact texts.
"""

from collections.abc import Mapping, Sequence

from lichen.appkit.freehand.days import order_in
from lichen.apps.circles import preview
from lichen.apps.circles.content import OPTIONS_MAX, Poll
from lichen.apps.circles.dates import moment_in, spans_of, zone_of
from lichen.apps.circles.pages.frame import shown_page
from lichen.sdk import FeedId
from lichen.sdk.web import Shown, Visit

__all__ = ["calendar_of", "order_in", "shown_preview"]


def calendar_of(visit: Visit, zone: str, offered: Sequence[str] = ()) -> dict[str, object]:
    """Return the settings for ``picker.js``, the calendar in which dates are picked.

    ``offered`` has the dates that a poll has already, if it is being changed. ``now`` is the time
    in the poll's zone, and in ``firstWeekday`` Monday is 0.
    """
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
    """Return the preview of a poll that is not yet published.

    Its form has the typed fields, so that its button Back can return to them, and the ``exact``
    fields, which are published. ``seen`` is a fingerprint of the times shown, and the caller
    refuses the form if they have changed. ``people`` are the others in a private conversation.
    """
    # The preview has its own buttons (``act``), and its own token against sending twice (``once``).
    typed = {name: text for name, text in visit.form.items() if name not in ("act", "once")}
    shared = {
        "lines": preview.lines_of(poll, visit.words),
        # The time zone is named only if some date has a time of day.
        "zone": poll.zone if any(not span.is_day for span in spans_of(poll)) else "",
        "deadline": preview.deadline_line(poll, visit.words),
        "fields": {**typed, **exact, "seen": preview.fingerprint(poll)},
    }
    return await shown_page(visit, "preview", {**shared, **data, "people": people}, people)
