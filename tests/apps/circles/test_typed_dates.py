"""Whatever people type is read rightly, or questioned before it is signed."""

import datetime as dt
import re
from collections.abc import Iterator
from pathlib import Path

import pytest
from babel.dates import get_day_names, get_month_names
from hypothesis import given
from hypothesis import strategies as st

from lichen.appkit.freehand.days import order_in
from lichen.apps.circles import api
from lichen.apps.circles.freehand.lists import Reader, Reading
from lichen.apps.circles.input import parse_new_poll, with_ranges
from lichen.apps.circles.kinds import Kind
from lichen.apps.circles.preview import exact_deadline, exact_options
from lichen.sdk import ApiError, parse_zone

TODAY = dt.date(2027, 1, 4)
NOW_MS = dt.datetime(2027, 1, 4, 10, tzinfo=dt.UTC).timestamp() * 1000
ZONE = parse_zone("Europe/Berlin")
KINDS = {"date": Kind.DATE, "shift": Kind.SIGN_UP}
LOCALES = ("en_GB", "de", "fr", "es", "pt", "ar")


def examples() -> Iterator[tuple[Kind, str, str, str]]:
    text = Path(__file__).with_name("typed_dates.txt").read_text(encoding="utf-8")
    for kind, locale, section in re.findall(r"(?ms)^\[(\w+) (\w+)\]\n(.*?)(?=^\[|\Z)", text):
        for typed, meant in re.findall(r"(?m)^(.+) => (.+)$", section):
            yield KINDS[kind], locale, typed.replace("<tab>", "\t"), meant


def signed(kind: Kind, options: list[str]) -> str:
    request = with_ranges(api.Ask(kind, "Fair", options=options, zone=ZONE.name))
    return "\n".join(exact_options(parse_new_poll(request, NOW_MS)))


def in_form(kind: Kind, locale: str, typed: str) -> Reading:
    """Return what the preview shows. A refusal is a notice without options."""
    reader = Reader(ZONE, NOW_MS, order_in(locale))
    try:
        reading = (reader.read_dates if kind == Kind.DATE else reader.read_slots)([typed])
        return Reading([signed(kind, reading.options)], reading.notices)
    except ApiError as refusal:
        return Reading([], [refusal.message])


def in_method(kind: Kind, typed: str) -> Reading:
    try:
        return Reading([signed(kind, [typed])], Reader(ZONE, NOW_MS).doubts(kind, [typed]))
    except ApiError as refusal:
        return Reading([], [refusal.message])


def test_the_examples_cover_all_languages() -> None:
    assert {*LOCALES} <= {locale for _kind, locale, _typed, _meant in examples()}


@pytest.mark.parametrize(("kind", "locale", "typed", "meant"), [*examples()])
def test_an_example_is_right_or_questioned(kind: Kind, locale: str, typed: str, meant: str) -> None:
    form = in_form(kind, locale, typed)
    assert form.notices if meant.startswith("?") else form.options == [meant]
    method = in_method(kind, typed)
    assert method.notices or method.options == [meant.removeprefix("? ")]


@pytest.mark.parametrize(
    ("locale", "typed"),
    [
        ("en_GB", "Gate Sat 16th 10-12 x2"),
        ("en_GB", "Grill,16/1/2027,10:00,12:00,3"),
        ("en_GB", "Table 2, 2027-01-16 10:00-12:00 = 3"),
        ("de", "Theke Sa 16.1. 18-20 Uhr, 2 Personen"),
        ("fr", "Buvette samedi 16 de 14h à 16h, 3 bénévoles"),
        ("pt", "Sábado de limpeza 16/01 das 9h às 12h = 4"),
    ],
)
def test_a_clear_shift_is_not_questioned(locale: str, typed: str) -> None:
    assert in_form(Kind.SIGN_UP, locale, typed).notices == []


@pytest.mark.parametrize(
    ("typed", "read", "other"),
    [
        ("samedi 16 à 18h", "2027-01-09 16:00-18:00", "2027-01-16 18:00"),
        ("16.1. 5:30-7:00 Uhr", "2027-01-16 17:30-19:00", "2027-01-16 05:30-07:00"),
        ("Sa 16.01", "2027-01-09 16:01", "2027-01-16"),
    ],
)
def test_a_method_keeps_its_reading_and_names_the_other(typed: str, read: str, other: str) -> None:
    reading = in_method(Kind.DATE, typed)
    assert reading.options == [read]
    assert f"If you mean “{other}”" in reading.notices[0]


