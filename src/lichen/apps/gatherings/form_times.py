"""The start and the end that are typed into a gathering's form, read like the dates of a poll.

``pages.save`` passes the submitted form through ``read_times`` before it publishes. Free text such
as "Saturday 10-12" can be misread, so the form comes back with a ``Question`` that shows the
reading. The form then carries that reading in its field ``seen``, and is published only if a second
reading agrees, because "tomorrow" means another day after midnight.

Nothing is asked about exact times or days, as the form and its calendar write them, or when a
program posts times that the API methods take.
"""

import datetime as dt
import re
from collections.abc import Mapping
from contextlib import suppress

import msgspec

from lichen.appkit import spans
from lichen.appkit.freehand import lines, reader
from lichen.appkit.freehand.days import Order, order_in
from lichen.appkit.icalendar import whole_days
from lichen.apps.gatherings import times
from lichen.apps.gatherings.api import Gathering
from lichen.apps.gatherings.content import LINE_CHARACTERS_MAX
from lichen.sdk import ApiError, Zone, clean_line, local_zone, parse_zone
from lichen.words import N_, Words

_EXACT = re.compile(r"(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d)")
"""What the form and its calendar write."""
_DAY = re.compile(r"2\d{3}-\d\d-\d\d")
"""How the form writes a whole day, whose end it leaves empty."""


type _Reading = tuple[int, int | None, list[str]]
"""A start, an end or None, and a notice for each guess."""


class Question(msgspec.Struct, frozen=True):
    """How a start and an end were read, for their writer to confirm."""

    when: str
    """The start and the end, formatted for the writer."""
    notices: list[str]
    """A sentence for each guess that the reading needed."""
    seen: str
    """The reading in milliseconds, which the form sends back as the confirmation."""


def shown_times(details: Mapping[str, str]) -> dict[str, str]:
    """Return the texts for the fields of start and end. ``read_times`` reads them back."""
    day = _day_in(details["start"].removesuffix("T00:00"))
    if day and details["end"] == f"{day + dt.timedelta(days=1)}T00:00":
        return {"start": str(day), "end": ""}
    return {name: _EXACT.sub(r"\1 \2", details[name]) for name in ("start", "end")}


def read_times(
    form: Mapping[str, str], words: Words, now_ms: float, old: Gathering | None = None
) -> tuple[dict[str, str], Question | None]:
    """Return start and end as ``actions.py`` takes them, and a question or None.

    With a question, the caller must show it and publish nothing. ``old`` is the gathering that
    the form changes, if any. Raises ApiError if a time cannot be read.
    """
    typed = {name: clean_line(form.get(name, ""), LINE_CHARACTERS_MAX) for name in ("start", "end")}
    start = typed["start"]
    end = typed["end"]
    # The page's form always has ``seen``, if only an empty one. Without it this is a program, which
    # expects no question.
    is_page = "seen" in form
    if is_page and not end and (day := _day_in(start)):
        zone = _zone_in(form)
        whole_day = {
            "start": spans.whole_day(day, zone).start_ms,
            "end": spans.end_of_day(day, zone),
        }
        return {
            name: times.encode_time(at_ms, zone.name) for name, at_ms in whole_day.items()
        }, None
    order = order_in(words.locale)
    if (
        is_page
        and old
        and (moved := _moved(old, start, end, _zone_in(form), now_ms=now_ms, order=order))
    ):
        return _confirmed(moved, form, words)
    # An empty start is left to ``actions.py``, which knows whether one is needed.
    if not start or all(_EXACT.fullmatch(text) for text in typed.values() if text):
        # The form shows "2030-05-04 10:00" for a time that ``actions.details_of`` writes with a
        # "T". ``pages.save`` finds the changed fields by comparing each with a digest of that text,
        # which the form carries. Without the "T", an untouched time would count as changed.
        return {name: _EXACT.sub(r"\1T\2", text) for name, text in typed.items()}, None
    zone = _zone_in(form)
    if not is_page and _suits_method(start, end, zone):
        return typed, None
    return _confirmed(_read_free_text(start, end, zone, now_ms=now_ms, order=order), form, words)


