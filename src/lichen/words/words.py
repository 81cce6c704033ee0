"""The texts, times, numbers and sizes of one language.

Times are seconds since the epoch and may be untrusted; one outside the calendar is shown as
"never". Babel formats dates and numbers. It is imported on first use, so that the command line
starts quickly.
"""

import datetime as dt
import re
from collections.abc import Callable
from copy import copy
from functools import cache, lru_cache
from pathlib import Path

from lichen.words.catalogue import Catalogue, read_catalogue
from lichen.words.dates import moment_at
from lichen.words.isolates import IsolatingTemplate, isolate_right_to_left
from lichen.words.languages import (
    DEFAULT,
    LANGUAGES,
    LOCALE_DIRECTORY,
    PSEUDO,
    RIGHT_TO_LEFT,
    TAGS,
    choose_language,
)
from lichen.words.phrases import Phrase
from lichen.words.pseudo import pseudolocalize
from lichen.words.regions import choose_region, locale_in

_APPS = Path(__file__).parent.with_name("apps")
_app_locales = sorted(_APPS.glob("*/locale"))
"""The folders of the apps' catalogues; if several have a text, the first wins."""

MINUTE_S = 60
HOUR_S = 3600
DAY_S = 86_400
SSB_BEGAN_S = 1_388_534_400.0
"""The start of 2014. No message is older, so an earlier date comes from an unset clock."""
CLOCK_DRIFT_S_MAX = 60.0
"""Two good clocks differ by less; what is further ahead is in the future."""
TEXTS_KEPT_MAX = 4096
"""Formatted texts cached of each kind: a page needs the same dates each time it is shown."""
_TIME_S_MAX = 253_402_214_400.0
_HALF_YEAR = dt.timedelta(days=183)
_SIZE_UNITS = ("kB", "MB", "GB", "TB")
_PLACEHOLDER = r"\{\w+\}|%\(\w+\)[sd]"
_WORD = rf"(?:[.:]*(?:{_PLACEHOLDER}|[\w@%&#/~=+*…-]))+"
_PART = re.compile(rf"<[^<>]*>|&\w+;|\{{\{{.*?\}}\}}|(lichen(?: {_WORD})+|{_WORD})", re.ASCII)
_PLAIN = re.compile(r"\W+|\w(?:[^{(]*\w)?", re.ASCII)
"""The parts of a right-to-left text that are shown in order without isolates.

They get no invisible characters, because people copy commands.
"""


