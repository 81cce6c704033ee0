"""Parsing and formatting of the times of gatherings, for forms, methods, pages and commands.

A time is in milliseconds since 1970. A zone is a name that ``lichen.sdk.parse_zone`` accepts. The
zone in a message is untrusted and may be invalid. ``format_span``, ``format_beside_day`` and
``day_of`` cope with that; pass it through ``known_zone`` for the others, which raise ApiError.

``encode_*`` writes for a form field or a message, and ``format_*`` for people, in the language of
the translator ``words``.
"""

import datetime as dt

from lichen import sdk
from lichen.appkit.icalendar import whole_days
from lichen.node.times.zones import database_name
from lichen.node.times.zones import known_zone as find_zone
from lichen.words import Words, moment_at

NEAR_DAYS = 14
"""Up to this many days ahead, a weekday and a number name a day without its month."""


def known_zone(name: str) -> str:
    """Return the zone that a message names, or the local zone if it is unknown."""
    return (find_zone(name) or sdk.local_zone()).name


def local_zone() -> str:
    """Return the name of the local zone."""
    return sdk.local_zone().name


def parse_zone(text: str) -> str:
    """Return the name of a zone that the user typed. Raises ApiError."""
    return sdk.parse_zone(text).name


def encode_zone(zone: str, epoch_ms: int) -> str:
    """Return the IANA name of a zone for a message, since other programs accept no other.

    For an offset such as UTC+2, that is a zone whose clocks agree with it at ``epoch_ms``.
    """
    return database_name(sdk.parse_zone(zone), _in_zone(epoch_ms, zone))


def parse_time(text: str, zone: str, start_ms: int | None = None) -> int:
    """Parse a typed date and time in a zone. Raises ApiError.

    With ``start_ms`` the text is an end, and may be a time alone: its next occurrence after the
    start.
    """
    now = dt.datetime.now(dt.UTC)
    start = None if start_ms is None else _in_zone(start_ms, zone)
    try:
        return int(sdk.parse_time(text, sdk.parse_zone(zone), now, start).timestamp()) * 1000
    except sdk.ApiError:
        # Scripts rely on how ``sdk.parse_time`` reads a text, so it comes first. Only what it
        # refuses is read as free text, like the dates of a poll.
        from lichen.appkit.freehand.reader import find_time  # noqa: PLC0415 (rarely needed)

        if epoch_ms := find_time(text, start_ms, sdk.parse_zone(zone), now.timestamp() * 1000):
            return epoch_ms
        raise


def encode_time(epoch_ms: int | None, zone: str) -> str:
    """Format a time for a form field; "" for None."""
    return "" if epoch_ms is None else f"{_in_zone(epoch_ms, zone):%Y-%m-%dT%H:%M}"


def encode_exact(epoch_ms: int) -> str:
    """Format a time in UTC, so that ``parse_time`` reads back the same second in any zone.

    A local time would not do, since it can occur twice when clocks go back.
    """
    return f"{_in_zone(epoch_ms, 'UTC'):%Y-%m-%d %H:%M:%S} UTC"


def whole_day(start_ms: int, end_ms: int | None, zone: str) -> dt.date | None:
    """Return the day of a zone that a start and an end span exactly, or None."""
    if end_ms is None:
        return None
    # The date must change just at the start and just at the end, and not between. A day on which
    # the clocks change does not have 24 hours.
    edges = (start_ms - 1, start_ms, end_ms - 1, end_ms)
    before, first, last, after = (_in_zone(edge_ms, zone).date() for edge_ms in edges)
    return first if before < first == last < after else None


def end_of_whole_day(start_ms: int, zone: str) -> int | None:
    """Return the end of the day that begins at a time; None if no day begins then."""
    start = _in_zone(start_ms, zone)
    end = dt.datetime.combine(start.date() + dt.timedelta(days=1), dt.time(), start.tzinfo)
    end_ms = int(end.timestamp()) * 1000
    return end_ms if whole_day(start_ms, end_ms, zone) else None


def format_span(
    words: Words, start_ms: int | None, end_ms: int | None, zone: str, today: dt.date | None = None
) -> str:
    """Format start and end in their zone; whole days get no times.

    With ``today``, dates are shortened. The zone is named if its offset differs from the local one.
    """
    if start_ms is None:
        return words.gettext("No date yet")
    zone = known_zone(zone)
    if days := whole_days(start_ms, end_ms, sdk.parse_zone(zone).rules):
        span = " \N{EN DASH} ".join(words.date(day, today) for day in sorted({*days}))
    else:
        span = words.span(
            _in_zone(start_ms, zone), _in_zone(end_ms, zone) if end_ms else None, today
        )
    return _with_zone(span, start_ms, zone)


def day_of(epoch_ms: int, zone: str) -> dt.date:
    """Return the day of a time in the zone that a message names."""
    return _in_zone(epoch_ms, known_zone(zone)).date()


def format_beside_day(
    words: Words, start_ms: int, end_ms: int | None, zone: str, today: dt.date
) -> str:
    """Format the time for a card whose tile already shows the weekday and the day's number.

    That is the start's time of day, or "All day". If the tile does not say enough, because the day
    is past or far ahead or the gathering runs into another day, it is the whole span.
    """
    zone = known_zone(zone)
    start = _in_zone(start_ms, zone)
    is_near = 0 <= (start.date() - today).days <= NEAR_DAYS
    # An end at midnight still belongs to the day before, hence the millisecond less.
    if not is_near or (end_ms and _in_zone(end_ms - 1, zone).date() != start.date()):
        return format_span(words, start_ms, end_ms, zone, today=today)
    if whole_days(start_ms, end_ms, sdk.parse_zone(zone).rules):
        return words.gettext("All day")
    return _with_zone(words.clock(start.time()), start_ms, zone)


def _with_zone(span: str, start_ms: int, zone: str) -> str:
    """Append the zone's name to a text, unless it has the local offset at the start."""
    is_local = _in_zone(start_ms, zone).utcoffset() == _in_zone(start_ms, local_zone()).utcoffset()
    return span if is_local else f"{span} ({zone})"


def _in_zone(epoch_ms: int, zone: str) -> dt.datetime:
    return moment_at(epoch_ms // 1000, sdk.parse_zone(zone).rules)
