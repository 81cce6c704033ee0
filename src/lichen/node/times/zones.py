"""Time zones: parsing them, finding the local one, and naming them in messages.

A zone can be given by its name in the IANA database (Europe/Lisbon), a city, an abbreviation, an
offset from UTC, or a POSIX *rule*, which spells out its offsets and the dates of summer time. Each
becomes a ``Zone``. A typed text that can mean zones with different clocks is refused.

People count offsets eastwards: GMT+2 is two hours ahead of UTC. The variable ``TZ`` and the names
``Etc/GMT+2`` of the IANA database count westwards, as POSIX does.
"""

import datetime as dt
import io
import os
import re
import struct
import time
from collections.abc import Mapping
from contextlib import suppress
from functools import cache
from pathlib import Path
from typing import NamedTuple
from zoneinfo import ZoneInfo, available_timezones

from lichen.node.errors import ApiError
from lichen.node.times.spelling import cities, plain, shown
from lichen.system.clocks import zone_file, zone_name
from lichen.words import N_, moment_at
from lichen.words.dates import chosen_zone

FILE_BYTES_MAX = 65_536
"""How much of a zone's file is read. The largest file of the database has 4 kB."""

_SEASONS = {
    "CET": "CEST",
    "EET": "EEST",
    "WET": "WEST",
    "Europe/London": "BST",
    "America/New_York": "EST EDT",
    "America/Chicago": "CST CDT",
    "America/Denver": "MST MDT",
    "America/Los_Angeles": "PST PDT",
    "America/Anchorage": "AKST AKDT",
    "America/Halifax": "AST ADT",
    "America/St_Johns": "NST NDT",
    "Australia/Sydney": "AEST AEDT",
    "Australia/Adelaide": "ACST ACDT",
    "Pacific/Auckland": "NZST NZDT",
}
"""Zones, each with the abbreviations that apply to it for only part of the year."""
_ALIASES = {
    "CET": "MEZ MESZ",
    "America/New_York": "ET",
    "America/Chicago": "CT",
    "America/Denver": "MT",
    "America/Los_Angeles": "PT",
    "America/Sao_Paulo": "BRT",
    "Africa/Lagos": "WAT",
    "Africa/Maputo": "CAT",
    "Africa/Nairobi": "EAT",
    "Africa/Johannesburg": "SAST",
    "Europe/Moscow": "MSK",
    "Asia/Kolkata": "IST",
    "Europe/Dublin": "IST",
    "Asia/Jerusalem": "IST",
    "Asia/Riyadh": "AST",
    "Asia/Shanghai": "CST",
    "Asia/Hong_Kong": "HKT",
    "Asia/Singapore": "SGT",
    "Asia/Seoul": "KST",
    "Asia/Tokyo": "JST",
    "Australia/Perth": "AWST",
}
"""Zones, each with the abbreviations that are accepted for it all year.

One that is listed for several zones, here or in ``_SEASONS``, is ambiguous.
"""
_MISLEADING = r"GMT[+-]|^[EM]ST$"
"""Database names of fixed offsets by which people mean something else.

``Etc/GMT+2`` lies west of UTC. The database's EST and MST apply all year, not just in winter.
"""
_OFFSET = r"\(?(?:utc|gmt|ut)? ?([+-]) ?(\d\d?)(?:[:h.]?([0-5]\d))?h?\)?"
_ABBREVIATION = r"(?:[A-Za-z]{3,}|<[\w+-]+>)"
_POSIX_OFFSET = r"[+-]?\d\d?(?::\d\d){0,2}"
_RULE = rf"{_ABBREVIATION}{_POSIX_OFFSET}({_ABBREVIATION}(?:{_POSIX_OFFSET})?)?(,.+)?"
"""A POSIX rule. The groups are its summer time, and the dates on which the clocks change."""
_DEFAULT_CHANGES = ",M3.2.0,M11.1.0"
"""The C library's default dates of summer time, for a rule that has none."""


class Zone(NamedTuple):
    """A time zone. ``name`` is an IANA name, an offset or a POSIX rule; ``parse_zone`` reads it."""

    name: str
    rules: dt.tzinfo
    season: str = ""
    """The typed abbreviation, such as EST, if it applies only for part of the year."""


UTC = Zone("UTC", dt.UTC)


