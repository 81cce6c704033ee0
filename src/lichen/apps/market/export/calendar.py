"""Due dates as iCalendar: an all-day event for each deal that is agreed and not over."""

from collections.abc import Iterator

from lichen.apps.market.accounts.view import TIME_MS_MAX
from lichen.apps.market.export.records import Records
from lichen.sdk.web import segment_of
from lichen.text.calendars import encode_line, encode_text, encode_time

ALARM = "-PT15H"
"""Nine in the morning of the day before."""


def encode_due_dates(records: Records) -> Iterator[str]:
    """Yield the lines of the calendar."""
    return map(encode_line, _lines(records))


def _lines(records: Records) -> Iterator[str]:
    yield from ("BEGIN:VCALENDAR", "VERSION:2.0", "PRODID:-//Lichen//Market//EN")
    for deal in records.deals:
        terms, agree = deal.terms, deal.step("agree")
        if terms.due is None or deal.due is None or agree is None or deal.is_over:
            continue
        people = (terms.taker, terms.giver) if terms.mode == "lend" else (terms.giver, terms.taker)
        giver, taker = map(records.name, people)
        template = records.words.gettext("Due: {title}, from {giver} to {taker}")
        summary = encode_text(template.format(title=terms.title, giver=giver, taker=taker))
        yield from ("BEGIN:VEVENT", f"UID:{segment_of(deal.id)}@ssb")
        # Some calendars cannot hold a time after the year 2109.
        yield f"DTSTAMP:{encode_time(min(max(agree.at_ms, 0), TIME_MS_MAX))}"
        yield f"DTSTART;VALUE=DATE:{deal.due:%Y%m%d}"
        if days := (deal.due - terms.due).days:  # calendars move an event only if this grows
            yield f"SEQUENCE:{days}"
        yield from (f"SUMMARY:{summary}", "CLASS:PRIVATE", "TRANSP:TRANSPARENT")
        yield from ("BEGIN:VALARM", "ACTION:DISPLAY", f"DESCRIPTION:{summary}")
        yield from (f"TRIGGER:{ALARM}", "END:VALARM", "END:VEVENT")
    yield "END:VCALENDAR"
