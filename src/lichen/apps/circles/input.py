"""Parses what people type into polls and answers. Errors are ApiError, and name the cause."""

import datetime as dt
import math
import re
import unicodedata
from collections.abc import Iterable, Sequence
from contextlib import suppress
from itertools import pairwise
from typing import assert_never

from msgspec.structs import replace

from lichen.apps.circles import api, currencies, dates, rota, shifts
from lichen.apps.circles.board import DAY_MS
from lichen.apps.circles.content import (
    LINE_CHARACTERS_MAX,
    NUMBER_MAX,
    OPTIONS_MAX,
    PARTS,
    STEPS_MAX,
    UNIT_CHARACTERS_MAX,
    Poll,
)
from lichen.apps.circles.dates import Span, zone_of
from lichen.apps.circles.kinds import NAMES, Kind, kind_named
from lichen.feed.circles import RULES
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_feed_id
from lichen.people.rules import named_as, plain_name
from lichen.sdk import (
    ApiError,
    Statement,
    Zone,
    clean_line,
    local_zone,
    parse_day,
    parse_zone,
    span_s,
)
from lichen.text.lines import match_key, split_commas
from lichen.text.pinned import pinned_line
from lichen.words import N_

HOUR_MS = DAY_MS // 24
DURATION_DAYS = 7
"""For how many days after the first a poll is open, unless the asker says otherwise."""
LEAD_DAYS = 3
"""A date poll ends so many days before its first date if it can, since the close takes one more."""
NOTICE_MS = 6 * HOUR_MS
"""With less of the day left, a poll about tomorrow stays open until its first date."""
DURATION_MS_MAX = 100 * 365 * DAY_MS
SYNONYMS = {"yes": "agree", "no": "disagree", "veto": "block", "take": "taken"}
STEP_RATIO_MAX = 20
"""50,100 is read as two steps, but 1,500 could as well be one."""
_NUMBER = re.compile(
    r"(?P<whole>\d+|\d{1,3}(?P<mark>[.,' ])\d{3}(?:(?P=mark)\d{3})*|\d{1,2}(?:,\d\d)+,\d{3})"
    r"(?:(?!(?P=mark))[.,](?P<parts>\d\d?))?"
)
_PEOPLE = r"(?: ?(?i:people|persons?))?"
_BEFORE_PEOPLE = r"(?:,|(?<=\d)|(?<=[\d ][ap]m)) (?=\d+ ?(?i:people|persons?)$)"
"""After a comma or a time. "Table for 2 people" is a name."""
_SLOT = re.compile(
    rf"(.+?)(?: ?= ?| ?: |(?<!\d):| [x\u00d7] ?| ?\((?=\d+{_PEOPLE}\))|{_BEFORE_PEOPLE})"
    rf"(\d{{1,3}}){_PEOPLE}\)?"
)
_NOT_WEEKLY = N_("Only slots with a date or a weekday can repeat weekly.")
_UNSIGNED = Statement(MsgId(""), FeedId(""), 0, {})


def parse_new_poll(request: api.Ask, now_ms: float) -> Poll:
    """Return the poll of a request, without its circle and readers."""
    kind = Kind(one_of(request.kind, NAMES))
    title = parse_line(request.title)
    if not title:
        raise ApiError("usage", N_("A question needs a title."))
    zone = zone_for(request)
    unit = parse_line(request.unit, UNIT_CHARACTERS_MAX) if kind.traits.has_steps else ""
    typed = [line for each in request.options if (line := parse_line(each))]
    if kind.traits.has_steps and not unit:
        unit = currencies.currency_in(" ".join(typed))
    if request.weeks != 1 and not kind.traits.has_slots:
        raise ApiError("usage", _NOT_WEEKLY)
    poll = Poll(
        statement=_UNSIGNED,
        kind=kind,
        title=title,
        body=request.body.replace("\r\n", "\n").strip(),
        options=(),
        unit=unit,
        zone=zone.name if kind.traits.has_dates else "",
        rule=one_of(request.rule, RULES),
        quorum=check_quorum(request.quorum) if kind.traits.has_pass_rule else 0,
        counts_people=request.count_people,
    )
    poll = _with_options(poll, typed, zone, now_ms)
    if kind.traits.has_slots:
        poll = _as_rota(poll, request.weeks, zone, now_ms)
    return with_deadline(poll, request.until, zone, now_ms)


