"""The start and the end that are typed into a gathering's form, read like the dates of a poll.

``pages.save`` passes the submitted form through ``read_times`` before it publishes. Free text such
as "Saturday 10-12" can be misread, so the form comes back with a ``Question`` that shows the
reading. The form then carries that reading in its field ``seen``, and is published only if a second
reading agrees, because "tomorrow" means another day after midnight.

Nothing is asked about exact times, as the form's calendar writes them, or when a program posts
times that the API methods take.
"""

import re
from collections.abc import Mapping

import msgspec

from lichen.appkit import spans
from lichen.appkit.freehand import lines, reader
from lichen.appkit.freehand.days import Order, order_in
from lichen.apps.gatherings import times
from lichen.apps.gatherings.content import LINE_CHARACTERS_MAX
from lichen.sdk import ApiError, Zone, clean_line, local_zone, parse_zone
from lichen.words import N_, Words

_EXACT = re.compile(r"(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d)")
"""What the form and its calendar write."""


class Question(msgspec.Struct, frozen=True):
    """How a start and an end were read, for their writer to confirm."""

    when: str
    """The start and the end, formatted for the writer."""
    notices: list[str]
    """A sentence for each guess that the reading needed."""
    seen: str
    """The reading in milliseconds, which the form sends back as the confirmation."""


def read_times(
    form: Mapping[str, str], words: Words, now_ms: float
) -> tuple[dict[str, str], Question | None]:
    """Return start and end as ``actions.py`` takes them, and a question or None.

    With a question, the caller must show it and publish nothing. Raises ApiError if a time cannot
    be read.
    """
    typed = {name: clean_line(form.get(name, ""), LINE_CHARACTERS_MAX) for name in ("start", "end")}
    start = typed["start"]
    end = typed["end"]
    # An empty start is left to ``actions.py``, which knows whether one is needed.
    if not start or all(_EXACT.fullmatch(text) for text in typed.values() if text):
        # The form shows "2030-05-04 10:00" for a time that ``actions.details_of`` writes with a
        # "T". ``pages.save`` finds the changed fields by comparing each with a digest of that text,
        # which the form carries. Without the "T", an untouched time would count as changed.
        return {name: _EXACT.sub(r"\1T\2", text) for name, text in typed.items()}, None
    zone_name = form.get("zone", "").strip()
    zone = parse_zone(zone_name) if zone_name else local_zone(is_needed=True)
    # The page's form always has ``seen``, if only an empty one. So this is a program, which
    # expects no question.
    if "seen" not in form and _suits_method(start, end, zone):
        return typed, None
    start_ms, end_ms, notices = _read_free_text(
        start, end, zone, now_ms=now_ms, order=order_in(words.locale)
    )
    details = {
        "start": times.encode_exact(start_ms),
        "end": times.encode_exact(end_ms) if end_ms else "",
        "zone": zone.name,
    }
    seen = f"{start_ms} {end_ms or ''}"
    if form.get("seen") == seen:
        return details, None
    return details, Question(times.format_span(words, start_ms, end_ms, zone.name), notices, seen)


def _read_free_text(
    start: str, end: str, zone: Zone, *, now_ms: float, order: Order
) -> tuple[int, int | None, list[str]]:
    """Return the start, the end or None, and the notices. Raises ApiError.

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
