"""Dates with an end, whole days, the shifts of a rota, and options in several spellings."""

import datetime as dt

import pytest
from msgspec.structs import replace

from lichen.apps.circles import api, rota
from lichen.apps.circles.content import Poll
from lichen.apps.circles.input import (
    ambiguous_dates,
    parse_choices,
    parse_guest,
    parse_new_poll,
    poll_to_ask_again,
    typed_options,
    with_dates,
    with_ranges,
)
from lichen.sdk import ApiError, parse_zone


def ms(text: str) -> int:
    return int(dt.datetime.fromisoformat(f"{text}Z").timestamp()) * 1000


NOW_MS = ms("2031-01-01 11:00")  # a Wednesday; noon in Berlin


def ask(kind: str, *options: str, zone: str = "Berlin", weeks: int = 1, until: str = "") -> Poll:
    request = api.Ask(kind, "Title", options=[*options], zone=zone, weeks=weeks, until=until)
    return parse_new_poll(request, NOW_MS)


@pytest.mark.parametrize(
    "text",
    [
        "9 Jan 10:00-12:00",
        "9 Jan 10-12",
        "9 Jan,10-noon",
        "9 janv. de 10 h 00 à midi",
        "Jan 9 10 \u2013 12",
        "Thu 9 Jan 2031, 10.00\u201412.00",
        "9 Jan: from 10 to 12",
        "9 Jan 10am-12PM",
        "9 Jan 10-12 p.m.",
        "9 Jan 04-06 America/New_York",
        "9 Jan 4-6 am EST",
        "9 Jan 6-8 UTC-3",
        "9.1. 10-12 Uhr",
        "am 9. Januar von 10 bis 12 Uhr",
        "9 de enero de 10 a 12",
        "9 de enero de 2031 desde las 10 hasta las 12",
        "le 9 janvier de 10h à 12h00",
        "9 de janeiro das 10h às 12h",
        "\u0669 يناير من \u0661\u0660 ص إلى \u0661\u0662 م",
    ],
)
def test_a_range_is_read_as_a_date_and_as_a_shift(text: str) -> None:
    for poll in (ask("date", text), ask("sign-up", f"{text}: 2")):
        assert (poll.times, poll.ends) == ((ms("2031-01-09 09:00"),), (ms("2031-01-09 11:00"),))
        assert typed_options(poll) == ["2031-01-09 10:00-12:00"]


@pytest.mark.parametrize(
    ("text", "meant"),
    [
        *((f"9 Jan {times}", "01-09 18:00-20:00") for times in ("6-8pm", "6pm-8", "12-2 New York")),
        ("9 Jan 11-1pm", "01-09 11:00-13:00"),
        ("9 Jan 9-5", "01-09 09:00-17:00"),
        ("9 Jan 2-4", "01-09 14:00-16:00"),
        *(
            (f"9 Jan {times}", "01-09 22:00 - 2031-01-10 06:00")
            for times in ("22:00-06:00", "22-6", "10-6am", "10pm to 10 Jan 6am", "22:00 - Fri 6:00")
        ),
        ("9 Jan 20-24", "01-09 20:00 - 2031-01-10 00:00"),
        ("tomorrow 10-12", "01-02 10:00-12:00"),
        *(
            (text, "01-10 00:00")
            for text in ("9 Jan 18:00 New York", "2031-01-09T18:00-05:00", "9 Jan 18:00 -05:00")
        ),
        ("10 Jan 0:00", "01-10 00:00"),
        *((text, "03-17 18:00") for text in ("Mar 17 - 18:00", "Mon 17-03-2031 18:00")),
        ("9 Jan 8 to midnight", "01-09 20:00 - 2031-01-10 00:00"),
        ("10 Jan", "01-10"),
        ("26 Oct 2:30 UTC+1", "10-26 01:30 UTC"),
    ],
)
def test_a_date_is_written_so_that_it_reads_back(text: str, meant: str) -> None:
    poll = ask("date", text)
    assert typed_options(poll) == [f"2031-{meant}"]
    assert ask("date", f"2031-{meant}") == poll
    assert parse_choices(poll, [text], NOW_MS) == (0,)


@pytest.mark.parametrize(
    ("texts", "cause"),
    [
        (["9 Jan 10-12", "9 Jan 10-13"], "same start"),
        (["9 Jan", "9 Jan 0:00"], "same start"),
        (["9 Jan 10-10"], "after the start"),
        (["9 Jan 10-25"], "does not exist"),
        (["9 Jan 10:70-12"], "does not exist"),
        (["30 March 02:30-4"], "clocks skip"),
        *(([text], "not a date") for text in ("Jan 10-12", "Mar 10-12", "10-12 Jan", "10-12")),
    ],
)
def test_doubtful_dates_are_refused(texts: list[str], cause: str) -> None:
    with pytest.raises(ApiError, match=cause):
        ask("date", *texts)