def zone_for(request: api.Ask) -> Zone:
    """Return the zone in which the dates of a request are typed."""
    return parse_zone(request.zone) if request.zone.strip() else local_zone(is_needed=True)


def with_ranges(request: api.Ask) -> api.Ask:
    """Return a request in which no date with a start and an end can be read as an offset."""
    kind = kind_named(request.kind.strip().casefold())
    if kind is None or not kind.traits.has_dates:
        return request
    return replace(request, options=[dates.as_range(parse_line(each)) for each in request.options])


def ambiguous_dates(typed: Sequence[str], zone: Zone, now_ms: float) -> list[str]:
    """Return the lines that are valid dates both with an offset and with an end."""
    found = []
    for line in map(parse_line, typed):
        if _coming_offset_time(line, zone, now_ms):
            with suppress(ApiError):
                _parse_date(line, zone, now_ms)
                found.append(line)
    return found


def with_dates(poll: Poll, add: Sequence[str], remove: Sequence[int | str], now_ms: float) -> Poll:
    """Return a date poll without some of its options, and with dates that are typed in its zone."""
    zone = zone_of(poll.zone)
    removed = parse_choices(poll, remove, now_ms)
    kept = [each for index, each in enumerate(dates.spans_of(poll)) if index not in removed]
    added = parse_dates(add, zone, now_ms)
    return _checked(_with_sorted(replace(poll, zone=zone.name), [*kept, *added], zone))


def with_slots(poll: Poll, add: Sequence[str], remove: Sequence[int | str], now_ms: float) -> Poll:
    """Return a sign-up without some of its slots, and with slots that are typed in its zone.

    Typing a slot that it has already changes how many people that needs.
    """
    removed = parse_choices(poll, remove, now_ms)
    slots = [parse_slot(line) for each in add if (line := parse_line(each))]
    if not poll.starts:
        old = enumerate(zip(poll.options, poll.numbers, strict=True))
        needs = dict([*(slot for index, slot in old if index not in removed), *slots])
        return _checked(replace(poll, options=(*needs,), numbers=(*needs.values(),)))
    zone = zone_of(poll.zone)
    found = [each for index, each in enumerate(shifts.shifts_of(poll)) if index not in removed]
    for text, needed in slots:
        if (shift := coming_shift(text, zone, now_ms)) is None:
            raise ApiError("usage", N_("“{text}” has no clear date in the future.", text=text))
        found.append(replace(shift, needed=needed))
    distinct = {(each.name, each.span): each for each in found}.values()
    ordered = sorted(distinct, key=lambda each: each.span.start_ms)
    return _checked(shifts.with_shifts(poll, ordered, zone))


def parse_dates(typed: Sequence[str], zone: Zone, now_ms: float) -> list[Span]:
    """Return the dates for a date poll in some lines, which may be empty."""
    return [_parse_date(line, zone, now_ms) for each in typed if (line := parse_line(each))]


def repeated(poll: Poll, now_ms: float, *, keeps_shifts: bool = False) -> Poll:
    """Return a poll to ask again: with the dates that are still to come, or a rota's next round.

    ``keeps_shifts`` is for a rota that was withdrawn or moves to another circle: its shifts that
    are still to come need people again.
    """
    if poll.starts:
        zone = zone_of(poll.zone)
        old = shifts.shifts_of(poll)
        kept = [each for each in old if keeps_shifts and _is_to_come(each.span, zone, now_ms)]
        return shifts.with_shifts(poll, kept or shifts.continued(old, zone, now_ms), zone)
    if not poll.kind.traits.has_dates:
        return poll
    spans = [each for each in dates.spans_of(poll) if each.start_ms > now_ms]
    if not spans:
        raise ApiError("usage", N_("All its dates have passed."), N_("Ask a new question."))
    return dates.with_spans(poll, spans)


