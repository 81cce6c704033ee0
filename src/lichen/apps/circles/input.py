"""Parses what people type into polls and answers: options, amounts, dates and deadlines.

Forms, commands and API methods come here before anything is signed. Errors are ApiError, and name
the cause. ``docs/reference/input.md`` lists the accepted spellings of dates and shifts.

What an option is depends on the kind of poll, which the code asks through ``kind.traits``:

    has_dates   a date poll. ``Poll.numbers`` has the start of each date.
    has_steps   a pledge ("I will if others do"). ``numbers`` has its *steps*, the totals at which
                people will act: a number of people, or hundredths of the poll's ``unit``.
    has_slots   a sign-up. ``numbers`` has how many people each *slot* needs. If all slots have
                dates, they are *shifts*, the poll is a *rota*, and ``Poll.starts`` has their times.

Proposals and tasks have fixed options, and a choice has texts. A ``Span`` is a start with an
optional end, or a whole day. Times are in epoch milliseconds.
"""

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
from lichen.apps.circles.content import (
    DAY_MS,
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
"""A poll is open until the end of this many days after today, unless the asker says otherwise."""
LEAD_DAYS = 3
"""By default, a date poll's deadline is this many days before its first date, if time allows.

The result can take one of these days, since the peer waits that long for answers that are on their
way before it closes the poll (``GRACE_MS`` in ``polls/duties.py``).
"""
NOTICE_MS = 6 * HOUR_MS
"""With less than this left of today, a poll about tomorrow stays open until its first date."""
DURATION_MS_MAX = 100 * 365 * DAY_MS
"""How far ahead a date or a deadline can be."""
SYNONYMS = {"yes": "agree", "no": "disagree", "veto": "block", "take": "taken"}
"""Other words for the fixed options of proposals and tasks."""
STEP_RATIO_MAX = 20
"""The largest ratio at which a comma before three digits is taken to separate two steps.

So 50,100 is read as two steps, but 1,500 could as well be one number, and is refused.
"""
_NUMBER = re.compile(
    r"(?P<whole>\d+|\d{1,3}(?P<mark>[.,' ])\d{3}(?:(?P=mark)\d{3})*|\d{1,2}(?:,\d\d)+,\d{3})"
    r"(?:(?!(?P=mark))[.,](?P<parts>\d\d?))?"
)
"""Plain digits, thousands with one kind of ``mark``, or Indian groups such as 1,00,000.

Up to two decimals may follow as ``parts``, after another mark than that of the thousands.
"""
_PEOPLE = r"(?: ?(?i:people|persons?))?"
_BEFORE_PEOPLE = r"(?:,|(?<=\d)|(?<=[\d ][ap]m)) (?=\d+ ?(?i:people|persons?)$)"
"""The space before "2 people" if it follows a comma or a digit, or am or pm.

Anywhere else those words are part of the label, as in "Table for 2 people".
"""
_SLOT = re.compile(
    rf"(.+?)(?: ?= ?| ?: |(?<!\d):| [x\u00d7] ?| ?\((?=\d+{_PEOPLE}\))|{_BEFORE_PEOPLE})"
    rf"(\d{{1,3}}){_PEOPLE}\)?"
)
"""A label and the people needed: "Sat = 3", "Sat: 3", "Sat x3", "Sat (3)" or "Sat, 3 people".

A colon between digits belongs to a time, and a number of four digits stays in the label.
"""
_NOT_WEEKLY = N_("Only slots with a date or a weekday can repeat weekly.")
_UNSIGNED = Statement(MsgId(""), FeedId(""), 0, {})
"""Stands in for the message of a poll that is not published yet."""


def parse_new_poll(request: api.Ask, now_ms: float) -> Poll:
    """Return the poll of a request, without its circle and readers."""
    kind = Kind(one_of(request.kind, NAMES))
    title = parse_line(request.title)
    if not title:
        raise ApiError("usage", N_("A question needs a title."))
    zone = zone_for(request)
    unit = parse_line(request.unit, UNIT_CHARACTERS_MAX) if kind.traits.has_steps else ""
    typed = [line for option in request.options if (line := parse_line(option))]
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
    """Return a request whose dates, if spelt like 2031-01-09 14:00-05:00, are read as ranges.

    That spelling can be a start and an end, or a time with an offset from UTC. In a new date poll
    the offset wins, unless the request has passed through here, as those of the web app do.
    """
    kind = kind_named(request.kind.strip().casefold())
    if kind is None or not kind.traits.has_dates:
        return request
    return replace(
        request, options=[dates.as_range(parse_line(option)) for option in request.options]
    )


def ambiguous_dates(typed: Sequence[str], zone: Zone, now_ms: float) -> list[str]:
    """Return the lines that are valid both as a time with an offset and as a start and an end."""
    ambiguous = []
    for line in map(parse_line, typed):
        if _coming_offset_time(line, zone, now_ms):
            with suppress(ApiError):
                _parse_date(line, zone, now_ms)
                ambiguous.append(line)
    return ambiguous


def with_dates(poll: Poll, add: Sequence[str], remove: Sequence[int | str], now_ms: float) -> Poll:
    """Return a date poll with the dates in ``add``, and without the options in ``remove``.

    The new dates are read in the poll's time zone. ``remove`` is as for ``parse_choices``.
    """
    zone = zone_of(poll.zone)
    removed = parse_choices(poll, remove, now_ms)
    remaining = [span for index, span in enumerate(dates.spans_of(poll)) if index not in removed]
    added = parse_dates(add, zone, now_ms)
    return _checked(_with_sorted_dates(replace(poll, zone=zone.name), [*remaining, *added], zone))


def with_slots(poll: Poll, add: Sequence[str], remove: Sequence[int | str], now_ms: float) -> Poll:
    """Return a sign-up with the slots in ``add``, and without the options in ``remove``.

    Typing a slot that it has already changes how many people that slot needs. In a rota, each new
    slot must have a date, which is read in the poll's time zone.
    """
    removed = parse_choices(poll, remove, now_ms)
    slots = [parse_slot(line) for typed in add if (line := parse_line(typed))]
    if not poll.starts:
        old_slots = enumerate(zip(poll.options, poll.numbers, strict=True))
        remaining = (slot for index, slot in old_slots if index not in removed)
        needed_by_label = dict([*remaining, *slots])
        options = (*needed_by_label,)
        return _checked(replace(poll, options=options, numbers=(*needed_by_label.values(),)))
    zone = zone_of(poll.zone)
    all_shifts = [
        shift for index, shift in enumerate(shifts.shifts_of(poll)) if index not in removed
    ]
    for text, needed in slots:
        if (shift := coming_shift(text, zone, now_ms)) is None:
            raise ApiError("usage", N_("“{text}” has no clear date in the future.", text=text))
        all_shifts.append(replace(shift, needed=needed))
    distinct = {(shift.name, shift.span): shift for shift in all_shifts}.values()
    ordered = sorted(distinct, key=lambda shift: shift.span.start_ms)
    return _checked(shifts.with_shifts(poll, ordered, zone))


def parse_dates(typed: Sequence[str], zone: Zone, now_ms: float) -> list[Span]:
    """Return the date in each typed line, for a date poll. Blank lines are skipped."""
    return [_parse_date(line, zone, now_ms) for text in typed if (line := parse_line(text))]


def poll_to_ask_again(poll: Poll, now_ms: float, *, keeps_shifts: bool = False) -> Poll:
    """Return a poll to ask again: with the dates that are still to come, or a rota's next round.

    ``keeps_shifts`` is for a rota that was withdrawn or moves to another circle: its shifts that
    are still to come need people again. If none is left, it gets its next round all the same.
    """
    if poll.starts:
        zone = zone_of(poll.zone)
        old = shifts.shifts_of(poll)
        coming = [shift for shift in old if keeps_shifts and _is_to_come(shift.span, zone, now_ms)]
        return shifts.with_shifts(poll, coming or shifts.next_round(old, zone, now_ms), zone)
    if not poll.kind.traits.has_dates:
        return poll
    spans = [span for span in dates.spans_of(poll) if span.start_ms > now_ms]
    if not spans:
        raise ApiError("usage", N_("All its dates have passed."), N_("Ask a new question."))
    return dates.with_spans(poll, spans)


def typed_options(poll: Poll) -> list[str]:
    """Return the options of a poll as a person would type them."""
    if poll.unit:
        return [f"{step / PARTS:.2f}".removesuffix(".00") for step in poll.numbers]
    if poll.kind.traits.has_dates:
        zone = zone_of(poll.zone)
        return [dates.encode_span(span, zone) for span in dates.spans_of(poll)]
    return [*poll.options]


def with_deadline(poll: Poll, text: str, zone: Zone, now_ms: float) -> Poll:
    """Return a poll with the typed deadline, or with the default one if the text is empty.

    The text is a date, or a duration such as "in 3 days". The result is rounded up to a second.
    """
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


def parse_choices(poll: Poll, choices: Sequence[int | str], now_ms: float) -> tuple[int, ...]:
    """Return the sorted indexes of the options that some choices stand for.

    An int is an index, counted from 0. A text is what a person typed, and if that is a number it
    counts from 1, as options are shown.
    """
    if poll.kind.traits.takes_several and is_numbered(poll.kind, poll.options):
        choices = [part for choice in choices for part in _listed_numbers(choice)]
    return tuple(sorted({_parse_choice(poll, choice, now_ms) for choice in choices}))


def is_numbered(kind: Kind, options: Sequence[str]) -> bool:
    """Return whether people can choose an option by typing its position.

    They cannot if options are numbers themselves, since "2" could then mean either.
    """
    return not kind.traits.has_steps and not any(option.isdecimal() for option in options)


def parse_amount(text: str, unit: str) -> int:
    """Return a positive amount in hundredths of ``unit``, or a whole number if ``unit`` is empty.

    There are at most two decimals, so three digits after a separator are always thousands, in
    whichever language they were typed.
    """
    # "20,-" is a way to write a price without cents.
    digits = _without_unit(text, unit).removesuffix(",-").removesuffix(".-")
    match = _NUMBER.fullmatch(digits)
    # ``int`` raises ValueError for thousands of digits.
    if match is not None and len(match["whole"]) < LINE_CHARACTERS_MAX:
        whole = int(re.sub(r"\D", "", match["whole"]))
        hundredths = int((match["parts"] or "").ljust(2, "0"))
        number = whole * PARTS + hundredths if unit else whole
        is_exact = bool(unit) or hundredths == 0
        # 0.125 has three decimals, and must not be read as 125.
        if is_exact and 0 < number < NUMBER_MAX and not re.match(r"0\D\d{3}", match[0]):
            return number
    excerpt = clean_line(text, 30)
    currency = currencies.currency_in(text)
    # A currency that is left after removing the poll's unit is another one.
    if unit and currency and currencies.currency_in(_without_unit(text, unit).upper()):
        raise ApiError("usage", N_("“{text}” is not an amount in {unit}.", text=excerpt, unit=unit))
    if unit:
        hint = N_("Write a positive number with at most two decimals, such as 12.50.")
        raise ApiError("usage", N_("“{text}” is not an amount.", text=excerpt), hint)
    raise ApiError("usage", N_("“{text}” is not a number of people.", text=excerpt))


def parse_line(
    text: str, characters_max: int = LINE_CHARACTERS_MAX, *, is_pinned: bool = True
) -> str:
    """Return a text as one line. Raises ApiError if it is too long.

    With ``is_pinned``, characters that are newer than Unicode 14 are dropped. Readers of a poll do
    the same on every version of Python, so the result is what they will get.
    """
    line = (pinned_line if is_pinned else clean_line)(text, characters_max + 1)
    if len(line) > characters_max:
        excerpt = clean_line(line, 30)
        raise ApiError(
            "invalid",
            N_("“{text}” has more than {most} characters.", text=excerpt, most=characters_max),
        )
    return line


def parse_guest(text: str, known: Iterable[str]) -> str:
    """Return the name of a guest, somebody without a peer whom a member signs up.

    Peers tell guests apart by their names, ignoring only case. So a name that differs from a
    ``known`` one in its Unicode spelling or typography is replaced by that one, or the guest would
    count twice.
    """
    name = parse_line(text)
    alike = [guest for guest in known if plain_name(guest) == plain_name(name)]
    # Several known guests can look alike. A name that already matches one of them stays as typed,
    # since the last look-alike could be another guest.
    is_known = any(guest.casefold() == name.casefold() for guest in alike)
    return alike[-1] if alike and not is_known else name


def parse_people(texts: Sequence[str]) -> list[FeedId]:
    """Return some texts as feed ids, without repeats. Raises ApiError for anything else."""
    for text in texts:
        if not is_feed_id(text):
            raise ApiError("usage", N_("{id} is not a feed id.", id=clean_line(text, 60)))
    return [FeedId(text) for text in dict.fromkeys(texts)]


def one_of(text: str, choices: Sequence[str]) -> str:
    """Return the choice that a word names, in any case."""
    if (choice := text.strip().casefold()) not in choices:
        raise ApiError("usage", N_("Choose one of: {choices}", choices=", ".join(choices)))
    return choice


def check_quorum(percent: int) -> int:
    """Return a quorum, or raise ApiError if it is not a percentage."""
    if not 0 <= percent <= 100:
        raise ApiError("usage", N_("The share who must answer is between 0 and 100 percent."))
    return percent


def default_deadline(poll: Poll, zone: Zone, now_ms: float) -> int:
    """Return the deadline of a poll whose asker has typed none, usually the end of a day.

    A rota has no deadline of its own, and ends with its last shift.
    """
    if poll.starts:
        return rota.last_deadline(poll)
    if poll.kind.traits.has_dates:
        return _deadline_before(min(poll.numbers), zone, now_ms)
    days = [dates.moment_in(now_ms, zone).date() + dt.timedelta(DURATION_DAYS)]
    # A sign-up that is no rota may still have some dated slots, and stays open through the last.
    if poll.kind.traits.has_slots:
        dated = filter(None, (coming_shift(option, zone, now_ms) for option in poll.options))
        days += [dates.moment_in(shift.span.start_ms, zone).date() for shift in dated]
    return dates.last_minute(max(days), zone)


def _deadline_before(first_ms: int, zone: Zone, now_ms: float) -> int:
    """Return the default deadline of a date poll whose first date starts at ``first_ms``."""
    today = dates.moment_in(now_ms, zone).date()
    days_to_first = (dates.moment_in(first_ms, zone).date() - today).days
    # ``LEAD_DAYS`` before the date, or halfway there if that is later.
    days = min(DURATION_DAYS, max(days_to_first - LEAD_DAYS, days_to_first // 2))
    usual_ms = dates.last_minute(today + dt.timedelta(days), zone)
    if now_ms + NOTICE_MS <= usual_ms < first_ms:
        return usual_ms
    # The date is today, or tomorrow with little of today left. The poll ends when it starts; for a
    # date at midnight, that is the last minute of today.
    if now_ms + HOUR_MS <= first_ms:
        return usual_ms if dates.starts_day(first_ms, zone) else first_ms
    # The date is less than an hour away, or is the whole of today.
    return dates.last_minute(dates.moment_in(now_ms + HOUR_MS, zone).date(), zone)


def _with_options(poll: Poll, typed: Sequence[str], zone: Zone, now_ms: float) -> Poll:
    """Return a new poll with the typed options, each parsed as its kind of poll needs."""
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
            spans = [_parse_new_date(line, zone, now_ms) for line in typed]
            return _checked(_with_sorted_dates(poll, spans, zone))
        case Kind.PLEDGE:
            steps = sorted(
                {_parse_step(step, unit) for line in typed for step in _split_steps(line, unit)}
            )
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
    """Parse a step of a new pledge. If it is no number of people, the error suggests a unit."""
    try:
        return parse_amount(text, unit)
    except ApiError as error:
        if unit:
            raise
        hint = N_("To count something else, such as hours, also give a unit.")
        raise ApiError("usage", error.message, hint) from None


def parse_slot(text: str) -> tuple[str, int]:
    """Return the label of a typed slot, and how many people it needs: 1 unless it says so."""
    match = _SLOT.fullmatch(text)
    return (match[1], parse_amount(match[2], "")) if match else (text, 1)


def _checked(poll: Poll, least: int = 1, most: int = OPTIONS_MAX) -> Poll:
    """Return a poll, unless its options repeat, are too long, or are too few or too many."""
    if len({match_key(parse_line(option)) for option in poll.options}) < len(poll.options):
        raise ApiError("usage", N_("Two options are the same."))
    if not least <= len(poll.options) <= most:
        raise wrong_count(least, most)
    return poll


def wrong_count(least: int, most: int) -> ApiError:
    """Return the error for too few or too many options."""
    message = N_("This kind of question needs {least} to {most} options.", least=least, most=most)
    return ApiError("usage", message)


def _with_sorted_dates(poll: Poll, spans: Iterable[Span], zone: Zone) -> Poll:
    """Return a date poll with these dates, in order.

    Their starts must differ, because other Scuttlebutt programs show only the start of a date.
    """
    ordered = sorted(set(spans), key=lambda span: span.start_ms)
    for earlier, later in pairwise(ordered):
        if earlier.start_ms == later.start_ms:
            start = dates.encode_span(Span(earlier.start_ms), zone)
            raise ApiError("usage", N_("Two dates have the same start: {text}", text=start))
    return dates.with_spans(poll, ordered)


def _as_rota(poll: Poll, weeks: int, zone: Zone, now_ms: float) -> Poll:
    """Return a sign-up as a rota if all its slots have dates to come, or else unchanged.

    With ``weeks`` above 1, the shifts repeat weekly, and each slot must have a date or a weekday.
    """
    weeks_max = OPTIONS_MAX // len(poll.options)
    if not 1 <= weeks <= weeks_max:
        raise ApiError("usage", N_("With these slots, choose 1 to {most} weeks.", most=weeks_max))
    is_weekly = weeks > 1
    dated = []
    undated = []
    for text, needed in zip(poll.options, poll.numbers, strict=True):
        if shift := coming_shift(text, zone, now_ms, is_weekly=is_weekly):
            dated.append(replace(shift, needed=needed))
        else:
            undated.append(text)
    # One undated slot turns all into plain texts. That must not happen by a typing error in one of
    # several dates.
    for text in undated:
        if is_weekly or (dated and shifts.is_mistyped(text, zone, now_ms)):
            message = N_("“{text}” has no clear date in the future.", text=text)
            raise ApiError("usage", message, _NOT_WEEKLY if is_weekly else "")
    if undated:
        return poll
    if is_weekly:
        dated = shifts.weekly(dated, weeks, zone)
    return _checked(shifts.with_shifts(poll, dated, zone))


def coming_shift(
    text: str, zone: Zone, now_ms: float, *, is_weekly: bool = False
) -> shifts.Shift | None:
    """Return a slot's text as a shift; None unless it clearly has one date that is still to come.

    With ``is_weekly``, a weekday is enough. Otherwise it needs a day and a month.
    """
    shift = shifts.find_shift(text, zone, now_ms, takes_weekday=is_weekly)
    if shift is None or shift.span.start_ms >= now_ms + DURATION_MS_MAX:
        return None
    return shift if _is_to_come(shift.span, zone, now_ms) else None


def _is_to_come(span: Span, zone: Zone, now_ms: float) -> bool:
    """Return whether a date has not begun, or is the whole of today."""
    today = dates.whole_day(dates.moment_in(now_ms, zone).date(), zone)
    return span.start_ms > now_ms or span == today


def _without_unit(text: str, unit: str) -> str:
    """Remove a unit, or another spelling of its currency, from before and after a number.

    Without a unit, it removes "people". The result is in lower case.
    """
    plain = unicodedata.normalize("NFKC", text).casefold()
    name = unicodedata.normalize("NFKC", unit).casefold()
    names = [re.escape(name)] if name else [_PEOPLE]
    # "Sc" is the category of currency signs. A symbol such as "CA$" is also accepted as just "$".
    if name and any(unicodedata.category(sign) == "Sc" for sign in plain):
        from babel.numbers import get_currency_symbol  # noqa: PLC0415 (slow to import)

        symbol = get_currency_symbol(name[:3].upper(), "en").casefold()
        if not symbol.isalnum():
            names += [re.escape(symbol), re.escape(symbol[-1])]
    names += map(re.escape, currencies.spellings_of(name))
    affix = "|".join(sorted(names, key=len, reverse=True))  # "euros" before "eur"
    plain = re.sub(rf"^(?:{affix})|(?:{affix})$", "", plain.strip())
    # The Arabic decimal mark, the Arabic mark for thousands, and a curly apostrophe.
    return plain.translate({0x66B: ",", 0x66C: " ", 0x2019: "'"}).strip()


def _split_steps(line: str, unit: str) -> list[str]:
    """Split a line into the texts of a pledge's steps. Raises ApiError if that is ambiguous.

    A semicolon, a slash, or a comma with a space always separates steps. A bare comma or space may
    also be part of a number, and separates only in a line that has none of those.
    """
    line = re.sub(r"(?<=\d)[.,]-", "", line)  # as in "120,- €"
    parts = [_without_unit(part, unit) for part in re.split(r"[;/\u061b]|, ", line)]
    # No step begins with a zero and another digit, so "1,000" is one number.
    if len(parts) == 1 and not re.search(r"[, ]0\d", parts[0]):
        pieces = " ".join(split_commas(parts[0])).split()
        parts = [_without_unit(piece, unit) for piece in pieces]
        if any(_may_be_one_number(*pair, unit) for pair in pairwise(parts)):
            raise ApiError(
                "usage",
                N_("In “{text}” it is not clear where a step ends.", text=clean_line(line, 30)),
                N_("Write numbers like 1500 or 12.50, and put a semicolon between steps."),
            )
    return [part.strip(", ") for part in parts if part.strip(", ")]


def _may_be_one_number(left: str, right: str, unit: str) -> bool:
    """Return whether two neighbouring steps look like one number, such as 1,500 or 12,50."""
    if not (left.isdecimal() and right.isdecimal()):
        return False
    first = int(left)
    second = int(right)
    # It could be a mark for thousands, unless the two rise as steps would.
    if len(right) == 3:
        return len(left) <= 3 and not first < second <= STEP_RATIO_MAX * first
    # With a unit it could be a decimal mark: if the two do not rise, or as in 7,5 and 12,50. After
    # a round number, as in 10,50, a second step is assumed.
    is_half = right in ("5", "50") and first % 5 != 0
    return bool(unit) and len(right) < 3 and (second <= first or is_half)


def _listed_numbers(choice: int | str) -> Sequence[int | str]:
    """Split a list such as 1,3; leave anything else whole."""
    parts = " ".join(split_commas(str(choice))).split()
    is_list = len(parts) > 1 and all(re.fullmatch(r"\d\d?", part) for part in parts)
    return parts if is_list else [choice]


def _parse_new_date(text: str, zone: Zone, now_ms: float) -> Span:
    """Parse a date of a new poll.

    2031-01-09 14:00-05:00 is first tried as a time with an offset from UTC, and only then as a
    range, because scripts for Lichen 0.2.0 rely on that.
    """
    return _coming_offset_time(text, zone, now_ms) or _parse_date(text, zone, now_ms)


def _coming_offset_time(text: str, zone: Zone, now_ms: float) -> Span | None:
    """Return a text as a time with an offset from UTC; None if it is not one, or out of range.

    Today's midnight has passed, but stands for the whole of today.
    """
    span = dates.find_offset_time(text, zone, now_ms)
    if span is None:
        return None
    today = dates.whole_day(dates.moment_in(now_ms, zone).date(), zone)
    if span.start_ms == today.start_ms:
        return today
    return span if now_ms < span.start_ms < now_ms + DURATION_MS_MAX else None


def _parse_date(text: str, zone: Zone, now_ms: float) -> Span:
    """Parse an option of a date poll, which must be to come. A whole day may be today."""
    span = _parse_span(text, zone, now_ms)
    check_coming(text, span, zone, now_ms)
    return span


def _parse_span(text: str, zone: Zone, now_ms: float) -> Span:
    """Parse a date with the strict grammar, or else with the lenient one."""
    try:
        return dates.parse_span(text, zone, now_ms)
    except ApiError as refusal:
        return _freehand_date(text, zone, now_ms, refusal)


def _parse_deadline(text: str, zone: Zone, now_ms: float) -> int:
    try:
        return dates.parse_deadline(text, zone, now_ms)
    except ApiError as refusal:
        span = _freehand_date(text, zone, now_ms, refusal)
        # A deadline is never a range.
        if span.end_ms:
            raise
        return dates.parse_deadline(dates.encode_span(span, zone), zone, now_ms)


def _freehand_date(text: str, zone: Zone, now_ms: float, refusal: ApiError) -> Span:
    """Parse a date with the lenient grammar of the web forms, or raise the strict one's refusal.

    The strict grammar is tried first, so that the spellings which scripts use keep their meaning.
    """
    from lichen.appkit.freehand.lines import find_date  # noqa: PLC0415 (rarely needed)

    if span := find_date(text, zone, now_ms):
        return span
    raise refusal


def check_coming(text: str, span: Span, zone: Zone, now_ms: float) -> None:
    """Raise ApiError if a typed date has begun, or is too far away."""
    if not _is_to_come(span, zone, now_ms):
        if span.end_ms and now_ms < span.end_ms:
            raise ApiError("usage", N_("“{text}” has already begun.", text=text))
        raise ApiError("usage", N_("“{text}” has passed.", text=text))
    if span.start_ms >= now_ms + DURATION_MS_MAX:
        raise ApiError("usage", N_("“{text}” is not within the next hundred years.", text=text))


def _parse_choice(poll: Poll, choice: int | str, now_ms: float) -> int:
    """Return the index of the one option that an index or a typed text stands for."""
    if isinstance(choice, int) and not 0 <= choice < len(poll.options):
        raise ApiError(
            "usage",
            N_("“{text}” is not one of the options.", text=clean_line(str(choice), 30)),
            N_(
                "A number is a position, counted from 0. Or give one of these as a text: {choices}",
                choices=", ".join(_typable_options(poll)),
            ),
        )
    indexes = [choice] if isinstance(choice, int) else _matching_options(poll, choice, now_ms)
    if len(indexes) == 1 and 0 <= indexes[0] < len(poll.options):
        return indexes[0]
    excerpt = clean_line(str(choice), 30)
    if len(indexes) > 1:
        message = N_("“{text}” fits several options.", text=excerpt)
    else:
        message = N_("“{text}” is not one of the options.", text=excerpt)
    hint = N_("Choose one of: {choices}", choices=", ".join(_typable_options(poll)))
    raise ApiError("usage", message, hint)


def _typable_options(poll: Poll) -> Sequence[str]:
    """Return the options for the hint of an error, with their positions if those can be typed."""
    labels = typed_options(poll)
    if not is_numbered(poll.kind, poll.options):
        return labels
    return [f"{number} ({label})" for number, label in enumerate(labels, 1)]


def _matching_options(poll: Poll, text: str, now_ms: float) -> list[int]:
    """Return the indexes of the options that a text can mean.

    The first of these that applies decides: a step, the exact text, the text in another spelling, a
    position, a date, or the beginning of a text. A position may be out of range.
    """
    if poll.kind.traits.has_steps:
        step = parse_amount(text, poll.unit)
        return [poll.numbers.index(step)] if step in poll.numbers else []
    line = pinned_line(text, LINE_CHARACTERS_MAX)
    if line in poll.options:
        return [poll.options.index(line)]
    typed_key = match_key(line)
    option_keys = [*map(match_key, typed_options(poll))]
    typed_key = SYNONYMS.get(typed_key, typed_key) if poll.kind.traits.fixed_options else typed_key
    if typed_key in option_keys:
        return [option_keys.index(typed_key)]
    if typed_key.isdecimal():  # 1 is not the beginning of 10
        return [int(typed_key) - 1] if is_numbered(poll.kind, option_keys) else []
    if poll.kind.traits.has_dates:
        return _date_matches(poll, line, now_ms)
    indexes = [
        index for index, key in enumerate(option_keys) if typed_key and key.startswith(typed_key)
    ]
    if poll.starts and not indexes:
        indexes = _shift_matches(poll, line, now_ms)
    labels = [(option, index) for index, option in enumerate(poll.options)]
    return indexes or named_as(line, labels, takes_prefix=True)


def _date_matches(poll: Poll, text: str, now_ms: float) -> list[int]:
    """Return the indexes of the dates or shifts that are on a typed day, or at a typed time."""
    zone = zone_of(poll.zone)
    today, *days = (dates.moment_in(at_ms, zone).date() for at_ms in (now_ms, *poll.times))
    if indexes := [index for index, day in enumerate(days) if _names_day(text, day, today)]:
        return indexes
    with_offset = dates.find_offset_time(text, zone, now_ms) if poll.kind.traits.has_dates else None
    if with_offset and (indexes := _time_matches(poll, with_offset)):
        return indexes
    with suppress(ApiError):
        return _time_matches(poll, _parse_span(text, zone, now_ms))
    return []


def _time_matches(poll: Poll, meant: Span) -> list[int]:
    """Return the indexes of the dates or shifts with this start, and with this end if it has one.

    A whole day does not match the time at which it starts.
    """
    return [
        index
        for index, span in enumerate(dates.spans_of(poll))
        if span.start_ms == meant.start_ms
        and meant.end_ms in (None, span.end_ms)
        and index not in (poll.days or ())
    ]


def _shift_matches(poll: Poll, text: str, now_ms: float) -> list[int]:
    """Return the indexes of the shifts with a typed date, whose names begin with any typed name.

    A shift whose whole label was typed wins over those whose names only begin alike.
    """
    zone = zone_of(poll.zone)
    shift = shifts.find_shift(text, zone, now_ms, takes_weekday=False)
    if shift is None:
        return _date_matches(poll, text, now_ms)
    date = dates.encode_span(shift.span, zone) if shift.name else text
    labels = {index: match_key(poll.options[index]) for index in _date_matches(poll, date, now_ms)}
    whole_label = match_key(shifts.label_of(shift, zone))
    if exact := [index for index, label in labels.items() if label == whole_label]:
        return exact
    name = match_key(shift.name)
    return [index for index, label in labels.items() if label.startswith(name)]


def _names_day(text: str, day: dt.date, today: dt.date) -> bool:
    """Return whether a text can mean a day. A weekday means every such day, not only the next."""
    with suppress(ApiError):
        from_today = parse_day(text, today)
        from_tomorrow = parse_day(text, today + dt.timedelta(1))
        # A text such as "tomorrow" or "3d" moves with today, and means just one day.
        if (from_tomorrow - from_today).days == 1:
            return day == from_today
        # Any other means the next such day. Counted from ``day``, that is ``day`` if it fits.
        return day == parse_day(text, day)
    return False