@pytest.mark.parametrize(
    ("text", "meant", "is_ambiguous"),
    [
        # The results of version 0.2.0.
        ("2031-01-09 14:00-05:00", "01-09 19:00", True),
        ("2031-01-09 22:00-02:31", "01-10 00:31", True),
        ("2031-01-09 14:00-12:00", "01-10 02:00", True),
        ("2031-01-09 02:59-05:00", "01-09 07:59", True),
        ("2031-01-09 08:00-08:00", "01-09 16:00", False),
        ("2031-01-01 10:00-05:00", "01-01 15:00", False),
        ("2030-12-31 19:00-05:00", "01-01", False),
        # Version 0.2.0 refused these.
        ("2031-01-09 20:00-01:00", "01-09 20:00 - 2031-01-10 01:00", False),
        ("2031-01-09 22:00-02:30", "01-09 22:00 - 2031-01-10 02:30", False),
        ("2031-01-09 14:00-12:01", "01-09 14:00 - 2031-01-10 12:01", False),
        ("2031-01-09 03:00-05:00", "01-09 03:00-05:00", False),
        ("2031-01-09 10:00-12:00", "01-09 10:00-12:00", False),
        # Other spellings.
        ("2031-01-09 14:00 - 05:00", "01-09 14:00 - 2031-01-10 05:00", False),
        ("2031-01-09 14:00\u201305:00", "01-09 14:00 - 2031-01-10 05:00", False),
        ("2031-01-09 14:00 UTC-05:00", "01-09 19:00", False),
    ],
)
def test_an_iso_date_has_an_offset_where_0_2_0_read_one(
    text: str, meant: str, *, is_ambiguous: bool
) -> None:
    poll = ask("date", text, zone="UTC")
    assert typed_options(poll) == [f"2031-{meant}"]
    assert ambiguous_dates([text], parse_zone("UTC"), NOW_MS) == ([text] if is_ambiguous else [])


def test_a_date_that_has_passed_with_an_offset_is_a_night() -> None:
    poll = ask("date", "2031-01-01 05:30-03:00", zone="UTC-8")
    assert typed_options(poll) == ["2031-01-01 05:30 - 2031-01-02 03:00"]


def test_shifts_added_dates_and_forms_have_no_offset() -> None:
    text = "2031-01-09 14:00-05:00"
    night = "2031-01-09 14:00 - 2031-01-10 05:00"
    assert ask("sign-up", text).options == (night,)
    assert typed_options(with_dates(ask("date", "8 Jan"), [text], [0], NOW_MS)) == [night]
    form = with_ranges(api.Ask("Date", "Title", options=[f" {text} "], zone="UTC"))
    assert typed_options(parse_new_poll(form, NOW_MS)) == [night]
    assert with_ranges(api.Ask("choice", "Title", options=[text])).options == [text]


def test_an_answer_tries_the_offset_first() -> None:
    text = "2031-01-09 14:00-05:00"
    night = "9 Jan 14:00-05:00"
    assert parse_choices(ask("date", night, text), [text], NOW_MS) == (1,)
    assert parse_choices(ask("date", night), [text], NOW_MS) == (0,)


def test_a_day_without_midnight_is_a_whole_day() -> None:
    poll = ask("date", "7 Sep", zone="Santiago")
    assert (poll.numbers, poll.days) == ((ms("2031-09-07 04:00"),), (0,))
    assert typed_options(poll) == typed_options(replace(poll, days=None)) == ["2031-09-07"]
    assert ask("date", "7 Sep 1:00", zone="Santiago").days == ()
    weekly = ask("sign-up", "7 Sep", zone="Santiago", weeks=2)
    assert (weekly.starts[1], weekly.days) == (ms("2031-09-14 03:00"), (0, 1))


def test_a_time_does_not_choose_a_whole_day() -> None:
    poll = ask("date", "10 Jan", "10 Jan 14:00")
    assert parse_choices(poll, ["2031-01-10"], NOW_MS) == (0,)
    with pytest.raises(ApiError, match="not one of"):
        parse_choices(poll, ["9 Jan 18:00 New York"], NOW_MS)


@pytest.mark.parametrize(
    ("one", "other"),
    [("Café", "CAFE\u0301"), ("\u2764", "\u2764\ufe0f"), ("O'Neil", "O\u2019Neil")],
)
def test_spellings_of_a_text_are_the_same(one: str, other: str) -> None:
    for kind in ("choice", "sign-up"):
        with pytest.raises(ApiError, match="the same"):
            ask(kind, one, other)
        assert parse_choices(ask(kind, "Pub", f"{one} 2"), [other], NOW_MS) == (1,)
    assert parse_guest(other, ["", one]) == one
    assert parse_guest(other, [other, one]) == other
    with_both = replace(ask("choice", "a", "b"), options=(one, other))
    assert parse_choices(with_both, [other], NOW_MS) == (1,)