def typed_options(poll: Poll) -> list[str]:
    """Return the options of a poll as a person would type them."""
    if poll.unit:
        return [f"{each / PARTS:.2f}".removesuffix(".00") for each in poll.numbers]
    if poll.kind.traits.has_dates:
        zone = zone_of(poll.zone)
        return [dates.encode_span(each, zone) for each in dates.spans_of(poll)]
    return [*poll.options]


def with_deadline(poll: Poll, text: str, zone: Zone, now_ms: float) -> Poll:
    """Return a poll with the typed deadline, or with the default one if the text is empty."""
    if not poll.kind.traits.has_deadline:
        return poll
    deadline_ms: float
    if not text.strip():
        deadline_ms = default_deadline(poll, zone, now_ms)
    elif (seconds := span_s(text.strip().lower().removeprefix("in "))) is not None:
        deadline_ms = now_ms + 1000 * seconds
    else:
        deadline_ms = _parse_deadline(text, zone, now_ms)
    if not now_ms < deadline_ms < now_ms + DURATION_MS_MAX:
        raise ApiError("usage", N_("The deadline must be in the future, within a hundred years."))
    return replace(poll, deadline_ms=math.ceil(int(deadline_ms) / 1000) * 1000)


def parse_choices(poll: Poll, given: Sequence[int | str], now_ms: float) -> tuple[int, ...]:
    """Return the options that some indexes or typed texts stand for."""
    if poll.kind.traits.takes_several and is_numbered(poll.kind, poll.options):
        given = [part for each in given for part in _listed_numbers(each)]
    return tuple(sorted({_parse_choice(poll, each, now_ms) for each in given}))


def is_numbered(kind: Kind, options: Sequence[str]) -> bool:
    """Return whether options can be chosen by position: not if some are numbers themselves."""
    return not kind.traits.has_steps and not any(each.isdecimal() for each in options)


def parse_amount(text: str, unit: str) -> int:
    """Return a positive number: with a unit in hundredths, else whole.

    There are at most two decimals, so three digits after a separator are always thousands.
    """
    found = _NUMBER.fullmatch(_without_unit(text, unit).removesuffix(",-").removesuffix(".-"))
    if found is not None and len(found["whole"]) < LINE_CHARACTERS_MAX:
        whole = int(re.sub(r"\D", "", found["whole"]))
        parts = int((found["parts"] or "").ljust(2, "0"))
        number = whole * PARTS + parts if unit else whole
        is_exact = bool(unit) or parts == 0
        if is_exact and 0 < number < NUMBER_MAX and not re.match(r"0\D\d{3}", found[0]):
            return number
    shown = clean_line(text, 30)
    currency = currencies.currency_in(text)
    if unit and currency and currencies.currency_in(_without_unit(text, unit).upper()):
        raise ApiError("usage", N_("“{text}” is not an amount in {unit}.", text=shown, unit=unit))
    if unit:
        hint = N_("Write a positive number with at most two decimals, such as 12.50.")
        raise ApiError("usage", N_("“{text}” is not an amount.", text=shown), hint)
    raise ApiError("usage", N_("“{text}” is not a number of people.", text=shown))


def parse_line(text: str, most: int = LINE_CHARACTERS_MAX, *, is_pinned: bool = True) -> str:
    """Return a text as one line, unless it is too long. Pinned, it is what a poll's readers get."""
    line = (pinned_line if is_pinned else clean_line)(text, most + 1)
    if len(line) > most:
        shown = clean_line(line, 30)
        raise ApiError(
            "invalid", N_("“{text}” has more than {most} characters.", text=shown, most=most)
        )
    return line


def parse_guest(text: str, known: Iterable[str]) -> str:
    """Return a guest's name. A known guest keeps their spelling, so all peers count one person."""
    name = parse_line(text)
    alike = [each for each in known if plain_name(each) == plain_name(name)]
    is_known = any(each.casefold() == name.casefold() for each in alike)
    return alike[-1] if alike and not is_known else name


def parse_people(given: Sequence[str]) -> list[FeedId]:
    """Return distinct feed ids."""
    for each in given:
        if not is_feed_id(each):
            raise ApiError("usage", N_("{id} is not a feed id.", id=clean_line(each, 60)))
    return [FeedId(each) for each in dict.fromkeys(given)]


