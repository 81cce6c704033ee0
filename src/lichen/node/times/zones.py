"""Time zones: parsing them, finding the local one, and naming them in messages.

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
"""The largest file of the database has 4 kB."""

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
"""Abbreviations that apply for part of the year."""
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
_MISLEADING = r"GMT[+-]|^[EM]ST$"
"""Database names of fixed offsets by which people mean something else."""
_OFFSET = r"\(?(?:utc|gmt|ut)? ?([+-]) ?(\d\d?)(?:[:h.]?([0-5]\d))?h?\)?"
_ABBREVIATION = r"(?:[A-Za-z]{3,}|<[\w+-]+>)"
_POSIX_OFFSET = r"[+-]?\d\d?(?::\d\d){0,2}"
_RULE = rf"{_ABBREVIATION}{_POSIX_OFFSET}({_ABBREVIATION}(?:{_POSIX_OFFSET})?)?(,.+)?"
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
    if found := _offset_zone(typed) or (_rule_zone(text.strip().upper()) if "," in text else None):
        return found
    meant = _abbreviated(typed.upper()) or _named(_key(typed))
    if len({_offsets(zone.rules, time.time()) for zone in meant}) > 1:
        raise ApiError(
            "usage",
            N_("{name} can mean several time zones.", name=shown(text)),
            N_("Choose one of: {choices}", choices=", ".join(zone.name for zone in meant)),
        )
    if not meant:
        hint = N_("Use a name such as {zone}, or an offset such as UTC+2.", zone="Europe/Lisbon")
        raise no_such_zone(text, hint)
    return meant[0]


def no_such_zone(text: str, hint: str = "") -> ApiError:
    """Return the error for an unknown zone."""
    return ApiError("usage", N_("There is no time zone {name}.", name=shown(text)), hint)


def local_zone(*, is_needed: bool = False) -> Zone:
    """Return this machine's zone, or the one that a hosted member has chosen.

    An invalid ``TZ`` gives UTC, or ApiError if ``is_needed``.
    """
    chosen = chosen_zone()
    return machine_zone(is_needed=is_needed) if chosen is None else Zone(chosen.name, chosen.rules)


def machine_zone(*, is_needed: bool = False) -> Zone:
    """Return this machine's zone, whoever asks."""
    variable = os.environ.get("TZ")
    if variable is None:
        file = zone_file()
        return (file and _file_zone(file)) or known_zone(zone_name()) or UTC
    name = variable.lstrip(":") or UTC.name
    found = known_zone(name) or _rule_zone(name) or _file_zone(Path(name))
    if found is None and is_needed:
        raise ApiError(
            "usage",
            N_("The time zone of this computer is unknown: TZ is “{name}”.", name=shown(name)),
            N_("Use a name such as {zone}, or an offset such as UTC+2.", zone="Europe/Lisbon"),
        )
    return found or UTC


def known_zone(name: str) -> Zone | None:
    """Return the zone with an IANA name, ignoring case; None if there is none."""
    if name == UTC.name:
        return UTC
    found = _names().get(name.lower())
    if found is None:
        return None
    rules = ZoneInfo(found)
    if re.search(_MISLEADING, found):
        return _fixed(dt.datetime.now(rules).utcoffset())
    return Zone(found, rules)


def zone_names() -> list[str]:
    """Return the IANA names to offer in a list of choices."""
    return [name for name in _names().values() if not re.search(_MISLEADING, name)]


def database_name(zone: Zone, moment: dt.datetime) -> str:
    """Return an IANA name for a zone, since other programs accept nothing else.

    For an offset or a rule it is a zone whose clocks agree for a year from ``moment``; failing
    that, one that agrees at the moment, or UTC.
    """
    if zone.name.lower() in _names():
        return zone.name
    fixed = [name for name in _names().values() if name.startswith("Etc/GMT")]
    names = [*fixed, *_SEASONS, *_ALIASES, *_names().values()]
    offset = moment.astimezone(zone.rules).utcoffset()
    at_s = moment.timestamp()
    alike = [name for name in names if moment.astimezone(ZoneInfo(name)).utcoffset() == offset]
    wanted = _offsets(zone.rules, at_s)
    same = (name for name in alike if _offsets(ZoneInfo(name), at_s) == wanted)
    return next(same, alike[0] if alike else UTC.name)


