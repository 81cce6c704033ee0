"""Writes calendar files (iCalendar, RFC 5545), for gatherings and for the dates of circles.

Times are in UTC, which needs no zone definition; calendars display them in their own zone. An event
from midnight to midnight in its own zone is written as whole days, which are the same everywhere.
"""

import datetime as dt
from collections.abc import Iterable, Iterator

from lichen.feed.boxes.hidden import Hidden
from lichen.text.calendars import encode_line, encode_text, encode_time
from lichen.words import SSB_BEGAN_S, moment_at

MEDIA_TYPE = "text/calendar; charset=utf-8"


class Event(Hidden, frozen=True, kw_only=True):
    """An entry of a calendar. Its texts may be untrusted, and are escaped when they are written."""

    uid: str
    """The id by which calendars recognise another version of the same event."""
    changed_ms: float
    """Calendars replace an event with a version that was changed later."""
    title: str
    start_ms: int
    end_ms: int | None
    zone: dt.tzinfo
    """The zone in which the event takes place. It only decides whether it covers whole days."""
    location: str = ""
    description: str = ""
    is_private: bool = False
    is_busy: bool = True
    """The owner takes part. Otherwise the event leaves the time free, and has no alarm."""
    is_cancelled: bool = False
    lead_minutes: int = 0
    """How long before the start its alarm rings; 0 for no alarm."""
    alarm_start_ms: int | None = None
    """The start from which the alarm is counted, if that is not ``start_ms``.

    Anybody can change a gathering's time, but its alarm goes by the changes of known people.
    """


def encode_calendar(product: str, events: Iterable[Event], feed_name: str = "") -> str:
    """Return a calendar file. ``product`` names the part of Lichen that has written it.

    One with a ``feed_name`` is for a subscription, which calendars are asked to refresh hourly.
    """
    lines = ["BEGIN:VCALENDAR", "VERSION:2.0", f"PRODID:-//Lichen//{product}//EN"]
    if feed_name:
        lines += [f"X-WR-CALNAME:{encode_text(feed_name)}", "REFRESH-INTERVAL;VALUE=DURATION:PT1H"]
    for event in events:
        lines += _event(event)
    return "".join(map(encode_line, [*lines, "END:VCALENDAR"]))


def whole_days(
    start_ms: int, end_ms: int | None, zone: dt.tzinfo
) -> tuple[dt.date, dt.date] | None:
    """Return the first and the last day if a span covers whole days of a zone, or None.

    It may end at 23:59, which is how people type the end of a day.
    """
    if end_ms is None:
        return None
    # The day must change just before the start, and within a minute after the end.
    edges = (start_ms - 1, start_ms, end_ms - 1, end_ms + 60_000)
    before, first, last, after = (moment_at(at_ms // 1000, zone).date() for at_ms in edges)
    return (first, last) if before < first <= last < after else None


def _event(event: Event) -> Iterator[str]:
    yield "BEGIN:VEVENT"
    yield f"UID:{encode_text(event.uid)}@ssb"
    yield f"DTSTAMP:{encode_time(event.changed_ms)}"
    # The version of the event. It must fit into 31 bits, so it counts the seconds since 2014.
    yield f"SEQUENCE:{max(0, int(event.changed_ms / 1000 - SSB_BEGAN_S))}"
    yield from _times(event)
    yield f"SUMMARY:{encode_text(event.title)}"
    if event.is_private:
        yield "CLASS:PRIVATE"
    if event.location:
        yield f"LOCATION:{encode_text(event.location)}"
    if event.description:
        yield f"DESCRIPTION:{encode_text(event.description)}"
    if event.is_cancelled:
        yield "STATUS:CANCELLED"
    if event.is_cancelled or not event.is_busy:
        yield "TRANSP:TRANSPARENT"
    elif event.lead_minutes:
        yield from _alarm(event)
    yield "END:VEVENT"


def _times(event: Event) -> Iterator[str]:
    if days := whole_days(event.start_ms, event.end_ms, event.zone):
        first, last = days
        yield f"DTSTART;VALUE=DATE:{first:%Y%m%d}"
        # In iCalendar, the end is the first day after the event.
        yield f"DTEND;VALUE=DATE:{last + dt.timedelta(days=1):%Y%m%d}"
        return
    yield f"DTSTART:{encode_time(event.start_ms)}"
    if event.end_ms is not None:
        yield f"DTEND:{encode_time(event.end_ms)}"


def _alarm(event: Event) -> Iterator[str]:
    yield from ("BEGIN:VALARM", "ACTION:DISPLAY", f"DESCRIPTION:{encode_text(event.title)}")
    if event.alarm_start_ms is None or event.alarm_start_ms == event.start_ms:
        yield f"TRIGGER:-PT{event.lead_minutes}M"
    else:
        at_ms = event.alarm_start_ms - event.lead_minutes * 60_000
        yield f"TRIGGER;VALUE=DATE-TIME:{encode_time(at_ms)}"
    yield "END:VALARM"