def one_of(text: str, choices: Sequence[str]) -> str:
    """Return the choice that a word names, in any case."""
    if (word := text.strip().casefold()) not in choices:
        raise ApiError("usage", N_("Choose one of: {choices}", choices=", ".join(choices)))
    return word


def check_quorum(percent: int) -> int:
    """Return a quorum, or raise ApiError if it is not a percentage."""
    if not 0 <= percent <= 100:
        raise ApiError("usage", N_("The share who must answer is between 0 and 100 percent."))
    return percent


def default_deadline(poll: Poll, zone: Zone, now_ms: float) -> int:
    """Return the end of a day. A rota has no deadline of its own: it ends with its last shift."""
    if poll.starts:
        return rota.last_deadline(poll)
    if poll.kind.traits.has_dates:
        return _deadline_before(min(poll.numbers), zone, now_ms)
    days = [dates.moment_in(now_ms, zone).date() + dt.timedelta(DURATION_DAYS)]
    if poll.kind.traits.has_slots:  # some of its slots may have a date
        found = (coming_shift(each, zone, now_ms) for each in poll.options)
        days += [dates.moment_in(each.span.start_ms, zone).date() for each in found if each]
    return dates.last_minute(max(days), zone)


def _deadline_before(first_ms: int, zone: Zone, now_ms: float) -> int:
    """Return the end of a day before a date, unless that leaves too little time to answer."""
    today = dates.moment_in(now_ms, zone).date()
    gap = (dates.moment_in(first_ms, zone).date() - today).days
    days = min(DURATION_DAYS, max(gap - LEAD_DAYS, gap // 2))
    usual_ms = dates.last_minute(today + dt.timedelta(days), zone)
    if now_ms + NOTICE_MS <= usual_ms < first_ms:
        return usual_ms
    if now_ms + HOUR_MS <= first_ms:
        return usual_ms if dates.starts_day(first_ms, zone) else first_ms
    return dates.last_minute(dates.moment_in(now_ms + HOUR_MS, zone).date(), zone)


def _with_options(poll: Poll, typed: Sequence[str], zone: Zone, now_ms: float) -> Poll:
    """Return a new poll with its options and their numbers."""
    unit = poll.unit
    match poll.kind:
        case Kind.PROPOSAL | Kind.TASK:
            if typed:
                raise ApiError("usage", N_("A proposal or a task has no options of its own."))
            return replace(poll, options=poll.kind.traits.fixed_options)
        case Kind.CHOICE:
            return _checked(replace(poll, options=tuple(typed)), least=2)
        case Kind.DATE:
            if not typed:
                raise ApiError("usage", N_("Choose at least one date."))
            spans = [_parse_new_date(each, zone, now_ms) for each in typed]
            return _checked(_with_sorted(poll, spans, zone))
        case Kind.PLEDGE:
            steps = sorted({_parse_step(e, unit) for line in typed for e in _steps(line, unit)})
            poll = replace(poll, options=tuple(map(str, steps)), numbers=tuple(steps))
            return _checked(poll, most=STEPS_MAX)
        case Kind.SIGN_UP:
            slots = [*map(parse_slot, typed)]
            labels = tuple(label for label, _needed in slots)
            needs = tuple(needed for _label, needed in slots)
            return _checked(replace(poll, options=labels, numbers=needs))
        case _:
            assert_never(poll.kind)


def _parse_step(text: str, unit: str) -> int:
    """Parse a step of a new pledge, whose asker can still give it a unit."""
    try:
        return parse_amount(text, unit)
    except ApiError as error:
        if unit:
            raise
        hint = N_("To count something else, such as hours, also give a unit.")
        raise ApiError("usage", error.message, hint) from None


def parse_slot(text: str) -> tuple[str, int]:
    """Return the label of a typed slot, and how many people it needs."""
    found = _SLOT.fullmatch(text)
    return (found[1], parse_amount(found[2], "")) if found else (text, 1)


def _checked(poll: Poll, least: int = 1, most: int = OPTIONS_MAX) -> Poll:
    """Return a poll, unless its options repeat, are too long, or are too few or too many."""
    if len({match_key(parse_line(each)) for each in poll.options}) < len(poll.options):
        raise ApiError("usage", N_("Two options are the same."))
    if not least <= len(poll.options) <= most:
        raise wrong_count(least, most)
    return poll


def wrong_count(least: int, most: int) -> ApiError:
    """Return the error for too few or too many options."""
    words = N_("This kind of question needs {least} to {most} options.", least=least, most=most)
    return ApiError("usage", words)


def _with_sorted(poll: Poll, spans: Iterable[Span], zone: Zone) -> Poll:
    """Return a date poll with these dates. Starts must differ: other programs show only those."""
    ordered = sorted(set(spans), key=lambda each: each.start_ms)
    for one, other in pairwise(ordered):
        if one.start_ms == other.start_ms:
            start = dates.encode_span(Span(one.start_ms), zone)
            raise ApiError("usage", N_("Two dates have the same start: {text}", text=start))
    return dates.with_spans(poll, ordered)


def _as_rota(poll: Poll, weeks: int, zone: Zone, now_ms: float) -> Poll:
    """Return a sign-up as a rota if all its slots have dates to come, or else unchanged."""
    most = OPTIONS_MAX // len(poll.options)
    if not 1 <= weeks <= most:
        raise ApiError("usage", N_("With these slots, choose 1 to {most} weeks.", most=most))
    is_weekly = weeks > 1
    found = []
    undated = []
    for text, needed in zip(poll.options, poll.numbers, strict=True):
        if shift := coming_shift(text, zone, now_ms, is_weekly=is_weekly):
            found.append(replace(shift, needed=needed))
        else:
            undated.append(text)
    for text in undated:
        if is_weekly or (found and shifts.is_mistyped(text, zone, now_ms)):
            words = N_("“{text}” has no clear date in the future.", text=text)
            raise ApiError("usage", words, _NOT_WEEKLY if is_weekly else "")
    if undated:
        return poll
    if is_weekly:
        found = shifts.weekly(found, weeks, zone)
    return _checked(shifts.with_shifts(poll, found, zone))


def coming_shift(
    text: str, zone: Zone, now_ms: float, *, is_weekly: bool = False
) -> shifts.Shift | None:
    """Return the shift that a slot clearly is, unless it has passed."""
    shift = shifts.find_shift(text, zone, now_ms, takes_weekday=is_weekly)
    if shift is None or shift.span.start_ms >= now_ms + DURATION_MS_MAX:
        return None
    return shift if _is_to_come(shift.span, zone, now_ms) else None


def _is_to_come(span: Span, zone: Zone, now_ms: float) -> bool:
    """Return whether a date has not begun, or is the whole of today."""
    today = dates.whole_day(dates.moment_in(now_ms, zone).date(), zone)
    return span.start_ms > now_ms or span == today


def _without_unit(text: str, unit: str) -> str:
    """Remove a unit, or another spelling of its currency, from before and after a number."""
    plain, name = (unicodedata.normalize("NFKC", each).casefold() for each in (text, unit))
    names = [re.escape(name)] if name else [_PEOPLE]
    if name and any(unicodedata.category(sign) == "Sc" for sign in plain):
        from babel.numbers import get_currency_symbol  # noqa: PLC0415 (slow to import)

        symbol = get_currency_symbol(name[:3].upper(), "en").casefold()
        if not symbol.isalnum():
            names += [re.escape(symbol), re.escape(symbol[-1])]
    names += map(re.escape, currencies.spellings_of(name))
    affix = "|".join(sorted(names, key=len, reverse=True))  # "euros" before "eur"
    plain = re.sub(rf"^(?:{affix})|(?:{affix})$", "", plain.strip())
    return plain.translate({0x66B: ",", 0x66C: " ", 0x2019: "'"}).strip()


def _steps(line: str, unit: str) -> list[str]:
    """Split a list of steps. A comma or space that may be part of a number is not guessed at."""
    line = re.sub(r"(?<=\d)[.,]-", "", line)  # as in "120,- €"
    parts = [_without_unit(each, unit) for each in re.split(r"[;/\u061b]|, ", line)]
    if len(parts) == 1 and not re.search(r"[, ]0\d", parts[0]):
        words = " ".join(split_commas(parts[0])).split()
        parts = [_without_unit(each, unit) for each in words]
        if any(_may_be_one(*pair, unit) for pair in pairwise(parts)):
            raise ApiError(
                "usage",
                N_("In “{text}” it is not clear where a step ends.", text=clean_line(line, 30)),
                N_("Write numbers like 1500 or 12.50, and put a semicolon between steps."),
            )
    return [each.strip(", ") for each in parts if each.strip(", ")]


def _may_be_one(left: str, right: str, unit: str) -> bool:
    """Return whether two neighbouring steps look like one number, such as 1,500 or 12,50."""
    if not (left.isdecimal() and right.isdecimal()):
        return False
    first = int(left)
    second = int(right)
    if len(right) == 3:
        return len(left) <= 3 and not first < second <= STEP_RATIO_MAX * first
    is_half = right in ("5", "50") and first % 5 != 0
    return bool(unit) and len(right) < 3 and (second <= first or is_half)


def _listed_numbers(given: int | str) -> Sequence[int | str]:
    """Split a list such as 1,3; leave anything else whole."""
    parts = " ".join(split_commas(str(given))).split()
    is_list = len(parts) > 1 and all(re.fullmatch(r"\d\d?", each) for each in parts)
    return parts if is_list else [given]


def _parse_new_date(text: str, zone: Zone, now_ms: float) -> Span:
    """Parse a date of a new poll. Scripts for version 0.2.0 rely on an offset coming first."""
    return _coming_offset_time(text, zone, now_ms) or _parse_date(text, zone, now_ms)


def _coming_offset_time(text: str, zone: Zone, now_ms: float) -> Span | None:
    """Return a time with an offset, unless it has passed. Today's midnight means today."""
    span = dates.find_offset_time(text, zone, now_ms)
    if span is None:
        return None
    today = dates.whole_day(dates.moment_in(now_ms, zone).date(), zone)
    if span.start_ms == today.start_ms:
        return today
    return span if now_ms < span.start_ms < now_ms + DURATION_MS_MAX else None


def _parse_date(text: str, zone: Zone, now_ms: float) -> Span:
    """Parse an option of a date poll. A whole day may be today."""
    span = _parse_span(text, zone, now_ms)
    check_coming(text, span, zone, now_ms)
    return span


def _parse_span(text: str, zone: Zone, now_ms: float) -> Span:
    try:
        return dates.parse_span(text, zone, now_ms)
    except ApiError as refusal:
        return _freehand_date(text, zone, now_ms, refusal)


def _parse_deadline(text: str, zone: Zone, now_ms: float) -> int:
    try:
        return dates.parse_deadline(text, zone, now_ms)
    except ApiError as refusal:
        span = _freehand_date(text, zone, now_ms, refusal)
        if span.end_ms:
            raise
        return dates.parse_deadline(dates.encode_span(span, zone), zone, now_ms)


def _freehand_date(text: str, zone: Zone, now_ms: float, refusal: ApiError) -> Span:
    """Return a date that the released grammar refuses, or raise its refusal."""
    from lichen.appkit.freehand.lines import find_date  # noqa: PLC0415 (rarely needed)

    if span := find_date(text, zone, now_ms):
        return span
    raise refusal


def check_coming(text: str, span: Span, zone: Zone, now_ms: float) -> None:
    """Raise ApiError if a typed date has passed, or is too far away."""
    if not _is_to_come(span, zone, now_ms):
        raise ApiError("usage", N_("“{text}” has passed.", text=text))
    if span.start_ms >= now_ms + DURATION_MS_MAX:
        raise ApiError("usage", N_("“{text}” is not within the next hundred years.", text=text))


def _parse_choice(poll: Poll, given: int | str, now_ms: float) -> int:
    if isinstance(given, int) and not 0 <= given < len(poll.options):
        raise ApiError(
            "usage",
            N_("“{text}” is not one of the options.", text=clean_line(str(given), 30)),
            N_(
                "A number is a position, counted from 0. Or give one of these as a text: {choices}",
                choices=", ".join(_typable(poll)),
            ),
        )
    found = [given] if isinstance(given, int) else _matches(poll, given, now_ms)
    if len(found) != 1 or not 0 <= found[0] < len(poll.options):
        shown = clean_line(str(given), 30)
        raise ApiError(
            "usage",
            N_("“{text}” fits several options.", text=shown)
            if len(found) > 1
            else N_("“{text}” is not one of the options.", text=shown),
            N_("Choose one of: {choices}", choices=", ".join(_typable(poll))),
        )
    return found[0]


def _typable(poll: Poll) -> Sequence[str]:
    """Return the options as they can be typed, with their numbers if those can."""
    labels = typed_options(poll)
    if not is_numbered(poll.kind, poll.options):
        return labels
    return [f"{number} ({each})" for number, each in enumerate(labels, 1)]


def _matches(poll: Poll, text: str, now_ms: float) -> list[int]:
    """Return the options that a text can mean: by step, text, number, date or beginning."""
    if poll.kind.traits.has_steps:
        step = parse_amount(text, poll.unit)
        return [poll.numbers.index(step)] if step in poll.numbers else []
    line = pinned_line(text, LINE_CHARACTERS_MAX)
    if line in poll.options:
        return [poll.options.index(line)]
    word = match_key(line)
    options = [*map(match_key, typed_options(poll))]
    word = SYNONYMS.get(word, word) if poll.kind.traits.fixed_options else word
    if word in options:
        return [options.index(word)]
    if word.isdecimal():  # 1 is not the beginning of 10
        return [int(word) - 1] if is_numbered(poll.kind, options) else []
    if poll.kind.traits.has_dates:
        return _date_matches(poll, line, now_ms)
    found = [index for index, each in enumerate(options) if word and each.startswith(word)]
    if poll.starts and not found:
        found = _shift_matches(poll, line, now_ms)
    labels = [(each, index) for index, each in enumerate(poll.options)]
    return found or named_as(line, labels, takes_prefix=True)


def _date_matches(poll: Poll, text: str, now_ms: float) -> list[int]:
    """Return the dates or shifts that are on a typed day, or at a typed time."""
    zone = zone_of(poll.zone)
    today, *days = (dates.moment_in(each, zone).date() for each in (now_ms, *poll.times))
    if found := [index for index, day in enumerate(days) if _names_day(text, day, today)]:
        return found
    with_offset = dates.find_offset_time(text, zone, now_ms) if poll.kind.traits.has_dates else None
    if with_offset and (found := _time_matches(poll, with_offset)):
        return found
    with suppress(ApiError):
        return _time_matches(poll, _parse_span(text, zone, now_ms))
    return []


def _time_matches(poll: Poll, meant: Span) -> list[int]:
    """Return the dates or shifts with this start, and with this end if there is one."""
    return [
        index
        for index, each in enumerate(dates.spans_of(poll))
        if each.start_ms == meant.start_ms
        and meant.end_ms in (None, each.end_ms)
        and index not in (poll.days or ())
    ]


def _shift_matches(poll: Poll, text: str, now_ms: float) -> list[int]:
    """Return the shifts with a typed date, and with the beginning of a name if there is one.

    Among several, the text with which a shift was created means that shift.
    """
    zone = zone_of(poll.zone)
    shift = shifts.find_shift(text, zone, now_ms, takes_weekday=False)
    if shift is None:
        return _date_matches(poll, text, now_ms)
    date = dates.encode_span(shift.span, zone) if shift.name else text
    labels = {index: match_key(poll.options[index]) for index in _date_matches(poll, date, now_ms)}
    whole = match_key(shifts.label_of(shift, zone))
    if exact := [index for index, label in labels.items() if label == whole]:
        return exact
    name = match_key(shift.name)
    return [index for index, label in labels.items() if label.startswith(name)]


def _names_day(text: str, day: dt.date, today: dt.date) -> bool:
    """Return whether a text can mean a day. A weekday means every such day, not only the next."""
    with suppress(ApiError):
        meant, later = (parse_day(text, today + dt.timedelta(days)) for days in (0, 1))
        return day == (meant if (later - meant).days == 1 else parse_day(text, day))
    return False
