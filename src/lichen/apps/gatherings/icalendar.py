"""Gatherings as iCalendar (RFC 5545).

Times are in UTC, which needs no zone definition; calendars display them in their own zone. A
gathering that the owner attends has an alarm at the time of its reminder.
"""

import datetime as dt
from collections.abc import Iterator, Sequence

from lichen.apps.gatherings import times
from lichen.apps.gatherings.api import Gathering
from lichen.apps.gatherings.queries import ListPage, list_gatherings, read_gatherings
from lichen.apps.gatherings.reminders import LEAD_MINUTES, lead_of
from lichen.sdk import ApiError, Peer
from lichen.sdk.web import segment_of
from lichen.text.calendars import encode_line, encode_text, encode_time
from lichen.words import N_, SSB_BEGAN_S, Words
from lichen.words.words import DAY_S

PAST_MS_MAX = 30 * DAY_S * 1000
"""How long a gathering stays in a feed after its end. Calendars drop events that a feed omits."""
EVENTS_MAX = 1000
"""The number of gatherings in a feed, which keeps it to a few megabytes."""


def encode_file(peer: Peer, gathering: Gathering, words: Words) -> str:
    """Return a calendar with one gathering. Raises ApiError if it has no date."""
    if gathering.start_ms is None:
        raise ApiError("usage", N_("This gathering has no date yet."))
    return _calendar(peer, [gathering], words)


def encode_feed(peer: Peer, which: str, now_ms: float, words: Words, *, is_public: bool) -> str:
    """Return a calendar of the list ``upcoming`` or ``attending``. Thread-safe."""
    return _calendar(
        peer,
        list_gatherings(
            peer, ListPage(which, now_ms - PAST_MS_MAX, EVENTS_MAX, is_public=is_public)
        ),
        words,
        f"X-WR-CALNAME:{encode_text(words.gettext('Gatherings'))}",
        "REFRESH-INTERVAL;VALUE=DURATION:PT1H",
    )


def _calendar(peer: Peer, gatherings: Sequence[Gathering], words: Words, *head: str) -> str:
    attended = [each.id for each in gatherings if each.is_attending or each.poll]
    trusted = read_gatherings(peer, attended, is_trusted=True)
    lines = ["BEGIN:VCALENDAR", "VERSION:2.0", "PRODID:-//Lichen//Gatherings//EN", *head]
    lead_minutes = LEAD_MINUTES[lead_of(peer)]
    for each in gatherings:
        lines += _event(each, trusted.get(each.id, each), lead_minutes, words)
    return "".join(map(encode_line, [*lines, "END:VCALENDAR"]))


def _event(
    gathering: Gathering, trusted: Gathering, lead_minutes: int, words: Words
) -> Iterator[str]:
    assert gathering.start_ms is not None, "only gatherings with a date come here"
    title = encode_text(gathering.title or words.gettext("Untitled gathering"))
    yield "BEGIN:VEVENT"
    yield f"UID:{segment_of(gathering.id)}@ssb"
    yield f"DTSTAMP:{encode_time(gathering.changed_ms)}"
    # Calendars replace an event with one that has a higher number. It must fit into 31 bits.
    yield f"SEQUENCE:{max(0, int(gathering.changed_ms / 1000 - SSB_BEGAN_S))}"
    yield from _times(gathering.start_ms, gathering.end_ms, gathering.zone)
    yield f"SUMMARY:{title}"
    if gathering.group:
        yield "CLASS:PRIVATE"
    if gathering.location:
        yield f"LOCATION:{encode_text(gathering.location)}"
    if gathering.description:
        yield f"DESCRIPTION:{encode_text(gathering.description)}"
    if not trusted.is_expected:
        yield "TRANSP:TRANSPARENT"
    elif lead_minutes and trusted.start_ms is not None:
        yield from ("BEGIN:VALARM", "ACTION:DISPLAY", f"DESCRIPTION:{title}")
        if trusted.start_ms == gathering.start_ms:
            yield f"TRIGGER:-PT{lead_minutes}M"
        else:
            yield f"TRIGGER;VALUE=DATE-TIME:{encode_time(trusted.start_ms - lead_minutes * 60_000)}"
        yield "END:VALARM"
    yield "END:VEVENT"


def _times(start_ms: int, end_ms: int | None, zone: str) -> Iterator[str]:
    if day := times.whole_day(start_ms, end_ms, times.known_zone(zone)):
        yield f"DTSTART;VALUE=DATE:{day:%Y%m%d}"
        yield f"DTEND;VALUE=DATE:{day + dt.timedelta(days=1):%Y%m%d}"
        return
    yield f"DTSTART:{encode_time(start_ms)}"
    if end_ms is not None:
        yield f"DTEND:{encode_time(end_ms)}"