def parse_zone(text: str) -> Zone:
    """Parse an IANA name, city, abbreviation, offset or POSIX rule with dates. Raises ApiError."""
    if not re.search(_MISLEADING, text.upper()) and (known := known_zone(text)):
        return known
    typed = plain(text)
    if offset_zone := _offset_zone(typed):
        return offset_zone
    # A typed rule is accepted only with its dates, which follow a comma.
    if "," in text and (rule_zone := _rule_zone(text.strip().upper())):
        return rule_zone
    candidates = _zones_abbreviated(typed.upper()) or _zones_named(_search_key(typed))
    # Several candidates do no harm if their clocks agree for the coming year.
    if len({_weekly_offsets(zone.rules, time.time()) for zone in candidates}) > 1:
        raise ApiError(
            "usage",
            N_("{name} can mean several time zones.", name=shown(text)),
            N_("Choose one of: {choices}", choices=", ".join(zone.name for zone in candidates)),
        )
    if not candidates:
        hint = N_("Use a name such as {zone}, or an offset such as UTC+2.", zone="Europe/Lisbon")
        raise no_such_zone(text, hint)
    return candidates[0]


def no_such_zone(text: str, hint: str = "") -> ApiError:
    """Return the error for an unknown zone."""
    return ApiError("usage", N_("There is no time zone {name}.", name=shown(text)), hint)


def local_zone(*, is_needed: bool = False) -> Zone:
    """Return this machine's zone, or the one that a hosted member has chosen.

    A hosted member is somebody whose peer runs on another person's machine. An invalid ``TZ`` gives
    UTC, or ApiError if ``is_needed``.
    """
    chosen = chosen_zone()
    return machine_zone(is_needed=is_needed) if chosen is None else Zone(chosen.name, chosen.rules)


def machine_zone(*, is_needed: bool = False) -> Zone:
    """Like ``local_zone``, but return this machine's zone even for a hosted member."""
    variable = os.environ.get("TZ")
    if variable is None:
        file = zone_file()
        return (file and _file_zone(file)) or known_zone(zone_name()) or UTC
    # As in the C library, a leading colon is allowed, and an empty value means UTC.
    name = variable.lstrip(":") or UTC.name
    zone = known_zone(name) or _rule_zone(name) or _file_zone(Path(name))
    if zone is None and is_needed:
        raise ApiError(
            "usage",
            N_("The time zone of this computer is unknown: TZ is “{name}”.", name=shown(name)),
            N_("Use a name such as {zone}, or an offset such as UTC+2.", zone="Europe/Lisbon"),
        )
    return zone or UTC


def known_zone(name: str) -> Zone | None:
    """Return the zone with an IANA name, ignoring case; None if there is none.

    A misleading name keeps its meaning in the database, but is renamed: ``Etc/GMT+2`` becomes
    UTC-2.
    """
    if name == UTC.name:
        return UTC
    iana_name = _iana_names().get(name.lower())
    if iana_name is None:
        return None
    rules = ZoneInfo(iana_name)
    if re.search(_MISLEADING, iana_name):
        return _fixed_zone(dt.datetime.now(rules).utcoffset())
    return Zone(iana_name, rules)


def zone_names() -> list[str]:
    """Return the IANA names to offer in a list of choices."""
    return [name for name in _iana_names().values() if not re.search(_MISLEADING, name)]


def database_name(zone: Zone, moment: dt.datetime) -> str:
    """Return an IANA name for a zone, since other programs accept nothing else.

    For an offset or a rule it is a zone whose clocks agree for a year from ``moment``; failing
    that, one that agrees at the moment, or UTC.
    """
    if zone.name.lower() in _iana_names():
        return zone.name
    # The order is that of preference: fixed offsets, well-known zones, and then all others.
    fixed = [name for name in _iana_names().values() if name.startswith("Etc/GMT")]
    names = [*fixed, *_SEASONS, *_ALIASES, *_iana_names().values()]
    offset = moment.astimezone(zone.rules).utcoffset()
    at_s = moment.timestamp()
    alike = [name for name in names if moment.astimezone(ZoneInfo(name)).utcoffset() == offset]
    wanted = _weekly_offsets(zone.rules, at_s)
    same = (name for name in alike if _weekly_offsets(ZoneInfo(name), at_s) == wanted)
    return next(same, alike[0] if alike else UTC.name)