class Words:
    """Translates texts and formats times and numbers for one language. Thread-safe.

    Get one from ``words_for``. ``language`` is its code, and ``direction`` is ``ltr`` or ``rtl``.
    Times are seconds since the epoch.
    """

    __slots__ = (
        "_catalogue",
        "_for_pages",
        "_is_isolating",
        "_region",
        "direction",
        "language",
        "tag",
    )

    def __init__(self, language: str) -> None:
        if language not in LANGUAGES:
            raise ValueError("there is no such language")
        self.language = language
        self.tag = TAGS[language]
        """For the ``lang`` attribute of a page."""
        self.direction = "rtl" if language in RIGHT_TO_LEFT else "ltr"
        self._is_isolating = False
        self._region = ""
        self._for_pages: Words | None = None
        self._catalogue: Catalogue | None = None
        if language not in {DEFAULT, PSEUDO}:
            self._catalogue = read_catalogue(LOCALE_DIRECTORY / f"{language}.po")
            for directory in _app_locales:
                self.add(directory)

    @property
    def locale(self) -> str:
        """The language and region for dates and times, as Babel names them: ``en_GB``."""
        return locale_in(_locale(self.tag), self._region)

    @property
    def comma(self) -> str:
        """The comma of this language with the space after it, to put between names."""
        return "\N{ARABIC COMMA} " if self.language == "ar" else ", "

    @property
    def colon(self) -> str:
        """The colon of this language with its spaces, to put between a label and its value."""
        return "\N{NO-BREAK SPACE}: " if self.language == "fr" else ": "

    def in_region(self, region: str) -> Words:
        """Return a variant that writes dates and times as a region such as ``GB`` does."""
        variant = copy(self)
        variant._region = region
        variant._for_pages = None
        return variant

    def for_pages(self) -> Words:
        """Return a variant for HTML, in which a value cannot reorder the sentence that it fills.

        In a right-to-left language, every placeholder is isolated. In the others, a value is
        isolated if it has right-to-left letters, so that other texts get no invisible characters.
        """
        if not self._is_isolating and self._for_pages is None:
            variant = copy(self)
            variant._is_isolating = True
            self._for_pages = variant  # one instance, since it is a cache key
        return self._for_pages or self

    def isolate(self, text: str) -> str:
        """On a page, keep a text such as a name or an id from mixing with the text around it."""
        if not self._is_isolating:
            return text
        return isolate(text) if self.direction == "rtl" else isolate_right_to_left(text)

    def add(self, directory: Path) -> None:
        """Add the translations for this language from a folder of ``.po`` files, if any."""
        path = directory / f"{self.language}.po"
        if self._catalogue is not None and path.exists():
            self._catalogue.add(read_catalogue(path))

    def gettext(self, text: str) -> str:
        """Translate a text; without a translation it stays English."""
        return self._form("", text, text, 1)

    def ngettext(self, one: str, many: str, n: int) -> str:
        """Translate a text with a plural form for ``n``; the caller fills in the number."""
        return self._form("", one, many, n)

    def pgettext(self, context: str, text: str) -> str:
        """Translate an ambiguous text; ``context`` selects its meaning."""
        return self._form(context, text, text, 1)

    def npgettext(self, context: str, one: str, many: str, n: int) -> str:
        """Translate an ambiguous text with a plural form for ``n``."""
        return self._form(context, one, many, n)

    def translate(self, text: str) -> str:
        """Translate a phrase made with ``N_``; a plain string is returned unchanged."""
        if not isinstance(text, Phrase):
            return text
        values = {
            name: self.translate(value) if isinstance(value, str) else self.number(value)
            for name, value in text.values.items()
        }
        return self._form("", text.template, text.many or text.template, text.n).format_map(values)

    def _form(self, context: str, singular: str, plural: str, n: int) -> str:
        forms = None if self._catalogue is None else self._catalogue.texts.get((context, singular))
        if self._catalogue is None or forms is None:
            english = singular if n == 1 else plural
            text = pseudolocalize(english) if self.language == PSEUDO else english
        else:
            # A text that is only asked for in the singular has one form.
            form = self._catalogue.form_of(n) if len(forms) > 1 else 0
            if form == 0 and n != 1 and self._catalogue.form_of(1) == 0:
                # French has the singular for 0, too, but "One peer" cannot stand for it.
                form = -1 if _count_values(singular) < _count_values(plural) else 0
            text = forms[form]
            if self._is_isolating and self.direction == "rtl":
                return isolate_parts(text)
        return IsolatingTemplate(text) if self._is_isolating and "{" in text else text

    def ago(self, then_s: float, now_s: float) -> str:
        """Return a short relative time such as "5 min" or "yesterday", else the date."""
        then = _local(then_s)
        if then is None:
            return self.gettext("never")
        elapsed_s = now_s - then_s
        now = _local(now_s)
        if now is None or elapsed_s < -CLOCK_DRIFT_S_MAX or then_s < SSB_BEGAN_S:
            return _date(self.locale, then.date(), has_year=True)
        if elapsed_s < MINUTE_S:
            return self.gettext("just now")
        if elapsed_s < HOUR_S:
            return self.gettext("{n} min").format(n=int(elapsed_s // MINUTE_S))
        if elapsed_s < DAY_S:
            return self.gettext("{n} h").format(n=int(elapsed_s // HOUR_S))
        if (now.date() - then.date()).days == 1:
            return self.gettext("yesterday")
        return _date(self.locale, then.date(), has_year=then.year != now.year)

    def moment(self, then_s: float) -> str:
        """Return date and time of day in the local time zone."""
        then = _local(then_s)
        if then is None:
            return self.gettext("never")
        # Drop the zone: aware times of one instant are equal as cache keys, whatever their zone.
        return _date_and_time(self.locale, then.replace(second=0, microsecond=0, tzinfo=None))

    def day(self, then_s: float, now_s: float) -> str:
        """Return "Today", "Yesterday" or the date, in the local time zone."""
        then = _local(then_s)
        now = _local(now_s)
        if then is None or now is None:
            return self.gettext("never")
        if (days := (now.date() - then.date()).days) in {0, 1}:
            return self.gettext("Yesterday") if days else self.gettext("Today")
        return _date(self.locale, then.date(), has_year=then.year != now.year)

    def time_of_day(self, then_s: float) -> str:
        """Return hour and minute in the local time zone."""
        then = _local(then_s)
        return "" if then is None else self.clock(then.time())

    def date(self, day: dt.date, today: dt.date | None = None) -> str:
        """Return a day with its weekday, in full. With ``today`` it is short: "Tue 5 Jan".

        A short date has its year only if it is more than half a year away.
        """
        if today is None:
            return _full_date(self.locale, day)
        return self.date_part(day, "MMMEd" if abs(day - today) <= _HALF_YEAR else "yMMMEd")

    def date_part(self, day: dt.date, skeleton: str) -> str:
        """Return the fields of a day that a CLDR skeleton names, such as ``E`` or ``MMMd``."""
        return _date_part(self.locale, day, skeleton)

    def span(
        self, start: dt.datetime, end: dt.datetime | None = None, today: dt.date | None = None
    ) -> str:
        """Return a ``date`` with its time and its end. If short, one night has only one date."""
        text = f"{self.date(start.date(), today)}{self.comma}{self.clock(start.time())}"
        if end is None:
            return text
        has_day = (end - start).days if today else end.date() != start.date()
        until = self.span(end, None, today) if has_day else self.clock(end.time())
        return f"{text} \N{EN DASH} {until}"

    def clock(self, time: dt.time) -> str:
        """Return hour and minute, with 12 or 24 hours as in the reader's region."""
        return _time(self.locale, dt.time(time.hour, time.minute))

    def iso(self, then_s: float) -> str:
        """Return a time in ISO 8601 and UTC; empty if it is out of range."""
        if not 0 <= then_s <= _TIME_S_MAX:
            return ""
        return moment_at(int(then_s), dt.UTC).strftime("%Y-%m-%dT%H:%M:%SZ")

    def number(self, n: float) -> str:
        """Format a number with this language's separators."""
        return _decimal(self.tag, n)

    def size(self, n_bytes: int) -> str:
        """Format a size in bytes with a unit, such as "1.5 MB"."""
        amount = float(n_bytes)
        unit = "B"
        for larger in _SIZE_UNITS:
            # What would be written as 1000 is 1 of the next unit.
            if round(amount) < 1000:
                break
            amount, unit = amount / 1000, larger
        rounded = round(amount, 1) if unit != "B" and amount < 9.95 else round(amount)
        return self.isolate(f"{self.number(rounded)} {unit}")

    def duration(self, s: float) -> str:
        """Format a duration in seconds with its largest fitting unit, such as "3 hours"."""
        seconds = max(0, round(s))
        if seconds < MINUTE_S:
            return self.ngettext("{n} second", "{n} seconds", seconds).format(n=seconds)
        minutes = round(seconds / MINUTE_S)
        if minutes < HOUR_S // MINUTE_S:
            return self.ngettext("{n} minute", "{n} minutes", minutes).format(n=minutes)
        hours = round(seconds / HOUR_S)
        if hours < DAY_S // HOUR_S:
            return self.ngettext("{n} hour", "{n} hours", hours).format(n=hours)
        days = round(seconds / DAY_S)
        return self.ngettext("{n} day", "{n} days", days).format(n=self.number(days))


_spoken: dict[str, Words] = {}
_regional: dict[tuple[Words, str], Words] = {}
"""The regional variants by language and locale.

Instances are cache keys, so there is one for each.
"""


def words_for(language: str) -> Words:
    """Return the ``Words`` for a language code; an unknown code raises ``ValueError``."""
    return _spoken.get(language) or _spoken.setdefault(language, Words(language))


def words_for_browser(accept_language_header: str, language: str = "") -> Words:
    """Return the ``Words`` for a browser's region, in a language or in the one that it prefers."""
    language = language or choose_language(accept_language_header)
    plain = words_for(language)
    words = plain.in_region(choose_region(accept_language_header, language))
    return _regional.setdefault((plain, words.locale), words)


def add_locale(directory: Path) -> None:
    """Add the texts of an app to every language. Raises CatalogueError where one cannot be read."""
    if directory in _app_locales:
        return
    for path in directory.glob("*.po"):
        read_catalogue(path)
    _app_locales.append(directory)
    for words in tuple(_spoken.values()):
        words.add(directory)


def _count_values(template: str) -> int:
    return template.count("{") + template.count("%(")


def _local(then_s: float) -> dt.datetime | None:
    """Return a time in the local zone; None if no calendar has it."""
    if not 0 <= then_s <= _TIME_S_MAX:
        return None
    return moment_at(then_s)


@lru_cache(TEXTS_KEPT_MAX)
def _date(locale: str, date: dt.date, *, has_year: bool) -> str:
    from babel.dates import format_date  # noqa: PLC0415 (slow to import)

    return format_date(date, "medium", locale) if has_year else _date_part(locale, date, "MMMd")


@lru_cache(TEXTS_KEPT_MAX)
def _full_date(locale: str, date: dt.date) -> str:
    from babel.dates import format_date  # noqa: PLC0415 (slow to import)

    return format_date(date, "full", locale)


@lru_cache(TEXTS_KEPT_MAX)
def _date_part(locale: str, date: dt.date, skeleton: str) -> str:
    from babel.dates import format_skeleton  # noqa: PLC0415 (slow to import)

    return format_skeleton(skeleton, dt.datetime.combine(date, dt.time()), locale=locale)


@lru_cache(TEXTS_KEPT_MAX)
def _time(locale: str, time: dt.time) -> str:
    from babel.dates import format_time  # noqa: PLC0415 (slow to import)

    return format_time(time, "short", locale=locale)


@lru_cache(TEXTS_KEPT_MAX)
def _date_and_time(locale: str, then: dt.datetime) -> str:
    return _moment_writer(locale)(then)


@cache
def _moment_writer(name: str) -> Callable[[dt.datetime], str]:
    """Look up the patterns of a language once: that takes longer than filling them in."""
    from babel import Locale, dates  # noqa: PLC0415 (slow to import)

    locale = Locale.parse(name)
    both = str(dates.get_datetime_format("long", locale)).replace("'", "")
    date = dates.get_date_format("long", locale)
    time = dates.get_time_format("short", locale)

    def write(then: dt.datetime) -> str:
        with_date = both.replace("{1}", date.apply(then.date(), locale))
        return with_date.replace("{0}", time.apply(then.time(), locale))

    return write


@lru_cache(TEXTS_KEPT_MAX, typed=True)
def _decimal(tag: str, n: float) -> str:
    from babel.numbers import format_decimal  # noqa: PLC0415 (slow to import)

    try:
        return format_decimal(n, locale=_locale(tag))
    except ArithmeticError:  # more digits than ``decimal`` rounds
        return str(n)


def _locale(tag: str) -> str:
    return DEFAULT if tag == TAGS[PSEUDO] else tag.replace("-", "_")


def isolate(text: str) -> str:
    """Wrap a text in isolates, so that its first letter decides its direction."""
    return f"\N{FIRST STRONG ISOLATE}{text}\N{POP DIRECTIONAL ISOLATE}"


@lru_cache(TEXTS_KEPT_MAX)
def isolate_parts(template: str) -> str:
    """Isolate the ids, paths, flags and placeholders of a right-to-left text. Tags are unchanged.

    The bidirectional algorithm (Unicode annex 9) would show ``--home`` as ``home--``, and move the
    ``@`` of an id to its end.
    """
    return _PART.sub(_isolate_part, template)


def _isolate_part(match: re.Match[str]) -> str:
    return match[0] if match[1] is None or _PLAIN.fullmatch(match[1]) else isolate(match[1])
