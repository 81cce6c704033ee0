"""Reading message content as Python 3.11 does, on every version of Python.

Peers with the same messages must agree on which are valid, and on each count, verdict and balance.
But the standard library changes. Python 3.14 reads the hour 24, and each version knows more of
Unicode, so that it prints or folds characters that an older one drops. So code that *decides*
something from a message uses this module, which is *pinned* to Python 3.11 and its Unicode 14.0:
it accepts what they accept, oddities included, and nothing more.

Code that only displays a text uses ``lines.py``, and keeps newer emoji. Code that reads the owner's
typing needs this module only if the result is signed into a member that decides.

Changing a result here changes the format of messages. ``tests/text/test_pinned.py`` lists the
modules that decide, and refuses unpinned calls in them.
"""

import datetime as dt
import re
from binascii import a2b_base64
from functools import cache
from typing import Final

from lichen.feed.canonical import nesting_of
from lichen.text.lines import clean_line
from lichen.text.unicode_14 import ASSIGNED

NESTING_MAX: Final = 900
"""Levels of JSON in a blob. Python 3.11 reads 1,000 less its call stack, and newer ones more."""
_NEVER_ASSIGNED: Final = "\uffff"

# Times are matched in UTF-8, because Python 3.11 counts bytes where it ignores a stray character.
_match_day = re.compile(
    rb"(?P<year>\d{4})(?P<dash>-?)"
    rb"(?:(?P<month>\d\d)(?P=dash)(?P<day>\d\d)|W(?P<week>\d\d)(?:(?P=dash)(?P<weekday>\d)|\Z))"
).match
_match_date_part = re.compile(
    rb"""
    \d{4}-W\d\d (?:-\d(?!\d))?  # in 2031-W20-1030, the hyphen precedes the time
    | \d{4}W\d\d (?:\d(?=(?:\d\d\d(?:\d\d)*)?(?!\d)))?  # the time keeps an even number of digits
    | \d{4}-\d\d-\d\d
    | \d{8}
    """,
    re.VERBOSE,
).match
_SURROGATE_AFTER_DATE = re.compile(r"\A(.{7}|.{8}|.{10})[\ud800-\udfff]", re.DOTALL)
_match_clock = re.compile(rb"(\d\d)(?:(:?)(\d\d)(?:\2(\d\d))?)?").match
_match_fraction = re.compile(rb"(\d{6})\d*|(\d+)\Z").match
_split_at_offset = re.compile(rb"([Z+-])").split
_is_usual_time = re.compile(
    r"\d{4}-\d\d-\d\dT(?:[01]\d|2[0-3]):[0-5]\d:[0-5]\d\.\d{3}Z", re.ASCII
).fullmatch

_NOT_BASE64 = re.compile(r"[^A-Za-z0-9+/=]")
# No possessive repeat: early releases of Python 3.11 match it wrongly here.
_match_base64 = re.compile(
    r"""
    (?: =*[^=] =*[^=] =?[^=] [^=] )*  # groups of four, with padding that is too short
    (?: =*\Z | =*[^=] =*[^=] (?:== | =?[^=]=) )  # the end, or the first padded group
    """,
    re.VERBOSE,
).match


def mask_new_characters(text: str) -> str:
    """Replace each character that Unicode 14.0 lacks with one that no version will assign.

    Methods such as ``isprintable`` and ``casefold`` then treat it alike in all versions of Python.
    """
    return text if text.isascii() else _new_character().sub(_NEVER_ASSIGNED, text)


def pinned_line(text: str, characters_max: int) -> str:
    """Return a text as one short line, like ``clean_line``, without characters after Unicode 14."""
    return clean_line(mask_new_characters(text), characters_max)


def parse_date(text: str) -> dt.date | None:
    """Parse a date in ISO 8601, as ``date.fromisoformat`` of Python 3.11; None if it is invalid."""
    try:
        data = text.encode()
        # Only the length is checked, so 20310517 may be followed by any two bytes.
        return _read_day(data) if len(data) in (7, 8, 10) else None
    except ValueError:
        return None