@cache
def _iana_names() -> Mapping[str, str]:
    """Return the sorted IANA names, keyed by their lower case, which some apps publish.

    Every IANA name begins with a capital. A system may keep other files among them, such as
    ``localtime``. ``Factory`` is no place.
    """
    names = {UTC.name, *available_timezones()} - {"Factory"}
    return {name.lower(): name for name in sorted(names) if name[0].isupper()}


def _zones_abbreviated(typed: str) -> list[Zone]:
    """Return the zones that an abbreviation in capitals can mean."""
    seasons = [Zone(name, ZoneInfo(name), typed) for name in _zones_listing(_SEASONS, typed)]
    return seasons + [Zone(name, ZoneInfo(name)) for name in _zones_listing(_ALIASES, typed)]


def _zones_listing(table: Mapping[str, str], abbreviation: str) -> list[str]:
    return [name for name, listed in table.items() if abbreviation in listed.split()]


def _zones_named(key: str) -> list[Zone]:
    """Return the zones whose name has this ``_search_key``, or else those of such a city.

    Cities are looked for in the IANA names first, and then in their translations.
    """
    if key in {"z", "ut"}:
        return [UTC]
    names = _iana_names().values()
    matching = (
        [name for name in names if _search_key(name) == key]
        or [name for name in names if _search_key(name.rpartition("/")[2]) == key]
        or [name for city, name in cities() if _search_key(city) == key]
    )
    return [zone for zone in map(known_zone, dict.fromkeys(matching)) if zone is not None]


def _search_key(name: str) -> str:
    """Return a name without separators; the sign of a number stays."""
    return re.sub(r"[ _.']|-(?!\d)", "", plain(name))


def _offset_zone(typed: str) -> Zone | None:
    """Parse an offset such as ``utc+2``, ``+05:30`` or ``+5.5``, or return None.

    Offsets in use range from -12 to +14 hours.
    """
    match = re.fullmatch(_OFFSET, re.sub(r"[.,]5$", ":30", typed).replace(".75", ":45"))
    if match is None:
        return None
    sign = -1 if match[1] == "-" else 1
    offset = sign * dt.timedelta(hours=int(match[2]), minutes=int(match[3] or 0))
    return _fixed_zone(offset) if -12 <= offset / dt.timedelta(hours=1) <= 14 else None


def _fixed_zone(offset: dt.timedelta | None) -> Zone:
    """Return the zone with a constant offset, under a short name such as UTC+2 or UTC+5:30."""
    if not offset:
        return UTC
    rules = dt.timezone(offset)
    return Zone(re.sub(r"(?<=[+-])0|:00$", "", rules.tzname(None)), rules)


def _rule_zone(rule: str) -> Zone | None:
    """Parse a POSIX rule such as ``CET-1CEST,M3.5.0,M10.5.0/3``, or return None."""
    match = re.fullmatch(_RULE, rule, re.ASCII)
    if match is None:
        return None
    summer_time, change_dates = match.groups()
    if summer_time and not change_dates:
        rule += _DEFAULT_CHANGES
    # zoneinfo reads a rule only as the last line of a file, so prepend a minimal header. A file of
    # version 2 has its header and data twice.
    block = struct.pack(">5s15x6l6x4s", b"TZif2", 0, 0, 0, 0, 1, 4, b"UTC")
    try:
        rules = ZoneInfo.from_file(io.BytesIO(block * 2 + f"\n{rule}\n".encode()))
        offset = dt.datetime.now(rules).utcoffset()
    except ValueError:
        return None
    return Zone(rule, rules) if summer_time else _fixed_zone(offset)


def _file_zone(path: Path) -> Zone | None:
    """Return the zone of a file: by the name that it links to, or by the rule in its last line.

    Return None if the file cannot be read, or has neither.
    """
    with suppress(OSError):
        target = path.readlink() if path.is_symlink() else path
        if named := known_zone(re.sub(r".*zoneinfo/(?:posix/|right/)?", "", str(target))):
            return named
        with path.open("rb") as file:
            rule = file.read(FILE_BYTES_MAX).rstrip(b"\n").rpartition(b"\n")[2]
        return _rule_zone(rule.decode("ascii", "replace"))
    return None


def _weekly_offsets(rules: dt.tzinfo, from_s: float) -> tuple[dt.timedelta | None, ...]:
    """Return the offset of a zone in each week of the year after a Unix time."""
    moments = (moment_at(from_s + week * 604_800, rules) for week in range(53))
    return tuple(moment.utcoffset() for moment in moments)