@cache
def _names() -> Mapping[str, str]:
    """Return the sorted IANA names, keyed by their lower case, which some apps publish."""
    names = {UTC.name, *available_timezones()} - {"localtime", "Factory"}
    return {name.lower(): name for name in sorted(names)}


def _abbreviated(typed: str) -> list[Zone]:
    seasons = [Zone(name, ZoneInfo(name), typed) for name in _having(_SEASONS, typed)]
    return seasons + [Zone(name, ZoneInfo(name)) for name in _having(_ALIASES, typed)]


def _having(table: Mapping[str, str], abbreviation: str) -> list[str]:
    return [name for name, listed in table.items() if abbreviation in listed.split()]


def _named(key: str) -> list[Zone]:
    """Return the zones of this name, or else those of this city."""
    if key in {"z", "ut"}:
        return [UTC]
    names = _names().values()
    found = (
        [name for name in names if _key(name) == key]
        or [name for name in names if _key(name.rpartition("/")[2]) == key]
        or [name for city, name in cities() if _key(city) == key]
    )
    return [zone for zone in map(known_zone, dict.fromkeys(found)) if zone is not None]


def _key(name: str) -> str:
    """Return a name without separators; the sign of a number stays."""
    return re.sub(r"[ _.']|-(?!\d)", "", plain(name))


def _offset_zone(typed: str) -> Zone | None:
    found = re.fullmatch(_OFFSET, re.sub(r"[.,]5$", ":30", typed).replace(".75", ":45"))
    if found is None:
        return None
    offset = int(f"{found[1]}1") * dt.timedelta(hours=int(found[2]), minutes=int(found[3] or 0))
    return _fixed(offset) if -12 <= offset / dt.timedelta(hours=1) <= 14 else None


def _fixed(offset: dt.timedelta | None) -> Zone:
    if not offset:
        return UTC
    rules = dt.timezone(offset)
    return Zone(re.sub(r"(?<=[+-])0|:00$", "", rules.tzname(None)), rules)


def _rule_zone(rule: str) -> Zone | None:
    """Parse a POSIX rule such as ``CET-1CEST,M3.5.0,M10.5.0/3``."""
    found = re.fullmatch(_RULE, rule, re.ASCII)
    if found is None:
        return None
    rule += _DEFAULT_CHANGES if found[1] and not found[2] else ""
    # zoneinfo reads a rule only as the last line of a file, so prepend a minimal header.
    block = struct.pack(">5s15x6l6x4s", b"TZif2", 0, 0, 0, 0, 1, 4, b"UTC")
    try:
        rules = ZoneInfo.from_file(io.BytesIO(block * 2 + f"\n{rule}\n".encode()))
        offset = dt.datetime.now(rules).utcoffset()
    except ValueError:
        return None
    return Zone(rule, rules) if found[1] else _fixed(offset)


def _file_zone(path: Path) -> Zone | None:
    """Return the zone of a file: by the name that it links to, or by the rule in its last line."""
    with suppress(OSError):
        target = path.readlink() if path.is_symlink() else path
        if named := known_zone(re.sub(r".*zoneinfo/(?:posix/|right/)?", "", str(target))):
            return named
        with path.open("rb") as file:
            rule = file.read(FILE_BYTES_MAX).rstrip(b"\n").rpartition(b"\n")[2]
        return _rule_zone(rule.decode("ascii", "replace"))
    return None


def _offsets(rules: dt.tzinfo, from_s: float) -> tuple[dt.timedelta | None, ...]:
    """Return the offset of a zone in each week of a year."""
    moments = (moment_at(from_s + week * 604_800, rules) for week in range(53))
    return tuple(moment.utcoffset() for moment in moments)