def parse_datetime(text: str) -> dt.datetime | None:
    """Parse a time in ISO 8601, as ``datetime.fromisoformat`` of Python 3.11; None if invalid."""
    try:
        # All versions agree on the form that Lichen and JavaScript write, and read it faster.
        return dt.datetime.fromisoformat(text) if _is_usual_time(text) else _read_datetime(text)
    except ValueError:
        return None


def decode_base64(text: str) -> bytes:
    """Decode base64 leniently, as ``b64decode`` of Python 3.11. Raises ``ValueError``.

    Whatever follows the padding is ignored, such as ``.boxs``. Newer versions read on.
    """
    match = _match_base64(_NOT_BASE64.sub("", text)) if text.isascii() else None
    if match is None:
        raise ValueError("the text is not base64")
    letters = match[0].replace("=", "")
    return a2b_base64(letters + "=" * (-len(letters) % 4))


def nests_too_deeply(data: bytes) -> bool:
    """Return whether JSON must be refused unread, because only some versions could read it."""
    return nesting_of(data.decode("latin-1")) > NESTING_MAX


@cache
def _new_character() -> re.Pattern[str]:
    ranges = re.sub("[0-9A-F]+", lambda number: rf"\U{number[0]:0>8}", ASSIGNED)
    return re.compile(f"[^{''.join(ranges.split())}]")


def _read_day(data: bytes) -> dt.date:
    match = _match_day(data)
    if match is None:
        raise ValueError("no date")
    year = int(match["year"])
    if match["week"]:
        return dt.date.fromisocalendar(year, int(match["week"]), int(match["weekday"] or 1))
    return dt.date(year, int(match["month"]), int(match["day"]))


def _read_datetime(text: str) -> dt.datetime:
    # A lone surrogate is accepted only where a date can end; elsewhere it fails to encode.
    text = _SURROGATE_AFTER_DATE.sub(r"\1T", text)
    date_part = _match_date_part(text.encode())
    if date_part is None:
        raise ValueError("no date")
    day = _read_day(date_part[0])
    if date_part.end() == len(text):
        return dt.datetime.combine(day, dt.time())
    # Any one character may stand between the date and the time.
    clock, *offset = _split_at_offset(text[date_part.end() + 1 :].encode(), maxsplit=1)
    hour, minute, second, microsecond = _read_clock(clock, has_offset=bool(offset))
    zone = _read_offset(*offset) if offset else None
    return dt.datetime.combine(day, dt.time(hour, minute, second, microsecond), zone)


def _read_offset(sign: bytes, clock: bytes) -> dt.timezone:
    if sign == b"Z":
        if not _is_end(clock):
            raise ValueError("text after the offset")
        return dt.UTC
    hours, minutes, seconds, microseconds = _read_clock(clock, has_offset=False)
    offset = dt.timedelta(hours=hours, minutes=minutes, seconds=seconds)
    # An offset of less than a second counts as none.
    if offset:
        offset += dt.timedelta(microseconds=microseconds)
    return dt.timezone(-offset if sign == b"-" else offset)


def _read_clock(data: bytes, *, has_offset: bool) -> tuple[int, int, int, int]:
    """Return hours, minutes, seconds and microseconds, without checking their ranges.

    If an offset follows the clock, one stray byte is ignored, and anything after six decimals.
    """
    clock = _match_clock(data)
    if clock is None:
        raise ValueError("no time")
    hours, colon, minutes, seconds = clock.groups()
    whole = int(hours), int(minutes or 0), int(seconds or 0)
    rest = data[clock.end() :]
    if len(rest) <= 1:
        if not (has_offset or _is_end(rest)):
            raise ValueError("text after the time")
        return *whole, 0
    # Decimals are always those of a second. After the seconds, they may follow like a fourth field.
    if rest.startswith((b".", b",")):
        decimals = rest[1:]
    elif seconds and rest.startswith(colon):
        decimals = rest.removeprefix(colon)
    else:
        raise ValueError("text after the time")
    fraction = _match_fraction(decimals)
    if fraction is None or not (has_offset or _is_end(decimals[fraction.end() :])):
        raise ValueError("no decimals")
    return *whole, int((fraction[1] or fraction[2]).ljust(6, b"0"))


def _is_end(rest: bytes) -> bool:
    """Return whether nothing follows for the parser of Python 3.11, which stops at a zero byte."""
    return rest[:1] in (b"", b"\0")