def test_changed_and_repeated_dates_keep_their_ends_and_days() -> None:
    poll = with_dates(ask("date", "9 Jan 10-12", "10 Jan", "11 Jan"), ["8 Jan 0:00"], ["3"], NOW_MS)
    assert typed_options(poll) == ["2031-01-08 00:00", "2031-01-09 10:00-12:00", "2031-01-10"]
    assert typed_options(poll_to_ask_again(poll, ms("2031-01-08 12:00"))) == typed_options(poll)[1:]


@pytest.mark.parametrize(
    ("text", "label"),
    [
        *(
            (text, "Bar, 2031-01-25 10:00-12:00")
            for text in (
                "Bar 25 Jan 10-12",
                "Bar: Sat 25 Jan 10-12",
                "Bar (25 Jan 10-12)",
                "Bar on 25 Jan from 10 to 12",
                "25 Jan 10-12 - Bar",
                "25 Jan Bar 10-12",
            )
        ),
        ("25 Jan 10:00 West", "West, 2031-01-25 10:00"),
        ("25 Jan 10:00 BBQ", "BBQ, 2031-01-25 10:00"),
        ("Room 4 25 Jan", "Room 4, 2031-01-25"),
        ("25 ene mañana", "mañana, 2031-01-25"),
    ],
)
def test_slots_with_dates_make_a_rota(text: str, label: str) -> None:
    poll = ask("sign-up", f"{text} = 3", "9 Jan")
    assert (poll.options, poll.numbers) == ((label, "2031-01-09"), (3, 1))
    deadline_ms = ms("2031-01-25 22:59") if 0 in (poll.days or ()) else poll.starts[0]
    assert (poll.deadline_ms, poll.zone) == (deadline_ms, "Europe/Berlin")
    assert ask("sign-up", f"{label} = 3", "9 Jan") == poll
    for typed in (text, label, "25 Jan", "saturday"):
        assert parse_choices(poll, [typed], NOW_MS) == (0,)


@pytest.mark.parametrize(
    "slots",
    [
        ("Bar 2 Jan", "Bar staff 2 Jan"),
        ("Bar 2 Jan", "Bar 2 Jan 18:00"),
        ("2 Jan", "Bar 2 Jan"),
        ("Bar 2 Jan 10:00", "Bar 2 Jan 10-12"),
    ],
)
def test_a_shift_is_chosen_by_the_text_that_created_it(slots: tuple[str, str]) -> None:
    poll = ask("sign-up", *slots)
    assert [parse_choices(poll, [slot], NOW_MS) for slot in slots] == [(0,), (1,)]
    with pytest.raises(ApiError, match="several"):
        parse_choices(poll, ["Thursday"], NOW_MS)


@pytest.mark.parametrize(
    "text",
    [
        *("Saturday", "Sat 10-12", "10:00", "Morgen", "Sun cream", "Van for 2 days", "Set 1"),
        *("9 Jan 10", "9 Jan at 10", "Bar 10am 9 Jan"),
        *("2 cakes for May", "1/2 cake", "Fri 9 Jan", "9 Jan - 11 Jan"),
        *("9 - 11 Jan", "9 Jan to 11 Jan", "9 to 11 Jan", "9 Jan 2020", "9 Jan 9000"),
    ],
)
def test_a_slot_without_one_clear_date_stays_as_typed(text: str) -> None:
    poll = ask("sign-up", text, "25 Jan 10:00")
    assert (poll.options, poll.starts) == ((text, "25 Jan 10:00"), ())
    assert poll.deadline_ms == ms("2031-01-25 22:59")


@pytest.mark.parametrize(
    ("text", "time"),
    [
        ("11 jan at 7", "07:00"),
        ("11.1. um 19", "19:00"),
        ("Jan 11 at 3", "15:00"),
        ("11 ene a las 03", "03:00"),
    ],
)
def test_a_number_after_at_is_an_hour(text: str, time: str) -> None:
    assert typed_options(ask("date", text)) == [f"2031-01-11 {time}"]


