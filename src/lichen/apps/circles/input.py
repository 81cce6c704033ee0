"""Parses what people type into questions and answers. Errors are ApiError, and name the cause."""

import datetime as dt
import re
import unicodedata
from collections.abc import Sequence
from contextlib import suppress

from msgspec.structs import replace

from lichen.apps.circles import api
from lichen.apps.circles.board import DAY_MS
from lichen.apps.circles.content import (
    CHOICE,
    DATE,
    FIXED_OPTIONS,
    KINDS,
    LINE_CHARACTERS_MAX,
    NUMBER_MAX,
    OPTIONS_MAX,
    PARTS,
    PLEDGE,
    PROPOSAL,
    SIGN_UP,
    STEPS_MAX,
    TASK,
    Question,
    encode_time,
)
from lichen.feed.circles import RULES
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_feed_id
from lichen.sdk import (
    ApiError,
    Statement,
    Zone,
    clean_line,
    local_zone,
    parse_day,
    parse_time,
    parse_zone,
    span_s,
)
from lichen.text.lines import split_commas
from lichen.words import N_

DURATION_MS = 7 * DAY_MS
"""How long a question is open unless the asker says otherwise."""
DURATION_MS_MAX = 100 * 365 * DAY_MS
SYNONYMS = {"yes": "agree", "no": "disagree", "veto": "block", "take": "taken"}
_NUMBER = re.compile(r"(\d+|\d{1,3}(?:[.,' ]\d{3})+|\d{1,2}(?:,\d\d)+,\d{3})(?:[.,](\d\d?))?")
_SLOT = re.compile(r"(.+?)(?: ?= ?|: |(?<!\d):| [x\u00d7] ?| ?\((?=\d+\)))(\d{1,4})\)?")
_UNSIGNED = Statement(MsgId(""), FeedId(""), 0, {})


def parse_question(request: api.Ask, now_ms: float) -> Question:
    """Return the question of a request, without its place."""
    kind, title = one_of(request.kind, KINDS), parse_line(request.title)
    if not title:
        raise ApiError("usage", N_("A question needs a title."))
    zone = parse_zone(request.zone) if request.zone.strip() else local_zone(is_needed=True)
    unit = parse_line(request.unit) if kind == PLEDGE else ""
    typed = [line for each in request.options if (line := parse_line(each))]
    options, numbers = _parse_options(kind, typed, unit, zone, now_ms)
    question = Question(
        statement=_UNSIGNED,
        kind=kind,
        title=title,
        body=request.body.replace("\r\n", "\n").strip(),
        options=options,
        numbers=numbers,
        unit=unit,
        zone=zone.name if kind == DATE else "",
        rule=one_of(request.rule, RULES),
        quorum=check_quorum(request.quorum) if kind == PROPOSAL else 0,
        counts_people=request.count_people,
    )
    return with_deadline(question, request.until, zone, now_ms)


