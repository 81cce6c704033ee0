"""A word that can be a weekday or a month is refused on every day, wherever dates are typed."""

import datetime as dt
from collections.abc import Callable

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from lichen.appkit import spans
from lichen.appkit.checks import find_past_day
from lichen.appkit.freehand import days, lines, reader
from lichen.apps.circles import api
from lichen.apps.circles.freehand.lists import Reader
from lichen.apps.circles.input import parse_new_poll
from lichen.apps.circles.kinds import Kind
from lichen.node.times.moments import weekday_or_month
from lichen.sdk import ApiError, parse_day, parse_past, parse_time, parse_zone

ZONE = parse_zone("Europe/Paris")
WORDS = sorted(days._months().keys() & days._weekdays().keys())
TODAYS = st.dates(dt.date(2026, 1, 1), dt.date(2054, 1, 1))
TIMES = ("", " à 18h", " 18:30", ", 18h30", " a las 18", " de 18h à 20h", " 10:00-12:00")


def noon(today: dt.date) -> dt.datetime:
    return dt.datetime.combine(today, dt.time(12), ZONE.rules)


def test_both_readers_know_the_same_open_words() -> None:
    names = days._months().keys() | days._weekdays().keys()
    assert "mar" in WORDS
    assert sorted(name for name in names if weekday_or_month(f"{name} 13")) == WORDS


@given(
    today=TODAYS,
    word=st.sampled_from(WORDS),
    form=st.sampled_from(["{} {}", "{}. {}", "{}.{}", "{}. {:02}"]),
    number=st.integers(1, 31),
    time=st.sampled_from(TIMES),
)
@example(today=dt.date(2027, 1, 4), word="mar", form="{}. {}", number=13, time=" à 18h")
@example(today=dt.date(2029, 3, 1), word="mar", form="{} {}", number=13, time="")  # a Tuesday too
def test_an_open_word_is_refused(
    today: dt.date, word: str, form: str, number: int, time: str
) -> None:
    day = form.format(word, number)
    typed = day + time
    now = noon(today)
    now_ms = now.timestamp() * 1000
    lists = Reader(ZONE, now_ms)
    assert lists.doubts(Kind.SIGN_UP, [f"Bar {typed}"])
    assert lines.find_date(typed, ZONE, now_ms) is None
    readers: tuple[Callable[[], object], ...] = (
        lambda: reader.read_date(typed, ZONE, now_ms, "day"),
        lambda: reader.read_end(typed, int(now_ms), ZONE, now_ms, "day"),
        lambda: lists.read_dates([typed]),
        lambda: lists.read_slots([f"Bar {typed}"]),
        lambda: lists.read_slots(["Cake", f"Mar del Plata {typed}"]),
        lambda: parse_day(day, today),
        lambda: find_past_day(day, today),
        lambda: parse_past(day, now),
        lambda: parse_time(f"{day} à 18h", ZONE, now),
        lambda: spans.parse_span(typed, ZONE, now_ms),
        lambda: parse_new_poll(api.Ask("date", "Fair", options=[typed], zone=ZONE.name), now_ms),
        lambda: parse_new_poll(api.Ask("proposal", "Fair", until=day, zone=ZONE.name), now_ms),
    )
    for read in readers:
        with pytest.raises(ApiError, match="can be a weekday or a month"):
            read()


@pytest.mark.parametrize(
    ("typed", "meant"),
    [
        *((typed, "2027-04-13") for typed in ("mar. 13 avril", "mar 13 de abril", "mar. 13/04")),
        *((typed, "2027-03-13") for typed in ("sam. 13 mar.", "Sat Mar 13", "13 Mar", "Mar 13th")),
        ("Mar 13, 2027", "2027-03-13"),
        ("mar. 16 mar.", "2027-03-16"),
        ("mar. à 18h", "2027-01-05 18:00"),
    ],
)
def test_the_rest_of_a_date_can_settle_the_word(typed: str, meant: str) -> None:
    now_ms = noon(dt.date(2027, 1, 4)).timestamp() * 1000
    span = spans.parse_span(typed, ZONE, now_ms)
    assert spans.encode_span(span, ZONE) == meant
    assert reader.read_date(typed, ZONE, now_ms, "day") == (span, [])


def test_scripts_can_still_write_march_in_english() -> None:
    now = noon(dt.date(2027, 1, 4))
    now_ms = now.timestamp() * 1000
    assert (
        parse_day("Mar 13", now.date()) == parse_day("Mar. 13", now.date()) == dt.date(2027, 3, 13)
    )
    assert parse_time("Mar 13 18:00", ZONE, now).month == 3
    for typed in "Mar 13", "Mar 13 - 18:00", "Mar 13 10:00-12:00":
        assert spans.encode_span(spans.parse_span(typed, ZONE, now_ms), ZONE).startswith(
            "2027-03-13"
        )
        assert Reader(ZONE, now_ms).doubts(Kind.DATE, [typed])
        previews = (
            reader.read_date(typed, ZONE, now_ms, "day")[1],
            Reader(ZONE, now_ms).read_slots([f"Bar {typed}"]).notices,
        )
        for notices in previews:
            assert any("If it is a weekday" in notice for notice in notices)
    for typed in "Mar. 13 à 18h", "Mar. 13 à 18:00", "Mar 13 a las 18:00", "Mar. 13 de 18h à 20h":
        with pytest.raises(ApiError, match="can be a weekday or a month"):
            reader.read_date(typed, ZONE, now_ms, "day")
        with pytest.raises(ApiError, match="can be a weekday or a month"):
            spans.parse_span(typed, ZONE, now_ms)