def test_a_weekly_shift_may_have_its_number_of_people_after_the_weekday() -> None:
    reading = Reader(ZONE, NOW_MS, is_weekly=True).read_slots(["Lixo sábado 4 vagas"])
    assert reading.options == ["Lixo, 2027-01-09 = 4"]
    assert "number of people" in reading.notices[0]


def test_a_deadline_takes_a_weekday_with_its_number() -> None:
    def deadline(typed: str) -> str:
        request = api.Ask("proposal", "Fair", until=typed, zone=ZONE.name)
        return exact_deadline(parse_new_poll(request, NOW_MS))

    for typed in "samedi 16 à 18h", "sábado 16 a las 18:00", "Samstag, den 16. um 18 Uhr":
        assert deadline(typed) == "2027-01-16 17:00:00 UTC"
    assert deadline("Saturday the 16th") == "2027-01-16 22:59:00 UTC"
    for typed in "samedi 17 à 18h", "Sunday 16th", "16 Jan 18h 2":
        with pytest.raises(ApiError):
            deadline(typed)


@st.composite
def typed_lines(draw: st.DrawFn) -> tuple[Kind, str, str, int | None]:
    """Return a kind, a locale, a line of parts in any order, and the weekday that it names."""
    kind = draw(st.sampled_from([*KINDS.values()]))
    locale = draw(st.sampled_from(LOCALES))
    day = TODAY + dt.timedelta(draw(st.integers(1, 60)))
    weekday = draw(st.none() | st.just(day.weekday()) | st.integers(0, 6))
    numbers = {
        "d": day.day,
        "m": day.month,
        "month": get_month_names(locale=locale)[day.month],
        "h": draw(st.integers(1, 22)),
        "e": draw(st.integers(1, 23)),
        "n": draw(st.integers(2, 40)),
    }
    date = draw(st.sampled_from(["{d}", "{d}.{m}.", "{d}/{m}/2027", "{d} {month}"]))
    times = ["", "{h}:30", "à {h}h", "a las {h}", "{h}-{e}", "{h}:15-{e}:45 Uhr", "{h}:00,{e}:00"]
    parts = [date, draw(st.sampled_from(times))]
    if kind == Kind.SIGN_UP:
        parts += ["Grill", draw(st.sampled_from(["", "{n}", "{n} vagas", "x{n}", "({n} Plätze)"]))]
    if weekday is not None:
        name = get_day_names(locale=locale)[weekday]
        parts = draw(st.sampled_from([[f"{name} {date}", *parts[1:]], [name, *parts]]))
    parts = draw(st.just(parts) | st.permutations(parts))
    separator = draw(st.sampled_from([" ", ", ", ",", ";", "\t"]))
    return kind, locale, separator.join(filter(None, parts)).format_map(numbers), weekday


@given(typed_lines())
def test_every_number_is_used_or_reported_and_a_weekday_matches(
    line: tuple[Kind, str, str, int | None],
) -> None:
    kind, locale, typed, weekday = line
    for reading in in_form(kind, locale, typed), in_method(kind, typed):
        if reading.notices:
            continue
        (option,) = reading.options
        read = re.search(r"(\d{4}-\d\d-\d\d)[\d :=-]*$", option)
        if read is None:  # a job, which keeps its text: "Grill 5" has no sign of a date
            assert not re.search(r"\d[:/-]\d|\dh", typed), option
            continue
        assert weekday in (None, dt.date.fromisoformat(read[1]).weekday()), option
        unused = [int(digits) for digits in re.findall(r"\d+", read[0])]
        for number in sorted(map(int, re.findall(r"\d+", typed)), reverse=True):
            used = number if number in unused else (number + 12) % 24
            assert used in unused, option
            unused.remove(used)


@pytest.mark.parametrize(
    ("heading", "is_questioned"), [("Room", True), ("KW", True), ("People", False)]
)
def test_a_heading_says_whether_a_column_counts_people(heading: str, is_questioned: bool) -> None:
    rows = [f"Job\tDate\tTime\t{heading}", "Bar\t16/1/2027\t10-12\t4", "Gate\t16/1/2027\t10-12\t5"]
    notices = Reader(ZONE, NOW_MS).read_slots(rows).notices
    assert ["“4” is read as the number of people" in notice for notice in notices] == [
        True
    ] * is_questioned


def test_a_name_that_begins_like_a_weekday_is_not_questioned() -> None:
    assert in_form(Kind.SIGN_UP, "fr", "Montage 16/01 9h-12h = 2").notices == []
    assert in_form(Kind.SIGN_UP, "de", "Montagsdienst 16.1. 9-12 = 2").notices