def with_deadline(question: Question, text: str, zone: Zone, now_ms: float) -> Question:
    """Return a question with the typed deadline; without one, with the usual."""
    if question.kind == TASK:
        return question
    deadline_ms = now_ms + DURATION_MS
    if text.strip():
        seconds = span_s(text.strip().removeprefix("in "))
        last = dt.time(23, 59)
        deadline_ms = now_ms + 1000 * seconds if seconds else _parse_time(text, zone, now_ms, last)
    elif question.kind == DATE:  # so that it is closed before the first date
        first_ms = min(question.numbers)
        deadline_ms = min(deadline_ms, max(first_ms - 2 * DAY_MS, (now_ms + first_ms) / 2))
        deadline_ms = max(deadline_ms, now_ms + DAY_MS / 24)
    if not now_ms < deadline_ms < now_ms + DURATION_MS_MAX:
        raise ApiError("usage", N_("The deadline must be in the future, within a hundred years."))
    return replace(question, deadline_ms=-(-int(deadline_ms) // 1000) * 1000)


def parse_choices(question: Question, given: Sequence[int | str], now_ms: float) -> tuple[int, ...]:
    """Return the options that some indexes or typed texts stand for."""
    return tuple(sorted({_parse_choice(question, each, now_ms) for each in given}))


def parse_amount(text: str, unit: str) -> int:
    """Return a positive number: with a unit in hundredths, else whole.

    There are at most two decimals, so three digits after a separator are always thousands.
    """
    plain = unicodedata.normalize("NFKC", text).casefold().replace(unit.casefold() or " ", " ")
    plain = plain.translate({0x66B: ",", 0x66C: " ", 0x2019: "'"})
    signless = "".join(sign for sign in plain if unicodedata.category(sign) != "Sc")
    found = _NUMBER.fullmatch(signless.strip().removesuffix(",-").removesuffix(".-"))
    if found is not None and len(found[1]) < LINE_CHARACTERS_MAX:
        whole, parts = int(re.sub(r"\D", "", found[1])), int((found[2] or "").ljust(2, "0"))
        number = whole * PARTS + parts if unit else 0 if parts else whole
        if 0 < number < NUMBER_MAX and not re.match(r"0\D\d{3}", found[0]):
            return number
    shown = clean_line(text, 30)
    if unit:
        hint = N_("Write a positive number with at most two decimals, such as 12.50.")
        raise ApiError("usage", N_("“{text}” is not an amount.", text=shown), hint)
    raise ApiError("usage", N_("“{text}” is not a number of people.", text=shown))


def parse_line(text: str, most: int = LINE_CHARACTERS_MAX) -> str:
    """Return a text as one line, unless it is too long."""
    line = clean_line(text, most + 1)
    if len(line) > most:
        shown = clean_line(line, 30)
        raise ApiError(
            "invalid", N_("“{text}” has more than {most} characters.", text=shown, most=most)
        )
    return line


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
    """Return a quorum."""
    if not 0 <= percent <= 100:
        raise ApiError("usage", N_("The share who must answer is between 0 and 100 percent."))
    return percent


def _parse_options(
    kind: str, typed: Sequence[str], unit: str, zone: Zone, now_ms: float
) -> tuple[tuple[str, ...], tuple[int, ...]]:
    """Return the options of a new question, and their numbers."""
    if kind in FIXED_OPTIONS:
        if typed:
            raise ApiError("usage", N_("A proposal or a task has no options of its own."))
        return FIXED_OPTIONS[kind], ()
    options, numbers = list(typed), []
    if kind == PLEDGE:
        numbers = sorted({parse_amount(each, unit) for line in typed for each in _steps(line)})
        options = [*map(str, numbers)]
    elif kind == DATE:
        numbers = sorted({_parse_date(each, zone, now_ms) for each in typed})
        options = [*map(encode_time, numbers)]
    elif kind == SIGN_UP:
        slots = [_SLOT.fullmatch(each) or (each, each, "1") for each in typed]
        options, numbers = [each[1] for each in slots], [max(1, int(each[2])) for each in slots]
    if len({each.casefold() for each in options}) < len(options):
        raise ApiError("usage", N_("Two options are the same."))
    least, most = 2 if kind == CHOICE else 1, STEPS_MAX if kind == PLEDGE else OPTIONS_MAX
    if not least <= len(options) <= most:
        words = N_("This kind of question needs {least} to {most} options.", least=least, most=most)
        raise ApiError("usage", words)
    return tuple(options), tuple(numbers)


def _steps(line: str) -> list[str]:
    """Split a list of steps. A bare comma separates them, unless zeros follow as in 1,000."""
    parts = re.split(r"[;/]|, |\s(?!\d{3}\b)(?=\d)|\s(?=[1-9]\d\d\b)", line)
    if len(parts) == 1 and not re.search(r",0\d", line):
        parts = split_commas(line)
    return [each.strip(", ") for each in parts if re.search(r"\w", each)]


def _parse_date(text: str, zone: Zone, now_ms: float) -> int:
    """Parse an option of a date poll. Midnight stands for the whole day."""
    epoch_ms = _parse_time(text, zone, now_ms, dt.time())
    if not now_ms - DAY_MS < epoch_ms < now_ms + DURATION_MS_MAX:
        raise ApiError("usage", N_("“{text}” is not within the next hundred years.", text=text))
    return epoch_ms


def _parse_time(text: str, zone: Zone, now_ms: float, usual: dt.time) -> int:
    """Parse a date with a time, or a date alone, which gets the ``usual`` time."""
    now = dt.datetime.fromtimestamp(now_ms / 1000, zone.rules)
    try:
        moment = dt.datetime.combine(parse_day(text, now.date()), usual, zone.rules)
    except ApiError as error:
        try:
            moment = parse_time(text, zone, now, now)
        except ApiError:
            if ":" in text:
                raise
            raise error from None
    return int(moment.timestamp()) * 1000


def _parse_choice(question: Question, given: int | str, now_ms: float) -> int:
    options = [each.casefold() for each in question.options]
    found = [given] if isinstance(given, int) else _matches(question, options, given, now_ms)
    if len(found) != 1 or not 0 <= found[0] < len(options):
        listed = [f"{number} ({each})" for number, each in enumerate(question.options, 1)]
        if question.kind == PLEDGE:
            listed = [f"{n / PARTS:.2f}" if question.unit else str(n) for n in question.numbers]
        raise ApiError(
            "usage",
            N_("“{text}” is not one of the options.", text=clean_line(str(given), 30)),
            N_("Choose one of: {choices}", choices=", ".join(listed)),
        )
    return found[0]


def _matches(question: Question, options: list[str], text: str, now_ms: float) -> list[int]:
    """Return the options that a text can mean: by step, text, number, date or beginning."""
    word, numbers = clean_line(text, LINE_CHARACTERS_MAX).casefold(), question.numbers
    if question.kind == PLEDGE:
        step = parse_amount(text, question.unit)
        return [numbers.index(step)] if step in numbers else []
    word = SYNONYMS.get(word, word) if question.kind in FIXED_OPTIONS else word
    if word in options:
        return [options.index(word)]
    if word.isdecimal():
        return [int(word) - 1]
    if question.kind != DATE:
        return [index for index, each in enumerate(options) if word and each.startswith(word)]
    zone = zone_of(question.zone)
    with suppress(ApiError):
        day = parse_day(text, dt.datetime.fromtimestamp(now_ms / 1000, zone.rules).date())
        days = (dt.datetime.fromtimestamp(each / 1000, zone.rules).date() for each in numbers)
        return [index for index, each in enumerate(days) if each == day]
    epoch_ms = _parse_time(text, zone, now_ms, dt.time())
    return [index for index, each in enumerate(numbers) if each == epoch_ms]


def zone_of(name: str) -> Zone:
    """Return the zone that a question names, or the local zone if it is unknown."""
    with suppress(ApiError):
        return parse_zone(name) if name else local_zone()
    return local_zone()
