"""Times with a time zone: read from what people type, and written for them.

A time is milliseconds since 1970; a zone is a name of the IANA database, such as Europe/Lisbon.
"""

import datetime as dt
import os
import re
from collections.abc import Mapping
from contextlib import suppress
from functools import cache
from pathlib import Path
from zoneinfo import ZoneInfo, available_timezones

from lichen.apps.gatherings.content import EPOCH_MS_MAX
from lichen.node.errors import ApiError
from lichen.text.lines import clean_line
from lichen.words import N_, Words

UTC = "UTC"
_match_time = re.compile(
    r"(?:(\d{4}-\d\d-\d\d)[T ])?(\d\d?)(:\d\d(?::\d\d(?:\.\d+)?)?) ?(Z|[+-]\d\d(?::?\d\d)?)?"
).fullmatch


@cache
def zones() -> Mapping[str, str]:
    """Return the zones in order, by their names in lower case, which some apps publish."""
    names = {UTC, *available_timezones()} - {"localtime", "Factory"}
    return {name.lower(): name for name in sorted(names)}


def known_zone(name: str) -> str:
    """Return the zone of this name; that of this machine if there is none."""
    return zones().get(name.lower()) or local_zone()


def local_zone() -> str:
    """Return the zone of this machine; UTC if it has no name."""
    names = [os.environ.get("TZ", "").lstrip(":")]
    with suppress(OSError):
        names.append(str(Path("/etc/localtime").readlink()))
    with suppress(OSError):
        names.append(Path("/etc/timezone").read_text("ascii", "replace").strip())
    found = (zones().get(name.rpartition("zoneinfo/")[2].lower()) for name in names)
    return next(filter(None, found), UTC)


def parse_zone(text: str) -> str:
    """Read the name of a zone, or the city in it. Raises ApiError."""
    wanted = "_".join(text.lower().split())
    cities = (name for lower, name in zones().items() if lower.endswith(f"/{wanted}"))
    zone = zones().get(wanted) or next(cities, None)
    if zone is None:
        raise ApiError(
            "usage",
            N_("There is no time zone {name}.", name=clean_line(text, 60)),
            N_("Use a name such as Europe/Lisbon, America/New_York or UTC."),
        )
    return zone


def parse_time(text: str, zone: str, start_ms: int | None = None) -> int:
    """Read a date with a time of day. Raises ApiError.

    A time of day alone is the next one after ``start_ms``. Of a time that occurs twice, because the
    clocks are set back, the first is meant unless it has an offset.
    """
    shown = clean_line(text, 60)
    start = None if start_ms is None else _in_zone(start_ms, zone)
    moment = _parse_moment(shown.upper(), _rules(zone), start)
    if moment is None or not 0 < moment.timestamp() * 1000 < EPOCH_MS_MAX:
        raise ApiError(
            "usage",
            N_("“{text}” is not a date with a time of day.", text=shown),
            N_("Write year, month, day and time like this: 2031-05-17 18:30"),
        )
    if moment.astimezone(dt.UTC).astimezone(moment.tzinfo) != moment:
        raise ApiError(
            "usage",
            N_("{text} does not exist in {zone}: the clocks skip it.", text=shown, zone=zone),
            N_("Choose an earlier or later time."),
        )
    return int(moment.timestamp()) * 1000


def encode_time(epoch_ms: int | None, zone: str) -> str:
    """Return a time as the field of a form holds it; nothing for no time."""
    return "" if epoch_ms is None else f"{_in_zone(epoch_ms, zone):%Y-%m-%dT%H:%M}"


def is_local(epoch_ms: int, zone: str) -> bool:
    """Tell whether the clock of this machine shows the same as one in a zone at a time."""
    return _in_zone(epoch_ms, zone).utcoffset() == _in_zone(epoch_ms, local_zone()).utcoffset()


def tell_span(words: Words, start_ms: int | None, end_ms: int | None, zone: str) -> str:
    """Return start and end in words; with the zone if its clocks differ from this machine's."""
    from babel.dates import format_date, format_time  # noqa: PLC0415 (slow to import)

    if start_ms is None:
        return words.gettext("No date yet")
    zone, locale = known_zone(zone), words.tag.partition("-")[0]
    parts, day = [], None
    for epoch_ms in filter(None, (start_ms, end_ms)):
        moment = _in_zone(epoch_ms, zone)
        date = "" if moment.date() == day else f"{format_date(moment.date(), 'full', locale)}, "
        parts.append(date + format_time(moment.time(), "short", locale=locale))
        day = moment.date()
    span = " \N{EN DASH} ".join(parts)
    return span if is_local(start_ms, zone) else f"{span} ({zone})"


def _parse_moment(text: str, rules: dt.tzinfo, start: dt.datetime | None) -> dt.datetime | None:
    found = _match_time(text)
    if found is None:
        return None
    date, hour, rest, offset = found.groups("")
    day = date or (start.date().isoformat() if start else "")
    try:
        moment = dt.datetime.fromisoformat(f"{day}T{hour:0>2}{rest}{offset}")
    except ValueError:
        return None
    moment = moment if offset else moment.replace(tzinfo=rules)
    return moment + dt.timedelta(days=1) if start and not date and moment < start else moment


def _in_zone(epoch_ms: int, zone: str) -> dt.datetime:
    return dt.datetime.fromtimestamp(epoch_ms // 1000, _rules(zone))


def _rules(zone: str) -> dt.tzinfo:
    return dt.UTC if zone == UTC else ZoneInfo(zone)  # UTC works without a database of zones
