"""The start and the end that are typed into the form, read like the dates of a poll.

Unless its calendar wrote them, the form shows how they were read before anything is signed. It then
carries that reading, because "tomorrow" means another day after midnight.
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
    notices: list[str]
    seen: str
    """The form sends this back as the confirmation."""


def read_times(
    form: Mapping[str, str], words: Words, now_ms: float
) -> tuple[dict[str, str], Question | None]:
    """Return the details for start and end, and what must be confirmed first. Raises ApiError."""
    typed = {name: clean_line(form.get(name, ""), LINE_CHARACTERS_MAX) for name in ("start", "end")}
    start = typed["start"]
    end = typed["end"]
    if not start or all(map(_EXACT.fullmatch, filter(None, typed.values()))):
        return {name: _EXACT.sub(r"\1T\2", text) for name, text in typed.items()}, None
    name = form.get("zone", "").strip()
    zone = parse_zone(name) if name else local_zone(is_needed=True)
    if "seen" not in form and _suits_method(start, end, zone):  # a program expects no question
        return typed, None
    start_ms, end_ms, notices = _read(start, end, zone, now_ms, order_in(words.locale))
    details = {
        "start": times.encode_exact(start_ms),
        "end": times.encode_exact(end_ms) if end_ms else "",
        "zone": zone.name,
    }
    seen = f"{start_ms} {end_ms or ''}"
    if form.get("seen") == seen:
        return details, None
    return details, Question(times.format_span(words, start_ms, end_ms, zone.name), notices, seen)


def _read(
    start: str, end: str, zone: Zone, now_ms: float, order: Order
) -> tuple[int, int | None, list[str]]:
    """Return the start, the end and the notices. A day alone is the whole day."""
    span, notices = reader.read_date(lines.tidied(start), zone, now_ms, order)
    end_ms = span.end_ms
    if end and end_ms:
        words = N_("“{text}” looks like a start and an end.", text=start)
        raise ApiError("usage", words, N_("Leave the field for the end empty."))
    if end:
        end_ms, more = reader.read_end(lines.tidied(end), span.start_ms, zone, now_ms, order)
        notices += more
    elif span.is_day:
        end_ms = spans.end_of_day(spans.moment_in(span.start_ms, zone).date(), zone)
    if end_ms is not None and end_ms <= span.start_ms:
        raise ApiError("usage", N_("The end must be after the start."))
    return span.start_ms, end_ms, notices


def _suits_method(start: str, end: str, zone: Zone) -> bool:
    """Return whether the methods take a start and an end."""
    try:
        start_ms = times.parse_time(start, zone.name)
        if end:
            times.parse_time(end, zone.name, start_ms)
    except ApiError:
        return False
    return True