def _zone_in(form: Mapping[str, str]) -> Zone:
    zone_name = form.get("zone", "").strip()
    return parse_zone(zone_name) if zone_name else local_zone(is_needed=True)


def _day_in(text: str) -> dt.date | None:
    """Return the day of a text such as "2030-05-04"; None for any other text."""
    with suppress(ValueError):
        return dt.date.fromisoformat(text) if _DAY.fullmatch(text) else None
    return None


def _confirmed(
    reading: _Reading, form: Mapping[str, str], words: Words
) -> tuple[dict[str, str], Question | None]:
    """Return the result of ``read_times``, with a question unless the form confirms a reading."""
    start_ms, end_ms, notices = reading
    zone = _zone_in(form)
    details = {
        "start": times.encode_exact(start_ms),
        "end": times.encode_exact(end_ms) if end_ms else "",
        "zone": zone.name,
    }
    seen = f"{start_ms} {end_ms or ''}"
    if form.get("seen") == seen:
        return details, None
    start_time = spans.moment_in(start_ms, zone).time()
    if start_time < dt.time(12) and not whole_days(start_ms, end_ms, zone.rules):
        notices = [
            N_("It starts at {time}.", time=spans.clock_in_full(start_time, words)),
            *notices,
        ]
    return details, Question(times.format_span(words, start_ms, end_ms, zone.name), notices, seen)


def _moved(
    old: Gathering, start: str, end: str, zone: Zone, *, now_ms: float, order: Order
) -> _Reading | None:
    """Return the times of a gathering whose new start does not fit the end that the form showed.

    The end is then the one in the start's text, or else moves along. None if the end was changed
    too, or still fits.
    """
    if old.start_ms is None or old.end_ms is None or old.end_ms <= old.start_ms:
        return None
    if end.replace(" ", "T") != times.encode_time(old.end_ms, times.known_zone(old.zone)):
        return None
    # In another zone, the same text is another end.
    if zone.name != times.known_zone(old.zone):
        return None
    try:
        span, notices = reader.read_date(lines.tidied(start), zone, now_ms, order)
    except ApiError:  # such as a start in the past, which is allowed if it is exact
        return None
    if span.end_ms is None and span.start_ms < old.end_ms:
        return None
    if span.end_ms or span.is_day:
        return _read_free_text(start, "", zone, now_ms=now_ms, order=order)
    return span.start_ms, span.start_ms + old.end_ms - old.start_ms, notices


def _read_free_text(start: str, end: str, zone: Zone, *, now_ms: float, order: Order) -> _Reading:
    """Return the reading of a start and an end. Raises ApiError.

    ``start`` may include an end, and a day alone is the whole day. ``order`` says whether the
    writer's region puts the day or the month first.
    """
    span, notices = reader.read_date(lines.tidied(start), zone, now_ms, order)
    end_ms = span.end_ms
    if end and end_ms:
        message = N_("“{text}” looks like a start and an end.", text=start)
        raise ApiError("usage", message, N_("Leave the field for the end empty."))
    if end:
        end_ms, end_notices = reader.read_end(lines.tidied(end), span.start_ms, zone, now_ms, order)
        notices += end_notices
    elif span.is_day:
        end_ms = spans.end_of_day(spans.moment_in(span.start_ms, zone).date(), zone)
    if end_ms is not None and end_ms <= span.start_ms:
        raise ApiError("usage", N_("The end must be after the start."))
    return span.start_ms, end_ms, notices


def _suits_method(start: str, end: str, zone: Zone) -> bool:
    """Return whether the API methods can read a typed start and end as they are."""
    try:
        start_ms = times.parse_time(start, zone.name)
        if end:
            times.parse_time(end, zone.name, start_ms)
    except ApiError:
        return False
    return True