@pytest.mark.parametrize(
    ("now", "first", "deadline"),
    [
        ("12:00", "1 Feb", "08 23:59"),
        ("12:00", "9 Jan 14:00", "06 23:59"),
        ("12:00", "3 Jan", "02 23:59"),
        ("12:00", "2 Jan 19:00", "01 23:59"),
        ("22:00", "2 Jan 19:00", "02 19:00"),
        ("22:00", "2 Jan", "01 23:59"),
        ("23:59", "2 Jan", "02 23:59"),
        ("12:00", "19:00", "01 19:00"),
        ("12:00", "today", "01 23:59"),
    ],
)
def test_the_default_deadline_leaves_time_to_answer(now: str, first: str, deadline: str) -> None:
    request = api.Ask("date", "Title", options=[first, "1 March"], zone="UTC")
    assert parse_new_poll(request, ms(f"2031-01-01 {now}")).deadline_ms == ms(f"2031-01-{deadline}")


@pytest.mark.parametrize(
    ("day", "zone", "end"),
    [
        ("2 Jan", "UTC", "01-03 00:00"),
        ("2 Jan", "Tokyo", "01-02 15:00"),
        ("30 March", "Berlin", "03-30 22:00"),  # 23 hours
        ("26 Oct", "Berlin", "10-26 23:00"),  # 25 hours
        ("6 Sep", "Santiago", "09-07 04:00"),  # the clocks skip midnight
    ],
)
def test_a_job_without_a_time_is_open_until_its_day_ends(day: str, zone: str, end: str) -> None:
    poll = ask("sign-up", f"Bar {day}: 2", f"Door {day} 18:00", zone=zone)
    end_ms = ms(f"2031-{end}")
    assert poll.deadline_ms == end_ms - 60_000
    assert [rota.begun(poll, now_ms) for now_ms in (end_ms - 1, end_ms)] == [{1}, {0, 1}]
    assert [rota.ended(poll, now_ms) for now_ms in (end_ms - 1, end_ms)] == [set(), {0}]


def test_a_day_in_an_unknown_zone_has_24_hours() -> None:
    poll = replace(ask("sign-up", "Bar 2 Jan", zone="Tokyo"), zone="Atlantis")
    end_ms = ms("2031-01-02 15:00")
    assert [rota.begun(poll, now_ms) for now_ms in (end_ms - 1, end_ms)] == [set(), {0}]


def test_a_rota_keeps_a_typed_deadline() -> None:
    assert ask("sign-up", "25 Jan", until="20 Jan").deadline_ms == ms("2031-01-20 22:59")


def test_weekly_shifts_keep_their_time_when_the_clocks_change() -> None:
    assert ask("sign-up", "23 March 10-12", "Bread 23 March 02:30-3", weeks=3).options[2:] == (
        "Bread, 2031-03-30 03:30-04:00",
        "2031-03-30 10:00-12:00",
        "Bread, 2031-04-06 02:30-03:00",
        "2031-04-06 10:00-12:00",
    )


def test_a_weekly_shift_starts_on_the_next_such_weekday() -> None:
    poll = ask("sign-up", "Bins Wednesday 7:00", "Sat 10-12: 2", weeks=15)
    assert poll.options[:2] == ("2031-01-04 10:00-12:00", "Bins, 2031-01-08 07:00")
    assert poll.numbers == (2, 1) * 15


@pytest.mark.parametrize(
    ("words", "weeks", "cause"),
    [
        (["sign-up", "Sat", "Sun"], 16, "1 to 15 weeks"),
        (["sign-up", "Sat"], 0, "1 to 30 weeks"),
        (["sign-up", "9 Jan 10-12", "16 Jna 10-12"], 1, "Jna"),
        (["sign-up", "9 Jan 10-25", "16 Jan 10-12"], 1, "10-25"),
        (["sign-up", "Cake"], 2, "no clear date"),
        (["sign-up", "9 Jan", "16 Jan"], 2, "the same"),
        (["date", "9 Jan"], 2, "Only slots"),
    ],
)
def test_impossible_repetitions_are_refused(words: list[str], weeks: int, cause: str) -> None:
    with pytest.raises(ApiError, match=cause):
        ask(*words, weeks=weeks)


@pytest.mark.parametrize(
    ("days", "now", "following"),
    [
        (["03-15", "03-22"], "03-20", ["03-29", "04-05"]),
        (["03-15", "03-22"], "04-06", ["04-12", "04-19"]),
        (["01-04", "01-18"], "01-10", ["02-01", "02-15"]),
        (["01-04", "01-18"], "02-02", ["02-15", "03-01"]),
        (["01-04", "01-06"], "01-02", ["01-11", "01-13"]),
    ],
)
def test_a_rota_is_continued(days: list[str], now: str, following: list[str]) -> None:
    poll = ask("sign-up", *(f"Bar 2031-{day} 10-12 = 2" for day in days))
    again = poll_to_ask_again(poll, ms(f"2031-{now} 12:00"))
    assert [*again.options] == [f"Bar, 2031-{day} 10:00-12:00" for day in following]
    assert again.numbers == (2, 2)
    assert poll_to_ask_again(poll, NOW_MS, keeps_shifts=True) == poll
